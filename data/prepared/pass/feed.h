/* Reads training rows in *passes*, stretches of rows that are loaded and trained on one after another. A *feed* is a
 * reader of passes. Each worker reads some *parts* of a pass, which need not be the rows that this worker will train
 * on. */
#ifndef MTPS_DATA_PREPARED_PASS_FEED_H
#define MTPS_DATA_PREPARED_PASS_FEED_H

#include <stdatomic.h>

#include "common/base/step_shapes.h"
#include "data/prepared/dataset.h"
#include "data/prepared/pass/position.h"
#include "data/prepared/rows/overrides.h"

/* Consecutive rows of a pass. */
struct pass_part {
    uint64_t position;     /* the position of the part's first row in the pass */
    struct buffer slices;  /* the rows, as slice_pack() appends them */
    struct buffer records; /* if feed.store is set: pointers to the rows in that store; `slices` is then unused */
};

/* Appends some rows of a page to `out`, together with a copy of the whole page. If `writer` is given and the rows
 * are at most half of the page, they are copied to a smaller page instead. The writer must be empty. */
void slice_pack(const struct page_slice *s, struct page_writer *writer, struct buffer *out);
/* Reads what slice_pack() has appended. *out gets the rows without their page, and that page's bytes are returned. */
struct text slice_unpack(struct unpacker *u, struct page_slice *out);

struct pass {
    struct pass_position start;
    uint64_t n_rows, n_steps;
    bool is_last;
    /* The parts of the pass that this worker has read. The caller may swap their buffers for others. */
    struct pass_part *parts;
    size_t n_parts;
};

struct feed {
    /* Reads this worker's parts of the next pass. It runs on a thread of its own, and may
     * return early once `cancelled` is set. */
    enum status (*read)(struct feed *f, struct error *err);
    /* Collective. Fills in the description of the pass, such as its numbers of rows and steps, after every worker
     * has read its part. out->parts are valid until the next read(). */
    enum status (*finish)(struct feed *f, struct pass *out, struct error *err);
    void (*close)(struct feed *f);
    _Atomic bool cancelled;
    /* If this is set, the next read() with data.one_pass writes its rows straight into this in-memory store of
     * training examples (store_make_records()), on one_pass_threads() threads. Otherwise the rows are packed into
     * pages first, which is needed only to send them to other workers. */
    struct store *store;
};

struct feed_spec {
    const struct dataset *d;
    uint64_t seed;
    struct step_shapes shapes; /* the run's batch settings by step; a pass uses those of its first step */
    bool is_quiet;             /* bad rows are not reported, since another reader of the same rows does that */
    bool has_all;              /* with data.one_pass: give all rows, without `where` or any split */
};

/* Returns the batch settings for all steps of a run whose batch size and lanes have never changed. */
struct step_shapes feed_shapes(const struct dataset *d, size_t batch_size, size_t n_lanes);

/* Opens a reader that gives the prepared rows in the order of the files, epoch after epoch. Each pass has
 * data.shuffle_window rows, in whole batches. The first begins with this step. */
enum status feed_in_order(const struct feed_spec *spec, uint64_t step, struct feed **out, struct error *err) MUST_USE;

/* Opens a reader for data.one_pass, which parses the data set's files once, from a position on. */
enum status feed_one_pass(const struct feed_spec *spec, const struct pass_position *from, struct feed **out,
                          struct error *err) MUST_USE;

size_t one_pass_threads(const struct dataset *d);

/* Collective. Computes the counters of all rows into d->counted, before any is parsed. Counters depend on the order
 * of time, whereas data.one_pass shuffles the ranges. */
enum status one_pass_count(struct dataset *d, struct error *err) MUST_USE;
/* Returns the worker that parses a range of a file with data.one_pass. It is the worker that has computed the
 * counters of those rows. Without counters, the workers take turns. */
size_t one_pass_worker(const struct dataset *d, size_t range, uint64_t turn);

/* The number that data.one_pass gives to a row of a file's range, not counting bad rows. Random choices for a row,
 * such as the validation split and dropout, depend on it. */
static inline uint64_t one_pass_row_number(uint64_t range, uint64_t row)
{
    return (range << ROW_BITS_IN_RANGE) + row;
}

#endif
