/* Carries the requests and replies of prepare() (struct prepare_crew) between the
 * workers. Sessions use it, and so do commands that prepare data without a session. */
#ifndef MTPS_WORKER_SESSION_SESSION_PREPARE_H
#define MTPS_WORKER_SESSION_SESSION_PREPARE_H

#include "worker/session/session.h"

/* The source that the leader prepares. */
struct session_share {
    const struct crew *crew; /* NULL when the leader is the only worker */
    struct schema *schema;
    enum use use;
};
/* The result borrows `share`. */
struct prepare_crew session_share_crew(struct session_share *share);
/* Tells the other workers to return from session_help(). Gives st, the leader's own
 * status, unless a worker has been lost. */
enum status session_share_end(const struct crew *crew, enum status st,
                              struct error *err) MUST_USE;

/* Calls prepare_share() for the source of this use, with the schema in spec->found. */
enum status session_read_share(const struct session_spec *spec, enum use use,
                               size_t n_threads, struct text request, char **answer,
                               size_t *n, struct error *err) MUST_USE;

#endif
