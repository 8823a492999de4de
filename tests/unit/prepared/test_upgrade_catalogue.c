/* data/upgrade/retrieval.h: catalogues of the formats 1 and 2. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <math.h>

#include "data/prepared/retrieval/catalogue.h"
#include "data/prepared/rows/packed.h"

static const double TIME = 100;

/* Packs a catalogue with the one item "7", which has had 3 positive rows. Format 2 adds that the files spell it "07",
 * that those rows came at TIME, and that one item was erased. */
static void pack_catalogue(uint64_t format, uint64_t n_rests, struct buffer *out)
{
    pack_u64(out, format);
    pack_u64(out, 1);
    pack_string(out, "item");
    pack_u64(out, 1);
    pack(out, (uint64_t[]){3, 0}, 2 * sizeof(uint64_t));
    pack(out, &(uint32_t){1}, sizeof(uint32_t));
    pack_text(out, "7", 1);
    if (format == 1) return;
    pack(out, &TIME, sizeof TIME);
    pack_u64(out, 1);
    pack_u64(out, 0);
    pack_text(out, "07", 2);
    pack_text(out, &(struct latest_entry){TIME, 0, 3}, sizeof(struct latest_entry));
    pack_u64(out, 1);
    pack_u64(out, 42);
    pack(out, &(double){2 * TIME}, sizeof(double));
    pack_u64(out, n_rests);
    for (size_t k = 0; k < n_rests; k++) pack_catalogue(format, 0, out);
}

/* Also checks that every shorter part of the bytes is refused. */
static struct catalogue *open_catalogue(uint64_t format)
{
    struct buffer bytes = {0};
    struct catalogue *c;
    pack_catalogue(format, N_RESTS, &bytes);
    for (size_t n = 0; n < bytes.n; n++)
        assert_int_equal(catalogue_unpack((struct text){bytes.text, n}, &c, NULL), ST_DATA);
    assert_int_equal(catalogue_unpack((struct text){bytes.text, bytes.n}, &c, NULL), ST_OK);
    buffer_close(&bytes);
    assert_int_equal(catalogue_find(c, (struct text){"7", 1}), 0);
    assert_int_equal(catalogue_count(c, 0), 3);
    return c;
}

static void test_format_1_has_no_times_and_no_rests(UNUSED void **state)
{
    struct catalogue *c = open_catalogue(1);
    assert_true(catalogue_time(c, 0) == -(double)INFINITY);
    assert_int_equal(catalogue_latest(c)->n, 0);
    assert_null(catalogue_rest(c, REST_BEFORE_EVAL));
    catalogue_destroy(c);
}

static void test_format_2_lacks_only_the_users(UNUSED void **state)
{
    struct catalogue *c = open_catalogue(2);
    assert_int_equal(catalogue_cell(c, 0, 0).n, 2);
    assert_int_equal(catalogue_erased(c)->keys[0], 42);
    assert_true(catalogue_split_time(c) == 2 * TIME);
    assert_true(latest_rows_have(catalogue_latest(catalogue_rest(c, REST_FROM_EVAL)), TIME, 0));
    assert_int_equal(catalogue_latest(c)->users.n, 0);
    catalogue_destroy(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_format_1_has_no_times_and_no_rests),
                                       cmocka_unit_test(test_format_2_lacks_only_the_users)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
