#include "data/prepared/fit/fit_levels.h"

#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "common/base/partition.h"

struct level_count level_count_make(size_t most, size_t room)
{
    return (struct level_count){.most = most, .room = room, .to = UINT64_MAX};
}

void level_count_close(struct level_count *c)
{
    key_set_close(&c->set);
    mem_free(c->v);
}

/* Not the hash by which a key_set places keys: a range of it would crowd its slots. */
static bool is_counted(const struct level_count *c, uint64_t key)
{
    uint64_t h = hash_mix(~key);
    return h >= c->from && h <= c->to;
}

/* Leaves the upper half of the range to later passes. */
static bool narrow(struct level_count *c)
{
    struct level_frequency *v = c->v + c->n_best;
    size_t n = c->set.n;
    c->to = c->from + (c->to - c->from) / 2;
    key_set_clear(&c->set);
    for (size_t i = 0; i < n; i++) {
        if (!is_counted(c, v[i].key)) continue;
        uint32_t code = key_set_add(&c->set, v[i].key);
        if (code == SET_NONE) return false;
        v[code] = v[i];
    }
    return true;
}

bool level_count_add(struct level_count *c, uint64_t key)
{
    size_t n = c->set.n;
    if (!is_counted(c, key)) return true;
    if (!ARRAY_RESERVE(c->v, c->max, c->n_best + n + 1)) return false;
    uint32_t code = key_set_add(&c->set, key);
    if (code == SET_NONE) return false;
    if (code == n) c->v[c->n_best + n] = (struct level_frequency){key, 0};
    c->v[c->n_best + code].count++;
    return c->set.n <= c->room || narrow(c);
}

static int compare_levels(const void *a, const void *b)
{
    const struct level_frequency *x = a, *y = b;
    if (x->count != y->count) return x->count > y->count ? -1 : 1;
    return partition_before(y->key, x->key) - partition_before(x->key, y->key);
}

void level_count_end_pass(struct level_count *c)
{
    size_t n = c->n_best + c->set.n;
    if (n) qsort(c->v, n, sizeof *c->v, compare_levels);
    c->n_best = n < c->most ? n : c->most;
    key_set_clear(&c->set);
    c->done = c->to == UINT64_MAX;
    if (c->done) return;
    uint64_t width = c->to - c->from + 1; /* a power of two that divides from */
    c->from += width;
    c->to += width;
}
