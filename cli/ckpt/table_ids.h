/* The ids of an embedding table. A checkpoint has only their keys, so the model's features say how an
 * id becomes a key, and a file of ids or the data says which ids there are. */
#ifndef MTPS_CLI_CKPT_TABLE_IDS_H
#define MTPS_CLI_CKPT_TABLE_IDS_H

#include "cli/cli.h"
#include "data/feature/schema.h"
#include "worker/ckpt/table_csv.h"

struct table_model {
    struct settings *settings;
    struct raw_columns columns;
    struct schema *schema; /* NULL for vectors that were imported without a model */
    size_t table;          /* of the schema, whose keys the named table has; SIZE_MAX: none */
    struct id_rule rule;
};

/* Reads the model from -c, or else from the checkpoint. Close it also after a failure. */
enum status table_model_open(const struct common_args *common, struct ckpt *c, const char *table,
                             struct table_model *out, struct error *err) MUST_USE;
void table_model_close(struct table_model *m);

/* Adds one id for each row of the checkpoint's table whose key occurs in the source, in the order of
 * their first occurrence. Without a source, it searches the model's training data, and then all that the checkpoint
 * descends from (table_origin.h). That gives ST_NOINPUT if ids are missing, and some of those files are gone. */
enum status table_ids_find(const struct table_model *m, const struct source_cfg *source, struct ckpt *c, size_t table,
                           struct keyed_ids *out, struct error *err) MUST_USE;

#endif
