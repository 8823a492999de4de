/* Rows from outside become part of a checkpoint, which a hot start reads like any other. */
#ifndef MTPS_WORKER_CKPT_CKPT_IMPORT_H
#define MTPS_WORKER_CKPT_CKPT_IMPORT_H

#include "common/store/ckpt/ckpt.h"
#include "worker/ckpt/keyed_rows.h"

struct schema;

struct ckpt_import {
    const struct keyed_rows *tables; /* [n_tables] sorted, and with distinct names */
    size_t n_tables;
    struct ckpt *base;   /* what else the new checkpoint holds; NULL: nothing else */
    const struct schema *schema; /* the base's model; needed only if ids were erased from it */
    const char *run_dir; /* the new checkpoint is RUN/checkpoints/step-... */
    const char *build;
    const char *data_digest; /* of a checkpoint without a base; may be NULL */
    size_t members;          /* of the base's ensemble, each of which may get the same vector */
};

/* With a base its counters, configuration, tensors and tables are copied; rows of a table
 * with the same key are replaced, their optimiser state starts fresh. The new rows get their table's
 * scale (ckpt_imported.h). Those of erased ids are left out, unless the base has learnt a row
 * for the id since. A table that the base does not have has no state.
 * ST_MISMATCH for another dim, ST_CANTCREATE when run_dir holds checkpoints. *path: mem_free. */
enum status ckpt_import(const struct ckpt_import *spec, char **path, struct error *err) MUST_USE;

#endif
