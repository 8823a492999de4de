/* Tells a bot or a shared id from the busy users of a log, for `mtps init` and for training. */
#ifndef MTPS_MATH_BUSY_USERS_H
#define MTPS_MATH_BUSY_USERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Returns the count of a busy but ordinary user, given a count for each of n users. That is the largest count after
 * leaving out the top four users, or the top one in a hundred. It is INFINITY if the users are too few to tell. */
double busy_users_ordinary(const uint32_t *amounts, size_t n);
/* Whether a user has so many of all rows that they shape what is learnt for everybody. `ordinary` comes from
 * busy_users_ordinary(). */
bool busy_users_dominates(double rows, double ordinary, double all_rows);

#endif
