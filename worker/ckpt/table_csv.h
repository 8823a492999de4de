/* Reads pretrained vectors from CSV, and lists of ids. table_dump.h writes such files.
 *
 *   id,w0,w1,... or key,w0,w1,...        in any order; id is the id's text, key the number
 *                                        itself; count and last_step may stand there */
#ifndef MTPS_WORKER_CKPT_TABLE_CSV_H
#define MTPS_WORKER_CKPT_TABLE_CSV_H

#include <stdio.h>

#include "common/base/containers/sets.h"
#include "common/config/settings.h"
#include "common/store/ckpt/ckpt.h"

/* How the ids of a table become keys. */
struct id_rule {
    const struct values_cfg *values; /* NULL: as written */
    bool are_keys;                   /* key: uint64 */
};
/* False if the id should be a number and is none. */
bool id_rule_key(struct id_rule rule, struct text id, uint64_t *out);

/* Distinct ids with their keys. Zeroed, it is empty. */
struct keyed_ids {
    struct text_set ids;
    uint64_t *keys; /* [ids.n] */
    size_t capacity;
    bool column_is_unnamed; /* their file has several columns, and no header names theirs */
};
enum status keyed_ids_add(struct keyed_ids *l, struct text id, uint64_t key, struct error *err) MUST_USE;
/* Adds the column of a CSV file that its first line names `header`, or else `id`, in any case.
 * Otherwise it adds the first column after any row numbers. A header may have tabs or semicolons. */
enum status keyed_ids_read(const char *path, const char *header, struct id_rule rule, struct keyed_ids *out,
                         struct error *err) MUST_USE;
void keyed_ids_close(struct keyed_ids *l);

struct table_csv {
    uint64_t *keys, *count, *last_step; /* [n] in (bucket, key) order */
    float *weights;                     /* [n, dim] */
    size_t n, dim;
    bool has_count, has_last_step; /* the file has these columns; else their values are 0 */
    bool ids; /* the first column is id: keys are hashes of texts */
    size_t n_respelt; /* of the n rows, those that repeat another under its normalized id */
};
/* ST_NOINPUT when the file cannot be read, ST_DATA with its line for anything wrong in it:
 * another number of cells, a value that is no finite number, an id that stands twice.
 * Without a rule it is not known how the model will read ids, so one such as 1005.0 gets its vector both as
 * written and normalized. */
enum status table_csv_read(const char *path, const struct id_rule *rule, struct table_csv *out,
                           struct error *err) MUST_USE;
void table_csv_close(struct table_csv *t);

#endif
