#include "cli/retrain/misplaced_labels.h"

#include <math.h>

#include "cli/retrain/lost_labels.h"
#include "worker/guard/rules.h"

bool misplaced_labels_show(struct label_signal tonight, double usual)
{
    const double noise = CERTAIN_ALWAYS * tonight.standard_error;
    const bool is_beyond_noise = noise > 0 && usual - tonight.served > noise;
    if (!is_beyond_noise || !rule_signal_is_lost(tonight.served, usual)) return false;
    const bool is_upside_down = -tonight.served > noise && !rule_signal_is_lost(-tonight.served, usual);
    return is_upside_down || tonight.candidate < CERTAIN_FOR_PROOF * tonight.standard_error;
}

/* Records a lower confidence bound of each task's ranking quality (2 AUC - 1), and not the estimate itself, which a
 * small test may overstate by luck. */
json_t *misplaced_labels_describe(const struct settings *s, const struct label_signal *signals)
{
    json_t *bounds = json_object();
    for (size_t k = 0; k < s->n_ranking_tasks && k < FACTS_TASKS; k++)
        json_object_set_new(bounds, s->tasks[k].name,
                            json_real(signals[k].candidate - CERTAIN_FOR_PROOF * signals[k].standard_error));
    return bounds;
}

/* Returns the lowest ranking quality (a lower bound of 2 AUC - 1) that the tests of recent retrainings have recorded
 * for the task. It is NaN if none has recorded any. A test that has recorded only other tasks counts as 0. */
static double least_signal(const json_t *tests, const char *task)
{
    double least = NAN;
    for (size_t i = 0; i < json_array_size(tests); i++) {
        const json_t *bounds = json_object_get(json_array_get(tests, i), MISPLACED_LABELS_KEY);
        if (bounds) least = fmin(least, json_number_value(json_object_get(bounds, task)));
    }
    return least;
}

bool misplaced_labels_find(const struct settings *s, const json_t *tests, const struct label_signal *signals,
                           struct error *why)
{
    for (size_t k = 0; k < s->n_ranking_tasks && k < FACTS_TASKS; k++) {
        const char *name = s->tasks[k].name;
        const double usual = least_signal(tests, name);
        if (s->tasks[k].weight == 0 || settings_names_fit(&s->guard.ignore, name) ||
            !misplaced_labels_show(signals[k], usual))
            continue;
        error_set(why, ST_DATA,
                  "--test: the labels of task %s seem to be %s, so this test cannot judge the new model: "
                  "the served one has an AUC of about %.2f here, but at least %.2f is usual",
                  name, signals[k].served < -usual / 4 ? "inverted" : "on the wrong rows",
                  fmax((1 + signals[k].served) / 2, 0), fmin((1 + usual) / 2, 1));
        error_hint(why, ST_DATA, "%s", LOST_LABELS_HINT);
        return true;
    }
    return false;
}
