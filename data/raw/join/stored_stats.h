/* Statistics of lists (list_stats.h) as checkpoints and bundles keep them: texts, each with a 0.
 *
 *   the number of files
 *   of each file   its path; "BYTES HASH HASH" of the rows that its lists made
 *   names          of the key and of all columns
 *   of each key    the key and its cells
 *
 * A join that has them (join_cfg.kept) opens no file. The files are named so that prepared data has
 * the key that it had in training, and is found again. */
#ifndef MTPS_DATA_RAW_JOIN_STORED_STATS_H
#define MTPS_DATA_RAW_JOIN_STORED_STATS_H

#include "common/base/containers/buffer.h"
#include "data/raw/raw.h"
#include "data/raw/convert/raw_convert.h"

/* Of all settings that say how a join with `items` is counted. */
struct source_hash stored_stats_recipe(const struct join_cfg *join);

/* Add the files to `out`, which is quick once their rows are made; then names and rows, which are
 * counted within `limit` bytes. Bad rows are left out: preparing judges them. */
enum status stored_stats_put_files(const struct join_cfg *join, struct buffer *out,
                                   struct error *err) MUST_USE;
enum status stored_stats_put_rows(const struct join_cfg *join, uint64_t limit,
                                  struct buffer *out, struct error *err) MUST_USE;

/* A reader of join->kept, into which all its texts point. */
struct stored_stats {
    size_t n_files, n_rows, width;
    const char *file, *row; /* the next ones */
    const char *names;
};
/* ST_DATA: the bytes are no table with the join's columns. */
enum status stored_stats_open(const struct join_cfg *join, struct stored_stats *out,
                              struct error *err) MUST_USE;
/* The next of n_files; its path is that of the file with the lists. */
struct raw_converted stored_stats_file(struct stored_stats *k);
/* The next of n_rows: cells[n] of the columns names[n]. */
void stored_stats_row(struct stored_stats *k, const char *const *names, size_t n,
                      struct text *cells);

#endif
