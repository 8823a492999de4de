/* What the leader keeps from pass to pass besides the model: the state of joins and counters with
 * the clock of the log (data/prepared/follow/joins/join_state.h), and the timeline by which
 * embedding rows are evicted (worker/follow/expiry.h). */
#ifndef MTPS_WORKER_FOLLOW_LOG_STATE_H
#define MTPS_WORKER_FOLLOW_LOG_STATE_H

#include "common/store/ckpt/ckpt_erasure.h"
#include "data/prepared/follow/joins/join_state.h"
#include "worker/client/client.h"
#include "worker/session/session.h"
#include "worker/follow/expiry.h"

struct log_state {
    struct join_state *joins;
    struct timeline *timeline;
    struct pass_time time; /* the time of the current pass */
    struct stored_clock {
        uint64_t by_rows; /* the clock's times come from data.time, not from when the passes were recorded */
        struct log_clock clock;
    } saved_clock;
    struct ckpt_erasure erasure; /* the newest `mtps forget`; each new checkpoint stores it again */
    struct buffer counted_files; /* the side tables' files whose statistics `lists` holds */
    struct arena lists;
    struct buffer joined_files; /* the side tables that the catalogue has read (pass_items.h) */
};

/* Frees the state, which state_start() opens. Call it also if that has failed. */
void log_state_close(struct log_state *s);

/* Reports if the time of the current pass is far from the log's clock, or has made that clock jump. */
void log_state_report_time(const struct log_state *s, uint64_t pass);
/* Evicts the embedding rows whose time is up, after the current pass has been trained on. `step` counts like their
 * last_step. */
enum status log_state_evict(struct log_state *s, const struct session *session, struct client *client, uint64_t step,
                            struct error *err) MUST_USE;

/* Returns the first step that was trained within the last `period` seconds of the log's time, or an earlier one: all
 * steps before it are older. Call it after log_state_evict(). It is 0 while the log's current time is not known, and
 * without a period. */
uint64_t log_state_expired(const struct log_state *s, double period);

/* Gives the session the statistics of the list columns in the current side tables, and drops the snapshots that the
 * counters no longer need. Call it before a checkpoint, while none is being written. */
enum status log_state_update_session(struct log_state *s, struct session *session, struct error *err) MUST_USE;

#endif
