/* Tracks removed keys (removals.h). Removals are appended in the order of time, so the obsolete ones are always a
 * prefix. */
#include "ps/table/removals.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "common/base/partition.h"

void removals_mark(struct removals *r, uint64_t step)
{
    if (!r->tracking) r->first_mark = step;
    r->tracking = true;
    r->last_mark = step;
}

void removals_close(struct removals *r)
{
    mem_free(r->v);
    *r = (struct removals){0};
}

enum status removals_add(struct removals *r, uint64_t key, struct error *err)
{
    if (!r->tracking) return ST_OK;
    TRY(ARRAY_NEED(r->v, r->capacity, r->n + 1, "removed rows", err));
    r->v[r->n++] = (struct removal){key, r->last_mark};
    return ST_OK;
}

static int by_bucket_and_key(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return partition_before(x, y) ? -1 : partition_before(y, x);
}

enum status removals_since(struct removals *r, uint64_t since, uint64_t **keys, size_t *n, struct error *err)
{
    size_t old = 0;
    if (!r->tracking || since < r->first_mark)
        return error_set(err, ST_INTERNAL,
                         "cannot write an incremental checkpoint: removed rows have not been "
                         "tracked since step %llu",
                         (unsigned long long)since);
    while (old < r->n && r->v[old].after < since) old++;
    r->n -= old;
    if (old && r->n) memmove(r->v, r->v + old, r->n * sizeof *r->v);
    uint64_t *out = mem_array(r->n + 1, sizeof *out);
    if (!out) return mem_error(err, "removed rows", r->n * sizeof *out);
    for (size_t i = 0; i < r->n; i++) out[i] = r->v[i].key;
    if (r->n) qsort(out, r->n, sizeof *out, by_bucket_and_key);
    size_t kept = 0; /* a key may have been removed more than once */
    for (size_t i = 0; i < r->n; i++)
        if (!kept || out[kept - 1] != out[i]) out[kept++] = out[i];
    *keys = out;
    *n = kept;
    return ST_OK;
}
