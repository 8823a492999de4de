/* The ids of embedding tables. A checkpoint has only their keys, so the model's features say how an
 * id becomes a key, and the data or imported files say which ids there are. */
#ifndef MTPS_CLI_CKPT_TABLE_IDS_H
#define MTPS_CLI_CKPT_TABLE_IDS_H

#include "cli/cli.h"
#include "common/store/ckpt/ckpt.h"
#include "worker/ckpt/keyed_ids.h"

struct table_model {
    struct settings *settings;
    struct raw_columns columns;
    struct schema *schema; /* NULL for vectors that were imported without a model */
};

/* Reads the model from -c, or else from the checkpoint. Close it also after a failure. */
enum status table_model_open(const struct common_args *common, struct ckpt *c, struct table_model *out,
                             struct error *err) MUST_USE;
void table_model_close(struct table_model *m);

struct sought_ids {
    size_t table; /* index among the checkpoint's tables */
    struct keyed_ids ids;
};

/* Finds the id of each row of these n tables by hashing the ids in `source`, and adds them in the order of their
 * first occurrence. Without a source, it searches the model's training data, and then the data of the runs and
 * imports that the checkpoint descends from (table_origin.h). That gives ST_NOINPUT if ids are missing, and some of
 * those files are gone. */
enum status table_ids_find(const struct table_model *m, const struct source_cfg *source, struct ckpt *c,
                           struct sought_ids *tables, size_t n, struct error *err) MUST_USE;

#endif
