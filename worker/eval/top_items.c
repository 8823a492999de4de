/* Finds the best items (top_items.h). The scores of a tile of items stay in the cache while each query looks through
 * its own. Until the end a list is a heap with its worst item on top, so nearly all scores fail one comparison. */
#include "worker/eval/top_items.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/smaller.h"
#include "common/math/gemm/gemm.h"

enum { TILE = 8 * GEMM_COLUMNS, GROUP = 32 };

enum status top_items_open(size_t k, size_t n_items, struct top_items *out, struct error *err)
{
    *out = (struct top_items){.k = k, .n_words = n_items / 64 + 1};
    ARENA_ARRAY(&out->arena, out->scores, (size_t)TOP_QUERIES * TILE);
    for (size_t q = 0; q < TOP_QUERIES; q++) {
        ARENA_WITH(mem_array, &out->arena, out->lists[q].v, k);
        ARENA_WITH(mem_array, &out->arena, out->lists[q].excluded, out->n_words);
    }
    return arena_status(&out->arena, "the best items", err);
}

void top_items_close(struct top_items *t)
{
    arena_close(&t->arena);
}

static bool is_worse(struct scored_item a, struct scored_item b)
{
    return a.score != b.score ? a.score < b.score : a.place > b.place;
}

static void push(struct top_list *l, struct scored_item item)
{
    size_t i = l->n++;
    for (; i && is_worse(item, l->v[(i - 1) / 2]); i = (i - 1) / 2) l->v[i] = l->v[(i - 1) / 2];
    l->v[i] = item;
}

static void replace_worst(struct scored_item *heap, size_t n, struct scored_item item)
{
    size_t i = 0;
    for (size_t child = 1; child < n; i = child, child = 2 * i + 1) {
        child += child + 1 < n && is_worse(heap[child + 1], heap[child]);
        if (!is_worse(heap[child], item)) break;
        heap[i] = heap[child];
    }
    heap[i] = item;
}

static void sort_heap(struct top_list *l)
{
    for (size_t n = l->n; n > 1; n--) {
        const struct scored_item worst = l->v[0];
        replace_worst(l->v, n - 1, l->v[n - 1]);
        l->v[n - 1] = worst;
    }
}

/* Whether any of a group of scores exceeds `least`. The loop becomes vector code. */
static bool any_above(const float *scores, float least)
{
    int any = 0;
    for (size_t j = 0; j < GROUP; j++) any |= scores[j] > least;
    return any;
}

/* Offers n items, starting at index `first`, to one query's list of its best k. scores[n] are their scores for that
 * query. The array must be padded to a multiple of GROUP, since GROUP scores are compared at once. */
static void offer(struct top_list *l, size_t k, const float *scores, size_t first, size_t n, size_t first_place)
{
    float least = l->n < k ? -INFINITY : l->v[0].score;
    for (size_t group = 0; group < n; group += GROUP) {
        if (!any_above(scores + group, least)) continue;
        for (size_t j = group, end = smaller(group + GROUP, n); j < end; j++) {
            if (!(scores[j] > least)) continue;
            if (top_list_excludes(l, (uint32_t)(first + j))) continue;
            const struct scored_item item = {scores[j], (uint32_t)(first_place + first + j)};
            if (l->n < k)
                push(l, item);
            else
                replace_worst(l->v, k, item);
            if (l->n == k) least = l->v[0].score;
        }
    }
}

struct top_list *top_items_begin(struct top_items *t, size_t q)
{
    struct top_list *l = &t->lists[q];
    memset(l->excluded, 0, t->n_words * sizeof *l->excluded);
    l->n = 0;
    return l;
}

/* Fills the list in reverse, since a sorted list with its worst item first is a heap. */
void top_list_resume(struct top_list *l, const struct scored_item *best, size_t n)
{
    for (l->n = 0; l->n < n; l->n++) l->v[l->n] = best[n - 1 - l->n];
}

void top_items_find(struct top_items *t, const struct item_vectors *items, const float *queries, size_t n)
{
    assert(n <= TOP_QUERIES);
    const struct gemm all = {.m = n,
                             .n = items->n,
                             .k = items->width,
                             .a = {queries, items->width, false},
                             .b = {items->vectors, items->width, true},
                             .packed = items->packed,
                             .ldc = TILE,
                             .bias = items->bias};
    for (size_t first = 0; first < items->n; first += TILE) {
        struct gemm tile = gemm_part(&all, 0, n, first, smaller(TILE, items->n - first));
        tile.c = t->scores;
        gemm_chain(&tile);
        for (size_t q = 0; q < n; q++) offer(&t->lists[q], t->k, t->scores + q * TILE, first, tile.n, items->first);
    }
    for (size_t q = 0; q < n; q++) sort_heap(&t->lists[q]);
}
