#include "cli/init/columns/guess_tally.h"

#include "common/base/containers/array.h"

size_t tally_limit(size_t share)
{
    enum { MOST = 1 << 16, LEAST = 256 };
    return share > MOST ? MOST : share < LEAST ? LEAST : share;
}

void tally_init(struct value_tally *t, size_t limit, size_t width)
{
    *t = (struct value_tally){.limit = limit, .width = width};
}

void tally_close(struct value_tally *t)
{
    mem_free(t->v);
    mem_free(t->sums);
    key_set_close(&t->keys);
    *t = (struct value_tally){0};
}

enum status tally_add(struct value_tally *t, uint64_t key, double number, size_t *place,
                      struct error *err)
{
    bool full = t->n >= t->limit;
    size_t i = full ? key_set_find(&t->keys, key) : key_set_add(&t->keys, key);
    *place = SIZE_MAX;
    if (i == SET_NONE) {
        t->n_more++;
        return full ? ST_OK : mem_error(err, "distinct values", t->n * sizeof key);
    }
    if (i == t->n) {
        TRY(ARRAY_NEED(t->v, t->capacity, i + 1, "distinct values", err));
        TRY(ARRAY_NEED(t->sums, t->sums_capacity, (i + 1) * t->width, "distinct values",
                       err));
        t->v[t->n++] = (struct tally_value){number, 0};
        for (size_t k = 0; k < t->width; k++) t->sums[i * t->width + k] = 0;
    }
    t->v[i].n++;
    *place = i;
    return ST_OK;
}
