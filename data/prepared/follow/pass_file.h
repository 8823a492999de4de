/* The file with the prepared rows of one pass, such as RUN_DIR/passes/000000000012.segment. The leader writes it
 * before it records the pass in the journal, and every worker reads it as a data set. It is kept until no checkpoint
 * needs it, so the raw files may be deleted.
 *
 * It has the format of a cache segment (data/prepared/cache/segment.h), and holds the rows that `where` selects.
 * Before the segment's parse report, it stores the guard's statistics (census.h), a hash of the parsing rules, and
 * the raw columns that are kept. With a retrieval task, the rows that `where` rejects are stored before those,
 * because their items also count as seen by their users. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_PASS_FILE_H
#define MTPS_DATA_PREPARED_FOLLOW_PASS_FILE_H

#include <limits.h>

#include "data/prepared/cache/segment.h"
#include "data/prepared/dataset.h"
#include "data/prepared/learnt/census.h"
#include "data/prepared/read/store.h"

void pass_file_path(const char *run_dir, uint64_t pass, char out[PATH_MAX]);

struct pass_contents {
    const struct layout *layout;
    struct text kept;               /* the raw columns kept with the rows, as layout_choose_kept() packs them */
    struct segment_writer *segment; /* the pass's rows, in memory; see pass_file_add() */
    const struct census_taker *census;
    /* The statistics of parsing the pass. Its counts of values must cover only the rows that `where` selects. Its
     * other counts cover all parsed rows, and pass_file_write() changes them to fit the selected ones. */
    struct parse_report *report;
    bool is_read_soon;    /* false: the file need not stay in the page cache */
    struct text left_out; /* the rows that are not trained on, packed by slice_pack(), for the seen items */
};
/* Adds a page of rows to the in-memory segment of a pass. `expected` estimates the segment's final size in bytes. */
enum status pass_file_add(struct segment_writer *segment, const struct page *page, size_t expected,
                          struct error *err) MUST_USE;
/* Finishes the pass's segment of rows, and returns once its file is on the disk. To try again, first call
 * segment_writer_truncate() with the number of its pages. */
enum status pass_file_write(const char *path, const struct pass_contents *c, struct error *err) MUST_USE;

/* Tells whether the file is undamaged and was prepared with this schema. */
bool pass_file_is_usable(const char *path, const struct schema *schema);

/* Collective. Opens the file of a pass as a data set. Of the spec, only the schema, the team and the threads are
 * used. Training on it begins at first_step, which also seeds the order of its rows. A caller that has the file's
 * bytes can lend them for the life of the data set; with bytes.s NULL they are read. */
enum status pass_file_open(const char *path, struct text bytes, const struct dataset_spec *spec, uint64_t first_step,
                           struct dataset **out, struct error *err) MUST_USE;
/* Makes training on the pass take the memory for its rows from `spares`, and leave it there for the next pass. */
void pass_file_use_spares(struct dataset *pass, struct store_spares *spares);
/* Gives the census of an open pass, the statistics by which the guard judges it. It borrows from `memory`. */
enum status pass_file_census(const struct dataset *pass, struct buffer *memory, struct census *out,
                             struct error *err) MUST_USE;

#endif
