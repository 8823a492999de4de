/* Combines the step messages of several workers with adjacent lanes into the message that
 * a single worker with all these lanes would have sent. Gradients are summed up the tree
 * of lanes as far as these lanes reach (ps/join.h), so the result is bit-identical. A key
 * that several workers pull is pulled once. */
#ifndef MTPS_PS_RANK_COMBINE_H
#define MTPS_PS_RANK_COMBINE_H

#include "common/base/partition.h"
#include "common/base/threads.h"
#include "common/net/wire.h"

struct combine_spec {
    size_t n_workers, n_lanes;
    struct range lanes; /* the lanes of all combined workers together */
    size_t n_tables, n_dense;
    const size_t *dim;       /* [n_tables], borrowed */
    struct threads *threads; /* borrowed */
    bool bf16;
};

/* Records which worker pulled which keys of one table. It starts zeroed and reuses its
 * memory. */
struct combine_pull {
    size_t n;          /* distinct keys */
    size_t *first;     /* [n_workers + 1] worker w has indices[first[w]] up to indices[first[w + 1] - 1] */
    uint32_t *indices; /* the index of each worker's keys among the distinct ones */
    struct buffer memory;
};

struct combine;
enum status combine_create(const struct combine_spec *spec, struct combine **out, struct error *err) MUST_USE;
void combine_destroy(struct combine *c);

/* Merges the workers' decoded step messages in[n_workers] into one, and records in pulls[n_tables] who pulled which
 * keys. *out does not borrow from `in` and is valid until the next call. Messages of different steps, or with other
 * lanes than the spec's, give ST_PEER. */
enum status combine_steps(struct combine *c, const struct wire_step *in, struct combine_pull *pulls,
                          struct wire_step *out, struct error *err) MUST_USE;

#endif
