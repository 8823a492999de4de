/* The one parser of command lines. argp splits the words and lays out the help; no other
 * file knows it. The first error ends the parsing, and nothing is printed here but help. */
#include "cli/options.h"

#include <argp.h>
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/config/cancelled_keys.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/address.h"
#include "common/base/os/installed.h"
#include "common/base/text/nearest.h"
#include "common/base/text/shell_quote.h"
#include "common/config/table/key_search.h"
#include "common/base/text/number.h"
#include "serve/infer/include/mtps.h"

enum {
    MAX_ROWS = 64,     /* the most options of a command, with the common ones */
    FIRST_KEY = 1000,  /* argp's key of option i is its letter, or else FIRST_KEY + i */
    COMMON_GROUP = -2, /* argp lists this group after the command's own options */
    KEY_ROOM = 64      /* bytes to reserve for "KEY=" when an option's value becomes KEY=VALUE */
};

struct parser {
    struct cli_parser shared; /* first, so that a pointer to it converts to one to this struct */
    const struct cli_syntax *syntax;
    const struct cli_option *rows[MAX_ROWS];
    bool given[MAX_ROWS];
    size_t n_rows;
    struct argp_option table[MAX_ROWS + 2]; /* the options for argp, plus a heading and the end mark */
    const struct cli_option *open_list;     /* the list option that takes the next words, or NULL */
    char **words;                           /* the words that belong to no option */
    size_t n_words;
    char *text, *text_end; /* the unused part of the buffer for KEY=VALUE texts */
    enum status status;
};

const int cli_precisions[2] = {0, MTPS_BF16};

enum status cli_refuse(struct cli_parser *p, const char *format, ...)
{
    char text[sizeof p->err->text];
    va_list values;
    va_start(values, format);
    vsnprintf(text, sizeof text, format, values);
    va_end(values);
    error_set(p->err, ST_USAGE, "%s: %s", p->program, text);
    return error_hint(p->err, ST_USAGE, "see '%s --help'", p->program);
}

/* ---- assignments to configuration keys ---- */

/* Allocates the array of KEY=VALUE assignments (common->sets), large enough for one from each argument. The same
 * allocation has room for the texts of assignments that other options than --set stand for, which must be composed. */
static enum status make_room_for_sets(struct parser *p, int argc, char **argv)
{
    size_t pointers = ((size_t)argc + 1) * sizeof(char *), text = 0;
    for (int i = 0; i < argc; i++) text += settings_assign_bytes("", argv[i]) + KEY_ROOM;
    char *block = mem_zeroed(1, pointers + text);
    if (!block) return mem_error(p->shared.err, "command line", pointers + text);
    p->shared.common->sets = (void *)block;
    p->text = block + pointers;
    p->text_end = p->text + text;
    return ST_OK;
}

static char *new_assignment(struct cli_parser *shared, size_t bytes)
{
    struct parser *p = (struct parser *)shared;
    char *text = p->text;
    assert(text && bytes <= (size_t)(p->text_end - text));
    p->text += bytes;
    shared->common->sets[shared->common->n_sets++] = text;
    return text;
}

void cli_assign(struct cli_parser *p, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    size_t bytes = (size_t)vsnprintf(NULL, 0, format, values) + 1;
    va_end(values);
    va_start(values, format);
    vsnprintf(new_assignment(p, bytes), bytes, format, values);
    va_end(values);
}

/* ---- values ---- */

static bool is_digits(const char *text)
{
    return *text && !text[strspn(text, "0123456789")];
}

static bool is_config(const char *word)
{
    const char *dot = strrchr(word, '.');
    return dot && (!strcmp(dot, ".yaml") || !strcmp(dot, ".yml"));
}

/* Sets the configuration to a file, or else to the example of that name: kuairand-mmoe.yaml,
 * configs/kuairand-mmoe.yaml. */
static void set_config(struct common_args *a, const char *name)
{
    char path[sizeof a->example];
    a->config = name;
    if (access(name, F_OK) == 0) return;
    snprintf(path, sizeof path, "configs/%s", name);
    if ((installed_path(name, a->example, sizeof a->example) && access(a->example, F_OK) == 0) ||
        (installed_path(path, a->example, sizeof a->example) && access(a->example, F_OK) == 0))
        a->config = a->example;
}

static void *field_at(const struct cli_parser *p, size_t offset)
{
    return (char *)p->args + offset;
}

static enum status store_whole(struct cli_parser *p, const struct cli_option *row, const char *label, const char *value)
{
    errno = 0;
    uint64_t v = strtoull(value, NULL, 10);
    if (!is_digits(value) || errno || v < row->least || v > row->most)
        return cli_refuse(p, "%s: '%s' is not a whole number from %" PRIu64 " to %" PRIu64, label, value, row->least,
                          row->most);
    *(uint64_t *)field_at(p, row->at) = v;
    return ST_OK;
}

static enum status store_positive(struct cli_parser *p, const struct cli_option *row, const char *label,
                                  const char *value)
{
    char *end;
    double v = strtod(value, &end);
    if (*end || !(v > 0 && v <= (double)row->most))
        return cli_refuse(p, "%s: '%s' is not a positive number up to %" PRIu64, label, value, row->most);
    *(double *)field_at(p, row->at) = v;
    return ST_OK;
}

static enum status store_choice(struct cli_parser *p, const struct cli_option *row, const char *label,
                                const char *value)
{
    char listed[128] = "";
    const char *choice = row->choices ? row->choices : row->value;
    for (int i = 0; *choice; i++) {
        size_t n = strcspn(choice, "|"), used = strlen(listed);
        if (strlen(value) == n && !memcmp(value, choice, n)) {
            *(int *)field_at(p, row->at) = row->codes ? row->codes[i] : i;
            return ST_OK;
        }
        snprintf(listed + used, sizeof listed - used, "%s%.*s", i ? ", " : "", (int)n, choice);
        choice += n + (choice[n] == '|');
    }
    return cli_refuse(p, "%s: '%s' is not one of %s", label, value, listed);
}

static enum status append(struct cli_parser *p, const struct cli_option *row, const char *value)
{
    const char **list = field_at(p, row->at);
    size_t *n = field_at(p, row->count_at);
    if (*n == row->most) return cli_refuse(p, "too many %s: the limit is %" PRIu64, row->what, row->most);
    list[(*n)++] = value;
    return ST_OK;
}

/* Checks and stores an option's value. `label` is what messages call the option. */
static enum status store(struct cli_parser *p, const struct cli_option *row, const char *label, char *value)
{
    TRY(row->address ? address_check(value, p->err) : address_refuse(value, p->err));
    switch (row->type) {
    case CLI_FLAG:
        *(bool *)field_at(p, row->at) = true;
        return ST_OK;
    case CLI_TEXT:
        *(const char **)field_at(p, row->at) = value;
        return ST_OK;
    case CLI_WHOLE:
        return store_whole(p, row, label, value);
    case CLI_POSITIVE:
        return store_positive(p, row, label, value);
    case CLI_SECONDS:
        if (number_seconds(value, field_at(p, row->at))) return ST_OK;
        return cli_refuse(p, "%s: '%s' is not a duration, such as 30s or 10min", label, value);
    case CLI_CHOICE:
        return store_choice(p, row, label, value);
    case CLI_LIST:
        return append(p, row, value);
    case CLI_NAMES:
        for (char *name; (name = cli_next_name(&value));) TRY(append(p, row, name));
        return ST_OK;
    case CLI_KEY:
        settings_assign_text(row->what, value, new_assignment(p, settings_assign_bytes(row->what, value)));
        return ST_OK;
    case CLI_CONFIG:
        set_config(p->common, value);
        return ST_OK;
    default:
        assert(row->type == CLI_CUSTOM);
        return row->read(p, value);
    }
}

enum status cli_store(struct cli_parser *p, const struct cli_option *row, char *value)
{
    return store(p, row, row->name, value);
}

static bool has_value(const struct cli_parser *p, const struct cli_option *row)
{
    switch (row->type) {
    case CLI_FLAG:
        return *(bool *)field_at(p, row->at);
    case CLI_TEXT:
        return *(const char **)field_at(p, row->at) != NULL;
    case CLI_WHOLE:
        return *(uint64_t *)field_at(p, row->at) > 0;
    default:
        assert(row->type == CLI_LIST || row->type == CLI_NAMES);
        return *(size_t *)field_at(p, row->count_at) > 0;
    }
}

/* ---- the common options ---- */

/* NOLINTBEGIN(readability-non-const-parameter): the type of cli_option.read */
static enum status read_set(struct cli_parser *p, char *value)
{
    p->common->sets[p->common->n_sets++] = value;
    return ST_OK;
}

static enum status read_seed(struct cli_parser *p, char *value)
{
    if (!is_digits(value)) return cli_refuse(p, "--seed: '%s' is not a whole number", value);
    cli_assign(p, "seed=%s", value);
    return ST_OK;
}

static enum status read_quiet(struct cli_parser *p, char *unused)
{
    (void)unused;
    p->common->verbosity = -1;
    return ST_OK;
}

static enum status read_verbose(struct cli_parser *p, char *unused)
{
    (void)unused;
    p->common->verbosity = 1;
    return ST_OK;
}

static enum status read_json(struct cli_parser *p, char *unused)
{
    (void)unused;
    p->common->json = true;
    return ST_OK;
}
/* NOLINTEND(readability-non-const-parameter) */

static const struct {
    enum common_options level;
    struct cli_option row;
} common_rows[] = {
    {WITH_CONFIG,
     {"config", 'c', "FILE", .type = CLI_CONFIG,
      .help = "YAML configuration file; a *.yaml argument works without '-c'"}},
    {WITH_CONFIG,
     {"set", 0, "KEY=VALUE", AS_CUSTOM(read_set), .help = "override one configuration key; may be repeated"}},
    {WITH_CONFIG, RUN_DIR_OPTION(0)},
    {WITH_CONFIG, {"seed", 0, "N", AS_CUSTOM(read_seed), .help = "random seed"}},
    {WITH_LOG, {"quiet", 'q', AS_CUSTOM(read_quiet), .help = "log only warnings and errors"}},
    {WITH_LOG, {"verbose", 'v', AS_CUSTOM(read_verbose), .help = "log more details"}},
    {WITH_JSON, {"json", AS_CUSTOM(read_json), .help = "print the result as JSON"}}};

void cli_setup_log(const struct common_args *common)
{
    enum log_level usual_or_more = common->verbosity > 0 ? LOG_DEBUG : LOG_INFO;
    log_setup("", 0, common->verbosity < 0 ? LOG_WARN : usual_or_more);
}

/* ---- the table for argp ---- */

static int key_of(const struct parser *p, size_t i)
{
    return p->rows[i]->letter ? p->rows[i]->letter : FIRST_KEY + (int)i;
}

static struct argp_option add_row(struct parser *p, const struct cli_option *row, int group)
{
    assert(p->n_rows < MAX_ROWS);
    p->rows[p->n_rows++] = row;
    int flags = (row->help ? 0 : OPTION_HIDDEN) | (row->value_optional ? OPTION_ARG_OPTIONAL : 0);
    return (struct argp_option){row->name, key_of(p, p->n_rows - 1), row->value, flags, row->help, group};
}

/* Returns the index of the option with this name, or n_rows if there is none. */
static size_t find_row(const struct parser *p, const char *name)
{
    size_t i = 0;
    while (i < p->n_rows && strcmp(p->rows[i]->name, name) != 0) i++;
    return i;
}

/* Builds argp's table of options. A command's own option replaces a common one of the same name. */
static void make_table(struct parser *p)
{
    struct argp_option *out = p->table;
    for (const struct cli_option *row = p->syntax->options; row && row->type; row++) *out++ = add_row(p, row, 0);
    *out++ = (struct argp_option){.doc = "Common options:", .group = COMMON_GROUP};
    for (size_t i = 0; i < sizeof common_rows / sizeof *common_rows; i++) {
        const struct cli_option *row = &common_rows[i].row;
        if (common_rows[i].level <= p->syntax->common && find_row(p, row->name) == p->n_rows)
            *out++ = add_row(p, row, COMMON_GROUP);
    }
}

/* Returns the index of the option with this name, which must exist. */
static size_t row_named(const struct parser *p, const char *name)
{
    const size_t i = find_row(p, name);
    assert(i < p->n_rows);
    return i;
}

bool cli_given(const struct cli_parser *shared, const char *name)
{
    const struct parser *p = (const struct parser *)shared;
    return p->given[row_named(p, name)];
}

/* ---- help ---- */

static bool wants_help(int argc, char **argv)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (!strcmp(argv[i], "--help") || !strcmp(argv[i], "--usage") || !strcmp(argv[i], "-?") ||
            !strcmp(argv[i], "-h"))
            return true;
    return false;
}

/* Set while argp prints its help, after which it ends the program. */
static bool helping;

static void leave_help(void)
{
    if (helping) _exit(cli_finish(ST_OK, NULL));
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the type is argp's */
static error_t help_on_h(int key, char *value, struct argp_state *state)
{
    (void)value;
    if (key == 'h') argp_state_help(state, stdout, ARGP_HELP_STD_HELP);
    return 0;
}

/* Prints the help and exits. It returns only if the word that asked for help was the value of another option. */
static void print_help(struct argp argp, int argc, char **argv)
{
    static const struct argp_option letter[] = {{.key = 'h', .flags = OPTION_HIDDEN}, {0}};
    const struct argp short_help = {.options = letter, .parser = help_on_h};
    const struct argp_child children[] = {{.argp = &short_help}, {0}};
    argp.children = children;
    argp.parser = help_on_h;
    helping = atexit(leave_help) == 0;
    argp_parse(&argp, argc, argv, ARGP_IN_ORDER, NULL, NULL);
    helping = false;
}

/* ---- unknown options ---- */

/* The value that was given to an option: --epochs=2 or --epochs 2. */
static const char *value_of(const char *word, int argc, char **argv)
{
    size_t n = strlen(word);
    for (int i = 1; i < argc; i++) {
        if (strncmp(argv[i], "--", 2) != 0 || strncmp(argv[i] + 2, word, n) != 0) continue;
        if (argv[i][2 + n] == '=') return argv[i] + 3 + n;
        if (!argv[i][2 + n] && i + 1 < argc && argv[i + 1][0] != '-') return argv[i + 1];
    }
    return "VALUE";
}

/* Hints at --set if an unknown option is a key of the configuration, or may be one of several. */
static bool hint_at_key(const char *word, const char *value, const char *place, struct error *err)
{
    struct key_search found;
    char keys[KEYS_NAMED * KEY_PATH];
    key_search(NULL, word, &found);
    if (found.n == 1)
        error_hint(err, ST_USAGE, "this is a configuration key, not an option; use --set %s=%s%s", found.path[0],
                   shell_word(value).text, place);
    else if (found.n)
        error_hint(err, ST_USAGE, "set a configuration key with --set KEY=%s%s, where KEY is %s",
                   shell_word(value).text, place, key_search_text(&found, keys, sizeof keys));
    return found.n > 0;
}

/* Hints at the option that has this value among its choices, as --to has for `--format onnx`. */
static void hint_at_choice(const struct parser *p, const char *value, struct error *err)
{
    for (size_t i = 0; i < p->n_rows; i++) {
        const struct cli_option *row = p->rows[i];
        if (!row->help || row->type != CLI_CHOICE) continue;
        for (const char *c = row->choices ? row->choices : row->value; *c; c += *c == '|') {
            size_t n = strcspn(c, "|");
            if (n == strlen(value) && !strncmp(c, value, n)) {
                error_hint(err, ST_USAGE, "did you mean '--%s %s'?", row->name, value);
                return;
            }
            c += n;
        }
    }
}

/* Hints at the option with the letter -o if the word is --output or --out, as that option is called in most
 * commands. */
static bool hint_at_output(const struct parser *p, const char *word, struct error *err)
{
    if (strcmp(word, "output") != 0 && strcmp(word, "out") != 0) return false;
    for (size_t i = 0; i < p->n_rows; i++) {
        if (p->rows[i]->letter != 'o') continue;
        error_hint(err, ST_USAGE, "did you mean '--%s'?", p->rows[i]->name);
        return true;
    }
    return false;
}

/* Turns getopt's "mtps train: unrecognized option '--sett'\nTry ..." into an error and a hint. */
static enum status explain(struct parser *p, int argc, char **argv, char *message)
{
    size_t n = strlen(argv[0]);
    if (!strncmp(message, argv[0], n) && message[n] == ':') message += n + 1;
    message += strspn(message, " ");
    message[strcspn(message, "\n")] = '\0';
    enum status st = cli_refuse(&p->shared, "%s", message);
    const char *dashes = strstr(message, "'--");
    if (!dashes) return st;

    char word[64];
    snprintf(word, sizeof word, "%.*s", (int)strcspn(dashes + 3, "'="), dashes + 3);
    /* A usage line that begins with "train" is that of `mtps launch`. It passes its arguments on to `mtps train`, so
     * a hint may suggest --set, although launch has no such option itself. */
    bool starts_train = p->syntax->usage && !strncmp(p->syntax->usage, "train ", 6);
    bool takes_set = starts_train;
    const char *known[MAX_ROWS];
    size_t n_known = 0;
    for (size_t i = 0; i < p->n_rows; i++) {
        if (p->rows[i]->help) known[n_known++] = p->rows[i]->name;
        takes_set |= p->rows[i]->read == read_set; /* only the common --set takes any configuration key */
    }
    bool is_unknown = !strncmp(message, "unrec", 5);
    const char *value = value_of(word, argc, argv);
    const char *place = starts_train ? " after 'train'" : "";
    if (is_unknown && hint_at_output(p, word, p->shared.err)) return st;
    if (is_unknown && takes_set && hint_at_key(word, value, place, p->shared.err)) return st;
    const char *nearest = nearest_word(word, known, n_known);
    if (nearest && strcmp(nearest, word) != 0)
        error_hint(p->shared.err, st, "did you mean '--%s'?", nearest);
    else if (is_unknown)
        hint_at_choice(p, value, p->shared.err);
    return st;
}

/* ---- parsing ---- */

static enum status read_option(struct parser *p, size_t i, char *value)
{
    const struct cli_option *row = p->rows[i];
    char label[64];
    snprintf(label, sizeof label, "--%s", row->name);
    p->given[i] = true;
    p->open_list = row->several ? row : NULL;
    if (row->sets) cli_assign(&p->shared, "%s", row->sets);
    return store(&p->shared, row, label, value);
}

/* argp calls this for each option and word, in the order of the command line. */
static error_t on_argument(int key, char *value, struct argp_state *state)
{
    struct parser *p = state->input;
    size_t i = 0;
    while (i < p->n_rows && key_of(p, i) != key) i++;
    if (i < p->n_rows)
        p->status = read_option(p, i, value);
    else if (key != ARGP_KEY_ARG)
        return ARGP_ERR_UNKNOWN;
    else if (p->open_list && p->open_list->type == CLI_NAMES)
        p->status = cli_store(&p->shared, p->open_list, value);
    else if (p->open_list)
        p->status = append(&p->shared, p->open_list, value);
    else
        p->words[p->n_words++] = value;
    return p->status == ST_OK ? 0 : EINVAL;
}

/* Parses the options with argp. It and getopt would report on stderr in several lines, and exit. They are made to
 * write into a buffer and to return, so that the error is told like any other. */
static enum status read_options(struct parser *p, const struct argp *argp, int argc, char **argv)
{
    char *message = NULL;
    size_t n = 0;
    FILE *terminal = stderr, *capture = open_memstream(&message, &n);
    if (!capture) return mem_error(p->shared.err, "command line", 0);
    stderr = capture;
    error_t failed = argp_parse(argp, argc, argv, ARGP_NO_EXIT | ARGP_IN_ORDER, NULL, p);
    stderr = terminal;
    fclose(capture);
    enum status st = p->status;
    if (st == ST_OK && n) st = explain(p, argc, argv, message);
    if (st == ST_OK && failed) st = mem_error(p->shared.err, "command line", 0);
    free(message); /* comes from open_memstream, not from mem.h */
    return st;
}

static enum status read_word(struct parser *p, char *word)
{
    for (const struct cli_option *row = p->syntax->words; row && row->type; row++) {
        bool takes = true;
        if (row->type == CLI_TEXT || row->type == CLI_WHOLE) takes = !has_value(&p->shared, row);
        if (row->type == CLI_CONFIG) {
            bool is_second = is_config(word) && p->shared.common->config;
            if (is_second && !row->several) break;
            takes = is_config(word) && !is_second;
        }
        if (takes) return cli_store(&p->shared, row, word);
    }
    return cli_refuse(&p->shared, "unexpected argument '%s'", word);
}

static enum status check_missing(struct cli_parser *p, const struct cli_option *rows)
{
    for (const struct cli_option *row = rows; row && row->type; row++)
        if (row->missing && !has_value(p, row)) return cli_refuse(p, "%s", row->missing);
    return ST_OK;
}

static enum status check_rules(struct parser *p)
{
    TRY(check_missing(&p->shared, p->syntax->words));
    TRY(check_missing(&p->shared, p->syntax->options));
    if (p->syntax->check) TRY(p->syntax->check(&p->shared));
    for (size_t i = 0; i < p->n_rows; i++) {
        const struct cli_option *row = p->rows[i];
        if (!p->given[i] || !row->needs) continue;
        if (!has_value(&p->shared, p->rows[row_named(p, row->needs)]))
            return cli_refuse(&p->shared, "--%s requires --%s", row->name, row->needs);
    }
    return ST_OK;
}

enum status cli_parse(const struct cli_syntax *syntax, int argc, char **argv, void *args, struct common_args *common,
                      struct error *err)
{
    struct parser p = {.shared = {args, common, argv[0], err}, .syntax = syntax};
    make_table(&p);
    const struct argp argp = {p.table, on_argument, syntax->usage, .doc = syntax->about};
    if (wants_help(argc, argv)) print_help(argp, argc, argv);
    if (syntax->common == WITH_CONFIG) TRY(make_room_for_sets(&p, argc, argv));
    p.words = mem_array((size_t)argc, sizeof *p.words);
    if (!p.words) return mem_error(err, "command line", 0);
    enum status st = read_options(&p, &argp, argc, argv);
    for (size_t i = 0; st == ST_OK && i < p.n_words; i++) st = read_word(&p, p.words[i]);
    mem_free(p.words);
    if (st == ST_OK && syntax->common == WITH_CONFIG) cancelled_keys_warn(common->sets, common->n_sets);
    if (st == ST_OK) st = check_rules(&p);
    /* A configuration gives the level of the log later, but -q holds from now on. */
    if (st == ST_OK && (syntax->common != WITH_CONFIG || common->verbosity < 0)) cli_setup_log(common);
    return st;
}
