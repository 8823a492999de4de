/* Makes passes out of raw files: their prepared rows (pass_file.h), and the record for the
 * journal from which the same rows can be made again. It holds the side tables.
 *
 * Rows are added to the *open* pass, which is then finished. One thread at a time. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_PASS_MAKER_H
#define MTPS_DATA_PREPARED_FOLLOW_PASS_MAKER_H

#include <stdatomic.h>

#include "data/feature/schema.h"
#include "data/prepared/follow/joins/joiner.h"

/* What a pass maker works with. Everything that this points to is borrowed. */
struct pass_maker_spec {
    const struct settings *settings;
    const struct raw_columns *columns; /* the log's columns; NULL: those of the first file */
    size_t threads;
    const _Atomic bool *cancelled; /* once it is set, calls give ST_STOPPED */
    struct joiner *joiner;
    bool has_readers; /* other workers will read each new pass's file of prepared rows */
};

struct pass_maker;
enum status pass_maker_create(const struct pass_maker_spec *spec, struct pass_maker **out, struct error *err) MUST_USE;
void pass_maker_destroy(struct pass_maker *m);
/* Returns the schema of the passes, or NULL while the columns are not known. */
const struct schema *pass_maker_schema(const struct pass_maker *m);

/* Whether the parsers have been set up, which needs one file with the columns that the configuration reads. */
bool pass_maker_can_parse(const struct pass_maker *m);
/* Whether the last file from which the log's columns were to be taken has none of the features' columns, and so
 * probably does not belong to the log. */
bool pass_maker_met_foreign_file(const struct pass_maker *m);

/* Returns ST_USAGE if the file lacks a column that these settings read. */
enum status pass_maker_check_columns(const struct settings *s, const char *path, struct error *err) MUST_USE;

/* Adds up to `most` rows of the file, from f->next on and not counting bad rows, to the pass being made. Moves
 * f->next past them. After a failure the pass and f are as before. */
enum status pass_maker_add(struct pass_maker *m, struct log_file *f, uint64_t most, struct error *err) MUST_USE;

/* Says that the delivery of the last file has no more rows. */
enum status pass_maker_end_delivery(struct pass_maker *m, struct error *err) MUST_USE;

struct open_pass {
    uint64_t accepted, selected; /* rows before and after `where` */
};
struct open_pass pass_maker_open_pass(const struct pass_maker *m);
/* Whether the pass being made has the labels that a new task's statistics need: at least one label, both classes for
 * a binary task, and one above 0 if no output can predict 0. */
bool pass_maker_has_labels(struct pass_maker *m, size_t task);

/* Writes the collected rows as pass number `pass`, and begins an empty pass. *record gets the pass's journal record,
 * to which the caller must add the guard's verdict and the pass's index in its delivery; free it with mem_free().
 * *bytes gets the contents of the written file; free them with buffer_close(). If writing fails, the collected rows
 * are kept. */
enum status pass_maker_finish(struct pass_maker *m, uint64_t pass, struct journal_record **record, struct buffer *bytes,
                              struct error *err) MUST_USE;

/* Makes sure that the run has the prepared file of a pass in the journal. The file is kept if it fits the schema,
 * else copied from the run directory `replayed_run` (or NULL), else made from the raw files. ST_NOINPUT if these
 * have changed. No rows of a new pass may have been added. */
enum status pass_maker_restore(struct pass_maker *m, const struct pass_record *record, const char *replayed_run,
                               struct error *err) MUST_USE;

#endif
