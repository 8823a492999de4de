/* Measures a pass before it is learnt. Labels and the sketch cover all rows; features are
 * measured on a sample, which is also kept as batches for the model to score. */
#ifndef MTPS_WORKER_GUARD_PROFILE_H
#define MTPS_WORKER_GUARD_PROFILE_H

#include "data/prepared/dataset.h"
#include "worker/guard/fitness.h"
#include "worker/guard/baseline.h"
#include "worker/guard/sample.h"
#include "worker/guard/seen.h"

struct profile;
/* The schema is borrowed. */
enum status profile_create(const struct schema *s, struct profile **out,
                           struct error *err) MUST_USE;
void profile_destroy(struct profile *p);

/* A hash of the task's name and definition. */
uint64_t profile_task_subject(const struct profile *p, size_t task);

/* Reads the pass once, and fills the sample on the way. */
enum status profile_measure(struct profile *p, const struct dataset *pass,
                            struct sample *sample, struct error *err) MUST_USE;
const struct row_sketch *profile_sketch(const struct profile *p);

/* Gives the readings of the measured pass, except those of guard.ignore. They are valid until
 * the next call. scores is [n_tasks]. */
enum status profile_read(struct profile *p, const struct seen *seen,
                         struct overlap overlap, const struct task_scores *scores,
                         const struct readings **out, struct error *err) MUST_USE;

/* Adds the rows and ids of the measured pass. */
void profile_remember(const struct profile *p, uint64_t pass, struct seen *seen);

#endif
