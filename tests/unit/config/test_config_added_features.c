/* common/config/print/diff.h: which changes only add features to a model. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/config/config.h"
#include "common/config/print/diff.h"

#define MODEL(inputs)                                                                    \
    "{type: blocks, blocks: [{name: t, mlp: {out: 1}, of: " inputs "}], output: [t]}"

static struct settings *parse(const char *const *sets, size_t n)
{
    static const char BASE[] =
        "version: 2\ndata: {train: log}\nfeatures: [{names: [a, b, c]}]\n"
        "tasks: {click: {label: click}}\nmodel: " MODEL("[a, b]");
    struct settings *s = NULL;
    struct error err = {0};
    if (settings_parse(BASE, "test.yaml", sets, n, &s, &err) != ST_OK)
        fail_msg("%s", err.text);
    return s;
}

static void only_additions_keep_the_model(UNUSED void **state)
{
    static const struct {
        const char *sets[2];
        bool expected;
    } changes[] = {
        {{"features=[{names: [x, a, b, c]}]"}, true},
        {{"features=[{names: [a, b, c]}, {name: x, dim: 2}, {name: y, kind: dense}]"},
         true},
        {{"features=[{names: [a, b, c]}, {name: x, cross: [a, b]}]"}, true},
        {{"features=[{names: [a, b, c, x]}]", "model=" MODEL("[a, x, b]")}, true},
        {{"features=[{names: [a, b, c, x]}]", "model=" MODEL("[a, x]")}, false},
        {{"features=[{names: [a, b, c, x]}]", "model=" MODEL("[a, b, c]")}, false},
        {{"features=[{names: [a, b, c, x]}]", "seed=77"}, false},
        {{"features=[{names: [a, b, x]}]"}, false},
        {{"features=[{names: [a, b]}, {name: c, dim: 2}, {name: x}]"}, false},
        {{"features=[{names: [a, b]}, {name: c, column: d}, {name: x}]"}, false}};
    struct settings *then = parse(NULL, 0);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        struct settings *now = parse(changes[i].sets, changes[i].sets[1] ? 2 : 1);
        bool is_same, only_adds;
        assert_int_equal(settings_keep_model(then, now, false, &is_same, NULL), ST_OK);
        assert_int_equal(settings_keep_model(then, now, true, &only_adds, NULL), ST_OK);
        if (is_same || only_adds != changes[i].expected) fail_msg("change %zu", i);
        settings_destroy(now);
    }
    settings_destroy(then);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_additions_keep_the_model)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
