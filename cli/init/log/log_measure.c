/* Measures the size of a log, how long its items live, and whether users return to them. */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"
#include "common/base/order.h"
#include "common/base/parallel.h"
#include "common/base/search.h"

static double median(double *v, size_t n)
{
    qsort(v, n, sizeof *v, order_doubles);
    return v[n / 2];
}

static size_t rows_before(const struct log_reading *l, double time)
{
    return search_count_before(l->times, l->n_times, sizeof *l->times, &time, order_doubles);
}

/* The age of the item in each of the newest fifth of the rows, for the items that have earlier rows too. */
struct item_ages {
    const struct log_reading *l;
    const struct event_groups *items;
    double *seconds;
    /* The ages in relative form: the share of the log's earlier rows that came after the item's start, divided by
     * the share expected for an item whose rows are spread evenly over the whole log. This is near 1 for a
     * long-lived item. An age in seconds could mislead, because a rare item's first row may come late by chance. */
    double *relative;
    _Atomic size_t n; /* only medians are taken, so threads may append in any order */
};

/* Adds the ages of one item at those of its n rows that are in the log's newest fifth. The age counts from the time
 * by which the item had a tenth of its earlier rows, and not from its first row, because a few users find an item
 * long before the others. That time also stays the same in a sample of the users. */
static void add_ages(const struct log_reading *l, const uint32_t *rows, size_t n, struct item_ages *ages)
{
    double newer = l->times[l->n_times * 4 / 5], others = 0;
    for (size_t i = 1; i < n; i++) {
        /* Skips further rows of the item's first user: a view and a purchase by one user do not show that a rare
         * item is new. */
        if (l->user.c->codes[rows[i]] == l->user.c->codes[rows[0]]) continue;
        others++;
        double time = event_number(l->time.c, rows[i]), start = event_number(l->time.c, rows[i / 10]);
        if (isnan(start) || time < newer || time == l->times[0]) continue;
        double age = 1 - (double)rows_before(l, start) / (double)rows_before(l, time);
        const size_t place = ages->n++;
        ages->seconds[place] = time - start;
        ages->relative[place] = age / fmin(0.9, others / (others + 1));
    }
}

enum { ITEMS_AT_ONCE = 256 };

static enum status add_ages_of_items(void *arg, UNUSED size_t thread, size_t part, UNUSED struct error *err)
{
    struct item_ages *ages = arg;
    const struct event_groups *items = ages->items;
    for (size_t k = part * ITEMS_AT_ONCE; k < items->n && k / ITEMS_AT_ONCE == part; k++)
        add_ages(ages->l, items->rows + items->start[k], items->start[k + 1] - items->start[k], ages);
    return ST_OK;
}

static enum status measure_lifetime(struct log_reading *l, struct guess_log *log, struct error *err)
{
    enum { FEWEST_AGES = 50 };
    double *room = mem_array(2 * l->n_times, sizeof *room);
    if (!room) return guess_no_memory(err);
    struct item_ages ages = {l, event_table_group(&l->table, l->item.c), room, room + l->n_times, 0};
    const enum status st =
        parallel_for(guess_threads(l->n_times), ages.items->n / ITEMS_AT_ONCE + 1, add_ages_of_items, &ages, err);
    bool is_measured = ages.n >= FEWEST_AGES && 20 * ages.n >= l->n_times;
    if (is_measured && median(ages.relative, ages.n) < 0.75) log->lifetime = median(ages.seconds, ages.n);
    mem_free(room);
    return st;
}

/* Returns how many of a user's n rows lie before the time `cut`. If that is NaN, the cut comes before the user's own
 * last tenth. Rows of one time stay together. */
static size_t count_earlier(const struct log_reading *l, const uint32_t *rows, size_t n, double cut)
{
    size_t own = n * 9 / 10;
    if (!l->time.c || !n) return own;
    if (isnan(cut)) cut = event_number(l->time.c, rows[own]);
    while (n > 0 && event_number(l->time.c, rows[n - 1]) >= cut) n--;
    return n;
}

bool log_is_positive(const struct log_reading *l, size_t row)
{
    return !log_has_failed(l, row) && !(l->event.c && event_is_against(l->event.c, row));
}

/* Returns the share of the distinct items in a user's positive rows after `cut` that the user also has before it, or
 * NaN if either period is empty. `mark` must be a value that l->table.marks does not hold yet. */
static double share_had_before(struct log_reading *l, const uint32_t *rows, size_t n, double cut, uint32_t mark)
{
    uint32_t *had = l->table.marks, *counted = had + l->table.n_rows;
    size_t earlier = count_earlier(l, rows, n, cut), items = 0, again = 0;
    for (size_t i = 0; i < n; i++) {
        uint32_t item = l->item.c->codes[rows[i]];
        if (item == NO_VALUE) continue;
        if (i < earlier) {
            had[item] = mark;
        } else if (counted[item] != mark && log_is_positive(l, rows[i])) {
            counted[item] = mark;
            items++;
            again += had[item] == mark;
        }
    }
    return earlier && items ? (double)again / (double)items : (double)NAN;
}

/* Returns the mean, over the users, of the share of their items after the time `cut` that they also had before it.
 * It is NaN if no user has rows on both sides of `cut`. */
static double mean_had_before(struct log_reading *l, double cut)
{
    const struct event_groups *users = event_table_group(&l->table, l->user.c);
    double sum = 0, n = 0;
    memset(l->table.marks, 0, 2 * l->table.n_rows * sizeof *l->table.marks);
    for (uint32_t k = 0; k < users->n; k++) {
        double share =
            share_had_before(l, users->rows + users->start[k], users->start[k + 1] - users->start[k], cut, k + 1);
        if (isnan(share)) continue;
        sum += share;
        n++;
    }
    return n > 0 ? sum / n : (double)NAN;
}

/* Measures how often users return to items: the share of a user's recent items that the user has had before. Rows
 * are recent if they are in the log's newest tenth. If the users are really sessions, or their times are not
 * comparable, few users have rows both in and before that tenth. The last tenth of each user's own rows is then
 * taken instead. */
static double measure_returns(struct log_reading *l, const struct guess_retrieval *r)
{
    double share = (double)NAN;
    if (r->log.is_interleaved && l->n_times && !r->user_is_session)
        share = mean_had_before(l, l->times[l->n_times * 9 / 10]);
    if (isnan(share)) share = mean_had_before(l, (double)NAN);
    return isnan(share) ? 0 : share;
}

static enum status collect_times(struct log_reading *l, struct error *err)
{
    const struct event_table *t = &l->table;
    l->times = mem_array(t->n_rows + 1, sizeof *l->times);
    if (!l->times) return guess_no_memory(err);
    for (size_t i = 0; i < t->n_rows; i++) {
        double time = event_number(l->time.c, t->order[i]);
        if (!isnan(time)) l->times[l->n_times++] = time;
    }
    return ST_OK;
}

enum status log_measure(struct log_reading *l, struct guess_retrieval *r, struct error *err)
{
    const struct event_table *t = &l->table;
    struct guess_log *log = &r->log;
    double scale = (double)t->all_rows / (double)t->n_rows;
    log->rows = (double)t->all_rows;
    log->users = (double)l->user.c->keys.n * scale;
    log->items = (double)t->items.n;
    log->lifetime = (double)INFINITY;
    if (l->time.c) TRY(collect_times(l, err));
    if (!l->has_labels) log->return_share = measure_returns(l, r);
    return r->is_real_time && l->n_times ? measure_lifetime(l, log, err) : ST_OK;
}
