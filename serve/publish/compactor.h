/* Compacts the files (parts) that hold a published model's embedding rows, by merging them on background threads.
 * The parts form a chain, newest first, in which newer rows override older ones.
 *
 * A *layer* is one part, or all the parts that the servers have written for one version. The newest layers are
 * merged when there are at least four, and the oldest of them is no larger than the others together. So a row is
 * rewritten about log(model size / delta size) times, the chain has about as many layers, and it takes at most about
 * twice the model's space. A merge that includes the oldest layer yields a full copy of the model.
 *
 * A merged part gives the same scores as its inputs. Only later versions use it, so a published version never
 * changes. One thread at a time calls these functions. */
#ifndef MTPS_SERVE_PUBLISH_COMPACTOR_H
#define MTPS_SERVE_PUBLISH_COMPACTOR_H

#include "common/base/background.h"
#include "serve/publish/row_merge.h"

enum { COMPACTOR_THREADS = 3 }; /* merges that run at once, so that a long one does not hold up short ones */

struct compaction {
    struct background thread;
    atomic_bool cancel, done;
    size_t above; /* the index of this merge's first input in the chain, which lists the newest part first */
    struct chain_part inputs[PARTS_MAX_OF_ROWS];
    struct stored_part output;
    struct row_merge merge;
    char temp[PATH_MAX];
    enum status status;
    struct error err;
};

struct compactor { /* begins zeroed, with the folder set */
    const struct version_folder *folder;
    struct row_shape shape; /* the parts' tables and the like; may change only while there are no parts */
    struct chain_part chain[PARTS_MAX_OF_ROWS];
    size_t n;
    /* If not 0, the size in bytes from which the whole chain is no longer merged into one part, because the
     * parameter servers can write all rows anew in parallel. The compactor sets needs_all instead, which asks that
     * the next version hold all embedding rows. That flag stays set until the chain is emptied. */
    uint64_t too_large;
    bool needs_all;
    struct compaction compactions[COMPACTOR_THREADS];
};

/* Cancels all merges and empties the chain. It also closes a compactor. */
void compactor_clear(struct compactor *c);
/* Applies the background merges that have finished: in the chain of parts, each one's result replaces its inputs. It
 * also makes room in the chain for one more part. If a part is damaged or missing, it empties the chain. Failures
 * are only logged. */
void compactor_collect(struct compactor *c);
/* Whether a background merge has finished, and awaits compactor_collect(). */
bool compactor_has_finished(const struct compactor *c);
/* Puts a newly written part at the front of the chain. Call compactor_collect() first, which makes room for it. */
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
