/* Compares a followed job's model with the served version, where the guard cannot. The guard compares the model
 * after a pass with the model before it. Usually the latter is the served version. It is not if the model has been
 * held back or hot-started, if it has other side tables or named scores, or if another job has made the served
 * version. In those cases both are scored as `mtps serve` would score them, on the raw rows of each pass before it
 * is learnt, until the model is as good. The journal keeps the losses and the outcome.
 *
 * All this is for a leader that publishes. */
#ifndef MTPS_WORKER_FOLLOW_CONTEST_H
#define MTPS_WORKER_FOLLOW_CONTEST_H

#include "worker/follow/early_tables.h"

/* Returns a request to publish the model as it is now, with these side tables, which it borrows. */
struct publish_request contest_candidate(const struct follow_run *f, const struct version_tables *tables);
/* Returns the hash of these side tables, which a version's journal record has as `side_tables`. */
uint64_t contest_hash_tables(const struct follow_run *f, const struct version_tables *tables);
/* Returns the hash of the ranking settings, which a version's journal record has as `ranking`. */
uint64_t contest_hash_ranking(const struct settings *s);

/* Whether the job's model must still be compared with the served version, and why. It is valid until the next
 * journal record or published version. */
struct contest {
    const struct served_version *served;
    uint64_t side_tables; /* a hash of the model's side tables; 0: its versions have none */
    bool is_other_job;    /* another job has made the served version */
    bool is_open;         /* the model has yet to prove as good as the served version */
    const char *why;      /* why the model must still be compared with the served version */
    const char *change;   /* how the model differs from the served version, as the beginning of a sentence; or "" */
};
/* Finds how the model stands against the served version. It waits for the version that is being written. */
enum status contest_read(struct follow_run *f, struct contest *out, struct error *err) MUST_USE;

/* Scores the next pass with the model and with the served version, if the model has yet to prove as good or the
 * guard doubts it. Call it before stage_count_pass() adds the pass's labels to the counters. */
enum status contest_compare(struct follow_run *f, const struct follow_pass *p, struct error *err) MUST_USE;

/* Tests new side tables: *matches says whether the served model is about as good with them as with its own, on the
 * last pass that it has learnt. If it is not, or if that cannot be found out, `why` explains it. The result is not
 * written to the journal, so the next pass with these tables is compared anew. */
enum status contest_try_tables(struct follow_run *f, const struct version_tables *tables, bool *matches,
                               struct error *why, struct error *err) MUST_USE;

#endif
