#include "cli/weights/result.h"

#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/text/number.h"

enum { NUMBER_BYTES = 32 };

static bool is_used(const struct goal *g, size_t param)
{
    return ranking_uses_param(g->ranking, g->score, param);
}

static const char *relation(const struct measure *m)
{
    return m->sign > 0 ? ">=" : "<=";
}

/* ---- text ---- */

void result_put_params(const struct search *s, size_t trial, const char *prefix, struct buffer *out)
{
    const struct pairs_cfg *params = &s->goal->settings->ranking.params;
    const char *space = "";
    char value[NUMBER_BYTES];
    for (size_t p = 0; p < params->n; p++) {
        if (!is_used(s->goal, p)) continue;
        number_print_real(search_params(s, trial)[p], value, sizeof value);
        buffer_printf(out, "%s%s%s=%s", space, prefix, params->key[p], value);
        space = " ";
    }
}

static void print_params(const struct search *s, const char *title, const char *prefix)
{
    struct buffer line = {0};
    result_put_params(s, s->chosen, prefix, &line);
    printf("%-10s%s\n", title, line.text ? line.text : "");
    buffer_close(&line);
}

/* Prints the chosen weights as the "params" of a request. Their names need no escapes. */
static void print_request(const struct search *s)
{
    const struct pairs_cfg *params = &s->goal->settings->ranking.params;
    const char *comma = "";
    char value[NUMBER_BYTES];
    printf("%-10s\"params\": {", "request");
    for (size_t p = 0; p < params->n; p++) {
        if (!is_used(s->goal, p)) continue;
        number_print_real(search_params(s, s->chosen)[p], value, sizeof value);
        printf("%s\"%s\": %s", comma, params->key[p], value);
        comma = ", ";
    }
    puts("}");
}

static void print_outcome(const struct outcome *o)
{
    if (isnan(o->change.mean))
        printf("  %-35s", "too few groups");
    else
        printf("  %.5f %+.5f ± %.5f %8zu", o->baseline, o->change.mean, o->change.error, o->n_groups);
}

static void print_measure(const struct search *s, size_t i, int width)
{
    const struct measure *m = &s->goal->measures[i];
    char wish[NUMBER_BYTES] = "";
    if (i == 0) snprintf(wish, sizeof wish, "%s", m->sign > 0 ? "maximize" : "minimize");
    if (goal_is_constraint(s->goal, i)) snprintf(wish, sizeof wish, "%s %.3g", relation(m), s->bounds[i]);
    printf("%-*s  %-11s", width, m->name, wish);
    print_outcome(&s->valid[i]);
    if (s->eval) print_outcome(&s->eval[i]);
    putchar('\n');
}

static void print_table(const struct search *s)
{
    static const char heads[] = " baseline   change     error   groups";
    const struct goal *g = s->goal;
    int width = 0;
    for (size_t i = 0; i < g->n_measures; i++)
        if ((int)strlen(g->measures[i].name) > width) width = (int)strlen(g->measures[i].name);
    printf("\n%*s  %-11s %-*s%s\n", width, "", "", s->eval ? (int)strlen(heads) : 0, "validation rows",
           s->eval ? "evaluation rows" : "");
    printf("%*s  %-11s%s%s\n", width, "", "", heads, s->eval ? heads : "");
    for (size_t i = 0; i < g->n_measures; i++) print_measure(s, i, width);
    putchar('\n');
}

void result_print(const struct search *s, const char *picture)
{
    const struct goal *g = s->goal;
    const struct pairs_cfg *scores = &g->settings->ranking.scores;
    printf("%-10s%s = %s\n", "score", scores->key[g->score], scores->value[g->score]);
    printf("%-10s%s%s\n", "baseline", g->baseline_name, g->baseline_is_task ? "" : " with the configured weights");
    print_params(s, s->feasible ? "chosen" : "closest", "");
    print_table(s);
    if (s->feasible) {
        printf("%-10s%+.5f ± %.5f in %s, by cross-validating the search\n", "held out", s->cross_validated.mean,
               s->cross_validated.error, g->measures[0].name);
        print_params(s, "export", "--set ranking.params.");
        print_request(s);
    }
    printf("%-10s%s\n", "picture", picture);
}

/* ---- JSON ---- */

static json_t *number_json(double x)
{
    return isfinite(x) ? json_real(x) : json_null();
}

static json_t *params_json(const struct search *s, size_t trial)
{
    const struct pairs_cfg *params = &s->goal->settings->ranking.params;
    json_t *all = json_object();
    for (size_t p = 0; p < params->n; p++)
        if (is_used(s->goal, p)) json_object_set_new(all, params->key[p], json_real(search_params(s, trial)[p]));
    return all;
}

static json_t *change_json(struct change c)
{
    return json_pack("{s:o, s:o}", "change", number_json(c.mean), "error", number_json(c.error));
}

static json_t *outcomes_json(const struct goal *g, const struct outcome *outcomes)
{
    json_t *all = json_object();
    for (size_t i = 0; i < g->n_measures; i++) {
        json_t *own = change_json(outcomes[i].change);
        json_object_set_new(own, "baseline", number_json(outcomes[i].baseline));
        json_object_set_new(own, "groups", json_integer((json_int_t)outcomes[i].n_groups));
        json_object_set_new(all, g->measures[i].name, own);
    }
    return all;
}

static json_t *constraints_json(const struct search *s)
{
    json_t *all = json_array();
    for (size_t i = 1; i <= s->goal->n_constraints; i++) {
        const struct measure *m = &s->goal->measures[i];
        json_array_append_new(
            all, json_pack("{s:s, s:f}", "metric", m->name, m->sign > 0 ? "at_least" : "at_most", s->bounds[i]));
    }
    return all;
}

static json_t *trials_json(const struct search *s)
{
    json_t *all = json_array();
    for (size_t t = 0; t < s->n_trials; t++) {
        json_t *changes = json_object();
        for (size_t i = 0; i < s->goal->n_tried; i++)
            json_object_set_new(changes, s->goal->measures[i].name, change_json(search_change(s, t, i)));
        json_array_append_new(all, json_pack("{s:o, s:b, s:o}", "params", params_json(s, t), "feasible",
                                             search_is_feasible(s, t), "valid", changes));
    }
    return all;
}

json_t *result_json(const struct search *s, const char *picture)
{
    const struct goal *g = s->goal;
    return json_pack("{s:s, s:s, s:s, s:o, s:f, s:b, s:o, s:o, s:o*, s:o, s:o?, s:o}", "score",
                     g->settings->ranking.scores.key[g->score], "baseline", g->baseline_name,
                     g->measures[0].sign > 0 ? "maximize" : "minimize", g->measures[0].name, "constraints",
                     constraints_json(s), "margin", g->margin, "feasible", s->feasible,
                     s->feasible ? "params" : "closest", params_json(s, s->chosen), "valid", outcomes_json(g, s->valid),
                     "eval", s->eval ? outcomes_json(g, s->eval) : NULL, "cross_validated",
                     change_json(s->cross_validated), "picture", json_string(picture), "trials", trials_json(s));
}

/* ---- doubts ---- */

/* A gain is doubted unless it exceeds so many standard errors. */
static const double CLEAR_GAIN = 2;

static void warn_of_noise(const struct search *s)
{
    const struct measure *m = &s->goal->measures[0];
    struct change c = s->cross_validated;
    if (s->valid[0].change.mean == 0 && s->valid[0].change.error == 0)
        log_line(LOG_WARN, "weights", "no weights were found that improve %s over the baseline", m->name);
    else if (m->sign * s->valid[0].change.mean > 0 && m->sign * c.mean <= CLEAR_GAIN * c.error)
        log_line(LOG_WARN, "weights",
                 "the gain in %s may be noise: cross-validation over %zu groups gives "
                 "%+.5f ± %.5f; use more validation rows to be sure",
                 m->name, s->valid[0].n_groups, c.mean, c.error);
}

/* Warns of chosen weights at an end of their range. A weight of 0 switches its part off, so that end is no accident. */
static void warn_of_ends(const struct search *s)
{
    const struct pairs_cfg *params = &s->goal->settings->ranking.params;
    for (size_t p = 0; p < params->n; p++) {
        const struct param_range *r = &s->goal->ranges[p];
        double value = search_params(s, s->chosen)[p];
        if (r->low < r->high && value != 0 && (value == r->low || value == r->high))
            log_line(LOG_WARN, "weights", "%s=%g is at the end of its range, %g:%g; a wider --range may do better",
                     params->key[p], value, r->low, r->high);
    }
}

void result_warn(const struct search *s)
{
    warn_of_noise(s);
    warn_of_ends(s);
    for (size_t i = 1; s->eval && i <= s->goal->n_constraints; i++) {
        const struct measure *m = &s->goal->measures[i];
        struct change c = s->eval[i].change;
        if (search_slack(s, i, c, -1) < 0)
            log_line(LOG_WARN, "weights",
                     "the constraint %s %s %g fails on the evaluation rows, where the change "
                     "is %+.5f ± %.5f",
                     m->name, relation(m), s->bounds[i], c.mean, c.error);
    }
}

void result_explain_infeasible(const struct search *s, struct error *err)
{
    double margin = s->goal->margin;
    size_t worst = 1;
    bool met_without_margin = true;
    for (size_t i = 1; i <= s->goal->n_constraints; i++) {
        met_without_margin &= search_slack(s, i, s->valid[i].change, 0) >= 0;
        if (search_slack(s, i, s->valid[i].change, margin) < search_slack(s, worst, s->valid[worst].change, margin))
            worst = i;
    }
    const struct measure *m = &s->goal->measures[worst];
    error_set(err, ST_DATA,
              "no weights meet the constraints: the closest of %zu trials changes %s by "
              "%+.5f ± %.5f, and %s %g is required with --margin %g",
              s->n_trials, m->name, s->valid[worst].change.mean, s->valid[worst].change.error, relation(m),
              s->bounds[worst], margin);
    error_hint(err, ST_DATA, "%s",
               met_without_margin ? "use more validation rows, or accept the risk with --margin 0"
                                  : "loosen --require, whose bound is a change from the baseline, or widen --range");
}
