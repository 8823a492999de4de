/* Supplies training batches from rows that come in passes (data/prepared/pass/feed.h). Each pass goes through three
 * stages, and the stages of consecutive passes overlap:
 *
 *   read    each worker reads or parses its parts of a pass     threads in the background
 *   deal    the workers send each other the rows                the caller, in mid-pass
 *   take    a worker transforms and orders its lanes' rows      threads in the background
 *
 * A single worker with data.one_pass has no rows to send. It transforms the rows as it parses
 * them, and prepares the whole next pass in the background.
 *
 * Only the caller's thread may communicate with other workers, so all workers exchange
 * their rows at the same step. The functions correspond to those of stream.h. */
#ifndef MTPS_DATA_PREPARED_STREAM_PASSES_H
#define MTPS_DATA_PREPARED_STREAM_PASSES_H

#include "data/prepared/read/builder.h"
#include "data/prepared/stream/stream.h"

struct passes;
/* Opens a source of training rows that come in passes. The arguments are borrowed. */
enum status passes_open(const struct dataset *d, const struct record *record, const struct stream_spec *spec,
                        struct passes **out, struct error *err) MUST_USE;
void passes_close(struct passes *p);
enum status passes_reach(struct passes *p, uint64_t step, bool *ended, struct error *err) MUST_USE;
/* Fills in the rows of one of this worker's lanes, counted from 0, for rows->step. */
void passes_rows(const struct passes *p, size_t lane, struct batch_rows *rows);
/* The step after the current pass. passes_rows() has the rows of all steps before it. */
uint64_t passes_end(const struct passes *p);
void passes_position(const struct passes *p, uint64_t step, struct pass_position *out);
double passes_wait_s(const struct passes *p);

#endif
