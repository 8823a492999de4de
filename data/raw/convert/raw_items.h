/* Explodes a list column (`items` of a source): each item becomes a row. The row has
 * the other columns of the original and, for further lists, whether the item is in
 * them.
 *
 *   user,seen,liked          user,item,is_liked
 *   7,a b c,b           ->   7,a,0
 *                            7,b,1
 *                            7,c,0
 *
 * The list columns themselves are dropped. The output is RFC 4180 CSV with a header
 * line. */
#ifndef MTPS_DATA_RAW_CONVERT_RAW_ITEMS_H
#define MTPS_DATA_RAW_CONVERT_RAW_ITEMS_H

#include "common/config/settings.h"
#include "data/raw/convert/raw_command.h"
#include "data/raw/io/source_hash.h"

/* Returns the settings that read the exploded rows. `rows`, the original source, is borrowed. */
struct source_cfg raw_items_source(const struct source_cfg *rows);
/* Hashes the settings that the exploded rows depend on: the file's format and `items`. */
void raw_items_hash(struct source_hash *h, const struct source_cfg *rows);

/* Sends the exploded rows of one file to sink. ST_DATA if the file has a bad row. */
enum status raw_items_write(const struct source_cfg *rows, const char *file, raw_sink *sink, void *arg,
                            struct error *err) MUST_USE;
/* The line of the file (in Parquet, the row) that gave this line of the output, or 0 if the file is
 * gone. It reads the file up to there, so it is only for messages. */
uint64_t raw_items_origin(const struct source_cfg *rows, const char *file, uint64_t line);

#endif
