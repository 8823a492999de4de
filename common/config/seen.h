/* Keeps track of the items that each user has seen, which retrieval leaves out. Unless retrieve.seen names a list
 * counter for that, one more counter, the *seen items*, is added to the settings. It has the item of every row of a
 * user, including rows that training does not select, and whether or not a feature reads it. */
#ifndef MTPS_COMMON_CONFIG_SEEN_H
#define MTPS_COMMON_CONFIG_SEEN_H

#include "common/config/settings.h"

#define SEEN_ITEMS_NAME "seen_items"

/* The list length (`last`) of the counter of seen items, which is in effect unlimited: no user has so many items. A
 * configuration cannot set this value, so it also identifies that counter. */
enum { SEEN_ITEMS_LAST = INT32_MAX };

static inline bool counter_is_seen_items(const struct counter_cfg *c)
{
    return c->last == SEEN_ITEMS_LAST;
}

/* Returns the counter of the seen items, or NULL. */
const struct counter_cfg *seen_items(const struct data_cfg *data);

/* Whether the source's `where` is just the flag of a joined event log, such as `displayed`. A row that it drops was
 * then never shown to the user, so its item must not count as seen. */
bool seen_needs_event(const struct data_cfg *data, const struct source_cfg *source);

/* The time that orders the rows of the log: data.time, or else that of the first counter with
 * times. NULL if there is none. */
const struct text_cfg *seen_clock(const struct data_cfg *data);

/* ---- retrieve.candidates ---- */

/* Validates retrieve.candidates, which names the counters that add candidates to a recommendation. Call it after
 * check_seen(), which settles the counter of seen items. */
enum status check_candidates(const struct settings *s, struct error *err) MUST_USE;
/* Whether retrieve.candidates names the counter. */
bool counter_adds_candidates(const struct settings *s, const char *name);
/* Whether the counter is a history of items for each user: a list counter that is grouped by data.user and collects
 * the retrieval task's item column. `s` must have a retrieval task. */
bool counter_lists_own_items(const struct settings *s, const struct counter_cfg *c);

/* ---- older models, which have no counter of the seen items (common/upgrade/config.h) ---- */

/* Returns the longest of the configuration's own list counters of the user's items, such as a click history. NULL if
 * there is none, or if mtps has added no counter of seen items to the settings. */
const struct counter_cfg *seen_longest_list(const struct data_cfg *data);
/* Whether counter `c` is ignored when a resume checks that the settings are unchanged. That is so for the counter of
 * seen items that mtps adds, if the configuration also defines a history of the user's items. Older releases used
 * that history and added no counter, so their runs could otherwise not be resumed. */
bool seen_is_unhashed(const struct data_cfg *data, const struct counter_cfg *c);
/* Makes an older model, which stores no seen items, use its longest list counter of the user's items instead. */
void seen_use_longest_list(struct settings *s);

#endif
