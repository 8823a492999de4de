#include "data/raw/join/raw_join.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "data/counters/arithmetic/key.h"
#include "data/feature/expr/expr.h"
#include "common/base/text/raw_text.h"
#include "data/raw/join/dropped_keys.h"
#include "data/raw/join/replace_rule.h"
#include "data/raw/join/side_index.h"
#include "data/raw/join/stored_stats.h"
#include "data/raw/raw_reader.h"
#include "data/raw/join/list_stats.h"

enum { FIRST_ROWS = 1024, FIRST_BYTES = 64 * 1024, WORD_BITS = 64 };

struct origin_of_row {
    uint32_t file;
    uint32_t line; /* saturates */
};

struct raw_join {
    struct side_table table; /* the columns of a row's key are more cells, behind the others */
    const struct values_cfg *values;
    size_t rows;
    void *offsets; /* the table's */
    char *bytes;
    struct arena index; /* owns what side_index_make() gives the table */
    uint64_t *missing;  /* a bit for each cell, row after row */
    struct origin_of_row *origin;
    struct raw_names files;
};

void raw_join_destroy(struct raw_join *j)
{
    if (!j) return;
    raw_names_close(&j->files);
    arena_close(&j->index);
    mem_free(j->offsets);
    mem_free(j->bytes);
    mem_free(j->missing);
    mem_free(j->origin);
    mem_free(j);
}

const struct side_table *raw_join_table(const struct raw_join *j)
{
    return &j->table;
}

size_t raw_join_rows(const struct raw_join *j)
{
    return j->rows;
}

struct text raw_join_key(const struct raw_join *j, uint32_t row)
{
    return side_table_cell(&j->table, row, j->table.n_cells);
}

static size_t n_key_columns(const struct raw_join *j)
{
    return j->table.stride - j->table.n_cells;
}

uint32_t raw_join_find(const struct raw_join *j, const struct text *key, double time)
{
    size_t row = side_table_find(&j->table, j->values, key, n_key_columns(j), time).row;
    return row == SIZE_MAX ? RAW_NO_MATCH : (uint32_t)row;
}

static bool is_missing(const struct raw_join *j, size_t row, size_t cell)
{
    size_t bit = row * j->table.n_cells + cell;
    return j->missing[bit / WORD_BITS] >> bit % WORD_BITS & 1;
}

static void set_missing(struct raw_join *j, size_t row, size_t cell, bool missing)
{
    size_t bit = row * j->table.n_cells + cell;
    if (bit % WORD_BITS == 0) j->missing[bit / WORD_BITS] = 0; /* cells come in order */
    j->missing[bit / WORD_BITS] |= (uint64_t)missing << bit % WORD_BITS;
}

void raw_join_get(const struct raw_join *j, uint32_t row, struct text *texts,
                  struct raw_field *fields)
{
    for (size_t i = 0; i < j->table.n_cells; i++) {
        texts[i] = side_table_cell(&j->table, row, i);
        fields[i].n = is_missing(j, row, i) ? 0 : 1;
    }
}

const char *raw_join_place(const struct raw_join *j, uint32_t row, uint64_t *line)
{
    *line = j->origin[row].line;
    return j->files.v[j->origin[row].file];
}

/* ---- reading ---- */

/* What no two rows may share. The time is 0 in a table that is not dated. */
struct identity {
    struct side_row_key key;
    double time;
};

/* A place in the open addressing over the rows that have been read. It exists only so that
 * a duplicate is met at its line, before the table has its index. */
struct seen_key {
    uint32_t row; /* + 1; 0 = free */
    uint32_t tag; /* high half of its hash */
};

/* What is read: the key's columns, the wanted columns, then the inputs of `where` and of `as_of`. */
struct loader {
    struct arena arena; /* owns the arrays */
    struct raw_join *join;
    const struct raw_join_spec *spec;
    struct bad_rows *bad;
    struct raw_reader *reader; /* NULL: the table is a kept one */
    struct list_stats *tally; /* rows with the same key are one; NULL: they are an error */
    const char **names; /* [n] */
    const struct list_cfg **missing;
    size_t n;
    struct expr *where; /* NULL: all rows */
    struct expr *as_of; /* NULL: the table is not dated */
    struct expr_scratch *scratch;
    struct text *inputs;
    bool first_only; /* read no further than the first row */
    size_t capacity, capacity_bytes; /* rows and text that the table has room for */
    struct seen_key *seen;           /* [2 * capacity] */
    struct dropped_keys dropped;
    bool is_dated;
    double *times; /* [capacity] of the rows, if the table is dated */
};

static const char *file_of(const struct loader *l)
{
    return l->reader ? raw_reader_file(l->reader) : l->spec->cfg->source.files.v[0];
}

/* Statistics are of no one line. */
static uint64_t line_of(const struct loader *l)
{
    return l->spec->cfg->source.items.given ? 0 : raw_reader_line(l->reader);
}

/* Counts a block that grows from `less` to `more` bytes. Both must fit: that is the peak. */
static enum status count_growth(struct loader *l, uint64_t less, uint64_t more,
                                struct error *err)
{
    const struct raw_join_spec *spec = l->spec;
    if (*spec->used + more > spec->limit) {
        error_set(
            err, ST_NOMEM,
            "side table %s (key %s): needs more than data.join_memory: all side tables "
            "would take %llu bytes after %zu rows of this one, and the limit is %llu",
            file_of(l), spec->cfg->key.text, (unsigned long long)(*spec->used + more),
            l->join->rows, (unsigned long long)spec->limit);
        return error_hint(err, ST_NOMEM,
                          "raise data.join_memory, or use fewer columns of the table");
    }
    *spec->used += more - less;
    return ST_OK;
}

static enum status resize(void **block, size_t n, size_t size, struct error *err)
{
    void *p = mem_resize(*block, n, size);
    if (!p) return mem_error(err, "side table", n * size);
    *block = p;
    return ST_OK;
}

static double time_of(const struct loader *l, uint32_t row)
{
    return l->is_dated ? l->times[row] : 0;
}

static uint64_t hash_identity(const struct loader *l, const struct identity *id)
{
    uint64_t hash = side_row_key_hash(&id->key);
    return l->is_dated ? hash_bytes(&id->time, sizeof id->time, hash) : hash;
}

/* The row that has been read with this identity, or RAW_NO_MATCH. */
static uint32_t find_seen(const struct loader *l, const struct identity *id)
{
    if (!l->seen) return RAW_NO_MATCH;
    uint64_t hash = hash_identity(l, id);
    size_t mask = 2 * l->capacity - 1;
    for (size_t i = (size_t)hash & mask; l->seen[i].row; i = (i + 1) & mask) {
        if (l->seen[i].tag != (uint32_t)(hash >> 32)) continue;
        uint32_t row = l->seen[i].row - 1;
        if (time_of(l, row) == id->time && side_row_has_key(&l->join->table, row, &id->key)) return row;
    }
    return RAW_NO_MATCH;
}

static void note_key(struct loader *l, uint32_t row)
{
    struct identity id;
    id.time = time_of(l, row);
    side_row_key_of(&l->join->table, row, &id.key);
    uint64_t hash = hash_identity(l, &id);
    size_t mask = 2 * l->capacity - 1, i = (size_t)hash & mask;
    while (l->seen[i].row) i = (i + 1) & mask;
    l->seen[i] = (struct seen_key){row + 1, (uint32_t)(hash >> 32)};
}

static enum status resize_offsets(struct raw_join *j, size_t rows, bool narrow,
                                  struct error *err)
{
    size_t size = narrow ? sizeof(uint32_t) : sizeof(uint64_t);
    TRY(resize(&j->offsets, rows * j->table.stride + 1, size, err));
    j->table.offsets = j->offsets;
    return ST_OK;
}

static void set_offset(struct raw_join *j, size_t i, uint64_t offset)
{
    if (j->table.is_narrow)
        ((uint32_t *)j->offsets)[i] = (uint32_t)offset;
    else
        ((uint64_t *)j->offsets)[i] = offset;
}

/* In place and from the last one on, so that none is overwritten before it is read. */
static enum status widen_offsets(struct loader *l, struct error *err)
{
    struct raw_join *j = l->join;
    TRY(resize_offsets(j, l->capacity, false, err));
    char *at = j->offsets;
    for (size_t i = j->rows * j->table.stride + 1; i-- > 0;) {
        uint64_t offset = side_table_offset(&j->table, i);
        memcpy(at + i * sizeof offset, &offset, sizeof offset);
    }
    j->table.is_narrow = false;
    return ST_OK;
}

/* data.join_memory counts a word of missing bits and narrow offsets for every row, even in
 * the rare table that has more than 64 columns or 4 GiB of text. Only the index of a dated
 * table is counted. Any other takes the place of `seen`, which is larger. */
static enum status count_rows(struct loader *l, size_t rows, struct error *err)
{
    const struct raw_join *j = l->join;
    const uint64_t of_row[] = {sizeof *j->missing, j->table.stride * sizeof(uint32_t),
                               sizeof *j->origin, 2 * sizeof *l->seen,
                               l->is_dated ? sizeof *l->times + SIDE_INDEX_DATED_BYTES : 0};
    for (size_t i = 0; i < sizeof of_row / sizeof *of_row; i++)
        TRY(count_growth(l, l->capacity * of_row[i], rows * of_row[i], err));
    return ST_OK;
}

static enum status grow_rows(struct loader *l, struct error *err)
{
    struct raw_join *j = l->join;
    size_t old = l->capacity, n = old ? 2 * old : FIRST_ROWS;
    if (n >= RAW_NO_MATCH / 2)
        return error_set(err, ST_DATA,
                         "side table %s: has more than %zu rows, which is the limit",
                         file_of(l), old);
    TRY(count_rows(l, n, err));
    size_t words = n * j->table.n_cells / WORD_BITS + 1;
    TRY(resize((void **)&j->missing, words, sizeof *j->missing, err));
    TRY(resize_offsets(j, n, j->table.is_narrow, err));
    TRY(resize((void **)&j->origin, n, sizeof *j->origin, err));
    TRY(resize((void **)&l->seen, 2 * n, sizeof *l->seen, err));
    if (l->is_dated) TRY(resize((void **)&l->times, n, sizeof *l->times, err));
    l->capacity = n;
    set_offset(j, 0, 0);
    memset(l->seen, 0, 2 * n * sizeof *l->seen);
    for (uint32_t row = 0; row < j->rows; row++) note_key(l, row);
    return ST_OK;
}

static enum status reserve_bytes(struct loader *l, size_t n, struct error *err)
{
    struct raw_join *j = l->join;
    size_t needed = j->table.n_bytes + n;
    if (j->table.is_narrow && needed > UINT32_MAX) TRY(widen_offsets(l, err));
    if (j->bytes && needed <= l->capacity_bytes) return ST_OK;
    size_t capacity = l->capacity_bytes ? l->capacity_bytes : FIRST_BYTES;
    while (capacity < needed) capacity += capacity / 2;
    TRY(count_growth(l, l->capacity_bytes, capacity, err));
    TRY(resize((void **)&j->bytes, capacity, 1, err));
    j->table.bytes = j->bytes;
    l->capacity_bytes = capacity;
    return ST_OK;
}

static void print_key(const struct side_row_key *key, char *out, size_t size)
{
    for (size_t k = 0, n = 0; k < key->n && n < size; k++) {
        char column[160];
        raw_text_print(key->columns[k], 40, column, sizeof column);
        n += (size_t)snprintf(out + n, size - n, "%s'%s'", k ? ", " : "", column);
    }
}

static bool is_of_other_file(const struct loader *l, uint32_t row)
{
    uint64_t line;
    return strcmp(raw_join_place(l->join, row, &line), file_of(l)) != 0;
}

static enum status twice(struct loader *l, const struct side_row_key *key, uint32_t row,
                         struct error *err)
{
    uint64_t line;
    const char *file = raw_join_place(l->join, row, &line);
    char shown[400] = "";
    print_key(key, shown, sizeof shown);
    error_set(err, ST_DATA,
              "%s:%llu: key %s %s appears twice in the side table%s: first at %s:%llu",
              file_of(l), (unsigned long long)line_of(l),
              l->spec->cfg->key.text, shown, l->is_dated ? " with the same time" : "", file,
              (unsigned long long)line);
    if (l->is_dated)
        return error_hint(err, ST_DATA,
                          "a side table with as_of must have one row per key and time: "
                          "remove the duplicates");
    if (l->spec->cfg->source.format == SOURCE_ALICCP)
        return error_hint(
            err, ST_DATA,
            "the two rows have different features: add a prefix to the keys in one "
            "common_features file and in its sample_skeleton file");
    if (is_of_other_file(l, row))
        return error_hint(err, ST_DATA,
                          "a side table must have one row per key: remove the duplicates, name the column "
                          "of the rows' times in as_of, or let later files win with `replace: true`");
    return error_hint(err, ST_DATA,
                      "a side table must have one row per key: remove the duplicates or, if "
                      "its rows are of different times, name their column in as_of");
}

/* Ali-CCP keeps the common features of training and test rows in two files, and some in both. */
static bool is_repeat(const struct loader *l, const struct raw_field *fields, uint32_t row)
{
    const struct raw_join *j = l->join;
    if (l->spec->cfg->source.format != SOURCE_ALICCP) return false;
    for (size_t i = 0; i < j->table.n_cells; i++) {
        struct text there = side_table_cell(&j->table, row, i);
        bool missing = is_missing(j, row, i);
        const struct raw_field *f = &fields[n_key_columns(j) + i];
        if (missing != !f->n || (f->n && !raw_text_equal(there, f->v[0]))) return false;
    }
    return true;
}

static void append_cell(struct raw_join *j, size_t cell, struct text t)
{
    memcpy(j->bytes + j->table.n_bytes, t.s, t.n);
    j->table.n_bytes += t.n;
    set_offset(j, j->rows * j->table.stride + cell + 1, j->table.n_bytes);
}

/* The fields are the key's columns, and then the wanted ones. A row that `where` does not want only
 * replaces those of earlier files. */
static enum status add_row(struct loader *l, const struct raw_field *fields, double time,
                           bool wanted, struct error *err)
{
    struct raw_join *j = l->join;
    char buf[JOIN_MAX_KEYS][VALUES_ID];
    struct identity id = {.key.n = n_key_columns(j), .time = time};
    size_t n = j->table.n_cells, bytes = 0;
    for (size_t k = 0; k < id.key.n; k++) {
        id.key.columns[k] = side_key(j->values, fields[k].v[0], buf[k]);
        bytes += id.key.columns[k].n;
    }
    if (!wanted) return dropped_keys_add(&l->dropped, file_of(l), hash_identity(l, &id), err);
    if (l->dropped.hashes.n && dropped_keys_hide(&l->dropped, file_of(l), hash_identity(l, &id)))
        return ST_OK;
    uint32_t there = find_seen(l, &id);
    if (there != RAW_NO_MATCH && l->spec->cfg->replaces && is_of_other_file(l, there)) return ST_OK;
    if (there != RAW_NO_MATCH)
        return is_repeat(l, fields, there) ? ST_OK : twice(l, &id.key, there, err);
    if (j->rows == l->capacity) TRY(grow_rows(l, err));
    const struct raw_field *cells = fields + id.key.n;
    for (size_t i = 0; i < n; i++) bytes += cells[i].n ? cells[i].v[0].n : 0;
    TRY(reserve_bytes(l, bytes, err));
    for (size_t i = 0; i < n; i++) {
        append_cell(j, i, cells[i].n ? cells[i].v[0] : (struct text){"", 0});
        set_missing(j, j->rows, i, !cells[i].n);
    }
    for (size_t k = 0; k < id.key.n; k++) append_cell(j, n + k, id.key.columns[k]);
    size_t file;
    TRY(raw_names_add(&j->files, raw_text_of(file_of(l)), &file, err));
    uint64_t line = line_of(l);
    j->origin[j->rows] = (struct origin_of_row){
        (uint32_t)file, line < UINT32_MAX ? (uint32_t)line : UINT32_MAX};
    if (l->is_dated) l->times[j->rows] = time;
    note_key(l, (uint32_t)j->rows++);
    return ST_OK;
}

static enum status reject_row(struct loader *l, const char *why, struct error *err)
{
    bad_rows_add(l->bad, file_of(l), raw_reader_line(l->reader), 0, why, (struct text){"", 0});
    return bad_rows_check(l->bad, false, err);
}

/* The inputs of the expression begin at this field. */
static enum status evaluate(struct loader *l, const struct expr *e, const struct raw_field *fields,
                            struct value *out, struct error *err)
{
    for (size_t i = 0; i < expr_n_columns(e); i++)
        l->inputs[i] = fields[i].n ? fields[i].v[0] : (struct text){NULL, 0};
    return expr_eval(e, l->inputs, l->scratch, out, err);
}

/* A row without a time is a bad one, since nothing says from when on it was known. */
static enum status add_dated_row(struct loader *l, const struct raw_field *fields,
                                 bool wanted, struct error *err)
{
    struct value v;
    struct error why;
    double time;
    enum status st = evaluate(l, l->as_of, fields + l->n - expr_n_columns(l->as_of), &v, &why);
    if (st == ST_OK) st = counter_time(l->join->values, &v, &time, &why);
    if (st == ST_OK && isnan(time)) st = error_set(&why, ST_DATA, "the row has no time");
    if (st == ST_OK) return add_row(l, fields, time, wanted, err);
    if (st == ST_DATA && !wanted) return ST_OK;
    error_wrap(&why, st, "as_of");
    return st == ST_DATA ? reject_row(l, why.text, err) : error_set(err, st, "%s", why.text);
}

/* Does `where` hold? A row on which it cannot be worked out is a bad one. */
static enum status is_wanted(struct loader *l, const struct raw_field *fields,
                             bool *wanted, struct error *err)
{
    *wanted = true;
    if (!l->where) return ST_OK;
    struct value v;
    struct error why;
    enum status st = evaluate(l, l->where, fields + n_key_columns(l->join) + l->spec->n, &v, &why);
    if (st == ST_OK) st = values_condition(l->join->values, &v, wanted, &why);
    *wanted &= st == ST_OK;
    if (st == ST_OK) return ST_OK;
    if (st != ST_DATA) return error_set(err, st, "%s", why.text);
    return reject_row(l, why.text, err);
}

static bool has_whole_key(const struct raw_join *j, const struct raw_field *fields)
{
    for (size_t k = 0; k < n_key_columns(j); k++)
        if (!fields[k].n) return false;
    return true;
}

static enum status load(struct loader *l, struct error *err)
{
    for (;;) {
        bool got, wanted;
        TRY(raw_reader_next(l->reader, &got, err));
        if (!got) break;
        const struct raw_field *fields = raw_reader_fields(l->reader);
        TRY(is_wanted(l, fields, &wanted, err));
        /* A row without a key can never be asked for. */
        if (!has_whole_key(l->join, fields)) continue;
        if (!wanted && (l->tally || !l->spec->cfg->replaces)) continue;
        TRY(l->tally      ? list_stats_add(l->tally, fields, err)
            : l->is_dated ? add_dated_row(l, fields, wanted, err)
                          : add_row(l, fields, 0, wanted, err));
        if (l->first_only && (l->tally || l->join->rows)) break;
    }
    for (size_t i = 0; l->tally && i < list_stats_rows(l->tally); i++)
        TRY(add_row(l, list_stats_row(l->tally, i), 0, true, err));
    return ST_OK;
}

/* *out stays NULL if the text is not given. */
static enum status parse_expression(struct loader *l, const struct text_cfg *text, struct expr **out,
                                    struct error *err)
{
    if (!text->text) return ST_OK;
    struct raw_wanted want = {.source = &l->spec->cfg->source};
    struct raw_names known = {0};
    enum status st = raw_reader_names(&want, &known, err);
    if (st == ST_OK) st = raw_columns_add_paths(want.source, &known, err);
    if (st == ST_OK) st = expr_parse(text, known.v ? known.v : (const char *[]){NULL}, known.n, out, err);
    raw_names_close(&known);
    return st == ST_OK && !l->scratch ? expr_scratch_create(&l->scratch, err) : st;
}

static enum status list_columns(struct loader *l, struct error *err)
{
    static const struct list_cfg nothing; /* statistics are the same whoever reads them */
    const struct raw_join_spec *spec = l->spec;
    size_t n_keys = spec->cfg->keys.n, n_where = l->where ? expr_n_columns(l->where) : 0;
    size_t n_as_of = l->as_of ? expr_n_columns(l->as_of) : 0, n = n_keys + spec->n + n_where + n_as_of;
    ARENA_ARRAY(&l->arena, l->inputs, n);
    ARENA_ARRAY(&l->arena, l->names, n);
    ARENA_ARRAY(&l->arena, l->missing, n);
    TRY(arena_status(&l->arena, "side table", err));
    l->n = n;
    for (size_t k = 0; k < n_keys; k++) l->names[k] = spec->cfg->keys.v[k];
    const struct items_cfg *items = &spec->cfg->source.items;
    if (items->given) TRY(list_stats_create(&spec->cfg->source, spec->names, spec->n, &l->tally, err));
    for (size_t i = 0; i < spec->n; i++) {
        bool counts = items->count && !strcmp(items->count, spec->names[i]);
        l->names[n_keys + i] = counts ? l->names[0] : spec->names[i]; /* a row counts by its key */
        l->missing[n_keys + i] = items->given ? &nothing : spec->missing[i];
    }
    for (size_t i = 0; i < n_where; i++)
        l->names[n_keys + spec->n + i] = expr_column(l->where, i);
    for (size_t i = 0; i < n_as_of; i++) l->names[n - n_as_of + i] = expr_column(l->as_of, i);
    return ST_OK;
}

static enum status read_table(struct loader *l, struct error *err)
{
    TRY(parse_expression(l, &l->spec->cfg->source.where, &l->where, err));
    TRY(parse_expression(l, &l->spec->cfg->as_of, &l->as_of, err));
    TRY(list_columns(l, err));
    struct raw_wanted want = {.source = &l->spec->cfg->source,
                              .names = l->names,
                              .missing = l->missing,
                              .n = l->n,
                              .last_file_first = l->spec->cfg->replaces};
    TRY(raw_reader_open(&want, l->bad, &l->reader, err));
    TRY(replace_rule_count_harmless(l->spec->cfg, &l->dropped.n_harmless, err));
    return load(l, err);
}

static enum status read_kept(struct loader *l, struct error *err)
{
    struct stored_stats kept;
    size_t n = 1 + l->spec->n;
    TRY(stored_stats_open(l->spec->cfg, &kept, err));
    ARENA_ARRAY(&l->arena, l->names, n);
    ARENA_ARRAY(&l->arena, l->inputs, n);
    struct raw_field *fields;
    ARENA_ARRAY(&l->arena, fields, n);
    TRY(arena_status(&l->arena, "side table", err));
    for (size_t i = 0; i < n; i++) {
        l->names[i] = i ? l->spec->names[i - 1] : l->spec->cfg->key.text;
        fields[i] = (struct raw_field){.v = &l->inputs[i], .n = 1};
    }
    for (size_t r = 0; r < kept.n_rows; r++) {
        stored_stats_row(&kept, l->names, n, l->inputs);
        TRY(add_row(l, fields, 0, true, err));
        if (l->first_only) break;
    }
    return ST_OK;
}

static void close_loader(struct loader *l)
{
    raw_reader_close(l->reader);
    list_stats_destroy(l->tally);
    expr_destroy(l->where);
    expr_destroy(l->as_of);
    expr_scratch_destroy(l->scratch);
    mem_free(l->seen);
    key_set_close(&l->dropped.hashes);
    arena_close(&l->arena);
}

static enum status create(const struct raw_join_spec *spec, struct bad_rows *bad, bool first_only,
                          struct raw_join **out, struct error *err)
{
    struct raw_join *j = mem_zeroed(1, sizeof *j);
    if (!j) return mem_error(err, "side table", sizeof *j);
    j->table =
        (struct side_table){.n_cells = spec->n, .stride = spec->n + spec->cfg->keys.n, .is_narrow = true};
    j->values = spec->cfg->source.values;
    struct loader l = {.join = j, .spec = spec, .bad = bad, .first_only = first_only};
    l.is_dated = spec->cfg->as_of.text != NULL;
    enum status st = spec->cfg->kept ? read_kept(&l, err) : read_table(&l, err);
    close_loader(&l);
    const struct side_rows rows = {j->rows, l.times, l.is_dated, spec->cfg->key.text};
    if (st == ST_OK) st = side_index_make(&j->table, &rows, &j->index, err);
    mem_free(l.times);
    if (st != ST_OK) {
        raw_join_destroy(j);
        return st;
    }
    *out = j;
    return ST_OK;
}

enum status raw_join_create(const struct raw_join_spec *spec, struct bad_rows *bad,
                            struct raw_join **out, struct error *err)
{
    return create(spec, bad, false, out, err);
}

enum status raw_join_check(const struct raw_join_spec *spec, struct bad_rows *bad,
                           struct error *err)
{
    struct raw_join *j = NULL;
    TRY(create(spec, bad, true, &j, err));
    raw_join_destroy(j);
    return ST_OK;
}

bool raw_join_is_empty(const struct join_cfg *cfg)
{
    uint64_t used = 0;
    const struct raw_join_spec spec = {.cfg = cfg, .limit = UINT64_MAX, .used = &used};
    struct bad_rows ignored = {.max = INFINITY};
    struct raw_join *j = NULL;
    struct error unused;
    bool empty = create(&spec, &ignored, true, &j, &unused) == ST_OK && j->rows == 0;
    raw_join_destroy(j);
    return empty;
}
