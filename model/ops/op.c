/* What the ops of all kinds use: their rows, copies and matrix products (op.h). */
#include "model/ops/op.h"

#include <assert.h>
#include <string.h>

#include "common/math/vec.h"

static struct op_rows rows_of(const struct op_run *r, const struct net_columns *c)
{
    const struct op_rows all = {r->chunk->act[c->buf], r->chunk->grad[c->buf], r->net->buffers[c->buf].width, 0,
                                c->add};
    return op_columns(all, c->col, c->width);
}

struct op_rows op_in(const struct op_run *r, size_t i)
{
    assert(i < r->op->n_in);
    return rows_of(r, &r->op->in[i]);
}

struct op_rows op_out(const struct op_run *r, size_t i)
{
    assert(i < r->op->n_out);
    return rows_of(r, &r->op->out[i]);
}

/* ---- copies ---- */

void op_copy(size_t rows, struct op_rows from, struct op_rows to)
{
    if (from.width == 1) { /* copying a single logit is not worth a function call */
        for (size_t i = 0; i < rows; i++) to.act[i * to.ld] = from.act[i * from.ld];
        return;
    }
    for (size_t i = 0; i < rows; i++) memcpy(to.act + i * to.ld, from.act + i * from.ld, from.width * sizeof *to.act);
}

void op_copy_backward(size_t rows, struct op_rows from, struct op_rows to)
{
    assert(from.grad != NULL && to.grad != NULL);
    for (size_t i = 0; i < rows; i++) {
        const float *dy = to.grad + i * to.ld;
        float *dx = from.grad + i * from.ld;
        if (from.width == 1)
            *dx = from.add ? *dx + *dy : *dy;
        else if (from.add)
            vec_add(from.width, dy, dx);
        else
            memcpy(dx, dy, from.width * sizeof *dx);
    }
}

/* ---- partial sums ---- */

/* Returns the row width of a buffer for partial sums of these parameters' gradients. For every block of NET_BLOCK
 * examples, an op stores one partial sum per parameter, spread over the NET_BLOCK buffer rows of that block. So a
 * row needs room for 1 / NET_BLOCK of the parameters. All those rows exist, because in training an op's rows begin
 * at a block's start, and buffers hold whole blocks. */
size_t op_partials_width(struct range params)
{
    return net_round(net_blocks(params.end - params.first), NET_PAD);
}

void op_clear_partials(const struct op_run *r, size_t output)
{
    const struct op_rows partials = op_out(r, output);
    assert(partials.grad != NULL);
    memset(partials.grad, 0, net_round(op_n_rows(r), NET_BLOCK) * partials.ld * sizeof *partials.grad);
}

float *op_partial(const struct op_run *r, size_t output, size_t row)
{
    const struct op_rows partials = op_out(r, output);
    return partials.grad + row / NET_BLOCK * NET_BLOCK * partials.ld;
}

void op_partials_sums(const struct op_run *r, size_t output, struct range params, struct sums *s)
{
    const struct op_rows partials = op_out(r, output);
    /* Unpoison the gradients first. The range may span several arrays of parameters, and writing the gaps between
     * them (red zones) would alarm the sanitizer. */
    red_zone_clear(s->grad + params.first, (params.end - params.first) * sizeof *s->grad);
    sums_columns(s, params.first, net_blocks(op_n_rows(r)), params.end - params.first,
                 (struct sums_rows){partials.grad, NULL, NET_BLOCK * partials.ld});
}

/* ---- products ---- */

static struct layers_dense dense_of(const struct op_run *r, const struct op_matrix *m, size_t rows, struct op_rows x)
{
    return (struct layers_dense){.rows = rows,
                                 .w = weights_of_op(r->chunk->weights, r->net, m->index),
                                 .params = r->params,
                                 .b = m->b != NET_NONE ? r->params + m->b : NULL,
                                 .x = x.act,
                                 .ldx = x.ld};
}

void op_product(const struct op_run *r, const struct op_matrix *m, size_t rows, struct op_rows x, struct op_rows y)
{
    const struct layers_dense d = dense_of(r, m, rows, x);
    layers_dense_forward(&d, r->product, false, y.act, y.ld);
}

void op_product_backward(const struct op_run *r, const struct op_matrix *m, size_t rows, struct op_rows x,
                         struct op_rows y)
{
    const struct layers_dense d = dense_of(r, m, rows, x);
    layers_dense_backward(&d,
                          &(struct layers_grads){.dy = y.grad, .dx = x.grad, .ldy = y.ld, .lddx = x.ld, .add = x.add});
}

void op_product_sums(const struct op_run *r, const struct op_matrix *m, size_t rows, struct op_rows x, struct op_rows y,
                     struct sums *s)
{
    const struct matrix w = weights_of_op(r->chunk->weights, r->net, m->index);
    sums_product(s, &w, m->b != NET_NONE ? m->b : SUMS_NO_BIAS, rows, op_act_rows(x), op_grad_rows(y));
}
