/* Computes the gradients of the embedding rows that one lane of a batch has used. Several parts of a model may read
 * one table, and each is a *source* of its gradients. The threads divide each table's rows among themselves, so only
 * one thread writes to a row. It sums in a fixed order: source by source as they were added, and within a source
 * example by example. */
#ifndef MTPS_MODEL_LAYERS_ROW_GRADS_H
#define MTPS_MODEL_LAYERS_ROW_GRADS_H

#include "common/base/share.h"
#include "model/model.h"

/* Where the gradients of a table's rows go: that of row u begins at rows + u * ld. */
struct row_target {
    float *rows;
    size_t ld;
};

struct row_source {
    const struct model_input *input; /* an id feature */
    /* Adds the gradients of some of the feature's distinct ids. */
    void (*add)(const struct row_source *s, const struct batch_id *id, struct range distinct, struct row_target to);
    uint64_t id_cost,
        occurrence_cost; /* rough cycles for each distinct id and each occurrence, to balance the threads */
    /* The remaining members are the data that `add` works with, such as the gradients `d` that it adds to the rows. */
    const float *d;
    size_t ld, which;
    const void *owner;
};

/* Returns what adds an input's gradients to its embedding rows, given the gradients d[B, width] of its pooled
 * vectors. */
struct row_source row_source_pooled(const struct model_input *input, const float *d, size_t ld);

/* Returns what adds a list's gradients to its embedding rows, given the gradients d[occurrences, width] of its
 * items. */
struct row_source row_source_items(const struct model_input *input, const float *d);

struct net_items;

/* Returns the description of how gradients flow back to the embedding rows of a list feature that is read as a
 * sequence. d[B, ld] has the gradient of each example's sequence, and each item's slice of it is added to that
 * item's embedding row. `items` is borrowed. */
struct row_source row_source_sequence(const struct model_input *input, const struct net_items *items, const float *d,
                                      size_t ld);

struct row_grads;
enum status row_grads_create(size_t n_tables, struct row_grads **out, struct error *err) MUST_USE;
void row_grads_destroy(struct row_grads *g);
enum status row_grads_add(struct row_grads *g, struct row_source source, struct error *err) MUST_USE;
/* Makes g also add the gradients that `pool` has for the embedding rows of a batch's retrieval negatives
 * (batch.pool), after its own. `pool` is borrowed. */
void row_grads_set_pool(struct row_grads *g, const struct row_grads *pool);

/* Computes the gradients of this thread's part of a table's rows, and overwrites their first `dim` floats. Returns
 * false unless all of them pass vec_is_moderate(). */
bool row_grads_of_table(const struct row_grads *g, const struct batch *b, size_t table, size_t dim,
                        struct row_target to, struct share *share);

#endif
