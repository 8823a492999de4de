/* Sends the rows of a pass from the workers that have read them to those that train on them.
 *
 * In a shuffled pass each lane has an equal, contiguous part of the rows. Otherwise a batch is the next rows of the
 * pass, and the lanes are its parts from left to right.
 *
 * After a resume with other lanes or another batch size, the current pass keeps its order, and its remaining rows
 * are *recut* into the new batches. That order may depend on the data.group of all its rows, so every worker gets
 * all rows of such a pass. */
#ifndef MTPS_DATA_PREPARED_STREAM_DEAL_H
#define MTPS_DATA_PREPARED_STREAM_DEAL_H

#include "data/prepared/pass/feed.h"
#include "data/prepared/read/store.h"
#include "data/prepared/stream/stream.h"

struct dealer;
/* Creates a dealer, which sends the rows of passes to their lanes' workers. The arguments are borrowed. */
enum status dealer_create(const struct dataset *d, const struct stream_spec *spec, struct dealer **out,
                          struct error *err) MUST_USE;
void dealer_destroy(struct dealer *d);
/* Returns the number of threads with which dealer_take() fills hand->store. That store must allow as many writers. */
size_t dealer_threads(const struct dealer *d);

/* Collective. Sends the rows of a pass to the workers that train on them. The dealer keeps the buffers of
 * pass->parts until the next call, and leaves empty ones in their place. */
enum status dealer_deal(struct dealer *d, const struct pass *pass, struct error *err) MUST_USE;

/* This worker's share of the rows of one pass, with the order in which its lanes train on them. */
struct hand {
    struct store *store;
    uint32_t *order; /* indexes of the rows in `store`: all those of one lane in training order, then the next lane's */
    size_t capacity;
    size_t *first; /* [own lanes + 1] where each lane's rows begin in `order` */
    /* The step at which training on `order` begins. It is the pass's first step, unless a resume has changed the
     * batch settings within the pass. */
    uint64_t first_step;
};
/* Transforms the rows that the last dealer_deal() has brought to this worker into hand->store. Any thread may call
 * this. */
enum status dealer_take(struct dealer *d, struct hand *hand, struct error *err) MUST_USE;
/* Fills hand->order with the order in which this worker's lanes train on its rows of the pass, which are in
 * hand->store. Any thread may call this. */
enum status dealer_order(const struct dealer *d, const struct pass *pass, struct hand *hand,
                         struct error *err) MUST_USE;

#endif
