#include "worker/report/statistics.h"

#include <math.h>
#include <stdio.h>

/* The JSON object that gets the standard errors of a task's metrics, and the score by which the items were ranked
 * for them. `name` is that of a baseline or a named score, or "" for the task's own score. */
struct order {
    json_t *object;
    const char *name;
};

/* Adds the standard error of a metric to the JSON, as METRIC_error or METRIC@k_error. k is 0 for a metric that has
 * no cutoff K. */
static void set_error(struct order o, const char *metric, size_t k, double value, double error)
{
    char at[TOP_NAME_BYTES] = "", key[256];
    if (!isfinite(value) || !isfinite(error)) return;
    if (k) snprintf(at, sizeof at, "@%zu", k);
    snprintf(key, sizeof key, "%s%s%s%s_error", o.name, *o.name ? "." : "", metric, at);
    json_object_set_new(o.object, key, json_real(error));
}

static void set_own(struct order o, const struct metric_result *m)
{
    for (struct metric_at at = {0}; metric_entries[at.metric]; at.metric++)
        for (at.top = 0; at.top < metric_n_values(m, at.metric); at.top++)
            set_error(o, metric_names[at.metric], metric_entries[at.metric]->has_k ? m->top[at.top].k : 0,
                      metric_get(m, at), metric_get_error(m, at));
}

static void set_lists(struct order o, const struct metric_result *m, const struct metric_top *top)
{
    for (size_t i = 0; m->retrieval.users && i < m->n_top; i++) {
        set_error(o, "ndcg", m->top[i].k, top[i].ndcg, top[i].ndcg_error);
        set_error(o, "recall", m->top[i].k, top[i].recall, top[i].recall_error);
    }
}

static void set_named(struct order o, const struct metric_result *m, const struct metric_named *named)
{
    set_error(o, "gauc", 0, named->gauc, named->gauc_error);
    set_error(o, "gxauc", 0, named->gxauc, named->gxauc_error);
    for (size_t i = 0; i < m->n_top; i++) set_error(o, "ndcg", m->top[i].k, named->ndcg[i], named->ndcg_error[i]);
}

static void set_item_rate(struct order o, const struct metric_result *m)
{
    const struct metric_item_rate *rate = &m->item_rate;
    if (!m->lists.n || !rate->lists.n) return;
    set_error(o, "list_auc", 0, rate->lists.auc, rate->lists.auc_error);
    set_error(o, "mrr", 0, rate->lists.mrr, rate->mrr_error);
    for (size_t i = 0; i < m->n_top; i++) set_error(o, "ndcg", m->top[i].k, rate->ndcg[i], rate->ndcg_error[i]);
}

static json_t *task_json(const char *task, const struct metric_result *m)
{
    json_t *o = json_pack("{s:s}", "task", task);
    set_own((struct order){o, ""}, m);
    set_lists((struct order){o, "served"}, m, m->retrieval.served);
    set_lists((struct order){o, "lately"}, m, m->retrieval.lately);
    set_lists((struct order){o, "popular"}, m, m->retrieval.popular);
    for (size_t i = 0; i < m->n_named; i++) set_named((struct order){o, m->named[i].name}, m, &m->named[i]);
    set_item_rate((struct order){o, "item_rate"}, m);
    if (isfinite(m->logloss)) {
        json_object_set_new(o, "positives", json_integer(llround(m->positives)));
        json_object_set_new(o, "constant_logloss", json_real(metric_constant_logloss(m->label_mean)));
    }
    if (isfinite(m->rmse)) json_object_set_new(o, "constant_rmse", json_real(sqrt(m->label_variance)));
    if (isfinite(m->gauc) || isfinite(m->gxauc))
        json_object_set_new(o, "groups", json_integer((json_int_t)(isfinite(m->gauc) ? m->groups : m->gxauc_groups)));
    return o;
}

void statistics_add_json(const struct settings *s, const struct metric_result *results, json_t *doc)
{
    json_t *tasks = json_array();
    for (size_t k = 0; k < s->n_scores; k++) json_array_append_new(tasks, task_json(s->scores[k].name, &results[k]));
    json_object_set_new(doc, "task_statistics", tasks);
}
