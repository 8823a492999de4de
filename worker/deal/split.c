/* Splits lanes among workers by dynamic programming over (workers, lanes that they have together). */
#include "worker/deal/split.h"

#include <assert.h>

#include "common/base/lane_table.h"
#include "common/base/mem.h"
#include "common/net/wire.h"

struct prefix {
    uint32_t subtrees; /* the fewest gradients sent if the first w workers have the first n lanes */
    uint32_t last;     /* how many of these lanes worker w - 1 then has; 0: there is no assignment */
};

size_t deal_groups(size_t n_lanes, size_t n_workers)
{
    enum { FEW = 128, OF_WORKER = 4 };
    size_t n = n_lanes;
    while (n > FEW && n / 2 >= OF_WORKER * n_workers) n /= 2;
    return n;
}

static uint32_t subtrees_of(size_t first, size_t end)
{
    uint32_t n = 0;
    for (; first < end; n++) first += (size_t)1 << wire_largest_node(first, end).level;
    return n;
}

size_t deal_subtrees(size_t n_workers, const size_t *before)
{
    size_t n = 0;
    for (size_t w = 0; w < n_workers; w++) n += subtrees_of(before[w], before[w + 1]);
    return n;
}

static void add_worker(const struct prefix *from, size_t n_lanes, size_t most, size_t least_end, struct prefix *to)
{
    for (size_t first = least_end > most ? least_end - most : 0; first < n_lanes; first++)
        for (uint32_t n = 1; from[first].last && n <= most && first + n <= n_lanes; n++) {
            uint32_t subtrees = from[first].subtrees + subtrees_of(first, first + n);
            struct prefix *p = &to[first + n];
            if (!p->last || subtrees < p->subtrees) *p = (struct prefix){subtrees, n};
        }
}

enum status deal_split(size_t n_lanes, size_t n_workers, const size_t *most, size_t *before, struct error *err)
{
    size_t row = n_lanes + 1, n = (n_workers + 1) * row;
    struct prefix *best = mem_zeroed(n, sizeof *best);
    if (!best) return mem_error(err, "the table of lanes", n * sizeof *best);
    best->last = 1;   /* the base case, 0 workers with 0 lanes, is marked as feasible */
    size_t later = 0; /* the most lanes that later workers can take */
    for (size_t w = 0; w < n_workers; w++) later += most[w];
    for (size_t w = 0; w < n_workers; w++) {
        later -= most[w];
        add_worker(best + w * row, n_lanes, most[w], n_lanes > later ? n_lanes - later : 0, best + (w + 1) * row);
    }
    before[n_workers] = n_lanes;
    for (size_t w = n_workers; w > 0; w--) before[w - 1] = before[w] - best[w * row + before[w]].last;
    assert(before[0] == 0);
    mem_free(best);
    return ST_OK;
}

enum status deal_split_equally(size_t n_lanes, size_t n_workers, size_t *before, struct error *err)
{
    const struct lane_table even = lane_table_even(n_workers);
    if (n_lanes <= n_workers) {
        before[0] = 0;
        for (size_t w = 0; w < n_workers; w++) before[w + 1] = lane_table_range(even, n_lanes, w).end;
        return ST_OK;
    }
    size_t *most = mem_array(n_workers, sizeof *most), n = lane_table_most(even, n_lanes);
    if (!most) return mem_error(err, "the table of lanes", n_workers * sizeof *most);
    for (size_t w = 0; w < n_workers; w++) most[w] = n;
    enum status st = deal_split(n_lanes, n_workers, most, before, err);
    mem_free(most);
    return st;
}
