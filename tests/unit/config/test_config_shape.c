/* The batch, lanes, staleness and wire format that auto chooses, and those that a resume keeps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "common/config/large_batch.h"
#include "common/config/shape.h"
#include "common/config/small_batch.h"
#include "tests/unit/config/config_text.h"

static const struct shape_facts large = {.rows = 100000000, .params = 500000};
static const char SHORT[] = "1024/1024 lanes 2 stale 0,0 f32";
static const char LONG[] = "65536/1024 lanes 64 stale 1,0 bf16";

/* The shape must also come back from the stored configuration. */
static void expect_shape(struct settings *s, struct run_shape shape, const char *want)
{
    char got[128], *text, *again;
    struct error err;
    snprintf(got, sizeof got, "%zu/%zu lanes %zu stale %d,%d %s%s", shape.batch, shape.base, shape.lanes,
             (int)shape.staleness, (int)shape.network_staleness, shape.wire == WIRE_FORMAT_BF16 ? "bf16" : "f32",
             shape.batch > shape.base && !shape.rescales_beta2 ? ", beta2 as it is" : "");
    assert_string_equal(got, want);
    assert_int_equal(shape_set(s, shape, &err), ST_OK);
    assert_int_equal(settings_print(s, false, &text, &err), ST_OK);
    struct settings *stored = config_parse(text, NULL);
    assert_true(shape_equal(shape_of(stored), shape));
    assert_true(shape_equal(shape_for(stored, large, 5), shape_begun(stored, shape)));
    assert_int_equal(settings_print(stored, false, &again, &err), ST_OK);
    assert_string_equal(again, text);
    mem_free(text);
    mem_free(again);
    settings_destroy(stored);
    settings_destroy(s);
}

/* What `mtps config show` prints must give the same. */
static void expect_new(const char *lines, struct shape_facts facts, const char *want)
{
    struct settings *s = config_more(lines);
    struct error err;
    char *text;
    assert_int_equal(settings_print(s, false, &text, &err), ST_OK);
    struct settings *shown = config_parse(text, NULL);
    mem_free(text);
    expect_shape(s, shape_for(s, facts, 2), want);
    expect_shape(shown, shape_for(shown, facts, 2), want);
}

static struct shape_facts rows(uint64_t n)
{
    return (struct shape_facts){.rows = n, .params = large.params};
}

static void test_the_batch_leaves_enough_steps(void **state)
{
    (void)state;
    expect_new("", rows(32767999), SHORT);
    expect_new("", rows(32768000), "8192/1024 lanes 8 stale 1,0 bf16");
    expect_new("", rows(49152000), "16384/1024 lanes 16 stale 1,0 bf16");
    expect_new("", rows(65535999), "16384/1024 lanes 16 stale 1,0 bf16");
    expect_new("", rows(98303999), "32768/1024 lanes 32 stale 1,0 bf16");
    expect_new("", large, LONG);
    expect_new("", rows(524287999), LONG);
    expect_new("", rows(UINT64_MAX), "131072/1024 lanes 128 stale 1,0 bf16");
    expect_new("train: {epochs: 100}\n", rows(1000000), LONG);
    expect_new("train: {epochs: 0.05}\n", large, SHORT);
    expect_new("train: {epochs: 100000}\n", rows(60000), SHORT);
    expect_new("train: {base_batch_size: 10}\n", rows(480000), "160/10 lanes 16 stale 1,0 bf16");
}

static void expect_lowered(const char *lines, struct shape_facts facts, const char *want)
{
    struct settings *s = config_more(lines);
    expect_shape(s, small_batch_choose(s, facts.rows, 0, 2, shape_for(s, facts, 2)).shape, want);
}

static void test_a_small_log_gets_more_steps(void **state)
{
    (void)state;
    static const char *const keep_base[] = {"train: {batch_size: 1024}\n",
                                            "train: {base_batch_size: 1024}\n",
                                            "train: {batch_size: auto, max_steps: 5}\n",
                                            "train: {schedule: {decay: {step: {every: 5, factor: 0.5}}}}\n",
                                            "publish: {max_age: 5}\n",
                                            "hot_start: {from: a, new_task: {only_new: 20}}\n",
                                            "hot_start: {from: a, new_task: {ramp: 20}}\n",
                                            "hot_start: {from: a, new_task: {open: 20}}\n",
                                            "hot_start: {from: a, freeze: [{names: [table], until: 20}]}\n",
                                            "hot_start: {from: a, rows: {max_age: 500}}\n",
                                            "train: {epochs: 2}\n",
                                            "train: {optimizer: {adam: {lr: 0.01, weight_decay: 1}}}\n",
                                            "tables: {default: {l2: 0.001}}\n",
                                            "train: {optimizer: adagrad}\n",
                                            "follow: {enabled: true}\n"};
    for (size_t i = 0; i < sizeof keep_base / sizeof *keep_base; i++) expect_lowered(keep_base[i], rows(14000), SHORT);
    expect_lowered("", rows(307200), SHORT);
    expect_lowered("", large, LONG);
    static const char *const unrelated[] = {"hot_start: {from: a, freeze: [{names: [table]}]}\n",
                                            "hot_start: {from: a, rows: {max_age: 100000}}\n",
                                            "hot_start: {from: a, new_task: {ramp: 5, open: 5}}\n",
                                            "hot_start: {from: a, new_task: {only_new: 110, ramp: 5}}\n",
                                            "hot_start: {from: a, new_task: {only_new: 55}}\ntrain: {epochs: 0.5}\n",
                                            "log: {every: 5 steps}\n",
                                            "checkpoint: {every: 5 steps}\n",
                                            "train: {max_steps: 110}\n",
                                            "train: {schedule: {warmup_steps: 5}}\n",
                                            "train: {optimizer: {adam: {weight_decay: 0.01}}}\n"};
    for (size_t i = 0; i < sizeof unrelated / sizeof *unrelated; i++)
        expect_lowered(unrelated[i], rows(14000), "128/128 lanes 2 stale 0,0 f32");
    expect_lowered("train: {max_steps: 109}\n", rows(14000), "256/256 lanes 2 stale 0,0 f32");
    expect_lowered("", rows(307199), "512/512 lanes 2 stale 0,0 f32");
    expect_lowered("", rows(76800), "256/256 lanes 2 stale 0,0 f32");
    expect_lowered("train: {batch_size: auto}\n", rows(10), "128/128 lanes 2 stale 0,0 f32");
    expect_lowered("train: {lanes: 256}\n", rows(10), "256/256 lanes 256 stale 0,0 f32");
}

static void test_some_runs_count_one_epoch(void **state)
{
    (void)state;
    const char *const sets[] = {"data.valid.fraction=0.1", "train={epochs: 100, early_stop: {}}", NULL};
    struct settings *s = config_parse(config_least, sets);
    expect_shape(s, shape_for(s, rows(1000000), 2), SHORT);
    expect_new("train: {epochs: 100}\ntables: {default: {evict: {each_epoch: true}}}\n", rows(1000000), SHORT);
}

static void test_the_model_limits_batch_and_lanes(void **state)
{
    (void)state;
    expect_new("", (struct shape_facts){large.rows, 100, 400, false}, "65536/1024 lanes 16 stale 1,0 bf16");
    expect_new("", (struct shape_facts){large.rows, 500000, 4000, false}, "16384/1024 lanes 16 stale 1,0 bf16");
}

static void test_the_file_decides_what_it_names(void **state)
{
    (void)state;
    static const char *const keep_base[] = {"train: {batch_size: 1024}\n",
                                            "train: {max_steps: 5000}\n",
                                            "train: {schedule: {warmup_steps: 5}}\n",
                                            "train: {schedule: {decay: {step: {every: 9}}}}\n",
                                            "train: {fresh_steps: 5}\n",
                                            "train: {batch_size: auto, optimizer: sgd}\n",
                                            "train: {optimizer: adagrad}\n",
                                            "train: {batch_size: auto, optimizer: {adam: {weight_decay: 0.1}}}\n",
                                            "tables: {default: {optimizer: adam}}\n",
                                            "hot_start: {from: old, new_task: {ramp: 5}}\n",
                                            "hot_start: {from: old, freeze: [{names: [\"table/*\"], until: 5}]}\n",
                                            "train: {batch_size: auto}\nfollow: {enabled: true}\n"};
    for (size_t i = 0; i < sizeof keep_base / sizeof *keep_base; i++) expect_new(keep_base[i], large, SHORT);
    /* 97,656 steps at lr 0.001 allow a weight decay of up to 0.01024. */
    expect_new("train: {optimizer: {adam: {weight_decay: 0.01}}}\n", large, LONG);
    expect_new("train: {optimizer: {adam: {weight_decay: 0.011}}}\n", large, SHORT);
    expect_new("train: {epochs: 2, optimizer: {adam: {weight_decay: 0.01}}}\n", large, SHORT);
    expect_new("log: {every: 5 steps}\ncheckpoint: {every: 5 steps}\n", large, LONG);
    expect_new("train: {batch_size: auto, max_steps: 5}\n", large, LONG);
    expect_new("train: {lanes: 4, staleness: 0}\ncluster: {wire: f32}\n", large, "65536/1024 lanes 4 stale 0,0 f32");
    expect_new("train: {network_staleness: 1}\n", large, "65536/1024 lanes 64 stale 1,1 bf16");
    expect_new("train: {rescale_beta2: false}\n", large, "65536/1024 lanes 64 stale 1,0 bf16, beta2 as it is");
    expect_new("train: {batch_size: 4096, base_batch_size: 1024}\n", large, "4096/1024 lanes 2 stale 0,0 f32");
    expect_new("train: {staleness: 2}\n", large, "65536/1024 lanes 64 stale 2,2 bf16");
}

static void expect_resumed(const char *lines, struct run_shape then, const char *want)
{
    struct settings *s = config_more(lines);
    expect_shape(s, shape_resumed(s, then), want);
}

static void test_a_resume_keeps_what_is_open(void **state)
{
    (void)state;
    const struct run_shape raised = {65536, 1024, 64, 1, 0, WIRE_FORMAT_BF16, true, false};
    const struct run_shape stale = {65536, 1024, 64, 1, 1, WIRE_FORMAT_BF16, false, false};
    const struct run_shape named = {256, 256, 1, 2, 0, WIRE_FORMAT_F32, false, false};
    expect_resumed("train: {epochs: 1000}\n", raised, LONG);
    expect_resumed("", stale, "65536/1024 lanes 64 stale 1,1 bf16, beta2 as it is");
    expect_resumed("train: {rescale_beta2: true, network_staleness: 0}\n", stale, LONG);
    expect_resumed("train: {max_steps: 50}\n", raised, LONG);
    expect_resumed("train: {staleness: 0}\n", raised, "65536/1024 lanes 64 stale 0,0 bf16");
    expect_resumed("train: {batch_size: 1024}\n", raised, "1024/1024 lanes 16 stale 1,0 bf16");
    expect_resumed("train: {batch_size: 1002}\n", raised, "1002/1024 lanes 2 stale 1,0 bf16");
    expect_resumed("train: {batch_size: auto}\n", named, "256/256 lanes 1 stale 2,0 f32");
    expect_resumed("train: {batch_size: 8192}\n", named, "8192/256 lanes 8 stale 2,0 f32");
}

static void test_a_card_gets_few_exact_lanes(void **state)
{
    (void)state;
    const struct run_shape raised = {65536, 1024, 64, 1, 0, WIRE_FORMAT_BF16, true, false};
    const struct run_shape plain = {1024, 1024, 1, 0, 0, WIRE_FORMAT_F32, false, false};
    expect_new("train: {device: cuda}\n", large, "65536/1024 lanes 2 stale 0,0 f32");
    expect_new("train: {device: cuda, lanes: 16, staleness: 1}\ncluster: {wire: bf16}\n", large,
               "65536/1024 lanes 16 stale 1,1 bf16");
    struct settings *s = config_more("train: {device: cuda}\n");
    expect_shape(s, shape_for_lanes(s, shape_for(s, rows(1000000), 4)), "1024/1024 lanes 4 stale 0,0 f32");
    expect_resumed("train: {device: cuda}\n", raised, LONG);
    expect_resumed("train: {device: cuda, batch_size: 8192}\n", plain, "8192/1024 lanes 1 stale 0,0 f32");
}

/* Returns the rows that all lanes shuffle together, in a new run or in one that resumes with `then`. */
static size_t shuffled_rows(const char *lines, const struct run_shape *then, struct shape_facts facts, size_t workers)
{
    struct settings *s = config_more(lines);
    struct error err;
    assert_int_equal(shape_set(s, then ? shape_resumed(s, *then) : shape_for(s, facts, workers), &err), ST_OK);
    const size_t n = s->train.lanes * s->train.window_rows;
    settings_destroy(s);
    return n;
}

static void test_a_card_shuffles_as_many_rows(void **state)
{
    (void)state;
    const char *cuda = "train: {device: cuda}\n";
    const size_t one = 65536;
    assert_int_equal(shuffled_rows("", NULL, large, 1), 8 * one);
    for (size_t workers = 1; workers <= 32; workers++)
        assert_int_equal(shuffled_rows(cuda, NULL, large, workers), 8 * one);
    assert_int_equal(shuffled_rows(cuda, NULL, rows(1000000), 1), one);
    assert_int_equal(shuffled_rows("train: {lanes: 1}\n", NULL, large, 1), one);
    const struct run_shape of_card = {65536, 1024, 1, .rescales_beta2 = true, .widens_windows = true};
    const struct run_shape of_cpu = {65536, 1024, 1, .rescales_beta2 = true};
    assert_int_equal(shuffled_rows("", &of_card, large, 1), 8 * one);
    assert_int_equal(shuffled_rows(cuda, &of_cpu, large, 1), one);
}

static void test_steps_keep_their_rows(void **state)
{
    (void)state;
    const struct train_cfg t = {.batch_size = 4096, .base_batch_size = 1024, .fresh_steps = 100};
    assert_int_equal(shape_fresh_steps(&t), 25);
    assert_int_equal(shape_steps(&t, 0), 0);
    assert_int_equal(shape_steps(&t, 2), 1);
    assert_int_equal(shape_steps(&t, 10), 3);
    assert_int_equal(shape_steps(&t, UINT64_MAX), UINT64_MAX);
}

static size_t batch_with_options(const char *lines, char *options, struct shape_facts facts)
{
    const char *sets[8] = {0};
    char text[1024];
    for (size_t n = 0; (options = strstr(options, " --set ")); n++) {
        *options = '\0';
        options += strlen(" --set ");
        sets[n] = *options == '\'' ? strtok_r(options, "'", &options) : options;
    }
    snprintf(text, sizeof text, "%s%s", config_least, lines);
    struct settings *s = config_parse(text, sets);
    const size_t batch = shape_for(s, facts, 2).batch;
    settings_destroy(s);
    return batch;
}

#define AUTO " --set train.batch_size=auto"
#define DECAY "optimizer: {adam: {lr: 0.003, weight_decay: 0.05}}"

static void test_the_advised_values_give_the_large_batch(void **state)
{
    (void)state;
    static const struct {
        uint64_t millions;
        const char *lines, *options;
    } cases[] = {{100, "", NULL},
                 {30, "train: {batch_size: 32, " DECAY "}", NULL},
                 {900, "train: {batch_size: 8192}", NULL},
                 {100, "train: {max_steps: 1000}", NULL},
                 {100, "follow: {enabled: true}\ntrain: {batch_size: 1024}", NULL},
                 {100, "train: {" DECAY "}", " --set train.optimizer.adam.weight_decay=0.0011"},
                 {100, "train: {batch_size: 512, " DECAY "}",
                  AUTO " --set train.base_batch_size=512 --set train.optimizer.adam.weight_decay=0.00057"},
                 {100, "train: {schedule: {warmup_steps: 100}}", AUTO},
                 {100, "train: {eval_every: 6400 steps}", AUTO " --set 'train.eval_every=100 steps'"},
                 {100, "train: {max_steps: 50000}", AUTO " --set train.max_steps=null --set train.epochs=0.512"},
                 {100, "train: {optimizer: sgd}", " --set train.optimizer=adam"},
                 {100, "tables: {default: {optimizer: adam}}", " --set tables.default.optimizer=adagrad"},
                 {100, "tables: {user: {optimizer: sgd}}", " --set tables.user.optimizer=adagrad"},
                 {2, "train: {epochs: 50}\ntables: {user: {evict: {each_epoch: true}}}",
                  " --set tables.user.evict.each_epoch=false"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct settings *s = config_more(cases[i].lines);
        struct error err;
        const struct shape_facts facts = rows(cases[i].millions * 1000000);
        assert_int_equal(shape_set(s, shape_for(s, facts, 2), &err), ST_OK);
        struct large_batch b = large_batch_missed(s, facts);
        assert_string_equal(b.batch ? b.options.text : "", cases[i].options ? cases[i].options : "");
        if (b.batch) assert_int_equal(batch_with_options(cases[i].lines, b.options.text, facts), b.batch);
        large_batch_close(&b);
        settings_destroy(s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_batch_leaves_enough_steps),
        cmocka_unit_test(test_a_small_log_gets_more_steps),
        cmocka_unit_test(test_some_runs_count_one_epoch),
        cmocka_unit_test(test_the_model_limits_batch_and_lanes),
        cmocka_unit_test(test_the_file_decides_what_it_names),
        cmocka_unit_test(test_a_resume_keeps_what_is_open),
        cmocka_unit_test(test_a_card_gets_few_exact_lanes),
        cmocka_unit_test(test_a_card_shuffles_as_many_rows),
        cmocka_unit_test(test_steps_keep_their_rows),
        cmocka_unit_test(test_the_advised_values_give_the_large_batch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
