/* Reads and writes the arrays about erased ids. One of another type or shape counts as absent, like any that a
 * checkpoint lacks. */
#include "common/store/ckpt/ckpt_erasure.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/order.h"

#define ERASED_IDS_ARRAY "erased_ids"
#define ERASED_UNTIL_ARRAY "erased_until"
#define ERASED_ROWS_ARRAY "erased_rows"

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
    const struct named_array *ids = find_numbers(c, ERASED_IDS_ARRAY);
    const struct named_array *until = ckpt_find_state(c, ERASED_UNTIL_ARRAY);
    if (!ids) return (struct erased_ids){0};
    bool has_times = until && until->type == DTYPE_F64 && !until->cols && until->rows == ids->rows;
    const struct named_array *rows = find_numbers(c, ERASED_ROWS_ARRAY);
    return (struct erased_ids){ids->data, ids->rows, has_times ? until->data : NULL, rows ? rows->data : NULL,
                               rows ? rows->rows : 0};
}

size_t ckpt_erased_arrays(struct erased_ids ids, struct named_array out[CKPT_ERASED_ARRAYS])
{
    if (!ids.n) return 0;
    out[0] = (struct named_array){ERASED_IDS_ARRAY, DTYPE_U64, ids.n, 0, 0, (void *)ids.fingerprints};
    out[1] = (struct named_array){ERASED_UNTIL_ARRAY, DTYPE_F64, ids.n, 0, 0, (void *)ids.until};
    out[2] = (struct named_array){ERASED_ROWS_ARRAY, DTYPE_U64, ids.n_rows, 0, 0, (void *)ids.rows};
    return ids.n_rows ? 3 : 2;
}

bool erased_is_listed(const struct erased_ids *ids, uint64_t kind, uint64_t fingerprint)
{
    return ids->n_rows && ids->rows[0] == kind &&
           erased_has(ids->rows + 1, ids->n_rows - 1, erased_listing(fingerprint));
}

uint64_t erased_id_fingerprint(const char *column, uint64_t id_hash)
{
    return hash_bytes(&id_hash, sizeof id_hash, hash_id(column, strlen(column)));
}

size_t erased_sort(uint64_t *hashes, size_t n)
{
    size_t kept = 0;
    if (n) qsort(hashes, n, sizeof *hashes, order_u64);
    for (size_t i = 0; i < n; i++)
        if (!kept || hashes[i] != hashes[kept - 1]) hashes[kept++] = hashes[i];
    return kept;
}

bool erased_has(const uint64_t *sorted, size_t n, uint64_t hash)
{
    return n && bsearch(&hash, sorted, n, sizeof *sorted, order_u64);
}

double erased_until(const struct erased_ids *ids, uint64_t fingerprint)
{
    if (!ids->n) return NAN;
    const uint64_t *found = bsearch(&fingerprint, ids->fingerprints, ids->n, sizeof fingerprint, order_u64);
    if (!found) return NAN;
    return ids->until ? ids->until[found - ids->fingerprints] : (double)INFINITY;
}

bool erased_lists_id(const void *erased_ids, const char *column, uint64_t id_hash)
{
    const struct erased_ids *ids = erased_ids;
    return ids->n && erased_has(ids->fingerprints, ids->n, erased_id_fingerprint(column, id_hash));
}
