/* Builds the batches of several steps in one run of the threads.
 *
 * A batch does not depend on the model, so it can be built early. With as many batches as
 * threads, each thread builds a whole one. The work is then even whatever the features are,
 * and one barrier serves many steps. With fewer batches, threads share one by its parts
 * (builder.h), which are divided by their estimated cost. */
#ifndef MTPS_DATA_PREPARED_STREAM_AHEAD_H
#define MTPS_DATA_PREPARED_STREAM_AHEAD_H

#include "data/prepared/read/builder.h"
#include "data/prepared/stream/stream.h"

/* For how many steps the threads build batches at a time: the fewest whose batches divide evenly among them. */
size_t ahead_steps(size_t n_lanes, size_t n_threads);

struct ahead;
/* Creates a builder of the batches of up to most_steps steps at a time. The arguments are borrowed. */
enum status ahead_create(const struct record *record, const struct stream_spec *spec, size_t most_steps,
                         struct ahead **out, struct error *err) MUST_USE;
void ahead_destroy(struct ahead *a);

/* Fills in the rows of one of this worker's lanes, counted from 0, for rows->step. */
typedef enum status ahead_rows(void *arg, size_t lane, struct batch_rows *rows, struct error *err);
/* Builds the batches of the step, and of some later ones before `end`. The rows of all these steps must be in memory
 * at the same time. The batches of the stream_spec.n_slots - 1 steps before it stay valid. */
enum status ahead_build(struct ahead *a, uint64_t step, uint64_t end, ahead_rows *rows, void *arg,
                        struct error *err) MUST_USE;
/* Whether the last ahead_build() has built this step. */
bool ahead_has(const struct ahead *a, uint64_t step);
const struct batch *ahead_batch(const struct ahead *a, uint64_t step, size_t lane);

#endif
