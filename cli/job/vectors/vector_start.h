/* A hot start from vectors. A folder of them (table_folder.h) is imported into a temporary checkpoint, which the hot
 * start then reads like any other. A resumed run needs neither. */
#ifndef MTPS_CLI_JOB_VECTORS_VECTOR_START_H
#define MTPS_CLI_JOB_VECTORS_VECTOR_START_H

#include "worker/hot/hot_start.h"

/* Whether the local source of a hot start has only vectors: it is a folder of vector files, or a checkpoint that was
 * imported without a model. */
bool vector_start_is(const char *from);

/* Does what hot_start_find() does, but hot_start.from may also name a folder of vectors. */
enum status vector_start_find(const struct settings *s, bool hashes, struct hot_start *h, struct error *err) MUST_USE;

/* Returns a path at which a hot start's source can be inspected as a run, cheaply and often. A readable folder of
 * vectors is imported once for each process, and the result is `folder`, a temporary run directory. For any other
 * source, it is `from`. */
const char *vector_start_as_run(const char *from, char folder[PATH_MAX]);

/* Gives each embedding table the dim of the vectors that were imported for it into `source`, unless the
 * configuration sets a dim for that very table, or resizes. If the model needs equal dims, the other tables follow. */
enum status vector_start_take_dims(struct settings *s, struct ckpt *source, struct error *err) MUST_USE;

/* Whether `from` is a folder of embedding vectors that differ from those with which the run in run_dir was
 * hot-started. */
bool vector_start_has_changed(const char *run_dir, const char *from);
/* Whether some table of the checkpoint, whose state is read, has got imported vectors. */
bool vector_start_has_imported_table(struct ckpt *c);

#endif
