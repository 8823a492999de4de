/* Flushing tiny values, and gradients that pass through layers which have decayed. */
#include <fenv.h>
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/math/tiny.h"
#include "model/layers/layers.h"

/* A value is found and flushed at every place of a row, and the others keep their bits. */
static void test_every_place(UNUSED void **state)
{
    enum { WIDEST = 35 };
    static const float kept[] = {0, -0.0F, 1e-15F, -1e-15F, 1, -FLT_MAX, INFINITY};
    static const float tiny[] = {FLT_TRUE_MIN, -FLT_MIN, 8e-16F};
    float plain[WIDEST], row[WIDEST], wanted[WIDEST];
    for (size_t i = 0; i < WIDEST; i++) plain[i] = kept[i % 7];
    for (size_t dim = 1; dim <= WIDEST; dim++)
        for (size_t at = 0; at < dim; at++) {
            const float *rows[] = {plain, row, plain};
            memcpy(row, plain, sizeof row);
            memcpy(wanted, plain, sizeof wanted);
            assert_false(tiny_in_rows(3, dim, rows));
            row[at] = tiny[at % 3];
            wanted[at] = row[at] < 0 ? -0.0F : 0;
            assert_true(tiny_in_rows(3, dim, rows));
            assert_false(tiny_in_rows(3, at, rows));
            tiny_flush_values(dim, row, row);
            assert_memory_equal(row, wanted, sizeof row);
        }
    assert_true(isnan(tiny_flush(NAN)));
}

/* Six layers shrink together, as those of an unused expert do. */
static void test_gradients_of_decayed_layers(UNUSED void **state)
{
    enum { ROWS = 3, WIDTH = 16, DEPTH = 6 };
    float w[WIDTH * WIDTH], grads[DEPTH + 1][ROWS * WIDTH];
    const struct layers_dense d = {
        .rows = ROWS, .w = {.in = WIDTH, .out = WIDTH, .ldw = WIDTH}, .params = w};
    for (int exponent = -4; exponent > -50; exponent--) {
        for (size_t i = 0; i < (size_t)WIDTH * WIDTH; i++) w[i] = ldexpf(1.1F, exponent);
        for (size_t i = 0; i < (size_t)ROWS * WIDTH; i++) grads[0][i] = 1e-3F;
        feclearexcept(FE_UNDERFLOW);
        for (size_t l = 0; l < DEPTH; l++)
            layers_dense_backward(
                &d, &(struct layers_grads){
                        .dy = grads[l], .dx = grads[l + 1], .ldy = WIDTH, .lddx = WIDTH});
        assert_false(fetestexcept(FE_UNDERFLOW));
        const double exact = 1e-3 * WIDTH * ldexp(1.1, exponent);
        assert_true(fabs((double)grads[1][0] - exact) < 1e-6 * exact + 1e-15);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_place),
        cmocka_unit_test(test_gradients_of_decayed_layers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
