/* The files that `mtps calibrate` was given. Calibrated metrics on them are not held out. */
#ifndef MTPS_WORKER_LEARNT_FITTED_FILES_H
#define MTPS_WORKER_LEARNT_FITTED_FILES_H

#include "worker/session/session.h"

#define FITTED_FILES_ARRAY "calibration_files"

/* Leader. Appends the bytes of FITTED_FILES_ARRAY, for a calibration on all rows of `d`. */
enum status fitted_files_pack(const struct dataset *d, struct buffer *out, struct error *err) MUST_USE;
/* Collective. Warns if the checkpoint at `path` was calibrated on rows of `d`, which messages call `name`. */
enum status fitted_files_check(const struct session *s, const char *path, struct dataset *d, const char *name,
                               struct error *err) MUST_USE;

#endif
