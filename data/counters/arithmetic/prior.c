/* Keeps the first events of a log for a mean's prior, with exact sums for each time. */
#include "data/counters/arithmetic/prior.h"

#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/layout.h"

/* With numbers up to 2^55 in units of 2^-32, the sum of 2^40 rows fits into 128 bits. */
static const double UNITS = 0x1p32, LARGEST_NUMBER = 0x1p55;

static unsigned __int128 sum_of(const struct counter_moment *m)
{
    return (unsigned __int128)m->sum_high << 64 | m->sum_low;
}

static struct counter_moment make_moment(double time, uint64_t n, unsigned __int128 sum)
{
    return (struct counter_moment){time, n, (uint64_t)sum, (uint64_t)(sum >> 64)};
}

static const struct counter_moment *moments_of(struct text state, size_t *n)
{
    const struct counter_head *head = (const void *)state.s;
    *n = state.n ? head->n_folded : 0;
    return state.n ? (const void *)(head + 1) : NULL;
}

uint64_t counter_prior_key(const struct counter_cfg *cfg)
{
    return hash_mix(counter_key_begin(cfg->name)) | 1;
}

double counter_prior(const struct counter_cfg *cfg, struct text state, double time)
{
    if (!counter_learns_prior(cfg)) return cfg->prior;
    size_t n_known = 0, end;
    const struct counter_moment *m = moments_of(state, &end);
    /* A binary search for the number of the prior's entries whose outcomes were all known before `time`. It tries
     * the last entry first, because the prior has only the log's first events, so nearly all rows are later than all
     * of them. */
    for (size_t i = end - 1; n_known < end; i = (n_known + end) / 2) {
        if (m[i].time + cfg->settles < time)
            n_known = i + 1;
        else
            end = i;
    }
    if (!n_known) return NAN;
    m += n_known - 1;
    return (double)(__int128)sum_of(m) / UNITS / (double)m->n;
}

double counter_prior_settled(const struct counter_cfg *cfg, struct text state)
{
    size_t n = 0;
    const struct counter_moment *m = counter_learns_prior(cfg) ? moments_of(state, &n) : NULL;
    return n ? m[n - 1].time + cfg->settles : -(double)INFINITY;
}

bool counter_prior_is_valid(struct text state)
{
    size_t n;
    const struct counter_moment *m = moments_of(state, &n);
    if (state.n != sizeof(struct counter_head) + n * sizeof *m) return false;
    for (size_t i = 0; i < n; i++) {
        if (!isfinite(m[i].time) || !m[i].n) return false;
        if (i && (m[i].time <= m[i - 1].time || m[i].n <= m[i - 1].n)) return false;
    }
    return true;
}

/* ---- gathering ---- */

void counter_first_events_close(struct counter_first_events *f)
{
    mem_free(f->moments);
    *f = (struct counter_first_events){0};
}

static int compare_moments(const void *a, const void *b)
{
    const struct counter_moment *x = a, *y = b;
    return (x->time > y->time) - (x->time < y->time);
}

/* Sorts the entries by time, and merges those with the same time. It drops the entries after the first
 * COUNTER_PRIOR_ROWS events, which the prior does not need. */
static void compact(struct counter_first_events *f)
{
    struct counter_moment *m = f->moments;
    size_t n = 0;
    uint64_t n_rows = 0;
    if (!f->n) return;
    qsort(m, f->n, sizeof *m, compare_moments);
    for (size_t i = 0; i < f->n; i++) {
        const struct counter_moment next = m[i];
        if (n && m[n - 1].time == next.time)
            m[n - 1] = make_moment(next.time, m[n - 1].n + next.n, sum_of(&m[n - 1]) + sum_of(&next));
        else if (n_rows < COUNTER_PRIOR_ROWS)
            m[n++] = next;
        else
            break;
        n_rows += next.n;
    }
    f->n = n;
    f->is_full = n_rows >= COUNTER_PRIOR_ROWS;
    f->until = m[n - 1].time;
}

static void add_moment(struct counter_first_events *f, struct counter_moment m)
{
    struct counter_moment *to = ARRAY_PUSH(f->moments, f->n, f->capacity);
    if (to) *to = m;
    f->failed |= !to;
    if (f->n >= (size_t)4 * COUNTER_PRIOR_ROWS) compact(f);
}

void counter_first_events_add(struct counter_first_events *f, double time, double number)
{
    if (f->is_full && time > f->until) return;
    double bounded = fmax(-LARGEST_NUMBER, fmin(number, LARGEST_NUMBER));
    add_moment(f, make_moment(time, 1, (unsigned __int128)(__int128)round(bounded * UNITS)));
}

void counter_first_events_merge(struct counter_first_events *f, struct text state)
{
    size_t n;
    const struct counter_moment *m = moments_of(state, &n);
    struct counter_moment before = {0};
    for (size_t i = 0; i < n; before = m[i++])
        add_moment(f, make_moment(m[i].time, m[i].n - before.n, sum_of(&m[i]) - sum_of(&before)));
    compact(f);
}

void counter_first_events_unite(struct counter_first_events *f, struct text state)
{
    struct counter_first_events other = {0};
    counter_first_events_merge(&other, state);
    compact(f);
    size_t n_new = 0;
    for (size_t i = 0; i < other.n; i++) {
        const struct counter_moment m = other.moments[i];
        struct counter_moment *same = f->n ? bsearch(&m, f->moments, f->n, sizeof m, compare_moments) : NULL;
        if (!same)
            other.moments[n_new++] = m;
        else if (m.n > same->n)
            *same = m;
    }
    for (size_t i = 0; i < n_new; i++) add_moment(f, other.moments[i]);
    f->failed |= other.failed;
    counter_first_events_close(&other);
}

void counter_first_events_cut(struct counter_first_events *f, double time)
{
    compact(f);
    while (f->n && f->moments[f->n - 1].time >= time) f->n--;
    f->is_full = false;
}

enum status counter_first_events_save(struct counter_first_events *f, struct buffer *out, struct error *err)
{
    compact(f);
    const struct counter_head head = {
        .n_folded = (uint16_t)f->n, .is_prior = 1, .latest = -(double)INFINITY, .last = -(double)INFINITY};
    struct counter_moment total = {0};
    if (f->n) buffer_add(out, &head, sizeof head);
    for (const struct counter_moment *m = f->moments; m < f->moments + f->n; m++) {
        total = make_moment(m->time, total.n + m->n, sum_of(&total) + sum_of(m));
        buffer_add(out, &total, sizeof total);
    }
    return f->failed || out->failed ? mem_error(err, "a counter's prior", out->n) : ST_OK;
}
