/* Decides whether each loaded table and tensor keeps its optimiser state, has it converted,
 * or starts with a fresh one. */
#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/config/check/check_hot_start.h"
#include "common/kinds/optimizer.h"
#include "model/assemble/tables.h"
#include "worker/hot/plan/hot_gradients.h"
#include "worker/hot/plan/hot_plan_impl.h"
#include "worker/state/train_state.h"

enum {
    NOTABLE = 2, /* the smallest change of the gradients' size for which the optimiser's state is rescaled */
    VAGUE = 10   /* a change of the gradients' size is unknown if its upper bound is so many times its lower */
};

static const char *table_of(const char *name)
{
    return name + strlen("table/");
}

static struct optimizer_cfg optimizer_of(const struct settings *s, const char *name, bool is_table)
{
    if (is_table) return model_tables_cfg(s, table_of(name)).optimizer;
    /* The wide part has an optimiser of its own. Its tensors are recognised by their whole form,
     * wide/TASK/w/FEATURE, because a user's own block may be called "wide" too. */
    const struct hot_part task = hot_task(name);
    bool is_wide = !strncmp(name + hot_member(name).n, "wide/", strlen("wide/")) && hot_task_of(s, name) != SIZE_MAX &&
                   !strncmp(task.at + task.n, "/w/", 3);
    return is_wide ? s->model.wide_optimizer : s->train.optimizer;
}

/* Adds a line to the hot start's report on what becomes of an optimiser's state (`action`), and why. To keep the
 * report short, each action is listed once for all embedding tables and once for all dense tensors, with the first
 * reason given. A reset state gives a warning, unless it is expected: when a task is added, or for a dense network
 * that the user has not asked to load. */
static void note(struct planning *pl, const struct hot_target *t, const char *action, const char *reason)
{
    const char *name = t->is_table ? "optimiser/sparse" : "optimiser/dense";
    const bool is_expected = hot_adds_task(pl->p) || (!t->is_table && hot_mode_is_open(pl->p->settings));
    hot_note_once(pl, (struct hot_note){name, action, reason, !t->keep_state && !is_expected});
}

static void reset(struct planning *pl, struct hot_target *t, const char *reason)
{
    assert(reason);
    t->keep_state = t->converts_state = false;
    note(pl, t, "reset", reason);
}

/* ---- the size of gradients ---- */

/* Returns the name by which hot_gradients.h estimates the gradients of a table or tensor: "table/NAME", its block's
 * name, "task/NAME", or "". */
static const char *part_of(struct planning *pl, const struct hot_side *side, const char *name)
{
    const size_t at = hot_side_find(side, name);
    assert(at < side->n);
    if (at < side->n_tables && !hot_is_own(name)) return hot_text(pl, "table/%s", model_tables_source(table_of(name)));
    const struct model_tensor *m = side->tensors[at];
    const struct block *b = m ? hot_graph_find(&side->graph, m->block) : NULL;
    if (b && !(b->kind->flags & BLOCK_ALL_TASKS)) return b->name;
    const size_t task = hot_task_of(side->settings, name);
    return task == SIZE_MAX ? "" : hot_text(pl, "task/%s", side->settings->tasks[task].name);
}

/* `f` bounds the ratio of an embedding table's new gradient size to its old one. This lowers the lower bound to 0 if
 * the old model fed the table from a summed or weighted list, and that feature has been changed or removed. Such a
 * list gave larger gradients than a mean does, by an unknown factor. */
static struct hot_factor with_lists(struct planning *pl, const struct hot_target *t, struct hot_factor f)
{
    const struct schema *then = pl->changes->then;
    const char *table = model_tables_source(table_of(t->source));
    for (size_t j = 0; j < then->n_features; j++) {
        const struct schema_feature *list = &then->features[j];
        if (pl->changes->old_input_stays[j] || list->kind != FEATURE_ID) continue;
        bool is_large = list->weighted || (list->multi && list->pool != POOL_MEAN);
        if (!is_large || strcmp(then->table_names[list->table], table) != 0) continue;
        const char *cause = hot_text(pl, "the list %s is no longer pooled as before", list->name);
        return hot_factor_times(f, hot_factor_up_to(0, cause));
    }
    return f;
}

/* Adjusts `f`, the bounds on how much the size of a tensor's gradients changes, for train.clip_norm. A clipped
 * gradient has the size of the limit, so the bounds must include the ratio of the new limit to the old. */
static struct hot_factor with_clipping(const struct planning *pl, struct hot_factor f)
{
    const double now = pl->now.settings->train.clip_norm;
    const double then = pl->then.settings->train.clip_norm;
    if (now == 0 && then == 0) return f;
    double limits = now == 0 ? (double)INFINITY : 0;
    if (now > 0 && then > 0) limits = now / then;
    return (struct hot_factor){fmin(f.low, limits), fmax(f.high, limits),
                               now == then ? f.cause : "`train.clip_norm` changed"};
}

/* Returns the factor by which to rescale the optimiser's state of an embedding table that is trained by a task with
 * changed labels. The embeddings must move to fit the new labels, and the squared gradients summed under the old
 * ones would keep their steps small. */
static struct hot_factor for_new_labels(struct planning *pl, const char *table)
{
    const struct hot_gradients *g = pl->changes->gradients;
    if (pl->now.settings->hot_start.mode == HOT_SPARSE) return HOT_SAME_SIZE;
    const char *task = hot_gradients_relabelled(g, table);
    if (!task) return HOT_SAME_SIZE;
    return hot_factor_up_to(0, hot_text(pl, "the labels of task %s changed", task));
}

static struct hot_factor factor_of(struct planning *pl, const struct hot_target *t)
{
    /* After a pretraining, the optimiser's state is not rescaled. The setting pretrain.weight exists to choose how
     * large that state is when the main training begins, and rescaling would undo it. */
    if (!pl->changes || hot_is_pretrained(pl->p)) return HOT_SAME_SIZE;
    const struct hot_gradient_of part = {.name = part_of(pl, &pl->now, t->name),
                                         .old_name = part_of(pl, &pl->then, t->source),
                                         .has_task_columns = t->is_table && hot_is_by_task(&pl->now, t->name),
                                         .is_summed = !optimizer_entry(&t->optimizer)->has_means};
    struct hot_factor share = hot_gradients_share(pl->changes->gradients);
    /* `share` is the factor by which one row's part in a batch's mean gradient has changed, as with another batch
     * size. For an optimiser that averages squared gradients, as Adam does, only its square root applies. That
     * average tracks the noise of a batch's gradient, which falls with the square root of the batch size. */
    if (!part.is_summed) share.low = share.high = sqrt(share.low);
    struct hot_factor f = hot_factor_times(hot_gradients_factor(pl->changes->gradients, &part), share);
    if (t->is_table && part.is_summed && !part.has_task_columns) f = hot_factor_times(for_new_labels(pl, part.name), f);
    /* A row-wise optimiser stores one number for each embedding row: the mean of its columns' squared gradients. If
     * the hot start changes the table's `dim`, a gradient of the same length is spread over another number of
     * columns, so that mean is rescaled by the old `dim` over the new. */
    if (optimizer_entry(&t->optimizer)->rowwise_of && t->resized && t->members == t->source_members) {
        const double x = sqrt((double)t->source_cols / (double)t->cols);
        f = hot_factor_times(f, (struct hot_factor){x, x, "`dim` changed"});
    }
    return t->is_table ? with_lists(pl, t, f) : with_clipping(pl, f);
}

/* Chooses, within the bounds f on how the gradients' size has changed, the factor by which to rescale the
 * optimiser's state; 0 if none is safe. A sum of squared gradients that is too small catches up in one step, so it
 * gets the lower bound. Adam's moving averages recover slowly from an error in either direction, so they get the
 * geometric mean. */
static double choose_factor(bool has_means, struct hot_factor f)
{
    const bool is_vague = f.high >= VAGUE * f.low;
    if (is_vague && (has_means || VAGUE * f.low <= 1)) return 0;
    const double x = has_means ? sqrt(f.low * f.high) : f.low;
    return x >= NOTABLE || NOTABLE * x <= 1 ? x : 1;
}

/* ---- one target ---- */

/* Whether the checkpoint's table has this optimiser's arrays of state. An imported table may have other arrays than
 * its checkpoint's configuration says. */
static bool has_slots(const struct planning *pl, const struct hot_target *t, enum optimizer_kind kind)
{
    if (!t->is_table) return true;
    const struct ckpt_table *saved = ckpt_table(pl->ckpt, t->place);
    const struct optim_layout layout = optim_layout(kind, saved->dim);
    bool same = layout.n_slots == saved->n_slots;
    for (size_t i = 0; same && i < layout.n_slots; i++)
        same = !strcmp(layout.name[i], saved->slot_name[i]) && layout.width[i] == saved->slot_width[i];
    return same;
}

/* Whether the optimiser's state is just a sum of squared gradients, as AdaGrad's is. It may have one more array that
 * can be recomputed from the weights and that sum, as FTRL has. */
static bool sums_squares(const struct optimizer_cfg *cfg)
{
    const struct optimizer_entry *e = optimizer_entry(cfg);
    const size_t n_slots = optim_layout(cfg->kind, 1).n_slots;
    return n_slots == (e->anchor ? 2 : 1) && e->slots[n_slots - 1].has_squares && !e->has_means;
}

/* Returns why the optimiser's state must be converted even if the gradients have kept their size, or NULL. */
static const char *other_meaning(struct planning *pl, const struct hot_target *t, const struct optimizer_cfg *then)
{
    if (then->kind != t->optimizer.kind)
        return hot_text(pl, "%s takes over the sums of squared gradients from %s", optimizer_names[t->optimizer.kind],
                        optimizer_names[then->kind]);
    const char *key = optim_other_meaning(&t->optimizer, then);
    if (key) return hot_text(pl, "the optimiser's `%s` changed", key);
    bool is_moved = t->shrink != 1 || t->noise != 0 || t->shift != 0;
    if (!optimizer_entry(then)->anchor || !is_moved) return NULL;
    return "the state of ftrl follows the weights that the hot start moves";
}

/* Decides what becomes of the optimiser's state of a loaded table or tensor. Returns why it must be reset, or NULL
 * if it is kept. If it is kept but must be converted, *converted says why. */
static const char *fit_state(struct planning *pl, struct hot_target *t, const struct train_state *old,
                             const char **converted)
{
    const struct optimizer_cfg then = optimizer_of(pl->then.settings, t->source, t->is_table);
    const bool carries_sums = t->is_table && sums_squares(&then) && sums_squares(&t->optimizer);
    if ((then.kind != t->optimizer.kind && !carries_sums) || !has_slots(pl, t, then.kind))
        return "the checkpoint holds the state of a different optimiser";
    if (!optim_layout(then.kind, 1).n_slots) return NULL;
    const struct hot_factor f = factor_of(pl, t);
    const double x = choose_factor(optimizer_entry(&then)->has_means, f);
    if (x == 0) return hot_text(pl, "%s, so the old state may not fit the new gradients", f.cause);
    *converted = x == 1 ? other_meaning(pl, t, &then)
                        : hot_text(pl, "%s, so the state is scaled for gradients of %.2g times the size", f.cause, x);
    const uint64_t past = t->is_table ? old->past.sparse_updates : old->past.dense_updates;
    t->converts_state = *converted != NULL;
    t->conversion = optim_conversion_make(&t->optimizer, &then, x, past + old->updates);
    return NULL;
}

static bool counts_dense_updates(const struct hot_target *t)
{
    return !t->is_table && optimizer_entry(&t->optimizer)->counts_updates;
}

/* Whether the optimiser's state must be derived from the loaded weights, because FTRL recomputes its weights from
 * that state. A converted state always needs this. A fresh one needs it only with l1 or l2, which would otherwise
 * change the weights. */
static bool needs_anchor(const struct hot_target *t)
{
    if (t->action != HOT_LOADED || !optimizer_entry(&t->optimizer)->anchor) return false;
    return t->keep_state ? t->converts_state : t->optimizer.l1 + t->optimizer.l2 > 0;
}

/* When a loaded tensor is enlarged, gives the added weights the tensor's mean second moment instead of 0. Adam's
 * bias correction makes up for a moment of 0 only in its first updates, and its count of updates goes on. So their
 * first steps would otherwise be several times the learning rate. */
static void pad_squares(struct planning *pl, struct hot_target *t)
{
    if (!t->resized || !t->keep_state || !counts_dense_updates(t) || hot_resize_of(pl) != HOT_RESIZE_PAD) return;
    t->pads_squares = true;
    note(pl, t, "padded", "added weights get the mean second moment of their tensor");
}

enum status hot_fit_states(struct planning *pl)
{
    struct train_state old;
    const size_t n = pl->p->n_tables + pl->p->n_tensors;
    const char **converted = (const char **)arena_take(pl->p->arena, n + 1, sizeof *converted);
    if (!converted) return hot_no_memory(pl);
    TRY(train_state_read(pl->ckpt, &old, pl->err));
    /* All tensors share Adam's count of updates, and reset moments need that count to restart. So if one tensor's
     * Adam state cannot be kept, that of all tensors is reset. */
    const char *why_adam_restarts = NULL;
    for (size_t i = 0; i < n; i++) {
        struct hot_target *t = &pl->p->targets[i];
        t->optimizer = optimizer_of(pl->now.settings, t->name, t->is_table);
        if (t->action != HOT_LOADED) t->keep_state = false;
        const char *misfit = t->keep_state ? fit_state(pl, t, &old, &converted[i]) : NULL;
        if (misfit) reset(pl, t, misfit);
        if (misfit && counts_dense_updates(t)) why_adam_restarts = misfit;
    }
    for (size_t i = 0; i < n; i++) {
        struct hot_target *t = &pl->p->targets[i];
        if (why_adam_restarts && counts_dense_updates(t)) reset(pl, t, why_adam_restarts);
        if (t->converts_state) note(pl, t, "converted", converted[i]);
        pad_squares(pl, t);
        t->anchors = needs_anchor(t);
    }
    return ST_OK;
}
