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
        fprintf(f, "u%d,%d,%s,%s", i % 7, FIRST + i, i == ROWS - 1 ? "1" : "", has_quotes ? "\"" : "");
        for (int k = 0; k < NOTE_LINES; k++) fputs(has_quotes ? "u1,1600000000,1,note\n" : "a note of some length", f);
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
    struct glancer glancer = {&s->data, .finds_outcomes = true};
    struct glance_spec spec = {path, true, FIRST + 1000, FIRST + 8500, FIRST};
    const enum status of_all = glance_at(&glancer, spec, &all, &err);
    spec.reads_all = false;
    const enum status of_head = glance_at(&glancer, spec, &head, &err);
    glancer_close(&glancer);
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

static void write_text(const char *path, const char *text)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    fputs(text, f);
    assert_int_equal(fclose(f), 0);
}

/* The side table is emptied after the first file, so only a table that was kept gives the rows an author. */
static void test_files_with_the_same_columns_share_the_side_table(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint64_t n_rows;
    } files[] = {{"video,ts\nv1,1700000001\nv9,1700000002\n", 1},
                 {"ts,video\n1700000003,v1\n1700000004,v2\n", 2},
                 {NULL, 0},
                 {"video,ts\nv1,1700000005\nv2,1700000006\nv2,1700000007\n", 3},
                 {"video,ts,author\nv9,1700000008,a9\n", 1}};
    char log[] = "/tmp/glance-XXXXXX.csv", table[] = "/tmp/glance-XXXXXX.csv", config[512];
    struct settings *s;
    struct error err = {0};
    close(mkstemps(log, 4));
    close(mkstemps(table, 4));
    write_text(table, "video,author\nv1,a1\nv2,a2\n");
    snprintf(
        config, sizeof config,
        "version: 2\nmodel: {type: lr}\n"
        "data: {train: %s, time: ts, joins: [{files: %s, key: video}], counters: [{name: n, of: author, sum: ts}]}\n"
        "features: [{name: n, kind: dense}]\ntasks: {click: {label: click}}\n",
        log, table);
    assert_int_equal(settings_parse(config, "test", NULL, 0, &s, &err), ST_OK);
    struct glancer glancer = {.data = &s->data};
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        struct glance found;
        if (files[i].text) write_text(log, files[i].text);
        assert_int_equal(glance_at(&glancer, (struct glance_spec){.path = log}, &found, &err),
                         files[i].text ? ST_OK : ST_NOINPUT);
        assert_int_equal(found.rows.n, files[i].n_rows);
        write_text(table, "video,author\n");
        unlink(log);
    }
    glancer_close(&glancer);
    unlink(table);
    settings_destroy(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_threads_count_each_row_of_a_large_file_once),
        cmocka_unit_test(test_lines_inside_quotes_are_no_rows),
        cmocka_unit_test(test_files_with_the_same_columns_share_the_side_table),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
