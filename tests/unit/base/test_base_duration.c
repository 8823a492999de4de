/* common/base/duration: the unit follows the length, and rounding never gives 100 s or 100 min. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/text/duration.h"

static void units_follow_the_length(void **state)
{
    (void)state;
    static const struct {
        double seconds;
        const char *text;
    } cases[] = {{0, "0 s"},      {-3, "0 s"},      {NAN, "0 s"},       {1.4, "1 s"},
                 {99.4, "99 s"},  {99.6, "2 min"},  {720, "12 min"},    {5969, "99 min"},
                 {5971, "1.7 h"}, {11520, "3.2 h"}, {360000, "100.0 h"}};
    char out[DURATION_SIZE];
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(duration_text(cases[i].seconds, out), cases[i].text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(units_follow_the_length)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
