/* Writes the file of `mtps predict`, wherever its scores come from. It has a line for
 * every row, in input order: the kept columns' text, and either one column for each task and named
 * score, or one vector for each task.
 *
 * This driver decides all that the file looks like, and when it appears. A source
 * (from_checkpoint.h, from_bundle.h) only gives it rows. Nothing is written before the source's
 * first score_file_write(), so a run that fails early prints nothing that looks like a result. */
#ifndef MTPS_CLI_PREDICT_SCORE_FILE_H
#define MTPS_CLI_PREDICT_SCORE_FILE_H

#include "common/base/mem.h"
#include "common/base/team.h"
#include "common/config/settings.h"
#include "data/writer/row_form.h"
#include "model/model.h"

struct score_file_spec {
    const struct settings *settings;
    struct row_form form;
    const char *const *keep;
    size_t n_keep;
    const enum model_side *vectors; /* the tower whose vectors are written in place of scores, or NULL */
    bool every_row;                 /* rows that cannot be scored have a line, too */
};

/* Gives ST_USAGE if a column is kept twice. */
enum status score_file_check_kept(const struct score_file_spec *spec, struct error *err) MUST_USE;

struct score_file;

struct score_source {
    const struct model *model;
    const struct team *team; /* the processes that share the rows; NULL: this one alone */
    /* Passes all rows to the file, with the score_lines functions. All processes of `team` return the same status. */
    enum status (*give_rows)(void *arg, struct score_file *file, struct error *err);
    void *arg;
    size_t n_threads; /* the threads that give rows at the same time; at least 1 */
};

/* Writes the whole file of scores. Collective over source->team, whose leader writes. After a failure, an earlier
 * file of this name is left as it was. */
enum status score_file_make(const struct score_file_spec *spec, const struct score_source *source,
                            struct error *err) MUST_USE;

/* ---- for sources ---- */

/* The number of floats that a row has. */
size_t score_file_width(const struct score_file *f);
/* One thread's buffer of output rows, which the next score_file_write() writes to the file. */
struct score_lines;
struct score_lines *score_file_lines(struct score_file *f, size_t thread);
/* To append a row, call score_lines_put_kept() with the text of each column of --keep, and then
 * score_lines_put_values() with its values[width]. `values` is NULL for a row that cannot be scored. */
void score_lines_put_kept(struct score_lines *l, struct text text);
void score_lines_put_values(struct score_lines *l, const float *values);
/* Ends a block of rows, which is compressed by itself. A source ends its blocks at rows that do not depend on the
 * number of processes or threads, so that the file's bytes do not either. */
void score_lines_end_block(struct score_lines *l);
/* Writes to the file all blocks of rows that score_lines_end_block() has completed, ordered by process and then by
 * thread. Collective. `mine` is this process's status so far: if any process passes a failure, all return it, and
 * nothing is written. An error in writing is returned only by the next call, or by score_file_make(). */
enum status score_file_write(struct score_file *f, enum status mine, struct error *err) MUST_USE;

#endif
