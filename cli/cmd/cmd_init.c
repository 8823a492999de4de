/* mtps init: a first configuration from data that nobody has described yet. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/init/import/easyrec.h"
#include "cli/init/guess.h"
#include "cli/init/tune/guess_search.h"
#include "cli/init/import/paddlerec.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/store/output.h"
#include "data/raw/raw.h"
#include "data/raw/schema_check.h"

enum {
    MAX_NAMES = 4096,
    KEY_EVAL = 2000,
    KEY_COLUMNS,
    KEY_ROWS,
    KEY_PADDLEREC,
    KEY_FORCE,
    KEY_EACH_CLASS,
    KEY_QUICK,
    KEY_JOIN,
    KEY_EASYREC,
    KEY_COMMAND,
    KEY_IDS
};

struct argument_list {
    const char *v[MAX_NAMES];
    size_t n;
};

struct init_args {
    struct common_args common;
    struct argument_list files, eval, labels, joins, columns, ids;
    const char *output, *paddlerec, *easyrec, *command;
    uint64_t rows;
    bool force, each_class, quick;
};

static void add(struct argument_list *to, const char *word, struct argp_state *state)
{
    cli_append(state, to->v, &to->n, MAX_NAMES, word, "values for one option");
}

/* Names separated by commas; arg is cut in place. */
static void add_all(struct argument_list *to, char *arg, struct argp_state *state)
{
    for (char *name; (name = cli_next_name(&arg));) add(to, name, state);
}

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct init_args *a = state->input;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &a->common;
        return 0;
    case 'd':
        add(&a->files, arg, state);
        return 0;
    case KEY_EVAL:
        add(&a->eval, arg, state);
        return 0;
    case 'l':
        add(&a->labels, arg, state);
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "unexpected argument '%s': put data files after --data", arg);
        return 0;
    case KEY_COLUMNS:
        add_all(&a->columns, arg, state);
        return 0;
    case KEY_IDS:
        add_all(&a->ids, arg, state);
        return 0;
    case KEY_ROWS:
        a->rows = cli_whole(state, "--rows", arg, 1, UINT64_MAX);
        return 0;
    case KEY_PADDLEREC:
        a->paddlerec = arg;
        return 0;
    case KEY_EASYREC:
        a->easyrec = arg;
        return 0;
    case KEY_COMMAND:
        a->command = arg;
        return 0;
    case KEY_FORCE:
        a->force = true;
        return 0;
    case KEY_JOIN:
        add(&a->joins, arg, state);
        return 0;
    case KEY_QUICK:
        a->quick = true;
        return 0;
    case KEY_EACH_CLASS:
        a->each_class = true;
        return 0;
    case 'o':
        a->output = arg;
        return 0;
    case ARGP_KEY_END:
        if (!a->files.n && a->command) add(&a->files, SOURCE_STREAM, state);
        if (!a->files.n && !a->paddlerec && !a->easyrec)
            argp_error(state, "no training data: give the files with --data FILE...");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option options[] = {
    {"data", 'd', "FILE...", 0,
     "training files, folders or glob patterns (CSV, JSON Lines, Parquet, libsvm and "
     "more, optionally compressed); - reads standard input",
     0},
    {"command", KEY_COMMAND, "ARGS", 0,
     "read the rows from this command's output; if ARGS contains {file}, the command "
     "runs once for each --data file",
     0},
    {"label", 'l', "COL...", 0,
     "the labels to predict, one task each: a column, an expression, or NAME=EXPRESSION "
     "(default: detected from the columns)",
     0},
    {"each-class", KEY_EACH_CLASS, NULL, 0,
     "turn a multi-class label into one binary task per class", 0},
    {"eval", KEY_EVAL, "FILE...", 0,
     "evaluation files (default: hold out a part of --data)", 0},
    {"join", KEY_JOIN, "FILE:KEY...", 0,
     "join the side table FILE on the column KEY, which both it and the training data "
     "must have",
     0},
    {"columns", KEY_COLUMNS, "NAME,...", 0,
     "column names, for files without a header line", 0},
    {"ids", KEY_IDS, "NAME,...", 0,
     "treat these columns as categorical ids, even if their values look like numbers or "
     "timestamps",
     0},
    {"rows", KEY_ROWS, "N", 0, "number of rows to inspect (default: 100000)", 0},
    {"quick", KEY_QUICK, NULL, 0,
     "skip the trial training runs and choose layer sizes and training length by rule", 0},
    {"from-paddlerec", KEY_PADDLEREC, "FILE", 0,
     "import the model and training settings from a PaddleRec YAML file", 0},
    {"from-easyrec", KEY_EASYREC, "FILE", 0,
     "import the features, model and training settings from an EasyRec or TorchEasyRec "
     ".config file",
     0},
    {"output", 'o', "FILE", 0,
     "write the configuration to FILE (default: standard output)", 0},
    {"force", KEY_FORCE, NULL, 0, "overwrite the output file if it exists", 0},
    {0}};
static const struct argp_child children[] = {{&cli_plain_argp, 0, "Common options:", -2},
                                             {0}};
static const struct argp argp = {
    options,
    parse,
    "--data FILE... [--label COL...]",
    "Draft a configuration from the first rows of the data. The command detects ids, id "
    "lists, numbers and timestamps, drops columns that leak a label, holds out "
    "evaluation rows, and tunes the model with short trial runs. The draft is ready to "
    "train, and its comments explain each choice."
    "\vExample:\n"
    "  mtps init --data 'train*.csv' --label click buy -o my.yaml",
    children,
    NULL,
    NULL};

/* ---- options that take several words ---- */

/* The option that a word is, with its value in it or not; NULL when it is another. */
static const char *list_option(const char *word, bool *has_value)
{
    static const char *const names[] = {"--data", "--eval", "--label",
                                        "--join", "-d",     "-l"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        size_t n = strlen(names[i]);
        if (strncmp(word, names[i], n) != 0) continue;
        *has_value = word[n] != '\0';
        bool long_one = names[i][1] == '-';
        if (!*has_value || !long_one || word[n] == '=') return names[i];
    }
    return NULL;
}

/* --data a b becomes --data a --data b: getopt moves words without an option to the
 * end, where nobody knows what they followed. Gives argv's new words, ended by
 * NULL; caller frees. */
static char **repeat_options(int argc, char **argv, int *n)
{
    char **out = mem_zeroed(2 * (size_t)argc + 1, sizeof *out);
    const char *open = NULL;
    bool waits = false; /* for the value of the option before */
    *n = 0;
    for (int i = 0; out && i < argc; i++) {
        bool option = i > 0 && argv[i][0] == '-' && argv[i][1] && !waits,
             has_value = true;
        if (option) {
            open = list_option(argv[i], &has_value);
        } else if (i > 0 && open && !waits) {
            out[(*n)++] = (char *)open;
        }
        waits = option && open && !has_value;
        out[(*n)++] = argv[i];
    }
    return out;
}

/* ---- the first lines of the draft ---- */

static enum status write_top(struct guess *g, const struct init_args *a,
                             struct error *err)
{
    const char *from = a->paddlerec ? a->paddlerec : a->easyrec;
    if (from && !g->rows_seen)
        g->origin = arena_printf(
            g->arena, "Drafted by mtps init from %s, without reading the data.", from);
    else
        g->origin = arena_printf(
            g->arena, "Drafted by mtps init from %s%llu rows of %s%s%s.",
            g->whole ? "all " : "the first ", (unsigned long long)g->rows_seen,
            g->data.train.files.v[0], a->paddlerec ? " and from " : "",
            a->paddlerec ? a->paddlerec : "");
    g->command =
        arena_printf(g->arena, "mtps train -c %s", a->output ? a->output : "FILE");
    return g->origin && g->command ? ST_OK : mem_error(err, "draft", 0);
}

/* ---- the command ---- */

static struct list_cfg list(const struct argument_list *names)
{
    return (struct list_cfg){(const char **)names->v, names->n, {0}};
}

/* Files that are not there are reported where they are read. */
static bool is_among(const char *output, const struct argument_list *patterns)
{
    const struct source_cfg source = {.files = list(patterns)};
    const char **files = NULL;
    size_t n = 0;
    bool found = false;
    if (!patterns->n || raw_expand(&source, &files, &n, NULL) != ST_OK) return false;
    for (size_t i = 0; i < n; i++) found |= output_is_file(output, files[i]);
    mem_free((void *)files);
    return found;
}

static enum status check_output(const struct init_args *a, struct error *err)
{
    if (!a->output || !file_exists(a->output)) return ST_OK;
    if (is_among(a->output, &a->files) || is_among(a->output, &a->eval)) {
        error_set(err, ST_CANTCREATE, "%s: writing the draft would overwrite this data file", a->output);
        return error_hint(err, ST_CANTCREATE, "name another file with -o");
    }
    if (a->force) return ST_OK;
    error_set(err, ST_CANTCREATE, "%s: the output file already exists", a->output);
    return error_hint(err, ST_CANTCREATE, "use --force to overwrite it");
}

static enum status write_output(const struct init_args *a, const char *text,
                                struct error *err)
{
    if (a->output) return file_write_atomic(a->output, text, strlen(text), err);
    if (fputs(text, stdout) < 0 || fflush(stdout) != 0) return cli_not_written(err);
    return ST_OK;
}

static void tell(const struct init_args *a, const struct guess *g)
{
    size_t n_left_out = 0;
    for (size_t k = 0; k < g->n_tasks && g->picked; k++)
        log_line(LOG_INFO, "init",
                 "no --label was given: using '%s' as a label because it is %s",
                 g->tasks[k].name, g->picked);
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        if (c->kind != GUESS_OUT) continue;
        n_left_out++;
        if (!strncmp(c->why, GUESS_LEAK, strlen(GUESS_LEAK)))
            log_line(LOG_WARN, "init", "dropped column '%s' as a %s", c->name, c->why);
        if (!strcmp(c->why, GUESS_OUTCOME))
            log_line(LOG_INFO, "init", "dropped column '%s': %s", c->name, c->why);
    }
    if (g->split_note && !g->data.eval.files.n)
        log_line(LOG_WARN, "init", "the draft has no evaluation rows: %s; pass --eval FILE "
                 "to get final metrics", g->split_note);
    log_line(LOG_INFO, "init",
             "inspected %llu rows: %zu columns (%zu dropped), %zu task%s%s%s",
             (unsigned long long)g->rows_seen, g->n_columns, n_left_out, g->n_tasks,
             g->n_tasks == 1 ? "" : "s", a->output ? "; wrote " : "",
             a->output ? a->output : "");
}

/* What `mtps config check` says of the draft. */
static enum status check_draft(const char *text, struct error *err)
{
    struct settings *s;
    char *unread = NULL;
    enum status st = settings_parse(text, "draft", NULL, 0, &s, err);
    if (st != ST_OK) return error_wrap(err, st, "the drafted configuration is invalid");
    st = schema_check(s, &unread, err);
    if (st != ST_OK)
        error_wrap(err, st, "the drafted configuration does not match the data");
    mem_free(unread);
    settings_destroy(s);
    return st;
}

static enum status run(const struct init_args *a, struct error *err)
{
    struct guess_request q = {.files = list(&a->files),
                              .eval = list(&a->eval),
                              .labels = list(&a->labels),
                              .joins = list(&a->joins),
                              .columns = list(&a->columns),
                              .ids = list(&a->ids),
                              .command = a->command,
                              .rows = a->rows,
                              .each_class = a->each_class};
    struct guess *g = NULL;
    char *text = NULL;
    TRY(check_output(a, err));
    enum status st = a->easyrec     ? easyrec_draft(a->easyrec, &q, &g, err)
                     : a->paddlerec ? paddlerec_draft(a->paddlerec, &q, &g, err)
                                    : guess_read(&q, &g, err);
    if (st == ST_OK && !a->paddlerec && !a->easyrec) st = guess_tune(g, !a->quick, err);
    if (st == ST_OK) st = write_top(g, a, err);
    if (st == ST_OK) st = guess_yaml(g, &text, err);
    /* Values that another trainer's file has and no option allows. */
    const char *from = a->easyrec ? a->easyrec : a->paddlerec;
    if (st == ST_INTERNAL && from) st = error_wrap(err, ST_USAGE, "%s", from);
    if (st == ST_OK) st = check_draft(text, err);
    if (st == ST_OK) st = write_output(a, text, err);
    if (st == ST_OK) tell(a, g);
    mem_free(text);
    guess_destroy(g);
    return st;
}

int cmd_init(int argc, char **argv)
{
    static struct init_args a;
    struct error err = {0};
    int n;
    char **words = repeat_options(argc, argv, &n);
    enum status st = words ? cli_parse(&argp, n, words, &a, NULL, &err)
                           : mem_error(&err, "command line", 0);
    if (st == ST_OK) log_setup("", 0, a.common.verbosity < 0 ? LOG_WARN : a.common.verbosity > 0 ? LOG_DEBUG : LOG_INFO);
    if (st == ST_OK) st = run(&a, &err);
    int code = cli_finish(st, &err);
    mem_free(a.common.sets);
    mem_free(words);
    return code;
}
