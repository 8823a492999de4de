/* Warns when scoring meets ids that training never saw. If hardly any id of a feature is
 * known, they are new, or formatted differently than in the training files (1005.0
 * for 1005), and every example is scored as if the feature were missing. An id counts as
 * known when its embedding differs from its initial value. Only the first examples of
 * worker 0 are checked. */
#ifndef MTPS_WORKER_EVAL_UNSEEN_IDS_H
#define MTPS_WORKER_EVAL_UNSEEN_IDS_H

#include "worker/session/session.h"

enum { UNSEEN_ROWS = 16384 }; /* examples that are checked */

struct unseen;
enum status unseen_create(const struct session *s, struct unseen **out, struct error *err) MUST_USE;
void unseen_destroy(struct unseen *u);

/* Counts the ids of a batch as the model sees it (batch_view_set). rows[table] are its
 * pulled embedding rows. */
void unseen_add(struct unseen *u, const struct batch *b, const float *const *rows);

/* How many ids a feature has had in the scored rows, not counting missing values, and how many of them training has
 * seen. Both stay 0 for a feature whose trained embeddings cannot be told from initial ones. */
struct unseen_count {
    uint64_t total, known;
};
struct unseen_count unseen_of(const struct unseen *u, size_t feature);

/* Logs a warning for each feature with fewer than 1 % known ids. `what` names the data,
 * such as "data.eval". */
void unseen_warn(const struct unseen *u, const char *what);

#endif
