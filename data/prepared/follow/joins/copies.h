/* Private copies of side tables and of files of events, in RUN_DIR/joins/HASH. A job reads only
 * these, so it does not matter what happens to the originals afterwards.
 *
 * A JSON object describes a copy: "hash", of the files' names and contents, and "files", the
 * paths of the originals. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_COPIES_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_COPIES_H

#include <jansson.h>

#include "common/base/mem.h"
#include "common/config/settings.h"

/* Copies the files, and returns once they are on the disk. ST_NOINPUT if one cannot be read, or
 * changes meanwhile. The caller owns *out. */
enum status copies_make(const char *run_dir, const char *const *files, size_t n,
                        json_t **out, struct error *err) MUST_USE;
bool copies_exist(const char *run_dir, const json_t *copy);
/* Makes a copy again if it is missing, from the run directory `donor` (or NULL) or from the
 * originals. ST_NOINPUT if these have changed. */
enum status copies_restore(const char *run_dir, const json_t *copy, const char *donor,
                           struct error *err) MUST_USE;
/* Fails if copies_restore() without a donor would, but writes nothing. */
enum status copies_check(const char *run_dir, const json_t *copy,
                         struct error *err) MUST_USE;
/* The copied files as the patterns of a source. */
enum status copies_list(const char *run_dir, const json_t *copy, struct arena *arena,
                        struct list_cfg *out, struct error *err) MUST_USE;
/* Replaces the paths of the copied files in a message by those of the originals. */
void copies_name_originals(const char *run_dir, const json_t *copy, struct error *err);
/* Deletes the copies whose hashes are not keys of the object `wanted`. */
void copies_prune(const char *run_dir, const json_t *wanted);

#endif
