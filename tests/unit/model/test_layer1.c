/* Layer 1: both forms against plain loops and against each other. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "common/math/gemm/blas.h"
#include "model/layer1/layer1_forms.h"
#include "model/layer1/layer1_impl.h"
#include "model/layers/gather.h"
#include "tests/lib/random_batch.h"
#include "tests/unit/math/avx512.h"
#include "tests/unit/math/bf16_tiles.h"

enum { MAX_INPUTS = 8, MANY_ROWS = 1000 /* from here on ids of the first feature seldom repeat */ };

/* A layer over: two single-valued features of one table, a multi-valued one of each
 * pooling, a one_hot feature and three dense numbers in two places. In some, items of two
 * lists have weights. */
struct fixture {
    struct random_batch r;
    struct model_input inputs[MAX_INPUTS];
    size_t dims[3], N;
    struct layer1 *layer;
    struct layer1_work *work;
    struct row_grads *sources;
    float *W, *bias, *y, *dy, *dW, *dbias, *row_grad[3];
};

/* Of all inputs in front of one: its place in a row of x. */
static size_t width_before(const struct fixture *f, size_t input)
{
    size_t width = 0;
    for (size_t i = 0; i < input; i++) width += f->inputs[i].width;
    return width;
}

static float *random_floats(size_t n, unsigned seed)
{
    float *v = mem_array(n + 1, sizeof *v);
    assert_non_null(v);
    srand(seed);
    for (size_t i = 0; i < n; i++) v[i] = (float)rand() / (float)RAND_MAX - 0.5f;
    return v;
}

static void fixture_open_on(const struct bf16_kernels *bf16, struct fixture *f, size_t B, size_t dim,
                            size_t N, unsigned project)
{
    bool weighted = N % 2 == 0 && dim % 2 == 0;
    const struct random_id ids[] = {{0, B < MANY_ROWS ? 40 : 5000, 2, 0, false},
                                    {0, 25, N % 32 == 0 ? 6 : 1, 0, false} /* in some, one id is usual */,
                                    {1, 30, 1, 3, false},
                                    {2, 9, 1, 4, weighted},
                                    {1, 12, 1, 2, weighted}};
    const size_t levels[] = {5};
    f->dims[0] = dim;
    f->dims[1] = dim + 1;
    f->dims[2] = 3;
    f->N = N;
    random_batch_make(&f->r, B, ids, 5, f->dims, 3, levels, 1, 3, 17);
    const struct model_input inputs[MAX_INPUTS] = {
        {"a", INPUT_ID, 0, f->dims[0], 0, POOL_SUM, false, project & 1, false, NULL, 0},
        {"d1", INPUT_DENSE, 0, 1, 0, POOL_SUM, false, false, false, NULL, 0},
        {"b", INPUT_ID, 1, f->dims[0], 0, POOL_SUM, false, project >> 1 & 1, false, NULL, 0},
        {"mean", INPUT_ID, 2, f->dims[1], 1, POOL_MEAN, false, project >> 2 & 1, false, NULL, 0},
        {"hot", INPUT_ONE_HOT, 0, 5, 0, POOL_SUM, false, false, false, NULL, 0},
        {"sum", INPUT_ID, 3, f->dims[2], 2, POOL_SUM, false, project >> 3 & 1, false, NULL, 0},
        {"sqrtn", INPUT_ID, 4, f->dims[1], 1, POOL_SQRTN, false, project >> 4 & 1, false, NULL, 0},
        {"d2", INPUT_DENSE, 1, 2, 0, POOL_SUM, false, false, false, NULL, 0}};
    memcpy(f->inputs, inputs, sizeof inputs);
    struct error err;
    size_t D = width_before(f, MAX_INPUTS);
    const struct layer1_spec spec = {inputs, MAX_INPUTS, N, 0, D * N, bf16};
    assert_int_equal(layer1_create(&spec, &f->layer, &err), ST_OK);
    assert_int_equal(row_grads_create(3, &f->sources, &err), ST_OK);
    size_t distinct[5];
    for (size_t i = 0; i < 5; i++) {
        distinct[i] = f->r.ids[i].n_distinct;
    }
    struct model_caps caps = {B, distinct};
    assert_int_equal(layer1_work_create(f->layer, &caps, 1, f->sources, &f->work, &err), ST_OK);
    f->W = random_floats(D * N + N, 1);
    f->bias = f->W + D * N;
    f->y = random_floats(B * N, 3);
    f->dy = random_floats(B * N, 4);
    f->dW = random_floats(D * N + N, 5); /* overwritten: junk must not survive */
    f->dbias = f->dW + D * N;
    for (size_t t = 0; t < 3; t++) f->row_grad[t] = random_floats(f->r.tables[t].n * f->dims[t], 7);
}

static void fixture_open(struct fixture *f, size_t B, size_t dim, size_t N, unsigned project)
{
    fixture_open_on(NULL, f, B, dim, N, project);
}

/* All stages on one thread. y16 and dy16 are NULL in f32. */
static void run_stages(struct fixture *f, uint16_t *y16, const uint16_t *dy16)
{
    static uint32_t scratch[SUMS_SCRATCH];
    const struct range all = {0, f->r.batch.n_rows};
    const struct sums_rows dy = {f->dy, dy16, f->N};
    struct sums s = {.share.end = UINT64_MAX, .grad = f->dW, .last = true, .moderate = true, .scratch = scratch};
    uint64_t calls = mem_calls();
    layer1_begin(f->work, f->W, &f->r.batch, &f->r.model_rows);
    layer1_pack(f->work, &s.share);
    layer1_project(f->work, 0, (struct range){0, layer1_project_units(f->work)}, f->y);
    layer1_forward(f->work, all, f->y, y16);
    layer1_backward(f->work, all, dy);
    layer1_sums(f->work, dy, &s);
    layer1_sums_by_id(f->work, 0, dy, &s);
    for (size_t t = 0; t < 3; t++)
        assert_true(row_grads_of_table(f->sources, &f->r.batch, t, f->dims[t],
                                       (struct row_target){f->row_grad[t], f->dims[t]}, &s.share));
    assert_true(s.moderate);
    assert_int_equal(mem_calls(), calls);
}

static void run(struct fixture *f)
{
    run_stages(f, NULL, NULL);
}

static void fixture_close(struct fixture *f)
{
    float *all[] = {f->W, f->y, f->dy, f->dW, f->row_grad[0], f->row_grad[1], f->row_grad[2]};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) mem_free(all[i]);
    layer1_work_destroy(f->work);
    row_grads_destroy(f->sources);
    layer1_destroy(f->layer);
    random_batch_close(&f->r);
}

/* Largest difference between two vectors. */
static double gap(const float *a, const float *b, size_t n)
{
    double worst = 0;
    for (size_t i = 0; i < n; i++) {
        double d = fabs((double)a[i] - (double)b[i]);
        if (!(d <= worst)) worst = d;
    }
    return worst;
}

static void reference_id(const struct layer1 *l, const struct batch *b, const struct model_rows *rows,
                         size_t input, size_t s, float *x)
{
    const struct model_input *in = &l->inputs[input];
    const struct batch_id *id = &b->ids[in->place];
    size_t dim = in->width;
    size_t first = id->off ? id->off[s] : s, end = id->off ? id->off[s + 1] : s + 1;
    for (size_t d = 0; d < dim; d++) {
        double sum = 0, n = (double)(end - first);
        for (size_t o = first; o < end; o++)
            sum += (id->factor ? (double)id->factor[o] : 1) * (double)gather_row(rows, in->table, id->row[id->idx[o]], dim)[d];
        bool scaled = id->off && n > 0 && !id->factor;
        if (scaled && in->pool == POOL_MEAN) sum /= n;
        if (scaled && in->pool == POOL_SQRTN) sum /= __builtin_sqrt(n);
        x[d] = (float)sum;
    }
}

/* x[B, D] in plain loops. */
static void layer1_input_reference(const struct layer1 *l, const struct batch *b, const struct model_rows *rows,
                                   float *x)
{
    memset(x, 0, b->n_rows * l->n_in * sizeof *x);
    for (size_t s = 0; s < b->n_rows; s++)
        for (size_t i = 0; i < l->n_inputs; i++) {
            const struct model_input *in = &l->inputs[i];
            float *to = x + s * l->n_in + l->offset[i];
            if (in->kind == INPUT_ID) reference_id(l, b, rows, i, s, to);
            if (in->kind == INPUT_ONE_HOT && b->one_hot[in->place][s] != ONE_HOT_NONE)
                to[b->one_hot[in->place][s]] = 1;
            for (size_t d = 0; in->kind == INPUT_DENSE && d < in->width; d++)
                to[d] = b->dense[s * b->n_dense + in->place + d];
        }
}

/* Sums of up to some hundred terms below 1 in single precision. */
static const double TOLERANCE = 2e-5;

/* The layer by its definition: x, y = x W + b, dW = x^T dy, dx = dy W^T, scattered. */
static void check_definition(struct fixture *f)
{
    size_t B = f->r.batch.n_rows, D = width_before(f, MAX_INPUTS), N = f->N;
    float *x = mem_zeroed(B * D + 1, sizeof *x), *y = mem_zeroed(B * N + 1, sizeof *y);
    float *dW = mem_zeroed(D * N, sizeof *dW), *dx = mem_zeroed(B * D + 1, sizeof *dx);
    layer1_input_reference(f->layer, &f->r.batch, &f->r.model_rows, x);
    for (size_t s = 0; s < B; s++) memcpy(y + s * N, f->bias, N * sizeof *y);
    blas_gemm_reference(false, false, B, N, D, 1, x, D, f->W, N, 1, y, N);
    assert_true(gap(y, f->y, B * N) < TOLERANCE);
    blas_gemm_reference(true, false, D, N, B, 1, x, D, f->dy, N, 0, dW, N);
    assert_true(gap(dW, f->dW, D * N) < TOLERANCE);
    blas_gemm_reference(false, true, B, D, N, 1, f->dy, N, f->W, N, 0, dx, D);
    for (size_t j = 0; j < N; j++) {
        double sum = 0;
        for (size_t s = 0; s < B; s++) sum += (double)f->dy[s * N + j];
        assert_true(fabs(sum - (double)f->dbias[j]) < TOLERANCE);
    }
    for (size_t t = 0; t < 3; t++) {
        size_t n = f->r.tables[t].n * f->dims[t];
        float *grad = mem_zeroed(n + 1, sizeof *grad);
        for (size_t i = 0; i < MAX_INPUTS; i++) {
            const struct model_input *in = &f->inputs[i];
            if (in->kind != INPUT_ID || in->table != t) continue;
            const struct batch_id *id = &f->r.ids[in->place];
            for (size_t s = 0; s < B; s++) {
                size_t a = id->off ? id->off[s] : s, b = id->off ? id->off[s + 1] : s + 1;
                float scale = !id->off || in->pool == POOL_SUM ? 1.0f
                              : in->pool == POOL_MEAN          ? 1.0f / (float)(b - a)
                                                               : 1.0f / sqrtf((float)(b - a));
                for (size_t o = a; o < b; o++)
                    for (size_t d = 0; d < f->dims[t]; d++)
                        grad[id->row[id->idx[o]] * f->dims[t] + d] +=
                            (id->factor ? id->factor[o] : scale) * dx[s * D + width_before(f, i) + d];
            }
        }
        assert_true(gap(grad, f->row_grad[t], n) < TOLERANCE);
        mem_free(grad);
    }
    mem_free(x);
    mem_free(y);
    mem_free(dW);
    mem_free(dx);
}

/* Every mix of forms computes the layer's definition, for many widths and heights. */
static void test_every_mix_of_forms_follows_the_definition(void **state)
{
    (void)state;
    static const size_t rows[] = {0, 1, 2, 7, 33, 130}, outs[] = {16, 32, 112, 128};
    static const size_t dims[] = {1, 4, 8, 15, 16, 17, 33};
    static const unsigned projects[] = {0, 31, 1, 6, 24};
    for (size_t b = 0; b < sizeof rows / sizeof *rows; b++)
        for (size_t n = 0; n < sizeof outs / sizeof *outs; n++)
            for (size_t d = 0; d < sizeof dims / sizeof *dims; d++)
                for (size_t p = 0; p < sizeof projects / sizeof *projects; p++) {
                    struct fixture f;
                    fixture_open(&f, rows[b], dims[d], outs[n], projects[p]);
                    run(&f);
                    check_definition(&f);
                    fixture_close(&f);
                }
}

/* The check can fail: one wrong index moves the result by far more than the tolerance. */
static void test_one_wrong_index_is_seen(void **state)
{
    (void)state;
    for (unsigned project = 0; project < 32; project += 31) {
        struct fixture f;
        fixture_open(&f, 33, 16, 32, project);
        run(&f);
        float *y = mem_array(33 * 32, sizeof *y);
        memcpy(y, f.y, 33 * 32 * sizeof *y);
        uint32_t *idx = (uint32_t *)(uintptr_t)f.r.ids[0].idx;
        idx[5] = (idx[5] + 1) % (uint32_t)f.r.ids[0].n_distinct;
        run(&f);
        assert_true(gap(y, f.y, 33 * 32) > 100 * TOLERANCE);
        mem_free(y);
        fixture_close(&f);
    }
}

/* A second run, in other memory, gives the same bits. */
static void test_bits_do_not_depend_on_memory(void **state)
{
    (void)state;
    for (unsigned project = 0; project < 32; project += 31) {
        struct fixture f, g;
        fixture_open(&f, 130, 16, 112, project);
        fixture_open(&g, 130, 16, 112, project);
        run(&f);
        run(&g);
        run(&g);
        assert_memory_equal(f.y, g.y, 130 * 112 * sizeof *f.y);
        assert_memory_equal(f.dW, g.dW, width_before(&f, MAX_INPUTS) * 112 * sizeof *f.dW);
        for (size_t t = 0; t < 3; t++)
            assert_memory_equal(f.row_grad[t], g.row_grad[t], f.r.tables[t].n * f.dims[t] * sizeof(float));
        fixture_close(&f);
        fixture_close(&g);
    }
}

/* So many distinct rows that forward makes two groups of features, and backward many pieces. */
static void test_many_distinct_rows_follow_the_definition(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f, 2 * MANY_ROWS, 16, 80, 31);
    for (size_t i = 0; i < 2 * MANY_ROWS * f.N; i++) f.dy[i] /= 16; /* sums of the usual size */
    run(&f);
    assert_true(f.work->features[1].opens);
    check_definition(&f);
    fixture_close(&f);
}

/* With few distinct rows and wide embeddings, backward needs more scratch than forward. The last
 * dim makes one table too wide for the project form. */
static void test_wide_embeddings_in_a_short_lane_follow_the_definition(void **state)
{
    (void)state;
    static const size_t dims[] = {161, 192, MAX_PROJECT_DIM - 1, MAX_PROJECT_DIM};
    for (size_t i = 0; i < 2 * sizeof dims / sizeof *dims; i++) {
        struct fixture f;
        gemm_select_blas(i % 2 ? gemm_chain : NULL); /* with BLAS, other weights are not packed */
        fixture_open(&f, 7, dims[i / 2], 80, 31);
        run(&f);
        check_definition(&f);
        fixture_close(&f);
    }
    gemm_select_blas(NULL);
}

static void check_kernels(const struct layer1_kernels *kernels, size_t B, size_t dim, size_t N)
{
    struct fixture f, g;
    fixture_open(&f, B, dim, N, 31);
    fixture_open(&g, B, dim, N, 31);
    g.layer->kernels = kernels;
    run(&f);
    run(&g);
    assert_memory_equal(f.y, g.y, B * N * sizeof *f.y);
    assert_memory_equal(f.dW, g.dW, width_before(&f, MAX_INPUTS) * N * sizeof *f.dW);
    for (size_t t = 0; t < 3; t++)
        assert_memory_equal(f.row_grad[t], g.row_grad[t], f.r.tables[t].n * f.dims[t] * sizeof(float));
    fixture_close(&f);
    fixture_close(&g);
}

/* The AVX-512 and the plain kernels give the bits of this machine's. */
static void test_bits_do_not_depend_on_the_width_of_vectors(void **state)
{
    (void)state;
    static const size_t rows[] = {1, 2, 3, 7, 13, 130, MANY_ROWS}, dims[] = {1, 6, 16, 33, 64};
    for (size_t b = 0; b < sizeof rows / sizeof *rows; b++)
        for (size_t d = 0; d < sizeof dims / sizeof *dims; d++) {
#if defined(__x86_64__)
            check_kernels(&avx512_layer1, rows[b], dims[d], 112);
#endif
            check_kernels(&layer1_kernels_plain, rows[b], dims[d], 112);
        }
}

static void run_on_bf16(struct fixture *f)
{
    size_t B = f->r.batch.n_rows, N = f->N;
    uint16_t *narrow = mem_array(2 * B * N + 1, sizeof *narrow);
    bf16_narrow(B, N, f->dy, N, narrow + B * N, N);
    run_stages(f, narrow, narrow + B * N);
    bf16_widen(B, N, narrow, N, f->y, N);
    mem_free(narrow);
}

/* Three roundings by up to 2^-8, measured by the largest value. */
static void check_near(const float *got, const float *want, size_t n)
{
    double largest = 0;
    /* gcc 12 for aarch64 crashes when it vectorises this loop with fmax(). */
    for (size_t i = 0; i < n; i++)
        if (fabs((double)want[i]) > largest) largest = fabs((double)want[i]);
    for (size_t i = 0; i < n; i++) assert_true(gap(got + i, want + i, 1) <= 3 * 0x1p-8 * largest);
}

static void check_bf16(const struct bf16_kernels *kernels, const size_t size[3], unsigned project)
{
    struct fixture f, g;
    fixture_open(&f, size[0], size[1], size[2], project);
    fixture_open_on(kernels, &g, size[0], size[1], size[2], project);
    run(&f);
    for (int narrow = 0; narrow < 2; narrow++) { /* before a norm, y and dy are floats */
        (narrow ? run_on_bf16 : run)(&g);
        check_near(g.y, f.y, size[0] * f.N);
        check_near(g.dW, f.dW, width_before(&f, MAX_INPUTS) * f.N);
        check_near(g.dbias, f.dbias, f.N);
        for (size_t t = 0; t < 3; t++) check_near(g.row_grad[t], f.row_grad[t], f.r.tables[t].n * f.dims[t]);
    }
    fixture_close(&f);
    fixture_close(&g);
}

/* Both forms by the kernels of every processor. Sizes: rows, dim, outputs. */
static void test_bf16_is_near_f32(void **state)
{
    (void)state;
    static const size_t sizes[][3] = {{0, 4, 16},   {1, 1, 16},     {7, 33, 32},
                                      {64, 16, 128}, {130, 17, 112}, {MANY_ROWS, 16, 80}};
    static const unsigned projects[] = {0, 31, 6};
#if defined(__x86_64__)
    const struct bf16_kernels *kernels[] = {&bf16_kernels_amx, &avx512_bf16, bf16_pick(NULL)};
    assert_true(bf16_kernels_amx.runs_here() || tiles_emulate());
#else
    const struct bf16_kernels *kernels[] = {bf16_pick(NULL)};
#endif
    for (size_t k = 0; k < sizeof kernels / sizeof *kernels; k++)
        for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
            for (size_t p = 0; p < 3; p++) check_bf16(kernels[k], sizes[i], projects[p]);
}

/* Features by letter: ids that are few, all different, few but in long lists, or very wide;
 * numbers; levels. Capitals mark the ones that must be projected. */
static void check_forms(const char *features)
{
    struct layer1_form_choice f[16];
    size_t n = strlen(features);
    for (size_t i = 0; i < n; i++) {
        int c = features[i] | ' ';
        f[i] = (struct layer1_form_choice){.kind = c == 'n' ? INPUT_DENSE : c == 'o' ? INPUT_ONE_HOT : INPUT_ID,
                                           .dim = c == 'w' ? 1000 : 16,
                                           .distinct_share = c == 'd' ? 1 : 0.1,
                                           .mean_per_row = c == 'l' ? 30 : 1};
    }
    layer1_choose_forms(f, n);
    for (size_t i = 0; i < n; i++)
        if (f[i].project != (features[i] < 'a')) fail_msg("%s: feature %zu", features, i);
}

/* Ids that repeat are projected, unless that saves less than the extra products cost. */
static void test_the_form_follows_repetition(void **state)
{
    (void)state;
    static const char *const cases[] = {"FFF", "ddd", "lll", "ww", "fd", "ddFFFn", "dfdfdFF", "dFFFFd", "FoFod", "non", ""};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) check_forms(cases[i]);
}

/* Every failing allocation of layer1_create and layer1_work_create is reported and leaks nothing. */
static void test_creation_survives_failing_allocations(void **state)
{
    (void)state;
    const struct model_input in = {"a", INPUT_ID, 0, 8, 0, POOL_SUM, false, true, false, NULL, 0};
    const size_t cap = 10;
    const struct layer1_spec spec = {&in, 1, 32, 0, 8 * 32, NULL};
    const struct model_caps caps = {16, &cap};
    uint64_t live = mem_live_bytes();
    for (uint64_t k = 1;; k++) {
        struct layer1 *l = NULL;
        struct layer1_work *w = NULL;
        struct error err;
        mem_fail_at(k);
        enum status st = layer1_create(&spec, &l, &err);
        struct row_grads *sources = NULL;
        if (st == ST_OK) st = row_grads_create(1, &sources, &err);
        if (st == ST_OK) st = layer1_work_create(l, &caps, 2, sources, &w, &err);
        mem_fail_at(0);
        row_grads_destroy(sources);
        layer1_work_destroy(w);
        if (l) layer1_destroy(l);
        assert_int_equal(mem_live_bytes(), live);
        if (st == ST_OK) break;
        assert_int_equal(st, ST_NOMEM);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_mix_of_forms_follows_the_definition),
        cmocka_unit_test(test_one_wrong_index_is_seen),
        cmocka_unit_test(test_bits_do_not_depend_on_memory),
        cmocka_unit_test(test_many_distinct_rows_follow_the_definition),
        cmocka_unit_test(test_wide_embeddings_in_a_short_lane_follow_the_definition),
        cmocka_unit_test(test_bits_do_not_depend_on_the_width_of_vectors),
        cmocka_unit_test(test_bf16_is_near_f32),
        cmocka_unit_test(test_the_form_follows_repetition),
        cmocka_unit_test(test_creation_survives_failing_allocations),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
