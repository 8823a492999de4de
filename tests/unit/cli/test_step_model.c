#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/plan/host_advice.h"
#include "cli/plan/step_advice.h"

/* A million parameters; links carry a million bytes of messages in 10 ms. */
static const struct step_cost cost = {.compute_s = 20e-3,
                                      .apply_s = 2e-3,
                                      .apply_path_s = 1e-3,
                                      .byte_s = 1e-10,
                                      .params = 1e6,
                                      .shares = 4,
                                      .parts = 1,
                                      .all_parts = 4};
static const struct step_setup four = {
    .hosts = 4, .cores = 2, .servers = 4, .server_threads = 8, .bytes_per_s = 1e8 * 1514 / 1448, .latency_s = 1e-3};

static void assert_us(double seconds, int us)
{
    assert_int_equal((int)(1e6 * seconds + 0.5), us);
}

static void test_times_add_up_or_overlap(void **state)
{
    (void)state;
    struct step_setup s = four;
    struct step_time t = step_model(&cost, &s);
    assert_us(t.compute, 20000 + 400 / 2);
    assert_us(t.serve, (2000 + 4 * 400) / 4 / 2); /* the update, and the join of four parts */
    assert_us(t.wire, 62000);                     /* three quarters of 4 MB, twice */
    assert_us(t.copy, 2 * (3 * 1200 + 4 * 60));   /* it hides behind the wire */
    assert_us(t.step, 20200 + 450 + 62000);
    s.staleness = 1;
    assert_us(step_model(&cost, &s).step, 60000);
    s.servers = 1; /* three whole messages each way */
    s.staleness = 3;
    assert_us(step_model(&cost, &s).step, 120000);
    struct step_cost uneven = cost;
    uneven.parts = 3;
    uneven.all_parts = 8;
    assert_us(step_model(&uneven, &s).step, 240000);
    s.hosts = 1;
    assert_us(step_model(&cost, &s).step, 21000);
}

static void test_bytes_move_beside_the_computation(void **state)
{
    (void)state;
    struct step_cost c = cost;
    struct step_setup s = {
        .hosts = 4, .cores = 20, .servers = 4, .server_threads = 9, .bytes_per_s = 1e15, .staleness = 3};
    assert_us(step_model(&c, &s).step, 20000 + (400 + 900 + 7680) / 20);
    c.compute_s = 1e-3; /* now the server's one thread in the kernel is the limit */
    assert_us(step_model(&c, &s).step, 7680 / 2 + 900 / 9);
    s.cores = 1;
    assert_us(step_model(&c, &s).step, 1000 + 400 + 900 + 7680);
}

static void test_a_fresh_network_waits_only_for_the_dense_half(void **state)
{
    (void)state;
    /* Only the links take time: 62 ms for the dense half, and 32 ms for the rows. */
    struct step_cost c = {.compute_s = 0.1, .params = 1e6, .row_floats = 5e5, .shares = 4, .parts = 1, .all_parts = 4};
    struct step_setup s = four;
    assert_us(step_model(&c, &s).step, 100000 + 92000);
    s.halves = true;
    assert_us(step_model(&c, &s).step, 100000 + 62000);
    c.keys_s = 2e-3;
    c.build_s = 20e-3;
    c.building = 1;
    assert_us(step_model(&c, &s).step, 100000 + 40000);
    c.building = 0.25; /* one step builds for 80 ms, and three wait for 60 */
    assert_us(step_model(&c, &s).step, 100000 + 45000);
    c.compute_s = 30e-3;
    assert_us(step_model(&c, &s).step, 62000 + 32000);
}

static void test_hosts_wait_for_the_slowest(void **state)
{
    (void)state;
    static const struct {
        size_t hosts;
        double deviations; /* from tables of normal order statistics */
    } cases[] = {{2, 0.564}, {4, 1.029}, {16, 1.766}, {100, 2.508}, {1000, 3.241}};
    const struct step_cost uneven = {.compute_s = 1, .spread = 0.1, .shares = 1, .parts = 1, .all_parts = 1};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct step_setup s = {.cores = 1, .servers = 1, .server_threads = 1, .bytes_per_s = 1};
        s.hosts = cases[i].hosts;
        double more = 0.1 * cases[i].deviations;
        assert_in_range(100 * (step_model(&uneven, &s).step - 1) / more, 95, 104);
        s.staleness = 3; /* the mean of four steps varies half as much */
        assert_in_range(200 * (step_model(&uneven, &s).step - 1) / more, 95, 104);
    }
}

/* The hosts share the computation of `arg`, but for a tenth. The automatic batch is 8 times as large. */
static enum status measure(void *arg, size_t hosts, bool auto_batch, struct step_job *out, struct error *err)
{
    (void)err;
    const size_t k = auto_batch ? 8 : 1;
    *out = *(const struct step_job *)arg;
    out->cost.compute_s *= 0.1 + 0.9 * (double)k / (double)hosts;
    out->cost.shares = out->cost.all_parts = (double)hosts;
    out->setup.hosts = hosts;
    out->rows *= k;
    out->steps /= k;
    return ST_OK;
}

static struct step_advice advice_for(struct step_job job, size_t hosts, const char *batch)
{
    const struct step_advice_spec spec = {hosts, {NULL, "servers", batch, "wire", "staleness"}, measure, &job};
    struct step_advice a;
    struct error err;
    assert_int_equal(step_advice(&spec, &a, &err), ST_OK);
    return a;
}

static void test_advice_is_what_pays(void **state)
{
    (void)state;
    struct step_job job = {cost, four, 1024, 8000};
    job.setup.servers = 1;
    job.setup.bytes_per_s /= 8;
    job.setup.latency_s = 30e-3;
    struct step_advice a = advice_for(job, 4, "batch");
    assert_int_equal(a.n, 4); /* a larger batch must not have a stale network */
    assert_string_equal(a.options[1].set, "servers");
    assert_string_equal(a.options[2].set, "batch");
    assert_string_equal(a.options[3].set, "wire");
    assert_int_equal(a.pays.hosts, 1); /* 122 ms on the link, and 147 ms alone */
    for (size_t i = 1; i < a.n; i++) assert_int_equal(step_advice_helps_one(&a, i), i == 2);
    job.steps = 999;
    assert_false(advice_for(job, 4, NULL).takes[STEP_CHANGE_STALENESS]);
    job.steps++;
    a = advice_for(job, 4, NULL);
    assert_true(a.takes[STEP_CHANGE_STALENESS] && !a.takes[STEP_CHANGE_BATCH]);
    job.cost.compute_s = 1000;
    assert_int_equal(advice_for(job, 4, NULL).n, 1);
}

/* By Amdahl's law, H hosts are 10 H / (H + 9) times as fast as one. */
static void test_hosts_are_compared_with_one_process(void **state)
{
    (void)state;
    static const struct {
        size_t asked, listed, pays;
    } cases[] = {{1, 5, 8}, {3, 6, 8}, {8, 5, 8}, {9, 6, 8}, {10, 6, 10}, {12, 6, 8}, {100, 6, 8}};
    struct step_job job = {cost, four, 1024, 8000};
    job.cost.compute_s = 1e6;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct step_advice a = advice_for(job, cases[i].asked, NULL);
        assert_int_equal(a.n_by_hosts, cases[i].listed);
        assert_int_equal(a.pays.hosts, cases[i].pays);
        for (size_t k = 0; k < a.n_by_hosts; k++) {
            const double hosts = (double)a.by_hosts[k].hosts;
            assert_in_range(100 * a.by_hosts[k].speedup * (hosts + 9) / hosts, 999, 1000);
            assert_true(k == 0 || a.by_hosts[k - 1].hosts < a.by_hosts[k].hosts);
        }
    }
    assert_int_equal(advice_for(job, 8, "batch").pays.hosts, 64);
}

static void test_advised_hosts_pay(void **state)
{
    (void)state;
    static const struct {
        size_t asked, advised;
    } cases[] = {{1, 1}, {3, 3}, {10, 10}, {12, 8}, {100, 8}};
    struct step_job job = {cost, four, 1024, 8000};
    job.cost.compute_s = 1e6;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct step_advice a = advice_for(job, cases[i].asked, NULL);
        assert_int_equal(step_advice_hosts(&a), cases[i].advised);
    }
}

struct model_bytes {
    uint64_t worker, messages, tables;
};

static enum status need_of(void *model_bytes, size_t hosts, uint64_t *bytes, UNUSED struct error *err)
{
    const struct model_bytes *m = model_bytes;
    *bytes = m->worker + (hosts > 1 ? m->messages : 0) + m->tables / hosts;
    return ST_OK;
}

static void test_advised_hosts_have_the_memory(void **state)
{
    (void)state;
    static const struct {
        struct model_bytes model;
        size_t given, fastest;
        struct host_advice advice;
    } cases[] = {
        {{100, 100, 4000}, 100, 8, {8, true}},   /* the fastest number fits */
        {{100, 100, 16000}, 100, 8, {20, true}}, /* the tables need more */
        {{100, 100, 16000}, 4, 4, {20, true}},   /* even more than are given */
        {{800, 300, 100}, 2, 1, {1, true}},      /* only one process fits */
        {{800, 300, 100}, 8, 8, {1, true}},      /* although it is slower */
        {{1100, 300, 100}, 4, 4, {1, false}},    /* no number shrinks the worker */
        {{1100, 300, 8000}, 4, 1, {4, false}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct model_bytes model = cases[i].model;
        const struct host_advice_spec spec = {cases[i].given, cases[i].fastest, 1000, need_of, &model};
        struct host_advice advice;
        assert_int_equal(host_advice(&spec, &advice, NULL), ST_OK);
        assert_int_equal(advice.hosts, cases[i].advice.hosts);
        assert_int_equal(advice.fits, cases[i].advice.fits);
    }
}

static void test_scoring_waits_for_each_pull(void **state)
{
    (void)state;
    /* A round takes 5 ms on two threads, asks for 0.4 MB, and gets 4 MB. */
    struct scoring_cost c = {.threads = 2, .round_rows = 1000, .compute_s = 10e-6, .keys = 50, .row_floats = 1000};
    struct step_setup s = four;
    assert_us(4000 * scoring_model(&c, &s), 5000 + 3000 + 30000 + 2000);
    s.bf16 = s.halves = true; /* they only speed up steps */
    c.scores = 10;            /* of 24 bytes */
    assert_us(4000 * scoring_model(&c, &s), 40000 + 1800);
    s.servers = 1;
    assert_us(4000 * scoring_model(&c, &s), 5000 + 3 * 44000 + 2000 + 1800);
    s.hosts = 1;
    assert_us(1000 * scoring_model(&c, &s), 5000);
}

static void test_a_pull_gets_threads_by_its_keys(void **state)
{
    (void)state;
    /* Each server looks up 65,536 keys in a round, which takes one thread 32,768 us. */
    static const struct {
        size_t hosts;
        int threads;
    } cases[] = {{2, 32}, {16, 4}, {128, 1}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct scoring_cost c = {.threads = 64, .round_rows = 65536, .server_threads = 1, .byte_s = 1e-9, .keys = 1};
        struct step_setup s = four;
        s.cores = 64;
        s.hosts = s.servers = cases[i].hosts;
        const double on_one = scoring_model(&c, &s);
        c.server_threads = 64;
        assert_us((on_one - scoring_model(&c, &s)) * c.round_rows * (double)s.hosts, 32768 - 32768 / cases[i].threads);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_times_add_up_or_overlap),
        cmocka_unit_test(test_a_fresh_network_waits_only_for_the_dense_half),
        cmocka_unit_test(test_hosts_wait_for_the_slowest),
        cmocka_unit_test(test_bytes_move_beside_the_computation),
        cmocka_unit_test(test_advice_is_what_pays),
        cmocka_unit_test(test_hosts_are_compared_with_one_process),
        cmocka_unit_test(test_advised_hosts_pay),
        cmocka_unit_test(test_advised_hosts_have_the_memory),
        cmocka_unit_test(test_scoring_waits_for_each_pull),
        cmocka_unit_test(test_a_pull_gets_threads_by_its_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
