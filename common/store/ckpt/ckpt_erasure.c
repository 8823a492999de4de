/* An array of another type or shape counts as absent, like any that a checkpoint lacks. */
#include "common/store/ckpt/ckpt_erasure.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/hash.h"

enum { ERASURE_NUMBERS = sizeof(struct ckpt_erasure) / sizeof(uint64_t) };

static const struct named_array *find_numbers(struct ckpt *c, const char *name)
{
    const struct named_array *a = ckpt_find_state(c, name);
    return a && a->type == DTYPE_U64 && !a->cols ? a : NULL;
}

struct ckpt_erasure ckpt_last_erasure(struct ckpt *c)
{
    const struct named_array *a = find_numbers(c, CKPT_ERASURE_ARRAY);
    struct ckpt_erasure e = {0};
    if (a && a->rows == ERASURE_NUMBERS) memcpy(&e, a->data, sizeof e);
    return e;
}

struct named_array ckpt_erasure_array(struct ckpt_erasure *e)
{
    return (struct named_array){CKPT_ERASURE_ARRAY, DTYPE_U64, ERASURE_NUMBERS, 0, 0, e};
}

struct erased_ids ckpt_erased_ids(struct ckpt *c)
{
    const struct named_array *a = find_numbers(c, CKPT_ERASED_IDS_ARRAY);
    return a ? (struct erased_ids){a->data, a->rows} : (struct erased_ids){0};
}

uint64_t erased_id_fingerprint(const char *column, uint64_t id_hash)
{
    return hash_bytes(&id_hash, sizeof id_hash, hash_id(column, strlen(column)));
}

static int ascending(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

size_t erased_sort(uint64_t *hashes, size_t n)
{
    size_t kept = 0;
    if (n) qsort(hashes, n, sizeof *hashes, ascending);
    for (size_t i = 0; i < n; i++)
        if (!kept || hashes[i] != hashes[kept - 1]) hashes[kept++] = hashes[i];
    return kept;
}

bool erased_has(const uint64_t *sorted, size_t n, uint64_t hash)
{
    return n && bsearch(&hash, sorted, n, sizeof *sorted, ascending);
}
