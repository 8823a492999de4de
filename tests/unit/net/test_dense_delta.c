/* Delta encoding of the dense parameters. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/hash.h"
#include "common/net/dense_delta.h"

enum { N = 1001 };

/* The receiver gets the sender's bits, in no more bytes than the vector has. This holds
 * for any share of large changes, at the limits of a byte, and where 16 bits wrap
 * around. */
static void test_receiver_follows_sender(void **state)
{
    (void)state;
    static const size_t sizes[] = {0, 1, 2, 33, N};
    for (size_t k = 0; k < sizeof sizes / sizeof *sizes; k++) {
        size_t n = sizes[k];
        uint16_t x[N] = {0}, got[N] = {0};
        struct dense_delta_encoder s;
        struct arena arena = {0};
        dense_delta_encoder_init(&arena, n, &s);
        assert_int_equal(arena_status(&arena, "test", NULL), ST_OK);
        for (uint64_t round = 0; round < 100; round++) {
            for (size_t i = 0; i < n; i++) {
                uint64_t r = hash_mix(round * N + i);
                uint64_t change = r % 10 < round % 11 ? r >> 32 : (r >> 32) % 261 - 130;
                x[i] = (uint16_t)(x[i] + change);
            }
            dense_delta_update(&s, n / 3, n - n / 3, x + n / 3);
            dense_delta_update(&s, 0, n / 3, x);
            struct dense_delta c = dense_delta_encode(&s);
            assert_true(dense_delta_apply(&c, got));
            assert_memory_equal(got, x, sizeof x);
            assert_true(c.n_literals == n || n + 2 * c.n_literals <= 2 * n);
        }
        arena_close(&arena);
    }
}

static void test_small_changes_take_a_byte(void **state)
{
    (void)state;
    const uint16_t x[6] = {127, UINT16_MAX - 126, 0, 128, UINT16_MAX - 127, 1};
    uint16_t got[6] = {0};
    struct dense_delta_encoder s;
    struct arena arena = {0};
    dense_delta_encoder_init(&arena, 6, &s);
    assert_int_equal(arena_status(&arena, "test", NULL), ST_OK);
    dense_delta_update(&s, 0, 6, x);
    struct dense_delta c = dense_delta_encode(&s);
    assert_int_equal(c.n_literals, 2);
    for (c.n_literals = 1; c.n_literals <= 3; c.n_literals += 2)
        assert_false(dense_delta_apply(&c, got));
    arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_receiver_follows_sender),
        cmocka_unit_test(test_small_changes_take_a_byte),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
