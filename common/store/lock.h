/* The lock that keeps a second job out of a folder, from any host and on any file system.
 *
 * The owner locks DIR/LOCK (common/base/os/file_lock.h), writes its identity into that file, and touches it every
 * second from a thread of its own. The lock is free at once when its owner has released it or has died on this host.
 * An owner on another host counts as dead when the file has not changed for LOCK_SILENCE_S. The clocks of two hosts
 * are never compared.
 *
 * So an owner that was only suspended or cut off from the disk can lose the lock while it is alive. It must
 * therefore call lock_is_ours() before each write that would disturb a new owner. */
#ifndef MTPS_STORE_LOCK_H
#define MTPS_STORE_LOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/status.h"

enum { LOCK_SILENCE_S = 15 };
/* The seconds to wait for a file server to release the lock of a host that has died. NFS 4 keeps such a lock for 90
 * s, CephFS for 300 s, and NFS 3 until that host returns. */
enum { LOCK_ORPHAN_WAIT_S = 360 };

/* lock_take() locks a folder. If a living job has the lock, it waits up to wait_s for that job to end, and then
 * fails with ST_BUSY and the job's name. A holder that has died on another host takes longer, whatever wait_s is:
 * LOCK_SILENCE_S to find out that it is dead, and up to LOCK_ORPHAN_WAIT_S more while the file system keeps its
 * lock. */
struct lock;
enum status lock_take(const char *dir, double wait_s, struct lock **out, struct error *err) MUST_USE;
/* Like lock_take(), with a lock file of another name than LOCK. A program that only locks that file is kept out too. */
enum status lock_take_named(const char *dir, const char *name, double wait_s, struct lock **out,
                            struct error *err) MUST_USE;
/* Makes the wait for a lost job's lock end with ST_STOPPED once `stopping` returns true. It holds for the whole
 * process. */
void lock_stop_waiting_when(bool (*stopping)(void));
uint64_t lock_attempt(const struct lock *l); /* the number of this job among all that have held the lock */
/* True if the file system has no locks, so that only the contents of the lock file keep other jobs out. */
bool lock_is_weak(const struct lock *l);
bool lock_is_ours(const struct lock *l); /* reads the lock file again to see who owns it */
void lock_release(struct lock *l);

/* Whether a living job holds the folder's lock. It watches a job on another host for only a few seconds, so false
 * means that lock_take() is worth a try. */
bool lock_is_held(const char *dir);

#endif
