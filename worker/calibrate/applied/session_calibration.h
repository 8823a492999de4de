/* The calibration that a session scores with (model/assemble/calibration.h). */
#ifndef MTPS_WORKER_CALIBRATE_APPLIED_SESSION_CALIBRATION_H
#define MTPS_WORKER_CALIBRATE_APPLIED_SESSION_CALIBRATION_H

#include "model/assemble/calibration.h"
#include "worker/session/session.h"

/* Replaces the session's calibration by c, which may be NULL. The session then owns it. */
void session_set_calibration(struct session *s, struct calibration *c);
/* Reads the calibration of a checkpoint with this schema. *out is NULL if it has none. */
enum status stored_calibration_read(const struct schema *schema, struct ckpt *ckpt, struct calibration **out,
                                    struct error *err) MUST_USE;
/* The session gets the calibration of a checkpoint, or none if that has none. */
enum status session_read_calibration(struct session *s, struct ckpt *ckpt, struct error *err) MUST_USE;
/* Collective. Gives all workers the leader's calibration. */
enum status session_share_calibration(struct session *s, struct error *err) MUST_USE;
/* Warns if the configuration asks for a calibration, but the session has none. */
void session_warn_uncalibrated(const struct session *s, const char *checkpoint);

/* Returns a row's calibration segment: its key in feature `by`, or 0 if `by` is SIZE_MAX. The batch must list its
 * keys by the model's tables (batch_view_set). */
uint64_t session_segment(const struct session *s, size_t by, const struct batch *b, size_t row);
/* Calibrates logits[b->n_rows, n_tasks], if there is a calibration. The batch must list its keys by the model's
 * tables. */
void session_calibrate(const struct session *s, const struct batch *b, float *logits);

#endif
