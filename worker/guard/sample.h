/* Up to SAMPLE_ROWS rows from all over a pass, as batches. The pass is divided into equal
 * stretches, and one row of each is chosen by a hash, so any worker can tell from a row's
 * number whether it is in the sample. The batches lack the extreme labels that training leaves
 * out, because one of them would decide a correlation or a loss. */
#ifndef MTPS_WORKER_GUARD_SAMPLE_H
#define MTPS_WORKER_GUARD_SAMPLE_H

#include "common/base/hash.h"
#include "data/feature/batch.h"
#include "data/feature/fit.h"
#include "data/prepared/rows/page.h"

enum { SAMPLE_BATCH = 1024, SAMPLE_BATCHES = 2, SAMPLE_ROWS = SAMPLE_BATCHES * SAMPLE_BATCH };

/* Returns log2 of the sampling interval for a pass of so many rows: one of every 2^shift rows is sampled, and row r
 * has the index r >> shift in the sample. */
static inline unsigned sample_shift(uint64_t pass_rows)
{
    unsigned shift = 0;
    while ((uint64_t)SAMPLE_ROWS << shift < pass_rows) shift++;
    return shift;
}

static inline bool sample_has(unsigned shift, uint64_t row)
{
    return !((hash_mix(row >> shift) ^ row) & ((UINT64_C(1) << shift) - 1));
}

struct sample;
/* Creates an empty sample, which borrows the arguments. */
enum status sample_create(const struct schema *s, const struct fit *fit, struct sample **out,
                          struct error *err) MUST_USE;
void sample_destroy(struct sample *s);

/* Call sample_begin(), sample_add() for the chosen rows in their order, and sample_end(). */
enum status sample_begin(struct sample *s, uint64_t pass_rows, struct error *err) MUST_USE;
enum status sample_add(struct sample *s, const struct page_slice *rows, struct error *err) MUST_USE;
enum status sample_end(struct sample *s, struct error *err) MUST_USE;

size_t sample_rows(const struct sample *s);
/* Returns the sample's batches, of which all but the last have SAMPLE_BATCH rows. They are valid until the next
 * sample. */
const struct batch *const *sample_batches(const struct sample *s, size_t *n);

#endif
