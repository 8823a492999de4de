/* Which items a user has *seen*. Unless retrieve.seen names a list, the settings get one more
 * counter, the *seen items*. It has every item of every row of a user, whatever training selects
 * and whatever the features read. */
#ifndef MTPS_COMMON_CONFIG_SEEN_H
#define MTPS_COMMON_CONFIG_SEEN_H

#include "common/config/settings.h"

#define SEEN_ITEMS_NAME "seen_items"

/* The `last`, or list length, of the counter of seen items. No configuration can have it, and no user reaches it. */
enum { SEEN_ITEMS_LAST = INT32_MAX };

static inline bool counter_is_seen_items(const struct counter_cfg *c)
{
    return c->last == SEEN_ITEMS_LAST;
}

/* Returns the counter of the seen items, or NULL. */
const struct counter_cfg *seen_items(const struct data_cfg *data);

/* Whether the source's `where` is just the flag of an event log, such as `displayed`. A row that it
 * drops was never shown, and so does not make its item seen. */
bool seen_needs_event(const struct data_cfg *data, const struct source_cfg *source);

/* The time that orders the rows of the log: data.time, or else that of the first counter with
 * times. NULL if there is none. */
const struct text_cfg *seen_clock(const struct data_cfg *data);

/* ---- retrieve.candidates ---- */

/* Validates retrieve.candidates. Call it after check_seen(). */
enum status check_candidates(const struct settings *s, struct error *err) MUST_USE;
/* Whether retrieve.candidates names the counter. */
bool counter_adds_candidates(const struct settings *s, const char *name);
/* Whether the counter is a list of the user's items. The settings have a retrieval task. */
bool counter_lists_own_items(const struct settings *s, const struct counter_cfg *c);

/* ---- older models, which have no counter of the seen items (common/upgrade/config.h) ---- */

/* Returns the longest list counter of the user's items, or NULL. It is also NULL if the settings have no counter of
 * seen items. */
const struct counter_cfg *seen_longest_list(const struct data_cfg *data);
/* Whether an older model, which stores no seen items, would not have had this counter. The hashes that must match
 * for a run to resume leave such a counter out. */
bool seen_is_unhashed(const struct data_cfg *data, const struct counter_cfg *c);
/* Makes an older model, which stores no seen items, use its longest list counter of the user's items instead. */
void seen_use_longest_list(struct settings *s);

#endif
