/* common/base/text/float_text: its bytes are those of printf. */
#include "common/base/text/float_text.h"

#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void compare(float value)
{
    char expected[64], text[FLOAT_TEXT_BYTES];
    int n = snprintf(expected, sizeof expected, "%.9g", (double)value);
    size_t length = float_text(value, text);
    assert_string_equal(text, expected);
    assert_int_equal(length, n);
}

/* The step is a prime, so it meets all signs, exponents and last bits. */
static void floats_of_any_size_are_written_as_by_printf(void **state)
{
    (void)state;
    for (uint64_t i = 0; i <= UINT32_MAX; i += 20011) {
        uint32_t bits = (uint32_t)i;
        float value;
        memcpy(&value, &bits, sizeof value);
        compare(value);
    }
    const float extremes[] = {0, -0.0f, FLT_TRUE_MIN, -FLT_MIN, -FLT_MAX, INFINITY, NAN};
    for (size_t i = 0; i < sizeof extremes / sizeof *extremes; i++) compare(extremes[i]);
}

/* There the number of decimals changes, and at both ends the notation. */
static void neighbours_of_powers_of_ten_keep_nine_digits(void **state)
{
    (void)state;
    for (int exponent = -45; exponent <= 10; exponent++) {
        float below = (float)pow(10, exponent), above = below;
        for (int i = 0; i < 20; i++) {
            compare(below);
            compare(-above);
            below = nextafterf(below, 0);
            above = nextafterf(above, INFINITY);
        }
    }
}

/* Many short binary fractions end in a tenth digit of exactly 5. */
static void ties_go_to_the_even_digit(void **state)
{
    (void)state;
    for (int exponent = -20; exponent <= 0; exponent++)
        for (int i = 1; i < 2000; i++) compare(ldexpf((float)i, exponent));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(floats_of_any_size_are_written_as_by_printf),
        cmocka_unit_test(neighbours_of_powers_of_ten_keep_nine_digits),
        cmocka_unit_test(ties_go_to_the_even_digit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
