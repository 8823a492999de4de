#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/config/auto_epochs.h"
#include "common/config/auto_weight.h"
#include "common/config/check/check_vectors.h"
#include "common/config/check/command.h"
#include "common/config/check/hot_words.h"
#include "common/config/check/stop_rule.h"
#include "common/config/config.h"
#include "common/config/presets/presets.h"
#include "common/config/lists.h"
#include "common/config/problems.h"
#include "common/config/rules/rules.h"
#include "common/base/text/nearest.h"
#include "common/config/seen.h"
#include "common/config/shape.h"
#include "common/kinds/loss.h"
#include "common/kinds/metric.h"
#include "common/kinds/optimizer.h"

enum { MAX_KNOWN = 256 };
/* Lanes are doubled until the average worker has this share of the busiest one's, unless they
 * would get fewer rows than this. */
enum { EVEN_PERCENT = 85, MIN_LANE_ROWS = 64 };

/* ---- data ---- */

static enum status check_layout(const struct source_cfg *source, const char *name,
                                struct error *err)
{
    bool given = source->files.n > 0;
    TRY(command_check(source, name, err));
    if (source->items.given && source_is_sparse(source->format))
        return config_fail(err, source->at, "%s: 'items' is only supported for csv, tsv, jsonl "
                                            "and Parquet files", name);
    if (!given || source->header || source->columns.n ||
        source_names_values(source->format))
        return ST_OK;
    config_fail(err, source->at, "%s: 'columns' is required because the files have no header line",
                name);
    return error_hint(err, ST_USAGE, "write columns: [...], or remove header: false");
}

static enum status check_valid(struct settings *s, struct error *err)
{
    struct valid_cfg *v = &s->data.valid;
    if (!v->given) return ST_OK;
    bool files = v->source.files.n > 0;
    int ways = files ? 1 : (v->fraction > 0) + (v->where.text != NULL);
    if (ways != 1 || (files && v->fraction > 0)) {
        config_fail(err, v->source.at, "data.valid: expected exactly one of 'fraction', 'where' "
                                       "and 'files'");
        return error_hint(err, ST_USAGE, "for example valid: {fraction: 0.1, by: user_id}");
    }
    if (v->by.text && !(v->fraction > 0))
        return config_fail(err, v->by.at, "data.valid: 'by' can only be used with 'fraction'");
    /* A split by row numbers would take rows out of most lists. */
    if (v->fraction > 0 && !v->by.text && lists_are_learnt(s)) v->by = s->data.group;
    if (files) {
        v->source.where = v->where;
        v->where = (struct text_cfg){0};
    }
    return check_layout(&v->source, "data.valid", err);
}

static enum status check_key_column(const struct join_cfg *join, size_t k, struct error *err)
{
    const struct list_cfg *keys = &join->keys;
    for (size_t i = 0; i < k; i++)
        if (!strcmp(keys->v[i], keys->v[k]))
            return config_fail(err, keys->at, "data.joins.key: the column '%s' is given twice", keys->v[k]);
    /* The key of an event log is an expression. */
    if (join->events.given || strncmp(keys->v[k], "concat(", strlen("concat(")) != 0) return ST_OK;
    config_fail(err, keys->at, "data.joins.key: expected the name of a column, but got the expression %s",
                keys->v[k]);
    return error_hint(err, ST_USAGE, "to join on several columns, list them, as in key: [product, store]");
}

static enum status check_key(struct settings *s, struct join_cfg *join, struct error *err)
{
    const struct list_cfg *keys = &join->keys;
    if (keys->n > JOIN_MAX_KEYS)
        return config_fail(err, keys->at, "data.joins.key: a key may have %d columns, but this one has %zu",
                           JOIN_MAX_KEYS, keys->n);
    const char *names = keys->v[0];
    for (size_t k = 0; k < keys->n; k++) {
        TRY(check_key_column(join, k, err));
        if (k && !(names = arena_printf(s->arena, "%s, %s", names, keys->v[k]))) return config_no_memory(err);
    }
    join->key = (struct text_cfg){.text = names, .at = keys->at};
    return ST_OK;
}

static enum status check_joins(struct settings *s, struct error *err)
{
    struct data_cfg *d = &s->data;
    for (size_t i = 0; i < d->n_joins; i++) {
        TRY(check_layout(&d->joins[i].source, "data.joins", err));
        TRY(check_key(s, &d->joins[i], err));
        struct events_cfg *events = &d->joins[i].events;
        if (events->given && !events->time.text) events->time = d->time;
    }
    return ST_OK;
}

static enum status check_sources(struct settings *s, struct error *err)
{
    TRY(check_layout(&s->data.train, settings_train_key(s), err));
    if (!problems_touch(s->tree->problems, "data.eval")) TRY(check_layout(&s->data.eval, "data.eval", err));
    return check_joins(s, err);
}

static enum status check_data(struct settings *s, struct error *err)
{
    TRY(check_counters(s, err));
    return check_valid(s, err);
}

/* ---- tables ---- */

static enum status check_name(const char *name, struct origin at, const char *what,
                              struct error *err)
{
    bool fits = *name && strlen(name) <= 255;
    for (const char *c = name; *c && fits; c++) fits = *c != '/' && (unsigned char)*c >= ' ';
    if (fits) return ST_OK;
    config_fail(err, at, "%s: '%.60s' is not a valid name", what, name);
    return error_hint(err, ST_USAGE, "a name must have 1 to 255 bytes and must not contain '/'");
}

static enum status check_divisor(const struct optimizer_cfg *o, struct origin at,
                                 const char *what, const char *name, struct error *err)
{
    if (!optimizer_entry(o)->has_accumulator || o->eps > 0 || o->initial_accumulator > 0) return ST_OK;
    return config_fail(err, at,
                       "%s%s: initial_accumulator and eps are both 0, so a zero gradient would "
                       "cause a division by zero; set one of them above 0", what, name);
}

static enum status check_tables(struct settings *s, struct error *err)
{
    for (size_t i = 0; i < s->n_tables; i++) {
        const struct table_cfg *t = &s->tables[i];
        TRY(check_name(t->name, t->at, "tables", err));
        TRY(check_divisor(&t->optimizer, t->at, "tables.", t->name, err));
    }
    bool is_default;
    struct origin at = config_origin(s, "model.wide.optimizer", &is_default);
    TRY(check_divisor(&s->model.wide_optimizer, at, "model.wide.optimizer", "", err));
    at = config_origin(s, "train.optimizer", &is_default);
    return check_divisor(&s->train.optimizer, at, "train.optimizer", "", err);
}

/* ---- tasks ---- */

static enum status check_tasks(struct settings *s, struct error *err)
{
    for (size_t k = 0; k < s->n_tasks; k++) {
        const struct task_cfg *t = &s->tasks[k];
        TRY(check_name(t->name, t->at, "tasks", err));
        if (!strcmp(t->name, "shared") || !strcmp(t->name, "mean")) {
            config_fail(err, t->at, "tasks: '%s' is a reserved name", t->name);
            return error_hint(err, ST_USAGE, "choose another name for the task");
        }
    }
    return ST_OK;
}

/* ---- training ---- */

bool settings_lanes_auto(const struct settings *s)
{
    const struct node *train = config_node(s, "train");
    size_t i = node_find(train, "lanes");
    return i < train->n && !strcmp(train->items[i]->text, "auto");
}

size_t settings_lanes_for(const struct settings *s, size_t workers)
{
    size_t batch = s->train.batch_size, lanes = 1;
    for (; batch % (2 * lanes) == 0; lanes *= 2) {
        size_t most = (lanes + workers - 1) / workers; /* lanes of the busiest worker */
        bool even = 100 * lanes >= EVEN_PERCENT * most * workers;
        if (lanes >= workers && (even || batch / (2 * lanes) < MIN_LANE_ROWS)) break;
    }
    return lanes;
}

static enum status check_lanes(struct settings *s, struct error *err)
{
    size_t lanes = s->train.lanes, batch = s->train.batch_size;
    bool lanes_default, batch_default;
    struct origin lanes_at = config_origin(s, "train.lanes", &lanes_default);
    struct origin batch_at = config_origin(s, "train.batch_size", &batch_default);
    if (lanes & (lanes - 1)) {
        size_t below = 1;
        while (below * 2 < lanes) below *= 2;
        config_fail(err, lanes_at, "train.lanes: %zu is not a power of two", lanes);
        return error_hint(err, ST_USAGE, "write %zu or %zu", below, below * 2);
    }
    bool of_pretrain = s->made_of && s->made_of->batch_size;
    const char *key = of_pretrain ? "pretrain.batch_size" : "train.batch_size";
    struct origin at = lanes_default || of_pretrain ? batch_at : lanes_at;
    if (batch % lanes && shape_batch_is_auto(s) && config_given(s, "train.base_batch_size")) {
        config_fail(err, at, "train.base_batch_size: %zu is not a multiple of train.lanes (%zu), "
                             "and train.batch_size: auto may choose it", batch, lanes);
        return error_hint(err, ST_USAGE, "set train.batch_size to a multiple of %zu", lanes);
    }
    if (batch < lanes) {
        config_fail(err, at, "%s: %zu is smaller than train.lanes (%zu), the number of parts "
                             "that a batch is split into", key, batch, lanes);
        return error_hint(err, ST_USAGE, "increase the batch size, or reduce train.lanes");
    }
    if (batch % lanes) {
        config_fail(err, at, "%s: %zu is not a multiple of train.lanes (%zu), the number of "
                             "equal parts that a batch is split into", key, batch, lanes);
        return error_hint(err, ST_USAGE, "use a batch size such as %zu",
                          (batch / lanes + 1) * lanes);
    }
    return ST_OK;
}

enum status config_unknown_task(const struct settings *s, struct origin at, const char *key, const char *name,
                                const char *other, struct error *err)
{
    const char *known[MAX_KNOWN + 1];
    size_t n = 0;
    for (; n < s->n_tasks && n < MAX_KNOWN; n++) known[n] = s->tasks[n].name;
    if (other) known[n++] = other;
    config_fail(err, at, "%s: there is no task '%.60s'", key, name);
    error_because(err, ST_USAGE, CAUSE_UNKNOWN_TASK, name);
    const char *nearest = nearest_word(name, known, n);
    if (nearest) return error_hint(err, ST_USAGE, "did you mean '%s'?", nearest);
    return error_hint(err, ST_USAGE, "write the name of a task%s%s", other ? ", or " : "", other ? other : "");
}

/* The mean over tasks leaves the retrieval tasks out, unless there are no others. */
static bool watches_retrieval(const struct settings *s)
{
    const char *task = s->train.early_stop_task;
    if (!s->retrieve) return false;
    for (size_t k = s->n_ranking_tasks; k < s->n_tasks; k++)
        if (!strcmp(task, s->tasks[k].name)) return true;
    return !strcmp(task, "mean") && !s->n_ranking_tasks;
}

bool settings_stop_by_group(const struct settings *s)
{
    if (!s->train.early_stop || watches_retrieval(s)) return false;
    const size_t metric = metric_find(s->train.early_stop_metric);
    return metric != SIZE_MAX && metric_entries[metric]->by_group;
}

static enum status choose_metric(struct settings *s, struct error *err)
{
    if (!watches_retrieval(s) || strcmp(s->train.early_stop_metric, "auc") != 0)
        return ST_OK;
    s->train.early_stop_metric =
        arena_printf(s->arena, "recall@%zu", s->metrics.top_k.v[0]);
    return s->train.early_stop_metric ? ST_OK : config_no_memory(err);
}

static bool can_stop_by(size_t metric)
{
    return metric != SIZE_MAX && metric_entries[metric]->better != BETTER_NEAR_ONE;
}

/* The metrics that can stop a task, or with NULL any task. */
struct stop_metrics {
    const char *names[MOST_METRICS];
    size_t n;
    char text[400]; /* "auc | ndcg@K" */
};

static struct stop_metrics stop_metrics_of(const struct task_cfg *t)
{
    struct stop_metrics all = {0};
    for (size_t m = 0; metric_entries[m]; m++) {
        if (!can_stop_by(m) || (t && !metric_fits(m, t->loss))) continue;
        const size_t used = strlen(all.text);
        snprintf(all.text + used, sizeof all.text - used, "%s%s%s", used ? " | " : "", metric_names[m],
                 metric_entries[m]->has_k ? "@K" : "");
        if (!metric_entries[m]->has_k) all.names[all.n++] = metric_names[m];
    }
    return all;
}

static enum status check_metric(const struct settings *s, struct error *err)
{
    const char *metric = s->train.early_stop_metric;
    bool is_default;
    struct origin at = config_origin(s, "train.early_stop.metric", &is_default);
    const size_t m = metric_find(metric);
    if (!can_stop_by(m) ||
        (metric_entries[m]->has_k && settings_top_index(s, metric_names[m], metric) == SIZE_MAX)) {
        const struct stop_metrics known = stop_metrics_of(NULL);
        config_fail(err, at, "train.early_stop.metric: '%s' is unknown: expected %s, with a K "
                             "from metrics.top_k", metric, known.text);
        const char *nearest = nearest_word(metric, known.names, known.n);
        return nearest ? error_hint(err, ST_USAGE, "did you mean '%s'?", nearest) : ST_USAGE;
    }
    return ST_OK;
}

enum status check_stop_task(const struct settings *s, struct error *err)
{
    const char *metric = s->train.early_stop_metric, *task = s->train.early_stop_task;
    bool is_default;
    struct origin at = config_origin(s, "train.early_stop.metric", &is_default);
    const size_t m = metric_find(metric);
    bool mean = !strcmp(task, "mean"), found = false;
    for (size_t i = 0; i < s->n_scores; i++) {
        const struct task_cfg *t = &s->tasks[s->scores[i].task];
        if (!mean && strcmp(task, s->scores[i].name) != 0) continue;
        if (loss_is_retrieval(t->loss) && !watches_retrieval(s)) continue;
        found = true;
        if (metric_fits(m, t->loss)) continue;
        config_fail(err, at, "train.early_stop.metric: %s is not available for the loss of task "
                             "%s",
                    metric, t->name);
        if (loss_is_retrieval(t->loss))
            return error_hint(err, ST_USAGE, "a retrieval task has recall@K and ndcg@K");
        const struct stop_metrics fitting = stop_metrics_of(t);
        return error_hint(err, ST_USAGE, "the loss %s has %s%s", loss_names[t->loss], fitting.text,
                          mean ? "; name one task in train.early_stop.task" : "");
    }
    at = config_origin(s, "train.early_stop.task", &is_default);
    return found ? ST_OK : config_unknown_task(s, at, "train.early_stop.task", task, "mean", err);
}

static enum status check_train(struct settings *s, struct error *err)
{
    if (!config_given(s, "train.eval_every") && s->data.valid.given) s->train.eval_every.epochs = 1;
    if (!s->train.early_stop) return ST_OK;
    TRY(choose_metric(s, err));
    TRY(check_metric(s, err));
    TRY(stop_rule_adapt(s, err));
    return check_stop_task(s, err);
}

/* ---- all of them ---- */

/* Whether no problem touches any of these keys, which are separated by spaces. */
static bool are_sound(const struct problems *p, const char *keys)
{
    while (p && *keys) {
        char key[PROBLEMS_PATH];
        size_t n = strcspn(keys, " ");
        snprintf(key, sizeof key, "%.*s", (int)n, keys);
        if (problems_touch(p, strcmp(key, "*") ? key : "")) return false;
        keys += n + (keys[n] == ' ');
    }
    return true;
}

/* With a list of problems, a check runs only if all that it needs is sound: keys, or * for everything.
 * A check that fails or is skipped spoils its own name, so later ones can name it among their needs. */
#define CHECK(function, needs)                                                           \
    do {                                                                                 \
        if (are_sound(p, needs))                                                         \
            TRY(problems_note(p, function(s, err), #function, err));                     \
        else                                                                             \
            problems_spoil(p, #function);                                                \
    } while (0)

enum status check_settings(struct settings *s, struct error *err)
{
    struct problems *p = s->tree->problems;
    CHECK(hot_words_resolve, "hot_start model");
    shape_fill(s);
    if (are_sound(p, "tasks")) auto_weight_fill(s);
    CHECK(check_retrieve_task, "tasks");
    if (are_sound(p, "train") && auto_epochs_is_set(s)) s->train.epochs = auto_epochs_most(s);
    CHECK(check_sources, "data.train data.joins data.columns data.header data.format data.command");
    CHECK(check_data, "data features publish check_sources");
    CHECK(check_features, "features tables");
    CHECK(check_vectors, "check_features");
    CHECK(check_retrieve, "check_retrieve_task check_data check_features");
    CHECK(check_seen, "check_retrieve");
    CHECK(check_candidates, "check_seen");
    CHECK(rules_check_settings, "*");
    /* The vectors of several members have no mean. */
    if (are_sound(p, "*") && (s->retrieve || preset_has_vectors(s))) s->model.members = 1;
    check_values(s);
    CHECK(check_tables, "tables model train");
    CHECK(check_tasks, "tasks model");
    CHECK(check_blocks, "model check_retrieve_task");
    CHECK(check_funnel, "model check_retrieve_task");
    CHECK(preset_check, "check_blocks check_funnel check_features");
    CHECK(check_sequences, "*");
    CHECK(check_bias, "check_retrieve");
    CHECK(check_metrics, "metrics check_retrieve");
    CHECK(check_calibration, "calibration check_funnel");
    CHECK(check_ranking, "ranking check_retrieve_task");
    CHECK(check_lanes, "train");
    CHECK(check_train, "train check_funnel check_metrics");
    CHECK(check_hot_start, "hot_start pretrain follow check_retrieve_task");
    CHECK(shape_check, "*");
    CHECK(check_columns, "*");
    return ST_OK;
}
