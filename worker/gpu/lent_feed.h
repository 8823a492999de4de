/* Writes the blocks of lanes whose tables are on the card. The card finds their distinct keys, so the host only copies
 * from the stored rows. The threads share that by examples, and lists by features. */
#ifndef MTPS_WORKER_GPU_LENT_FEED_H
#define MTPS_WORKER_GPU_LENT_FEED_H

#include "common/base/threads.h"
#include "data/prepared/read/builder.h"
#include "worker/gpu/layout.h"

struct lent_feed;
/* The record and the threads are borrowed. */
enum status lent_feed_create(const struct record *record, size_t lane_rows, struct threads *threads,
                             struct lent_feed **out, struct error *err) MUST_USE;
void lent_feed_destroy(struct lent_feed *f);

/* The rows of n lanes, and their blocks, which follow each other. */
struct lent_blocks {
    const struct gpu_layout *layout;
    const struct batch_rows *rows;
    size_t n;
    unsigned char *first;
};

/* Writes how many ids each feature has, and raises needed[schema->n_ids] to the most of a lane. */
void lent_feed_count(struct lent_feed *f, const struct lent_blocks *b, size_t *needed);
/* Writes the examples. The layout must have room for those counts. */
enum status lent_feed_write(struct lent_feed *f, const struct lent_blocks *b, struct error *err) MUST_USE;

#endif
