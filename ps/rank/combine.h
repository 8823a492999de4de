/* One step message out of those of several workers with neighbouring lanes: what a single
 * worker with all these lanes would have sent. Gradients are summed up the tree of lanes
 * as far as these reach (join.h), so no bit changes; a key that several ask for is asked
 * for once. */
#ifndef MTPS_PS_RANK_COMBINE_H
#define MTPS_PS_RANK_COMBINE_H

#include "common/base/partition.h"
#include "common/base/threads.h"
#include "common/net/wire.h"

struct combine_spec {
    size_t n_workers, n_lanes;
    struct range lanes; /* of these workers together */
    size_t n_tables, n_dense;
    const size_t *dim;       /* [n_tables], borrowed */
    struct threads *threads; /* borrowed */
    bool bf16;
};

/* Who has asked for which keys of one table. Starts zeroed; its memory grows and stays. */
struct combine_pull {
    size_t n;         /* distinct keys */
    size_t *first;    /* [n_workers + 1] where each worker's places begin */
    uint32_t *places; /* of a worker's keys among the distinct ones */
    struct wire_buffer memory;
};

struct combine;
enum status combine_create(const struct combine_spec *spec, struct combine **out,
                           struct error *err) MUST_USE;
void combine_destroy(struct combine *c);

/* in[n_workers]: decoded messages; pulls[n_tables]. *out needs nothing of `in`, and is valid
 * until the next call. ST_PEER when the messages are of different steps or other lanes. */
enum status combine_steps(struct combine *c, const struct wire_step *in,
                          struct combine_pull *pulls, struct wire_step *out,
                          struct error *err) MUST_USE;

#endif
