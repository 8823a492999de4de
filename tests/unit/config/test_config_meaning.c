/* A configuration means what it says: its version and its ranges. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "common/config/load/retrieval_defaults.h"
#include "tests/unit/config/config_text.h"

#define SETS(...) ((const char *const[]){__VA_ARGS__, NULL})

static void write_file(char *path, const char *first, const char *second)
{
    int fd = mkstemp(path);
    assert_true(fd >= 0 && dprintf(fd, "%s%s", first, second) > 0);
    close(fd);
}

/* Loads a file that has the lines `outer` and includes the least one, which has `inner`. */
static struct settings *load_two(const char *outer, const char *inner)
{
    char base[] = "/tmp/mtps-config-XXXXXX", top[] = "/tmp/mtps-config-XXXXXX", include[64];
    write_file(base, inner, config_least);
    snprintf(include, sizeof include, "include: %s\n", base);
    write_file(top, include, outer);
    struct settings *s = NULL;
    struct error err;
    enum status st = settings_load(top, NULL, 0, &s, &err);
    unlink(base);
    unlink(top);
    if (st != ST_OK) fail_msg("%s", err.text);
    return s;
}

static void check_version(struct settings *s, bool second)
{
    const struct values_cfg *v = &s->data.values;
    assert_int_equal(s->version, second ? 2 : 1);
    assert_int_equal(v->reading, second ? READ_NORMALIZED : READ_AS_WRITTEN);
    assert_true(v->hex_ids == second && v->typed == second);
    settings_destroy(s);
}

static void the_outermost_file_decides_the_version(void **state)
{
    (void)state;
    check_version(load_two("", "version: 1\n"), true);
    check_version(load_two("version: 1\n", "version: 2\n"), false);
    check_version(load_two("version: 2\n", "version: 1\n"), true);
    check_version(load_two("version: 2\n", ""), true);
}

static void an_open_version_is_the_checkpoints(void **state)
{
    (void)state;
    static const struct {
        const char *outer, *inner, *checkpoint;
        bool second;
    } rows[] = {
        {"", "version: 2\n", "version: 2\n", true},
        {"", "version: 2\n", "version: 1\ndata: {}\n", false},
        {"version: 1\n", "version: 2\n", "version: 2\n", false},
        {"version: 2\n", "version: 2\n", "version: 1\n", true},
        {"", "version: 1\n", "version: 2\n", true},
        {"", "", "version: 2\n", true},
        {"", "", "version: 1\ndata: {}\n", false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct settings *s = load_two(rows[i].outer, rows[i].inner);
        assert_int_equal(settings_inherit(s, rows[i].checkpoint, INHERIT_WEIGHTS, NULL), ST_OK);
        check_version(s, rows[i].second);
    }
    struct settings *s = load_two("", "");
    assert_int_equal(settings_inherit(s, "version: 2\ndata: {values: as_written}\n", INHERIT_WEIGHTS, NULL), ST_OK);
    assert_int_equal(s->data.values.reading, READ_AS_WRITTEN);
    settings_destroy(s);
}

static void the_stored_text_has_the_resolved_keys(void **state)
{
    (void)state;
    struct settings *s = config_more("version: 2\n");
    char *text;
    assert_int_equal(settings_print(s, false, &text, NULL), ST_OK);
    struct settings *stored = config_parse(text, SETS("version=1"));
    const struct values_cfg *v = &stored->data.values;
    assert_true(v->reading == READ_NORMALIZED && v->hex_ids && v->typed);
    settings_destroy(stored);
    settings_destroy(s);
    mem_free(text);
}

static void check_resume(const char *const *then, const char *const *now, const char *want)
{
    struct settings *a = config_parse(config_least, then), *b = config_parse(config_least, now);
    char *text;
    size_t n;
    assert_int_equal(settings_diff_resume(a, b, &text, &n, NULL), ST_OK);
    assert_string_equal(text, want);
    mem_free(text);
    settings_destroy(a);
    settings_destroy(b);
}

static void resuming_across_versions_names_the_key(void **state)
{
    (void)state;
    check_resume(NULL, SETS("version=2"), "data.values: as_written (checkpoint) != normalized (config)");
    check_resume(NULL, SETS("version=2", "data.values=as_written"), "");
    const char *const *named = SETS("features=[{name: default, dim: 3}]");
    check_resume(named, named, "");
}

static void check_list(const struct list_cfg *list, const char *want)
{
    char got[200] = "";
    for (size_t i = 0; i < list->n; i++)
        snprintf(got + strlen(got), sizeof got - strlen(got), "%s%s", i ? " " : "", list->v[i]);
    assert_string_equal(got, want);
}

static void ranges_list_columns_everywhere(void **state)
{
    (void)state;
    struct settings *s = load_two("data:\n"
                                  "  columns: [clicked, I08..10, X1..2]\n"
                                  "  slot: {fixed: f1..2}\n"
                                  "  joins: [{files: b, key: k1, columns: [k1..3]}]\n"
                                  "  counters: [{name: n, of: [u1..2], time: t}]\n"
                                  "features:\n"
                                  "  - {names: [a1..9], except: [a2..3]}\n"
                                  "  - {name: x, column: X1..2}\n",
                                  "");
    check_list(&s->data.train.columns, "clicked I08 I09 I10 X1..2");
    check_list(&s->data.slot.fixed, "f1 f2");
    check_list(&s->data.joins[0].source.columns, "k1 k2 k3");
    check_list(&s->data.counters[0].of, "u1 u2");
    check_list(&s->features[2].except, "a2 a3");
    settings_destroy(s);
}

static void a_stored_name_is_no_range(void **state)
{
    (void)state;
    struct settings *s = config_parse("data: {train: a, eval: b, columns: [X1..2]}\n"
                                      "features: [{name: u}]\n"
                                      "tasks: {y: {label: y}}\n"
                                      "model: {type: lr}\n",
                                      SETS("data.eval.columns=[X1..2]"));
    check_list(&s->data.train.columns, "X1..2");
    check_list(&s->data.eval.columns, "X1 X2");
    settings_destroy(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_outermost_file_decides_the_version),
                                       cmocka_unit_test(an_open_version_is_the_checkpoints),
                                       cmocka_unit_test(the_stored_text_has_the_resolved_keys),
                                       cmocka_unit_test(resuming_across_versions_names_the_key),
                                       cmocka_unit_test(ranges_list_columns_everywhere),
                                       cmocka_unit_test(a_stored_name_is_no_range)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
