/* cli/job/vectors/table_file: rows in any order and spelling, and refusals with their line. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "cli/job/vectors/table_file.h"
#include "common/base/partition.h"
#include "tests/lib/failing.h"
#include "tests/lib/tmpdir.h"

static struct tmpdir dir;
static char path[300];

static enum status reads(const char *text, struct keyed_rows *out, struct error *err)
{
    const char *name = *text == '{' ? "rows.jsonl" : "rows.csv";
    tmpdir_write(&dir, name, text);
    tmpdir_path(&dir, name, path, sizeof path);
    return table_file_read((struct table_file){"user", path}, (struct id_rule){0}, out, err);
}

static const struct keyed_row *find(const struct keyed_rows *t, uint64_t key)
{
    for (size_t i = 0; i < t->n_places; i++)
        if (t->places[i].key == key) return keyed_rows_at(t, t->places[i].row);
    fail_msg("no key %llu", (unsigned long long)key);
    return NULL;
}

static void ids_become_sorted_rows(UNUSED void **state)
{
    struct keyed_rows t;
    struct error err;
    assert_int_equal(
        reads("id,w0,count,w1,last_step\nu1,0.5,7,-1e-3,9\n\n\"a,b\", 2 ,1,3,0\n\"c\"\"d\",1,2,3,4\n", &t, &err),
        ST_OK);
    assert_true(t.has_hashes && t.n_places == 3 && t.dim == 2);
    for (size_t i = 1; i < t.n_places; i++) assert_true(partition_before(t.places[i - 1].key, t.places[i].key));
    const struct keyed_row *row = find(&t, hash_id("u1", 2));
    assert_true(row->weights[0] == 0.5F && row->weights[1] == -1e-3F && row->count == 7 && row->last_step == 9);
    row = find(&t, hash_id("a,b", 3));
    assert_true(row->weights[0] == 2 && row->weights[1] == 3);
    (void)find(&t, hash_id("c\"d", 3));
    keyed_rows_close(&t);
}

static void all_spellings_give_the_same_bits(UNUSED void **state)
{
    static const char *const files[] = {"id,w0,w1\n7,0.25,-0\n",
                                        "\xef\xbb\xbfID,w0,w1\r\n7,2.5e-1,-0.0\r\n",
                                        "w1,title,id,w0\n-0,x,7,0.25\n",
                                        ",Unnamed: 0,id,0,1\n0,0,7,0.25,-0\n",
                                        "user,a,b\n7.0,0.25,-0\n",
                                        "id;w0;w1\n7;0,25;-0\n",
                                        "id\tw0\tw1\n7\t0.25\t-0\n",
                                        "id,vector\n7,\"[0.25, -0.0]\"\n",
                                        "id,embedding\n7,[ 0.25 -0. ]\n",
                                        "id,count,w0,w1\n7,,0.25,-0\n",
                                        "{\"id\": 7, \"vector\": [0.25, -0.0]}\n",
                                        "{\"w0\": 0.25, \"w1\": -0.0, \"id\": \"7\"}\n"};
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        struct keyed_rows t;
        struct error err;
        if (reads(files[i], &t, &err) != ST_OK) fail_msg("%s: %s", files[i], err.text);
        assert_true(t.n_rows == 1 && t.dim == 2);
        if (memcmp((const void *)find(&t, hash_id("7", 1))->weights, (const void *)(float[]){0.25F, -0.0F}, 8) != 0)
            fail_msg("%s has other bits", files[i]);
        keyed_rows_close(&t);
    }
}

static void keys_are_numbers(UNUSED void **state)
{
    struct keyed_rows t;
    struct error err;
    assert_int_equal(reads("key,w\n18446744073709551615,1\n0,2\n", &t, &err), ST_OK);
    assert_true(!t.has_hashes && t.n_places == 2);
    assert_true(*find(&t, UINT64_MAX)->weights == 1 && *find(&t, 0)->weights == 2);
    keyed_rows_close(&t);
}

static void an_id_keeps_its_own_vector_beside_another_spelling(UNUSED void **state)
{
    struct keyed_rows t;
    struct error err;
    assert_int_equal(reads("id,w0\n5.0,1\n5,2\n", &t, &err), ST_OK);
    assert_true(t.n_places == 2 && *find(&t, hash_id("5", 1))->weights == 2);
    keyed_rows_close(&t);
}

static void no_rows_are_no_error(UNUSED void **state)
{
    struct keyed_rows t;
    struct error err;
    assert_int_equal(reads("id,w0\n", &t, &err), ST_OK);
    assert_true(t.n_places == 0 && t.dim == 1);
    keyed_rows_close(&t);
}

/* What is wrong is told with its line, and nothing is left. */
static void mistakes_are_told(UNUSED void **state)
{
    static const struct {
        const char *text, *message;
    } bad[] = {{"name,w\nx,1\n", ": has no column 'id' or 'key'; its first column is 'name'"},
               {"id,count\nx,1\n", ": has no column for embedding values"},
               {"id,w0,w2\nx,1,2\n", ": has no column 'w1'"},
               {"id,w0,vector\nx,1,2\n", ": has both"},
               {"id,w0\nx,1\ny\n", ".csv:3:"},
               {"id,w0\nx,\n", ":2: column w0: a value is missing"},
               {"id,w0\nx,NaN\n", ":2: column w0: 'NaN' is not a finite number"},
               {"id,w0\nx,1e39\n", ":2: column w0: '1e39' is not a finite number"},
               {"id,w\nx,1x\n", ":2: column w: '1x' is not a finite number"},
               {"id,count,w\nx,-1,1\n", ":2: column count: expected a whole number"},
               {"id,w\n\"x,1\n", ".csv:2:"},
               {"id,w\n\"x\"y,1\n", ".csv:2:"},
               {"{\"id\":1,\"vector\":[1,2]}\n{\"id\":2,\"vector\":[1]}\n", ":2: the vector has 1 numbers"},
               {"{\"id\":1,\"vector\":[1]}\n{\"id\":2,\"vector\":[1,2]}\n", ":2: the vector has 2 numbers"},
               {"{\"id\":1,\"vector\":[1,null]}\n", ":1: column vector: a value is missing"},
               {"{\"id\":1,\"vector\":[]}\n", ":1: column vector: a value is missing"},
               {"key,w\n1,1\n2,1\n1,1\n", ": rows 1 and 3 have the same key"}};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        struct keyed_rows t;
        struct error err;
        uint64_t before = mem_live_bytes();
        if (reads(bad[i].text, &t, &err) != ST_DATA) fail_msg("%s is not refused", bad[i].text);
        if (!strstr(err.text, bad[i].message)) fail_msg("'%s' lacks '%s'", err.text, bad[i].message);
        assert_int_equal(mem_live_bytes(), before);
    }
}

/* Running out of memory anywhere leaves nothing behind. */
static void every_failed_allocation_is_told(UNUSED void **state)
{
    struct keyed_rows t;
    struct error err;
    EACH_ALLOCATION_FAILS(reads("id,w\nb,1\na,2\n", &t, &err));
    keyed_rows_close(&t);
}

static int set_up(void **state)
{
    (void)state;
    tmpdir_create(&dir);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    tmpdir_remove(&dir);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ids_become_sorted_rows),
        cmocka_unit_test(all_spellings_give_the_same_bits),
        cmocka_unit_test(keys_are_numbers),
        cmocka_unit_test(an_id_keeps_its_own_vector_beside_another_spelling),
        cmocka_unit_test(no_rows_are_no_error),
        cmocka_unit_test(mistakes_are_told),
        cmocka_unit_test(every_failed_allocation_is_told),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
