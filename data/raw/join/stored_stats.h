/* *List statistics* are a side table that is computed from lists, such as each item's click rate in lists of shown
 * items (list_stats.h). Checkpoints and bundles store them as a sequence of zero-terminated strings:
 *
 *   the number of files
 *   for each file   its path; "BYTES HASH HASH" of its rows, expanded to one per list item
 *   the names       of the key and of all columns
 *   for each key    the key and its cells
 *
 * A join that has them (join_cfg.kept) opens no file. The files are recorded so that
 * prepared data gets the same cache key as in training, and is reused. */
#ifndef MTPS_DATA_RAW_JOIN_STORED_STATS_H
#define MTPS_DATA_RAW_JOIN_STORED_STATS_H

#include "common/base/containers/buffer.h"
#include "data/raw/raw.h"
#include "data/raw/convert/raw_convert.h"

/* Hashes all settings that affect the statistics of a join with `items`. */
struct source_hash stored_stats_recipe(const struct join_cfg *join);

/* Append the two parts of the stored list statistics: their files, and their rows. stored_stats_put_files() is quick
 * once the files are converted. stored_stats_put_rows() computes the table within `limit` bytes and appends its
 * names and rows. Bad rows are skipped here, because preparing the data reports them. */
enum status stored_stats_put_files(const struct join_cfg *join, struct buffer *out, struct error *err) MUST_USE;
enum status stored_stats_put_rows(const struct join_cfg *join, uint64_t limit, struct buffer *out,
                                  struct error *err) MUST_USE;

/* A reader of the list statistics that a model has stored, in join->kept. All texts that it returns point into those
 * bytes. */
struct stored_stats {
    size_t n_files, n_rows, width;
    const char *file, *row; /* where the next file's entry and the next row begin in the stored bytes */
    const char *names;
};
/* Opens a reader of a model's stored list statistics, join->kept. ST_DATA if the bytes are not a table with the
 * join's columns. */
enum status stored_stats_open(const struct join_cfg *join, struct stored_stats *out, struct error *err) MUST_USE;
/* Returns the next of the n_files files from which the statistics were computed: its original path, and the size and
 * hash of its exploded rows. */
struct raw_converted stored_stats_file(struct stored_stats *k);
/* Reads the next row of the stored table, which has k->n_rows. cells[i] gets its value in the column names[i]. */
void stored_stats_row(struct stored_stats *k, const char *const *names, size_t n, struct text *cells);

#endif
