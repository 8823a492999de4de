/* common/config/print/diff.h: which changes only add features to a model, keep all its weights, or grow it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/config/config.h"
#include "common/config/print/diff.h"

#define MODEL(inputs) "{type: blocks, blocks: [{name: t, mlp: {out: 1}, of: " inputs "}], output: [t]}"

static struct settings *parse(const char *const *sets, size_t n)
{
    static const char BASE[] = "version: 2\ndata: {train: log}\nfeatures: [{names: [a, b, c]}]\n"
                               "hot_start: {from: old}\n"
                               "tasks: {click: {label: click}}\nmodel: " MODEL("[a, b]");
    struct settings *s = NULL;
    struct error err = {0};
    if (settings_parse(BASE, "test.yaml", sets, n, &s, &err) != ST_OK) fail_msg("%s", err.text);
    return s;
}

static void each_change_has_its_kind(UNUSED void **state)
{
    static const struct {
        const char *sets[3];
        enum model_change expected;
    } changes[] = {
        {{"features=[{names: [x, a, b, c]}]"}, CHANGE_ADDS_FEATURES},
        {{"features=[{names: [a, b, c]}, {name: x, dim: 2}, {name: y, kind: dense}]"}, CHANGE_ADDS_FEATURES},
        {{"features=[{names: [a, b, c]}, {name: x, cross: [a, b]}]"}, CHANGE_ADDS_FEATURES},
        {{"features=[{names: [a, b, c, x]}]", "model=" MODEL("[a, x, b]")}, CHANGE_ADDS_FEATURES},
        {{"features=[{names: [a, b, c, x]}]", "model=" MODEL("[a, x]")}, CHANGE_OTHER},
        {{"features=[{names: [a, b, c, x]}]", "model=" MODEL("[a, b, c]")}, CHANGE_OTHER},
        {{"features=[{names: [a, b, c, x]}]", "seed=77"}, CHANGE_ADDS_FEATURES},
        {{"features=[{names: [a, b, x]}]"}, CHANGE_OTHER},
        {{"features=[{names: [a, b]}, {name: c, dim: 2}, {name: x}]"}, CHANGE_OTHER},
        {{"features=[{names: [a, b]}, {name: c, column: d}, {name: x}]"}, CHANGE_OTHER},
        {{"train.epochs=3"}, CHANGE_NONE},
        {{"seed=77", "tables.default.init={uniform: 0.3}"}, CHANGE_KEEPS_WEIGHTS},
        {{"features=[{names: [a, b]}]"}, CHANGE_KEEPS_WEIGHTS},
        {{"features=[{names: [a, c]}]", "model=" MODEL("[a]")}, CHANGE_KEEPS_WEIGHTS},
        {{"features=[{names: [a, c]}]", "model=" MODEL("[a, c]")}, CHANGE_OTHER},
        {{"features=[{names: [a, b]}]", "tables.default.dim=3"}, CHANGE_OTHER},
        {{"features=[{names: [a, b]}, {name: c, column: d}]"}, CHANGE_OTHER},
        {{"features=[{names: [a, b]}, {name: c, column: d}]", "hot_start.rename={feature/c: feature/c}"},
         CHANGE_KEEPS_WEIGHTS},
        {{"features=[{names: [a, x, c]}]", "model=" MODEL("[a, x]"),
          "hot_start.rename={feature/x: feature/b, table/x: table/b}"},
         CHANGE_KEEPS_WEIGHTS},
        {{"features=[{names: [a, x, c]}]", "model=" MODEL("[a, x]"), "hot_start.rename={feature/x: feature/b}"},
         CHANGE_OTHER}};
    struct settings *then = parse(NULL, 0);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        const char *const *sets = changes[i].sets;
        struct settings *now = parse(sets, sets[2] ? 3 : sets[1] ? 2 : 1);
        enum model_change change;
        assert_int_equal(settings_model_change(then, now, &change, NULL), ST_OK);
        if (change != changes[i].expected) fail_msg("change %zu", i);
        settings_destroy(now);
    }
    settings_destroy(then);
}

#define EXPERTS(keys, reader)                                                                                          \
    "model={type: blocks, output: [t], blocks: [{name: e, of: [a], " keys "}, "                                        \
    "{name: m, " reader "}, {name: t, mlp: {out: 1}}]}"
#define MIXTURE "mixture: {experts: [e]}, of: [a]"

static void only_larger_sizes_are_growth(UNUSED void **state)
{
    static const char MMOE[] = "model={type: mmoe, experts: {count: 4, layers: [64]}, towers: {layers: [32]}}";
    static const char PLE[] =
        "model={type: ple, experts: {own: 1, shared: 2, levels: 2, layers: [8]}, towers: {layers: []}}";
    static const char DNN[] = "model={type: dnn, bottom: {layers: [128, 64]}, cross: {layers: 1}}";
    static const struct {
        const char *before, *sets[2];
        bool grows;
    } changes[] = {
        {MMOE, {"model.experts.count=10"}, true},
        {MMOE, {"model.experts.count=3"}, false},
        {MMOE, {"model.experts.layers=[128]", "model.towers.layers=[33]"}, true},
        {MMOE, {"model.experts.layers=[128]", "model.towers.layers=[31]"}, false},
        {MMOE, {"model.experts.layers=[64, 64]"}, false},
        {MMOE, {"model.gates.layers=[8]"}, false},
        {MMOE, {"tables.default.dim=32"}, true},
        {MMOE, {"tables.a.dim=32"}, true},
        {MMOE, {"tables.default.dim=32", "tables.a.dim=8"}, false},
        {MMOE, {"tables.default.dim=32", "features=[{names: [a, b]}]"}, true},
        {MMOE, {"tables.default.dim=32", "features=[{names: [a, b, c, x]}]"}, false},
        {MMOE, {"model.experts.count=8", "model.type=omoe"}, false},
        {MMOE, {"model.members=2"}, false},
        {MMOE, {"tasks.click.own_dim=8"}, false},
        {PLE, {"model.experts.own=2", "model.experts.shared=3"}, true},
        {PLE, {"tasks.click.own=2"}, true},
        {PLE, {"model.experts.levels=3"}, false},
        {DNN, {"model.bottom.layers=[128, 128]"}, true},
        {DNN, {"model.bottom.layers=[256, 32]"}, false},
        {DNN, {"model.cross.layers=2"}, false},
        {EXPERTS("mlp: {layers: [4]}, count: 2", MIXTURE), {EXPERTS("mlp: {layers: [8]}, count: 3", MIXTURE)}, true},
        {EXPERTS("mlp: {layers: [4]}, count: 2", "add: {}"),
         {EXPERTS("mlp: {layers: [4]}, count: 3", "add: {}")},
         false},
        {EXPERTS("cross: {layers: 1}", MIXTURE), {EXPERTS("cross: {layers: 2}", MIXTURE)}, false}};
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        const char *const sets[] = {changes[i].before, changes[i].sets[0], changes[i].sets[1]};
        struct settings *then = parse(sets, 1), *now = parse(sets, sets[2] ? 3 : 2);
        enum model_change change;
        assert_int_equal(settings_model_change(then, now, &change, NULL), ST_OK);
        if (change != (changes[i].grows ? CHANGE_GROWS : CHANGE_OTHER)) fail_msg("change %zu", i);
        settings_destroy(now);
        settings_destroy(then);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_change_has_its_kind),
                                       cmocka_unit_test(only_larger_sizes_are_growth)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
