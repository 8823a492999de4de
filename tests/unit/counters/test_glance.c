#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/config/config.h"
#include "data/counters/finished/glance.h"

enum { ROWS = 9000, FIRST = 1700000000, NOTE_LINES = 50 }; /* three ranges of 4 MiB */

/* Only the last row has a click. With quotes, the ranges begin inside notes that look like rows. */
static void write_log(const char *path, bool has_quotes)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    fputs("user,ts,click,note\n", f);
    for (int i = 0; i < ROWS; i++) {
        fprintf(f, "u%d,%d,%s,%s", i % 7, FIRST + i, i == ROWS - 1 ? "1" : "",
                has_quotes ? "\"" : "");
        for (int k = 0; k < NOTE_LINES; k++)
            fputs(has_quotes ? "u1,1600000000,1,note\n" : "a note of some length", f);
        fputs(has_quotes ? "\"\n" : "\n", f);
    }
    assert_int_equal(fclose(f), 0);
}

static void expect_all_rows(bool has_quotes)
{
    char path[] = "/tmp/glance-XXXXXX.csv", config[512];
    struct settings *s;
    struct glance all, head;
    struct error err = {0};
    close(mkstemps(path, 4));
    write_log(path, has_quotes);
    snprintf(config, sizeof config,
             "version: 2\ncluster: {threads: 3}\nmodel: {type: lr}\n"
             "data: {train: %s, time: ts, counters: [{name: n, of: user, sum: click}]}\n"
             "features: [{name: n, kind: dense}]\ntasks: {click: {label: click}}\n",
             path);
    assert_int_equal(settings_parse(config, "test", NULL, 0, &s, &err), ST_OK);
    struct glance_spec spec = {path, true, true, FIRST + 1000, FIRST + 8500, FIRST};
    const enum status of_all = glance_at(&s->data, spec, &all, &err);
    spec.reads_all = false;
    const enum status of_head = glance_at(&s->data, spec, &head, &err);
    unlink(path);
    assert_true(of_all == ST_OK && of_head == ST_OK);
    assert_int_equal(all.rows.n, ROWS);
    assert_int_equal(all.rows.n_earlier, 1000);
    assert_int_equal(all.rows.n_later, ROWS - 8500);
    assert_true(all.rows.first == FIRST && all.rows.last == FIRST + ROWS - 1);
    assert_int_equal(all.rows.outcomes, 1);
    assert_int_equal(head.rows.outcomes, 0);
    assert_int_equal(head.rows.n, GLANCE_HEAD_ROWS);
    assert_true(all.rows.head_middle == FIRST + 128 && all.head_last == FIRST + 255);
    assert_memory_equal(all.heads, head.heads, sizeof all.heads);
    settings_destroy(s);
}

static void test_threads_count_each_row_of_a_large_file_once(void **state)
{
    (void)state;
    expect_all_rows(false);
}

static void test_lines_inside_quotes_are_no_rows(void **state)
{
    (void)state;
    expect_all_rows(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_threads_count_each_row_of_a_large_file_once),
        cmocka_unit_test(test_lines_inside_quotes_are_no_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
