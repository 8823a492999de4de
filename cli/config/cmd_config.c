/* mtps config: look at configurations. check reads the data's header lines too. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/config/all_errors.h"
#include "cli/config/model_views.h"
#include "cli/config/queries.h"
#include "cli/config/train_check.h"
#include "common/base/mem.h"
#include "common/base/os/terminal.h"
#include "common/config/load/open_keys.h"
#include "common/config/print/docs.h"

struct args {
    struct common_args common;
    const char *verb, *key;
    bool follow, written, names;
    struct option_group kinds; /* of blocks */
};

static enum status check_options(struct cli_parser *p)
{
    const struct args *a = p->args;
    if (a->verb && !strcmp(a->verb, "get")) return ST_OK;
    if (a->key && strcmp(a->verb, "explain") != 0) return cli_refuse(p, "unexpected argument '%s'", a->key);
    if (a->written || a->names) return cli_refuse(p, "--written and --names are options of 'get'");
    return ST_OK;
}

static const struct cli_option options[] = {
    {"follow", AS_FLAG(follow), .sets = "follow.enabled=true",
     .help = "take the configuration as 'mtps train --follow' does"},
    {"written", AS_FLAG(written), .help = "get: leave out the defaults"},
    {"names", AS_FLAG(names), .help = "get: print only the names of the keys below KEY, one on each line"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_TEXT(verb)}, {CONFIG_WORD}, {AS_TEXT(key)}),
    .common = WITH_CONFIG,
    .check = check_options,
    .usage = "check -c FILE\nshow -c FILE\nget -c FILE [KEY]\nabsent -c FILE\nblocks -c FILE\ndefinition -c FILE\nexplain [KEY]\nschema",
    .about = "Check, show and explain configurations.\v"
             "check       check FILE, the files it includes and the header lines of its data, and report "
             "what 'mtps train' would refuse, and whether the model can be exported to ONNX\n"
             "show        print every value and where it was set: FILE:LINE, --set or default\n"
             "get         print the value of KEY, or all values, as JSON; null if it is not set\n"
             "absent      print, as JSON, the data.optional_columns with which data.train can be read\n"
             "blocks      list the model's blocks with their inputs, shapes and parameters\n"
             "definition  print the model, of any type, as YAML in blocks, to paste and edit\n"
             "explain     describe a key, its allowed values and its default\n"
             "schema      print a JSON Schema of the configuration, for editors\n\n"
             "Examples:\n"
             "  mtps config check my.yaml\n"
             "  mtps config definition my.yaml --set model.type=ple\n"
             "  mtps config explain train.batch_size"};

static enum status print_text(char *text, bool json, struct error *err)
{
    enum status st = ST_OK;
    if (json)
        st = cli_print_json(json_pack("{s:s}", "text", text), 0, err);
    else if (fputs(text, stdout) < 0)
        st = terminal_not_written(err);
    mem_free(text);
    return st;
}

static json_t *warnings_json(const struct list_cfg *warnings, const char *unread)
{
    json_t *list = json_array();
    for (size_t i = 0; i < warnings->n; i++)
        json_array_append_new(list, json_string(warnings->v[i]));
    if (unread) json_array_append_new(list, json_string(unread));
    return list;
}

static const char *plural(size_t n)
{
    return n == 1 ? "" : "s";
}

static enum status print_check(const struct args *a, const struct settings *s,
                               const char *unread, struct error *err)
{
    const struct list_cfg *warnings = settings_warnings(s);
    struct error obstacle;
    bool has_onnx = model_view_onnx(s, &obstacle) == ST_OK;
    if (!a->common.json) {
        size_t n_names = 0; /* a pattern is one name */
        for (size_t i = 0; i < s->n_features; i++) n_names += s->features[i].names.n;
        if (unread) fprintf(stderr, "warning: columns were not checked: %s\n", unread);
        size_t n_warnings = warnings->n + (unread != NULL);
        printf("%s: OK (%zu feature%s, %zu task%s, %zu warning%s)\n", a->common.config, n_names, plural(n_names),
               s->n_tasks, plural(s->n_tasks), n_warnings, plural(n_warnings));
        if (has_onnx)
            puts("The model can be exported to ONNX.");
        else
            printf("The model cannot be exported to ONNX: %s\n", obstacle.text);
        return ST_OK;
    }
    json_t *doc = json_pack("{s:s, s:s, s:o, s:b, s:s*}", "config", a->common.config, "name", s->name,
                            "warnings", warnings_json(warnings, unread), "onnx", has_onnx,
                            "onnx_refusal", has_onnx ? NULL : obstacle.text);
    return cli_print_json(doc, 0, err);
}

static enum status check(const struct args *a, struct error *err)
{
    struct settings *s;
    char *unread = NULL;
    TRY(cli_settings(&a->common, &s, err));
    open_keys_tell_losses(s, false);
    enum status st = train_check(s, &unread, err);
    if (st == ST_OK) st = print_check(a, s, unread, err);
    mem_free(unread);
    settings_destroy(s);
    return st;
}

static enum status show(const struct args *a, struct error *err)
{
    struct settings *s;
    TRY(cli_settings(&a->common, &s, err));
    open_keys_tell_losses(s, false);
    char *text;
    enum status st = settings_print(s, !a->common.json, &text, err);
    if (st == ST_OK) st = print_text(text, a->common.json, err);
    settings_destroy(s);
    return st;
}

static enum status print_answer(struct buffer *answer, enum status st, struct error *err)
{
    char *text;
    if (answer->n) buffer_puts(answer, "\n");
    if (st == ST_OK) st = buffer_take(answer, &text, err);
    buffer_close(answer);
    return st == ST_OK ? print_text(text, false, err) : st;
}

/* Reads no rows, so it leaves the open keys of a short file open. */
static enum status load_file_alone(const struct common_args *c, struct settings **out, struct error *err)
{
    return c->config ? settings_load(c->config, c->sets, c->n_sets, out, err) : cli_settings(c, out, err);
}

static enum status get(const struct args *a, struct error *err)
{
    struct settings *s;
    struct buffer answer = {0};
    TRY((a->written ? load_file_alone : cli_settings)(&a->common, &s, err));
    enum status st = queries_value(s, (struct config_query){a->key, a->written, a->names}, &answer, err);
    settings_destroy(s);
    return print_answer(&answer, st, err);
}

static enum status absent(const struct args *a, struct error *err)
{
    struct settings *s;
    struct buffer answer = {0};
    TRY(load_file_alone(&a->common, &s, err));
    enum status st = queries_absent_columns(s, &answer, err);
    settings_destroy(s);
    return print_answer(&answer, st, err);
}

static enum status blocks(const struct args *a, struct error *err)
{
    struct settings *s;
    TRY(cli_settings(&a->common, &s, err));
    enum status st = model_view_blocks(s, a->common.json, err);
    settings_destroy(s);
    return st;
}

static enum status definition(const struct args *a, struct error *err)
{
    struct settings *s;
    TRY(cli_settings(&a->common, &s, err));
    char *text;
    enum status st = model_view_definition(s, &text, err);
    if (st == ST_OK) st = print_text(text, a->common.json, err);
    settings_destroy(s);
    return st;
}

static enum status explain(const struct args *a, struct error *err)
{
    char *text;
    TRY(docs_explain(a->key, &a->kinds, &text, err));
    return print_text(text, a->common.json, err);
}

static enum status schema(const struct args *a, struct error *err)
{
    char *text;
    TRY(docs_schema(&a->kinds, &text, err));
    TRY(print_text(text, false, err));
    putchar('\n');
    return ST_OK;
}

/* docs/reference/configuration.md; for this project's own upkeep, so help does not list it. */
static enum status docs(const struct args *a, struct error *err)
{
    (void)a;
    char *text;
    TRY(docs_markdown(&text, err));
    return print_text(text, false, err);
}

/* docs/reference/block-kinds.md, likewise. */
static enum status kinds(const struct args *a, struct error *err)
{
    char *text;
    TRY(docs_kinds(&a->kinds, &text, err));
    return print_text(text, false, err);
}

/* docs/reference/training-kinds.md, likewise. */
static enum status training_kinds(UNUSED const struct args *a, struct error *err)
{
    char *text;
    TRY(docs_entries(&text, err));
    return print_text(text, false, err);
}

/* For the tests that must cover every key, likewise. */
static enum status keys(const struct args *a, struct error *err)
{
    (void)a;
    char *text;
    TRY(docs_keys(&text, err));
    return print_text(text, false, err);
}

struct verb {
    const char *name;
    enum status (*run)(const struct args *a, struct error *err);
};

static enum status run(const struct args *a, struct error *err)
{
    static const struct verb verbs[] = {
        {"check", check}, {"show", show}, {"get", get}, {"absent", absent}, {"blocks", blocks}, {"definition", definition},
        {"explain", explain}, {"schema", schema}, {"docs", docs}, {"kinds", kinds}, {"keys", keys},
        {"training-kinds", training_kinds}};
    static const char *const known[] = {"check", "show", "blocks", "definition", "explain", "schema", "get", "absent"};
    for (size_t i = 0; a->verb && i < sizeof verbs / sizeof *verbs; i++)
        if (!strcmp(verbs[i].name, a->verb)) return verbs[i].run(a, err);
    return cli_subcommand("config", a->verb, known, sizeof known / sizeof *known, err);
}

int cmd_config(int argc, char **argv)
{
    struct args a = {0};
    struct arena arena = {0};
    struct error err = {0};
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    if (st == ST_OK) st = model_view_kinds(&arena, &a.kinds, &err);
    if (st == ST_OK) st = run(&a, &err);
    all_errors_tell(&a.common, false, st, &err);
    arena_close(&arena);
    mem_free(a.common.sets);
    return cli_finish(st, &err);
}
