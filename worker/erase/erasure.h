/* Erases ids from a checkpoint (docs/serve/erasing.md): their embedding rows with the optimiser's state,
 * the states of the counters that are grouped by them, and their places in the catalogue and in
 * histories. Finished runs and followed jobs both
 * erase in this way, by rewriting a checkpoint that nothing is training from.
 *
 * An id is known only by its hash, hash_id() of its text. The result depends on nothing but the
 * checkpoint and the erasure. */
#ifndef MTPS_WORKER_ERASE_ERASURE_H
#define MTPS_WORKER_ERASE_ERASURE_H

#include "common/base/mem.h"
#include "common/store/ckpt/ckpt_erasure.h"
#include "data/feature/schema.h"

/* The settings and the schema of a checkpoint's model. Erasing needs them to find the embedding tables and counters
 * that hold the ids of a column. */
struct erasure_model {
    struct settings *settings;
    struct raw_columns columns;
    struct schema *schema;
};
/* Reads the model of a checkpoint. Close the result also after a failure. */
enum status erasure_model_open(struct ckpt *c, struct erasure_model *out, struct error *err) MUST_USE;
void erasure_model_close(struct erasure_model *m);

/* The hash of an id that is spelt as in the log. */
uint64_t erasure_hash(const struct erasure_model *m, struct text id);
/* Whether some embedding table is keyed by the ids of this column. */
bool erasure_has_table(const struct erasure_model *m, const char *column);
/* Fails with ST_USAGE if the model keeps nothing under the ids of this column. Logs a warning for each place in the
 * model where they will remain. */
enum status erasure_check(const struct erasure_model *m, const char *column, struct error *err) MUST_USE;

struct erasure {
    const char *column;
    const uint64_t *hashes; /* [n] of the ids to erase, as erased_sort() leaves them */
    size_t n;
    uint64_t mark; /* identifies the erasure in checkpoints; from 1 to INT64_MAX */
};
/* Copies the checkpoint at `path` into the run directory as a full checkpoint, without the erased ids. The copy
 * replaces any checkpoint of the same step there, so no incremental checkpoint may depend on that one. The caller
 * must hold the run's lock. */
enum status erasure_apply(const struct erasure *e, const char *path, const char *run_dir, struct ckpt_erasure *out,
                          struct error *err) MUST_USE;

#endif
