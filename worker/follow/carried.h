/* What the leader carries from pass to pass besides the model: the state of joins and counters
 * (data/prepared/follow/joins/carry.h), and the timeline by which embedding rows are evicted
 * (worker/state/expiry.h). */
#ifndef MTPS_WORKER_FOLLOW_CARRIED_H
#define MTPS_WORKER_FOLLOW_CARRIED_H

#include "data/prepared/follow/joins/carry.h"
#include "worker/client/client.h"
#include "worker/session/session.h"
#include "worker/state/expiry.h"

struct carried {
    struct carry *carry;
    struct timeline *timeline;
    double rows_time; /* of the pass at work; NaN if it is not known */
    struct buffer saved;
    struct buffer counted_files; /* the side tables that `lists` describes */
    struct arena lists;
};

/* `past` is a checkpoint of this run, with its state read, or NULL. Close the result also after a
 * failure. */
enum status carried_open(const struct settings *settings, struct ckpt *past,
                         struct carried *out, struct error *err) MUST_USE;
void carried_close(struct carried *c);

/* After a pass has been trained on: evicts the rows whose time is up. `step` counts like their
 * last_step, and `recorded` is the time of the pass in the journal. */
enum status carried_evict(struct carried *c, const struct session *session,
                          struct client *client, uint64_t step, double recorded,
                          struct error *err) MUST_USE;

/* Appends up to two arrays for a checkpoint, valid until the next call, and gives the session the
 * statistics of the current side tables' lists. No checkpoint may be on its way. */
enum status carried_list(struct carried *c, struct session *session,
                         struct named_array *arrays, size_t *n,
                         struct error *err) MUST_USE;

#endif
