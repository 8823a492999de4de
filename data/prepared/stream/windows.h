/* Gives the prepared rows in their shuffled training order.
 *
 * An epoch is a sequence of all selected rows, made of blocks of 4,096 accepted rows or of parts of them (mixing.h).
 * The next stretch of that sequence supplies the rows of some consecutive steps, and each lane gets an equal part of
 * it. Such a part is a *shuffle window*. It has at most window_rows rows, in whole batches, and is shuffled in memory
 * (shuffle.h).
 *
 * If the batch settings have `sweeps` 0, each lane instead has a contiguous part of the whole sequence,
 * and cuts it into windows. That gives the same order if one window holds the whole epoch. Runs that
 * began with such settings need it to resume in their order.
 *
 * If the batch or the lanes change within an epoch, the learnt rows are removed from its sequence, and
 * the new lanes divide the rest in the same way.
 *
 * A lane holds two windows: the one in use, and the next, which is read meanwhile. If
 * all rows need no more memory than that, they are read once; the batches are the same. */
#ifndef MTPS_DATA_PREPARED_STREAM_WINDOWS_H
#define MTPS_DATA_PREPARED_STREAM_WINDOWS_H

#include "data/prepared/read/builder.h"
#include "data/prepared/stream/stream.h"

struct windows;
/* Opens a source of shuffled training rows, read window by window. The arguments are borrowed. */
enum status windows_open(const struct dataset *d, const struct record *record, const struct stream_spec *spec,
                         struct windows **out, struct error *err) MUST_USE;
void windows_close(struct windows *s);
/* Fills in the rows of one of this worker's lanes, counted from 0, for rows->step. Waits if
 * they have not been read yet. */
enum status windows_rows(struct windows *s, size_t lane, struct batch_rows *rows, struct error *err) MUST_USE;
/* The first step after `step` whose rows come from another shuffle window. */
uint64_t windows_end(const struct windows *s, uint64_t step);
double windows_wait_s(const struct windows *s);

#endif
