#include "data/counters/stored/marks.h"

#include <math.h>
#include <stdlib.h>

#include "common/base/containers/key_sort.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/order.h"
#include "common/base/smaller.h"
#include "data/counters/arithmetic/reader.h"

enum { NEAR_MARKS = 4 };

struct counter_marks {
    const struct counter_mark *v;
    size_t n;
};

uint64_t counter_event_fingerprint(uint64_t key, const struct counter_event *e)
{
    const double numbers[] = {e->known, e->number};
    uint64_t h = hash_bytes(numbers, sizeof numbers, key);
    return e->id.n ? hash_bytes(e->id.s, e->id.n, h) : h;
}

uint64_t counter_mark_identity(struct counter_mark mark)
{
    return mark.row ? hash_pair(mark.event, fingerprint_version(mark.row)) : mark.event;
}

struct counter_kept counter_kept_begin(const struct counter_cfg *cfg, uint64_t key, struct text state,
                                       const uint64_t *marks)
{
    return (struct counter_kept){counter_unfolded_begin(cfg, state), key, marks};
}

bool counter_kept_next(struct counter_kept *k, struct counter_event *event, struct counter_mark *mark)
{
    if (!counter_unfolded_next(&k->events, event)) return false;
    *mark = (struct counter_mark){counter_event_fingerprint(k->key, event), k->marks ? *k->marks++ : 0};
    return true;
}

void counter_marks_list(const struct counter_cfg *cfg, uint64_t key, struct marked_state state, struct buffer *marks)
{
    if (!state.n_marks) return;
    struct counter_kept kept = counter_kept_begin(cfg, key, state.state, state.marks);
    struct counter_mark mark;
    for (struct counter_event e; counter_kept_next(&kept, &e, &mark);)
        if (mark.row) buffer_add(marks, &mark, sizeof mark);
}

/* ---- sorting ---- */

static int compare_marks(const void *a, const void *b)
{
    const struct counter_mark *x = a, *y = b;
    int order = order_u64(&x->event, &y->event);
    const uint64_t versions[] = {fingerprint_version(x->row), fingerprint_version(y->row)};
    return order ? order : order_u64(&versions[0], &versions[1]);
}

static uint64_t event_of_mark(const struct counter_mark *mark)
{
    return mark->event;
}

KEY_SORT_DEFINE(sort_by_event, struct counter_mark, event_of_mark)

enum status counter_marks_sort(struct buffer *marks, struct error *err)
{
    struct counter_mark *v = (void *)marks->text;
    size_t n = marks->n / sizeof *v;
    if (!n && !marks->failed) return ST_OK;
    void *scratch = marks->failed ? NULL : mem_array(n, sizeof *v);
    if (!scratch) return mem_error(err, "the states of counters", marks->n);
    sort_by_event(v, scratch, n);
    mem_free(scratch);
    for (size_t first = 0, end = 0; first < n; first = end) {
        while (end < n && v[end].event == v[first].event) end++;
        if (end - first > 1) qsort(v + first, end - first, sizeof *v, compare_marks);
    }
    return ST_OK;
}

/* Removes the marks (event and row fingerprints) in `these` from `from`, and returns how many it has removed. Both
 * lists are sorted. */
static size_t remove_marks(struct buffer *from, const struct buffer *these)
{
    struct counter_mark *v = (void *)from->text;
    const struct counter_mark *gone = (const void *)these->text;
    const size_t n = from->n / sizeof *v, n_gone = these->n / sizeof *v;
    size_t n_left = 0;
    for (size_t i = 0, at = 0; i < n; i++) {
        while (at < n_gone && compare_marks(&gone[at], &v[i]) < 0) at++;
        if (at < n_gone && !compare_marks(&gone[at], &v[i]))
            at++;
        else
            v[n_left++] = v[i];
    }
    from->n = n_left * sizeof *v;
    return n - n_left;
}

enum status counter_marks_unite(struct buffer *marks, struct buffer *earlier, struct buffer *replaced,
                                uint64_t *n_repeated, struct error *err)
{
    TRY(counter_marks_sort(marks, err));
    TRY(counter_marks_sort(earlier, err));
    TRY(counter_marks_sort(replaced, err));
    *n_repeated += remove_marks(earlier, marks);
    *n_repeated += remove_marks(earlier, replaced);
    if (!earlier->n) return ST_OK;
    buffer_add(marks, earlier->text, earlier->n);
    return counter_marks_sort(marks, err);
}

/* ---- finding ---- */

/* Returns the index of the first of the sorted marks whose event hash is at least `event`. The hashes are spread
 * evenly, so the search begins where this one should lie. */
static size_t first_mark_from(struct counter_marks marks, uint64_t event)
{
    if (!marks.n) return 0;
    const double n = (double)marks.n, per_unit = n * 0x1p-64;
    size_t low = (size_t)fmin((double)event * per_unit, n - 1);
    double off = ((double)event - (double)marks.v[low].event) * per_unit;
    size_t high = low = (size_t)fmax(0, fmin((double)low + off, n - 1));
    for (size_t step = NEAR_MARKS; low && marks.v[low].event >= event; step *= 2) low -= smaller(step, low);
    for (size_t step = NEAR_MARKS; high < marks.n && marks.v[high].event < event; step *= 2)
        high += smaller(step, marks.n - high);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (marks.v[middle].event < event)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Several rows may have given equal events. These are adjacent in the state, and so are their entries in the sorted
 * list `marks`. So the list is searched only for the first of them, and each further one takes the next entry. */
struct marked_state counter_marks_find(struct text marks, const struct counter_cfg *cfg, uint64_t key,
                                       struct text state, struct buffer *room)
{
    const struct counter_marks all = {(const void *)marks.s, marks.n / sizeof *all.v};
    struct counter_unfolded events = counter_unfolded_begin(cfg, state);
    uint64_t previous = 0, any = 0;
    size_t at = SIZE_MAX;
    room->n = 0;
    for (struct counter_event e; all.n && counter_unfolded_next(&events, &e);) {
        const uint64_t event = counter_event_fingerprint(key, &e);
        if (at == SIZE_MAX || event != previous) at = first_mark_from(all, event);
        previous = event;
        const uint64_t row = at < all.n && all.v[at].event == event ? all.v[at++].row : 0;
        buffer_add(room, &row, sizeof row);
        any |= row;
    }
    return (struct marked_state){state, (const void *)room->text, any && !room->failed ? room->n / sizeof any : 0};
}
