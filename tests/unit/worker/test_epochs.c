/* Fractions of an epoch, compared with exact arithmetic in hundredths. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "worker/state/epochs.h"

enum { MOST_STEPS = 300 };

/* H hundredths of an epoch of n steps are H n / 100 steps, rounded up. */
static void test_steps_of_hundredths(void **state)
{
    (void)state;
    for (uint64_t h = 0; h <= 300; h++)
        for (uint64_t n = 1; n <= MOST_STEPS; n++)
            assert_int_equal(epochs_steps((double)h / 100, n), (h * n + 99) / 100);
}

/* After s steps a period of H hundredths has ended 100 s / (H n) times, rounded down: it
 * ends with an epoch when that is so on paper, and does not drift. */
static void test_periods_of_hundredths(void **state)
{
    (void)state;
    for (uint64_t h = 1; h <= 200; h++)
        for (uint64_t n = 1; n <= MOST_STEPS; n += 7)
            for (uint64_t s = 0; s <= 4 * n; s++)
                assert_int_equal(epochs_passed((double)h / 100, n, s), 100 * s / (h * n));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_steps_of_hundredths),
                                       cmocka_unit_test(test_periods_of_hundredths)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
