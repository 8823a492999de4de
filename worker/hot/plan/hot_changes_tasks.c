/* Compares each task with its namesake in the checkpoint, and decides whether its output is kept,
 * shifted or restarted. The functions other_*() return the key that changed, or NULL. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/kinds/loss.h"
#include "common/math/fmath.h"
#include "common/math/target.h"
#include "data/feature/label_rules.h"
#include "data/feature/schema_compare.h"
#include "data/feature/schema_plan.h"
#include "model/assemble/describe.h"
#include "model/assemble/own_label.h"
#include "worker/hot/plan/hot_changes_impl.h"
#include "worker/hot/plan/hot_names.h"

enum {
    MOVED_LABELS = 10,   /* factor by which a mean target may change without a warning */
    MOVED_SPREAD = 30,   /* factor by which the labels' spread may change; rare large labels make it unsteady */
    MOVED_SHAPE = 3,     /* labels whose spread / mean changes by this factor are not merely rescaled */
    STEADY_LABELS = 20,  /* the effective number of labels from which their mean is reliable */
    DOMINANT_LOSS = 400, /* a weighted loss that drowns the other tasks */
};

/* The task's step in model.funnel; 0 for the first step and for other tasks. */
static size_t step_of(const struct settings *s, size_t task)
{
    for (size_t i = 0; i < s->model.steps.n; i++)
        if (s->model.steps.v[i] == task) return i;
    return 0;
}

/* Returns the name of an option of task k's tower, its activation or its normalisation, that differs from the
 * checkpoint's task `old`; or NULL. With such a change, the loaded weights would compute another function. */
static const char *other_tower(struct comparing *g, size_t k, size_t old)
{
    const struct graph *then = g->old_blocks.graph;
    for (size_t i = g->graph->n_features; i < g->graph->n_blocks; i++) {
        const struct block *b = g->graph->blocks[i];
        if (b->task != k || !hot_graph_is_tower(&g->blocks, b)) continue;
        char name[HOT_NAME];
        const char *number = b->name + strlen(b->stem) + 1 + strlen(g->graph->tasks[k].name);
        snprintf(name, sizeof name, "%s/%s%s", b->stem, then->tasks[old].name, number);
        const struct block *was = hot_graph_find(&g->old_blocks, name);
        const struct mlp_cfg *x = graph_hidden_layers(b), *y = was ? graph_hidden_layers(was) : NULL;
        if (!x || !y || !x->layers.n) continue;
        if (x->activation != y->activation) return "tower.activation";
        if (x->norm != y->norm) return "tower.norm";
    }
    return NULL;
}

/* Returns the changed setting, other than the label, that gives the task's output another meaning than in the
 * checkpoint, or NULL. */
static const char *other_output(struct comparing *g, size_t k, size_t old)
{
    const struct graph *now = g->graph, *then = g->old_blocks.graph;
    const struct task_cfg *a = &g->settings->tasks[k], *b = &g->c->old_settings->tasks[old];
    if (a->loss != b->loss && !(loss_outputs_label(a->loss) && loss_outputs_label(b->loss))) return "loss";
    const bool was_scaled = label_scale_is_set(fit_label_scale(g->old_fit, old));
    if (a->standardize != b->standardize && (was_scaled || label_scale_is_set(fit_label_scale(g->fit, k))))
        return "standardize";
    if (was_scaled && graph_fixes_unit(now, k)) return "model.blocks";
    if (graph_is_conditional(now, k) == graph_is_conditional(then, old)) return other_tower(g, k, old);
    if (graph_first(now, &block_joint) && graph_first(then, &block_joint)) return "model.funnel";
    return g->settings->model.n_blocks ? "model.blocks" : "model.type";
}

/* Whether the mean target has changed by more than the factor MOVED_LABELS. Where labels may have both signs, a mean
 * near 0 says nothing about their scale, so such a mean never counts as a change. */
static bool has_moved(enum loss_kind loss, double from, double to)
{
    if (loss_outputs_label(loss) && (from <= 0 || to <= 0)) return false;
    double least = loss_outputs_label(loss) ? 1 : 0;
    return to > MOVED_LABELS * fmax(from, least) || from > MOVED_LABELS * fmax(to, least);
}

/* Handles a change in the mean label of a task whose output layer is loaded from the checkpoint. If a changed
 * setting explains it, by selecting other rows as the task's examples, the output bias is shifted to the new mean.
 * If the mean has moved far without such a reason, the user only gets a warning. */
static void compare_base(struct comparing *g, size_t k, size_t old, struct hot_task *t)
{
    const struct settings *then = g->c->old_settings;
    enum loss_kind loss = g->settings->tasks[k].loss;
    const char *key = schema_other_examples(g->c->now, k, g->c->then, old);
    if (!key && step_of(g->settings, k) != step_of(then, old)) key = "model.funnel";
    double from = fit_base(g->old_fit, old), to = fit_base(g->fit, k);
    if (!key && has_moved(loss, from, to))
        hot_say(g, &t->note, "kept", true,
                "its mean target has moved from %.3g to %.3g; if the label's meaning or unit "
                "has changed, add %s to hot_start.exclude",
                from, to, t->note.name);
    if (!key || from == to) return;
    t->bias_shift = (target_logit(loss, to) - target_logit(loss, from)) / label_scale_slope(fit_label_scale(g->fit, k));
    hot_say(g, &t->note, "shifted", false, "`%s` changed; the output bias follows the mean target from %.3g to %.3g",
            key, from, to);
}

static bool is_listed(const struct comparing *g, const struct list_cfg *patterns, const struct block *b)
{
    char name[HOT_NAME];
    snprintf(name, sizeof name, "%s/layer", b->name);
    for (size_t i = 0; i < patterns->n; i++)
        if (hot_fits(patterns->v[i], name, g->settings, NULL)) return true;
    return false;
}

/* Whether the hot start may load task k's output layer. In doubt it says yes, so that the task keeps the
 * checkpoint's label scale. That is the safe side, since loaded weights would give wrong predictions with a new
 * scale. */
static bool may_load_output(const struct comparing *g, size_t k)
{
    const struct hot_start_cfg *h = &g->settings->hot_start;
    const struct block_list *output = &g->graph->tasks[k].output;
    const bool loads_dense = h->include.n || (h->mode != HOT_COLD && h->mode != HOT_SPARSE);
    for (size_t i = 0; i < output->n; i++) {
        /* An output block of the kind mlp is loaded only with the dense weights. Any other kind may compute its part
         * of the logit directly from embedding tables, so it may be loaded even by a hot start that loads only
         * those. */
        const bool is_dense = output->v[i]->kind == &block_mlp;
        if ((loads_dense || !is_dense) && !is_listed(g, &h->exclude, output->v[i])) return true;
    }
    return false;
}

/* Makes task k scale its labels as the checkpoint's task did, because its loaded output layer was trained for that
 * scale. It warns if the new labels have a very different spread. */
static void carry_scale(struct comparing *g, size_t k, struct hot_task *t)
{
    const struct label_scale fitted = fit_label_scale(g->fit, k);
    if (fit_labels(g->fit, k) == FIT_LABELS_GIVEN && !may_load_output(g, k)) return;
    fit_carry_task(g->fit, k, g->old_fit, t->old);
    const double kept = label_scale_slope(fit_label_scale(g->fit, k));
    if (label_scale_is_set(fitted) && fmax(fitted.spread / kept, kept / fitted.spread) > MOVED_SPREAD)
        hot_say(g, &t->note, "kept", true,
                "its labels vary by %.3g, but its loaded output is made for about %.3g, and may "
                "learn little; to restart that output, add %s to hot_start.exclude for one run",
                fitted.spread, kept, t->note.name);
}

/* Whether a regression task continues the checkpoint's: the new rows have its labels, its output layer may be
 * loaded, and no setting has changed which rows are its examples. */
static bool continues_amount(const struct comparing *g, size_t k, size_t old)
{
    return label_rules_apply_to(&g->settings->tasks[k]) && fit_labels(g->fit, k) == FIT_LABELS_GIVEN &&
           may_load_output(g, k) && !schema_other_examples(g->c->now, k, g->c->then, old);
}

/* Whether a regression task's labels are so far from those of the checkpoint's task that the loaded output layer is
 * useless, and training would not correct it in time. A single huge label must not trigger this. So the mean must
 * have moved by more than the labels' spread, or else rest on enough labels to be reliable (STEADY_LABELS). */
static bool is_out_of_reach(const struct comparing *g, size_t k, size_t old)
{
    const struct task_cfg *t = &g->settings->tasks[k];
    if (!loss_outputs_label(t->loss)) return false;
    const double from = fit_base(g->old_fit, old), to = fit_base(g->fit, k);
    const bool is_steady = label_rules_facts(g->fit, k)->n_effective >= STEADY_LABELS;
    const struct label_scale now = fit_label_scale(g->fit, k), then = fit_label_scale(g->old_fit, old);
    if (!label_scale_is_set(now)) return false; /* no spread is known, as when the task has only one label */
    const double spread = label_scale_slope(now), kept = label_scale_slope(then);
    const double distance = fabs(to - from);
    const bool was_all_zero = from == 0 && !label_scale_is_set(then);
    const bool is_clear = distance > kept && (distance > spread || is_steady);
    if (!was_all_zero && !(has_moved(t->loss, from, to) && is_clear)) return false;
    return fmax(fmax(spread, distance) / kept, kept / spread) > MOVED_SPREAD;
}

/* Whether a regression task's labels seem to be the old ones in another unit, that is, times a large factor. For a
 * loss on the labels' logarithm, such a factor shows as a shift of the mean. Standardised labels must also have kept
 * their ratio of spread to mean, which a label with a new meaning would not. */
static bool has_other_unit(const struct comparing *g, size_t k, size_t old)
{
    const struct task_cfg *t = &g->settings->tasks[k];
    const struct label_facts *facts = label_rules_facts(g->fit, k);
    const double from = fit_base(g->old_fit, old), to = fit_base(g->fit, k);
    if (from <= 0 || to <= 0 || facts->n_effective < STEADY_LABELS) return false;
    if (loss_entries[t->loss]->link == LINK_EXPM1) return fabs(to - from) > fmath_log(MOVED_LABELS);
    if (!loss_grows_with_label(t->loss) || fmax(to / from, from / to) <= MOVED_LABELS) return false;
    if (!loss_outputs_label(t->loss)) return true;
    const struct label_scale then = fit_label_scale(g->old_fit, old);
    if (!label_scale_is_set(then)) return false;
    const double change = facts->measured.spread / (then.spread * to / from);
    return change < MOVED_SHAPE && change > 1.0 / MOVED_SHAPE;
}

/* Converts a task's loaded output layer to the labels' new unit. It then still ranks the rows as before, which a
 * restarted layer would not learn in a few steps. */
static void convert_unit(struct comparing *g, size_t k, struct hot_task *t)
{
    const enum loss_kind loss = g->settings->tasks[k].loss;
    const double from = fit_base(g->old_fit, t->old), to = fit_base(g->fit, k);
    t->other_labels = t->is_converted = true;
    if (loss_outputs_label(loss))
        fit_convert_task(g->fit, k, g->old_fit, t->old, to / from);
    else
        t->bias_shift = target_logit(loss, to) - target_logit(loss, from);
    hot_say(g, &t->note, "shifted", true,
            "its mean target has moved from %.3g to %.3g, so its output is converted to that unit; "
            "if the label's meaning has changed, add %s to hot_start.exclude",
            from, to, t->note.name);
}

static enum status no_labels(struct comparing *g, size_t k, const char *key)
{
    error_set(g->err, ST_MISMATCH,
              "hot_start: task %s: `%s` changed, and the training rows have no labels to "
              "learn it from",
              g->settings->tasks[k].name, key);
    return error_hint(g->err, ST_MISMATCH, "check the task's `label` and `present`");
}

/* Decides what a task keeps of the checkpoint's task with its name, or with the name that hot_start.rename gives.
 * Its output layer restarts if the loss or the label's definition has changed, and the new data must then have
 * labels for it. An entry in hot_start.rename declares that the label still means the same, which is believed unless
 * its scale has changed. */
static enum status compare_task(struct comparing *g, size_t k)
{
    struct hot_changes *c = g->c;
    const struct settings *then = c->old_settings;
    const struct task_cfg *now = &g->settings->tasks[k];
    struct hot_task *t = &c->tasks[k];
    const char *declared = hot_declared_name(g, "task/", now->name);
    size_t old = 0;
    while (old < then->n_tasks && strcmp(then->tasks[old].name, declared ? declared : now->name) != 0) old++;
    t->note.name = arena_printf(&c->arena, "task/%s", now->name);
    if (!t->note.name) return mem_error(g->err, "plan of the hot start", 0);
    t->old = old < then->n_tasks ? old : SIZE_MAX;
    if (t->old == SIZE_MAX) return own_label_check(g->c->now, g->graph, k, ST_MISMATCH, g->err);

    const bool had_units = loss_grows_with_label(then->tasks[old].loss);
    const bool other_scale = had_units && has_moved(now->loss, fit_base(g->old_fit, old), fit_base(g->fit, k));
    const char *label = schema_other_label(c->now, k, c->then, old);
    if (declared && !other_scale) label = NULL;
    const char *key = other_output(g, k, old);
    const bool continues = !key && !label && !declared && continues_amount(g, k, old);
    if (continues && has_other_unit(g, k, old)) {
        convert_unit(g, k, t);
        return ST_OK;
    }
    const bool out_of_reach = continues && is_out_of_reach(g, k, old);
    if (out_of_reach) label = "label";
    t->other_labels = label || other_scale;
    t->other_output = label || key;
    const bool is_rescaled = key && (!strcmp(key, "loss") || !strcmp(key, "standardize"));
    t->other_units = had_units && (label || is_rescaled);
    if (t->other_output && fit_labels(g->fit, k) != FIT_LABELS_GIVEN) return no_labels(g, k, key ? key : label);
    if (!t->other_output && label_rules_apply_to(now)) carry_scale(g, k, t);
    if (key)
        hot_say(g, &t->note, "restarted", true, "`%s` changed", key);
    else if (out_of_reach)
        hot_say(g, &t->note, "restarted", true,
                "its mean target has moved from %.3g to %.3g, which its loaded output cannot "
                "follow; to keep that output, %s",
                fit_base(g->old_fit, old), fit_base(g->fit, k), hot_rename_hint(g, &t->note));
    else if (label && other_scale)
        hot_say(g, &t->note, "restarted", true, "`%s` changed, and its values have another scale", label);
    else if (label)
        hot_say_other_source(g, &t->note, label);
    else
        compare_base(g, k, old, t);
    return ST_OK;
}

/* Returns a task's loss weight divided by the largest weight among the other tasks. */
static double relative_weight(const struct settings *s, size_t task)
{
    double others = 0;
    for (size_t k = 0; k < s->n_tasks; k++)
        if (k != task) others = fmax(others, s->tasks[k].weight);
    return others > 0 ? s->tasks[task].weight / others : 1;
}

/* Whether the loss of a regression task in the checkpoint was so large that it outweighed all other tasks in
 * training. The loss is not stored, so it is estimated as that of a prediction which is off by the mean label. */
static bool was_dominant(const struct comparing *g, size_t old)
{
    const struct settings *then = g->c->old_settings;
    const struct task_cfg *t = &then->tasks[old];
    if (!loss_outputs_label(t->loss) || t->weight == 0) return false;
    if (label_scale_is_set(fit_label_scale(g->old_fit, old))) return false;
    const double mean = fabs(fit_base(g->old_fit, old));
    const double loss = mean * fmin(mean, loss_largest_slope(t));
    const double capped = fit_task_weight(g->old_fit, old) / t->weight;
    return loss * capped * relative_weight(then, old) >= DOMINANT_LOSS;
}

static bool stays_dominant(const struct comparing *g, size_t old)
{
    const struct settings *now = g->settings, *then = g->c->old_settings;
    for (size_t k = 0; k < now->n_tasks; k++) {
        if (g->c->tasks[k].old != old) continue;
        bool has_smaller_labels = MOVED_LABELS * fabs(fit_base(g->fit, k)) < fabs(fit_base(g->old_fit, old));
        if (g->c->tasks[k].other_labels && has_smaller_labels) return false;
        if (now->n_tasks == 1 || then->n_tasks == 1) return true;
        const double slope = loss_largest_slope(&now->tasks[k]);
        if (isfinite(slope) && MOVED_LABELS * slope <= loss_largest_slope(&then->tasks[old])) return false;
        return now->tasks[k].loss == then->tasks[old].loss &&
               MOVED_LABELS * relative_weight(now, k) > relative_weight(then, old);
    }
    return false;
}

enum status hot_compare_tasks(struct comparing *g)
{
    struct hot_changes *c = g->c;
    for (size_t k = 0; k < g->settings->n_tasks; k++) TRY(compare_task(g, k));
    for (size_t old = 0; old < c->old_settings->n_tasks; old++)
        if (was_dominant(g, old) && !stays_dominant(g, old)) c->dominant_task = c->old_settings->tasks[old].name;
    return ST_OK;
}
