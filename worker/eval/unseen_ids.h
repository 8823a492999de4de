/* Ids that scoring meets and training never did: when hardly any id of a feature is known,
 * its column is usually written otherwise than in the training files (1005.0 for 1005), and
 * every row scores as if the feature were not there. An id counts as known when its row has
 * left its initial weights. Looks at the first rows of worker 0 alone. */
#ifndef MTPS_WORKER_EVAL_UNSEEN_IDS_H
#define MTPS_WORKER_EVAL_UNSEEN_IDS_H

#include "worker/session/session.h"

enum { UNSEEN_ROWS = 16384 }; /* scored rows that are looked at */

struct unseen;
enum status unseen_create(const struct session *s, struct unseen **out,
                          struct error *err) MUST_USE;
void unseen_destroy(struct unseen *u);

/* A scored batch as the model sees it (batch_view_set), with the rows of its tables. */
void unseen_add(struct unseen *u, const struct batch *b, const float *const *rows);

/* Of an id feature of the schema: ids met (missing ones apart), and how many were known. */
struct unseen_count {
    uint64_t met, known;
};
struct unseen_count unseen_count(const struct unseen *u, size_t feature);

/* One warning for each feature of which less than one id in a hundred is known. `what`
 * names the rows: "data.eval". */
void unseen_warn(const struct unseen *u, const char *what);

#endif
