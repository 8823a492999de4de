/* Reads the file of an embedding table, in any format that the readers of training data know. Its columns are:
 *
 *   id, or the table's name   the id; a row without one has the embedding for missing values
 *   key                       the row's 64-bit key, used only if the model cannot compute it from the id
 *   vector, or w0, w1, ...    the weights; without these names, all other columns are the weights
 *   count, last_step          optional
 *
 * worker/ckpt/table_dump.h writes such files. The path may also be a folder of parts, as Spark writes it.
 * Its permissions limit those of the command's outputs (private_logs.h). */
#ifndef MTPS_CLI_JOB_VECTORS_TABLE_FILE_H
#define MTPS_CLI_JOB_VECTORS_TABLE_FILE_H

#include "data/raw/listing/vector_files.h"
#include "worker/ckpt/keyed_ids.h"
#include "worker/ckpt/keyed_rows.h"

/* Reads the file into embedding rows, sorted by key. Their dim is 0 if the file has a list column and no rows.
 * ST_DATA names the row of a number that is not finite, of a vector of another length, or of a repeated id. If
 * `rule` comes from no model, an id such as 1005.0 gets its vector both as written and as 1005. */
enum status table_file_read(struct table_file file, struct id_rule rule, struct keyed_rows *out,
                            struct error *err) MUST_USE;

typedef enum status table_id_visitor(void *arg, struct text id, uint64_t key, struct error *err);
/* Visits only the ids, with their keys. ST_NOINPUT if the file has no ids. */
enum status table_file_visit_ids(struct table_file file, struct id_rule rule, table_id_visitor *visit, void *arg,
                                 struct error *err) MUST_USE;

#endif
