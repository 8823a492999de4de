/* The lock that keeps two jobs out of one run directory. */
#ifndef MTPS_STORE_LOCK_H
#define MTPS_STORE_LOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/status.h"

/* The lock is a flock() on DIR/LOCK, which also records the owner: host, pid, attempt
 * and start time. ST_BUSY names the owner. The lock is released when the process dies. */
struct lock;
enum status lock_take(const char *dir, double wait_s, struct lock **out,
                      struct error *err) MUST_USE;
uint64_t lock_attempt(const struct lock *l);
/* True if the file system has no locks, so that only the owner record tells jobs
 * apart. A second job on another host then takes over, and the first finds out by
 * lock_is_ours(). */
bool lock_is_weak(const struct lock *l);
bool lock_is_ours(const struct lock *l); /* re-reads the owner record */
void lock_release(struct lock *l);

/* Whether a job holds the lock, without taking it. True if the file system cannot tell. */
bool lock_is_held(const char *dir);

#endif
