/* Reads vectors from a side table. The columns that are read are the key, the vector, and then the inputs of
 * `where`. */
#include "data/raw/vectors/vector_reader.h"

#include <float.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/bfloat16.h"
#include "common/base/containers/sets.h"
#include "common/base/mem.h"
#include "common/base/partition.h"
#include "common/base/text/raw_text.h"
#include "data/feature/feature.h"
#include "data/feature/values/values.h"
#include "data/raw/join/dropped_keys.h"
#include "data/raw/join/replace_rule.h"
#include "data/raw/raw_reader.h"

enum { KEY_FIELD, VECTOR_FIELD, WHERE_FIELDS };

struct pending_row {
    uint64_t key;
    const float *row;
};

struct reading {
    const struct vector_source *source;
    const struct table_cfg *cfg;
    const struct values_cfg *values;
    enum key_kind key_kind;
    vector_visitor *visit;
    void *arg;

    struct raw_wanted wanted;
    struct bad_rows bad;
    struct raw_reader *reader;
    struct expr *where; /* selects the rows; NULL: all rows count */
    struct expr_scratch *scratch;
    struct text *inputs;

    struct dropped_keys dropped;
    struct key_set seen;
    const char *file;            /* the file that is being read */
    size_t n_of_others;          /* the first so many keys of `seen` come from other files than the current one */
    struct pending_row *pending; /* [batch.n] in the order of the files */
    float *rows;                 /* the vectors that `pending` points to */
    struct vector_batch batch;
    struct arena arena;
};

static enum status parse_where(struct reading *r, struct error *err)
{
    const struct source_cfg *source = r->wanted.source;
    struct raw_names known = {0};
    enum status st = raw_reader_names(&r->wanted, &known, err);
    if (st == ST_OK) st = raw_columns_add_paths(source, &known, err);
    if (st == ST_OK) st = expr_parse(&source->where, known.v, known.n, &r->where, err);
    raw_names_close(&known);
    return st == ST_OK ? expr_scratch_create(&r->scratch, err) : st;
}

static enum status open_files(struct reading *r, struct error *err)
{
    r->wanted.source = &r->source->files->source;
    if (r->wanted.source->where.text) TRY(parse_where(r, err));
    const size_t n = WHERE_FIELDS + (r->where ? expr_n_columns(r->where) : 0);
    const char **names;
    const struct list_cfg **missing;
    enum column_use *uses;
    r->wanted.names = ARENA_ARRAY(&r->arena, names, n);
    r->wanted.missing = ARENA_ARRAY(&r->arena, missing, n);
    r->wanted.n = n;
    r->wanted.last_file_first = r->source->files->replaces;
    r->wanted.uses = ARENA_ARRAY(&r->arena, uses, n);
    ARENA_ARRAY(&r->arena, r->inputs, n);
    ARENA_ARRAY(&r->arena, r->pending, VECTOR_BATCH_ROWS);
    ARENA_ARRAY(&r->arena, r->batch.keys, VECTOR_BATCH_ROWS);
    ARENA_WITH(mem_array, &r->arena, r->rows, VECTOR_BATCH_ROWS * r->cfg->dim);
    ARENA_WITH(mem_array, &r->arena, r->batch.rows, VECTOR_BATCH_ROWS * r->cfg->dim);
    TRY(arena_status(&r->arena, "vectors", err));
    names[KEY_FIELD] = r->source->files->keys.v[0];
    names[VECTOR_FIELD] = r->cfg->vectors.text;
    uses[VECTOR_FIELD] = COLUMN_VECTOR;
    for (size_t i = WHERE_FIELDS; i < n; i++) names[i] = expr_column(r->where, i - WHERE_FIELDS);
    bad_rows_init(&r->bad, &r->source->schema->settings->data);
    return raw_reader_open(&r->wanted, &r->bad, &r->reader, err);
}

/* Evaluates `where` for a row. As in any side table, a row on which that fails is a bad one. */
static enum status is_wanted(struct reading *r, const struct raw_field *fields, bool *wanted, struct error *err)
{
    *wanted = fields[KEY_FIELD].n > 0;
    if (!r->where || !*wanted) return ST_OK;
    struct value v;
    struct error why;
    for (size_t i = WHERE_FIELDS; i < r->wanted.n; i++) r->inputs[i - WHERE_FIELDS] = raw_field_first(&fields[i]);
    enum status st = expr_eval(r->where, r->inputs, r->scratch, &v, &why);
    if (st == ST_OK) st = values_condition(r->values, &v, wanted, &why);
    if (st == ST_OK) return ST_OK;
    if (st != ST_DATA) return error_set(err, st, "%s", why.text);
    *wanted = false;
    bad_rows_add(&r->bad, raw_reader_file(r->reader), raw_reader_line(r->reader), 0, why.text, (struct text){"", 0});
    return bad_rows_check(&r->bad, false, err);
}

static enum status add_vector(struct reading *r, struct text id, const struct raw_field *field, struct error *err)
{
    const struct vector_source *s = r->source;
    uint64_t key = hash_id(id.s, id.n);
    if (s->is_erased && s->is_erased(s->erased, r->wanted.names[KEY_FIELD], key)) return ST_OK;
    if (r->key_kind == KEY_UINT64 && !feature_number_key(id, &key))
        return error_set(err, ST_DATA, "the id is not an integer from 0 to 2^64 - 1");
    if (key == VECTOR_MEAN_KEY) return error_set(err, ST_DATA, "this id is reserved for the mean of the vectors");
    const size_t n_before = r->seen.n;
    if (r->file != raw_reader_file(r->reader)) r->n_of_others = n_before;
    r->file = raw_reader_file(r->reader);
    const uint32_t at = key_set_add(&r->seen, key);
    if (at == SET_NONE) return mem_error(err, "ids of vectors", n_before * sizeof key);
    if (at < r->n_of_others && s->files->replaces) return ST_OK;
    if (at < n_before) {
        error_set(err, ST_DATA, "the key appears twice in the side table");
        return error_hint(err, ST_DATA, "a side table must have one row per key: remove the duplicates%s",
                          at < r->n_of_others ? ", or let later files win with `replace: true`" : "");
    }
    float *row = r->rows + r->batch.n * r->cfg->dim;
    TRY(vector_of_field(r->values, r->cfg, field, row, err));
    if (s->mean || !r->cfg->center) vector_to_row(r->cfg, s->mean, row);
    r->pending[r->batch.n++] = (struct pending_row){key, row};
    return ST_OK;
}

static enum status add_row(struct reading *r, const struct raw_field *fields, bool wanted, struct error *err)
{
    char room[VALUES_ID], shown[160];
    const struct text id = values_id_by(r->values, fields[KEY_FIELD].v[0], room);
    const char *file = raw_reader_file(r->reader);
    if (!wanted) return dropped_keys_add(&r->dropped, file, hash_id(id.s, id.n), err);
    if (dropped_keys_hide(&r->dropped, file, hash_id(id.s, id.n))) return ST_OK;
    const enum status st = add_vector(r, id, &fields[VECTOR_FIELD], err);
    if (st != ST_DATA) return st;
    raw_text_print(id, 40, shown, sizeof shown);
    return error_wrap(err, st, "%s:%llu: %s '%s'", file, (unsigned long long)raw_reader_line(r->reader),
                      r->wanted.names[KEY_FIELD], shown);
}

static int order_pending(const void *a, const void *b)
{
    const struct pending_row *x = a, *y = b;
    return partition_before(y->key, x->key) - partition_before(x->key, y->key);
}

static enum status hand_over(struct reading *r, struct error *err)
{
    const struct vector_batch batch = r->batch;
    const size_t dim = r->cfg->dim;
    r->batch.n = 0;
    if (!batch.n || !r->visit) return ST_OK;
    qsort(r->pending, batch.n, sizeof *r->pending, order_pending);
    for (size_t i = 0; i < batch.n; i++) {
        batch.keys[i] = r->pending[i].key;
        memcpy(batch.rows + i * dim, r->pending[i].row, dim * sizeof *batch.rows);
    }
    return r->visit(r->arg, &batch, err);
}

static enum status read_all(struct reading *r, struct error *err)
{
    TRY(open_files(r, err));
    TRY(replace_rule_count_harmless(r->source->files, &r->dropped.n_harmless, err));
    for (;;) {
        bool got, wanted;
        TRY(raw_reader_next(r->reader, &got, err));
        if (!got) break;
        const struct raw_field *fields = raw_reader_fields(r->reader);
        TRY(is_wanted(r, fields, &wanted, err));
        const bool replaces = r->source->files->replaces && fields[KEY_FIELD].n;
        if (wanted || replaces) TRY(add_row(r, fields, wanted, err));
        if (r->batch.n == VECTOR_BATCH_ROWS) TRY(hand_over(r, err));
    }
    TRY(bad_rows_check(&r->bad, true, err));
    return hand_over(r, err);
}

enum status vector_read(const struct vector_source *source, vector_visitor *visit, void *arg, struct error *err)
{
    const struct schema *s = source->schema;
    struct reading r = {.source = source,
                        .cfg = s->tables[source->table],
                        .values = &s->settings->data.values,
                        .key_kind = vector_table_key(s, source->table),
                        .visit = visit,
                        .arg = arg};
    const enum status st = read_all(&r, err);
    raw_reader_close(r.reader);
    expr_destroy(r.where);
    expr_scratch_destroy(r.scratch);
    key_set_close(&r.seen);
    key_set_close(&r.dropped.hashes);
    arena_close(&r.arena);
    return st;
}

/* ---- the mean ---- */

struct vector_sum {
    size_t dim, n;
    double *v;
};

static enum status add_to_sum(void *arg, const struct vector_batch *batch, UNUSED struct error *err)
{
    struct vector_sum *sum = arg;
    for (size_t i = 0; i < batch->n; i++) {
        const float *row = batch->rows + i * sum->dim;
        sum->n += !vector_is_zero(row, sum->dim);
        for (size_t j = 0; j < sum->dim; j++) sum->v[j] += (double)row[j];
    }
    return ST_OK;
}

enum status vector_read_mean(struct vector_source source, float *mean, struct error *err)
{
    const struct table_cfg *cfg = source.schema->tables[source.table];
    struct vector_sum sum = {.dim = cfg->dim, .v = mem_zeroed(cfg->dim, sizeof *sum.v)};
    if (!sum.v) return mem_error(err, "vectors", cfg->dim * sizeof *sum.v);
    source.mean = NULL;
    const enum status st = vector_read(&source, add_to_sum, &sum, err);
    /* A single vector gets the mean 0, because subtracting its true mean would turn it into zeros. */
    for (size_t j = 0; j < cfg->dim; j++) mean[j] = sum.n > 1 ? (float)(sum.v[j] / (double)sum.n) : 0;
    if (cfg->dtype == ROWS_BF16) bfloat16_round(cfg->dim, mean);
    /* Make the mean nonzero. An all-zero row means "no vector" and is not stored, so later files would be centred
     * with a new mean. */
    if (sum.n && vector_is_zero(mean, cfg->dim)) mean[0] = FLT_MIN;
    mem_free(sum.v);
    return st;
}
