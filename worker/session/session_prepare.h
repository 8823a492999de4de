/* Carries the requests and answers of prepare() (struct prepare_crew) between workers.
 * For sessions, and for who prepares data without one. */
#ifndef MTPS_WORKER_SESSION_SESSION_PREPARE_H
#define MTPS_WORKER_SESSION_SESSION_PREPARE_H

#include "worker/session/session.h"

/* The source that the leader prepares. */
struct session_share {
    const struct crew *crew; /* NULL: it is alone */
    struct schema *schema;
    enum use use;
};
/* share is borrowed. */
struct prepare_crew session_share_crew(struct session_share *share);
/* No more requests come: the others leave session_help(). Gives st, the leader's outcome, unless
 * one of them is lost. */
enum status session_share_end(const struct crew *crew, enum status st,
                              struct error *err) MUST_USE;

/* prepare_share() of the source of this use, with the schema of spec->found. */
enum status session_read_share(const struct session_spec *spec, enum use use,
                               size_t n_threads, struct text request, char **answer,
                               size_t *n, struct error *err) MUST_USE;

#endif
