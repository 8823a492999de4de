/* Tells from a sample of a log whether a column belongs to the item.
 *
 * A row is compared with its *partner*, an earlier row of the same item and another user, and with
 * a *control*, which is a row of another item next to that partner. The control shows how often
 * values agree for other reasons: because one is common, or because both rows are of one hour. The
 * same is done with the roles of item and user exchanged.
 *
 * The results depend on the sample alone. */
#ifndef MTPS_DATA_PREPARED_FIT_DEPENDENCE_H
#define MTPS_DATA_PREPARED_FIT_DEPENDENCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

struct row_pairs {
    struct row_pair *v;
    size_t n;
};
/* Pairs each row with an earlier one that is equal in ids[n] and differs in others[n], such as the same item and
 * another user. The rows are in the order of the log. 0 is a missing id, which equals no other. Free out->v with
 * mem_free(). */
enum status row_pairs_find(const uint64_t *ids, const uint64_t *others, size_t n, struct row_pairs *out,
                           struct error *err) MUST_USE;

struct sampled_value {
    uint64_t hash;
    float number; /* NaN unless the value is a quantity, so that distances have a meaning */
};

/* Counts that show whether a column depends on an id, such as the item. Each row's value is compared with that of a
 * row with the same id (its partner), and of a row with another id (its control): how often it differs from each,
 * and to which it is nearer. */
struct dependence {
    size_t n;
    size_t partner_differs, control_differs;
    size_t partner_nearer, control_nearer;
};
/* Compares a column's value in each row with its values in the rows that row_pairs_find() has paired it with.
 * values[] has an entry for each row of the sample. */
struct dependence dependence_measure(struct row_pairs pairs, const struct sampled_value *values);

/* Whether an id, such as the item's, determines the column's value. Two rows with the same id must differ in the
 * column at most `share` times as often as two rows with different ids, and the sample must be large enough to show
 * that. */
bool dependence_decides(const struct dependence *d, double share);
/* Whether a column is not a property of the item, as the user's age or the hour are not, so that no value of it
 * could be stored with an item. A price that changes now and then still counts as the item's, even in a log that is
 * not in the order of time. */
bool dependence_is_foreign(const struct dependence *on_item, const struct dependence *on_user);
/* Whether a column keeps its value for a user, so that it is known before the item is. */
bool dependence_is_of_user(const struct dependence *on_user);

#endif
