/* The counters of a log that is followed: the states of their groups (data/counters/arithmetic/), from
 * one *delivery* to the next. If the deliveries come in the order of time, every row gets the value
 * that it has in the finished log.
 *
 * Counting has two stages, because a pass may be set aside after it has been parsed.
 * followed_counts_begin() works out a delivery's values without changing the counts, and
 * followed_counts_commit() adds the deliveries of a pass once it is known to be trained on.
 *
 * After a hot start, they go on from data.counter_past (eras.c).
 *
 * A wrong time neither freezes nor empties a group (wrong_times.c).
 *
 * Groups are forgotten when they are well past their gap, window or half-life, which changes no
 * value. Beyond data.join_memory, those that had an event least recently are forgotten too. Both
 * depend only on what has been committed. The work for a delivery follows its rows, and not the
 * number of groups.
 *
 * followed_counts_commit(), followed_counts_load() and followed_counts_erase() need the object to themselves. One thread may
 * save and visit while another begins deliveries. Any number of threads may call followed_counts_find(). */
#ifndef MTPS_DATA_COUNTERS_FOLLOWED_FOLLOWED_COUNTS_H
#define MTPS_DATA_COUNTERS_FOLLOWED_FOLLOWED_COUNTS_H

#include "data/counters/arithmetic/rows.h"

struct followed_counts;
/* Creates the counters of a followed job, with no events yet. The configuration is borrowed. */
enum status followed_counts_create(const struct data_cfg *data, struct followed_counts **out,
                                   struct error *err) MUST_USE;
void followed_counts_destroy(struct followed_counts *c);

/* ---- counting ---- */

/* Appends a row to a set of one counter's rows (data/counters/arithmetic/rows.h). */
void followed_counts_add_row(const struct counter_cfg *cfg, const struct counter_row *row, uint64_t tag,
                             struct buffer *set);

/* Computes the counter values of a delivery, without committing it. rows[data->n_counters] has each counter's set of
 * rows. `changes` has what followed_counts_end() has appended since the last commit. */
enum status followed_counts_begin(struct followed_counts *c, const struct buffer *rows, struct text changes,
                                  struct error *err) MUST_USE;
/* Returns a counter's value for a row of the current delivery, by the row's time and its group's key, which also
 * identifies the counter. The value is missing for any other row, and valid until the next delivery begins. */
struct counter_value followed_counts_find(const struct followed_counts *c, uint64_t key, double time);

/* Appends the rows that each counter has read of a delivery to `changes`, which collects them until the pass is
 * committed. */
enum status followed_counts_end(const struct data_cfg *data, const struct buffer *rows, struct buffer *changes,
                                struct error *err) MUST_USE;

/* Adds the rows of a pass to the counters. `changes` is from followed_counts_end(), or empty if the pass is set
 * aside. Rows for a counter whose definition has changed since are ignored. ST_DATA if they are damaged. */
enum status followed_counts_commit(struct followed_counts *c, struct text changes, struct error *err) MUST_USE;
/* Like followed_counts_commit(), for passes that the guard has set aside, and that are accepted later. */
enum status followed_counts_commit_accepted(struct followed_counts *c, struct text changes, struct error *err) MUST_USE;

/* ---- the committed groups ---- */

uint64_t followed_counts_groups(const struct followed_counts *c);
/* The time of the latest row that a counter holds, leaving out wrong times. NaN if it has none. */
double followed_counts_until(const struct followed_counts *c, size_t counter);

/* Whether some counter has not yet passed the last row that earlier runs have counted (data.counter_past). Once all
 * have, the counts are the same without those runs' states. */
bool followed_counts_need_past(const struct followed_counts *c);

/* A callback that gets a group's state, which is valid during the call. It is empty if the group has been forgotten. */
typedef enum status followed_counts_visitor(void *arg, uint64_t key, struct text state, struct error *err);
/* Visits each group of a counter once, in no useful order. With `only_changed` these are the groups
 * that have changed or been forgotten since followed_counts_restart_changes(), which must have been called. */
enum status followed_counts_visit(const struct followed_counts *c, size_t counter, bool only_changed,
                                  followed_counts_visitor *visit, void *arg, struct error *err) MUST_USE;
void followed_counts_restart_changes(struct followed_counts *c);
/* Whether followed_counts_restart_changes() has been called, so that the changed groups are known. Counts that were
 * just loaded may differ from any published version. */
bool followed_counts_know_changes(const struct followed_counts *c);

/* Erases n ids of a column, given by their counter_part(): it removes each group that has one of them as an `of`
 * that is just this column. Nothing of them stays in what is saved afterwards. *n_groups gets the number of removed
 * groups. followed_counts_restart_changes() must not have been called. */
enum status followed_counts_erase(struct followed_counts *c, const char *column, const uint64_t *sorted_parts, size_t n,
                                  uint64_t *n_groups, struct error *err) MUST_USE;

/* ---- saving and loading ---- */

/* Saves the counts: appends a few bytes to `head`, and gives the bytes of the groups. These stay as they are until
 * the next call, whatever is committed meanwhile. */
enum status followed_counts_save(struct followed_counts *c, struct buffer *head, struct text *groups,
                                 struct error *err) MUST_USE;
/* Makes followed_counts_load() give a counter the stored groups of `earlier`, the counter that it continues
 * (data/counters/arithmetic/continued.h). With NULL it gets none. */
void followed_counts_continue(struct followed_counts *c, size_t counter, const struct counter_cfg *earlier);
/* Loads what followed_counts_save() has given into a new object. A counter whose definition has changed starts from
 * zero. ST_DATA if the bytes are damaged. */
enum status followed_counts_load(struct followed_counts *c, struct text head, struct text groups,
                                 struct error *err) MUST_USE;

#endif
