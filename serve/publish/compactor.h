/* The chain of parts that holds a model's embedding rows, newest first, and the threads that
 * keep it short.
 *
 * A *layer* is one part, or the slices that the servers have written for one version. The newest
 * layers are merged when there are at least four, and the oldest of them is no larger than the
 * others together. A row is therefore rewritten about log(model / delta) times, the chain has
 * about as many layers, and it takes at most about twice the space of the model. The merge that
 * reaches the oldest layer yields a full copy of the model.
 *
 * A merged part gives the same scores as its inputs. It replaces them from the next version
 * on, so no version ever changes. One thread at a time calls these functions. */
#ifndef MTPS_SERVE_PUBLISH_COMPACTOR_H
#define MTPS_SERVE_PUBLISH_COMPACTOR_H

#include "common/base/background.h"
#include "serve/publish/row_merge.h"

enum { COMPACTOR_THREADS = 3 }; /* merges that run at once, so that a long one does not hold up short ones */

struct compaction {
    struct background thread;
    atomic_bool cancel, done;
    size_t above; /* the number of parts in the chain that are newer than this merge's inputs */
    struct chain_part inputs[PARTS_MAX_OF_ROWS];
    struct stored_part output;
    struct row_merge merge;
    char temp[PATH_MAX];
    enum status status;
    struct error err;
};

struct compactor { /* begins zeroed, with the folder set */
    const struct version_folder *folder;
    struct row_shape shape; /* may change only while the chain is empty */
    struct chain_part chain[PARTS_MAX_OF_ROWS];
    size_t n;
    /* If this is not 0, a chain of at least so many bytes is never merged into one part, because the parameter
     * servers can write all rows anew in parallel. needs_all is set instead, to ask for a version with all rows, and
     * stays set until the chain is emptied. */
    uint64_t too_large;
    bool needs_all;
    struct compaction compactions[COMPACTOR_THREADS];
};

/* Cancels all merges and empties the chain. It also closes a compactor. */
void compactor_clear(struct compactor *c);
/* Replaces the inputs of finished merges by their results in the chain of parts, and makes sure that one more part
 * fits. It empties the chain if a part is damaged or missing. Failures are logged. */
void compactor_collect(struct compactor *c);
/* Is there a merge for compactor_collect() to put in? */
bool compactor_has_finished(const struct compactor *c);
/* Adds the newest part, after compactor_collect(). */
void compactor_add(struct compactor *c, const struct chain_part *part);
/* Whether the chain of parts has grown so much that the next version should hold all rows instead of adding to it.
 * This is for jobs that publish once and exit: their background merges never finish, so the chain would grow without
 * end. */
bool compactor_is_overdue(const struct compactor *c);
/* Starts a merge if one is due. */
void compactor_start(struct compactor *c);

/* Returns how many of the newest of these n parts should be merged; 0: none. */
size_t compactor_plan(const struct chain_part *parts, size_t n);

#endif
