#include "worker/hot/plan/hot_gradients.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "common/config/lists.h"
#include "common/kinds/loss.h"
#include "data/feature/schema_compare.h"
#include "data/feature/task_boost.h"
#include "worker/hot/plan/hot_names.h"

enum { LARGE_INPUT = 100 }; /* an input of this size dominates the layers that read it */
static const double SMALLEST_MEAN = 1e-4;

/* Flags for the operations in a task's blocks that divide by the length of a vector. Behind one of these, a gradient
 * can have any size. */
enum normaliser { BY_COSINE = 1, BY_NORM_BLOCK = 2, BY_LAYER_NORM = 4 };

struct task_gradient {
    double size;           /* of the task's gradient; 1 for a balanced binary label of weight 1 */
    bool may_be_larger;    /* `size` is only a lower estimate, and the true size may be any multiple */
    double gain;           /* the product of the constant factors of the task's blocks */
    unsigned normalisers;  /* the normalising operations in the task's blocks (enum normaliser) */
    struct text_set parts; /* the tables and blocks that the task trains */
    /* The size of the task's gradient in the new run, divided by its size in the checkpoint's run. This struct
     * describes the tasks of both runs. In one that describes the checkpoint's, the factor is used only if the new
     * run no longer has the task. */
    struct hot_factor factor;
};

struct run_gradients {
    const struct settings *settings;
    struct task_gradient *tasks;
    size_t n_tasks;
    struct text_set parts; /* the tables and blocks that some task trains */
};

struct hot_gradients {
    const struct hot_changes *changes;
    struct run_gradients now, then;
    struct hot_factor of_all, share;
};

/* ---- factors ---- */

static struct hot_factor exactly(double x, const char *cause)
{
    return (struct hot_factor){x, x, cause};
}

static struct hot_factor unknown(const char *cause)
{
    return (struct hot_factor){0, INFINITY, cause};
}

struct hot_factor hot_factor_up_to(double x, const char *cause)
{
    return (struct hot_factor){fmin(1, x), fmax(1, x), cause};
}

/* Returns the cause of the larger of two changes of a gradient's size. A fall to 0 counts most, because it resets
 * every optimiser. */
static const char *main_cause(struct hot_factor a, struct hot_factor b)
{
    if (a.low == 0 || b.low == 0) return a.low == 0 ? a.cause : b.cause;
    return fmax(a.high, 1 / a.low) >= fmax(b.high, 1 / b.low) ? a.cause : b.cause;
}

struct hot_factor hot_factor_times(struct hot_factor a, struct hot_factor b)
{
    assert(a.low <= a.high && b.low <= b.high);
    double low = a.low == 0 || b.low == 0 ? 0 : a.low * b.low;
    double high = a.high == 0 || b.high == 0 ? 0 : a.high * b.high;
    return (struct hot_factor){low, high, main_cause(a, b)};
}

static void multiply(struct hot_factor *f, struct hot_factor by)
{
    *f = hot_factor_times(*f, by);
}

/* ---- the tasks of one run ---- */

static const void *option_of(const struct block *b, const char *key)
{
    const struct option *o = option_find(b->kind->options, key);
    assert(o);
    return (const char *)b->options + o->offset;
}

static void add_gain(struct task_gradient *t, const struct block *b)
{
    const struct mlp_cfg *mlp = graph_hidden_layers(b);
    if (mlp && mlp->layers.n && mlp->norm == NORM_LAYER) t->normalisers |= BY_LAYER_NORM;
    if (b->kind == &block_norm) t->normalisers |= BY_NORM_BLOCK;
    if (b->kind == &block_match) {
        t->gain /= *(const double *)option_of(b, "temperature");
        t->normalisers |= BY_COSINE;
    } else if (b->kind == &block_scale) {
        t->gain *= *(const double *)option_of(b, "factor");
        if (*(const bool *)option_of(b, "normalize")) t->normalisers |= BY_COSINE;
    }
}

/* Notes that a task trains a table or block. This and the functions below return false when memory is short. */
static bool add_part(struct run_gradients *run, size_t task, const char *kind, const char *name)
{
    char text[HOT_NAME];
    snprintf(text, sizeof text, "%s%s", kind, name);
    return text_set_add(&run->tasks[task].parts, raw_text_of(text)) != SET_NONE &&
           text_set_add(&run->parts, raw_text_of(text)) != SET_NONE;
}

static void mark(bool *reached, struct block_list blocks)
{
    for (size_t i = 0; i < blocks.n; i++) reached[blocks.v[i]->index] = true;
}

static bool follow_gradient(struct run_gradients *run, const struct graph *g, size_t task)
{
    bool *reached = mem_zeroed(g->n_blocks, sizeof *reached);
    if (!reached) return false;
    mark(reached, g->tasks[task].output);
    bool ok = add_part(run, task, "task/", g->tasks[task].name);
    for (size_t i = g->n_blocks; ok && i-- > g->n_features;) {
        const struct block *b = g->blocks[i];
        if (!reached[i] || b->kind == &block_stop_gradient) continue;
        mark(reached, b->reads);
        add_gain(&run->tasks[task], b);
        ok = add_part(run, task, "", b->name);
    }
    for (size_t i = 0; ok && i < g->n_features; i++)
        if (reached[i] && g->features[i].table) ok = add_part(run, task, "table/", g->features[i].table);
    mem_free(reached);
    return ok;
}

static bool is_scaled(const struct fit *fit, size_t task)
{
    return label_scale_is_set(fit_label_scale(fit, task));
}

static bool has_raw_units(const struct task_cfg *cfg, const struct fit *fit, size_t task)
{
    return loss_grows_with_label(cfg->loss) && !is_scaled(fit, task);
}

/* Returns the task's effective loss weight. A weight that only compensates for the scale of the task's labels counts
 * as 1. */
static double weight_of(const struct task_cfg *cfg, const struct fit *fit, size_t task)
{
    return fit_task_weight(fit, task) * task_boost(fit, task) *
           (is_scaled(fit, task) ? fit_loss_unit(fit, task) / FIT_EVEN_LOSS : loss_unit(cfg, fit_base(fit, task)));
}

/* Estimates the typical size of the derivative of a task's loss by its logit. For labels with a unit, such as
 * seconds, only the mean is known, so the estimate is a cautious lower one. */
static double size_of_loss(const struct task_cfg *cfg, const struct fit *fit, size_t task)
{
    double mean = fmax(fabs(fit_base(fit, task)), SMALLEST_MEAN), size = 1;
    if (loss_is_binary(cfg->loss)) size = 2 * sqrt(mean * fmax(1 - mean, SMALLEST_MEAN));
    if (has_raw_units(cfg, fit, task)) size = fmin(mean, 1);
    /* The loss is a mean over the labelled rows. So the fewer rows have a label, the more each one counts, and the
     * larger the gradient is. */
    double labelled = cfg->row_weight.text ? 1 : fmin(fit_presence(fit, task), 1);
    return labelled > 0 ? size / sqrt(labelled) : size;
}

static bool describe_run(struct arena *a, const struct graph *graph, const struct fit *fit, struct run_gradients *run)
{
    assert(graph->n_outputs == run->settings->n_tasks);
    ARENA_ARRAY(a, run->tasks, graph->n_outputs);
    if (!run->tasks) return false;
    run->n_tasks = graph->n_outputs;
    for (size_t k = 0; k < graph->n_outputs; k++) {
        const struct task_cfg *cfg = &run->settings->tasks[k];
        struct task_gradient *t = &run->tasks[k];
        t->gain = fmax(1, graph->funnel_constraint);
        if (!follow_gradient(run, graph, k)) return false;
        t->size = weight_of(cfg, fit, k) * t->gain * lists_gain(cfg) * size_of_loss(cfg, fit, k);
        t->may_be_larger = has_raw_units(cfg, fit, k) || loss_is_retrieval(cfg->loss) || cfg->loss_expression.text ||
                           cfg->row_weight.text;
    }
    return true;
}

/* ---- one task in both runs ---- */

struct estimating {
    struct hot_gradients *g;
    struct arena *arena;
    const struct fit *fit, *old_fit;
};

static bool same_text(const char *a, const char *b)
{
    return a && b ? !strcmp(a, b) : a == b;
}

static const char *changed(const struct estimating *e, size_t task, const char *what)
{
    return arena_printf(e->arena, "%s of task %s changed", what, e->g->now.settings->tasks[task].name);
}

/* Returns bounds on how a gradient changes when a term of unknown size is removed from it (`goes`), is added to it
 * (`comes`), or both. Removing may shrink it to 0, and adding may raise it without limit. */
static struct hot_factor replaced(bool goes, bool comes, const char *cause)
{
    return (struct hot_factor){goes ? 0 : 1, comes ? (double)INFINITY : 1, cause};
}

static struct hot_factor factor_of_labels(const struct estimating *e, size_t k)
{
    const struct hot_changes *c = e->g->changes;
    const struct hot_task *t = &c->tasks[k];
    const struct task_cfg *a = &c->now->settings->tasks[k];
    const struct task_cfg *b = &c->old_settings->tasks[t->old];
    bool other_labels = t->other_labels || a->loss != b->loss || is_scaled(e->fit, k) != is_scaled(e->old_fit, t->old);
    const char *cause = changed(e, k, a->loss != b->loss ? "`loss`" : "the labels");
    if (other_labels && (loss_grows_with_label(a->loss) || loss_grows_with_label(b->loss)))
        return replaced(loss_grows_with_label(b->loss), true, cause);
    if (!other_labels && !schema_other_examples(c->now, k, c->then, t->old)) return HOT_SAME_SIZE;
    return exactly(size_of_loss(a, e->fit, k) / size_of_loss(b, e->old_fit, t->old), cause);
}

static struct hot_factor factor_of_task(const struct estimating *e, size_t k)
{
    const struct hot_gradients *g = e->g;
    const size_t old = g->changes->tasks[k].old;
    const struct task_cfg *a = &g->now.settings->tasks[k];
    if (old == SIZE_MAX || g->then.tasks[old].size == 0)
        return replaced(false, true, arena_printf(e->arena, "task %s is added", a->name));
    const struct task_cfg *b = &g->then.settings->tasks[old];
    const struct task_gradient *now = &g->now.tasks[k], *then = &g->then.tasks[old];
    const char *what = a->weight != b->weight ? "`weight`" : "the automatic weight";
    struct hot_factor f = exactly(weight_of(a, e->fit, k) / weight_of(b, e->old_fit, old), changed(e, k, what));
    multiply(&f, factor_of_labels(e, k));
    const struct loss_entry *loss = loss_entries[a->loss];
    const char *key = loss->key ? arena_printf(e->arena, "`%s`", loss->key) : NULL;
    if (a->loss == b->loss && loss->largest_slope && !is_scaled(e->fit, k))
        multiply(&f,
                 hot_factor_up_to(loss_largest_slope(a) / loss_largest_slope(b), changed(e, k, key ? key : "`loss`")));
    multiply(&f, hot_factor_up_to(lists_gain(a) / lists_gain(b), changed(e, k, "`list_weight`")));
    if (!same_text(a->loss_expression.text, b->loss_expression.text))
        multiply(&f, unknown(changed(e, k, "`loss_expression`")));
    if (!same_text(a->row_weight.text, b->row_weight.text))
        multiply(&f, replaced(b->row_weight.text, a->row_weight.text, changed(e, k, "`row_weight`")));
    multiply(&f, hot_factor_up_to(now->gain / then->gain, changed(e, k, "a temperature or scale")));
    multiply(&f, replaced(then->normalisers & ~now->normalisers, now->normalisers & ~then->normalisers,
                          changed(e, k, "the normalisation")));
    return f;
}

/* ---- what concerns all tasks ---- */

static bool rescales_losses(enum balance_kind kind)
{
    return kind == BALANCE_UNCERTAINTY || kind == BALANCE_MGDA;
}

static void compare_balance(struct hot_gradients *g)
{
    enum balance_kind a = g->now.settings->model.balance.kind;
    enum balance_kind b = g->then.settings->model.balance.kind;
    if (a != b && (rescales_losses(a) || rescales_losses(b))) multiply(&g->of_all, unknown("`model.balance` changed"));
}

static bool has_large_inputs(const struct fit *fit, const struct schema_feature *f)
{
    double low, high;
    for (size_t j = 0; f->kind == FEATURE_DENSE && j < f->width; j++)
        if (fit_input_range(fit, f->place + j, &low, &high) && fmax(-low, high) > LARGE_INPUT) return true;
    return false;
}

static void compare_inputs(const struct estimating *e)
{
    const struct hot_changes *c = e->g->changes;
    for (size_t j = 0; j < c->then->n_features; j++) {
        const struct schema_feature *f = &c->then->features[j];
        if (c->old_input_stays[j] || !has_large_inputs(e->old_fit, f)) continue;
        const char *cause = arena_printf(e->arena, "feature %s had large values", f->name);
        multiply(&e->g->of_all, hot_factor_up_to(0, cause));
    }
}

/* Finds by what factor each row of the log counts more or less in a batch's gradient than in the checkpoint's run.
 * Both the batch size and the sampling of negatives matter: with sampling, a batch stands for more of the log's
 * rows, but the kept negatives are weighted up, which makes the gradient noisier. */
static void compare_batches(const struct estimating *e)
{
    struct hot_gradients *g = e->g;
    const struct settings *now = g->now.settings, *then = g->then.settings;
    g->share =
        exactly((double)then->train.base_batch_size / (double)now->train.base_batch_size, "`train.batch_size` changed");
    const double kept = now->data.negatives.keep * now->data.negatives.sampled;
    const double old_kept = then->data.negatives.keep * then->data.negatives.sampled;
    if (kept == old_kept) return;
    double positive = 0;
    for (size_t k = 0; k < now->n_tasks; k++)
        if (loss_is_binary(now->tasks[k].loss)) positive = fmax(positive, fit_base(e->fit, k));
    const double rows = (positive + (1 - positive) * kept) / (positive + (1 - positive) * old_kept);
    const char *cause = "`data.negatives` changed";
    multiply(&g->share, exactly(rows, cause));
    multiply(&g->of_all, exactly(sqrt(rows * old_kept / kept), cause));
}

enum status hot_gradients_make(struct hot_changes *c, const struct graph *graph, const struct fit *fit,
                               const struct fit *old_fit, struct error *err)
{
    static const char what[] = "plan of the hot start";
    struct hot_gradients *g = c->gradients = arena_take(&c->arena, 1, sizeof *g);
    if (!g) return mem_error(err, what, sizeof *g);
    *g = (struct hot_gradients){
        .changes = c, .now.settings = c->now->settings, .then.settings = c->old_settings, .of_all = HOT_SAME_SIZE};
    if (!describe_run(&c->arena, graph, fit, &g->now) ||
        !describe_run(&c->arena, model_graph(c->old_model), old_fit, &g->then))
        return mem_error(err, what, 0);
    const struct estimating e = {g, &c->arena, fit, old_fit};
    for (size_t k = 0; k < g->now.settings->n_tasks; k++) g->now.tasks[k].factor = factor_of_task(&e, k);
    for (size_t j = 0; j < c->old_settings->n_tasks; j++)
        g->then.tasks[j].factor =
            exactly(0, arena_printf(&c->arena, "the gradients of task %s are gone", c->old_settings->tasks[j].name));
    compare_balance(g);
    compare_inputs(&e);
    compare_batches(&e);
    return arena_status(&c->arena, what, err);
}

static void close_run(struct run_gradients *run)
{
    for (size_t k = 0; k < run->n_tasks; k++) text_set_close(&run->tasks[k].parts);
    text_set_close(&run->parts);
}

void hot_gradients_close(struct hot_gradients *g)
{
    if (!g) return;
    close_run(&g->now);
    close_run(&g->then);
}

/* ---- the sum over the tasks ---- */

/* Totals over the tasks that train one table or block, from which the change of its whole gradient is estimated. The
 * tasks' gradients are assumed to be independent, so their squared sizes add up. */
struct task_sum {
    double then, low, high; /* sums of squared gradient sizes: in the checkpoint's run; the new run's bounds */
    /* The lowest and the highest ratio of a task's new gradient size to its old one. Only tasks count whose
     * gradients may be so large that they decide the size of the sum over all tasks. */
    double dominant_low, dominant_high;
    double least; /* the lowest factor by which any old task's gradient has changed */
    struct hot_factor most_changed;
};

static bool trains(const struct run_gradients *run, size_t task, const char *part)
{
    const struct text name = raw_text_of(part);
    return text_set_find(&run->parts, name) == SET_NONE || text_set_find(&run->tasks[task].parts, name) != SET_NONE;
}

static void note_cause(struct task_sum *sum, struct hot_factor f)
{
    if (main_cause(sum->most_changed, f) == f.cause) sum->most_changed = f;
}

static void add_old_task(const struct hot_gradients *g, const struct hot_gradient_of *part, size_t old,
                         struct task_sum *sum)
{
    const struct task_gradient *t = &g->then.tasks[old];
    struct hot_factor f = t->factor;
    for (size_t k = 0; k < g->now.n_tasks; k++)
        if (g->changes->tasks[k].old == old && trains(&g->now, k, part->name)) f = g->now.tasks[k].factor;
    if (part->has_task_columns && f.high == 0)
        return; /* each task has its own column here, and this task's is no longer trained */
    const double square = t->size * t->size;
    sum->then += square;
    sum->low += square * f.low * f.low;
    sum->high += square * f.high * f.high;
    sum->least = fmin(sum->least, f.low);
    note_cause(sum, f);
    if (!t->may_be_larger && !part->has_task_columns) return;
    sum->dominant_low = fmin(sum->dominant_low, f.low);
    sum->dominant_high = fmax(sum->dominant_high, f.high);
}

static void add_new_task(const struct task_gradient *t, struct task_sum *sum)
{
    if (t->size == 0) return;
    sum->low += t->size * t->size;
    sum->high += t->may_be_larger ? (double)INFINITY : t->size * t->size;
    note_cause(sum, t->factor);
}

static bool has_trained(const struct hot_gradients *g, size_t old, const char *part)
{
    return old != SIZE_MAX && g->then.tasks[old].size > 0 && trains(&g->then, old, part);
}

struct hot_factor hot_gradients_factor(const struct hot_gradients *g, const struct hot_gradient_of *part)
{
    struct task_sum sum = {
        .dominant_low = INFINITY, .least = INFINITY, .most_changed = {1, 1, "other tasks train the same weights"}};
    for (size_t old = 0; old < g->then.n_tasks; old++)
        if (has_trained(g, old, part->old_name)) add_old_task(g, part, old, &sum);
    if (sum.then == 0) return g->of_all;
    for (size_t k = 0; k < g->now.n_tasks && !part->has_task_columns; k++)
        if (trains(&g->now, k, part->name) && !has_trained(g, g->changes->tasks[k].old, part->old_name))
            add_new_task(&g->now.tasks[k], &sum);
    struct hot_factor f = {fmin(sqrt(sum.low / sum.then), sum.dominant_low),
                           fmax(sqrt(sum.high / sum.then), sum.dominant_high), sum.most_changed.cause};
    /* For an optimiser that sums squared gradients, such as AdaGrad, the lower bound is used to rescale that sum. It
     * is not raised above 1 just because a task is new or has a higher weight. A larger sum would mean smaller
     * updates, and so keep that very task from learning. */
    if (part->is_summed) f.low = fmin(f.low, fmax(1, sum.least));
    return hot_factor_times(f, g->of_all);
}

const char *hot_gradients_relabelled(const struct hot_gradients *g, const char *part)
{
    for (size_t k = 0; k < g->now.n_tasks; k++)
        if (g->changes->tasks[k].other_labels && trains(&g->now, k, part)) return g->now.settings->tasks[k].name;
    return NULL;
}

struct hot_factor hot_gradients_share(const struct hot_gradients *g)
{
    return g->share;
}
