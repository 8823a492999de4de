/* mtps ckpt dump and import: the rows of one table as a file. */
#ifndef MTPS_CLI_CMD_CKPT_TABLE_H
#define MTPS_CLI_CMD_CKPT_TABLE_H

#include "cli/cli.h"
#include "cli/predict/output_options.h"

struct ckpt_table_args {
    const char *path; /* checkpoint or run directory; import: NULL, or what else is kept */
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
