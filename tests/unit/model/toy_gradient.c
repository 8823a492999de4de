#include "tests/unit/model/toy_gradient.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* The model computes in float: sums of some hundred terms below 10 carry 1e-6. */
static const double TOLERANCE = 2e-5;

/* dL/dvalue by central differences. A kink of relu between the two points spoils
 * it; a smaller step then tells. */
static bool difference_agrees(struct toy *t, float *value, double gradient)
{
    float was = *value;
    double d = 0;
    for (double h = 0x1p-12; h > 0x1p-20; h /= 8) {
        *value = (float)((double)was + h);
        double up = toy_reference_loss(t), at = (double)*value;
        *value = (float)((double)was - h);
        d = (up - toy_reference_loss(t)) / (at - (double)*value);
        *value = was;
        if (fabs(d - gradient) <= TOLERANCE * (1 + fabs(d))) return true;
    }
    print_error("difference %.9g, gradient %.9g\n", d, gradient);
    return false;
}

static void check_tensors(struct toy *t)
{
    size_t n;
    const struct model_tensor *list = model_tensors(t->model, &n);
    for (size_t i = 0; i < n; i++)
        for (size_t r = 0; r < list[i].rows; r++)
            for (size_t c = 0; c < list[i].cols; c++) {
                size_t at = list[i].offset + r * list[i].stride + c;
                if (!difference_agrees(t, &t->params[at], (double)t->grad[at]))
                    fail_msg("%s[%zu, %zu]", list[i].name, r, c);
            }
}

static void check_rows(struct toy *t)
{
    for (size_t i = 0; i < t->spec.n_tables; i++)
        for (size_t u = 0; u < t->batch.tables[i].n; u++)
            for (size_t j = 0; j < t->table_dim[i]; j++) {
                size_t at = t->rows.place[i][u] * t->table_dim[i] + j;
                double g = (double)t->row_grad[i][u * t->table_dim[i] + j];
                if (!difference_agrees(t, &t->table[i][at], g))
                    fail_msg("table %zu, row %zu, column %zu", i, u, j);
            }
}

void toy_check_gradients(const struct toy_cfg *cfg)
{
    struct toy t;
    toy_create(&t, cfg);
    toy_randomise(&t);
    for (size_t i = 0; i < t.spec.n_tables; i++) /* the step must overwrite, not add */
        memset(t.row_grad[i], 0x7f, t.batch.tables[i].n * t.table_dim[i] * sizeof(float));
    size_t n;
    const struct model_tensor *list = model_tensors(t.model, &n);
    for (size_t i = 0; i < n; i++)
        for (size_t r = 0; r < list[i].rows; r++)
            memset(t.grad + list[i].offset + r * list[i].stride, 0x7f, list[i].cols * sizeof(float));
    assert_true(toy_step(&t));
    double sum = toy_list_loss(&t); /* which a step leaves out of its losses */
    assert_true((sum > 0) == (cfg->list_weight > 0));
    for (size_t k = 0; k < cfg->n_tasks; k++) sum += t.loss[k] * t.tasks[k].weight;
    if (cfg->balance.kind == BALANCE_FIXED)
        assert_true(fabs(sum - toy_reference_loss(&t)) < 1e-6 * (1 + fabs(sum)));
    check_tensors(&t);
    check_rows(&t);
    toy_destroy(&t);
}

/* ---- on bf16 ---- */

/* A rounded operand is off by 2^-9 of its size at most, a product by 2^-8; a gradient comes through
 * up to five products there and four back, and that of a gate is a difference of two. */
static const double TOLERANCE_BF16 = 2 * 9 * 0x1p-8;

struct distance {
    double off, size;
};

static void measure(struct toy *t, float *value, float gradient, struct distance *d)
{
    const double h = 0x1p-10;
    float was = *value;
    *value = (float)((double)was + h);
    double up = toy_reference_loss(t), at = (double)*value;
    *value = (float)((double)was - h);
    double slope = (up - toy_reference_loss(t)) / (at - (double)*value);
    *value = was;
    d->off += (slope - (double)gradient) * (slope - (double)gradient);
    d->size += slope * slope;
}

static void check_distance(const char *name, struct distance d)
{
    if (d.off > TOLERANCE_BF16 * TOLERANCE_BF16 * d.size)
        fail_msg("%s is off by %.3g of its size %.3g", name, sqrt(d.off / d.size), sqrt(d.size));
}

void toy_check_bf16(const struct toy_cfg *cfg)
{
    struct toy t;
    size_t n;
    struct toy_cfg rounded = *cfg;
    rounded.bf16 = true;
    toy_create(&t, &rounded);
    toy_randomise(&t);
    assert_true(toy_step(&t));
    const struct model_tensor *list = model_tensors(t.model, &n);
    for (size_t i = 0; i < n; i++) {
        struct distance d = {0, 0};
        for (size_t j = 0; j < list[i].rows * list[i].cols; j++) {
            size_t at = list[i].offset + j / list[i].cols * list[i].stride + j % list[i].cols;
            measure(&t, &t.params[at], t.grad[at], &d);
        }
        check_distance(list[i].name, d);
    }
    for (size_t i = 0; i < t.spec.n_tables; i++) {
        struct distance d = {0, 0};
        for (size_t j = 0; j < t.batch.tables[i].n * t.table_dim[i]; j++) {
            size_t at = t.rows.place[i][j / t.table_dim[i]] * t.table_dim[i] + j % t.table_dim[i];
            measure(&t, &t.table[i][at], t.row_grad[i][j], &d);
        }
        check_distance("a table", d);
    }
    toy_destroy(&t);
}
