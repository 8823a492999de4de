#include "model/retrieval/popularity_loss.h"

#include <string.h>

#include "common/config/popularity_ridge.h"

static const double SQUARED_LENGTH = POPULARITY_INPUT_LENGTH * POPULARITY_INPUT_LENGTH;

struct popularity_loss popularity_loss_of(const struct side *side, const struct batch_pool *pool, double share)
{
    struct popularity_loss l = {.side = side, .pool = pool};
    for (size_t j = 0; j < pool->items.n_rows; j++) l.n_items += (double)pool->stands_for[j];
    /* Dividing by the number of items and by the squared length of the input keeps the loss's second derivative at
     * about 1 or less. Training is then stable even with plain SGD. */
    l.factor = share / (l.n_items * SQUARED_LENGTH);
    return l;
}

void popularity_loss_penalty(const struct popularity_loss *l, const float *params, float *grad)
{
    const struct model *m = &l->side->m;
    const float slope = (float)(l->factor * POPULARITY_RIDGE * SQUARED_LENGTH);
    memset(grad, 0, m->net.n_params * sizeof *grad);
    for (size_t i = 0; i < m->n_tensors; i++) {
        const struct model_tensor *t = &m->tensors[i];
        if (!t->block || strcmp(t->block, POPULARITY_BLOCK) != 0) continue;
        for (size_t r = 0, at = t->offset; r < t->rows; r++, at += t->stride) grad[at] = slope * params[at];
    }
}

static double error_of(const struct popularity_loss *l, const struct level_chunk *items, size_t draw)
{
    const struct net *net = &l->side->m.net;
    return (double)*net_row(net, items->act, net->retrieval->popularity, draw) - (double)l->pool->log_count[draw];
}

/* Computes the gradients of the predicted log popularities. The items' mean error is subtracted from each error, in
 * place of learning an intercept. Otherwise all scores would rise as the training log, and with it every item's
 * count, grows. */
void popularity_loss_backward(const struct popularity_loss *l, struct level_chunk *items, struct range own)
{
    const struct net *net = &l->side->m.net;
    const float *stands_for = l->pool->stands_for;
    double mean = 0;
    for (size_t j = 0; j < l->pool->items.n_rows; j++) mean += (double)stands_for[j] * error_of(l, items, j);
    mean /= l->n_items;
    for (size_t j = own.first; j < own.end; j++)
        *net_row(net, items->grad, net->retrieval->popularity, j) =
            (float)(l->factor * (double)stands_for[j] * (error_of(l, items, j) - mean));
}
