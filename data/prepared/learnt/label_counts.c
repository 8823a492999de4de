#include "data/prepared/learnt/label_counts.h"

#include <math.h>
#include <stdlib.h>

#include "common/base/hash.h"
#include "common/config/same_meaning.h"
#include "data/prepared/learnt/record.h"

/* A day's positive labels count as expired, as when old likes are deleted from the log, if their rate has fallen by
 * the factor COLLAPSE. The day must have had at least LEAST_POSITIVE of them, to rule out chance. */
enum { LEAST_POSITIVE = 5, COLLAPSE = 4 };

static size_t length_of(const struct buffer *counts)
{
    return counts->n / sizeof(struct label_count);
}

static int compare_counts(const void *a, const void *b)
{
    const struct label_count *x = a, *y = b;
    if (x->task != y->task) return x->task < y->task ? -1 : 1;
    return (x->day > y->day) - (x->day < y->day);
}

static uint64_t hash_task(const struct task_cfg *t)
{
    const char *texts[] = {t->name, t->label.text, t->present.text};
    uint64_t hash = 0;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (texts[i]) hash = hash_bytes(texts[i], strlen(texts[i]), hash);
    return hash;
}

/* ---- counting ---- */

static uint64_t day_of_time(double time)
{
    const double day = slots_cell(time, SLOTS_LEVEL_OF_DAYS);
    return hash_bytes(&day, sizeof day, 0);
}

/* Returns a hash that names the range of row numbers with this row, which stands for its day in a log without times.
 * The ranges are fixed, so that they stay the same while the log grows: there are four between any power of two and
 * the next. */
static uint64_t range_of_row(uint64_t row)
{
    uint64_t shift = 0;
    while (row >> shift >= 8) shift++;
    return hash_pair(shift, row >> shift);
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Adds to `to` the numbers of rows, labels and positive labels of one task in `s`, the record of one time span or
 * file of learnt rows (slots.h). For a frozen task, and in the oldest format, the record has only a checksum of the
 * labels. A nonzero checksum proves that there was at least one label, and so counts as one. */
static void add_slot(const struct learnt_slot *s, size_t width, size_t task, bool with_expired, struct label_count *to)
{
    const uint64_t *offered = s->sums + width + 1 + task;
    const bool has_sum = offered[0] || (with_expired && s->sums[1 + task]);
    to->rows += s->n_offered;
    to->labelled += larger(offered[SLOT_LABELLED * width], has_sum);
    to->positive += offered[SLOT_POSITIVE * width];
}

static void append_task(const struct learnt_slots *p, const struct settings *s, size_t task, bool with_expired,
                        struct buffer *out)
{
    const struct buffer *list = p->timed.n ? &p->timed : &p->chunks;
    struct label_count count = {.task = hash_task(&s->tasks[task])};
    uint64_t row = 0;
    for (size_t i = 0; i < slots_count(p, list); i++) {
        const struct learnt_slot *slot = slots_at(p, list, i);
        const uint64_t day = p->timed.n ? day_of_time(slot->first) : range_of_row(row);
        if (day != count.day) {
            if (count.rows) pack(out, &count, sizeof count);
            count = (struct label_count){.task = count.task, .day = day};
        }
        add_slot(slot, slots_width(p), task, with_expired, &count);
        row += slot->n_offered;
    }
    if (count.rows) pack(out, &count, sizeof count);
}

/* Sorts the counts by task and day, and merges the entries of each pair into one, with the largest of their numbers. */
static void merge(struct buffer *counts)
{
    if (counts->failed || !counts->n) return;
    struct label_count *v = (void *)counts->text, *last = v;
    qsort(v, length_of(counts), sizeof *v, compare_counts);
    for (size_t i = 1; i < length_of(counts); i++) {
        if (compare_counts(last, &v[i]) != 0) *++last = v[i];
        last->rows = larger(last->rows, v[i].rows);
        last->labelled = larger(last->labelled, v[i].labelled);
        last->positive = larger(last->positive, v[i].positive);
    }
    counts->n = (size_t)(last + 1 - v) * sizeof *v;
}

void label_counts_raise(struct buffer *counts, const struct learnt_slots *record, const struct settings *s,
                        bool with_expired)
{
    if (slots_width(record) != 1 + s->n_tasks) return;
    for (size_t k = 0; k < s->n_tasks; k++) append_task(record, s, k, with_expired, counts);
    merge(counts);
}

void label_counts_replace(struct buffer *counts, const struct learnt_slots *record, const struct settings *s,
                          uint64_t tasks)
{
    for (size_t k = 0; k < s->n_tasks; k++) {
        if (!(tasks & learnt_task_bit(k))) continue;
        const uint64_t task = hash_task(&s->tasks[k]);
        struct label_count *v = (void *)counts->text;
        for (size_t i = 0; i < length_of(counts); i++)
            if (v[i].task == task) v[i].labelled = v[i].positive = 0;
        append_task(record, s, k, true, counts);
    }
    merge(counts);
}

void label_counts_rename(struct buffer *counts, const struct settings *now, const struct settings *then)
{
    const size_t n = length_of(counts);
    for (const struct task_cfg *t = now->tasks; t < now->tasks + now->n_tasks; t++) {
        const struct task_cfg *old = rename_old_task_with_label(now, t, then);
        if (!old) continue;
        /* `heir` gives the key for the copied counts, which is a hash of a task's name, label and `present`
         * condition. It has the new name but the old condition. So if `present` has changed too, the task finds no
         * counts and begins anew, as it would if it had not been renamed. */
        const struct task_cfg heir = {.name = t->name, .label = t->label, .present = old->present};
        const uint64_t from = hash_task(old), to = hash_task(&heir);
        for (size_t i = 0; i < n; i++) {
            struct label_count count = ((const struct label_count *)(void *)counts->text)[i];
            if (count.task != from) continue;
            count.task = to;
            pack(counts, &count, sizeof count);
        }
    }
    merge(counts);
}

/* ---- comparing ---- */

static double rate_of_task(const struct buffer *counts, uint64_t task)
{
    const struct label_count *v = (const void *)counts->text;
    double labelled = 0, positive = 0;
    for (size_t i = 0; i < length_of(counts); i++) {
        if (v[i].task != task) continue;
        labelled += (double)v[i].labelled;
        positive += (double)v[i].positive;
    }
    return positive / fmax(labelled, 1);
}

/* Returns the share of one day's labels that have vanished since they were learnt. `then` and `now` are the day's
 * counts. Labels that vanish together with their rows, as duplicates do, are no loss.
 *
 * The share is 1 if the rate of positive labels has collapsed, because a log whose likes have expired has 0 for
 * them, and not a missing value. That rate must also be far below the task's usual_rate, or repairing a day with too
 * many positives would count as a loss. */
static double lost_share(const struct label_count *then, const struct label_count *now, double usual_rate)
{
    const double kept_rows = fmin((double)now->rows / (double)then->rows, 1);
    const double expected = kept_rows * (double)then->positive;
    if (expected >= LEAST_POSITIVE &&
        COLLAPSE * (double)now->positive <= fmin(expected, usual_rate * (double)now->labelled))
        return 1;
    return fmax(1 - (double)now->labelled / (kept_rows * (double)then->labelled), 0);
}

/* The result is the mean over the days of the share of labels that each has lost. Days are weighted by their rows
 * and not by their labels, because a recorded number of labels may be only a lower bound. */
double label_counts_lost(const struct buffer *learnt, const struct buffer *present, const struct task_cfg *task)
{
    const struct label_count *then = (const void *)learnt->text;
    const uint64_t hash = hash_task(task);
    const double usual_rate = rate_of_task(present, hash);
    double rows = 0, lost = 0;
    for (size_t i = 0; present->n && i < length_of(learnt); i++) {
        if (then[i].task != hash || !then[i].labelled) continue;
        const struct label_count *now =
            bsearch(&then[i], present->text, length_of(present), sizeof *now, compare_counts);
        if (!now) continue;
        const double n = fmin((double)then[i].rows, (double)now->rows);
        rows += n;
        lost += n * lost_share(&then[i], now, usual_rate);
    }
    return lost / fmax(rows, 1);
}

bool label_counts_keep_rows(const struct buffer *learnt, const struct buffer *present, const struct task_cfg *task)
{
    const struct label_count *then = (const void *)learnt->text;
    const uint64_t hash = hash_task(task);
    bool has_days = false;
    for (size_t i = 0; present->n && i < length_of(learnt); i++) {
        if (then[i].task != hash) continue;
        const struct label_count *now =
            bsearch(&then[i], present->text, length_of(present), sizeof *now, compare_counts);
        if (!now || now->rows < then[i].rows) return false;
        has_days = true;
    }
    return has_days;
}
