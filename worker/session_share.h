/* Carries the requests and answers of prepare() (struct prepare_crew) between workers.
 * Inside worker/session*.c. */
#ifndef MTPS_WORKER_SESSION_SHARE_H
#define MTPS_WORKER_SESSION_SHARE_H

#include "worker/session.h"

/* The source that the leader prepares. */
struct session_share {
    const struct session *session;
    enum use use;
};
/* share is borrowed. */
struct prepare_crew session_share_crew(struct session_share *share);

/* prepare_share() of the source of this use, with the schema of spec->found. */
enum status session_read_share(const struct session_spec *spec, enum use use,
                               size_t n_threads, struct text request, char **answer,
                               size_t *n, struct error *err) MUST_USE;

#endif
