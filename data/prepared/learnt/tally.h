/* Reads all rows of the training data, and adds up their sums (slots.h) by place.
 *
 * With n recorded slots of time, a row's *place* is 2i + 1 within slot i, 2i in the gap before it, and
 * 2n after the last. Without a time, it is 2n + 1 + the row's file. Gaps are divided by the finest grid
 * that gives few enough entries. The places of chunks follow those of the files, and only say which rows
 * are skipped. The result does not depend on who has read a row. */
#ifndef MTPS_DATA_PREPARED_LEARNT_TALLY_H
#define MTPS_DATA_PREPARED_LEARNT_TALLY_H

#include "data/prepared/dataset.h"
#include "data/prepared/learnt/slots.h"

/* The kind of a row, as flags. */
enum {
    TALLY_OFFERED = 1,  /* `where` selects the row */
    TALLY_SELECTED = 2, /* the row is offered, and is no validation row */
    TALLY_LISTED = 4,   /* by the list of learnt files, a run has trained on the row */
    TALLY_BY_CHUNK = 8  /* only in `skipped`: the place of the row's chunk has the answer */
};

struct tally_entry {
    uint64_t place, kind;
    double first, last; /* times; in a chunk, the number of the row at which the entry begins */
    uint64_t anchor;    /* the content hash that starts a chunk at this entry's first row, or 0 */
    uint64_t n_all;
    uint64_t n_rows; /* the entry's rows, without the negative ones that training drops */
    uint64_t sums[]; /* the lists of sums that slots.h describes */
};

/* The sums of the training data's rows, by place. The caller sets the first members, which are borrowed, and zeroes
 * the others. */
struct tally {
    const struct learnt_slots *record; /* what the model has learnt, with the data set's tasks */
    const uint64_t *listed;            /* NULL, or a bit for each accepted row: whether it is TALLY_LISTED */
    /* NULL, or a flag for each file. The rows of files without the flag are selected exactly if they are listed. */
    const bool *whole_files;
    uint64_t ignored_tasks; /* a learnt_task_bit() for each task that counts as unlabelled */
    /* For the verdict: the tasks that are frozen at the first step, and for the whole first epoch. */
    uint64_t frozen_at_first, frozen_throughout;
    bool lacks_learnt_files; /* some learnt files are unchanged, and stay unread */

    uint64_t chunk_level; /* from tally_chunk_level() */

    struct buffer entries; /* tally_entry records, sorted by place and then by time */
    unsigned level;        /* of the grid of time (slots_cell()) */
    /* NULL, or by segment: the places of its rows, if this worker has read it and all are offered. */
    struct buffer *places;
    size_t n_segments;
    struct buffer chunks; /* the numbers of the chunks' first rows, ascending */
};
void tally_release(struct tally *t);

/* Gives a record that has none the features that identify a row. Later runs keep them, because the choice depends on
 * the columns of the first file, which may be deleted or stay unread. */
void tally_choose_features(const struct schema *s, struct learnt_slots *record);
/* Whether the record's sums cover a feature that the schema does not have. */
bool tally_lacks_feature(const struct schema *s, const struct learnt_slots *record);

/* The level at which the data set's rows are cut into chunks, or 0 if they are not. */
uint64_t tally_chunk_level(const struct dataset *d, const struct learnt_slots *record);

/* Collective. Reads all rows, and fills in the tally. The data set leaves out no learnt rows yet. Close the tally
 * also after a failure. */
enum status tally_take(const struct dataset *d, struct tally *t, struct error *err) MUST_USE;
size_t tally_count(const struct tally *t);
struct tally_entry *tally_at(const struct tally *t, size_t i);
/* Returns the cell of the grid of time that has an entry. The entries of one slot have the same place and the same
 * cell. */
double tally_cell(const struct tally *t, const struct tally_entry *e);

static inline size_t tally_place_of_file(const struct tally *t, size_t file)
{
    return 2 * slots_count(t->record, &t->record->timed) + 1 + file;
}

/* The index of the chunk that has an accepted row. */
size_t tally_chunk_of(const struct tally *t, uint64_t row);

/* Collective. Makes the data set leave out the rows that have a flag of skipped[their place]. */
enum status tally_skip(struct dataset *d, const struct tally *t, const uint8_t *skipped, struct error *err) MUST_USE;
/* Gives a bit for each accepted row (mem_free, also after a failure), which is set for the selected rows that have a
 * flag of skipped[their place]. Collective, and not with one_pass. */
enum status tally_mark(const struct dataset *d, const struct tally *t, const uint8_t *skipped, uint64_t **bits,
                       struct error *err) MUST_USE;

#endif
