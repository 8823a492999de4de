/* The command line of a command, declared as a table. One parser stores, checks and documents
 * every option, and the manual page, the completions and docs/reference/commands.md are made from its help.
 *
 * A command keeps its values in a `struct args`, whose initialiser gives the defaults. An option
 * is one field of that struct and one row:
 *
 *     {"rows", 'n', "N", AS_WHOLE(rows, 1, 1000), .help = "number of rows (default: 10)"},
 *
 * A field of the wrong type does not compile. Stored texts point into argv. */
#ifndef MTPS_CLI_OPTIONS_H
#define MTPS_CLI_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

/* The values of the options that commands share. */
struct common_args {
    const char *config;
    char example[4096]; /* config's path when it is one of the installed examples */
    const char **sets;  /* --set, and options that stand for a key (mem_free) */
    size_t n_sets;
    bool json;
    bool retrains; /* the options are those of one run of `mtps retrain` */
    int verbosity; /* -1 for -q, and +1 for -v */
};

/* Which of the shared options a command takes. Each level includes those before it. */
enum common_options {
    WITH_LOG,   /* adds -q and -v */
    WITH_JSON,  /* also adds --json */
    WITH_CONFIG /* also adds -c, --set, --run-dir and --seed */
};

/* The state of parsing a command line, as a command's callbacks get it. */
struct cli_parser {
    void *args; /* the command's struct args */
    struct common_args *common;
    const char *program; /* the name in messages, such as "mtps train" */
    struct error *err;
};

enum cli_type {
    CLI_END,
    CLI_FLAG,
    CLI_TEXT,
    CLI_WHOLE,
    CLI_POSITIVE,
    CLI_SECONDS,
    CLI_CHOICE,
    CLI_LIST,
    CLI_NAMES,
    CLI_KEY,
    CLI_CONFIG,
    CLI_CUSTOM
};

struct cli_option {
    const char *name;  /* the long name, without dashes */
    char letter;       /* the short option, or 0 */
    const char *value; /* what the help calls the value; NULL if there is none */
    const char *help;  /* NULL hides the option */

    const char *missing; /* the error if this text or list stays empty */
    const char *needs;   /* the name of a flag, text or list that must be given too */
    const char *sets;    /* an assignment KEY=VALUE, as for --set, that using this option implies */
    const char *choices; /* "a|b|c", if `value` does not list them */
    const int *codes;    /* the number to store for each allowed word; NULL: the word's index */
    bool value_optional;
    bool address; /* the value may be an address; all other options refuse one */
    /* For a list option: it takes several values at once, as in `--label a b`. For the positional configuration file
     * (CONFIG_WORD): a second .yaml file is no error, and goes to the command's next positional argument. */
    bool several;

    /* The AS_ macros fill this and the following members. */
    enum cli_type type;
    size_t at, count_at; /* offsets in the command's struct args: of the value, and of a list's length */
    uint64_t least, most;
    const char *what; /* for a list: what messages call its items; for AS_KEY: the configuration key */
    enum status (*read)(struct cli_parser *p, char *value);
};

/* clang-format off */
#define CLI_FIELD(field) (((struct args *)0)->field)
#define CLI_AT(field, ...) (offsetof(struct args, field) + _Generic(CLI_FIELD(field), __VA_ARGS__))
#define CLI_ARRAY(array, count, items)                                                  \
    .at = CLI_AT(array, const char **: 0), .count_at = CLI_AT(count, size_t: 0),        \
    .most = sizeof CLI_FIELD(array) / sizeof(char *), .what = items

#define AS_FLAG(field) .type = CLI_FLAG, .at = CLI_AT(field, bool: 0)
#define AS_TEXT(field) .type = CLI_TEXT, .at = CLI_AT(field, const char *: 0)
/* A whole number from min to max, written as digits alone. */
#define AS_WHOLE(field, min, max) \
    .type = CLI_WHOLE, .at = CLI_AT(field, uint64_t: 0), .least = (min), .most = (max)
#define AS_POSITIVE(field, max) .type = CLI_POSITIVE, .at = CLI_AT(field, double: 0), .most = (max)
/* A duration, such as 30s or 10min. */
#define AS_SECONDS(field) .type = CLI_SECONDS, .at = CLI_AT(field, double: 0)
/* The value is one of the words "a|b|c" in the option's `value`. The field is an enum or an int. */
#define AS_CHOICE(field) .type = CLI_CHOICE, .at = CLI_AT(field, int: 0, unsigned: 0)
/* Each use appends its value to an array. */
#define AS_LIST(array, count, items) .type = CLI_LIST, CLI_ARRAY(array, count, items)
/* Each use appends names that are separated by commas. One in double quotes may have commas. */
#define AS_NAMES(array, count, items) .type = CLI_NAMES, CLI_ARRAY(array, count, items)
/* The value is assigned to a configuration key, as a text. */
#define AS_KEY(path) .type = CLI_KEY, .what = (path)
/* A function of the command checks and stores the value. */
#define AS_CUSTOM(function) .type = CLI_CUSTOM, .read = (function)
/* An entry for positional arguments: one that ends with .yaml or .yml is the configuration. */
#define CONFIG_WORD .type = CLI_CONFIG

/* Makes the table of positional arguments, cli_syntax.words, in place. */
#define WORDS(...) ((const struct cli_option[]){__VA_ARGS__, {0}})

/* Options that several commands have. */
#define RUN_DIR_OPTION(letter)                                                          \
    {"run-dir", letter, "DIR", AS_KEY("run_dir"),                                       \
     .help = "run directory, which holds checkpoints, metrics and logs (default: runs/NAME)"}
#define DEVICE_OPTION                                                                   \
    {"device", 0, "cpu|cuda", AS_KEY("train.device"),                                   \
     .help = "what computes the steps: the CPU, or an NVIDIA card for each worker "     \
             "(default: the device that the run or its source has last used, or else cpu)"}
#define SERVERS_OPTION(field)                                                           \
    {"servers", 's', "S", AS_WHOLE(field, 1, 65536 /* the range of cluster.servers */),           \
     .help = "under mpirun: number of ranks that act as parameter servers"}
/* clang-format on */

/* The flags of mtps_open() that the choices "f32|bf16" store. */
extern const int cli_precisions[2];
#define CLI_PRECISION_HELP                                                                                             \
    "precision of the matrix products; bf16 is faster on CPUs with AMX or AVX-512 BF16 "                               \
    "(default: f32)"
#define CLI_MMAP_HELP                                                                                                  \
    "map bundles instead of reading them into memory; a mapped file must not be "                                      \
    "overwritten while it is in use"

struct cli_syntax {
    const struct cli_option *options; /* the command's options; ends with {0}; may be NULL */
    /* The positional arguments, which are read after all options, wherever they stand. Each goes to the first entry
     * of this table that takes it. An entry for a text takes only one. */
    const struct cli_option *words;
    enum common_options common;
    /* Rules between options that `missing` and `needs` cannot state; may be NULL. */
    enum status (*check)(struct cli_parser *p);
    const char *usage; /* one line for each way to call the command */
    const char *about; /* what follows a \v is printed below the options */
};

/* Fills args and common, which is a part of args. A wrong command line is ST_USAGE with
 * one line and a hint. --help prints and exits. For a command without a configuration,
 * -q and -v take effect here; the others get them with their settings. */
enum status cli_parse(const struct cli_syntax *syntax, int argc, char **argv, void *args, struct common_args *common,
                      struct error *err) MUST_USE;

/* ---- for `read` and `check` ---- */

/* Gives ST_USAGE with this message. */
enum status cli_refuse(struct cli_parser *p, const char *format, ...) __attribute__((format(printf, 2, 3))) MUST_USE;
/* Checks and stores a value as the option `row` would. The option's name is used in messages as it is. */
enum status cli_store(struct cli_parser *p, const struct cli_option *row, char *value) MUST_USE;
/* Appends KEY=VALUE to common->sets. There is room for one for each word of argv. */
void cli_assign(struct cli_parser *p, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool cli_given(const struct cli_parser *p, const char *name);

/* Sets the level of the log that -q and -v ask for, where no configuration has one. */
void cli_setup_log(const struct common_args *common);

#endif
