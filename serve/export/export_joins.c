/* Side tables inside the bundle, so that a request need not carry their columns. */
#include "serve/export/export_impl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/config/tree/flow.h"
#include "data/prepared/fit/lists.h"
#include "data/raw/join/raw_join.h"
#include "serve/infer/lookup.h"

/* A row's key and its place in the table. */
struct side_row {
    uint64_t mixed, hash;
    uint32_t row;
};

struct export_join {
    const char **names; /* [n] columns that scoring reads */
    const struct list_cfg **missing;
    size_t n;
    const struct join_cfg *cfg;
    bool lists_in_base, table_in_base;
    struct raw_join *table; /* NULL: none of its columns is read */
    struct side_row *order; /* [rows] */
    size_t n_rows;
    struct text *texts; /* [n] of one row */
    struct raw_field *fields;
};

/* Cells as they stand in the file: the library decides what is missing. */
static const struct list_cfg nothing;

static void add_name(struct export_join *j, const char *name)
{
    for (size_t i = 0; i < j->n; i++)
        if (!strcmp(j->names[i], name)) return;
    j->missing[j->n] = &nothing;
    j->names[j->n++] = name;
}

int export_owner(const struct export *e, const char *name)
{
    for (size_t i = 0; i < e->columns.n; i++)
        if (!strcmp(e->columns.names[i], name) && e->columns.owner[i] >= 0) return e->columns.owner[i];
    return -1;
}

enum status export_make_joins(struct export *e, struct error *err)
{
    const struct schema_plan *p = e->schema->plan;
    size_t n = e->settings->data.n_joins, most = p->n_columns + e->ranking->n_columns + n + 1;
    e->joins = mem_zeroed(n + 1, sizeof *e->joins);
    if (!e->joins) return mem_error(err, "side tables", n * sizeof *e->joins);
    for (size_t j = 0; j < n; j++) {
        struct export_join *x = &e->joins[j];
        x->names = mem_zeroed(most, sizeof *x->names);
        x->missing = mem_zeroed(most, sizeof *x->missing);
        x->texts = mem_zeroed(most, sizeof *x->texts);
        x->fields = mem_zeroed(most, sizeof *x->fields);
        if (!x->names || !x->missing || !x->texts || !x->fields) return mem_error(err, "side tables", most);
    }
    if (!e->spec->with_joins) return ST_OK;
    for (size_t c = 0; c < p->n_columns; c++)
        if (e->used[c] && p->columns[c].owner >= 0) add_name(&e->joins[p->columns[c].owner], p->columns[c].name);
    for (size_t c = 0; c < e->ranking->n_columns; c++) {
        int owner = export_owner(e, e->ranking->columns[c]);
        if (owner >= 0) add_name(&e->joins[owner], e->ranking->columns[c]);
    }
    /* Last tables first: a key may be a column of an earlier one. */
    for (size_t j = n; j-- > 0;) {
        const char *key = e->settings->data.joins[j].key.text;
        int owner = export_owner(e, key);
        if (e->joins[j].n && owner >= 0) add_name(&e->joins[owner], key);
    }
    return ST_OK;
}

static int by_mixed(const void *a, const void *b)
{
    uint64_t x = ((const struct side_row *)a)->mixed, y = ((const struct side_row *)b)->mixed;
    return (x > y) - (x < y);
}

static enum status sort_rows(struct export_join *x, const char *key, struct error *err)
{
    x->n_rows = raw_join_rows(x->table);
    x->order = mem_array(x->n_rows, sizeof *x->order);
    if (!x->order) return mem_error(err, "side table", x->n_rows * sizeof *x->order);
    for (size_t r = 0; r < x->n_rows; r++) {
        struct text t = raw_join_key(x->table, (uint32_t)r);
        uint64_t hash = hash_id(t.s, t.n);
        x->order[r] = (struct side_row){hash_mix(hash), hash, (uint32_t)r};
    }
    if (x->n_rows) qsort(x->order, x->n_rows, sizeof *x->order, by_mixed);
    for (size_t r = 1; r < x->n_rows; r++)
        if (x->order[r].hash == x->order[r - 1].hash)
            return error_set(err, ST_DATA, "side table joined on %s: two different keys have the same hash, %016llx", key,
                             (unsigned long long)x->order[r].hash);
    return ST_OK;
}

static enum status recount(struct settings *s, struct error *err)
{
    for (size_t j = 0; j < s->data.n_joins; j++) {
        struct join_cfg *join = &s->data.joins[j];
        struct named_array a;
        if (!join->source.items.given) continue;
        TRY(lists_count(&s->data, j, s->arena, &a, err));
        join->kept = a.data;
        join->n_kept = a.rows;
    }
    return ST_OK;
}

static void warn_empty_table(const struct export *e, const struct join_cfg *join)
{
    char text[1024];
    snprintf(text, sizeof text, "%s: the side table joined on %s has no rows, so all of its columns "
                                "are missing for every request",
             e->ckpt ? "--with-joins" : "publish.with_joins", join->key.text);
    if (e->spec->warn) e->spec->warn(NULL, text);
}

enum status export_read_join(struct export *e, const struct data_cfg *data, size_t join, const struct join_cfg *cfg,
                             uint64_t *used, struct error *err)
{
    struct export_join *x = &e->joins[join];
    struct bad_rows bad;
    x->cfg = cfg;
    if (!x->n) return ST_OK;
    bad_rows_init(&bad, data);
    struct raw_join_spec spec = {cfg, x->names, x->missing, x->n, data->join_memory, used};
    TRY(raw_join_create(&spec, &bad, &x->table, err));
    TRY(bad_rows_check(&bad, true, err));
    TRY(sort_rows(x, cfg->key.text, err));
    if (!x->n_rows) warn_empty_table(e, cfg);
    return ST_OK;
}

void export_drop_join(struct export *e, size_t join)
{
    struct export_join *x = &e->joins[join];
    raw_join_destroy(x->table);
    mem_free(x->order);
    x->table = NULL;
    x->order = NULL;
    x->cfg = NULL;
}

void export_close_joins(struct export *e)
{
    for (size_t j = 0; e->joins && j < e->settings->data.n_joins; j++) {
        struct export_join *x = &e->joins[j];
        export_drop_join(e, j);
        mem_free(x->names);
        mem_free(x->missing);
        mem_free(x->texts);
        mem_free(x->fields);
    }
    mem_free(e->joins);
}

/* ---- sections ---- */

static const char *part(char *out, size_t size, size_t join, const char *name)
{
    snprintf(out, size, "join/%zu/%s", join, name);
    return out;
}

/* Of the row that get_row got. */
static struct text cell(const struct export_join *x, size_t column)
{
    return x->fields[column].n ? x->texts[column] : (struct text){"", 0};
}

static void get_row(const struct export_join *x, size_t r)
{
    raw_join_get(x->table, x->order[r].row, x->texts, x->fields);
}

/* Rows lie in the order of keys, a row's cells together. */
static enum status plan_table(const struct export *e, size_t join, struct bundle_plan *p, struct error *err)
{
    char name[64];
    const struct export_join *x = &e->joins[join];
    size_t entries = ((size_t)1 << lookup_bits(x->n_rows)) + 1, bytes = 0;
    for (size_t r = 0; r < x->n_rows; r++) {
        get_row(x, r);
        for (size_t c = 0; c < x->n; c++) bytes += cell(x, c).n;
    }
    TRY(bundle_plan_add(p, part(name, sizeof name, join, "directory"), SECTION_U32, entries, 0, err));
    TRY(bundle_plan_add(p, part(name, sizeof name, join, "hashes"), SECTION_U64, x->n_rows, 0, err));
    TRY(bundle_plan_add(p, part(name, sizeof name, join, "offsets"), SECTION_U64, x->n_rows * x->n + 1, 0, err));
    return bundle_plan_add(p, part(name, sizeof name, join, "bytes"), SECTION_U8, bytes, 0, err);
}

static const char *lists_name(char *out, size_t size, size_t join)
{
    snprintf(out, size, "state/" LISTS_PREFIX "%zu", join);
    return out;
}

enum status export_plan_join(const struct export *e, size_t join, struct bundle_plan *p, struct error *err)
{
    char name[64];
    const struct export_join *x = &e->joins[join];
    p->shares |= x->lists_in_base || x->table_in_base;
    if (x->cfg->kept && !x->lists_in_base)
        TRY(bundle_plan_add(p, lists_name(name, sizeof name, join), SECTION_U8, x->cfg->n_kept, 0, err));
    return x->table && !x->table_in_base ? plan_table(e, join, p, err) : ST_OK;
}

static enum status write_keys(const struct export_join *x, size_t join, struct bundle_writer *w, struct error *err)
{
    char directory[64], hashes[64];
    unsigned bits = lookup_bits(x->n_rows);
    size_t entry = 0;
    part(directory, sizeof directory, join, "directory");
    part(hashes, sizeof hashes, join, "hashes");
    for (size_t r = 0; r <= x->n_rows; r++) {
        size_t end = r < x->n_rows ? lookup_entry(x->order[r].mixed, bits) : (size_t)1 << bits;
        uint32_t at = (uint32_t)r;
        for (; entry <= end; entry++) TRY(bundle_writer_add(w, directory, &at, sizeof at, err));
        if (r < x->n_rows) TRY(bundle_writer_add(w, hashes, &x->order[r].hash, sizeof x->order[r].hash, err));
    }
    return ST_OK;
}

static enum status write_cells(const struct export_join *x, size_t join, struct bundle_writer *w, struct error *err)
{
    char offsets[64], bytes[64];
    uint64_t at = 0;
    part(offsets, sizeof offsets, join, "offsets");
    part(bytes, sizeof bytes, join, "bytes");
    TRY(bundle_writer_add(w, offsets, &at, sizeof at, err));
    for (size_t r = 0; r < x->n_rows; r++) {
        get_row(x, r);
        for (size_t c = 0; c < x->n; c++) {
            struct text t = cell(x, c);
            if (t.n) TRY(bundle_writer_add(w, bytes, t.s, t.n, err));
            at += t.n;
            TRY(bundle_writer_add(w, offsets, &at, sizeof at, err));
        }
    }
    return ST_OK;
}

enum status export_write_join(const struct export *e, size_t join, struct bundle_writer *w, struct error *err)
{
    char name[64];
    const struct export_join *x = &e->joins[join];
    if (x->cfg->kept && !x->lists_in_base)
        TRY(bundle_writer_add(w, lists_name(name, sizeof name, join), x->cfg->kept, x->cfg->n_kept, err));
    if (!x->table || x->table_in_base) return ST_OK;
    TRY(write_keys(x, join, w, err));
    return write_cells(x, join, w, err);
}

/* ---- against the base of a delta ---- */

static bool base_has_lists(const struct export *e, size_t join)
{
    char name[64];
    const struct join_cfg *cfg = e->joins[join].cfg;
    lists_name(name, sizeof name, join);
    const struct bundle_section *s = bundle_find(loaded_side_file(e->base, name, NULL), name);
    return cfg->kept && s && s->bytes == cfg->n_kept && !memcmp(s->data, cfg->kept, s->bytes);
}

static bool base_has_table(const struct export *e, size_t join)
{
    const struct export_join *x = &e->joins[join];
    if (!x->table || !e->base->joins || join >= e->base->settings->data.n_joins) return false;
    const struct loaded_join *old = &e->base->joins[join];
    if (!old->used || old->keys.n != x->n_rows || old->n_cells != x->n) return false;
    const uint64_t *at = old->offsets;
    for (size_t r = 0; r < x->n_rows; r++) {
        if (old->keys.keys[r] != x->order[r].hash) return false;
        get_row(x, r);
        for (size_t c = 0; c < x->n; c++, at++) {
            struct text t = cell(x, c);
            if (at[1] - at[0] != t.n || memcmp(old->bytes + at[0], t.s, t.n) != 0) return false;
        }
    }
    return true;
}

enum status export_read_joins(struct export *e, struct error *err)
{
    const struct data_cfg *d = &e->settings->data;
    uint64_t used = 0;
    if (e->spec->recount) TRY(recount(e->settings, err));
    else TRY(lists_attach(e->settings, lists_of_ckpt(e->ckpt), e->settings, err));
    for (size_t j = 0; j < d->n_joins; j++) {
        TRY(export_read_join(e, d, j, &d->joins[j], &used, err));
        e->joins[j].lists_in_base = e->base && base_has_lists(e, j);
        e->joins[j].table_in_base = e->base && base_has_table(e, j);
    }
    return ST_OK;
}

/* The columns of side tables that named scores read. */
static void put_score_columns(const struct export *e, struct buffer *b)
{
    bool any = false;
    for (size_t c = 0; c < e->ranking->n_columns; c++) {
        int owner = export_owner(e, e->ranking->columns[c]);
        if (owner < 0) continue;
        buffer_puts(b, any ? ", [" : "\"score_columns\": [[");
        flow_put_string(b, e->ranking->columns[c]);
        buffer_printf(b, ", %d]", owner);
        any = true;
    }
    if (any) buffer_puts(b, "],\n");
}

/* Whose column each side table's key is (-1 the main rows), and the columns inside. */
void export_put_joins(const struct export *e, struct buffer *b)
{
    put_score_columns(e, b);
    if (!e->spec->with_joins) return;
    buffer_puts(b, "\"joins\": [");
    for (size_t j = 0; j < e->settings->data.n_joins; j++) {
        const struct export_join *x = &e->joins[j];
        buffer_printf(b, "%s[%d, [", j ? ", " : "", export_owner(e, e->settings->data.joins[j].key.text));
        for (size_t c = 0; c < x->n; c++) {
            buffer_puts(b, c ? ", " : "");
            flow_put_string(b, x->names[c]);
        }
        buffer_puts(b, "]]");
    }
    buffer_puts(b, "],\n");
}

bool export_has_join(const struct export *e, size_t join)
{
    return e->joins[join].n > 0;
}
