/* Tells a bot or a shared id from the busy users of a log, for drafts and for training. */
#ifndef MTPS_MATH_BUSY_USERS_H
#define MTPS_MATH_BUSY_USERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Returns the count of a busy but ordinary user, given a count for each of n users: the largest but for four users,
 * or but for one in a hundred. It is INFINITY if the users are too few to tell. */
double busy_users_ordinary(const uint32_t *amounts, size_t n);
/* Whether a user with so many of all rows shapes what is learnt for everybody. */
bool busy_users_dominates(double rows, double ordinary, double all_rows);

#endif
