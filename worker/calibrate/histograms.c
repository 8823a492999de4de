/* Sums rows into histogram bins, and joins the bins of all workers. Between calls, the bins of a struct evidence are
 * sorted by segment, task and bin, and none occurs twice. */
#include "worker/calibrate/histograms.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"

/* Weights and logits are summed as fixed-point numbers with these units. */
#define WEIGHT_UNIT 0x1p-24
#define LOGIT_UNIT 0x1p-20
#define LARGEST_WEIGHT 0x1p38
#define FADED_ROWS 1e-3 /* a bin with fewer rows is dropped */

struct exact_bin {
    __int128_t weight, positive, logit;
    struct bin_place place;
    uint64_t rows;
};

/* ---- adding rows ---- */

void histograms_close(struct histograms *t)
{
    key_set_close(&t->segments);
    key_set_close(&t->places);
    mem_free(t->bins);
    *t = (struct histograms){0};
}

/* Finds or adds the histogram bin with this segment, task and index; NULL when memory is short. */
static struct exact_bin *bin_at(struct histograms *t, const struct bin_place *p)
{
    uint32_t segment = p->in_segment ? key_set_add(&t->segments, p->segment) : 0;
    size_t known = t->places.n;
    if (segment == SET_NONE || !ARRAY_RESERVE(t->bins, t->max_bins, known + 1)) return NULL;
    /* Numbers the histogram that has the bin. 0 is the one over all rows. Each segment (a feature value that is
     * calibrated separately) gets the next number when it first occurs. */
    uint64_t histogram = (segment + p->in_segment) << 32;
    uint32_t i = key_set_add(&t->places, histogram | (p->task * HISTOGRAM_BINS + p->bin));
    if (i == known) t->bins[i] = (struct exact_bin){.place = *p};
    return i == SET_NONE ? NULL : &t->bins[i];
}

static void add_bin(struct histograms *t, const struct exact_bin *more)
{
    struct exact_bin *b = t->failed ? NULL : bin_at(t, &more->place);
    t->failed = !b;
    if (!b) return;
    b->weight += more->weight;
    b->positive += more->positive;
    b->logit += more->logit;
    b->rows += more->rows;
}

void histograms_add(struct histograms *t, const struct labelled_logit *row)
{
    if (isnan(row->label) || !isfinite(row->logit)) return;
    double z = fmax(fmin((double)row->logit, CALIBRATION_REACH), -CALIBRATION_REACH);
    double units = fmin((double)row->weight, LARGEST_WEIGHT) / WEIGHT_UNIT;
    if (!(units >= 1)) return; /* the weight is too small to count */
    uint32_t bin = (uint32_t)((z + CALIBRATION_REACH) * HISTOGRAM_BINS_PER_UNIT);
    struct exact_bin one = {.weight = (int64_t)units,
                            .positive = (int64_t)(units * (double)row->label),
                            .logit = (__int128_t)(int64_t)units * (int64_t)(z / LOGIT_UNIT),
                            .place = {0, 0, (uint32_t)row->task, bin < HISTOGRAM_BINS ? bin : HISTOGRAM_BINS - 1},
                            .rows = 1};
    /* A row counts among all rows, and once more in its segment. */
    add_bin(t, &one);
    if (!row->segment) return;
    one.place.in_segment = 1;
    one.place.segment = *row->segment;
    add_bin(t, &one);
}

void histograms_take(struct histograms *t, struct histograms *from)
{
    t->failed |= from->failed;
    for (size_t i = 0; i < from->places.n; i++) add_bin(t, &from->bins[i]);
    histograms_close(from);
}

/* ---- evidence ---- */

void evidence_close(struct evidence *e)
{
    mem_free(e->bins);
    *e = (struct evidence){0};
}

void evidence_fade(struct evidence *e, double factor)
{
    size_t n = 0;
    for (size_t i = 0; i < e->n; i++) {
        const struct evidence_bin b = e->bins[i];
        if (b.rows * factor < FADED_ROWS) continue;
        e->bins[n++] =
            (struct evidence_bin){b.place, b.rows * factor, b.weight * factor, b.positive * factor, b.logit * factor};
    }
    e->n = n;
}

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int by_place(const void *first, const void *second)
{
    const struct bin_place *a = first, *b = second;
    if (a->in_segment != b->in_segment) return compare(a->in_segment, b->in_segment);
    if (a->segment != b->segment) return compare(a->segment, b->segment);
    return a->task != b->task ? compare(a->task, b->task) : compare(a->bin, b->bin);
}

/* Whether a bin from a checkpoint has a segment, task and index that can exist, and sums that rows can have. */
static bool is_valid(const struct evidence_bin *b, size_t n_tasks)
{
    const struct bin_place *p = &b->place;
    bool of_all_rows = p->in_segment == 0 && p->segment == 0;
    if (!of_all_rows && p->in_segment != 1) return false;
    if (p->task >= n_tasks || p->bin >= HISTOGRAM_BINS) return false;
    if (!isfinite(b->rows + b->weight + b->positive + b->logit)) return false;
    return b->rows > 0 && b->weight > 0 && b->positive >= 0;
}

enum status evidence_read(struct evidence *e, struct text bytes, size_t n_tasks, struct error *err)
{
    size_t n = bytes.n / sizeof *e->bins;
    bool valid = bytes.n == n * sizeof *e->bins;
    if (!ARRAY_RESIZE(e->bins, n + 1)) return mem_error(err, "the calibration", bytes.n);
    if (n) memcpy(e->bins, bytes.s, n * sizeof *e->bins);
    for (size_t i = 0; i < n && valid; i++)
        valid = is_valid(&e->bins[i], n_tasks) && (!i || by_place(&e->bins[i - 1], &e->bins[i]) < 0);
    e->n = valid ? n : 0;
    if (valid) return ST_OK;
    error_set(err, ST_NOINPUT, "the calibration's histograms in the checkpoint are damaged, or of a later release");
    return error_hint(err, ST_NOINPUT, "use the release that wrote the checkpoint");
}

/* Sorts the histogram bins, and sums those with equal segment, task and index. At most two are equal, so their order
 * does not change their sum. */
static void unite_places(struct evidence *e)
{
    size_t n = 0;
    qsort(e->bins, e->n, sizeof *e->bins, by_place);
    for (const struct evidence_bin *b = e->bins; b < e->bins + e->n; b++) {
        if (!n || by_place(&e->bins[n - 1], b) != 0) {
            e->bins[n++] = *b;
            continue;
        }
        e->bins[n - 1].rows += b->rows;
        e->bins[n - 1].weight += b->weight;
        e->bins[n - 1].positive += b->positive;
        e->bins[n - 1].logit += b->logit;
    }
    e->n = n;
}

/* The histogram bins [first, end) of one segment, a feature value that is calibrated separately. */
struct segment_span {
    double rows;
    size_t first, end;
};

static int by_falling_rows(const void *first, const void *second)
{
    const struct segment_span *a = first, *b = second;
    if (a->rows != b->rows) return a->rows < b->rows ? 1 : -1;
    return compare(a->first, b->first);
}

/* Keeps the CALIBRATION_MOST_SEGMENTS segments with the most rows. */
static enum status keep_largest_segments(struct evidence *e, struct error *err)
{
    struct segment_span *spans = mem_zeroed(e->n, sizeof *spans);
    size_t n = 0;
    if (!spans) return mem_error(err, "the calibration", e->n * sizeof *spans);
    for (size_t i = 0; i < e->n; i++) {
        const struct bin_place *p = &e->bins[i].place;
        if (!p->in_segment) continue;
        if (!n || p->segment != e->bins[i - 1].place.segment) spans[n++].first = i;
        spans[n - 1].rows += e->bins[i].rows;
        spans[n - 1].end = i + 1;
    }
    qsort(spans, n, sizeof *spans, by_falling_rows);
    for (size_t s = CALIBRATION_MOST_SEGMENTS; s < n; s++)
        for (size_t i = spans[s].first; i < spans[s].end; i++) e->bins[i].rows = 0;
    mem_free(spans);
    evidence_fade(e, 1); /* drops the bins without rows */
    return ST_OK;
}

/* ---- joining the members ---- */

static enum status add_evidence(const struct histograms *t, struct evidence *e, struct error *err)
{
    size_t n = e->n + t->places.n;
    if (t->failed || !ARRAY_RESIZE(e->bins, n + 1)) return mem_error(err, "the calibration", n * sizeof *e->bins);
    for (size_t i = 0; i < t->places.n; i++) {
        const struct exact_bin *b = &t->bins[i];
        e->bins[e->n++] =
            (struct evidence_bin){b->place, (double)b->rows, (double)b->weight * WEIGHT_UNIT,
                                  (double)b->positive * WEIGHT_UNIT, (double)b->logit * WEIGHT_UNIT * LOGIT_UNIT};
    }
    unite_places(e);
    return keep_largest_segments(e, err);
}

static enum status take_bins(void *histograms, UNUSED size_t from, struct text bytes, UNUSED struct error *err)
{
    struct exact_bin b;
    for (size_t at = 0; at + sizeof b <= bytes.n; at += sizeof b) {
        memcpy(&b, bytes.s + at, sizeof b);
        add_bin(histograms, &b);
    }
    return ST_OK;
}

enum status histograms_join(struct histograms *t, const struct team *team, struct evidence *e, struct error *err)
{
    struct buffer own = {.failed = t->failed};
    bool leads = !team_self(team);
    if (!leads && t->places.n) buffer_add(&own, t->bins, t->places.n * sizeof *t->bins);
    enum status st = team_gather(team, &own, take_bins, t, err);
    if (st == ST_OK) st = team_agree(team, leads ? add_evidence(t, e, err) : ST_OK, err);
    buffer_close(&own);
    histograms_close(t);
    return st;
}
