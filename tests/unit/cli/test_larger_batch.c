/* The settings that go with a larger batch. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/plan/larger_batch.h"
#include "common/base/containers/buffer.h"
#include "tests/lib/tmpdir.h"

#define BASE                                                                             \
    "version: 2\n"                                                                       \
    "data: {train: log.csv, user: user}\n"                                               \
    "features: [{names: [user, item, tag]}, {name: day, dim: 16}]\n"
#define RANKING BASE "tasks: {click: {label: click}}\nmodel: {type: fm}\n"

/* Compares the assignments for a batch of 4,096 with `want`, which has one in each line, and checks
 * that the configuration loads with them. */
static void expect_sets(const char *yaml, bool has_wide_part, const char *want)
{
    struct tmpdir dir;
    char path[512];
    tmpdir_create(&dir);
    tmpdir_write(&dir, "job.yaml", yaml);
    tmpdir_path(&dir, "job.yaml", path, sizeof path);
    const char *given[] = {"train.batch_size=1024"};
    const struct common_args args = {.config = path, .sets = given, .n_sets = 1};
    struct settings *before, *after;
    struct larger_batch b;
    struct buffer got = {0};
    struct error err;
    assert_int_equal(settings_load(path, given, 1, &before, &err), ST_OK);
    assert_int_equal(larger_batch_make(&args, before, has_wide_part, 4096, &b, &err),
                     ST_OK);
    assert_int_equal(settings_load(path, (const char *const *)b.sets, b.n, &after, &err),
                     ST_OK);
    tmpdir_remove(&dir);
    for (size_t i = b.n_given; i < b.n; i++) buffer_printf(&got, "%s\n", b.sets[i]);
    assert_string_equal(got.text, want);
    buffer_close(&got);
    larger_batch_close(&b);
    settings_destroy(before);
    settings_destroy(after);
}

static void test_defaults(void **state)
{
    (void)state;
    expect_sets(RANKING, true,
                "train.optimizer.adam.lr=0.002\n"
                "model.wide.optimizer.ftrl.beta=2.5e-05\n"
                "tables.default.optimizer.adagrad.initial_accumulator=6.25e-09\n");
}

static void test_each_optimizer_has_its_rule(void **state)
{
    (void)state;
    expect_sets(RANKING "train: {optimizer: {adam: {lr: 0.01, weight_decay: 0.1}}}\n"
                        "tables:\n"
                        "  default: {optimizer: sgd}\n"
                        "  user: {optimizer: rowwise_adagrad}\n"
                        "  item: {optimizer: {ftrl: {beta: 1, l1: 2, l2: 8}}}\n"
                        "  tag: {optimizer: {adagrad: {initial_accumulator: 0}}}\n",
                false,
                "train.optimizer.adam.lr=0.02\n"
                "train.optimizer.adam.weight_decay=0.2\n"
                "tables.default.optimizer.sgd.lr=0.4\n"
                "tables.user.optimizer.rowwise_adagrad.initial_accumulator=6.25e-09\n"
                "tables.item.optimizer.ftrl.beta=0.25\n"
                "tables.item.optimizer.ftrl.l1=0.5\n"
                "tables.item.optimizer.ftrl.l2=2\n");
}

/* `item` repeats the default's value, so the default does not reach it. The table of the items'
 * biases follows `item`. */
static void test_only_a_table_with_its_own_value_is_named(void **state)
{
    (void)state;
    expect_sets(BASE "tasks: {next: {retrieve: {item: item}}}\n"
                     "train: {optimizer: sgd}\n"
                     "tables:\n"
                     "  default: {optimizer: {adagrad: {initial_accumulator: 16}}}\n"
                     "  user: {optimizer: {adagrad: {lr: 0.5}}}\n"
                     "  item: {optimizer: {adagrad: {initial_accumulator: 16}}}\n",
                false,
                "train.optimizer.sgd.lr=0.04\n"
                "tables.default.optimizer.adagrad.initial_accumulator=1\n"
                "tables.item.optimizer.adagrad.initial_accumulator=1\n");
}

static void test_the_schedule_keeps_its_length_in_examples(void **state)
{
    (void)state;
    expect_sets(RANKING "tables: {default: {optimizer: sgd}}\n"
                        "train:\n"
                        "  optimizer: {adagrad: {weight_decay: 0.5}}\n"
                        "  max_steps: 8000\n"
                        "  schedule: {warmup_steps: 10, decay: {step: {every: 2}}}\n",
                false,
                "train.optimizer.adagrad.initial_accumulator=0.00625\n"
                "train.optimizer.adagrad.weight_decay=2\n"
                "tables.default.optimizer.sgd.lr=0.4\n"
                "train.max_steps=2000\n"
                "train.schedule.warmup_steps=3\n"
                "train.schedule.decay.step.every=1\n");
}

static void test_limits(void **state)
{
    (void)state;
    assert_int_equal(larger_batch_limit(1000, 0), 1000);
    assert_int_equal(larger_batch_limit(1000, 799), 1000);
    assert_int_equal(larger_batch_limit(1000, 800), 2000);
    assert_int_equal(larger_batch_limit(1024, 29297), 65536);
    assert_int_equal(larger_batch_limit(1024, 4000000), 65536);
    assert_int_equal(larger_batch_limit(1 << 19, 4000000), 1 << 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_defaults),
        cmocka_unit_test(test_each_optimizer_has_its_rule),
        cmocka_unit_test(test_only_a_table_with_its_own_value_is_named),
        cmocka_unit_test(test_the_schedule_keeps_its_length_in_examples),
        cmocka_unit_test(test_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
