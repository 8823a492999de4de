/* Finds where a checkpoint's embedding rows came from, apart from its own training. That is either the model that
 * its hot start loaded, or a file of imported vectors together with the checkpoint that they were added to. */
#ifndef MTPS_CLI_CKPT_TABLE_ORIGIN_H
#define MTPS_CLI_CKPT_TABLE_ORIGIN_H

#include <limits.h>

#include "cli/job/vectors/table_file.h"
#include "common/store/ckpt/ckpt.h"

/* The immediate sources of a checkpoint's embedding rows: the earlier checkpoint that it started from, and the file
 * of vectors that was imported into it. A path is empty if there is no such source. */
struct table_origin {
    char earlier[2 * PATH_MAX]; /* the checkpoint or run directory that the rows came from */
    char vectors[PATH_MAX];     /* the imported file or folder */
    char table[PATH_MAX];       /* the table of `vectors`, if the file's name does not tell it */
    bool is_import;             /* the checkpoint itself has trained nothing */
};

/* Records, in the run directory of an import of embeddings, which file of vectors was imported, and into which
 * checkpoint (`base`). `base` and the table of `vectors` may be NULL. */
enum status table_origin_note(const char *run_dir, struct table_file vectors, const struct ckpt *base,
                              struct error *err) MUST_USE;
/* Finds the earlier checkpoint and the imported vectors from which the embedding rows of checkpoint `c` came. `s`
 * has the settings stored in `c`, and is NULL if `c` has no model. */
enum status table_origin_find(const struct ckpt *c, const struct settings *s, struct table_origin *out,
                              struct error *err) MUST_USE;

#endif
