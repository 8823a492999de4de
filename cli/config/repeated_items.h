/* Measures whether the users of a feed come back to the same items, which decides retrieve.keep_seen. */
#ifndef MTPS_CLI_CONFIG_REPEATED_ITEMS_H
#define MTPS_CLI_CONFIG_REPEATED_ITEMS_H

#include "common/config/settings.h"

/* If at least this share of the positive rows has an item that the same user has had at another time, a feed goes on
 * recommending items that the user has seen. `mtps init` uses the same limit. */
#define REPEATED_ITEMS_OFTEN 0.1

/* Gives the share of the first positive training rows whose user has had the item at another time. It is 0 if the
 * rows cannot be read, which training reports. */
enum status repeated_items_share(const struct settings *s, double *out, struct error *err) MUST_USE;

#endif
