/* Removes from a list feature the items that its setting `missing` names, such as padding. This happens before
 * `max_len` cuts the list. `keep_missing_items` turns this off.
 *
 * The lists of a `sequence` block must stay aligned, position by position. So the first list of ids is their
 * *leader*, and the others *follow* it: they lose the positions at which the leader has a missing item. A follower's
 * missing item at any other position stays, as a filler. If a follower's length differs from its leader's in some
 * row, it removes its own missing items there. */
#ifndef MTPS_DATA_FEATURE_MISSING_ITEMS_H
#define MTPS_DATA_FEATURE_MISSING_ITEMS_H

#include "common/base/containers/buffer.h"
#include "data/feature/schema_plan.h"

/* An item of a list. Its text is an id, and also has the weight if that is not typed. */
struct list_item {
    struct text text;
    const struct datum *weight; /* the item's typed weight, or NULL */
};

/* The positions that the leading list of a sequence skips in one row, and so the lists aligned with it too. Its
 * memory is kept between rows. */
struct list_gaps {
    bool *is_skipped; /* [n] for each position of the list */
    size_t n, n_kept, capacity;
    /* The raw text of the list `leader` in the row for which is_skipped was computed. An aligned list compares it
     * with the current row's text, and if they are equal, uses is_skipped without splitting the leader again. It is
     * empty if the leader's items did not come from a single text. */
    struct buffer cell;
    size_t leader;
};
void list_gaps_close(struct list_gaps *gaps);

/* Decides for each list feature which missing items it skips, and with which list it stays aligned: sets `skipped`,
 * `follows` and `leader`, and the plan's `lists_warning`. Call it after schema_place_features(). */
enum status missing_items_plan(struct schema *s, struct error *err) MUST_USE;

/* Whether a feature of `a` and one of `b` skip the same items of the same row. */
bool missing_items_are_alike(const struct schema *a, size_t a_feature, const struct schema *b, size_t b_feature);

/* Whether other lists stay aligned with this one, by skipping the positions that it skips. Its `skipped` must be
 * set. */
bool missing_items_leads(const struct feature_plan *p);
/* Whether `gaps` already has the positions that the list feature `leader` skips in this row. */
bool missing_items_has_gaps(const struct schema *s, size_t leader, const struct raw_field *fields,
                            const struct list_gaps *gaps);
/* Finds the positions of missing items in this row of the list feature `leader`, which the lists aligned with it
 * skip too. `items` are all its items, with their weights. */
enum status missing_items_find_gaps(const struct schema *s, size_t leader, const struct raw_field *fields,
                                    const struct list_item *items, size_t n, struct list_gaps *out,
                                    struct error *err) MUST_USE;
/* Removes the missing items, such as padding, from a list feature's items[n] in place, and returns how many remain.
 * It may also remove items that `max_len` would cut anyway. `items` must have room for one item even if n is 0. If
 * the list must stay aligned with another list, it loses the positions in `gaps`, at which that other list has
 * missing items. Otherwise `gaps` is not read. */
size_t missing_items_skip(const struct schema *s, size_t feature, const struct list_gaps *gaps, struct list_item *items,
                          size_t n);

#endif
