/* What every loss, optimiser and metric must satisfy. The tests walk the tables. */
#include <fenv.h>
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/config/table/option_rows.h"
#include "common/math/optim_convert.h"
#include "common/math/target.h"
#include "model/metrics/progressive.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static void expect_near(const char *name, const char *what, double got, double want, double tolerance)
{
    if (!(fabs(got - want) <= tolerance * (1 + fabs(want))))
        fail_msg("%s: %s is %.12g instead of %.12g", name, what, got, want);
}

/* The released kinds keep their numbers. */
static void test_numbers(UNUSED void **state)
{
    assert_string_equal(loss_names[LOSS_BCE], "bce");
    assert_string_equal(loss_names[LOSS_MSE], "mse");
    assert_string_equal(loss_names[LOSS_HUBER], "huber");
    assert_string_equal(loss_names[LOSS_WEIGHTED_LOGISTIC], "weighted_logistic");
    assert_string_equal(loss_names[LOSS_COMPLETION], "completion");
    assert_string_equal(loss_names[LOSS_LOG_MSE], "log_mse");
    assert_string_equal(loss_names[LOSS_SOFTMAX], "softmax");
    assert_string_equal(optimizer_names[OPT_SGD], "sgd");
    assert_string_equal(optimizer_names[OPT_ADAGRAD], "adagrad");
    assert_string_equal(optimizer_names[OPT_ROWWISE_ADAGRAD], "rowwise_adagrad");
    assert_string_equal(optimizer_names[OPT_ADAM], "adam");
    assert_string_equal(optimizer_names[OPT_FTRL], "ftrl");
}

/* ---- losses ---- */

static void check_example(size_t loss, double parameter, double z, double y)
{
    const struct loss_entry *e = loss_entries[loss];
    const char *name = loss_names[loss];
    const double h = 1e-5;
    double dz, other;
    const double value = e->value(parameter, z, y, &dz);
    const double rise = e->value(parameter, z + h, y, &other) - e->value(parameter, z - h, y, &other);
    expect_near(name, "the derivative", dz, rise / (2 * h), 1e-6);
    if (!(value >= 0)) fail_msg("%s: a loss of %g is negative", name, value);
    if (e->is_squared) expect_near(name, "the value", value, (z - y) * (z - y), 1e-14);
    if (e->largest_slope) assert_true(fabs(dz) <= e->largest_slope(parameter));
    if (!e->unit) return;
    e->value(parameter, z + log(1000), 1000 * y, &other);
    expect_near(name, "the derivative in another unit", other / e->unit(parameter, 1000), dz, 1e-9);
}

static void check_loss(size_t loss, double parameter)
{
    static const double outputs[] = {-7.1, -1.3, -0.2, 0.45, 2.2, 6.7};
    static const double labels[] = {-3, 0, 0.25, 1, 4, 300};
    const struct loss_entry *e = loss_entries[loss];
    for (const double *y = labels; y < labels + COUNT(labels); y++) {
        if (*y < 0 && e->labels != LABELS_NUMBERS) continue;
        if (*y > 1 && e->labels == LABELS_BINARY) continue;
        for (size_t i = 0; i < COUNT(outputs); i++)
            check_example(loss, parameter, outputs[i], target_of_label((enum loss_kind)loss, *y, 10));
    }
    double dz;
    if (!isnan(e->value(parameter, (double)NAN, 1, &dz)))
        fail_msg("%s hides an output that has diverged", loss_names[loss]);
}

/* Derivatives match central differences, at the default of the loss's key and across its range. */
static void test_gradients(UNUSED void **state)
{
    for (size_t i = 0; loss_entries[i]; i++) {
        const struct loss_entry *e = loss_entries[i];
        if (e->labels == LABELS_BINARY) assert_int_equal(e->link, LINK_SIGMOID);
        if (e->labels == LABELS_NUMBERS) assert_int_equal(e->link, LINK_IDENTITY);
        assert_int_equal(e->has_duration, e->labels == LABELS_AMOUNTS && e->link == LINK_SIGMOID);
        if (!e->key) {
            check_loss(i, 0);
            continue;
        }
        const struct option *key = option_find(&option_task, e->key);
        assert_non_null(key);
        assert_int_equal(key->offset, e->key_offset);
        check_loss(i, strtod(key->def, NULL));
        check_loss(i, fmin(key->max, 10));
        if (!(key->flags & OPTION_ABOVE_MIN)) check_loss(i, key->min);
    }
}

/* Tweedie has the values and the derivatives that tweedie.py has computed with PyTorch. */
static void test_tweedie(UNUSED void **state)
{
    static const struct {
        double power, z, y, value, dz;
    } cases[] = {
#include "tests/unit/kinds/tweedie.def"
    };
    size_t loss = 0;
    while (strcmp(loss_names[loss], "tweedie") != 0) loss++;
    for (size_t i = 0; i < COUNT(cases); i++) {
        double dz;
        const double value = loss_entries[loss]->value(cases[i].power, cases[i].z, cases[i].y, &dz);
        expect_near("tweedie", "the value", value, cases[i].value, 1e-12);
        expect_near("tweedie", "the derivative", dz, cases[i].dz, 1e-12);
    }
}

/* ---- optimisers ---- */

enum { WIDEST = 35, STEPS = 20 };

struct row {
    float v[(1 + OPTIM_MAX_SLOTS) * WIDEST]; /* the weights, and then the state */
};

static struct optimizer_cfg default_optimizer(size_t kind)
{
    struct optimizer_cfg cfg = {.kind = (enum optimizer_kind)kind};
    const struct option_group *keys = &optimizer_entries[kind]->tables.keys;
    for (const struct option *o = keys->options; o < keys->options + keys->n; o++)
        if (o->type == OPTION_REAL) memcpy((char *)&cfg + o->offset, &(double){strtod(o->def, NULL)}, sizeof(double));
    return cfg;
}

static struct row fresh_row(const struct optimizer_cfg *cfg, size_t dim)
{
    struct row r;
    for (size_t i = 0; i < COUNT(r.v); i++)
        r.v[i] = i < dim ? (i % 2 ? -1.0F : 1.0F) + (float)i / 101 : optim_initial_state(cfg);
    return r;
}

/* Minimises |w|^2 / 2 as a row, as one of several rows, and as single dense weights. */
static void check_descent(const struct optimizer_cfg *cfg, size_t dim)
{
    const struct row start = fresh_row(cfg, dim);
    struct row one = start, several = start, dense = start;
    for (uint64_t t = 1; t <= STEPS; t++) {
        const struct optim o = optim_make(cfg, cfg->lr, t);
        float g[2 * WIDEST] = {0};
        memcpy(g + dim, one.v, dim * sizeof *g);
        optim_row(&o, dim, g + dim, one.v, one.v + dim);
        optim_rows(&o, 2, dim, g, (float *[]){NULL, several.v});
        for (size_t i = 0; i < dim; i++)
            optim_dense(&o, 1, g + dim + i, dense.v + i, (float *[]){dense.v + dim + i, dense.v + 2 * dim + i}, NULL);
    }
    assert_memory_equal(&one, &several, sizeof one);
    if (!optimizer_entry(cfg)->rowwise_of) assert_memory_equal(&one, &dense, sizeof one);
    const size_t used = dim + optim_layout(cfg->kind, dim).floats;
    assert_memory_equal(one.v + used, start.v + used, sizeof one - used * sizeof(float));
    for (size_t i = 0; i < dim; i++)
        if (!(fabsf(one.v[i]) < fabsf(start.v[i]))) fail_msg("%s does not descend", optimizer_names[cfg->kind]);
}

/* Every kernel descends with the same bits, and writes only the state that the entry names. */
static void test_updates(UNUSED void **state)
{
    for (size_t kind = 0; optimizer_entries[kind]; kind++)
        for (size_t dim = 1; dim <= WIDEST; dim++) {
            struct optimizer_cfg cfg = default_optimizer(kind);
            check_descent(&cfg, dim);
            cfg.batches = 2.5;
            check_descent(&cfg, dim);
        }
}

enum shrinking { BY_WEIGHT_DECAY, BY_L2, BY_FADING_GRADIENTS, N_SHRINKINGS };

static void shrink(const struct optim *o, enum shrinking by, size_t dim, float gradient, struct row *r)
{
    float g[WIDEST], mask[WIDEST];
    for (size_t i = 0; i < dim; i++) {
        g[i] = gradient;
        mask[i] = 1;
    }
    if (by == BY_L2) optim_add_l2(1, dim, g, r->v, g);
    if (by == BY_WEIGHT_DECAY)
        optim_dense(o, dim, g, r->v, (float *[]){r->v + dim, r->v + 2 * dim}, mask);
    else
        optim_rows(o, 1, dim, g, (float *[]){r->v});
}

/* The processor's flag of underflow shows subnormal products and squares, which are never stored. */
static void check_shrinking(const struct optimizer_cfg *cfg, enum shrinking by, size_t dim)
{
    enum { LONG_RUN = 2500 };
    struct row r = fresh_row(cfg, dim);
    size_t bad = 0, underflows = 0;
    double gradient = 1;
    for (uint64_t t = 1; t <= LONG_RUN; t++) {
        const struct optim o = optim_make(cfg, cfg->lr, t);
        gradient *= by == BY_FADING_GRADIENTS && gradient > (double)FLT_MIN ? 0.9 : 0;
        const volatile float g = t == 1 ? 1 : (float)gradient;
        feclearexcept(FE_UNDERFLOW);
        shrink(&o, by, dim, g, &r);
        underflows += fetestexcept(FE_UNDERFLOW) != 0;
        for (size_t i = 0; i < COUNT(r.v); i++) bad += r.v[i] != 0 && !isnormal(r.v[i]);
    }
    if (bad || underflows)
        fail_msg("%s, case %d, %zu wide: %zu values are not normal, and %zu steps underflow",
                 optimizer_names[cfg->kind], (int)by, dim, bad, underflows);
}

/* No step of a long run computes with subnormal numbers, which are slow on many processors. */
static void test_long_runs(UNUSED void **state)
{
    static const size_t dims[] = {1, 8, WIDEST};
    for (size_t kind = 0; optimizer_entries[kind]; kind++)
        for (enum shrinking by = 0; by < N_SHRINKINGS; by++)
            for (size_t d = 0; d < COUNT(dims); d++) {
                struct optimizer_cfg cfg = default_optimizer(kind);
                cfg.lr = 0.1;
                cfg.weight_decay = 1;
                cfg.beta1 = 0.7;
                cfg.beta2 = 0.9;
                check_shrinking(&cfg, by, dims[d]);
                cfg.eps = cfg.initial_accumulator = 0;
                check_shrinking(&cfg, by, dims[d]);
            }
}

/* A gradient far below any usual eps is still learnt, and one of 0 leaves the weight without eps. */
static void test_small_gradients(UNUSED void **state)
{
    for (size_t kind = 0; optimizer_entries[kind]; kind++) {
        struct optimizer_cfg cfg = default_optimizer(kind);
        cfg.eps = cfg.initial_accumulator = 0;
        const struct optim o = optim_make(&cfg, cfg.lr, 1);
        float w = 0, slots[OPTIM_MAX_SLOTS] = {0};
        optim_row(&o, 1, &(float){0}, &w, slots);
        assert_true(w == 0);
        optim_row(&o, 1, &(float){1e-12F}, &w, slots);
        assert_true(w < 0 && isfinite(w));
    }
}

/* A hot start converts a state to the one that larger gradients would have given. */
static void test_conversions(UNUSED void **state)
{
    for (size_t kind = 0; optimizer_entries[kind]; kind++) {
        const struct optimizer_cfg cfg = default_optimizer(kind);
        struct row small = fresh_row(&cfg, 1), large = small;
        for (uint64_t t = 1; t <= STEPS; t++) {
            const struct optim o = optim_make(&cfg, cfg.lr, t);
            optim_row(&o, 1, &(float){2}, small.v, small.v + 1);
            optim_row(&o, 1, &(float){16}, large.v, large.v + 1);
        }
        const struct optim_conversion c = optim_conversion_make(&cfg, &cfg, 8, STEPS);
        assert_null(optim_other_meaning(&cfg, &cfg));
        for (size_t s = 0; s < optim_layout(cfg.kind, 1).n_slots; s++)
            expect_near(optimizer_names[kind], "the converted state",
                        (double)optim_convert(&cfg, &c, s, small.v[1 + s]), (double)large.v[1 + s], 1e-3);
    }
}

/* ---- metrics ---- */

enum { EXAMPLES = 240, GROUPS = 12 };

struct examples {
    float scores[EXAMPLES], logits[EXAMPLES], labels[EXAMPLES], weights[EXAMPLES];
    uint64_t groups[EXAMPLES];
};

/* Many scores are equal. A stride that is prime to EXAMPLES gives the same examples in another order. */
static struct examples examples_of(enum loss_kind loss, double skill, size_t stride)
{
    struct examples x;
    for (size_t at = 0; at < EXAMPLES; at++) {
        const size_t i = at * stride % EXAMPLES;
        const double label = i % 7 < 3, noise = (double)(i % 5) / 8;
        x.logits[at] = (float)target_logit(loss, 0.25 + noise + skill * (2 * label - 1));
        x.scores[at] = (float)target_value(loss, (double)x.logits[at], 1);
        x.labels[at] = (float)label;
        x.weights[at] = i % 11 ? 1 : 2;
        x.groups[at] = i % GROUPS;
    }
    return x;
}

static double measure(size_t metric, struct examples x)
{
    struct metric *m;
    struct metric_result r;
    assert_int_equal(metric_create(1, &m, NULL), ST_OK);
    metric_set_top_k(m, (struct sizes_cfg){(size_t[]){1, 3}, 2});
    assert_int_equal(metric_add(m, 0, EXAMPLES, x.scores, x.logits, x.labels, x.weights, x.groups, NULL), ST_OK);
    assert_int_equal(metric_finalize(m, NULL, &r, NULL), ST_OK);
    metric_destroy(m);
    return metric_get(&r, (struct metric_at){metric, metric_n_values(&r, metric) - 1});
}

static double measure_in_training(size_t metric, enum loss_kind loss, struct examples x)
{
    const struct task_cfg task = {.loss = loss};
    struct progressive *p;
    struct metric_result r;
    assert_int_equal(progressive_create(&task, 1, &p, NULL), ST_OK);
    progressive_add(p, EXAMPLES, x.logits, x.labels, x.weights, NULL, NULL);
    assert_int_equal(progressive_take(p, NULL, &r, NULL), ST_OK);
    progressive_destroy(p);
    return metric_get(&r, (struct metric_at){metric, 0});
}

static void check_metric(size_t metric, enum loss_kind loss)
{
    const struct metric_entry *e = metric_entries[metric];
    const char *name = metric_names[metric];
    const struct examples x = examples_of(loss, 0, 1);
    const double guess = measure(metric, x), good = measure(metric, examples_of(loss, 0.2, 1));
    expect_near(name, "the value in another order", measure(metric, examples_of(loss, 0, 77)), guess, 1e-12);
    if (e->of_example)
        expect_near(name, "the value in online training", measure_in_training(metric, loss, x), guess, 1e-5);
    if (e->better == BETTER_NEAR_ONE) return;
    if (!(e->better == BETTER_HIGHER ? good > guess : good < guess))
        fail_msg("%s: a good model has %g, and guessing has %g", name, good, guess);
}

/* A metric prefers the better model, ignores the order of examples, and is the same online. */
static void test_metrics(UNUSED void **state)
{
    for (size_t m = 0; metric_entries[m]; m++) {
        const struct metric_entry *e = metric_entries[m];
        if (e->of_group || e->has_k) assert_true(e->by_group && !e->of_example);
        if (e->of_group || e->of_example) assert_false(e->labels & LABELS_ITEMS);
        for (enum loss_kind loss = LOSS_BCE; loss_entries[loss]; loss++)
            if (metric_fits(m, loss)) check_metric(m, loss);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_numbers),     cmocka_unit_test(test_gradients), cmocka_unit_test(test_tweedie),
        cmocka_unit_test(test_updates),     cmocka_unit_test(test_long_runs), cmocka_unit_test(test_small_gradients),
        cmocka_unit_test(test_conversions), cmocka_unit_test(test_metrics),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
