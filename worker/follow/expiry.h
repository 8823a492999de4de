/* Eviction by age (tables.TABLE.evict.unseen) for a job that follows a log.
 *
 * Embedding rows know the step of their last update, so the job keeps a *timeline* of the time at which steps were
 * trained. Scanning whole tables after each pass would take too long. Instead the hash buckets are scanned in turn
 * as time passes, each 16 times in an `unseen` period. A row is deleted 1 to 1.1 periods after its last pass.
 *
 * All this depends on the steps and times alone, so it is the same on any layout and in a replay. Only the leader
 * uses it. */
#ifndef MTPS_WORKER_FOLLOW_EXPIRY_H
#define MTPS_WORKER_FOLLOW_EXPIRY_H

#include "common/net/wire.h"

enum { EXPIRY_MARKS = 2048 };

/* Records at what time of the log each step was trained, as a list of (step, time) marks, for evicting embedding
 * rows by age. It has no pointers, so checkpoints store its bytes, up to the last mark in use. A zeroed timeline is
 * empty. */
struct timeline {
    uint64_t by_rows; /* the times come from data.time, not from when the passes were recorded */
    uint64_t n;
    /* All steps before `step` were trained by `time`. Both rise from mark to mark. */
    struct time_mark {
        uint64_t step;
        double time;
    } marks[EXPIRY_MARKS];
};

size_t timeline_bytes(const struct timeline *t);
/* Reads a stored timeline. False, with an empty timeline, if the bytes are not one. */
bool timeline_read(struct timeline *t, const void *bytes, size_t n);

/* Records that all steps before `step` had been trained at `time`. Steps are numbered as in an embedding row's
 * last_step. The timeline's time never goes back. Returns the time that was recorded before, or NaN if there was
 * none.
 *
 * If `time` is NaN, it records nothing and returns NaN. These steps then get the time of the next call. */
double timeline_add(struct timeline *t, uint64_t step, double time, bool by_rows);
/* Takes back the newest time, if there is one. Its steps get the time that is added next. */
void timeline_drop_last(struct timeline *t);

/* Returns the servers' order for evicting a table's expired embedding rows: which hash buckets to scan, and the step
 * before which a row's last update counts as too old. `before` is the timeline's previous newest time, from
 * timeline_add(). `period` is the table's evict.unseen in seconds. */
struct wire_expiry expiry_of(const struct timeline *t, double before, double period);

#endif
