#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/plan/step_advice.h"

/* A million parameters; links carry a million bytes of messages in 10 ms. */
static const struct step_cost cost = {
    .lane_s = 5e-3, .apply_s = 2e-3, .byte_s = 1e-10, .params = 1e6};
static const struct step_setup four = {.hosts = 4,
                                       .cores = 2,
                                       .servers = 4,
                                       .lanes = 16,
                                       .bytes_per_s = 1e8 * 1514 / 1448,
                                       .latency_s = 1e-3};

static void assert_us(double seconds, int us)
{
    assert_int_equal((int)(1e6 * seconds + 0.5), us);
}

static void test_times_add_up_or_overlap(void **state)
{
    (void)state;
    struct step_setup s = four;
    struct step_time t = step_model(&cost, &s);
    assert_us(t.compute, 20000);
    assert_us(t.serve, 250);
    assert_us(t.wire, 62000); /* three quarters of 4 MB, twice */
    assert_us(t.copy,
              1600 + 4800); /* the second part, of sockets, hides behind the wire */
    assert_us(t.step, 20000 + 250 + 1600 + 62000);
    s.staleness = 1;
    assert_us(step_model(&cost, &s).step, 60000);
    s.servers = 1; /* three whole messages each way */
    s.staleness = 3;
    assert_us(step_model(&cost, &s).step, 120000);
    s.hosts = 3; /* lanes 5 to 9 are three subtrees */
    assert_us(step_model(&cost, &s).step, 240000);
    s.hosts = 1;
    assert_us(step_model(&cost, &s).step, 81000);
}

static void test_hosts_wait_for_the_slowest(void **state)
{
    (void)state;
    static const struct {
        size_t hosts;
        double deviations; /* from tables of normal order statistics */
    } cases[] = {{2, 0.564}, {4, 1.029}, {16, 1.766}, {100, 2.508}, {1000, 3.241}};
    const struct step_cost uneven = {.lane_s = 1, .spread = 0.1};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct step_setup s = {.cores = 1, .servers = 1, .bytes_per_s = 1};
        s.hosts = s.lanes = cases[i].hosts;
        double more = 0.1 * cases[i].deviations;
        assert_in_range(100 * (step_model(&uneven, &s).step - 1) / more, 95, 104);
        s.staleness = 3; /* the mean of four steps varies half as much */
        assert_in_range(200 * (step_model(&uneven, &s).step - 1) / more, 95, 104);
    }
}

static void test_advice_is_what_pays(void **state)
{
    (void)state;
    struct step_setup s = four;
    s.servers = 1;
    s.bytes_per_s /= 8;
    s.latency_s = 30e-3;
    struct step_advice a = step_advice(cost, s, 1024, 1600);
    assert_int_equal(a.n, 5);
    assert_string_equal(a.options[1].set, "cluster.servers=auto");
    assert_string_equal(a.options[2].set, "cluster.wire=bf16");
    assert_string_equal(a.options[3].set, "train.staleness=1");
    assert_string_equal(a.options[4].set, "train.batch_size=4096");
    assert_int_equal(a.batch, 4096);
    assert_int_equal(step_advice(cost, s, 1024, 1599).batch, 2048);
    a = step_advice(cost, s, 1024, 999); /* too short for staleness */
    assert_int_equal(a.n, 4);
    assert_string_equal(a.options[3].set, "train.batch_size=2048");
    a = step_advice(cost, s, 1024, 799);
    assert_int_equal(a.n, 3);
    assert_int_equal(a.batch, 1024);
    assert_int_equal(step_advice(step_cost_scaled(&cost, 100), four, 102400, 4000).n, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_times_add_up_or_overlap),
        cmocka_unit_test(test_hosts_wait_for_the_slowest),
        cmocka_unit_test(test_advice_is_what_pays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
