/* Chooses how many lanes a worker computes at the same time, by trying every number (waves.h). */
#include "model/train/waves.h"

#include <assert.h>

#include "model/train/work.h"

enum { MOST_EXTRA_BYTES = 200 << 20 }; /* the memory allowed beyond what computing one lane at a time takes */

/* Estimates the time to compute so many lanes at the same time, with the threads divided among them. The unit is the
 * time that one thread takes for one block of rows. It counts the blocks of the busiest thread, plus 1 for waiting
 * at barriers and fetching the weights. */
static size_t wave_time(size_t lanes, size_t rows, size_t n_threads)
{
    if (lanes == 0) return 0;
    const size_t group = n_threads / lanes;
    return (net_blocks(rows) + group - 1) / group + 1;
}

uint64_t waves_bytes(const struct model *m, const struct model_caps *caps, struct waves waves, size_t n_threads,
                     size_t negatives)
{
    return work_bytes(m, caps, waves.full, n_threads, negatives) +
           (waves.rest ? work_bytes(m, caps, waves.rest, n_threads, negatives) : 0);
}

struct waves waves_choose(const struct model *m, const struct model_caps *caps, size_t n_lanes, size_t n_threads)
{
    assert(n_lanes > 0 && n_threads > 0);
    const uint64_t gradient = model_n_params(m) * sizeof(float);
    struct waves best = {1, 0};
    const uint64_t most = waves_bytes(m, caps, best, n_threads, 0) + MOST_EXTRA_BYTES;
    size_t least = n_lanes * wave_time(1, caps->max_rows, n_threads);
    for (size_t n = 2; n <= n_lanes && n <= n_threads; n++) {
        const struct waves waves = {n, n_lanes % n};
        const size_t time =
            n_lanes / n * wave_time(n, caps->max_rows, n_threads) + wave_time(waves.rest, caps->max_rows, n_threads);
        /* If two numbers of simultaneous lanes take equally long, prefer one that leaves no lanes over for a last,
         * smaller round. After that, prefer the larger number: each lane then has fewer threads, among which its
         * rows divide more evenly. */
        if (time > least || (time == least && waves.rest && !best.rest)) continue;
        if (waves_bytes(m, caps, waves, n_threads, 0) + (n - 1) * gradient > most) continue;
        least = time;
        best = waves;
    }
    return best;
}
