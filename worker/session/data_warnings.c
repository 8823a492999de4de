/* Warns of suspicious data. The counts come from preparing, fitting and evaluating, so no check reads the data
 * again. */
#include "worker/session/data_warnings.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/kinds/loss.h"
#include "data/feature/id_advice.h"
#include "data/feature/label_rules.h"
#include "data/feature/negatives.h"
#include "data/feature/task_columns.h"
#include "data/feature/values/values.h"
#include "data/prepared/learnt/record.h"
#include "data/raw/join/join_warnings.h"

enum {
    MIN_ROWS = 20,       /* in fewer rows a column may be empty by chance */
    FEW_OUTLIERS = 10,   /* fewer outliers than this can dominate a feature's standard deviation */
    RARE_OUTLIERS = 200, /* at most one value in this many is an outlier */
    FAR_OUTLIER = 1000   /* an outlier lies at least this far from the mean, which the 1s of a rare flag do not */
};

/* Whether one of the bad rows that are shown to the user has a value such as 11.0.1 or 3.1-beta in place of a
 * number. */
static bool shows_version(const struct bad_rows *b)
{
    for (size_t i = 0; i < b->n_shown; i++) {
        const char *why = strstr(b->shown[i], VALUES_NOT_A_NUMBER);
        char next[2];
        if (why && sscanf(why, VALUES_NOT_A_NUMBER ": '%*[0-9].%*[0-9]%1[.-]", next) == 1) return true;
    }
    return false;
}

void warn_bad_rows(const struct bad_rows *b)
{
    if (!b->n_bad) return;
    log_line(LOG_WARN, "data", "skipped %llu bad rows out of %llu", (unsigned long long)b->n_bad,
             (unsigned long long)(b->n_bad + b->n_good));
    for (size_t i = 0; i < b->n_shown; i++) log_line(LOG_WARN, "data", "%s", b->shown[i]);
    if (shows_version(b)) log_line(LOG_WARN, "data", ID_ADVICE);
}

void warn_empty(const struct dataset *d, const char *what)
{
    const struct schema *schema = dataset_schema(d);
    const struct data_cfg *data = &schema->settings->data;
    const struct parse_report *counts = dataset_report(d);
    const uint64_t *filled = counts->filled, *joined = counts->joined;
    unsigned long long rows = counts->summary.rows;
    for (size_t j = 0; j < data->n_joins; j++)
        if (joined[j] != JOIN_UNREAD) join_warn_unmatched(&data->joins[j], joined[j], rows, what);
    if (rows < MIN_ROWS) return;
    for (size_t i = 0; i < schema->n_features; i++)
        if (!filled[i])
            log_line(LOG_WARN, "data", "%s: feature %s is empty in all %llu rows", what, schema->features[i].name,
                     rows);
}

static void warn_funnel(const struct fit *fit, const struct settings *settings)
{
    const struct sizes_cfg *steps = &settings->model.steps;
    for (size_t i = 1; i < steps->n; i++) {
        const char *name = settings->tasks[steps->v[i]].name;
        const char *before = settings->tasks[steps->v[i - 1]].name;
        const struct funnel_rows *f = fit_funnel(fit, steps->v[i]);
        if (f->violations)
            log_line(LOG_WARN, "data",
                     "model.funnel: %llu training rows have %s without %s, "
                     "which must come first; they are treated as negatives of %s",
                     (unsigned long long)f->violations, name, before, name);
        if (f->ended && f->unlabelled == f->ended && !f->without.n && f->after.n &&
            settings->tasks[steps->v[i]].present.text)
            log_line(LOG_WARN, "data",
                     "model.funnel: tasks.%s.present leaves out all training rows without %s, "
                     "but a funnel needs them as negatives; remove that key",
                     name, before);
    }
}

/* Whether a task's mean label is clearly above 0, beyond sampling noise. Otherwise the ratio of its weighted to its
 * unweighted mean says little. */
static bool has_steady_mean(const struct task_cfg *t, const struct weighted_labels *l)
{
    enum { MIN_POSITIVES = 10 };
    if (loss_is_binary(t->loss)) return l->sum >= MIN_POSITIVES;
    return l->weighted_mean > 0 && l->sum > 3 * sqrt(l->variance * l->rows);
}

/* Warns if a task's mean label, weighted by row_weight, differs from its unweighted mean by a factor of 1.25 or
 * more. Weights that undo a sampling of negatives lower the weighted mean on purpose, so a fall by a further factor
 * of up to `sampling` is accepted. */
static void warn_moved_mean(const struct task_cfg *t, const struct weighted_labels *l, double sampling,
                            const char *what)
{
    static const double tolerated = 1.25;
    if (!t->row_weight.text || !(l->rows > 0) || !has_steady_mean(t, l)) return;
    const double plain = l->sum / l->rows, ratio = l->weighted_mean / plain;
    if (ratio < tolerated && ratio * sampling > 1 / tolerated) return;
    log_line(LOG_WARN, "data",
             "%s: task %s: row_weight moves the mean label from %.3g to %.3g, so the "
             "scores aim at %.3g times the rows' own mean, which neither pcoc nor a "
             "calibration notices; that is right if the weights undo a sampling, but "
             "to stress a task, set its `weight` instead",
             what, t->name, plain, l->weighted_mean, ratio);
}

void warn_labels(const struct fit *fit, const struct settings *s, uint64_t spared)
{
    for (size_t k = 0; k < s->n_tasks; k++) {
        enum fit_labels labels = fit_labels(fit, k);
        if (spared & learnt_task_bit(k)) continue;
        if (labels == FIT_LABELS_ABSENT && task_columns_expects_no_label(s, &s->tasks[k])) continue;
        if (labels == FIT_LABELS_ABSENT && k > s->n_ranking_tasks)
            log_line(
                LOG_WARN, "data",
                "task %s: no training row is positive, so it learns nothing yet; if this is unexpected, check the task's `label`",
                s->tasks[k].name);
        else if (labels != FIT_LABELS_GIVEN && s->follow.enabled && !s->hot_start.given)
            log_line(LOG_WARN, "data",
                     "task %s: the first pass has no labels or only one class, so the task learns from later files",
                     s->tasks[k].name);
        else if (labels != FIT_LABELS_GIVEN)
            log_line(LOG_WARN, "data",
                     "task %s: %s; training continues from the loaded checkpoint; if this is "
                     "unexpected, check the task's `label`",
                     s->tasks[k].name,
                     labels == FIT_LABELS_ABSENT ? "no training row has a label"
                                                 : "all training rows have the same label");
    }
    for (size_t k = 0; k < s->n_ranking_tasks; k++)
        warn_moved_mean(&s->tasks[k], &label_rules_facts(fit, k)->weighted, 1, "data.train");
    warn_funnel(fit, s);
}

static bool is_decided_by_outliers(const struct fit_spread *s)
{
    if (s->distance < FAR_OUTLIER) return false;
    bool too_many = s->values >= FEW_OUTLIERS || s->values * RARE_OUTLIERS > s->count;
    return !too_many;
}

void warn_outliers(const struct fit *fit, const struct schema *schema)
{
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        if (f->kind == FEATURE_DENSE)
            for (size_t k = 0; k < f->width; k++) {
                struct fit_spread s;
                if (!fit_spread(fit, f->place + k, &s) || !is_decided_by_outliers(&s)) continue;
                log_line(LOG_WARN, "data",
                         "feature %s: a few values such as %.9g dominate its standard deviation, "
                         "so the others become almost equal; put `clip` or `log1p` before "
                         "`standardize`, or list such values in `missing`",
                         f->name, s.extreme);
                break;
            }
    }
}

void warn_ungrouped(const struct settings *s, const struct metric_result *results, const char *what)
{
    const struct metric_result *most = results;
    for (size_t i = 1; i < s->n_scores; i++)
        if (results[i].ungrouped > most->ungrouped) most = &results[i];
    if (!most->ungrouped) return;
    log_line(LOG_WARN, "data",
             "%s: %llu of %llu labelled rows have no value in %s (data.group), so gauc "
             "and the other metrics per group leave them out",
             what, (unsigned long long)most->ungrouped, (unsigned long long)most->rows, s->data.group.text);
}

void warn_class_weights(const struct settings *s, const struct metric_result *results, const char *what)
{
    /* With data.negatives.sampled, negatives are weighted up on purpose. That lowers the weighted mean label by up
     * to this factor, which is no reason to warn. */
    const double sampling = (double)negatives_file_weight(&s->data.negatives);
    for (size_t k = 0; k < s->n_ranking_tasks; k++) {
        const struct metric_result *r = &results[k];
        const struct weighted_labels labels = {(double)r->rows, r->positives, r->label_variance, r->label_mean};
        warn_moved_mean(&s->tasks[k], &labels, sampling, what);
    }
}

void hint_at_group(const struct settings *s)
{
    if (!s->data.user.text || s->data.group.text || s->retrieve) return;
    log_line(LOG_INFO, "data",
             "there is no GAUC, because data.group is not set; "
             "`data.group: %s` measures the order of each user's rows",
             s->data.user.text);
}

void warn_results(const struct settings *s, const struct metric_result *results, const char *what)
{
    warn_ungrouped(s, results, what);
    hint_at_group(s);
    for (size_t i = 0; i < s->n_scores; i++) {
        const struct metric_result *r = &results[i];
        const struct task_cfg *t = &s->tasks[s->scores[i].task];
        if (loss_is_retrieval(t->loss) || s->scores[i].given != SCORE_OF_TASK) continue;
        if (r->rows && !loss_is_binary(t->loss)) continue;
        if (r->rows && r->positives > 0 && r->positives < (double)r->rows) continue;
        if (r->rows)
            log_line(LOG_WARN, "data",
                     "%s: task %s: all %llu labels are %d; check that `label: "
                     "%s` matches the values in these rows",
                     what, t->name, (unsigned long long)r->rows, r->positives > 0, t->label.text);
        else if (!task_columns_expects_no_label(s, t))
            log_line(LOG_WARN, "data", "%s: task %s: no row has a label", what, t->name);
    }
}
