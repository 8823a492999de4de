/* The state besides the model that a followed job's leader carries from one pass to the next. It has the joins, the
 * counters and the log's current time (data/prepared/follow/joins/join_state.h). It also has the times at which
 * steps were trained, for evicting embedding rows by age (worker/follow/expiry.h). */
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
    struct buffer counted_files; /* the paths of the side tables whose list statistics are in `lists` */
    struct arena lists;
    struct buffer joined_files; /* the paths of the side tables' files when the catalogue last read them */
};

/* Frees the state, which state_start() opens. Call it also if that has failed. */
void log_state_close(struct log_state *s);

/* Reports if the time of the current pass is far from the log's clock, or has made that clock jump. */
void log_state_report_time(const struct log_state *s, uint64_t pass);
/* Evicts the embedding rows that have not been updated for their table's evict.unseen. Call it after the current
 * pass has been trained on. `steps` are those of the pass, counted as in a row's last_step. */
enum status log_state_evict(struct log_state *s, const struct session *session, struct client *client,
                            struct range steps, struct error *err) MUST_USE;

/* Returns the first step that was trained within the last `period` seconds of the log's time, or an earlier one: all
 * steps before it are older. Call it after log_state_evict(). It is 0 while the log's current time is not known, and
 * without a period. */
uint64_t log_state_expired(const struct log_state *s, double period);

/* Updates what the session stores in a checkpoint. It renews the statistics of the side tables' list columns, and
 * drops the counter states that a hot start has inherited once they are no longer needed. Call it before a
 * checkpoint, while none is being written. */
enum status log_state_update_session(struct log_state *s, struct session *session, struct error *err) MUST_USE;

#endif
