/* Measures a pass before it is learnt. Labels are measured on all rows; features on a sample,
 * which is also kept as batches for the model to score. A negative row counts for all those that
 * it stands for (data/feature/negatives.h), and a label with its row weight. */
#ifndef MTPS_WORKER_GUARD_PROFILE_H
#define MTPS_WORKER_GUARD_PROFILE_H

#include "data/prepared/dataset.h"
#include "data/prepared/learnt/passes.h"
#include "worker/guard/baseline.h"
#include "worker/guard/demand.h"
#include "worker/guard/fitness.h"
#include "worker/guard/sample.h"

struct profile;
/* Creates the state for measuring the features and labels of passes. It borrows the schema. */
enum status profile_create(const struct schema *s, struct profile **out, struct error *err) MUST_USE;
void profile_destroy(struct profile *p);

/* A hash of the task's name and definition. */
uint64_t profile_task_subject(const struct task_cfg *t);

/* Measures a pass's labels and features in one read of its rows, and fills the sample of rows on the way. */
enum status profile_measure(struct profile *p, const struct dataset *pass, struct sample *sample,
                            struct error *err) MUST_USE;

/* Gives the measurements of the pass that the guard's rules check, except for the features and tasks that
 * guard.ignore names. They are valid until the next call. `search` tells which of the pass's rows were learnt
 * before.
 *
 * `logits` [sample rows, n_tasks] and `recall` are the model's results on the pass. They are used for a task only if
 * records[task] shows that the model was good at it before this pass. */
enum status profile_read(struct profile *p, const struct pass_search *search, const float *logits,
                         const struct task_record *records, struct point recall, struct readings **out,
                         struct error *err) MUST_USE;

/* Adds the ids of the measured pass to the known ids. */
void profile_remember(struct profile *p);

/* A fixed-size table of the ids that the learnt passes had, by which the guard measures a pass's share of known ids.
 * Checkpoints store it. */
enum { KNOWN_IDS = 1 << 19 };
struct known_ids {
    uint64_t has_passes;
    uint16_t tags[KNOWN_IDS]; /* 16 bits of each id's hash; a new id overwrites the one in its slot */
};
struct known_ids *profile_known_ids(struct profile *p);

/* The functions below describe the pass that was measured last. */

/* The items of the sample's positive rows. It has none without a retrieval task. */
const struct demand *profile_demand(const struct profile *p);
/* Whether two columns seem swapped in this pass: this feature has ids that were learnt for another feature, and that
 * feature has this one's. */
bool profile_is_swapped(const struct profile *p, size_t feature);

#endif
