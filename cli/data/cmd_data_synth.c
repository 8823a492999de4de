/* mtps data synth: learnable data as files, with a configuration beside them. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/data/cmd_data.h"
#include "common/base/mem.h"
#include "common/base/text/nearest.h"
#include "data/synth/synth.h"
#include "data/writer/row_form.h"

enum {
    MMOE = 1 << SYNTH_KIND_MMOE,
    TASKS = 1 << SYNTH_KIND_TASKS,
    FUNNEL = 1 << SYNTH_KIND_FUNNEL,
    STREAM = 1 << SYNTH_KIND_STREAM
};

static const char *const kinds[] = {"mmoe", "tasks", "funnel", "stream"};
enum { N_KINDS = sizeof kinds / sizeof *kinds };

/* Options that set a number of the generator, the kinds that read it, and where it
 * goes. */
enum target {
    TO_CORRELATION,
    TO_FEATURES,
    TO_TERMS,
    TO_SCALE,
    TO_NOISE,
    TO_FUNCTION,
    TO_TASKS,
    TO_RATE,
    TO_PRESENT,
    TO_ID_FEATURES,
    TO_IDS,
    TO_ZIPF,
    TO_DENSE,
    TO_SIGNAL,
    TO_INTERACTION,
    TO_HOURS,
    TO_FIRST_HOUR,
    TO_USERS,
    TO_NEW_ITEMS,
    TO_DRIFT,
    TO_RHYTHM,
    N_TARGETS
};

struct setting {
    const char *name, *arg, *help;
    unsigned kinds;
    bool whole; /* a whole number */
};

static const struct setting settings[N_TARGETS] = {
    [TO_CORRELATION] =
        {"correlation", "P",
         "how related the tasks are, from 0 to 1: the cosine of their weights for mmoe, otherwise "
         "the correlation of their logits (default: 0.5)",
         MMOE | TASKS | FUNNEL, false},
    [TO_FEATURES] = {"features", "D", "mmoe: number of dense features (default: 100)", MMOE,
                     true},
    [TO_TERMS] = {"terms", "M", "mmoe: number of sine terms in the label function (default: 10)",
                                MMOE, true},
    [TO_SCALE] = {"scale", "C", "mmoe: norm of the weight vectors (default: 1)", MMOE, false},
    [TO_NOISE] = {"noise", "S", "mmoe: standard deviation of the noise (default: 0.1)",
                  MMOE, false},
    [TO_FUNCTION] = {"function", "N", "mmoe: selects which random label function is used (see "
                                      "docs/reference/synth.md)",
                     MMOE, true},
    [TO_TASKS] = {"tasks", "K", "tasks: number of tasks (default: 3)", TASKS, true},
    [TO_RATE] =
        {"rate", "R[,R...]",
         "tasks: positive rate of each task; the last value applies to the remaining tasks "
         "(default: 0.2). funnel: click rate, and purchase rate among clicks (default: 0.2,0.1)",
         TASKS | FUNNEL, false},
    [TO_PRESENT] = {"present", "S[,S...]",
                    "tasks: fraction of rows that have a label, for each task; the last value "
                    "applies to the remaining tasks (default: 1)",
                    TASKS, false},
    [TO_ID_FEATURES] = {"id-features", "F", "number of id features (default: 4)",
                        TASKS | FUNNEL, true},
    [TO_IDS] = {"ids", "V", "vocabulary size of each id feature (default: 1000)", TASKS | FUNNEL, true},
    [TO_ZIPF] = {"zipf", "S", "Zipf exponent of the id frequencies; 0 is uniform (default: 1.1)",
                 TASKS | FUNNEL, false},
    [TO_DENSE] = {"dense", "D", "number of dense features (default: 4)", TASKS | FUNNEL,
                  true},
    [TO_SIGNAL] = {"signal", "S", "standard deviation of the logits (default: 2)",
                   TASKS | FUNNEL, false},
    [TO_INTERACTION] = {"interaction", "S",
                        "fraction of the signal that comes from interactions between pairs of ids "
                        "(default: 0.5)",
                        TASKS | FUNNEL, false},
    [TO_HOURS] = {"hours", "N", "stream: number of hourly files (default: 48)", STREAM, true},
    [TO_FIRST_HOUR] = {"first-hour", "N",
                       "stream: the first hour to write, to continue a log (default: 0)", STREAM, true},
    [TO_USERS] = {"users", "N", "stream: number of users (default: 5000)", STREAM, true},
    [TO_NEW_ITEMS] = {"new-items", "N", "stream: new items in each hour (default: 10)", STREAM, true},
    [TO_DRIFT] = {"drift", "A",
                  "stream: how fast tastes change, in radians a day; after 1.57 they are unrelated "
                  "(default: 0.2)",
                  STREAM, false},
    [TO_RHYTHM] = {"rhythm", "A", "stream: amplitude of the logits over a day (default: 0.25)", STREAM,
                   false},
};

struct args {
    struct common_args common;
    const char *kind, *dir;
    const char *given[N_TARGETS];   /* texts, applied when the kind is known */
    uint64_t rows, eval_rows, seed; /* UINT64_MAX: not given */
    enum { WRITE_CSV, WRITE_TSV } format;
};

/* ---- arguments ---- */

enum { N_PLAIN = 5 };
static struct cli_option options[N_PLAIN + N_TARGETS + 1] = {
    {"output", 'o', "DIR", AS_TEXT(dir), .missing = "--output is missing: name a folder for the files",
     .help = "folder for the training file, the evaluation file and config.yaml"},
    {"rows", 'n', "N", AS_WHOLE(rows, 0, UINT64_MAX),
     .help = "training rows (default: 100000; mmoe: 600000; stream: 2000 an hour)"},
    {"eval-rows", 0, "N", AS_WHOLE(eval_rows, 0, UINT64_MAX),
     .help = "evaluation rows (default: 20000; mmoe and stream: 2000)"},
    {"seed", 0, "N", AS_WHOLE(seed, 0, UINT64_MAX), .help = "random seed (default: 1)"},
    {"format", 0, "csv|tsv", AS_CHOICE(format), .help = "text format (default: csv)"},
};

static void fill_options(void)
{
    for (size_t i = 0; i < N_TARGETS; i++)
        options[N_PLAIN + i] = (struct cli_option){settings[i].name, 0, settings[i].arg, settings[i].help,
                                                   .type = CLI_TEXT,
                                                   .at = offsetof(struct args, given) + i * sizeof(char *)};
}

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_TEXT(kind), .missing = "no kind of data is given; choose mmoe, tasks, funnel or stream"}),
    .common = WITH_JSON,
    .usage = "mmoe|tasks|funnel|stream -o DIR",
    .about = "Generate synthetic data and a configuration that trains on it.\v"
             "mmoe    the two regression tasks of the MMoE paper; --correlation sets how related they are\n"
             "tasks   binary tasks over Zipf-distributed ids and dense features, with the true "
             "probabilities as columns\n"
             "funnel  a click task and a purchase task, with the true probabilities as columns\n"
             "stream  a log by the hour with new items and drift, for mtps train --follow\n\n"
             "Example:\n"
             "  mtps data synth tasks --rows 10000 -o synthetic"};

/* ---- from texts to numbers ---- */

static enum status find_kind(const char *name, enum synth_kind *out, struct error *err)
{
    for (int k = 0; k < N_KINDS; k++) {
        if (strcmp(name, kinds[k]) != 0) continue;
        *out = (enum synth_kind)k;
        return ST_OK;
    }
    error_set(err, ST_USAGE, "mtps data synth: unknown kind of data '%s'", name);
    const char *nearest = nearest_word(name, kinds, N_KINDS);
    return error_hint(err, ST_USAGE, nearest ? "did you mean '%s'?" : "see --help%s",
                      nearest ? nearest : "");
}

static enum status read_number(const struct setting *s, const char *text,
                               const char **end, double *out, struct error *err)
{
    char *stop;
    *out = strtod(text, &stop);
    bool fine =
        stop != text &&
        (!s->whole || (*out >= 0 && *out < 1e15 && *out == (double)(uint64_t)*out));
    *end = stop;
    if (fine) return ST_OK;
    return error_set(err, ST_USAGE, "--%s: '%s' is not a %s", s->name, text,
                     s->whole ? "whole number" : "number");
}

/* Several numbers, one per task; the last one goes on. */
static enum status read_list(const struct setting *s, const char *text, double *v,
                             struct error *err)
{
    size_t n = 0;
    for (const char *at = text;; at++) {
        if (n == SYNTH_MAX_TASKS)
            return error_set(err, ST_USAGE, "--%s: more than %d numbers", s->name,
                             SYNTH_MAX_TASKS);
        TRY(read_number(s, at, &at, &v[n++], err));
        if (*at == 0) break;
        if (*at != ',')
            return error_set(err, ST_USAGE, "--%s: '%s' is not a comma-separated list of numbers",
                                            s->name, text);
    }
    for (; n < SYNTH_MAX_TASKS; n++) v[n] = v[n - 1];
    return ST_OK;
}

/* Lists (TO_RATE, TO_PRESENT) are stored by read_list(). */
static void store(enum target to, double v, struct synth_options *o)
{
    double *const reals[N_TARGETS] = {
        [TO_CORRELATION] = &o->tasks.correlation, [TO_SCALE] = &o->mmoe.scale,
        [TO_NOISE] = &o->mmoe.noise,              [TO_ZIPF] = &o->tasks.zipf,
        [TO_SIGNAL] = &o->tasks.signal,           [TO_INTERACTION] = &o->tasks.interaction,
        [TO_DRIFT] = &o->stream.drift,            [TO_RHYTHM] = &o->stream.rhythm};
    size_t *const counts[N_TARGETS] = {
        [TO_FEATURES] = &o->mmoe.features, [TO_TERMS] = &o->mmoe.terms,
        [TO_TASKS] = &o->tasks.n_tasks,    [TO_ID_FEATURES] = &o->tasks.n_ids,
        [TO_IDS] = &o->tasks.vocabulary,   [TO_DENSE] = &o->tasks.n_dense,
        [TO_HOURS] = &o->stream.hours,     [TO_FIRST_HOUR] = &o->stream.first_hour,
        [TO_USERS] = &o->stream.users,     [TO_NEW_ITEMS] = &o->stream.new_items};
    if (reals[to]) *reals[to] = v;
    if (counts[to]) *counts[to] = (size_t)v;
    if (to == TO_CORRELATION) o->mmoe.correlation = v;
    if (to == TO_FUNCTION) o->mmoe.function = (uint64_t)v;
}

static enum status apply(const struct args *a, struct synth_options *o, struct error *err)
{
    for (int i = 0; i < N_TARGETS; i++) {
        const struct setting *s = &settings[i];
        const char *text = a->given[i], *end;
        double v;
        if (!text) continue;
        if (!(s->kinds >> o->kind & 1))
            return error_set(err, ST_USAGE, "--%s does not apply to '%s' data", s->name,
                             kinds[o->kind]);
        if (i == TO_RATE || i == TO_PRESENT) {
            TRY(read_list(s, text, i == TO_RATE ? o->tasks.rate : o->tasks.present, err));
            continue;
        }
        TRY(read_number(s, text, &end, &v, err));
        if (*end)
            return error_set(err, ST_USAGE, "--%s: '%s' is not a number", s->name, text);
        store((enum target)i, v, o);
    }
    return ST_OK;
}

static enum status make_options(const struct args *a, struct synth_options *o,
                                struct error *err)
{
    enum synth_kind kind = SYNTH_KIND_MMOE;
    TRY(find_kind(a->kind, &kind, err));
    if (row_form_names_format(a->dir)) {
        error_set(err, ST_USAGE, "%s: the name promises a file format, but this command writes a folder", a->dir);
        return error_hint(err, ST_USAGE, "leave the ending out; --format chooses between CSV and TSV");
    }
    synth_defaults(kind, o);
    o->dir = a->dir;
    o->tsv = a->format == WRITE_TSV;
    if (a->rows != UINT64_MAX) o->rows = a->rows;
    if (a->eval_rows != UINT64_MAX) o->eval_rows = a->eval_rows;
    if (a->seed != UINT64_MAX) o->mmoe.seed = o->tasks.seed = o->stream.seed = a->seed;
    return apply(a, o, err);
}

/* ---- the command ---- */

static uint64_t training_rows(const struct synth_options *o)
{
    if (o->kind != SYNTH_KIND_STREAM) return o->rows;
    uint64_t rows = 0;
    for (size_t i = 0; i < o->stream.hours; i++)
        rows += synth_stream_rows(o->rows, o->stream.first_hour + i);
    return rows;
}

static void print_written(const struct args *a, const struct synth_options *o)
{
    if (!a->common.json) {
        printf("%s/config.yaml: %" PRIu64 " training rows, %" PRIu64 " evaluation rows\n",
               o->dir, training_rows(o), o->eval_rows);
        return;
    }
    json_t *doc = json_pack("{s:s+, s:I, s:I, s:I}", "config", o->dir, "/config.yaml",
                            "rows", (json_int_t)training_rows(o), "eval_rows",
                            (json_int_t)o->eval_rows, "seed", (json_int_t)o->tasks.seed);
    cli_print_json(doc, 0, NULL);
}

int cmd_data_synth(int argc, char **argv)
{
    struct args a = {.rows = UINT64_MAX, .eval_rows = UINT64_MAX, .seed = UINT64_MAX};
    struct synth_options *o = mem_zeroed(1, sizeof *o);
    struct error err = {0};
    fill_options();
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    if (st == ST_OK && !o) st = mem_error(&err, "options", sizeof *o);
    if (st == ST_OK) st = make_options(&a, o, &err);
    if (st == ST_OK) st = synth_write(o, &err);
    if (st == ST_OK) print_written(&a, o);
    mem_free(o);
    return cli_finish(st, &err);
}
