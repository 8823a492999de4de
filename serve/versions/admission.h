/* The checks that stand between any writer and a served folder. The table in admission.c says which writer gets
 * which check, and at which stage.
 *
 * Whether a new model is as good as the served one is not decided here, because that needs the caller's test rows
 * (worker/judge/judge.h). Exports, removals and rollbacks are never compared. */
#ifndef MTPS_SERVE_VERSIONS_ADMISSION_H
#define MTPS_SERVE_VERSIONS_ADMISSION_H

#include "serve/versions/destination.h"

enum admission_stage {
    ADMIT_WRITER, /* once, before any version is made; a job locks its folder here */
    ADMIT_PLAN,   /* before each version is written; may change its model name or raise its number */
    ADMIT_FILES   /* after a version's files are written, in destination_commit() */
};

/* Runs the checks that a new version must pass at this stage to enter a served folder, as far as they apply to
 * d->writer. A changed v->name is valid until the next call. */
enum status admission_check(struct destination *d, enum admission_stage stage, struct new_version *v,
                            struct error *err) MUST_USE;

#endif
