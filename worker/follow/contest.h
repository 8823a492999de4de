/* Compares a followed job's model with the served version, in the cases that the guard does not cover. The guard
 * compares the model after a pass only with the model before that pass, which is usually the served version. The two
 * differ if the model has been held back or hot-started, if it has other side tables or named scores, or if another
 * job has made the served version. The model and the served version are then both scored as `mtps serve` would, on
 * the raw rows of each pass before it is learnt, until the model is as good. The journal keeps the losses and the
 * outcome.
 *
 * Only the leader of a job that publishes uses this module. */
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
    bool is_open;         /* the model must pass a comparison with the served version before it is published */
    const char *why;      /* why the model must still be compared with the served version */
    const char *change;   /* how the model differs from the served version, as the beginning of a sentence; or "" */
};
/* Finds out whether the model must still be compared with the served version before it is published. If a version is
 * being written, it first waits for that. */
enum status contest_read(struct follow_run *f, struct contest *out, struct error *err) MUST_USE;

/* Scores the next pass with the model and with the served version, if the model has yet to prove as good or the
 * guard doubts it. Call it before stage_count_pass() adds the pass's labels to the counters. */
enum status contest_compare(struct follow_run *f, const struct follow_pass *p, struct error *err) MUST_USE;

/* Tests whether new side tables are safe to serve. It scores the served model on the last pass that it has learnt,
 * once with `tables` and once with its own side tables. *matches says whether the result with `tables` is about as
 * good. If it is not, or is unknown, `why` explains. The journal does not record this test, so the next pass with
 * these tables is compared anew. */
enum status contest_try_tables(struct follow_run *f, const struct version_tables *tables, bool *matches,
                               struct error *why, struct error *err) MUST_USE;

#endif
