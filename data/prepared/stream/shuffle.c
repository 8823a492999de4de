#include "data/prepared/stream/shuffle.h"

#include <assert.h>

#include "common/config/lists.h"
#include "data/feature/feature.h"

/* How many lists separate_lists() tries when it looks for one with another data.group to swap in. The search needs a
 * limit, because a single group may have most of the lists. */
enum { MOST_TRIES = 16 };

struct lists {
    size_t n;
    uint32_t *starts; /* [n + 1] where each list begins among the rows */
    uint64_t *groups; /* [n] each list's value of data.group */
    uint32_t *order;  /* [n] the indices of the lists, in shuffled order */
};

static uint32_t index_of(const struct shuffle_rows *rows, size_t i)
{
    return rows->indexes ? rows->indexes[i] : (uint32_t)(rows->first + i);
}

static void find_lists(const struct shuffle_rows *rows, struct lists *l)
{
    const struct store *s = rows->store;
    const uint64_t missing = feature_missing_key();
    assert(s->record->group < s->record->row); /* a loss within lists needs data.group */
    for (size_t i = 0; i < rows->n; i++) {
        uint64_t group;
        memcpy(&group, s->rows[index_of(rows, i)] + s->record->group, sizeof group);
        if (l->n && group == l->groups[l->n - 1] && group != missing) continue;
        l->groups[l->n] = group;
        l->starts[l->n++] = (uint32_t)i;
    }
    l->starts[l->n] = (uint32_t)rows->n;
}

/* Swaps a list of rows with a later one if it follows a list with the same data.group. A loss within lists would
 * take two such neighbours for one list. */
static void separate_lists(struct lists *l)
{
    const uint64_t missing = feature_missing_key();
    for (size_t i = 1; i < l->n; i++) {
        const uint64_t previous = l->groups[l->order[i - 1]];
        if (previous == missing) continue;
        for (size_t k = i; k < l->n && k < i + MOST_TRIES; k++) {
            uint32_t list = l->order[k];
            if (l->groups[list] == previous) continue;
            l->order[k] = l->order[i];
            l->order[i] = list;
            break;
        }
    }
}

static void shuffle_lists(const struct shuffle_rows *rows, const struct rng *r, struct lists *l, uint32_t *order)
{
    size_t n = 0;
    find_lists(rows, l);
    rng_permutation(r, (uint32_t)l->n, l->order);
    separate_lists(l);
    for (size_t k = 0; k < l->n; k++) {
        const uint32_t *start = &l->starts[l->order[k]];
        for (size_t i = start[0]; i < start[1]; i++) order[n++] = index_of(rows, i);
    }
    assert(n == rows->n);
}

enum status shuffle_order(const struct shuffle_rows *rows, const struct rng *r, uint32_t *order, struct error *err)
{
    if (!lists_are_learnt(rows->store->record->schema->settings)) {
        rng_permutation(r, (uint32_t)rows->n, order);
        for (size_t i = 0; i < rows->n; i++) order[i] = index_of(rows, order[i]);
        return ST_OK;
    }
    struct arena arena = {0};
    struct lists l = {0};
    ARENA_WITH(mem_array, &arena, l.starts, rows->n + 1);
    ARENA_WITH(mem_array, &arena, l.groups, rows->n + 1);
    ARENA_WITH(mem_array, &arena, l.order, rows->n + 1);
    enum status st = arena_status(&arena, "the order of the lists", err);
    if (st == ST_OK) shuffle_lists(rows, r, &l, order);
    arena_close(&arena);
    return st;
}
