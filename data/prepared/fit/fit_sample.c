#include "data/prepared/fit/fit_sample.h"

#include "common/base/mem.h"

struct lane_sample {
    const struct dataset *d;
    size_t n, wanted;   /* rows */
    uint64_t met, next; /* selected rows so far; the one among them to be taken next */
    struct block *block;
    struct key_set distinct[]; /* [n_ids] */
};

enum status sample_create(const struct dataset *d, size_t lane_rows,
                          struct lane_sample **out, struct error *err)
{
    struct lane_sample *s =
        mem_zeroed(1, sizeof *s + d->schema->n_ids * sizeof *s->distinct);
    if (!s) return mem_error(err, "statistics", sizeof *s);
    s->d = d;
    s->wanted = dataset_rows(d) < lane_rows ? (size_t)dataset_rows(d) : lane_rows;
    *out = s;
    return ST_OK;
}

void sample_destroy(struct lane_sample *s)
{
    if (!s) return;
    for (size_t i = 0; i < s->d->schema->n_ids; i++) key_set_close(&s->distinct[i]);
    block_destroy(s->block);
    mem_free(s);
}

/* Value `at` of an array of keys or codes, whichever the feature has. */
static bool add_id(struct lane_sample *s, size_t feature, const void *values, size_t at)
{
    const struct schema_feature *f = &s->d->schema->features[feature];
    uint64_t id = s->d->file->keyed[f->table] ? ((const uint64_t *)values)[at]
                                              : ((const uint32_t *)values)[at];
    return key_set_add(&s->distinct[f->place], id) != SET_NONE;
}

static bool add_singles(struct lane_sample *s, const struct block *b, size_t i)
{
    const struct prepared *p = s->d->file;
    for (size_t k = 0; k < p->schema->plan->n_single; k++) {
        size_t f = p->schema->plan->single[k];
        int c = p->keyed[p->schema->features[f].table] ? COL_KEYS : COL_CODES;
        if (!add_id(s, f, b->col[c], i * b->shape.width[c] + p->place[f])) return false;
    }
    return true;
}

/* at: where the row's values begin; moved past them. */
static bool pass_lists(struct lane_sample *s, const struct block *b, size_t i,
                       size_t at[N_VALUES], bool take)
{
    const struct schema *schema = s->d->schema;
    for (size_t m = 0; m < schema->plan->n_multi; m++) {
        size_t f = schema->plan->multi[m];
        int kind =
            s->d->file->keyed[schema->features[f].table] ? BLOCK_KEYS : BLOCK_CODES;
        size_t end = at[kind] + block_u32(b, COL_LENGTHS)[i * schema->plan->n_multi + m];
        for (size_t j = at[kind]; take && j < end && j < b->values[kind].n; j++)
            if (!add_id(s, f, b->values[kind].v, j)) return false;
        at[kind] = end;
    }
    return true;
}

enum status sample_add(struct lane_sample *s, const struct block *rows, uint64_t first,
                       struct error *err)
{
    size_t at[N_VALUES] = {0};
    for (size_t i = 0; i < rows->n && s->n < s->wanted; i++) {
        bool take = dataset_is_selected(s->d, first + i) && s->met++ == s->next;
        if (!pass_lists(s, rows, i, at, take) || (take && !add_singles(s, rows, i)))
            return mem_error(err, "statistics", s->n * sizeof(uint64_t));
        if (take)
            s->next = (uint64_t)((__uint128_t)++s->n * dataset_rows(s->d) / s->wanted);
    }
    return ST_OK;
}

static enum status read_blocks(struct lane_sample *s, struct error *err)
{
    const struct dataset *d = s->d;
    struct block_shape shape = d->file->shape;
    for (int c = COL_ONE_HOT; c < N_COLUMNS; c++) shape.width[c] = 0;
    shape.values[BLOCK_WEIGHTS] = false;
    TRY(block_create(&shape, &s->block, err));
    for (uint64_t b = 0; b < d->file->n_blocks; b++) {
        if (d->before[b + 1] <= s->next) continue;
        s->met = d->before[b];
        TRY(prepared_read(d->file, b, s->block, err));
        TRY(sample_add(s, s->block, b * BLOCK_ROWS, err));
    }
    return ST_OK;
}

enum status sample_finish(struct lane_sample *s, double *share, struct error *err)
{
    const struct schema *schema = s->d->schema;
    if (s->n < s->wanted) TRY(read_blocks(s, err));
    for (size_t i = 0; i < schema->n_ids; i++) {
        size_t f = schema->plan->ids[i], n = s->distinct[i].n;
        if (schema->plan->features[f].store == STORE_NUMBER) {
            size_t buckets = schema->features[f].cfg->bucketize + 1;
            n = buckets < s->n ? buckets : s->n;
        }
        share[i] = s->n ? (double)n / (double)s->n : 0;
    }
    return ST_OK;
}
