/* mtps init: a first configuration from data that nobody has described yet. */
#include <malloc.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/init/columns/guess_commas.h"
#include "cli/init/columns/guess_vectors.h"
#include "cli/init/import/easyrec.h"
#include "cli/init/guess.h"
#include "cli/init/impressions/counters.h"
#include "cli/init/impressions/roles.h"
#include "cli/init/tune/guess_search.h"
#include "cli/init/import/lost_parts.h"
#include "cli/init/import/paddlerec.h"
#include "cli/init/lists/step.h"
#include "cli/init/retrieval/feed.h"
#include "cli/init/times/times.h"
#include "cli/init/write/guess_features.h"
#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/launcher.h"
#include "common/base/os/terminal.h"
#include "common/base/text/shell_quote.h"
#include "common/config/load/unsaved.h"
#include "common/store/output.h"
#include "data/raw/raw.h"
#include "data/raw/schema_check.h"

enum { MAX_NAMES = 4096 };

struct argument_list {
    const char *v[MAX_NAMES];
    size_t n;
};

struct args {
    struct common_args common;
    struct argument_list files, eval, labels, joins, columns, ids, drop;
    const char *output, *paddlerec, *easyrec;
    struct guess_request q; /* without its lists and dates */
    int dates;              /* enum date_order */
    bool force, quick;
    const char *feed;
    struct argument_list actions;
};

static enum status refuse_word(struct cli_parser *p, char *word)
{
    return cli_refuse(p, "unexpected argument '%s': put data files after --data", word);
}

static enum status check_step_options(struct cli_parser *p)
{
    const struct args *a = p->args;
    if (!a->feed || !a->files.n || !a->actions.n)
        return cli_refuse(p, "the step to a log of lists needs three options: "
                             "--from-feed FILE --data LISTS --actions EVENTS");
    bool names_roles =
        a->q.user || a->q.item || a->q.session || a->q.goal || a->labels.n || a->ids.n || a->q.each_class;
    if (names_roles || a->q.group || a->dates || a->eval.n || a->joins.n || a->q.command || a->paddlerec || a->easyrec)
        return cli_refuse(p, "--from-feed takes the tasks, ids and side tables from the feed; "
                             "only --event, --time, --columns, --encoding and --rows can describe the events");
    return ST_OK;
}

static enum status check_options(struct cli_parser *p)
{
    struct args *a = p->args;
    if (a->drop.n && (a->feed || a->paddlerec || a->easyrec))
        return cli_refuse(p, "--drop cannot be used with an imported model or --from-feed; "
                             "remove the features from that file instead");
    if (a->feed || a->actions.n) return check_step_options(p);
    if (!a->files.n && a->q.command) a->files.v[a->files.n++] = SOURCE_STREAM;
    if (!a->files.n && !a->paddlerec && !a->easyrec)
        return cli_refuse(p, "no training data: give the files with --data FILE...");
    bool only_of_feed = a->q.session || a->q.event || a->q.goal;
    bool names_role = only_of_feed || a->q.user || a->q.item || a->q.time || a->q.group;
    if (names_role && (a->paddlerec || a->easyrec))
        return cli_refuse(p, "--user, --item, --time, --group, --session, --event and --goal cannot be used with "
                             "an imported model; edit the draft instead");
    if (only_of_feed && (a->labels.n || a->q.group))
        return cli_refuse(p, "--session, --event and --goal draft retrieval, so they cannot be used with labels "
                             "or --group; add a `label` to the draft instead");
    if (names_role && a->q.each_class && !a->labels.n)
        return cli_refuse(p, "--each-class needs a label: name it with --label COLUMN");
    return ST_OK;
}

#define VALUES "values for one option"
static const struct cli_option options[] = {
    {"data", 'd', "FILE...", AS_LIST(files.v, files.n, VALUES), .address = true, .several = true,
     .help = "training files, folders or glob patterns (CSV, JSON Lines, Parquet, libsvm and more, "
             "optionally compressed); - reads standard input"},
    {"command", 0, "ARGS", AS_TEXT(q.command),
     .help = "read the rows from this command's output; if ARGS contains {file}, the command runs once for "
             "each --data file"},
    {"label", 'l', "COL...", AS_LIST(labels.v, labels.n, VALUES), .several = true,
     .help = "the labels to predict, one task each: a column, an expression, or NAME=EXPRESSION (default: "
             "detected from the columns)"},
    {"each-class", AS_FLAG(q.each_class), .help = "turn a multi-class label into one binary task per class"},
    {"user", 0, "COL", AS_TEXT(q.user),
     .help = "the column of the user (default: detected); without --label or --group, it asks for a retrieval task"},
    {"item", 0, "COL", AS_TEXT(q.item),
     .help = "the column of the item (default: detected); without --label or --group, it asks for a retrieval task"},
    {"group", 0, "COL", AS_TEXT(q.group),
     .help =
         "for ranking, the column with the id of the list, request or query that a row was shown in (default: detected)"},
    {"session", 0, "COL", AS_TEXT(q.session),
     .help = "for retrieval, the column of the session or basket (default: detected)"},
    {"time", 0, "COL", AS_TEXT(q.time),
     .help = "the column with the time or position of an event (default: detected); without --label or --group, "
             "it asks for a retrieval task"},
    {"dates", 0, "open|day_first|month_first", AS_CHOICE(dates),
     .help = "how to read dates such as 05/03/2026 (default: open, which lets the values decide)"},
    {"event", 0, "COL", AS_TEXT(q.event),
     .help = "for retrieval, the column with the kind of event, such as view or purchase (default: detected)"},
    {"goal", 0, "VALUE", AS_TEXT(q.goal),
     .help = "for retrieval, the kind of event that matters most (default: purchases, or the nearest to them)"},
    {"eval", 0, "FILE...", AS_LIST(eval.v, eval.n, VALUES), .address = true, .several = true,
     .help = "evaluation files (default: hold out a part of --data)"},
    {"join", 0, "FILE:KEY...", AS_LIST(joins.v, joins.n, VALUES), .address = true, .several = true,
     .help = "join the side table FILE on the column KEY, which both it and the training data must have"},
    {"columns", 0, "NAME,...", AS_NAMES(columns.v, columns.n, VALUES),
     .help = "column names, for files without a header line"},
    {"encoding", 0, "utf-8|latin1|utf-16|cp1252|cp1250|cp1251|gbk|big5|shift-jis|euc-kr", AS_CHOICE(q.encoding),
     .choices = "utf-8|latin1|utf-16|cp1252|cp1250|cp1251|gbk|cp936|gb18030|gb2312|big5|shift-jis|euc-kr",
     .codes = (const int[]){ENCODING_UTF8, ENCODING_LATIN1, ENCODING_UTF16, ENCODING_CP1252, ENCODING_CP1250,
                            ENCODING_CP1251, ENCODING_GBK, ENCODING_GBK, ENCODING_GBK, ENCODING_GBK, ENCODING_BIG5,
                            ENCODING_SHIFT_JIS, ENCODING_EUC_KR},
     .help = "the encoding of text files that are not UTF-8 and have no byte order mark"},
    {"ids", 0, "NAME,...", AS_NAMES(ids.v, ids.n, VALUES),
     .help = "treat these columns as categorical ids, even if their values look like numbers or timestamps"},
    {"drop", 0, "COL...", AS_NAMES(drop.v, drop.n, VALUES), .several = true,
     .help = "leave these columns out of the draft, for example because they leak a label"},
    {"rows", 0, "N", AS_WHOLE(q.rows, 1, UINT64_MAX), .help = "number of rows to inspect (default: 100000)"},
    {"quick", AS_FLAG(quick),
     .help = "skip the trial training runs and choose layer sizes and training length by rule"},
    {"from-feed", 0, "FILE", AS_TEXT(feed),
     .help = "let the feed of this configuration learn from its log of lists, which --data names"},
    {"actions", 0, "FILE...", AS_LIST(actions.v, actions.n, VALUES), .address = true, .several = true,
     .help = "with --from-feed, the users' events, each with the request_id of its list"},
    {"from-paddlerec", 0, "FILE", AS_TEXT(paddlerec),
     .help = "import the model and training settings from a PaddleRec YAML file"},
    {"from-easyrec", 0, "FILE", AS_TEXT(easyrec),
     .help = "import the features, model and training settings from an EasyRec or TorchEasyRec .config file"},
    {"output", 'o', "FILE", AS_TEXT(output), .help = "write the configuration to FILE (default: standard output)"},
    {"force", AS_FLAG(force), .help = "overwrite the output file if it exists"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_CUSTOM(refuse_word)}),
    .common = WITH_JSON,
    .check = check_options,
    .usage = "--data FILE... [--label COL...]",
    .about = "Draft a configuration from the data. The command detects ids, id lists, "
             "numbers and timestamps, drops columns that leak a label, holds out evaluation rows, and tunes "
             "the model with short trial runs. The draft is ready to train, and its comments explain each "
             "choice. An interaction log without labels gets a feed, with a retrieval task for each kind of event.\v"
             "Examples:\n"
             "  mtps init --data events.csv -o feed.yaml\n"
             "  mtps init --from-feed feed.yaml --data served/feed --actions actions\n"
             "  mtps init --data 'train*.csv' --label click buy -o my.yaml"};

/* ---- the first lines of the draft ---- */

/* An interaction log is read to its end. */
static unsigned long long rows_read(const struct guess *g)
{
    return g->retrieval ? (unsigned long long)g->rows : g->rows_seen;
}

static enum status write_top(struct guess *g, const struct args *a, struct error *err)
{
    const char *from = a->paddlerec ? a->paddlerec : a->easyrec;
    if (from && !g->rows_seen)
        g->origin = arena_printf(g->arena, "Drafted by mtps init from %s.", from);
    else
        g->origin =
            arena_printf(g->arena, "Drafted by mtps init from %s%llu rows of %s%s%s.",
                         g->whole || g->retrieval ? "all " : "a sample of ", rows_read(g), g->data.train.files.v[0],
                         a->paddlerec ? " and from " : "", a->paddlerec ? a->paddlerec : "");
    g->command = arena_printf(g->arena, "mtps train -c %s", shell_word(a->output ? a->output : "FILE").text);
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

static enum status check_output(const struct args *a, struct error *err)
{
    if (!a->output || !file_exists(a->output)) return ST_OK;
    if (a->feed && file_is_same(a->output, a->feed))
        return error_set(err, ST_CANTCREATE,
                         "%s: the draft includes this file, so it cannot replace it; "
                         "name another file with -o",
                         a->output);
    if (is_among(a->output, &a->files) || is_among(a->output, &a->actions) || is_among(a->output, &a->eval)) {
        error_set(err, ST_CANTCREATE, "%s: writing the draft would overwrite this data file", a->output);
        return error_hint(err, ST_CANTCREATE, "name another file with -o");
    }
    if (a->force) return ST_OK;
    error_set(err, ST_CANTCREATE, "%s: the output file already exists", a->output);
    return error_hint(err, ST_CANTCREATE, "use --force to overwrite it");
}

static enum status write_output(const struct args *a, const char *text, struct error *err)
{
    if (a->output) return file_write_atomic(a->output, text, strlen(text), err);
    if (fputs(text, stdout) < 0 || fflush(stdout) != 0) return terminal_not_written(err);
    return ST_OK;
}

/* A column of the event with a few values may hold its kind, though nothing shows that. */
static void suggest_event(const struct guess_retrieval *r)
{
    for (size_t i = 0; i < r->event_context.n; i++) {
        const struct guess_column *c = r->event_context.v[i];
        if (c->distinct > GUESS_BEHAVIOURS) continue;
        log_line(LOG_INFO, "init",
                 "all events count alike; if '%s' tells their kinds apart, such as views and purchases, "
                 "name it with --event",
                 c->name);
        return;
    }
}

static void tell_of_log(const struct guess_retrieval *r)
{
    log_line(LOG_INFO, "init", "the draft has a retrieval task, with '%s' as the user and '%s' as the item",
             r->user.column->name, r->item.column->name);
    if (!r->user.why || !r->item.why) log_line(LOG_INFO, "init", GUESS_UNSURE_IDS);
    if (r->session.column)
        log_line(LOG_INFO, "init", "'%s' is the session, because %s", r->session.column->name, r->session.why);
    if (r->time.column)
        log_line(LOG_INFO, "init", "'%s' orders the events, because %s", r->time.column->name, r->time.why);
    else
        log_line(LOG_INFO, "init", "no column orders a user's events; if one does, name it with --time COLUMN");
    if (r->goal)
        log_line(LOG_INFO, "init", "'%s' is the kind of event, and the goal is '%s', because %s", r->event.column->name,
                 r->goal->value, r->goal_why);
    else
        suggest_event(r);
    if (r->goal && r->goal->rows < FEED_TASK_ROWS)
        log_line(LOG_INFO, "init",
                 "the goal '%s' has only %.0f rows, but a task needs %d, so the draft has one task for all events; "
                 "name a commoner kind with --goal VALUE",
                 r->goal->value, r->goal->rows, FEED_TASK_ROWS);
    if (!guess_is_short_lived(&r->log)) return;
    bool in_hours = r->log.lifetime >= 2 * 3600;
    log_line(LOG_INFO, "init",
             "items are short-lived: the item of a typical event is about %.0f %s old, so a model that is "
             "trained once is soon out of date; keep it learning with mtps train --follow (docs/serve/follow.md)",
             in_hours ? r->log.lifetime / 3600 : fmax(2, r->log.lifetime / 60), in_hours ? "hours" : "minutes");
}

static void tell(const struct args *a, struct guess *g)
{
    const char *labels = NULL, *outcomes = NULL;
    size_t n_left_out = g->hidden.n, n_tasks = g->n_tasks + (g->feed ? g->feed->n_tasks : 0);
    if (g->retrieval) tell_of_log(g->retrieval);
    if (g->impressions) impressions_tell_roles(g);
    if (!a->paddlerec && !a->easyrec) times_tell(g);
    for (size_t k = 0; k < g->n_tasks && g->picked; k++) labels = guess_append(g, labels, ", ", g->tasks[k].name);
    if (labels) log_line(LOG_INFO, "init", "the labels are %s; --label names others", labels);
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        if (c->kind != GUESS_OUT) continue;
        n_left_out++;
        if (c->why == c->leak)
            log_line(LOG_WARN, "init", "dropped column '%s' as a %s; --ids keeps it", c->name, c->why);
        if (c->why == guess_outcome) outcomes = guess_append(g, outcomes, ", ", c->name);
    }
    if (outcomes)
        log_line(
            LOG_INFO, "init",
            "dropped columns that are named like outcomes: %s; --ids COLUMN keeps one as a feature, and --label COLUMN predicts it",
            outcomes);
    if (a->paddlerec || a->easyrec) import_tell_lost(g);
    commas_warn_of_labels(g);
    if (!a->easyrec) guess_warn_of_versions(g);
    if (!g->features) guess_warn_of_long_lists(g);
    guess_vectors_tell(g);
    drafted_counters_tell(g);
    if (g->split_note && !g->data.eval.files.n && !g->data.holdout.text)
        log_line(LOG_WARN, "init", "the draft has no evaluation rows: %s; %s", g->split_note,
                 log_remedy("TEST_ROWS", "pass --eval FILE to get final metrics"));
    char done[128] = "imported";
    if (g->rows_seen || !(a->paddlerec || a->easyrec))
        snprintf(done, sizeof done, "inspected %llu rows: %zu columns (%zu dropped),", rows_read(g),
                 g->n_columns + g->hidden.n, n_left_out);
    log_line(LOG_INFO, "init", "%s %zu task%s%s%s", done, n_tasks, n_tasks == 1 ? "" : "s", a->output ? "; wrote " : "",
             a->output ? a->output : "");
    if (!g->features) guess_tell_left_out(g);
    const char *next = guess_print(g, "%s%s", a->output ? "" : "save the draft with -o FILE, then run ", g->command);
    log_line(LOG_INFO, "init", "next: %s", log_remedy("NEXT_STEP", next));
}

/* What `mtps config check` says of the draft. */
static enum status check_draft(const char *text, struct error *err)
{
    struct settings *s;
    char *unread = NULL;
    enum status st = settings_load_unsaved(text, "draft", &s, err);
    if (st != ST_OK) return error_wrap(err, st, "the drafted configuration is invalid");
    st = schema_check(s, &unread, err);
    if (st != ST_OK) error_wrap(err, st, "the drafted configuration does not match the data");
    mem_free(unread);
    settings_destroy(s);
    return st;
}

static enum status run(const struct args *a, struct error *err)
{
    struct guess_request q = a->q;
    q.files = list(&a->files);
    q.eval = list(&a->eval);
    q.labels = list(&a->labels);
    q.joins = list(&a->joins);
    q.columns = list(&a->columns);
    q.ids = list(&a->ids);
    q.drop = list(&a->drop);
    q.dates = (enum date_order)a->dates;
    q.may_retrieve = !a->paddlerec && !a->easyrec;
    struct guess *g = NULL;
    char *text = NULL;
    TRY(check_output(a, err));
    enum status st = a->easyrec     ? easyrec_draft(a->easyrec, &q, &g, err)
                     : a->paddlerec ? paddlerec_draft(a->paddlerec, &q, &g, err)
                                    : guess_read(&q, &g, err);
    if (st == ST_OK && !a->paddlerec && !a->easyrec && !g->retrieval) st = guess_tune(g, !a->quick, err);
    if (st == ST_OK && g->retrieval && !a->quick) st = feed_tune(g, err);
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

static enum status run_step(const struct args *a, struct error *err)
{
    const struct step_request q = {.feed = a->feed,
                                   .output = a->output,
                                   .lists = list(&a->files),
                                   .actions = {.files = list(&a->actions),
                                               .columns = list(&a->columns),
                                               .time = a->q.time,
                                               .event = a->q.event,
                                               .encoding = a->q.encoding,
                                               .rows = a->q.rows}};
    char *text = NULL;
    TRY(check_output(a, err));
    TRY(step_draft(&q, &text, err));
    enum status st = write_output(a, text, err);
    mem_free(text);
    return st;
}

int cmd_init(int argc, char **argv)
{
    static struct args a;
    struct error err = {0};
    /* The threads seldom allocate, and a heap for each would keep the arrays that it has freed.
     * The buffers of a reader, which opens many ranges, stay below both thresholds. */
    mallopt(M_ARENA_MAX, 1);
    mallopt(M_MMAP_THRESHOLD, 3 << 20);
    mallopt(M_TRIM_THRESHOLD, 6 << 20);
    launcher_hide_from_children(); /* each trial run trains by itself */
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    if (st == ST_OK && a.easyrec && a.paddlerec) {
        log_line(LOG_WARN, "init",
                 "--from-paddlerec has no effect, because --from-easyrec is given too; give only one");
        a.paddlerec = NULL;
    }
    if (st == ST_OK) st = a.feed ? run_step(&a, &err) : run(&a, &err);
    return cli_finish(st, &err);
}
