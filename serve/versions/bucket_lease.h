/* A job's lease on an address, which stands in for the lock that a store does not have.
 *
 * The job rewrites the object STARTED of its generation every few seconds, and a last time when it ends. Another job
 * watches that object, and takes the address only if it stays unchanged for LOCK_SILENCE_S. No clocks are compared.
 * The lease only keeps out mistakes. Generations (bucket_index.h) make a takeover safe even if the owner still lives. */
#ifndef MTPS_SERVE_VERSIONS_BUCKET_LEASE_H
#define MTPS_SERVE_VERSIONS_BUCKET_LEASE_H

#include "common/base/background.h"
#include "serve/versions/bucket_index.h"

/* A job's lease on an address in an object store, which keeps other jobs from publishing there. A zeroed one is not
 * held. One that is held must not be moved. */
struct bucket_lease {
    char object[PATH_MAX], owner[256];
    uint64_t renewals;
    struct background thread;
    pthread_mutex_t mutex;
    pthread_cond_t wake;
    atomic_bool stops;
};

/* Waits until the last job that has published at the address, according to `index`, has ended, or gives ST_BUSY if
 * it still lives. `mirror` is this job's checkpoint.mirror, or NULL. A job with the same mirror is an earlier start
 * of the same run, and is replaced at once. */
enum status bucket_lease_await(const char *address, const struct bucket_index *index, const char *mirror,
                               struct error *err) MUST_USE;
/* Writes the lease into the job's new subfolder at the address, and keeps renewing it. */
enum status bucket_lease_take(struct bucket_lease *l, const char *folder, const char *mirror,
                              struct error *err) MUST_USE;
/* Stops renewing the lease, and writes nothing. */
void bucket_lease_abandon(struct bucket_lease *l);
/* Stops renewing the lease and marks it as ended, which spares the next job its wait if the store answers. */
void bucket_lease_release(struct bucket_lease *l);

#endif
