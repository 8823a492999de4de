#include "cli/retrain/misplaced_labels.h"

#include <math.h>

#include "cli/retrain/lost_labels.h"
#include "worker/guard/rules.h"

bool misplaced_labels_show(struct label_signal tonight, double usual, double size)
{
    const double noise = CERTAIN_ALWAYS * tonight.standard_error;
    const bool is_beyond_noise =
        noise > 0 && usual - tonight.served > noise * sqrt(1 + 1 / fmin(size, 1));
    if (!is_beyond_noise || !rule_signal_is_lost(tonight.served, usual)) return false;
    const bool is_upside_down =
        -tonight.served > noise && !rule_signal_is_lost(-tonight.served, usual);
    return is_upside_down || (tonight.candidate < RULE_LEAST_SIGNAL &&
                              rule_signal_is_lost(tonight.candidate, usual));
}

/* 0 if the test lacks it. */
static double metric_of(const json_t *test, const char *task, const char *name)
{
    const json_t *metrics = json_object_get(json_object_get(test, "eval"), task);
    return json_number_value(json_object_get(metrics, name));
}

/* Other settings may have retired a task's best feature, or have given its label another meaning. */
bool misplaced_labels_find(const struct settings *s, const struct run_series *runs,
                           const json_t *test, const struct label_signal *signals,
                           struct error *why)
{
    char path[PATH_MAX];
    if (!*runs->live || !runs_served_is_unchanged(runs)) return false;
    json_t *own = json_load_file(runs_path(path, runs->live, RUNS_TEST), 0, NULL);
    bool is_found = false;
    for (size_t k = 0; !is_found && k < s->n_ranking_tasks && k < FACTS_TASKS; k++) {
        const char *name = s->tasks[k].name;
        const double auc = metric_of(own, name, "auc");
        if (s->tasks[k].weight == 0 || settings_names_fit(&s->guard.ignore, name))
            continue;
        is_found = misplaced_labels_show(signals[k], 2 * auc - 1,
                                         metric_of(own, name, "rows") /
                                             metric_of(test, name, "rows"));
        if (!is_found) continue;
        error_set(
            why, ST_DATA,
            "%s: the labels of task %s seem to be %s, so this test cannot judge the new model: "
            "the served one has an AUC of about %.2f here, but had %.2f on its own test",
            runs->options->test, name,
            signals[k].served < -RULE_LEAST_SIGNAL ? "inverted" : "on the wrong rows",
            fmax((1 + signals[k].served) / 2, 0), auc);
        error_hint(why, ST_DATA, "%s", LOST_LABELS_HINT);
    }
    json_decref(own);
    return is_found;
}
