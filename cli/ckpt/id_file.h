/* Reads the file of `mtps ckpt dump --ids`, which is a CSV file or a plain list without a header. */
#ifndef MTPS_CLI_CKPT_ID_FILE_H
#define MTPS_CLI_CKPT_ID_FILE_H

#include "worker/ckpt/keyed_ids.h"

struct id_file {
    struct keyed_ids ids;   /* distinct; close them also after a failure */
    bool column_is_unnamed; /* the file has several columns, and no header names that of the ids */
};

/* Reads the column that the first line names `header`, or else `id`, in any case. Otherwise it reads the first column
 * after any row numbers. A header may have tabs or semicolons. `out` must be zeroed. */
enum status id_file_read(const char *path, const char *header, struct id_rule rule, struct id_file *out,
                         struct error *err) MUST_USE;

#endif
