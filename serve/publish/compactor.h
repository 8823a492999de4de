/* The chain of parts that holds a model's embedding rows, newest first, and the threads that
 * keep it short.
 *
 * The newest parts are merged when there are at least four, and the oldest of them is no
 * larger than the others together. A row is therefore rewritten about log(model / delta)
 * times, the chain has about as many parts, and it takes at most about twice the space of
 * the model. The merge that reaches the oldest part yields a full copy of the model.
 *
 * A merged part gives the same scores as its inputs. It replaces them from the next version
 * on, so no version ever changes. One thread at a time calls these functions. */
#ifndef MTPS_SERVE_PUBLISH_COMPACTOR_H
#define MTPS_SERVE_PUBLISH_COMPACTOR_H

#include "common/base/background.h"
#include "serve/publish/row_merge.h"

enum { COMPACTOR_THREADS = 3 }; /* so that a long merge does not hold up short ones */

struct compaction {
    struct background thread;
    atomic_bool cancel, done;
    size_t above; /* newer parts than its inputs */
    struct stored_part inputs[PARTS_MAX_OF_ROWS], output;
    struct row_merge merge;
    char temp[PATH_MAX];
    enum status status;
    struct error err;
};

struct compactor { /* zeroed, with the folder set */
    const struct version_folder *folder;
    struct row_shape shape; /* may change only while the chain is empty */
    struct stored_part chain[PARTS_MAX_OF_ROWS];
    size_t n;
    struct compaction compactions[COMPACTOR_THREADS];
};

/* Cancels all merges and empties the chain. It also closes a compactor. */
void compactor_clear(struct compactor *c);
/* Puts finished merges into the chain, and makes sure that one more part fits. It empties
 * the chain if a part is damaged or missing. Failures are logged. */
void compactor_collect(struct compactor *c);
/* Is there a merge for compactor_collect() to put in? */
bool compactor_has_finished(const struct compactor *c);
/* Adds the newest part, after compactor_collect(). */
void compactor_add(struct compactor *c, const struct stored_part *part);
/* Starts a merge if one is due. */
void compactor_start(struct compactor *c);

/* The number of newest parts to merge, out of n with these sizes; 0: none. */
size_t compactor_plan(const struct stored_part *parts, size_t n);

#endif
