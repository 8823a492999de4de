/* Writes the Prometheus series that compare requests with training, for the features and tasks of each model's
 * newest version. A value that is not known has no series. */
#include "serve/http/skew_metrics.h"

#include "serve/infer/loaded.h"

#define SKEWED "mtps_skewed"
#define INCOMPLETE "mtps_incomplete_events_total"

static const struct {
    const char *measure, *name, *help;
} families[SKEW_MEASURES] = {
    [SKEW_MISSING] = {"missing", "mtps_feature_missing_ratio", "Share of rows in which a feature is missing"},
    [SKEW_UNKNOWN] = {"unknown", "mtps_feature_unknown_ratio", "Share of a feature's ids that the model does not know"},
    [SKEW_ZERO] = {"zero", "mtps_feature_zero_ratio", "Share of a feature's numbers that are 0"},
    [SKEW_MAGNITUDE] = {"magnitude", "mtps_feature_magnitude",
                        "Geometric mean of the absolute values of its other numbers"},
    [SKEW_SCORE] = {"score", "mtps_score_mean", "Mean score of a task"}};

/* Writes a label with its value escaped, since names are users' text, of any length. */
static void put_label(const char *name, const char *value, struct jsonout *out)
{
    counts_print(out, ",%s=\"", name);
    for (const char *c = value; *c; c++) {
        if (*c == '"' || *c == '\\' || *c == '\n') jsonout_raw(out, "\\", 1);
        jsonout_raw(out, *c == '\n' ? "n" : c, 1);
    }
    jsonout_raw(out, "\"", 1);
}

struct series {
    const char *family, *model;
    const struct schema *schema;
    size_t subject;
};

/* Writes one series. `last` is the label that tells the series of one feature or task apart. */
static void put_series(const struct series *s, const char *last, const char *last_value, double value,
                       struct jsonout *out)
{
    const struct schema *schema = s->schema;
    if (!isfinite(value)) return;
    counts_print(out, "%s{model=\"%s\"", s->family, s->model);
    if (s->subject < schema->n_features) {
        struct buffer inputs = {0};
        skew_put_inputs(schema, s->subject, &inputs);
        out->failed |= inputs.failed;
        put_label("feature", schema->features[s->subject].name, out);
        put_label("inputs", inputs.n && !inputs.failed ? inputs.text : "", out);
        buffer_close(&inputs);
    } else {
        put_label("task", schema->settings->tasks[s->subject - schema->n_features].name, out);
    }
    counts_print(out, ",%s=\"%s\"} %.6g\n", last, last_value, value);
}

static void put_measure(struct models_item *item, enum skew_measure measure, bool verdicts, struct jsonout *out)
{
    struct served *v = models_hold(item, 0);
    if (!v) return;
    struct series s = {verdicts ? SKEWED : families[measure].name, item->name, v->model->schema, 0};
    for (; s.subject < v->sampler.training.n; s.subject++) {
        struct skew_reading r = skew_watch_read(v->watch, &v->sampler, s.subject, measure);
        if (!verdicts) {
            put_series(&s, "of", "requests", r.served, out);
            put_series(&s, "of", "training", r.training, out);
        } else if (!isnan(r.served)) {
            put_series(&s, "measure", families[measure].measure, r.is_skewed, out);
        }
    }
    served_release(v);
}

static void put_incomplete_events(struct models *models, struct jsonout *out)
{
    counts_print(out, "# HELP " INCOMPLETE " Events that a counter has left out, because they "
                      "lack a value of its `of`.\n# TYPE " INCOMPLETE " counter\n");
    for (size_t i = 0; i < models->n_items; i++) {
        struct served *v = models_hold(&models->items[i], 0);
        if (!v) continue;
        counts_print(out, INCOMPLETE "{model=\"%s\"} %llu\n", models->items[i].name,
                     (unsigned long long)skew_watch_incomplete_events(v->watch));
        served_release(v);
    }
}

void skew_metrics_write(struct models *models, struct jsonout *out)
{
    put_incomplete_events(models, out);
    for (int k = 0; k < SKEW_MEASURES; k++) {
        counts_print(out, "# HELP %s %s, of recent requests and of training.\n", families[k].name, families[k].help);
        counts_print(out, "# TYPE %s gauge\n", families[k].name);
        for (size_t i = 0; i < models->n_items; i++) put_measure(&models->items[i], (enum skew_measure)k, false, out);
    }
    counts_print(out, "# HELP " SKEWED " 1 while a measure of the requests differs from "
                      "training.\n# TYPE " SKEWED " gauge\n");
    for (int k = 0; k < SKEW_MEASURES; k++)
        for (size_t i = 0; i < models->n_items; i++) put_measure(&models->items[i], (enum skew_measure)k, true, out);
}
