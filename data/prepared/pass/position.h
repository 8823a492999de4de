/* How far data.one_pass has come. Checkpoints store this as an array of 64-bit integers, so
 * its layout is part of their format. A zeroed position is the start. */
#ifndef MTPS_DATA_PREPARED_PASS_POSITION_H
#define MTPS_DATA_PREPARED_PASS_POSITION_H

#include <stdint.h>

enum { PASS_MOST_OPEN = 64 };

/* How far data.one_pass has read its source. The source's files are divided into ranges of bytes, and a range is
 * named here by its *turn*: its index in the order in which they are read. */
struct pass_position {
    uint64_t rows; /* the rows trained on so far */
    /* The bytes, rows and selected rows of the data sample that data.one_pass reads at its start, from which it
     * estimates how much to read for each pass. They are stored so that a later release, which may sample
     * differently, cuts the same passes on a resume. */
    uint64_t sample_bytes, sample_rows, sample_selected;
    /* The members from here on describe the start of the pass that is being trained on. */
    uint64_t pass, first_step, rows_before;
    uint64_t n_good, n_bad; /* rows that were parsed before this pass */
    uint64_t next;          /* the first range that has not been begun */
    uint64_t n_open;
    struct open_range {
        uint64_t turn, rows; /* an unfinished range's index in the reading order, and the rows read from it */
    } open[PASS_MOST_OPEN];
};

#endif
