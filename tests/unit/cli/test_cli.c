/* cli: what all commands share: options, usage errors in one line, exit codes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/cli.h"
#include "common/base/mem.h"

struct args {
    struct common_args common;
    const char *word, *run, *files[3], *names[3];
    size_t n_files, n_names;
    uint64_t number;
    double rate;
    int size;
    bool deep;
};

static enum status check_options(struct cli_parser *p)
{
    const struct args *a = p->args;
    return a->word && !strcmp(a->word, "bad") ? cli_refuse(p, "--word: '%s' is no word", a->word) : ST_OK;
}

static const int sizes[] = {10, 20};
static const struct cli_option options[] = {
    {"folder", 'o', "DIR", AS_TEXT(word), .help = "where the output goes"},
    {"word", 'w', "W", AS_TEXT(word), .help = "a word"},
    {"number", 'n', "N", AS_WHOLE(number, 1, 20), .help = "a number"},
    SERVERS_OPTION(number),
    {"rate", 0, "R", AS_POSITIVE(rate, 5), .help = "a rate"},
    {"size", 0, "small|large", AS_CHOICE(size), .codes = sizes, .help = "a size"},
    {"files", 0, "FILE...", AS_LIST(files, n_files, "files"), .several = true, .help = "files"},
    {"names", 0, "NAME,...", AS_NAMES(names, n_names, "names"), .help = "names"},
    {"deep", AS_FLAG(deep), .needs = "files", .sets = "deep=true", .help = "a flag"},
    {0}};
static const struct cli_syntax command_line = {.options = options,
                                               .words = WORDS({CONFIG_WORD}, {AS_TEXT(run)}),
                                               .common = WITH_CONFIG,
                                               .check = check_options};

enum { MAX_ARGS = 16 };

/* Parse "mtps test" and these words (ending with NULL). */
static enum status parsed(struct args *a, struct error *err, const char *const *words)
{
    static char copies[MAX_ARGS][256];
    char *argv[MAX_ARGS + 2] = {"mtps test"};
    int argc = 1;
    for (; words[argc - 1]; argc++) {
        snprintf(copies[argc], sizeof copies[argc], "%s", words[argc - 1]);
        argv[argc] = copies[argc];
    }
    *a = (struct args){0};
    *err = (struct error){0};
    return cli_parse(&command_line, argc, argv, a, &a->common, err);
}

#define LINE(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Common options arrive; --seed and --run-dir are assignments. */
static void common_options_are_parsed(void **state)
{
    (void)state;
    struct args a;
    struct error err;
    assert_int_equal(parsed(&a, &err,
                            LINE("-c", "f.yaml", "--set", "x=1", "--seed", "7", "--set=y=2",
                                  "--run-dir", "runs/\"a\" ${b}", "--json", "-v", "-w", "hi")),
                     ST_OK);
    assert_string_equal(a.common.config, "f.yaml");
    assert_int_equal(a.common.n_sets, 4);
    assert_string_equal(a.common.sets[0], "x=1");
    assert_string_equal(a.common.sets[1], "seed=7");
    assert_string_equal(a.common.sets[2], "y=2");
    assert_string_equal(a.common.sets[3], "run_dir=\"runs/\\\"a\\\" $${b}\"");
    assert_true(a.common.json);
    assert_int_equal(a.common.verbosity, 1);
    assert_string_equal(a.word, "hi");
    mem_free(a.common.sets);
}

/* Each type of row stores its value. */
static void rows_store_their_values(void **state)
{
    (void)state;
    struct args a;
    struct error err;
    assert_int_equal(parsed(&a, &err, LINE("--number", "3", "--rate=0.5", "--size", "large", "--deep",
                                           "--files", "f", "--names", "a,\"b,c\"")),
                     ST_OK);
    assert_true(a.number == 3 && a.rate == 0.5 && a.size == 20 && a.deep && a.n_names == 2);
    assert_string_equal(a.names[1], "b,c");
    assert_string_equal(a.common.sets[0], "deep=true");
    mem_free(a.common.sets);
}

/* A word stands before or after the options, but a list of several takes those that follow it. */
static void words_stand_anywhere(void **state)
{
    (void)state;
    const char *const *lines[] = {LINE("run", "--files", "a", "b"), LINE("--files", "a", "b", "-q", "run"),
                                  LINE("--files", "a", "-q", "run", "--files=b")};
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        struct args a;
        struct error err;
        assert_int_equal(parsed(&a, &err, lines[i]), ST_OK);
        assert_string_equal(a.run, "run");
        assert_int_equal(a.n_files, 2);
        assert_string_equal(a.files[1], "b");
        mem_free(a.common.sets);
    }
}

/* A configuration needs no -c; with -c a second one is one too many. */
static void a_configuration_may_stand_alone(void **state)
{
    (void)state;
    struct args a;
    struct error err;
    assert_int_equal(parsed(&a, &err, LINE("f.yaml", "-q")), ST_OK);
    assert_string_equal(a.common.config, "f.yaml");
    mem_free(a.common.sets);
    assert_int_equal(parsed(&a, &err, LINE("-c", "f.yaml", "g.yml")), ST_USAGE);
    assert_string_equal(err.text, "mtps test: unexpected argument 'g.yml'");
    mem_free(a.common.sets);
}

static void refused(const char *const *words, const char *message, const char *hint)
{
    struct args a;
    struct error err;
    assert_int_equal(parsed(&a, &err, words), ST_USAGE);
    assert_string_equal(err.text, message);
    assert_string_equal(err.hint, hint);
    mem_free(a.common.sets);
}

/* A wrong command line is one line and a hint, like any other error. */
static void usage_errors_are_one_line(void **state)
{
    (void)state;
    refused(LINE("--sett", "x"), "mtps test: unrecognized option '--sett'",
            "did you mean '--set'?");
    refused(LINE("--output", "x"), "mtps test: unrecognized option '--output'", "did you mean '--folder'?");
    refused(LINE("--out=x"), "mtps test: unrecognized option '--out=x'", "did you mean '--folder'?");
    refused(LINE("-q", "--epochs", "2"), "mtps test: unrecognized option '--epochs'",
            "this is a configuration key, not an option; use --set train.epochs=2");
    refused(LINE("--batch-size=64"), "mtps test: unrecognized option '--batch-size=64'",
            "this is a configuration key, not an option; use --set train.batch_size=64");
    refused(LINE("--train.epochs"), "mtps test: unrecognized option '--train.epochs'",
            "this is a configuration key, not an option; use --set train.epochs=VALUE");
    refused(LINE("--learning-rate=0.1"), "mtps test: unrecognized option '--learning-rate=0.1'",
            "set a configuration key with --set KEY=0.1, where KEY is 'train.optimizer.adam.lr', "
            "'tables.default.optimizer.adagrad.lr' or 'model.wide.optimizer.ftrl.lr'");
    refused(LINE("--zebra", "large"), "mtps test: unrecognized option '--zebra'",
            "did you mean '--size large'?");
    refused(LINE("--zebra"), "mtps test: unrecognized option '--zebra'",
            "see 'mtps test --help'");
    refused(LINE("--config"), "mtps test: option '--config' requires an argument",
            "see 'mtps test --help'");
    refused(LINE("-Z"), "mtps test: invalid option -- 'Z'", "see 'mtps test --help'");
    refused(LINE("-w", "bad"), "mtps test: --word: 'bad' is no word", "see 'mtps test --help'");
    refused(LINE("--seed", "x"), "mtps test: --seed: 'x' is not a whole number",
            "see 'mtps test --help'");
}

/* A row's limits and its needs are checked without any code of the command. */
static void rows_check_their_values(void **state)
{
    (void)state;
    const char *help = "see 'mtps test --help'";
    refused(LINE("one", "two"), "mtps test: unexpected argument 'two'", help);
    refused(LINE("--rate", "6"), "mtps test: --rate: '6' is not a positive number up to 5", help);
    refused(LINE("--size", "smal"), "mtps test: --size: 'smal' is not one of small, large", help);
    refused(LINE("--files", "a", "b", "c", "d"), "mtps test: too many files: the limit is 3", help);
    refused(LINE("--deep"), "mtps test: --deep requires --files", help);
}

/* A number is digits within its limits: no sign, no space, and nothing wraps around. */
static void whole_numbers_have_limits(void **state)
{
    (void)state;
    struct args a;
    struct error err;
    static const char *const bad[] = {"0",  "21", "-1", "+1", " 1", "1 ", "",
                                      "1x", "x",  "18446744073709551617", "1e1"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        char message[128];
        snprintf(message, sizeof message,
                 "mtps test: --number: '%s' is not a whole number from 1 to 20", bad[i]);
        refused(LINE("--number", bad[i]), message, "see 'mtps test --help'");
    }
    refused(LINE("-s", "18446744073709551617"),
            "mtps test: --servers: '18446744073709551617' is not a whole number from 1 to 65536",
            "see 'mtps test --help'");
    assert_int_equal(parsed(&a, &err, LINE("-n", "20")), ST_OK);
    assert_int_equal(a.number, 20);
    mem_free(a.common.sets);
}

/* Without -c there is nothing to load. */
static void a_configuration_must_be_named(void **state)
{
    (void)state;
    struct common_args args = {0};
    struct settings *s;
    struct error err;
    assert_int_equal(cli_settings(&args, &s, &err), ST_USAGE);
    assert_string_equal(err.text, "no configuration is given");
    assert_string_equal(err.hint, "name one with -c FILE");
}

/* -q and -v move the level of the log. */
static void verbosity_moves_the_level(void **state)
{
    (void)state;
    struct common_args args = {.config = "configs/kuairand-w2.yaml", .verbosity = -1};
    struct settings *s;
    struct error err;
    assert_int_equal(cli_settings(&args, &s, &err), ST_OK);
    assert_int_equal(s->log.level, 1);
    settings_destroy(s);
    args.verbosity = 1;
    assert_int_equal(cli_settings(&args, &s, &err), ST_OK);
    assert_int_equal(s->log.level, 3);
    settings_destroy(s);
}

/* The exit code is the status's own. */
static void the_end_gives_the_exit_code(void **state)
{
    (void)state;
    struct error err = {.text = "what: where: why", .hint = "do this"};
    assert_int_equal(cli_finish(ST_OK, &err), 0);
    assert_int_equal(cli_finish(ST_USAGE, &err), 64);
    assert_int_equal(cli_finish(ST_MISMATCH, &err), 78);
}

/* Only a command that takes --set is told of keys; `launch` takes it behind "train". */
static void keys_are_named_where_they_can_be_set(void **state)
{
    (void)state;
    const struct cli_syntax own = {.usage = "RUN"}, launch = {.usage = "train TRAIN-OPTION..."};
    struct common_args common = {0};
    char *argv[] = {"mtps test", "--epochs", "2", NULL};
    struct error err = {0};
    assert_int_equal(cli_parse(&own, 3, argv, NULL, &common, &err), ST_USAGE);
    assert_string_equal(err.hint, "see 'mtps test --help'");
    assert_int_equal(cli_parse(&launch, 3, argv, NULL, &common, &err), ST_USAGE);
    assert_string_equal(err.hint,
                        "this is a configuration key, not an option; use --set train.epochs=2 after 'train'");
}

static int run_config(const char *const *words)
{
    static char copies[MAX_ARGS][256];
    char *argv[MAX_ARGS + 2] = {"mtps config"};
    int argc = 1;
    for (; words[argc - 1]; argc++) {
        snprintf(copies[argc], sizeof copies[argc], "%s", words[argc - 1]);
        argv[argc] = copies[argc];
    }
    return cmd_config(argc, argv);
}

/* `mtps config` ends with the documented exit codes. */
static void config_ends_with_documented_codes(void **state)
{
    (void)state;
    assert_int_equal(run_config(LINE("check", "-c", "configs/census-mmoe.yaml")), 0);
    assert_int_equal(run_config(LINE("check", "-c", "nowhere.yaml")), 66);
    assert_int_equal(run_config(LINE("check")), 64);
    assert_int_equal(run_config(LINE("check", "configs/census-mmoe.yaml")), 0);
    assert_int_equal(run_config(LINE("check", "-c", "configs/census-mmoe.yaml", "more")), 64);
    assert_int_equal(run_config(LINE("chekc")), 64);
    assert_int_equal(run_config(LINE("explain", "train.nothing")), 64);
    assert_int_equal(run_config(LINE("check", "-c", "configs/census-mmoe.yaml", "--set",
                                      "train.lanes=3")), 64);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(common_options_are_parsed),
        cmocka_unit_test(rows_store_their_values),
        cmocka_unit_test(rows_check_their_values),
        cmocka_unit_test(words_stand_anywhere),
        cmocka_unit_test(a_configuration_may_stand_alone),
        cmocka_unit_test(usage_errors_are_one_line),
        cmocka_unit_test(keys_are_named_where_they_can_be_set),
        cmocka_unit_test(whole_numbers_have_limits),
        cmocka_unit_test(a_configuration_must_be_named),
        cmocka_unit_test(verbosity_moves_the_level),
        cmocka_unit_test(the_end_gives_the_exit_code),
        cmocka_unit_test(config_ends_with_documented_codes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
