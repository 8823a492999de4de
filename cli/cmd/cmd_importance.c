/* mtps importance: what each feature and each column is worth to a checkpoint. */
#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "build_id.h"
#include "cli/config/idle_keys.h"
#include "cli/job/scoring.h"
#include "cli/report/run_importance.h"
#include "common/base/log.h"
#include "common/base/log_share.h"
#include "common/base/mem.h"
#include "common/base/os/terminal.h"
#include "common/base/text/nearest.h"
#include "common/base/text/text_table.h"
#include "worker/eval/column_groups.h"
#include "worker/eval/importance.h"
#include "worker/learnt/held_out.h"

enum { MAX_GROUPS = 4096, REPEATS = 3, MAX_REPEATS = 10000 };

struct args {
    struct scoring_args scoring;
    const char *groups[MAX_GROUPS]; /* "a" or "a,b" */
    size_t n_groups;
    bool only_columns;
    size_t repeats;
    const char *given; /* the user's path; scoring.ckpt may become that of a first training */
};

static enum status check_options(struct cli_parser *p)
{
    const struct args *a = p->args;
    if (!a->only_columns || !a->n_groups) return ST_OK;
    return cli_refuse(p, "--columns does not go with --feature: name one column as --feature column:NAME");
}

static const struct cli_option options[] = {
    SCORING_OPTIONS,
    {"feature", 'f', "NAME[,NAME...]", AS_LIST(groups, n_groups, "uses of --feature"),
     .help = "feature to shuffle, a list of features to shuffle together, or column:NAME; may be repeated "
             "(default: each feature and each column in turn)"},
    {"columns", AS_FLAG(only_columns), .help = "measure only whole columns, which is faster for a draft"},
    {"repeats", 'r', "N", AS_WHOLE(repeats, 1, MAX_REPEATS),
     .help = "number of shuffles for each feature (default: 3)"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS(SCORING_WORDS),
    .common = WITH_CONFIG,
    .check = check_options,
    .usage = "PATH",
    .about = "Measure permutation feature importance: shuffle the values of one feature across the rows of "
             "data.eval, and print how much each task's AUC drops (XAUC for regression tasks).\v"
             "A feature looks unimportant if another feature carries the same information; list both in one "
             "--feature to shuffle them together. A column that several features read gets such a line by "
             "itself, named column:NAME. Without --feature, the result also goes into the run's report.html. "
             "The configuration is read from the checkpoint; -c and "
             "--set override it.\n\n"
             "Example:\n"
             "  mtps importance runs/my"};

/* ---- groups ---- */

struct groups {
    struct importance_group *v;
    size_t *features; /* of all groups, one after another */
    size_t n;
    struct column_groups by_column;
    size_t *of_column; /* [by_column.columns.n] indices into v; unused with --feature */
    struct arena arena;
};

static bool is_training_only(const struct settings *s, const char *name)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (s->features[i].training_only && settings_names_fit(&s->features[i].names, name)) return true;
    return false;
}

static enum status find_feature(const struct schema *s, const char *name, size_t n,
                                size_t *out, struct error *err)
{
    const char *nearest = NULL;
    for (*out = 0; *out < s->n_features; ++*out) {
        const char *have = s->features[*out].name;
        if (strlen(have) == n && !memcmp(have, name, n)) return ST_OK;
    }
    char *wanted = mem_strndup(name, n);
    if (wanted && is_training_only(s->settings, wanted)) {
        error_set(err, ST_USAGE, "--feature: '%s' is for training only, so no score depends on it", wanted);
        mem_free(wanted);
        return error_hint(err, ST_USAGE, "name a feature without training_only");
    }
    error_set(err, ST_USAGE, "--feature: there is no feature '%.*s'", (int)n, name);
    const char **names = mem_array(s->n_features, sizeof *names);
    for (size_t i = 0; names && i < s->n_features; i++) names[i] = s->features[i].name;
    if (names && wanted) nearest = nearest_word(wanted, names, s->n_features);
    mem_free(names);
    mem_free(wanted);
    return nearest ? error_hint(err, ST_USAGE, "did you mean '%s'?", nearest) : ST_USAGE;
}

static size_t count_names(const char *list)
{
    size_t n = 1;
    for (; *list; list++) n += *list == ',';
    return n;
}

static enum status named_groups(const struct args *a, const struct schema *s,
                                struct groups *g, struct error *err)
{
    size_t used = 0;
    for (size_t i = 0; i < a->n_groups; i++) {
        const char *at = a->groups[i];
        const struct importance_group *column = column_groups_named(&g->by_column, at);
        if (column) {
            g->v[i] = *column;
            continue;
        }
        g->v[i] = (struct importance_group){a->groups[i], g->features + used, 0};
        for (size_t end; g->v[i].n < count_names(a->groups[i]); at += end + 1) {
            end = strcspn(at, ",");
            TRY(find_feature(s, at, end, &g->features[used++], err));
            g->v[i].n++;
        }
    }
    return ST_OK;
}

/* A column with one feature shares that feature's group, so that it is measured once. */
static void default_groups(const struct args *a, const struct schema *s, size_t n_features, struct groups *g)
{
    const struct column_groups *c = &g->by_column;
    for (size_t f = 0; f < n_features; f++) {
        bool is_wanted = !a->only_columns;
        for (size_t i = 0; i < c->columns.n; i++) {
            if (c->v[i].n > 1 || c->v[i].features[0] != f) continue;
            g->of_column[i] = g->n;
            is_wanted = true;
        }
        g->features[f] = f;
        if (is_wanted) g->v[g->n++] = (struct importance_group){s->features[f].name, &g->features[f], 1};
    }
    for (size_t i = 0; i < c->columns.n; i++) {
        if (c->v[i].n == 1) continue;
        g->of_column[i] = g->n;
        g->v[g->n++] = c->v[i];
    }
}

static enum status make_groups(const struct args *a, const struct schema *s,
                               struct groups *g, struct error *err)
{
    size_t names = s->n_features, n_features = s->n_features;
    while (s->features[n_features - 1].cfg->is_item_bias) n_features--;
    TRY(column_groups_find(s, n_features, &g->by_column, err));
    for (size_t i = 0; i < a->n_groups; i++) names += count_names(a->groups[i]);
    ARENA_ARRAY(&g->arena, g->v, names + g->by_column.columns.n);
    ARENA_ARRAY(&g->arena, g->features, names);
    ARENA_ARRAY(&g->arena, g->of_column, g->by_column.columns.n + 1);
    TRY(arena_status(&g->arena, "features", err));
    g->n = a->n_groups;
    if (a->n_groups) return named_groups(a, s, g, err);
    default_groups(a, s, n_features, g);
    return ST_OK;
}

/* ---- results ---- */

/* A group, what it is worth on average over the tasks, and its drops. */
struct importance_row {
    const char *name;
    double worth;
    const struct importance *drops; /* [n_scores] */
    size_t group, n_features;
};

static int by_worth(const void *a, const void *b)
{
    const struct importance_row *x = a, *y = b;
    if (x->worth != y->worth) return x->worth < y->worth ? 1 : -1;
    return strcmp(x->name, y->name);
}

static int single_features_first(const void *a, const void *b)
{
    const struct importance_row *x = a, *y = b;
    const int order = (x->n_features > 1) - (y->n_features > 1);
    return order ? order : by_worth(a, b);
}

static void sort_rows(const struct groups *g, const struct importance *drops,
                      size_t n_scores, struct importance_row *rows)
{
    for (size_t i = 0; i < g->n; i++) {
        double sum = 0;
        for (size_t k = 0; k < n_scores; k++)
            if (isfinite(drops[i * n_scores + k].drop)) sum += drops[i * n_scores + k].drop;
        rows[i] = (struct importance_row){g->v[i].name, sum / (double)n_scores, drops + i * n_scores, i, g->v[i].n};
    }
    qsort(rows, g->n, sizeof *rows, by_worth);
}

/* A retrieval task has no AUC. */
static bool is_shown(const struct settings *s, size_t score)
{
    return s->scores[score].task < s->n_ranking_tasks;
}

static void print_table(const struct settings *s, const struct metric_result *whole,
                        const struct importance_row *rows, size_t n)
{
    struct text_table t = {0};
    text_table_row(&t);
    text_table_cell(&t, "drop when shuffled");
    for (size_t k = 0; k < s->n_scores; k++)
        if (is_shown(s, k)) text_table_cell(&t, "%s", s->scores[k].name);
    text_table_row(&t);
    text_table_cell(&t, "(nothing shuffled)");
    for (size_t k = 0; k < s->n_scores; k++)
        if (is_shown(s, k))
            text_table_cell(&t, "%s %.4f", isnan(whole[k].auc) ? "xauc" : "auc", importance_figure(&whole[k]));
    for (size_t i = 0; i < n; i++) {
        text_table_row(&t);
        text_table_cell(&t, "%s", rows[i].name);
        for (size_t k = 0; k < s->n_scores; k++) {
            const struct importance *d = &rows[i].drops[k];
            if (!is_shown(s, k)) continue;
            if (isfinite(d->deviation))
                text_table_cell(&t, "%+.4f ± %.4f", d->drop, d->deviation);
            else
                text_table_cell(&t, "%+.4f", d->drop);
        }
    }
    text_table_print(&t, stdout);
    text_table_free(&t);
}

static void print_text(const struct settings *s, const struct metric_result *whole,
                       const struct importance_row *rows, size_t n)
{
    printf("%-28s", "drop when shuffled");
    for (size_t k = 0; k < s->n_scores; k++)
        if (is_shown(s, k)) printf(" %20s", s->scores[k].name);
    printf("\n%-28s", "(nothing shuffled)");
    for (size_t k = 0; k < s->n_scores; k++)
        if (is_shown(s, k))
            printf("%5s%9s %.4f", "", isnan(whole[k].auc) ? "xauc" : "auc",
                   importance_figure(&whole[k]));
    putchar('\n');
    for (size_t i = 0; i < n; i++) {
        printf("%-28s", rows[i].name);
        for (size_t k = 0; k < s->n_scores; k++) {
            const struct importance *d = &rows[i].drops[k];
            if (!is_shown(s, k)) continue;
            if (isfinite(d->deviation))
                printf("   %+8.4f ± %.4f", d->drop, d->deviation);
            else
                printf(" %+20.4f", d->drop);
        }
        putchar('\n');
    }
}

static void set_number(json_t *object, const char *name, double v)
{
    if (isfinite(v)) json_object_set_new(object, name, json_real(v));
}

static json_t *drops_json(const struct settings *s, const struct importance_row *row)
{
    json_t *tasks = json_object();
    for (size_t k = 0; k < s->n_scores; k++) {
        json_t *o = json_object();
        set_number(o, "drop", row->drops[k].drop);
        set_number(o, "deviation", row->drops[k].deviation);
        json_object_set_new(tasks, s->scores[k].name, o);
    }
    return tasks;
}

static json_t *columns_json(const struct schema *s, const struct groups *g, const struct importance_row *rows)
{
    const struct column_groups *c = &g->by_column;
    json_t *list = json_array();
    for (const struct importance_row *row = rows; row < rows + g->n; row++)
        for (size_t i = 0; i < c->columns.n; i++) {
            if (g->of_column[i] != row->group) continue;
            json_t *features = json_array();
            for (size_t k = 0; k < c->v[i].n; k++)
                json_array_append_new(features, json_string(s->features[c->v[i].features[k]].name));
            json_array_append_new(list, json_pack("{s:s, s:o, s:o, s:b}", "column", c->columns.names[i], "features",
                                                  features, "tasks", drops_json(s->settings, row), "has_other_uses",
                                                  column_sources_have(&c->other_uses, c->columns.names[i])));
        }
    return list;
}

static json_t *result_json(const struct settings *s, uint64_t n_rows, size_t repeats,
                           const struct metric_result *whole, const struct importance_row *rows,
                           size_t n)
{
    json_t *tasks = json_object(), *list = json_array();
    for (size_t k = 0; k < s->n_scores; k++) {
        json_t *o = json_object();
        set_number(o, isnan(whole[k].auc) ? "xauc" : "auc", importance_figure(&whole[k]));
        json_object_set_new(tasks, s->scores[k].name, o);
    }
    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, json_pack("{s:s, s:o}", "feature", rows[i].name, "tasks", drops_json(s, &rows[i])));
    return json_pack("{s:I, s:I, s:o, s:o}", "rows", (json_int_t)n_rows, "repeats",
                     (json_int_t)repeats, "eval", tasks, "importance", list);
}

/* The report says which model was measured, and on which rows. */
static void store(const struct args *a, const struct job *j, json_t *doc)
{
    const struct common_args *c = &a->scoring.common;
    json_object_set_new(doc, "step", json_integer((json_int_t)j->step));
    json_object_set_new(doc, "has_other_settings", json_boolean(c->config || c->n_sets));
    held_out_add_json(j->session, doc);
    run_importance_store(a->given, doc, "mtps " MTPS_VERSION);
}

static void tell(const struct args *a, const struct job *j, const struct groups *g,
                 const struct metric_result *whole, struct importance_row *rows)
{
    const bool is_watched = !a->scoring.common.json && terminal_is_watched(STDOUT_FILENO);
    json_t *columns = a->n_groups ? NULL : columns_json(j->session->schema, g, rows);
    /* Scripts take the first lines for the best features. */
    if (!is_watched && !a->n_groups && !a->only_columns) qsort(rows, g->n, sizeof *rows, single_features_first);
    json_t *doc = result_json(j->settings, dataset_rows(j->session->eval), a->repeats, whole, rows, g->n);
    if (columns) json_object_set_new(doc, "columns", columns);
    if (a->scoring.common.json)
        cli_print_json(json_incref(doc), JSON_REAL_PRECISION(12), NULL);
    else if (is_watched)
        print_table(j->settings, whole, rows, g->n);
    else
        print_text(j->settings, whole, rows, g->n);
    if (doc && !a->n_groups) store(a, j, doc);
    json_decref(doc);
}

static void on_progress(void *arg, size_t done, size_t total)
{
    size_t *shown = arg; /* tenths of the work */
    if (10 * done / total == *shown) return;
    *shown = 10 * done / total;
    char text[64];
    snprintf(text, sizeof text, "%zu of %zu permutations", done, total);
    log_share(done, total);
    log_progress("moved", "", "", text);
}

/* ---- the command ---- */

static enum status measure(const struct args *a, struct job *j, const struct groups *g,
                           struct error *err)
{
    size_t n_scores = j->settings->n_scores, shown = 0;
    struct metric_result *whole = mem_zeroed(n_scores, sizeof *whole);
    struct importance *drops = mem_zeroed(g->n * n_scores, sizeof *drops);
    struct importance_row *rows = mem_zeroed(g->n, sizeof *rows);
    struct importance_spec spec = {
        .scorer = {j->session, j->session->eval, j->client, &j->crew, j->threads, NULL, NULL},
        .groups = g->v,
        .n_groups = g->n,
        .repeats = a->repeats,
        .seed = j->settings->seed,
        .progress = j->leader ? on_progress : NULL,
        .arg = &shown};
    enum status st = whole && drops && rows
                         ? ST_OK
                         : mem_error(err, "importance", g->n * n_scores * sizeof *drops);
    if (st == ST_OK) st = importance_measure(&spec, whole, drops, err);
    if (st == ST_OK && j->leader) {
        sort_rows(g, drops, n_scores, rows);
        tell(a, j, g, whole, rows);
    }
    mem_free(rows);
    mem_free(drops);
    mem_free(whole);
    return st;
}

static enum status run(const struct args *a, struct job *j, const char *path,
                       struct error *err)
{
    struct groups groups = {0};
    struct session_spec data = {.settings = j->settings, .net = j->net, .uses = SESSION_EVAL};
    TRY(scoring_data(j, &data, path, err));
    TRY(scoring_check_rows(j, path, NULL, err));
    enum status st = scoring_load(j, path, a->scoring.ckpt, NULL, err);
    if (st == ST_OK && !j->is_server) {
        st = make_groups(a, j->session->schema, &groups, err);
        if (st == ST_OK) st = measure(a, j, &groups, err);
    }
    column_groups_close(&groups.by_column);
    arena_close(&groups.arena);
    return st;
}

static enum status check_tasks(const struct settings *s, struct error *err)
{
    if (s->n_ranking_tasks) return ST_OK;
    error_set(err, ST_USAGE, "importance measures ranking tasks, and this model has only retrieval tasks");
    return error_hint(err, ST_USAGE, "train with and without a feature, using mtps compare --vary");
}

int cmd_importance(int argc, char **argv)
{
    struct args a = {.scoring = {.servers = SIZE_MAX}, .repeats = REPEATS};
    struct settings *settings = NULL;
    struct error err = {0};
    struct job job;
    char *path = NULL;
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.scoring.common, &err);
    a.given = a.scoring.ckpt;
    if (st == ST_OK) st = scoring_settings(&a.scoring, &path, &settings, &err);
    if (st == ST_OK) st = check_tasks(settings, &err);
    if (st == ST_OK) st = scoring_use_first_training(&a.scoring, &path, &settings, &err);
    if (st == ST_OK)
        st = idle_keys_warn_in_scoring(settings, &a.scoring.common, "data.eval", NULL, 0, &err);
    st = job_open(&job, settings, a.scoring.servers, st, &err);
    if (st == ST_OK) st = run(&a, &job, path, &err);
    int code = job_close(&job, st, &err);
    settings_destroy(settings);
    mem_free(path);
    free(a.scoring.common.sets);
    return code;
}
