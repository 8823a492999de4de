/* When a job is started again, and after how long. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/launch/restart_policy.h"

static void codes_of_mpirun_are_told_apart(void **state)
{
    (void)state;
    static const int lost[] = {1, 110, 137, 139, 143, 205, 255};
    for (size_t i = 0; i < sizeof lost / sizeof *lost; i++)
        assert_int_equal(policy_status(lost[i]), ST_PEER);
    assert_int_equal(policy_status(0), ST_OK);
    assert_int_equal(policy_status(64), ST_USAGE);
    assert_int_equal(policy_status(75), ST_STOPPED);
    assert_int_equal(policy_status(78), ST_MISMATCH);
}

/* Errors of input and configuration, a stop and an end are final. */
static void what_would_fail_again_is_not_tried(void **state)
{
    (void)state;
    static const enum status all[] = {ST_OK,       ST_USAGE,   ST_DATA,       ST_NOINPUT,
                                      ST_INTERNAL, ST_NOMEM,   ST_CANTCREATE, ST_STOPPED,
                                      ST_BUSY,     ST_MISMATCH};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        struct policy p = {.retries = 5};
        assert_false(policy_again(&p, all[i], 0, false));
    }
}

/* A file that was there before is not a wrong name but a storage that is away. */
static void a_job_that_has_run_outlives_its_storage(void **state)
{
    (void)state;
    struct policy p = {.retries = 5};
    assert_true(policy_again(&p, ST_PEER, 0, true));
    assert_true(policy_again(&p, ST_NOINPUT, 0, false));
    assert_true(policy_again(&p, ST_CANTCREATE, 0, false));
    assert_false(policy_again(&p, ST_USAGE, 0, false));
}

/* Pauses double up to a minute; a new checkpoint resets them and the limit. */
static void progress_resets_the_limit(void **state)
{
    (void)state;
    struct policy p = {.retries = 8};
    static const double pauses[] = {1, 2, 4, 8, 16, 32, 60, 60};
    for (size_t i = 0; i < 8; i++) {
        assert_true(policy_again(&p, ST_PEER, 0, true));
        assert_true(p.pause_s == pauses[i]);
    }
    assert_true(policy_again(&p, ST_PEER, 10, true));
    assert_true(p.pause_s == 1);
    for (size_t i = 0; i < 7; i++) assert_true(policy_again(&p, ST_PEER, 10, true));
    assert_false(policy_again(&p, ST_PEER, 10, true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(codes_of_mpirun_are_told_apart),
        cmocka_unit_test(what_would_fail_again_is_not_tried),
        cmocka_unit_test(a_job_that_has_run_outlives_its_storage),
        cmocka_unit_test(progress_resets_the_limit),
    };
    return cmocka_run_group_tests_name("launch_policy", tests, NULL, NULL);
}
