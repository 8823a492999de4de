/* The losses of all tasks on one chunk of rows (chunk_loss.h). */
#include "model/train/chunk_loss.h"

#include "model/blocks/graph.h"
#include "model/train/loss.h"

/* Some rows of a chunk, whose first row is row `first` of the batch. */
struct loss_block {
    const struct model *m;
    const struct batch *b;
    const struct level_chunk *c;
    size_t first, row, n;
};

static float *head_of(const struct loss_block *k, float *const *base, size_t task)
{
    const struct net_head *h = &k->m->net.heads[task];
    return base[h->buf] + k->row * k->m->net.buffers[h->buf].width + h->col;
}

static struct loss_rows task_rows(const struct loss_block *k, size_t task)
{
    const struct model *m = k->m;
    size_t at = (k->first + k->row) * m->n_tasks + task;
    return (struct loss_rows){.n = k->n,
                              .z = head_of(k, k->c->act, task),
                              .ldz = m->net.buffers[m->net.heads[task].buf].width,
                              .label = k->b->labels + at,
                              .weight = k->b->weights + at,
                              .duration = k->b->durations ? k->b->durations + at : NULL,
                              .label_scale = m->tasks[task].label_scale,
                              .taught = k->b->taught ? k->b->taught + k->first + k->row : NULL,
                              .task_bit = task < 64 ? UINT64_C(1) << task : 0,
                              .ld = m->n_tasks};
}

/* Adds to the losses and gradients the penalty for predicting a task of the funnel as likelier than the task before
 * it, such as a purchase than a click. Only a model with a `transfer` block has that penalty. */
static void add_constraints(const struct loss_block *k, const double *scale, const double *factor, double *loss)
{
    const struct model_cfg *cfg = &k->m->cfg;
    double constraint = k->m->graph->funnel_constraint;
    if (!(constraint > 0)) return;
    for (size_t i = 1; i < cfg->steps.n; i++) {
        size_t task = cfg->steps.v[i], before = cfg->steps.v[i - 1];
        struct loss_rows rows = task_rows(k, task), above = task_rows(k, before);
        loss_constraint(constraint, &rows, above.z, above.ldz, scale[task], factor[task], &loss[task],
                        head_of(k, k->c->grad, task), head_of(k, k->c->grad, before));
    }
}

void chunk_losses(const struct model *m, const struct batch *b, size_t first, const double *scale, const double *factor,
                  struct level_chunk *c, double *loss)
{
    struct loss_block k = {.m = m, .b = b, .c = c, .first = first};
    for (; k.row < c->n; k.row += NET_BLOCK, loss += m->n_tasks) {
        k.n = c->n - k.row < NET_BLOCK ? c->n - k.row : NET_BLOCK;
        for (size_t task = 0; task < m->n_ranking; task++) {
            const struct model_task *t = &m->tasks[task];
            struct loss_rows rows = task_rows(&k, task);
            loss[task] = 0;
            float *dz = head_of(&k, c->grad, task);
            if (t->formula != NULL)
                loss_formula_forward_backward(t->formula, t->loss, t->loss_parameter, &rows, scale[task], factor[task],
                                              &loss[task], dz);
            else
                loss_forward_backward(t->loss, t->loss_parameter, &rows, scale[task], factor[task], &loss[task], dz);
        }
        add_constraints(&k, scale, factor, loss);
    }
}

void chunk_logits(const struct model *m, const struct level_chunk *c, float *logits)
{
    for (size_t task = 0; task < m->n_tasks; task++) {
        const struct net_head *h = &m->net.heads[task];
        size_t ld = m->net.buffers[h->buf].width;
        const struct label_scale scale = m->tasks[task].label_scale;
        for (size_t r = 0; r < c->n; r++)
            logits[r * m->n_tasks + task] = (float)label_scale_apply(scale, c->act[h->buf][r * ld + h->col]);
    }
}
