/* Finds and removes the currency sign of an amount, such as $12, -$1,299.00, 12,50 € or USD 12. Thread-safe. */
#ifndef MTPS_DATA_FEATURE_VALUES_CURRENCY_H
#define MTPS_DATA_FEATURE_VALUES_CURRENCY_H

#include "common/base/text/text.h"

/* Follows VALUES_NOT_A_NUMBER in the message about a cell that strip_currency() has read. */
#define CURRENCY_OF_COLUMN " in the column's currency"

/* Returns the currency or percent sign of a number, as a part of t. Its n is 0 if t is no such number. */
struct text currency_sign_of(struct text t);

/* Returns the part of t from its first digit to its last, which is empty if it has none. */
struct text currency_digits_of(struct text t);

/* Returns t without `sign` and the spaces beside it, if that stands at the end of t, or at its start or after its
 * minus. Any other t is returned as it is. The result may lie in `room`, which has t.n bytes. */
struct text currency_strip(struct text t, struct text sign, char *room);

#endif
