/* On how many rows each feature has a value, and each join its side row: counted while rows
 * are read, so that columns that are empty by mistake can be named at every start. */
#include <math.h>

#include "common/base/mem.h"
#include "data/prepared/write/prepare.h"
#include "data/raw/raw.h"

struct filled {
    const struct schema *schema;
    size_t n_joins;
    uint64_t *features, *joins;
};

enum status filled_create(const struct prep *p, struct filled **out, struct error *err)
{
    struct filled *f = mem_zeroed(1, sizeof *f);
    if (!f) return mem_error(err, "counts", sizeof *f);
    f->schema = p->schema;
    f->n_joins = p->n_parts - 1;
    f->features = mem_zeroed(p->schema->n_features + 1, sizeof *f->features);
    f->joins = mem_zeroed(p->n_parts, sizeof *f->joins);
    if (!f->features || !f->joins) {
        filled_destroy(f);
        return mem_error(err, "counts", p->schema->n_features * sizeof *f->features);
    }
    for (size_t j = 0; j < f->n_joins; j++)
        if (!raw_reads_side(p->raw, j)) f->joins[j] = JOIN_UNREAD;
    *out = f;
    return ST_OK;
}

void filled_destroy(struct filled *f)
{
    if (!f) return;
    mem_free(f->features);
    mem_free(f->joins);
    mem_free(f);
}

static uint64_t count_lists(const struct block *b, size_t n_multi, size_t at)
{
    uint64_t count = 0;
    for (size_t i = 0; i < b->n; i++)
        count += block_u32(b, COL_LENGTHS)[i * n_multi + at] > 0;
    return count;
}

static uint64_t count_numbers(const struct block *b, size_t width,
                              const struct feature_plan *p)
{
    uint64_t count = 0;
    for (size_t i = 0; i < b->n; i++) {
        const float *row = block_f32(b, COL_NUMBERS) + i * width + p->at;
        size_t j = 0;
        while (j < p->width && isnan(row[j])) j++;
        count += j < p->width;
    }
    return count;
}

static uint64_t count_ids(const struct id_column *c)
{
    uint64_t missing = feature_missing_key(), count = 0;
    for (size_t i = 0; i < c->n; i++) count += c->keys[i] != missing;
    return count;
}

void filled_add(struct filled *f, const struct prep_rows *rows)
{
    const struct schema_plan *plan = f->schema->plan;
    const struct block *b = rows->fixed;
    for (size_t k = 0; k < f->schema->n_features; k++) {
        const struct feature_plan *g = &plan->features[k];
        uint64_t n = 0;
        switch (g->store) {
        case STORE_SINGLE:
            n = count_ids(&rows->ids[k]);
            break;
        case STORE_MULTI:
            n = count_lists(b, plan->n_multi, g->at);
            break;
        case STORE_ONE_HOT:
            n = rows->ids[k].n;
            break;
        case STORE_NUMBER:
            n = count_numbers(b, plan->n_number, g);
            break;
        }
        f->features[k] += n;
    }
    for (size_t i = 0; i < b->n; i++)
        for (size_t j = 0; j < f->n_joins; j++)
            if (f->joins[j] != JOIN_UNREAD)
                f->joins[j] += block_u32(b, COL_SIDE)[i * f->n_joins + j] != RAW_NO_MATCH;
}

void filled_join(struct filled *f, const struct filled *other)
{
    for (size_t k = 0; k < f->schema->n_features; k++)
        f->features[k] += other->features[k];
    for (size_t j = 0; j < f->n_joins; j++)
        if (f->joins[j] != JOIN_UNREAD) f->joins[j] += other->joins[j];
}

enum status filled_write(const struct filled *f, struct h5 *h5, struct error *err)
{
    size_t n = f->schema->n_features;
    if (n) TRY(h5_write(h5, "filled/features", DTYPE_U64, n, 0, f->features, err));
    if (!f->n_joins) return ST_OK;
    return h5_write(h5, "filled/joins", DTYPE_U64, f->n_joins, 0, f->joins, err);
}
