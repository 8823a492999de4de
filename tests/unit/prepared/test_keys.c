/* data/prepared/read/key_order: the order of dictionaries. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "common/base/partition.h"
#include "common/base/rng.h"
#include "data/prepared/read/key_order.h"

/* Ranks and keys of n members, in turn of 64 - even and of 64 - odd bits: hashes, or low numbers, as
 * `key: uint64` has them. */
static void check_ranks(size_t n, unsigned even, unsigned odd)
{
    struct key_set s = {0};
    struct rng rng = rng_make(7, RNG_TEST, 0);
    for (size_t i = 0; i < n; i++)
        assert_true(key_set_add(&s, rng_u64(&rng, i, 0) >> (i % 2 ? odd : even)) !=
                    SET_NONE);
    uint32_t *rank = mem_array(s.n, sizeof *rank);
    uint64_t *sorted = mem_array(s.n, sizeof *sorted);
    assert_int_equal(key_set_rank(&s, rank, sorted, NULL), ST_OK);
    for (size_t i = 0; i < s.n; i++) {
        assert_true(sorted[rank[i]] == s.keys[i]);
        if (i) assert_true(partition_before(sorted[i - 1], sorted[i]));
    }
    mem_free(rank);
    mem_free(sorted);
    key_set_close(&s);
}

/* Every key has its place in (bucket, key) order. */
static void test_rank(void **state)
{
    (void)state;
    static const size_t sizes[] = {0, 1, 2, 1000, 200000};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        check_ranks(sizes[i], 0, 0);
        check_ranks(sizes[i], 24, 24);
        check_ranks(sizes[i], 0, 44);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rank)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
