/* mtps ckpt dump and import: embedding tables as files. */
#ifndef MTPS_CLI_CMD_CKPT_TABLE_H
#define MTPS_CLI_CMD_CKPT_TABLE_H

#include "cli/cli.h"
#include "cli/predict/output_options.h"

struct ckpt_table_args {
    /* The words of the command. An import has the vectors, unless `csv` names them, and then the checkpoint or run
     * directory that is kept beside them, if any. */
    const char *path, *second;
    const char *table, *csv, *output;
    /* dump: where the ids come from, if they are wanted */
    const char *ids, *data[1024];
    size_t n_data;
    bool with_ids;
    struct output_options dump; /* its path is `output` */
    const struct common_args *common;
};
enum status ckpt_table_dump(const struct ckpt_table_args *a, struct error *err) MUST_USE;
enum status ckpt_table_import(const struct ckpt_table_args *a, struct error *err) MUST_USE;

#endif
