/* The timeline, which says when steps were trained, is dense for recent times and sparse for old ones. It therefore
 * stays small, and suits any evict.unseen, also one that is configured later. */
#include "worker/follow/expiry.h"

#include <math.h>
#include <string.h>

#include "common/base/partition.h"

enum {
    TURNS_PER_PERIOD = 16,
    RESOLUTION = 32 /* two recorded times are merged only if they differ by at most their age / RESOLUTION */
};

size_t timeline_bytes(const struct timeline *t)
{
    return offsetof(struct timeline, marks) + t->n * sizeof *t->marks;
}

bool timeline_read(struct timeline *t, const void *bytes, size_t n)
{
    bool fits = n >= offsetof(struct timeline, marks) && n <= sizeof *t;
    if (fits) memcpy(t, bytes, n);
    fits = fits && t->n <= EXPIRY_MARKS && timeline_bytes(t) == n;
    if (!fits) t->n = 0;
    return fits;
}

/* Removes (step, time) entries from the timeline, and more of them the older they are. The steps of a removed entry
 * get the time of the next one, which only delays eviction. */
static void thin_out(struct timeline *t)
{
    double now = t->marks[t->n - 1].time;
    size_t n = 1;
    for (size_t i = 1; i + 1 < t->n; i++) {
        double next = t->marks[i + 1].time;
        if ((next - t->marks[n - 1].time) * RESOLUTION > now - next) t->marks[n++] = t->marks[i];
    }
    t->marks[n++] = t->marks[t->n - 1];
    t->n = n;
}

double timeline_add(struct timeline *t, uint64_t step, double time, bool by_rows)
{
    if (t->by_rows != by_rows) t->n = 0;
    t->by_rows = by_rows;
    if (isnan(time)) return NAN;
    double before = t->n ? t->marks[t->n - 1].time : (double)NAN;
    time = fmax(time, before);
    if (t->n == EXPIRY_MARKS) thin_out(t);
    /* If the time has not changed, or the timeline is full, its last entry is updated instead of adding one. */
    if (time != before && t->n < EXPIRY_MARKS) t->n++;
    t->marks[t->n - 1] = (struct time_mark){step, time};
    return before;
}

void timeline_drop_last(struct timeline *t)
{
    if (t->n) t->n--;
}

struct wire_expiry expiry_of(const struct timeline *t, double before, double period)
{
    struct wire_expiry e = {0};
    if (isnan(before) || !(period > 0)) return e;
    double now = t->marks[t->n - 1].time;
    for (size_t i = 0; i < t->n && t->marks[i].time < now - period; i++) e.min_step = t->marks[i].step;
    /* The hash buckets of keys take turns at being scanned for expired rows, so that each is scanned
     * TURNS_PER_PERIOD times within `period`. This finds the buckets whose turn came between the times `before` and
     * `now`. */
    double per_bucket = period / TURNS_PER_PERIOD / N_BUCKETS;
    double from = floor(before / per_bucket), to = floor(now / per_bucket);
    if (!e.min_step) return e;
    e.first_bucket = (uint64_t)(from - N_BUCKETS * floor(from / N_BUCKETS));
    e.n_buckets = (uint64_t)fmin(to - from, N_BUCKETS);
    return e;
}
