/* What every subcommand shares. A command parses its own options with argp and
 * these common ones as a child parser; it prints results on stdout, logs on
 * stderr, and gives its exit code back. */
#ifndef MTPS_CLI_CLI_H
#define MTPS_CLI_CLI_H

#include <argp.h>
#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"
#include "common/config/settings.h"

struct common_args {
    const char *config;
    char example[4096]; /* config's path when it is one of the installed examples */
    const char **sets; /* --set, and --seed, --run-dir as assignments */
    size_t n_sets;
    bool json;
    int verbosity; /* -q -1, -v +1 */
};

/* Child parser for -c/--config, --set, --run-dir, -q, -v, --json, --seed. Its
 * input is a struct common_args. A word that the command leaves to it and that ends with
 * .yaml or .yml is the configuration when -c is not given. */
extern const struct argp cli_common_argp;
/* -q, -v and --json of them, for a command that reads no configuration. */
extern const struct argp cli_plain_argp;

/* argp_parse with usage errors as exit 64 in one line. Returns ST_OK or ST_USAGE;
 * --help prints and exits 0. first: index of the first positional argument. */
enum status cli_parse(const struct argp *argp, int argc, char **argv, void *input, int *first,
                      struct error *err) MUST_USE;

/* Does a word look like a configuration's name? */
bool cli_is_config(const char *word);

/* Load settings of common args (ST_USAGE without -c), log its warnings. */
enum status cli_settings(const struct common_args *args, struct settings **out, struct error *err) MUST_USE;

/* While parsing: an option's whole number from min to max, in digits alone; anything
 * else is a usage error that names the option. */
uint64_t cli_whole(const struct argp_state *state, const char *option, const char *arg,
                   uint64_t min, uint64_t max);
/* The same for a number above 0. */
double cli_positive(const struct argp_state *state, const char *option, const char *arg, double max);
/* The index of an option's value in `choices`, such as "csv, tsv"; any other is a usage error. */
size_t cli_choice(const struct argp_state *state, const char *option, const char *arg,
                  const char *choices);
/* Appends a word to list[max]. A full list is a usage error that names `what`. Under cli_parse(),
 * argp_error() returns to its caller, so it alone cannot guard an array. */
void cli_append(const struct argp_state *state, const char **list, size_t *n, size_t max, const char *word,
                const char *what);
/* ST_USAGE with a hint unless `name`, which may be NULL, is one of the n subcommands. */
enum status cli_subcommand(const char *command, const char *name, const char *const *known, size_t n,
                           struct error *err) MUST_USE;
/* Logs the instructions that multiply bf16 here, and warns of those that failed their check. */
void cli_say_bf16(void);
/* Value of --precision: flags of mtps_open. */
unsigned cli_precision(const struct argp_state *state, const char *arg);
#define CLI_PRECISION_HELP \
    "precision of the matrix products; bf16 is faster on CPUs with AMX or AVX-512 BF16 (default: f32)"
#define CLI_MMAP_HELP \
    "map bundles instead of reading them into memory; a mapped file must not be overwritten while it is in use"
/* Value of --servers. */
size_t cli_servers(const struct argp_state *state, const char *arg);

/* -q and -v. */
void cli_verbosity(const struct common_args *args, struct settings *s);

/* Log a warning, on one rank of a job whose ranks all meet it before they know of each
 * other; fits ckpt_newest and ckpt_resolve. */
void cli_warn(void *unused, const char *text);

/* Prints doc as one line of JSON and releases it. flags: for json_dumpf(), besides JSON_COMPACT.
 * A caller may ignore a failed write, which cli_flush() reports too. */
enum status cli_print_json(json_t *doc, size_t flags, struct error *err);

/* ST_OK is ST_IO when standard output did not take all that was printed. */
enum status cli_flush(enum status st, struct error *err) MUST_USE;
/* What a call that failed to write there makes of errno: ST_IO. */
enum status cli_not_written(struct error *err) MUST_USE;

/* cli_flush, then print "error: text" and "hint: ..." when st is not ST_OK; gives the exit code. */
int cli_finish(enum status st, const struct error *err);

/* argv[0] is the subcommand's name ("mtps train" in messages). */
int cmd_config(int argc, char **argv);
int cmd_data(int argc, char **argv);
int cmd_train(int argc, char **argv);
int cmd_eval(int argc, char **argv);
int cmd_calibrate(int argc, char **argv);
int cmd_predict(int argc, char **argv);
int cmd_importance(int argc, char **argv);
int cmd_weights(int argc, char **argv);
int cmd_hotstart(int argc, char **argv);
int cmd_init(int argc, char **argv);
int cmd_ckpt(int argc, char **argv);
int cmd_compare(int argc, char **argv);
int cmd_report(int argc, char **argv);
int cmd_export(int argc, char **argv);
int cmd_verify_export(int argc, char **argv);
int cmd_serve(int argc, char **argv);
int cmd_bench(int argc, char **argv);
int cmd_version(int argc, char **argv);
int cmd_launch(int argc, char **argv);
int cmd_passes(int argc, char **argv);
int cmd_top(int argc, char **argv);
int cmd_plan(int argc, char **argv);

/* What a `mtps train` with these arguments would run by; for commands that start one. */
enum status train_settings(int argc, char **argv, struct settings **out, bool *dry_run,
                           struct error *err) MUST_USE;

/* The next of names that are separated by commas, cut out of *list; NULL after the last. One in double
 * quotes, which are doubled inside it, may have commas. Empty ones are passed over, as by strtok. */
char *cli_next_name(char **list);

#endif
