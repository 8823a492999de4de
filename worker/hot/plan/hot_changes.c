/* Compares each feature and task with its namesake in the checkpoint. What has another
 * meaning is restarted, and its note names the key that changed. The functions other_*()
 * return that key, or NULL if the meaning is the same. */
#include "worker/hot/plan/hot_changes.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/config/print/diff.h"
#include "common/config/same_meaning.h"
#include "common/kinds/loss.h"
#include "common/math/fmath.h"
#include "common/math/target.h"
#include "data/feature/label_rules.h"
#include "data/feature/schema_compare.h"
#include "data/feature/schema_plan.h"
#include "data/feature/skew.h"
#include "data/raw/raw.h"
#include "model/assemble/assemble.h"
#include "model/assemble/describe.h"
#include "worker/hot/plan/hot_blocks.h"
#include "worker/hot/plan/hot_gradients.h"
#include "worker/hot/plan/hot_names.h"

enum {
    MOVED_LABELS = 10,   /* factor by which a mean target may change without a warning */
    MOVED_SPREAD = 30,   /* the same for the spread, which rare amounts make unsteady */
    MOVED_SHAPE = 3,     /* the same for the spread over the mean, in another unit */
    STEADY_LABELS = 20,  /* effective labels whose mean is no accident */
    DOMINANT_LOSS = 400, /* a weighted loss that drowns the other tasks */
    LONGER_LISTS = 2,    /* factor by which pooled inputs may grow or shrink */
};

struct comparing {
    struct hot_changes *c;
    const struct settings *settings;
    struct ckpt *ckpt;
    struct fit *fit, *old_fit;
    struct graph *graph; /* the new model's, without the numbers of levels */
    struct hot_graph blocks, old_blocks;
    struct text_set old_names; /* of the features of c->then, in order */
    const char *other_reading; /* a key, or NULL */
    struct error *err;
};

static enum status no_memory(struct error *err)
{
    return mem_error(err, "plan of the hot start", 0);
}

static struct text text_of(const char *s)
{
    return (struct text){s, strlen(s)};
}

static const char *declared_name(const struct comparing *g, const char *kind,
                                 const char *name)
{
    return rename_old_name(&g->settings->hot_start, &g->c->old_settings->hot_start, kind,
                           name);
}

static const char *rename_hint(struct comparing *g, const struct hot_note *note)
{
    const char *kind = !strncmp(note->name, "task/", 5) ? "task/" : "feature/";
    return same_meaning_hint(&g->c->arena, &g->c->old_settings->hot_start, kind,
                             note->name + strlen(kind));
}

/* A failed allocation shows in the arena. */
PRINTF_LIKE(5, 6)
static void say(struct comparing *g, struct hot_note *note, const char *action,
                bool warns, const char *format, ...)
{
    char text[2 * HOT_NAME];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    note->action = action;
    note->warns = warns;
    note->reason = arena_strdup(&g->c->arena, text);
}

static void say_other_source(struct comparing *g, struct hot_note *note, const char *key)
{
    say(g, note, "restarted", true, "`%s` changed; if the values mean the same, %s", key,
        rename_hint(g, note));
}

/* ---- features ---- */

static bool same_transforms(const struct feature_cfg *a, const struct feature_cfg *b)
{
    if (a->n_transforms != b->n_transforms) return false;
    for (size_t i = 0; i < a->n_transforms; i++) {
        const struct transform_cfg *x = &a->transform[i], *y = &b->transform[i];
        if (x->kind != y->kind) return false;
        if (x->kind == TRANSFORM_CLIP && (x->low != y->low || x->high != y->high))
            return false;
    }
    return true;
}

/* The key that turns the same raw value into another input, or NULL. */
static const char *other_encoding(const struct feature_cfg *a,
                                  const struct feature_cfg *b)
{
    if (a->kind != b->kind) return "kind";
    if (a->bucketize != b->bucketize) return "bucketize";
    if (a->kind != FEATURE_DENSE && !a->bucketize) return NULL;
    if (!schema_same_missing(a, b)) return "missing";
    if (!same_transforms(a, b)) return "transform";
    bool same_default = a->default_mean == b->default_mean &&
                        (a->default_mean || a->default_value == b->default_value);
    return same_default ? NULL : "default";
}

static const struct named_array *find_state(void *ckpt, const char *name)
{
    return ckpt_find_state(ckpt, name);
}

/* Two drafts of a growing log may differ in whether a side table's number has `default: mean`. If the
 * checkpoint's sample of training rows never needed a default for it, its weights keep their meaning. The
 * old entry then takes the new choice, so that it does not count as changed. */
static void align_mean(struct feature_cfg *old, const struct schema *now, size_t feature,
                       struct ckpt *ckpt)
{
    const struct schema_feature *f = &now->features[feature];
    if (old->default_mean == f->cfg->default_mean) return;
    if (f->width != 1 || now->plan->features[feature].owner < 0) return;
    if (skew_stored_missing(&(struct fit_source){find_state, ckpt}, f->name) == 0)
        old->default_mean = f->cfg->default_mean;
}

static bool same_string(const char *a, const char *b)
{
    return a && b ? !strcmp(a, b) : a == b;
}

/* The key that makes another input of the same embedding rows, or NULL. */
static const char *other_pooling(const struct comparing *g, const struct fit_pair *p)
{
    const struct hot_changes *c = g->c;
    const struct schema_feature *a = &c->now->features[p->feature];
    const struct schema_feature *b = &c->then->features[p->old_feature];
    if (a->weighted != b->weighted) return "weight_split";
    if (a->multi && b->multi && a->pool != b->pool) return "pool";
    if (a->pool == POOL_ATTENTION && b->pool == POOL_ATTENTION) {
        if (schema_other_source(c->now, a->target, c->then, b->target)) return "pool";
        if (a->cfg->attention.activation != b->cfg->attention.activation) return "pool";
    }
    /* Any pooling but the mean grows with the list. Lists of quite another length make
     * another input, if a key of the feature is the cause. */
    double now = fit_mean_per_row(p->now, a->place),
           old = fit_mean_per_row(p->old, b->place);
    bool similar_length = now <= LONGER_LISTS * old && old <= LONGER_LISTS * now;
    if (a->pool == POOL_MEAN || similar_length) return NULL;
    if (!same_string(a->cfg->split, b->cfg->split)) return "split";
    return a->cfg->max_len != b->cfg->max_len ? "max_len" : NULL;
}

const char *hot_other_vectors(const struct table_cfg *now, const struct table_cfg *then)
{
    if (!now->vectors.text) return NULL;
    if (!same_string(now->vectors.text, then->vectors.text)) return "vectors";
    if (now->center != then->center) return "center";
    return now->dim != then->dim ? "dim" : NULL;
}

/* Whether the feature reads a table that the checkpoint used for other features. */
static bool reads_other_table(struct comparing *g, const struct fit_pair *p)
{
    const struct schema *now = g->c->now, *then = g->c->then;
    const char *table = now->table_names[now->features[p->feature].table];
    const char *source = declared_name(g, "table/", table);
    if (!source) source = table;
    if (!strcmp(source, then->table_names[then->features[p->old_feature].table]))
        return false;
    /* A new table of vectors does not start near zero, as a trained one does. */
    if (now->tables[now->features[p->feature].table]->vectors.text) return true;
    for (size_t t = 0; t < then->n_tables; t++)
        if (!strcmp(source, then->table_names[t])) return true;
    return false;
}

/* Statistics go with the parameters that were trained on them. So the boundaries of buckets
 * stay in every mode if their embedding rows are loaded: a row never gets another range. */
static bool keeps_statistics(const struct comparing *g, const struct fit_pair *p)
{
    const struct hot_start_cfg *h = &g->settings->hot_start;
    const struct schema_feature *f = &g->c->now->features[p->feature];
    char name[HOT_NAME];
    if (f->kind == FEATURE_ID)
        snprintf(name, sizeof name, "table/%s", g->c->now->table_names[f->table]);
    else
        snprintf(name, sizeof name, "input/layer0/w/%s", f->name);
    for (size_t i = 0; i < h->exclude.n; i++) {
        const char *pattern = h->exclude.v[i];
        bool names_it = f->kind == FEATURE_ID || !strncmp(pattern, "feature/", 8);
        if (names_it && hot_fits(pattern, name, g->settings, NULL)) return false;
    }
    return h->statistics == HOT_STATISTICS_KEEP || fit_has_similar_buckets(p);
}

static void say_carried(struct comparing *g, struct hot_note *note,
                        const struct fit_carried *k)
{
    if (k->unfounded)
        say(g, note, "refitted", false, "the checkpoint's statistics came from %s",
            k->unfounded);
    else if (k->other_buckets)
        say(g, note, "refitted", true,
            "its bucket boundaries have moved, so its embedding rows restart; to keep "
            "both, set hot_start.statistics=keep");
    else if (k->full_levels)
        say(g, note, "mapped", true,
            "%zu frequent new values get no input; raise `max_levels`, or set "
            "hot_start.statistics=fit",
            k->full_levels);
    else if (k->inputs)
        say(g, note, "mapped", false,
            "each known level keeps its weights; new levels: %zu", k->new_levels);
}

/* Decides on a feature whose definition is the same, by its values. If their scale has moved, it
 * restarts when a changed source explains that, or when its kept statistics are outdated and the
 * user has not declared it to be the same feature. Otherwise its weights are carried over. */
static enum status compare_values(struct comparing *g, const struct fit_pair *p,
                                  struct hot_feature *f)
{
    struct fit_carried carried;
    bool keep = keeps_statistics(g, p), moved = fit_has_moved(p);
    const char *cause = schema_other_source(g->c->now, p->feature, g->c->then, f->old);
    if (!cause) cause = g->other_reading;
    if (moved && cause) {
        f->other_ids = f->other_input = true;
        say(g, &f->note, "restarted", true,
            "`%s` changed, and its values have another scale", cause);
        return ST_OK;
    }
    const char *name = g->c->now->features[p->feature].name;
    if (keep && fit_is_outdated(p) && !declared_name(g, "feature/", name)) {
        f->other_ids = f->other_input = true;
        say(g, &f->note, "restarted", true,
            "its values have another scale than in the checkpoint; to keep its "
            "statistics and weights, %s",
            rename_hint(g, &f->note));
        return ST_OK;
    }
    const bool has_other_unit = moved && !fit_keeps_range(p);
    TRY(fit_carry(p, keep, &carried, g->err));
    f->inputs = carried.inputs;
    g->c->informative |= carried.informative;
    f->other_ids = f->other_input = carried.other_buckets;
    say_carried(g, &f->note, &carried);
    if (has_other_unit && keep && !carried.unfounded)
        say(g, &f->note, "kept", true,
            "its values have another scale than in the checkpoint; if their unit has "
            "changed, add %s%s to hot_start.exclude",
            g->c->now->features[p->feature].kind == FEATURE_ID ? "its table and " : "",
            f->note.name);
    return ST_OK;
}

static enum status compare_feature(struct comparing *g, size_t i)
{
    const struct hot_changes *c = g->c;
    const struct schema_feature *now = &c->now->features[i];
    struct hot_feature *f = &c->features[i];
    const char *declared = declared_name(g, "feature/", now->name);
    uint32_t old = text_set_find(&g->old_names, text_of(declared ? declared : now->name));
    f->old = old == SET_NONE ? SIZE_MAX : old;
    f->note.name = arena_printf(&g->c->arena, "feature/%s", now->name);
    if (!f->note.name) return no_memory(g->err);
    if (old == SET_NONE) return ST_OK;

    const struct schema_feature *then = &c->then->features[old];
    const struct fit_pair pair = {g->fit, g->old_fit, i, old};
    const char *source = declared ? NULL : schema_other_source(c->now, i, c->then, old);
    struct feature_cfg encoding = *then->cfg;
    align_mean(&encoding, c->now, i, g->ckpt);
    const char *key = other_encoding(now->cfg, &encoding);
    if (!key && now->kind == FEATURE_ID)
        key = hot_other_vectors(c->now->tables[now->table], c->then->tables[then->table]);
    f->other_ids = source || key;
    if (!f->other_ids && now->kind == FEATURE_ID)
        key = reads_other_table(g, &pair) ? "table" : other_pooling(g, &pair);
    f->other_input = source || key;
    if (key)
        say(g, &f->note, "restarted", true, "`%s` changed", key);
    else if (source)
        say_other_source(g, &f->note, source);
    /* The plan refuses another width, or resizes the weights. */
    bool resized = now->kind == FEATURE_DENSE && now->width != then->width;
    g->c->informative |= resized && !f->other_input;
    return f->other_input || resized ? ST_OK : compare_values(g, &pair, f);
}

/* ---- tasks ---- */

/* The task's step in model.funnel; 0 for the first step and for other tasks. */
static size_t step_of(const struct settings *s, size_t task)
{
    for (size_t i = 0; i < s->model.steps.n; i++)
        if (s->model.steps.v[i] == task) return i;
    return 0;
}

/* The option with which a tower of the task computes something else from the same weights. */
static const char *other_tower(struct comparing *g, size_t k, size_t old)
{
    const struct graph *then = g->old_blocks.graph;
    for (size_t i = g->graph->n_features; i < g->graph->n_blocks; i++) {
        const struct block *b = g->graph->blocks[i];
        if (b->task != k || !hot_graph_is_tower(&g->blocks, b)) continue;
        char name[HOT_NAME];
        const char *number =
            b->name + strlen(b->stem) + 1 + strlen(g->graph->tasks[k].name);
        snprintf(name, sizeof name, "%s/%s%s", b->stem, then->tasks[old].name, number);
        const struct block *was = hot_graph_find(&g->old_blocks, name);
        const struct mlp_cfg *x = graph_hidden_layers(b),
                             *y = was ? graph_hidden_layers(was) : NULL;
        if (!x || !y || !x->layers.n) continue;
        if (x->activation != y->activation) return "tower.activation";
        if (x->norm != y->norm) return "tower.norm";
    }
    return NULL;
}

/* The key, other than the label, that gives the task's output another meaning. */
static const char *other_output(struct comparing *g, size_t k, size_t old)
{
    const struct graph *now = g->graph, *then = g->old_blocks.graph;
    const struct task_cfg *a = &g->settings->tasks[k],
                          *b = &g->c->old_settings->tasks[old];
    if (a->loss != b->loss &&
        !(loss_outputs_label(a->loss) && loss_outputs_label(b->loss)))
        return "loss";
    const bool was_scaled = label_scale_is_set(fit_label_scale(g->old_fit, old));
    if (a->standardize != b->standardize &&
        (was_scaled || label_scale_is_set(fit_label_scale(g->fit, k))))
        return "standardize";
    if (was_scaled && graph_fixes_unit(now, k)) return "model.blocks";
    if (graph_is_conditional(now, k) == graph_is_conditional(then, old))
        return other_tower(g, k, old);
    if (graph_first(now, &block_joint) && graph_first(then, &block_joint))
        return "model.funnel";
    return g->settings->model.n_blocks ? "model.blocks" : "model.type";
}

/* A mean near 0 of labels with both signs says nothing about their scale. */
static bool has_moved(enum loss_kind loss, double from, double to)
{
    if (loss_outputs_label(loss) && (from <= 0 || to <= 0)) return false;
    double least = loss_outputs_label(loss) ? 1 : 0;
    return to > MOVED_LABELS * fmax(from, least) || from > MOVED_LABELS * fmax(to, least);
}

/* Compares the mean targets of a task that keeps its output. If a setting has changed which rows
 * are its examples, the output bias is shifted to the new mean. A mean that has moved for no such
 * reason is only warned of. */
static void compare_base(struct comparing *g, size_t k, size_t old, struct hot_task *t)
{
    const struct settings *then = g->c->old_settings;
    enum loss_kind loss = g->settings->tasks[k].loss;
    const char *key = schema_other_examples(g->c->now, k, g->c->then, old);
    if (!key && step_of(g->settings, k) != step_of(then, old)) key = "model.funnel";
    double from = fit_base(g->old_fit, old), to = fit_base(g->fit, k);
    if (!key && has_moved(loss, from, to))
        say(g, &t->note, "kept", true,
            "its mean target has moved from %.3g to %.3g; if the label's meaning or unit "
            "has changed, add %s to hot_start.exclude",
            from, to, t->note.name);
    if (!key || from == to) return;
    t->bias_shift = (target_logit(loss, to) - target_logit(loss, from)) /
                    label_scale_slope(fit_label_scale(g->fit, k));
    say(g, &t->note, "shifted", false,
        "`%s` changed; the output bias follows the mean target from %.3g to %.3g", key,
        from, to);
}

static bool is_listed(const struct comparing *g, const struct list_cfg *patterns,
                      const struct block *b)
{
    char name[HOT_NAME];
    snprintf(name, sizeof name, "%s/layer", b->name);
    for (size_t i = 0; i < patterns->n; i++)
        if (hot_fits(patterns->v[i], name, g->settings, NULL)) return true;
    return false;
}

/* In doubt it says yes, because loaded weights must never get another scale. */
static bool may_load_output(const struct comparing *g, size_t k)
{
    const struct hot_start_cfg *h = &g->settings->hot_start;
    const struct block_list *output = &g->graph->tasks[k].output;
    const bool loads_dense =
        h->include.n || (h->mode != HOT_COLD && h->mode != HOT_SPARSE);
    for (size_t i = 0; i < output->n; i++) {
        /* Other kinds may take their terms straight from tables. */
        const bool is_dense = output->v[i]->kind == &block_mlp;
        if ((loads_dense || !is_dense) && !is_listed(g, &h->exclude, output->v[i]))
            return true;
    }
    return false;
}

/* The scale of a label goes with the weights that were trained on it. */
static void carry_scale(struct comparing *g, size_t k, struct hot_task *t)
{
    const struct label_scale fitted = fit_label_scale(g->fit, k);
    if (fit_labels(g->fit, k) == FIT_LABELS_GIVEN && !may_load_output(g, k)) return;
    fit_carry_task(g->fit, k, g->old_fit, t->old);
    const double kept = label_scale_slope(fit_label_scale(g->fit, k));
    if (label_scale_is_set(fitted) &&
        fmax(fitted.spread / kept, kept / fitted.spread) > MOVED_SPREAD)
        say(g, &t->note, "kept", true,
            "its labels vary by %.3g, but its loaded output is made for about %.3g, and may "
            "learn little; to restart that output, add %s to hot_start.exclude for one run",
            fitted.spread, kept, t->note.name);
}

/* Whether an amount goes on with its loaded output, on labels of the same examples. */
static bool continues_amount(const struct comparing *g, size_t k, size_t old)
{
    return label_rules_apply_to(&g->settings->tasks[k]) &&
           fit_labels(g->fit, k) == FIT_LABELS_GIVEN && may_load_output(g, k) &&
           !schema_other_examples(g->c->now, k, g->c->then, old);
}

/* Whether the loaded output is both useless for the new labels and too far from them to be trained there.
 * A rare large amount never does that, because it moves the mean by less than the spread, and
 * leaves few effective labels. */
static bool is_out_of_reach(const struct comparing *g, size_t k, size_t old)
{
    const struct task_cfg *t = &g->settings->tasks[k];
    if (!loss_outputs_label(t->loss)) return false;
    const double from = fit_base(g->old_fit, old), to = fit_base(g->fit, k);
    const bool is_steady = label_rules_facts(g->fit, k)->n_effective >= STEADY_LABELS;
    const struct label_scale now = fit_label_scale(g->fit, k),
                             then = fit_label_scale(g->old_fit, old);
    if (!label_scale_is_set(now)) return false; /* it may be a single label */
    const double spread = label_scale_slope(now), kept = label_scale_slope(then);
    const double distance = fabs(to - from);
    const bool was_all_zero = from == 0 && !label_scale_is_set(then);
    const bool is_clear = distance > kept && (distance > spread || is_steady);
    if (!was_all_zero && !(has_moved(t->loss, from, to) && is_clear)) return false;
    return fmax(fmax(spread, distance) / kept, kept / spread) > MOVED_SPREAD;
}

/* Whether the labels are the old ones times a large factor. Behind a logarithm, any such factor is a mere shift.
 * Standardised labels must also have kept their shape, which a changed meaning would not. */
static bool has_other_unit(const struct comparing *g, size_t k, size_t old)
{
    const struct task_cfg *t = &g->settings->tasks[k];
    const struct label_facts *facts = label_rules_facts(g->fit, k);
    const double from = fit_base(g->old_fit, old), to = fit_base(g->fit, k);
    if (from <= 0 || to <= 0 || facts->n_effective < STEADY_LABELS) return false;
    if (loss_entries[t->loss]->link == LINK_EXPM1)
        return fabs(to - from) > fmath_log(MOVED_LABELS);
    if (!loss_grows_with_label(t->loss) || fmax(to / from, from / to) <= MOVED_LABELS)
        return false;
    if (!loss_outputs_label(t->loss)) return true;
    const struct label_scale then = fit_label_scale(g->old_fit, old);
    if (!label_scale_is_set(then)) return false;
    const double change = facts->measured.spread / (then.spread * to / from);
    return change < MOVED_SHAPE && change > 1.0 / MOVED_SHAPE;
}

/* The loaded output keeps its order of the rows, which a few steps of a restarted one would not reach. */
static void convert_unit(struct comparing *g, size_t k, struct hot_task *t)
{
    const enum loss_kind loss = g->settings->tasks[k].loss;
    const double from = fit_base(g->old_fit, t->old), to = fit_base(g->fit, k);
    t->other_labels = t->is_converted = true;
    if (loss_outputs_label(loss))
        fit_convert_task(g->fit, k, g->old_fit, t->old, to / from);
    else
        t->bias_shift = target_logit(loss, to) - target_logit(loss, from);
    say(g, &t->note, "shifted", true,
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

/* Decides on a task that the checkpoint has too, under its own name or a declared one. Its output
 * restarts if the loss or the label's definition has changed, which needs labels in the new data.
 * A declared name says that the label still means the same, unless its scale shows otherwise. */
static enum status compare_task(struct comparing *g, size_t k)
{
    struct hot_changes *c = g->c;
    const struct settings *then = c->old_settings;
    const struct task_cfg *now = &g->settings->tasks[k];
    struct hot_task *t = &c->tasks[k];
    const char *declared = declared_name(g, "task/", now->name);
    size_t old = 0;
    while (old < then->n_tasks &&
           strcmp(then->tasks[old].name, declared ? declared : now->name) != 0)
        old++;
    t->note.name = arena_printf(&c->arena, "task/%s", now->name);
    if (!t->note.name) return no_memory(g->err);
    t->old = old < then->n_tasks ? old : SIZE_MAX;
    if (t->old == SIZE_MAX) return ST_OK;

    const bool had_units = loss_grows_with_label(then->tasks[old].loss);
    const bool other_scale =
        had_units && has_moved(now->loss, fit_base(g->old_fit, old), fit_base(g->fit, k));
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
    t->other_units = had_units && (label || same_string(key, "loss") ||
                                   same_string(key, "standardize"));
    if (t->other_output && fit_labels(g->fit, k) != FIT_LABELS_GIVEN)
        return no_labels(g, k, key ? key : label);
    if (!t->other_output && label_rules_apply_to(now)) carry_scale(g, k, t);
    if (key)
        say(g, &t->note, "restarted", true, "`%s` changed", key);
    else if (out_of_reach)
        say(g, &t->note, "restarted", true,
            "its mean target has moved from %.3g to %.3g, which its loaded output cannot "
            "follow; to keep that output, %s",
            fit_base(g->old_fit, old), fit_base(g->fit, k), rename_hint(g, &t->note));
    else if (label && other_scale)
        say(g, &t->note, "restarted", true,
            "`%s` changed, and its values have another scale", label);
    else if (label)
        say_other_source(g, &t->note, label);
    else
        compare_base(g, k, old, t);
    return ST_OK;
}

/* The task's weight, relative to the heaviest other task. */
static double relative_weight(const struct settings *s, size_t task)
{
    double others = 0;
    for (size_t k = 0; k < s->n_tasks; k++)
        if (k != task) others = fmax(others, s->tasks[k].weight);
    return others > 0 ? s->tasks[task].weight / others : 1;
}

/* The loss is that of an error as large as the mean label. */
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
        bool has_smaller_labels =
            MOVED_LABELS * fabs(fit_base(g->fit, k)) < fabs(fit_base(g->old_fit, old));
        if (g->c->tasks[k].other_labels && has_smaller_labels) return false;
        if (now->n_tasks == 1 || then->n_tasks == 1) return true;
        const double slope = loss_largest_slope(&now->tasks[k]);
        if (isfinite(slope) &&
            MOVED_LABELS * slope <= loss_largest_slope(&then->tasks[old]))
            return false;
        return now->tasks[k].loss == then->tasks[old].loss &&
               MOVED_LABELS * relative_weight(now, k) > relative_weight(then, old);
    }
    return false;
}

/* ---- the whole ---- */

/* A checkpoint that does not record its columns is read with those of the new data. */
static enum status build_old_schema(struct comparing *g, struct ckpt *ckpt)
{
    struct hot_changes *c = g->c;
    const struct named_array *names = ckpt_find_state(ckpt, "columns");
    struct raw_columns columns = schema_columns(c->now);
    if (!names || names->type != DTYPE_U8)
        return schema_build(c->old_settings, &columns, true, &c->then, g->err);
    TRY(raw_columns_unpack(names->data, names->rows, &columns, g->err));
    enum status st = schema_build(c->old_settings, &columns, false, &c->then, g->err);
    raw_columns_close(&columns);
    return st;
}

static enum status build_old_model(struct comparing *g)
{
    struct hot_changes *c = g->c;
    struct model_tables *tables;
    TRY(model_tables_make(c->old_settings, c->then, &tables, g->err));
    const struct assembly a = {.settings = c->old_settings,
                               .schema = c->then,
                               .fit = g->old_fit,
                               .tables = tables};
    enum status st = assemble_model(&a, &c->old_model, g->err);
    model_tables_destroy(tables);
    return st;
}

static enum status read_old(struct comparing *g, struct ckpt *ckpt)
{
    struct hot_changes *c = g->c;
    TRY(settings_parse(ckpt_meta(ckpt)->config, ckpt_path(ckpt), NULL, 0,
                       &c->old_settings, g->err));
    TRY(build_old_schema(g, ckpt));
    TRY(fit_from_arrays(c->then, &(struct fit_source){find_state, ckpt}, &g->old_fit,
                        g->err));
    return build_old_model(g);
}

static bool index_features(const struct schema *s, struct text_set *names)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (text_set_add(names, text_of(s->features[i].name)) == SET_NONE) return false;
    return true;
}

static enum status compare_all(struct comparing *g)
{
    struct hot_changes *c = g->c;
    ARENA_ARRAY(&c->arena, c->features, c->now->n_features);
    ARENA_ARRAY(&c->arena, c->old_input_stays, c->then->n_features);
    ARENA_ARRAY(&c->arena, c->tasks, g->settings->n_tasks);
    if (c->arena.failed_bytes || !index_features(c->now, &c->names) ||
        !index_features(c->then, &g->old_names))
        return no_memory(g->err);
    TRY(assemble_graph(g->settings, c->now, &g->graph, g->err));
    TRY(hot_graph_make(&c->arena, g->graph, &g->blocks, g->err));
    TRY(hot_graph_make(&c->arena, model_graph(c->old_model), &g->old_blocks, g->err));
    g->other_reading = schema_other_reading(c->now, c->then);
    c->reading.name = "data";
    if (g->other_reading)
        say(g, &c->reading, "kept", true,
            "`%s` changed, so an id that is read differently starts without its embedding row; "
            "the plan shows the share of ids that have one",
            g->other_reading);
    for (size_t i = 0; i < c->now->n_features; i++) {
        const struct hot_feature *f = &c->features[i];
        TRY(compare_feature(g, i));
        if (f->old != SIZE_MAX && !f->other_input) c->old_input_stays[f->old] = true;
    }
    for (size_t k = 0; k < g->settings->n_tasks; k++) TRY(compare_task(g, k));
    for (size_t old = 0; old < c->old_settings->n_tasks; old++)
        if (was_dominant(g, old) && !stays_dominant(g, old))
            c->dominant_task = c->old_settings->tasks[old].name;
    TRY(hot_gradients_make(c, g->graph, g->fit, g->old_fit, g->err));
    return fit_relist(g->fit, g->err);
}

/* A trained retrieval model may have no tensors either, but it records its data's columns. */
bool hot_is_imported(struct ckpt *ckpt)
{
    return !ckpt_n_tensors(ckpt) && !ckpt_find_state(ckpt, "columns");
}

/* One name of an old entry as an entry of its own, after align_mean(). */
static struct feature_cfg aligned_entry(struct feature_cfg old, size_t name,
                                        const struct schema *now, struct ckpt *ckpt)
{
    old.names.v += name;
    old.names.n = 1;
    if (old.kind != FEATURE_DENSE || !now->settings->data.n_joins) return old;
    for (size_t i = 0; i < now->n_features; i++)
        if (!strcmp(now->features[i].name, old.names.v[0]))
            align_mean(&old, now, i, ckpt);
    return old;
}

static bool reads_directly(const struct block_cfg *b, const char *name)
{
    return settings_names_fit(&b->of, name) && !settings_names_fit(&b->except, name);
}

/* Whether an added feature gets to a written block that then restarts, or changes what it gives for the old features.
 * `carries` has room for each block, and says whose value has the feature as a field. */
static bool disturbs_block(const struct model_cfg *m, const char *feature, bool *carries)
{
    for (size_t i = 0; i < m->n_blocks; i++) {
        const struct block_cfg *b = &m->blocks[i];
        const struct block_kind *k = block_kind_find(b->kind.key);
        bool reads = b->of.n ? reads_directly(b, feature) : i && carries[i - 1];
        for (size_t j = 0; j < i; j++)
            reads |= carries[j] && reads_directly(b, m->blocks[j].name);
        const bool keeps_fields = k == &block_concat || k == &block_gate ||
                                  k == &block_senet || k == &block_cross ||
                                  k == &block_activation || k == &block_stop_gradient;
        const bool adds_weights =
            k == &block_mlp || k == &block_chosen || k == &block_mixture ||
            k == &block_pairs || k == &block_fm || k == &block_wide || k == &block_linear;
        if (reads && !keeps_fields && !adds_weights) return true;
        carries[i] = reads && keeps_fields;
    }
    return false;
}

/* One day's rows cannot make up for what a disturbed block has lost. */
static enum status keeps_blocks(const struct schema *now, const struct settings *then,
                                bool *out, struct error *err)
{
    const struct model_cfg *m = &now->settings->model;
    bool *carries = mem_array(m->n_blocks + 1, sizeof *carries);
    if (!carries) return mem_error(err, "blocks", m->n_blocks);
    *out = true;
    for (size_t i = 0; *out && m->n_blocks && i < now->n_features; i++) {
        const char *name = now->features[i].name;
        bool is_old = false;
        for (size_t j = 0; !is_old && j < then->n_features; j++)
            is_old = settings_names_fit(&then->features[j].names, name);
        *out = is_old || !disturbs_block(m, name, carries);
    }
    mem_free(carries);
    return ST_OK;
}

enum status hot_keeps_model(const struct schema *now, const struct settings *then,
                            struct ckpt *ckpt, bool may_add_features, bool *out,
                            struct error *err)
{
    size_t n = 0;
    for (size_t i = 0; i < then->n_features; i++) n += then->features[i].names.n;
    struct settings view = *then;
    view.n_features = 0;
    if (!(view.features = mem_array(n + 1, sizeof *view.features))) return no_memory(err);
    for (size_t i = 0; i < then->n_features; i++)
        for (size_t k = 0; k < then->features[i].names.n; k++)
            view.features[view.n_features++] =
                aligned_entry(then->features[i], k, now, ckpt);
    enum status st =
        settings_keep_model(&view, now->settings, may_add_features, out, err);
    mem_free(view.features);
    if (st == ST_OK && *out && may_add_features) st = keeps_blocks(now, then, out, err);
    return st;
}

enum status hot_changes_make(const struct schema *now, struct fit *fit, struct ckpt *ckpt,
                             struct hot_changes **out, struct error *err)
{
    const struct hot_start_cfg *h = &now->settings->hot_start;
    *out = NULL;
    TRY(ckpt_read_state(ckpt, err));
    bool cold =
        h->mode == HOT_COLD && !h->include.n && h->statistics == HOT_STATISTICS_FIT;
    if (cold || hot_is_imported(ckpt)) return ST_OK;
    struct comparing g = {
        .settings = now->settings, .ckpt = ckpt, .fit = fit, .err = err};
    if (!(g.c = mem_zeroed(1, sizeof *g.c))) return no_memory(err);
    g.c->now = now;
    enum status st = read_old(&g, ckpt);
    if (st != ST_OK && st != ST_NOMEM)
        st = error_wrap(err, ST_MISMATCH, "hot_start.from");
    if (st == ST_OK) st = compare_all(&g);
    text_set_close(&g.old_names);
    hot_graph_close(&g.blocks);
    hot_graph_close(&g.old_blocks);
    graph_destroy(g.graph);
    fit_destroy(g.old_fit);
    if (st == ST_OK)
        *out = g.c;
    else
        hot_changes_destroy(g.c);
    return st;
}

void hot_changes_destroy(struct hot_changes *c)
{
    if (!c) return;
    hot_gradients_close(c->gradients);
    model_destroy(c->old_model);
    schema_destroy(c->then);
    settings_destroy(c->old_settings);
    text_set_close(&c->names);
    arena_close(&c->arena);
    mem_free(c);
}

const struct hot_feature *hot_changes_feature(const struct hot_changes *c,
                                              struct text name)
{
    uint32_t i = text_set_find(&c->names, name);
    return i == SET_NONE ? NULL : &c->features[i];
}

const struct named_array *hot_past_task(void *past, const char *name)
{
    static const char prefix[] = "fit/task/";
    const struct hot_past *p = past;
    const char *task = name + strlen(prefix);
    const char *declared = NULL;
    struct settings *old;
    struct error
        unused; /* hot_changes_make() reports a configuration that cannot be read */
    if (p->settings->hot_start.rename.n &&
        settings_parse(ckpt_meta(p->ckpt)->config, ckpt_path(p->ckpt), NULL, 0, &old,
                       &unused) == ST_OK) {
        declared =
            rename_old_name(&p->settings->hot_start, &old->hot_start, "task/", task);
        settings_destroy(old);
    }
    char then[HOT_NAME];
    snprintf(then, sizeof then, "%s%s", prefix, declared ? declared : task);
    return ckpt_find_state(p->ckpt, then);
}
