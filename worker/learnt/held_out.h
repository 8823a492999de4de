/* Checks that the model has not already been trained on a session's validation and test rows, and reports it if it
 * has (docs/reference/metrics.md). A training makes this check when it loads its record of learnt files, which is
 * one part of a run's state (worker/state/parts.h). */
#ifndef MTPS_WORKER_LEARNT_HELD_OUT_H
#define MTPS_WORKER_LEARNT_HELD_OUT_H

#include <jansson.h>

#include "worker/session/session.h"

/* ---- collective ---- */

/* Checks the session's validation and test sets for learnt rows, unless they have been checked. It may leave rows
 * out of them. */
enum status held_out_check(struct session *s, struct error *err) MUST_USE;
/* For a command that evaluates the checkpoint at `path`: checks whether that model was trained on any of the
 * session's validation or test rows. `eval_name` is what messages call the test rows, and is borrowed; with NULL
 * they use the configuration's key. A server rank passes NULL for `s`. */
enum status held_out_check_model(struct session *s, const char *path, const char *eval_name,
                                 struct error *err) MUST_USE;
/* Counts how many rows of data.train the model has learnt, for held_out_add_json(). Call it after
 * held_out_check_model(). Training rows are expected to be learnt, so it does not warn. */
enum status held_out_count_train(struct session *s, struct error *err) MUST_USE;
/* Whether the checkpoint `hot`, which only the leader needs, has learnt some of the test rows, or of the validation
 * rows that data.valid.where selects. A hot start from it could then not be measured fairly. */
enum status held_out_is_known_to(struct session *s, struct ckpt *hot, bool *out, struct error *err) MUST_USE;

/* ST_DATA if a new hot start cannot tell its learnt rows from the new ones. Like the warnings below, this waits until
 * the model is made. */
enum status held_out_check_start(const struct session *s, struct error *err) MUST_USE;

/* ---- at the leader ---- */

/* Logs the warnings from the start of a new run, about test rows that the model has learnt and about copied files.
 * They are put off until this call, because a retraining may still abandon its hot start after choosing the rows. */
void held_out_warn(const struct session *s);
/* Returns a sentence on learnt rows that goes with the metrics on s->valid or s->eval, or NULL if none is needed. */
const char *held_out_note(const struct session *s, const struct dataset *d);
/* Whether `d`, which is s->valid or s->eval, has or may have rows that the model has learnt. */
bool held_out_is_spoilt(const struct session *s, const struct dataset *d);
/* How many rows of s->valid or s->eval the model has learnt, and how many there were. Both are 0 if held_out_note()
 * gives NULL. */
struct learnt_share {
    uint64_t learnt, rows;
};
struct learnt_share held_out_share(const struct session *s, const struct dataset *d);
/* Adds the member "learnt" to a result, if held_out_note() has something to say about learnt test rows. */
void held_out_add_json(const struct session *s, json_t *result);
/* Prints a result's notes on test rows that the model has learnt. */
void held_out_print(const json_t *result);

/* held_out_learn_pass() records that the model of a followed job has been trained on a pass, so that later checks
 * recognise that pass's rows as learnt. */
struct pass_record;
enum status held_out_learn_pass(struct session *s, const struct pass_record *pass, struct error *err) MUST_USE;

#endif
