/* What the leader keeps from pass to pass besides the model: the state of joins and counters with
 * the clock of the log (data/prepared/follow/joins/join_state.h), and the timeline by which
 * embedding rows are evicted (worker/state/expiry.h). */
#ifndef MTPS_WORKER_FOLLOW_LOG_STATE_H
#define MTPS_WORKER_FOLLOW_LOG_STATE_H

#include "common/store/ckpt/ckpt_erasure.h"
#include "data/prepared/follow/joins/join_state.h"
#include "worker/client/client.h"
#include "worker/session/session.h"
#include "worker/state/expiry.h"

struct log_state {
    struct join_state *joins;
    struct timeline *timeline;
    struct pass_time time; /* of the pass at work */
    struct named_array
        groups; /* of the counters, as of log_state_list(); it may be empty */
    struct stored_clock {
        uint64_t by_rows; /* its times are those of the rows, not of the journal */
        struct log_clock clock;
    } saved_clock;
    struct ckpt_erasure erasure; /* the newest, which each checkpoint passes on */
    struct buffer counted_files; /* the side tables that `lists` describes */
    struct arena lists;
    struct buffer joined_files; /* those that the catalogue has read (pass_items.h) */
};

/* `past` is a checkpoint of this run, with its state read, or NULL. Close the result also after a
 * failure. */
enum status log_state_open(const struct settings *settings, struct ckpt *past,
                           struct log_state *out, struct error *err) MUST_USE;
void log_state_close(struct log_state *s);

/* Says so if the time of the pass at work is far from the clock, or has made it jump. */
void log_state_report_time(const struct log_state *s, uint64_t pass);
/* After that pass has been trained on: evicts the rows whose time is up. `step` counts like their
 * last_step. */
enum status log_state_evict(struct log_state *s, const struct session *session,
                            struct client *client, uint64_t step,
                            struct error *err) MUST_USE;

/* After log_state_evict(): the steps before this one lie further back than the period, in seconds.
 * It is 0 while the present is not known, and without a period. */
uint64_t log_state_expired(const struct log_state *s, double period);

/* Appends up to four arrays for a checkpoint, valid until the next call, and gives the session the
 * statistics of the current side tables' lists. It also sets s->groups, which later passes leave as it
 * is. No checkpoint may be on its way. */
enum status log_state_list(struct log_state *s, struct session *session,
                           struct named_array *arrays, size_t *n,
                           struct error *err) MUST_USE;

#endif
