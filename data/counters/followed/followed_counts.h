/* Keeps the counters of a followed log: the states of their groups (data/counters/arithmetic/), from one *delivery*
 * to the next. If the deliveries come in the order of time, every row gets the same value as if the whole log were
 * counted at once.
 *
 * Counting has two stages, because the guard may set a pass aside after it has been parsed. followed_counts_begin()
 * computes a delivery's values without changing the counts. followed_counts_commit() adds the deliveries of a pass
 * once it is certain to be trained on.
 *
 * After a hot start, the counters continue from the earlier runs' states in data.counter_past (eras.c). A row with a
 * wrong time neither stops its group from counting nor resets it (wrong_times.c).
 *
 * A group is forgotten well after its gap, window or half-life has made its state irrelevant, so no value changes.
 * When the groups exceed data.join_memory, those whose last event is oldest are forgotten too. Both depend only on
 * what has been committed. The work for a delivery grows with its rows, and not with the number of groups.
 *
 * followed_counts_commit(), followed_counts_load() and followed_counts_erase() need the object to themselves. One
 * thread may save and visit while another begins deliveries. Any number of threads may call followed_counts_find(). */
#ifndef MTPS_DATA_COUNTERS_FOLLOWED_FOLLOWED_COUNTS_H
#define MTPS_DATA_COUNTERS_FOLLOWED_FOLLOWED_COUNTS_H

#include "data/counters/arithmetic/rows.h"

struct followed_counts;
/* Creates the counters of a followed job, with no events yet. The configuration is borrowed. */
enum status followed_counts_create(const struct data_cfg *data, struct followed_counts **out,
                                   struct error *err) MUST_USE;
void followed_counts_destroy(struct followed_counts *c);

/* ---- counting ---- */

/* Appends what one counter has read of a row, its group, time and event, as a record to `set`
 * (data/counters/arithmetic/rows.h). `tag` identifies the row to the caller. */
void followed_counts_add_row(const struct counter_cfg *cfg, const struct counter_row *row, uint64_t tag,
                             struct buffer *set);

/* Computes the counter values for the rows of a new delivery, and leaves the committed counts unchanged.
 * rows[data->n_counters] has what each counter reads of those rows. `changes` has the rows of the deliveries that
 * were read since the last commit, from followed_counts_end(). They are counted in the values too. */
enum status followed_counts_begin(struct followed_counts *c, const struct buffer *rows, struct text changes,
                                  struct error *err) MUST_USE;
/* Returns a counter's value for a row of the current delivery, by the row's time and its group's key, which also
 * identifies the counter. The value is missing for any other row, and valid until the next delivery begins. */
struct counter_value followed_counts_find(const struct followed_counts *c, uint64_t key, double time);

/* Appends the rows that each counter has read of a delivery to `changes`, which collects them until the pass is
 * committed. */
enum status followed_counts_end(const struct data_cfg *data, const struct buffer *rows, struct buffer *changes,
                                struct error *err) MUST_USE;

/* Adds the rows of a pass to the counters for good. `changes` has those rows, from followed_counts_end(), or is
 * empty if the guard has set the pass aside. Rows that were recorded for a counter whose settings have changed since
 * are ignored. ST_DATA if `changes` is damaged. */
enum status followed_counts_commit(struct followed_counts *c, struct text changes, struct error *err) MUST_USE;
/* Adds the rows in `changes` to the counters for good, like followed_counts_commit(). It is for passes that the
 * guard had set aside and now accepts, so their old times are not taken for a jump of the log's clock. */
enum status followed_counts_commit_accepted(struct followed_counts *c, struct text changes, struct error *err) MUST_USE;

/* ---- the committed groups ---- */

uint64_t followed_counts_groups(const struct followed_counts *c);
/* The time of the latest row that a counter holds, leaving out wrong times. NaN if it has none. */
double followed_counts_until(const struct followed_counts *c, size_t counter);

/* Whether the counter states that a hot start has inherited (data.counter_past) are still needed. They are until
 * every counter has got beyond the time of the last row that the earlier runs counted. */
bool followed_counts_need_past(const struct followed_counts *c);

/* A callback that gets a group's state, which is valid during the call. It is empty if the group has been forgotten. */
typedef enum status followed_counts_visitor(void *arg, uint64_t key, struct text state, struct error *err);
/* Visits each group of a counter once, in no useful order. With `only_changed` these are the groups
 * that have changed or been forgotten since followed_counts_restart_changes(), which must have been called. */
enum status followed_counts_visit(const struct followed_counts *c, size_t counter, bool only_changed,
                                  followed_counts_visitor *visit, void *arg, struct error *err) MUST_USE;
void followed_counts_restart_changes(struct followed_counts *c);
/* Whether it is known which groups have changed since the last published version, that is, whether
 * followed_counts_restart_changes() has been called. It is not known for counts that were just loaded, which may
 * differ from every version. */
bool followed_counts_know_changes(const struct followed_counts *c);

/* Erases the counter states of n ids, such as users, so that later saves have no trace of them. The ids are values
 * of `column`, and are given as sorted counter_part() hashes. A group is removed if one of its `of` expressions is
 * just that column, and has one of these values. *n_groups gets the number of removed groups.
 * followed_counts_restart_changes() must not have been called before. */
enum status followed_counts_erase(struct followed_counts *c, const char *column, const uint64_t *sorted_parts, size_t n,
                                  uint64_t *n_groups, struct error *err) MUST_USE;

/* ---- saving and loading ---- */

/* Serialises the committed counts for a checkpoint. It appends a small header to `head`, and points *groups at the
 * states of all groups. Those bytes stay valid and unchanged until the next call, even if more passes are committed. */
enum status followed_counts_save(struct followed_counts *c, struct buffer *head, struct text *groups,
                                 struct error *err) MUST_USE;
/* Tells a later followed_counts_load() that the configured counter with the index `counter` continues the stored
 * counter `earlier` (data/counters/arithmetic/continued.h), and so takes over its states. If `earlier` is NULL, the
 * counter starts empty. */
void followed_counts_continue(struct followed_counts *c, size_t counter, const struct counter_cfg *earlier);
/* Loads what followed_counts_save() has given into a new object. A counter whose definition has changed starts from
 * zero. ST_DATA if the bytes are damaged. */
enum status followed_counts_load(struct followed_counts *c, struct text head, struct text groups,
                                 struct error *err) MUST_USE;

#endif
