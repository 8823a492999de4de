/* A *tally* reads all rows of the training data, and adds up their checksums (slots.h) by time span or file, so that
 * a hot start can compare them with the learnt rows.
 *
 * A row's *place* is the number of the time span or file under which it is added. If earlier runs have recorded n
 * time spans, it is 2i + 1 within span i, 2i in the gap before that span, and 2n after the last. For a row without a
 * time, it is 2n + 1 + the index of its file. Rows in gaps are divided further, by the finest grid of time that
 * gives few enough entries. Chunks of files have places after those of the files, but only for saying which rows are
 * skipped. The result does not depend on which worker or thread has read a row. */
#ifndef MTPS_DATA_PREPARED_LEARNT_TALLY_H
#define MTPS_DATA_PREPARED_LEARNT_TALLY_H

#include "data/prepared/dataset.h"
#include "data/prepared/learnt/slots.h"

/* Flags that say to which subsets of the data a row belongs. Checksums are added up separately for each combination. */
enum {
    TALLY_OFFERED = 1,  /* `where` selects the row */
    TALLY_SELECTED = 2, /* `where` selects the row, and it is no validation row */
    TALLY_LISTED = 4,   /* the list of learnt files says that an earlier run has trained on the row */
    TALLY_BY_CHUNK = 8  /* for a file: the rows to skip are given for each of its chunks instead */
};

struct tally_entry {
    uint64_t place, kind;
    double first, last; /* the rows' first and last time; in a chunk of a file, the first row's number */
    uint64_t anchor;    /* if the first row begins a chunk of a file (slots.h), the hash that cut there; or 0 */
    uint64_t n_all;
    uint64_t n_rows; /* the rows summed here, without the negative ones that training drops */
    uint64_t sums[]; /* the rows' checksums and counts (enum slot_list) */
};

/* The checksums and counts of today's training data, by time span or file, for comparing it with the learnt rows.
 * The caller sets the first members, which are borrowed, and zeroes the others. */
struct tally {
    const struct learnt_slots *record; /* the checksums of the learnt rows, arranged for the data set's tasks */
    const uint64_t *listed; /* NULL, or a bit for each parsed row: set if a file's record lists it as learnt */
    /* NULL, unless the checksums of an earlier run are being recomputed. It then has a flag for each file, which is
     * set if that run read the whole file with today's filters. In the other files, the filters are not applied, and
     * the rows in `listed` count as that run's training rows. */
    const bool *whole_files;
    uint64_t ignored_tasks; /* a learnt_task_bit() for each task whose labels are left out of the checksums */
    /* Two sets of tasks, as bits, for learnt_verdict_make(): those that are frozen at the run's first step, and
     * those that stay frozen for its whole first epoch. */
    uint64_t frozen_at_first, frozen_throughout;
    bool lacks_learnt_files; /* the run leaves out some files because they are learnt and unchanged */

    uint64_t chunk_level; /* files without times are cut into chunks of about 2^chunk_level rows; 0: not cut */

    struct buffer entries; /* struct tally_entry, sorted by `place` and then by time */
    unsigned level;        /* the coarseness of the time grid that cuts new rows into spans (slots_cell()) */
    /* NULL, or a list for each cached segment of rows: the numbers of the time spans or files that its rows lie in,
     * as the top of this file defines them. A list is filled only if this worker has read the segment, and all its
     * rows pass `where`. */
    struct buffer *places;
    size_t n_segments;
    struct buffer chunks; /* the first row's number of each chunk of the files without times, ascending */
};
void tally_release(struct tally *t);

/* Chooses the features that the rows' checksums cover, unless the record of learnt rows names some already. Later
 * runs must not choose again: the choice depends on the columns of the first file, and another file may be first by
 * then. */
void tally_choose_features(const struct schema *s, struct learnt_slots *record);
/* Whether the checksums of the learnt rows cover a feature that the schema does not have. */
bool tally_lacks_feature(const struct schema *s, const struct learnt_slots *record);

/* Returns the log2 of the mean number of rows in the chunks into which files without times are cut (slots.h), or 0
 * if they are not cut. */
uint64_t tally_chunk_level(const struct dataset *d, const struct learnt_slots *record);

/* Collective. Reads all rows, and adds up their checksums and counts in `t`. The data set leaves out no learnt rows
 * yet. Close `t` also after a failure. */
enum status tally_take(const struct dataset *d, struct tally *t, struct error *err) MUST_USE;
size_t tally_count(const struct tally *t);
struct tally_entry *tally_at(const struct tally *t, size_t i);
/* New rows are cut into time spans by a regular grid (slots_cell()). Returns the number of the grid interval in
 * which the entry's rows lie. Entries that agree in this and in `place` are recorded as one time span. */
double tally_cell(const struct tally *t, const struct tally_entry *e);

static inline size_t tally_place_of_file(const struct tally *t, size_t file)
{
    return 2 * slots_count(t->record, &t->record->timed) + 1 + file;
}

/* Returns the index of the chunk (slots.h) that has this row of a file without times. */
size_t tally_chunk_of(const struct tally *t, uint64_t row);

/* Collective. Makes the data set leave out the rows that a hot start skips. `skipped` has an element for each time
 * span, file and chunk, numbered as at the top of this file. Its TALLY_ flags say which rows to leave out there. */
enum status tally_skip(struct dataset *d, const struct tally *t, const uint8_t *skipped, struct error *err) MUST_USE;
/* Collective, and not with data.one_pass. Gives a bitmap of the parsed rows, in which those are set that the data
 * set selects and that tally_skip() would leave out with `skipped`. Free it with mem_free(), also after a failure. */
enum status tally_mark(const struct dataset *d, const struct tally *t, const uint8_t *skipped, uint64_t **bits,
                       struct error *err) MUST_USE;

#endif
