/* Tables of every kind against a plain map (toy_reference): optimisers, admission, eviction and
 * widths of weights drawn at random, on random layouts, with a checkpoint somewhere in the middle
 * that other servers load, and buckets that move. MTPS_THOROUGH: many more. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/base/rng.h"
#include "tests/lib/toy_cluster.h"
#include "tests/lib/toy_save.h"

struct draws {
    struct rng rng;
    uint64_t n;
};

static size_t draw(struct draws *d, size_t n)
{
    return (size_t)(rng_u64(&d->rng, d->n++, 0) % n);
}

static void draw_toy(struct draws *d, uint64_t seed, struct toy *t)
{
    static const struct optimizer_cfg optimizers[] = {
        {.kind = OPT_SGD, .lr = 0.1},
        {.kind = OPT_ADAGRAD, .lr = 0.1, .initial_accumulator = 1e-7, .eps = 1e-10},
        {.kind = OPT_ROWWISE_ADAGRAD, .lr = 0.05, .eps = 1e-10},
        {.kind = OPT_ADAM, .lr = 0.01, .beta1 = 0.9, .beta2 = 0.999, .eps = 1e-8},
        {.kind = OPT_FTRL, .lr = 0.1, .beta = 0.5, .l1 = 0.2, .l2 = 0.1},
    };
    toy_make(t, seed);
    t->server.n_dense = 1500;
    t->steps = 6 + draw(d, 10);
    for (size_t i = 0; i < TOY_TABLES; i++) {
        struct table_spec *table = &t->tables[i];
        table->optimizer = optimizers[draw(d, 5)];
        table->dim = t->dims[i] = 1 + draw(d, 20);
        table->bf16 = draw(d, 2);
        table->admit = draw(d, 2) ? draw(d, 40) : 0;
        if (draw(d, 3)) toy_limit(t, i, 1 + draw(d, 4), 1 + draw(d, 30));
    }
}

static void check(uint64_t seed, uint64_t *evicted)
{
    struct draws d = {.rng = rng_make(seed, RNG_TEST, 0)};
    struct toy t, first;
    struct half h;
    struct toy_state expected, got;
    draw_toy(&d, seed, &t);
    toy_reference(&t, &expected);
    *evicted += expected.evicted;
    first = t;
    first.server.tables = first.tables;
    first.steps = 1 + draw(&d, t.steps - 1);
    size_t servers = 1 + draw(&d, 4), others = 1 + draw(&d, 4);
    half_make(&h, &first, servers);
    const struct toy_job one = {.toy = &first,
                                .n_servers = servers,
                                .n_shards = 1 + draw(&d, 3),
                                .n_hosts = 2,
                                .moves = seed % 2,
                                .last = half_save,
                                .arg = &h};
    toy_cluster(&one, (int)(servers + 1 + draw(&d, 3)), 0, NULL, NULL);
    const struct toy_job two = {.toy = &t,
                                .n_servers = others,
                                .n_shards = 1 + draw(&d, 3),
                                .moves = seed % 3,
                                .first = half_load,
                                .arg = &h,
                                .first_step = first.steps};
    toy_cluster(&two, (int)(others + 1 + draw(&d, 3)), seed, &got, NULL);
    assert_int_equal(h.rows, h.rows_loaded);
    assert_true(digest_equal(&h.live, &h.loaded));
    toy_state_equal(&t, &expected, &got);
    toy_state_close(&got);
    toy_state_close(&expected);
    half_close(&h);
}

static void test_random_tables_agree_with_a_plain_map(void **state)
{
    (void)state;
    uint64_t n = getenv("MTPS_THOROUGH") ? 500 : 12, evicted = 0;
    for (uint64_t seed = 1; seed <= n; seed++) {
        printf("seed %d\n", (int)seed);
        check(seed, &evicted);
    }
    assert_true(evicted > 10 * n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_tables_agree_with_a_plain_map),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
