#include "cli/weights/goal.h"

#include <string.h>

#include "common/base/smaller.h"
#include "common/base/text/nearest.h"
#include "common/base/text/number.h"
#include "common/base/text/shell_quote.h"
#include "common/kinds/loss.h"

enum {
    DEFAULT_REACH = 4, /* a default range ends at this multiple of the configured value */
    MOST_PANELS = 4    /* without constraints: the most other metrics that are plotted against the goal's */
};

/* ---- names ---- */

static size_t index_of(const struct pairs_cfg *pairs, const char *name)
{
    for (size_t i = 0; i < pairs->n; i++)
        if (!strcmp(pairs->key[i], name)) return i;
    return SIZE_MAX;
}

static size_t task_of(const struct settings *s, const char *name)
{
    for (size_t i = 0; i < s->n_scores; i++)
        if (!strcmp(s->scores[i].name, name)) return i;
    return SIZE_MAX;
}

static enum status unknown(const char *option, const char *what, const char *name, const char *const *known, size_t n,
                           struct error *err)
{
    const char *near = nearest_word(name, known, n);
    error_set(err, ST_USAGE, "%s: '%s' is not %s", option, name, what);
    if (near) return error_hint(err, ST_USAGE, "did you mean '%s'?", near);
    return error_hint(err, ST_USAGE, "give a name such as '%s'", known[0]);
}

static enum status unknown_task(struct goal *g, const char *option, const char *what, const char *name,
                                struct error *err)
{
    const struct settings *s = g->settings;
    const char **names = arena_take(&g->arena, s->n_scores, sizeof *names);
    if (!names) return mem_error(err, option, s->n_scores * sizeof *names);
    for (size_t i = 0; i < s->n_scores; i++) names[i] = s->scores[i].name;
    return unknown(option, what, name, names, s->n_scores, err);
}

static enum status find_baseline(struct goal *g, const char *name, struct error *err)
{
    const struct pairs_cfg *scores = &g->settings->ranking.scores;
    g->baseline_name = name ? name : scores->key[g->score];
    g->baseline = index_of(scores, g->baseline_name);
    g->baseline_is_task = g->baseline == SIZE_MAX;
    if (g->baseline_is_task) g->baseline = task_of(g->settings, g->baseline_name);
    if (g->baseline != SIZE_MAX) return ST_OK;
    return unknown_task(g, "--baseline", "a task or a named score", name, err);
}

/* ---- measures ---- */

static struct measure usual_measure(const struct settings *s, size_t task)
{
    bool binary = loss_is_binary(s->tasks[s->scores[task].task].loss);
    return (struct measure){.task = task, .kind = binary ? MEASURE_GAUC : MEASURE_GXAUC, .sign = 1};
}

static const char *usual_metric(const struct measure *m)
{
    return m->kind == MEASURE_GAUC ? "gauc" : "gxauc";
}

static enum status name_measure(struct goal *g, struct measure *m, struct error *err)
{
    const char *task = g->settings->scores[m->task].name;
    m->name = m->kind == MEASURE_NDCG ? arena_printf(&g->arena, "%s.ndcg@%zu", task, m->k)
                                      : arena_printf(&g->arena, "%s.%s", task, usual_metric(m));
    return m->name ? ST_OK : mem_error(err, "metrics", strlen(task));
}

static enum status parse_metric(const char *option, const char *task, const char *metric, struct measure *m,
                                struct error *err)
{
    static const char ndcg[] = "ndcg@";
    uint64_t k;
    if (!strcmp(metric, usual_metric(m))) return ST_OK;
    if (!strncmp(metric, ndcg, strlen(ndcg)) && number_count(metric + strlen(ndcg), &k) && k > 0) {
        m->kind = MEASURE_NDCG;
        m->k = (size_t)k;
        return ST_OK;
    }
    error_set(err, ST_USAGE, "%s: '%s' is not a ranking metric of the task %s", option, metric, task);
    return error_hint(err, ST_USAGE, "give %s.%s, or an nDCG such as %s.ndcg@5", task, usual_metric(m), task);
}

/* Adds the measure TASK or TASK.METRIC that the first n bytes of the text name. */
static enum status add_measure(struct goal *g, const char *option, const char *text, size_t n, struct error *err)
{
    while (n && text[n - 1] == ' ') n--;
    char *name = arena_strndup(&g->arena, text, n);
    if (!name) return mem_error(err, option, n);
    char *dot = task_of(g->settings, name) == SIZE_MAX ? strrchr(name, '.') : NULL;
    if (dot) *dot = '\0';
    size_t task = task_of(g->settings, name);
    if (task == SIZE_MAX) return unknown_task(g, option, "a task", name, err);
    struct measure *m = &g->measures[g->n_measures++];
    *m = usual_measure(g->settings, task);
    if (dot) TRY(parse_metric(option, name, dot + 1, m, err));
    return name_measure(g, m, err);
}

static enum status add_constraint(struct goal *g, const char *text, struct error *err)
{
    size_t n = strcspn(text, "<>");
    bool compares = text[n] && text[n + 1] == '=', relative;
    double bound;
    const char *number = compares ? text + n + 2 : "";
    if (!number_share(number + strspn(number, " "), &bound, &relative)) {
        error_set(err, ST_USAGE, "--require: '%s' is not of the form TASK>=CHANGE or TASK<=CHANGE", text);
        return error_hint(err, ST_USAGE, "quote it for the shell, as in --require 'click>=-0.005'");
    }
    TRY(add_measure(g, "--require", text, n, err));
    struct measure *m = &g->measures[g->n_measures - 1];
    m->sign = text[n] == '>' ? 1 : -1;
    m->bound = bound;
    m->relative = relative;
    g->n_constraints++;
    return ST_OK;
}

static enum status add_other_tasks(struct goal *g, struct error *err)
{
    for (size_t task = 0; task < g->settings->n_scores; task++) {
        size_t i = 0;
        while (i < g->n_measures && g->measures[i].task != task) i++;
        if (i < g->n_measures) continue;
        g->measures[g->n_measures] = usual_measure(g->settings, task);
        TRY(name_measure(g, &g->measures[g->n_measures++], err));
    }
    return ST_OK;
}

static enum status make_measures(struct goal *g, const struct goal_args *a, struct error *err)
{
    ARENA_ARRAY(&g->arena, g->measures, 1 + a->n_constraints + g->settings->n_scores);
    TRY(arena_status(&g->arena, "metrics", err));
    TRY(add_measure(g, a->minimize ? "--minimize" : "--maximize", a->goal, strlen(a->goal), err));
    g->measures[0].sign = a->minimize ? -1 : 1;
    for (size_t i = 0; i < a->n_constraints; i++) TRY(add_constraint(g, a->constraints[i], err));
    TRY(add_other_tasks(g, err));
    g->n_tried = g->n_constraints ? 1 + g->n_constraints : smaller(g->n_measures, (size_t)1 + MOST_PANELS);
    return ST_OK;
}

/* ---- ranges ---- */

/* Parses a range: VALUE, LOW:HIGH or LOW:HIGH:log. The text is cut up. */
static bool parse_ends(char *text, struct param_range *r)
{
    char *high = strchr(text, ':');
    if (high) *high++ = '\0';
    char *scale = high ? strchr(high, ':') : NULL;
    if (scale) *scale++ = '\0';
    r->log = scale != NULL;
    return number_real(text, &r->low) && number_real(high ? high : text, &r->high) && (!scale || !strcmp(scale, "log"));
}

static enum status check_range(const struct param_range *r, const char *text, struct error *err)
{
    if (r->low > r->high) return error_set(err, ST_USAGE, "--range %s: the lower end must come first", text);
    if (r->log && r->low <= 0) return error_set(err, ST_USAGE, "--range %s: a log range must begin above 0", text);
    if (!__builtin_isfinite(r->log ? r->high / r->low : r->high - r->low))
        return error_set(err, ST_USAGE, "--range %s: the range is too wide", text);
    return ST_OK;
}

static enum status set_range(struct goal *g, const char *text, struct error *err)
{
    const struct ranking_cfg *c = &g->settings->ranking;
    struct param_range r;
    char *name = arena_strdup(&g->arena, text);
    if (!name) return mem_error(err, "--range", strlen(text));
    char *ends = strchr(name, '=');
    if (ends) *ends++ = '\0';
    if (!ends || !parse_ends(ends, &r))
        return error_set(err, ST_USAGE,
                         "--range: '%s' is not of the form NAME=LOW:HIGH, "
                         "NAME=LOW:HIGH:log or NAME=VALUE",
                         text);
    size_t param = index_of(&c->params, name);
    if (param == SIZE_MAX) return unknown("--range", "in ranking.params", name, c->params.key, c->params.n, err);
    if (!ranking_uses_param(g->ranking, g->score, param))
        return error_set(err, ST_USAGE, "--range: the score %s does not use %s", c->scores.key[g->score], name);
    g->ranges[param] = r;
    return check_range(&r, text, err);
}

static struct param_range usual_range(double value)
{
    double end = value == 0 ? 1 : DEFAULT_REACH * value;
    return (struct param_range){.low = end < 0 ? end : 0, .high = end < 0 ? 0 : end};
}

static enum status make_ranges(struct goal *g, const struct goal_args *a, struct error *err)
{
    const struct ranking_cfg *c = &g->settings->ranking;
    size_t n_used = 0;
    ARENA_ARRAY(&g->arena, g->ranges, c->params.n);
    TRY(arena_status(&g->arena, "--range", err));
    for (size_t i = 0; i < c->params.n; i++) {
        bool used = ranking_uses_param(g->ranking, g->score, i);
        g->ranges[i] = used ? usual_range(c->value[i]) : (struct param_range){c->value[i], c->value[i], false};
        n_used += used;
    }
    if (!n_used) {
        error_set(err, ST_USAGE, "ranking.scores.%s has no parameter to search", c->scores.key[g->score]);
        return error_hint(err, ST_USAGE, "replace its numbers by names, and list those in ranking.params");
    }
    for (size_t i = 0; i < a->n_ranges; i++) TRY(set_range(g, a->ranges[i], err));
    return ST_OK;
}

/* ---- the whole ---- */

static enum status require_key(bool given, const char *key, const char *example, struct error *err)
{
    if (given) return ST_OK;
    error_set(err, ST_USAGE, "%s is not set, and the search of weights needs it", key);
    return error_hint(err, ST_USAGE, "%s", example);
}

static enum status require_score(const struct settings *s, struct error *err)
{
    return require_key(s->ranking.scores.n, "ranking.scores",
                       "name a score, as in --set 'ranking={scores: {feed: \"click * (1 + a "
                       "* like)\"}, params: {a: 1}}'",
                       err);
}

enum status goal_check_keys(const struct goal_args *args, const struct settings *s, struct error *err)
{
    if (!args->goal) return error_set(err, ST_USAGE, "the goal is missing: give --maximize TASK");
    /* data.group is checked first, because mtps cannot guess that column. Once the user has set it, the error for
     * any other missing key can suggest a complete command. */
    TRY(require_key(s->data.group.text, "data.group",
                    "name the column of users or requests, as in --set data.group=user", err));
    TRY(require_score(s, err));
    TRY(require_key(s->data.valid.given, "data.valid",
                    "name rows that the model was not trained on, as in --set "
                    "'data.valid={files: [valid.csv]}'",
                    err));
    return ST_OK;
}

enum status goal_find_score(const struct settings *s, const char *name, size_t *out, struct error *err)
{
    const struct pairs_cfg *scores = &s->ranking.scores;
    TRY(require_score(s, err));
    if (!name && scores->n > 1) {
        error_set(err, ST_USAGE, "--score is missing: ranking.scores has %zu scores", scores->n);
        return error_hint(err, ST_USAGE, "choose one, as in --score %s", shell_word(scores->key[0]).text);
    }
    *out = name ? index_of(scores, name) : 0;
    if (*out != SIZE_MAX) return ST_OK;
    return unknown("--score", "in ranking.scores", name, scores->key, scores->n, err);
}

enum status goal_open(const struct goal_args *args, const struct settings *s, struct goal *out, struct error *err)
{
    *out = (struct goal){.settings = s, .margin = args->margin, .trials = args->trials};
    TRY(goal_find_score(s, args->score, &out->score, err));
    TRY(ranking_create(s, NULL, 0, &out->ranking, err));
    TRY(find_baseline(out, args->baseline, err));
    TRY(make_measures(out, args, err));
    return make_ranges(out, args, err);
}

void goal_close(struct goal *g)
{
    ranking_destroy(g->ranking);
    arena_close(&g->arena);
}
