#include "worker/learnt/learners.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/config/check/hot_words.h"
#include "common/config/config.h"
#include "common/config/load/hot_mode.h"
#include "common/config/needs/writers.h"
#include "common/config/seen.h"
#include "common/kinds/loss.h"
#include "data/prepared/learnt/record.h"
#include "data/prepared/learnt/soft_labels.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/hot/plan/hot_names.h"

enum {
    MANY_LABELS = 25,     /* if so many expected labels are missing, that is no chance */
    MANY_POSITIVES = 100, /* so many missing positives are more than a rare task's quiet day */
    FAR_FEWER = 20,       /* a class counts as gone if it has shrunk by this factor */
    FEW_NEW = 100,        /* if under one row in so many is new, the new rows cannot keep the old tasks from drifting */
    LONG_STRETCH = 10     /* early rows are tested for missing positives only if they have over 1/10 of the labels */
};

/* The checkpoint's rate of labelled rows and its mean label; NULL if it lacks the task. */
static const double *past_rates(const struct session *s, size_t task)
{
    const struct settings *settings = s->spec.settings;
    char name[HOT_NAME];
    snprintf(name, sizeof name, "fit/task/%s", settings->tasks[task].name);
    const struct named_array *a = hot_past_task(&(struct hot_past){settings, s->hot}, name);
    return a && a->type == DTYPE_F64 && a->rows >= 2 ? a->data : NULL;
}

/* Returns a bit for each task of a hot start whose weight is above 0: with `are_old` for those that the checkpoint
 * has too, and otherwise for the added ones. */
static uint64_t tasks_of_age(const struct session *s, bool are_old)
{
    const struct settings *settings = s->spec.settings;
    uint64_t tasks = 0;
    if (!s->hot || !settings->hot_start.from || settings->hot_start.mode == HOT_COLD) return 0;
    for (size_t k = 0; k < settings->n_tasks && k < MOST_MASKED_TASKS; k++)
        if (settings->tasks[k].weight > 0 && (past_rates(s, k) != NULL) == are_old) tasks |= learnt_task_bit(k);
    return tasks;
}

uint64_t learners_added(const struct session *s)
{
    return tasks_of_age(s, true) ? tasks_of_age(s, false) : 0;
}

/* ---- the labels of an added task ---- */

struct labels {
    double n, n_positive;
};

static void add_labels(const struct tally *t, const struct tally_entry *e, size_t task, struct labels *to)
{
    const size_t width = slots_width(t->record);
    if (!(e->kind & TALLY_OFFERED)) return;
    to->n += (double)e->sums[SLOT_LABELLED * width + 1 + task];
    to->n_positive += (double)e->sums[SLOT_POSITIVE * width + 1 + task];
}

/* Returns how many positive labels the earliest rows, `first`, lack compared with the positive rate of `all` rows.
 * The positives that they do have are subtracted FAR_FEWER times, so the result is above 0 only if they have hardly
 * any. It is 0 if `first` is only a small share of all rows. */
static double lack_of(struct labels first, struct labels all)
{
    if (LONG_STRETCH * first.n <= all.n) return 0;
    return all.n_positive * first.n / all.n - FAR_FEWER * first.n_positive;
}

/* Detects a label that was not logged at first, and so is 0 in the early rows. Returns the number of labels in an
 * initial stretch of time with hardly any positives, or 0 if there is none. Without times, the rows that the
 * checkpoint has learnt count as the early ones, since the order of files proves nothing. */
static double count_early_zeros(const struct tally *t, size_t task, bool has_clock)
{
    struct labels all = {0}, first = {0}, worst = {0};
    for (size_t i = 0; i < tally_count(t); i++) add_labels(t, tally_at(t, i), task, &all);
    for (size_t i = 0; i < tally_count(t); i++) {
        const struct tally_entry *e = tally_at(t, i), *next = i + 1 < tally_count(t) ? tally_at(t, i + 1) : NULL;
        if (has_clock ? e->place < tally_place_of_file(t, 0) : e->kind & TALLY_LISTED) add_labels(t, e, task, &first);
        const bool may_end = !next || (has_clock && next->first != e->first);
        if (may_end && lack_of(first, all) > lack_of(worst, all)) worst = first;
    }
    return lack_of(worst, all) >= MANY_LABELS ? worst.n : 0;
}

/* Fails with ST_DATA if n is not 0: the task's n oldest labels then have hardly any positive, as if the label had
 * not been logged yet. `present: true` turns the check off. */
static enum status check_early_zeros(const struct task_cfg *cfg, double n, struct error *err)
{
    if (n == 0 || (cfg->present.text && !strcmp(cfg->present.text, "true"))) return ST_OK;
    error_set(err, ST_DATA,
              "task %s: its %.0f oldest rows have next to no positive label, unlike the later ones, "
              "so its scores would be too low",
              cfg->name, n);
    return error_hint(err, ST_DATA,
                      "if the label did not exist yet, leave it empty there, or say when it is known in "
                      "tasks.%s.present, as in \"date > 20220430\"; if the zeros are true, set that key to true",
                      cfg->name);
}

/* ---- the labels of an old task ---- */

static bool lacks_negatives(const double *past, struct labels now)
{
    return now.n * (1 - past[1]) - FAR_FEWER * (now.n - now.n_positive) >= MANY_LABELS;
}

/* Collective. Sets *why to a reason if training on the new rows would ruin an old task, because they have no labels
 * for it, or lack its positives or its negatives.
 *
 * If no task is added, there are two exceptions. Having no labels is tolerated, unless only the embeddings are
 * loaded. Having no positives is tolerated if hot_start.relearn is set, as in `mtps retrain`, whose own test catches
 * a harmed model. */
static enum status why_untaught(const struct session *s, const struct learner_facts *f, size_t task, const char **why,
                                struct error *err)
{
    const double *past = past_rates(s, task);
    struct labels now = {(double)f->of_old_tasks->n_labelled[task], (double)f->of_old_tasks->n_positive[task]};
    const bool adds_task = learners_added(s) != 0;
    const bool needs_labels = adds_task || s->spec.settings->hot_start.mode == HOT_SPARSE;
    const bool needs_positives = adds_task || !s->spec.settings->hot_start.has_relearn;
    if (now.n == 0 && needs_labels && past[0] * (double)f->n_new >= MANY_LABELS) *why = "no label";
    if (now.n == 0 || !loss_is_binary(s->spec.settings->tasks[task].loss)) return ST_OK;

    double mean_positive = 1; /* a label between 0 and 1 counts partly as positive, partly as negative */
    if (lacks_negatives(past, now)) TRY(soft_labels_mean(s->train, task, &mean_positive, err));
    now.n_positive *= mean_positive;
    if (lacks_negatives(past, now))
        *why = "next to no negative label";
    else if (needs_positives && now.n * past[1] - FAR_FEWER * now.n_positive >= MANY_POSITIVES)
        *why = "next to no positive label";
    return ST_OK;
}

static enum status find_untaught(const struct session *s, const struct learner_facts *f, struct hot_freeze *out,
                                 struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const uint64_t old = tasks_of_age(s, true);
    for (size_t k = 0; k < settings->n_ranking_tasks; k++) {
        const char *why = NULL;
        if (old & learnt_task_bit(k)) TRY(why_untaught(s, f, k, &why, err));
        if (!why) continue;
        if (!out->untaught)
            out->reason =
                arena_printf(settings->arena, "the new rows have %s of task %s", why, settings->tasks[k].name);
        out->untaught |= learnt_task_bit(k);
    }
    return arena_status(settings->arena, "the tasks of the hot start", err);
}

/* ---- the choice ---- */

static bool user_decides(const struct settings *s)
{
    const struct hot_start_cfg *h = &s->hot_start;
    return h->new_task.only_new || value_is_typed(config_node(s, "hot_start.new_task.only_new")) || h->n_freeze ||
           h->lr_scale.n || h->n_perturb;
}

/* Refuses to train a fresh dense network on loaded embeddings that have already learnt these rows. The embeddings
 * have memorised the labels, so the network would learn to rely on them too much, even if they are frozen. */
static enum status check_network_is_loaded(const struct session *s, uint64_t n_rows, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    bool fits = false;
    if (!hot_words_leave_towers(settings)) return ST_OK;
    TRY(hot_mode_network_fits(settings, ckpt_meta(s->hot)->config, &fits, err));
    if (!fits) return ST_OK;
    error_set(err, ST_DATA,
              "hot start: the embeddings have learnt most or all of these %" PRIu64
              " rows, so a new network would overfit on them",
              n_rows);
    return error_hint(err, ST_DATA,
                      "use --load all (hot_start.mode: all), or list new rows; "
                      "hot_start.relearn: true trains anyway");
}

static enum status refuse_untaught(const struct hot_freeze *freeze, struct error *err)
{
    error_set(err, ST_DATA, "hot start: %s, so they would ruin it", freeze->reason);
    return error_hint(err, ST_DATA, "%s; hot_start.relearn: true trains anyway",
                      freeze->learners ? "use --load all (hot_start.mode: all), which can freeze it, or drop the task"
                                       : "add the other rows of those days");
}

static enum status refuse_reordered(struct error *err)
{
    error_set(err, ST_DATA,
              "hot start: data.train has learnt rows in another order, so they cannot be told from the new ones, "
              "and would overfit the model");
    return error_hint(err, ST_DATA,
                      "set data.time and train from scratch once, or list only the new rows; "
                      "hot_start.relearn: true trains on all");
}

enum status learners_choose(const struct session *s, const struct learner_facts *f, struct hot_freeze *out,
                            struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const uint64_t added = learners_added(s);
    struct hot_freeze freeze = {0};
    *out = freeze;
    for (size_t k = 0; k < settings->n_ranking_tasks; k++) {
        if (!(added & learnt_task_bit(k))) continue;
        const double n_zeros = count_early_zeros(f->tally, k, seen_clock(&settings->data) != NULL);
        TRY(check_early_zeros(&settings->tasks[k], n_zeros, err));
    }
    if (settings->hot_start.relearn) return ST_OK;
    if (f->is_reordered && f->is_same_model && !added) return refuse_reordered(err);

    TRY(find_untaught(s, f, &freeze, err));
    freeze.learners = added ? added : tasks_of_age(s, true) & ~freeze.untaught;
    if (freeze.untaught && (!freeze.learners || settings->hot_start.mode == HOT_SPARSE))
        return refuse_untaught(&freeze, err);
    if (user_decides(settings)) return ST_OK;
    if (!freeze.untaught) {
        if (!added || (FEW_NEW * f->n_new >= f->n_rows && !f->is_reordered)) return ST_OK;
        if (!f->is_same_model) return check_network_is_loaded(s, f->n_rows, err);
        freeze.reason = f->n_new ? "they have learnt too many of these rows" : "they have learnt these rows";
    }
    *out = freeze;
    return ST_OK;
}

/* Refuses a hot start of a changed model if most of its training rows were learnt before. The new weights need those
 * rows, but the loaded weights would overfit on them. Only a test could tell which matters more, so the user must
 * choose. */
enum status learners_check_repeats(const struct session *s, struct repeated_rows r, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const bool has_new = !r.is_all && FEW_NEW * r.n_learnt <= (FEW_NEW - 1) * r.n_rows;
    if (settings->hot_start.has_relearn || user_decides(settings) || settings->split_by) return ST_OK;
    if (!has_new || 2 * r.n_learnt <= r.n_rows || !tasks_of_age(s, true)) return ST_OK;
    error_set(err, ST_DATA,
              "hot start: about %" PRIu64 " of the %" PRIu64
              " training rows would be learnt a second time, which may overfit the loaded weights",
              r.n_learnt, r.n_rows);
    return error_hint(err, ST_DATA,
                      "list only the new rows in data.train, or train from scratch; "
                      "hot_start.relearn: true trains on all");
}

/* ---- a followed job ---- */

struct pass_labels {
    struct labels all, first; /* `first` counts the labels before the first positive one */
};

static enum status count_pass_labels(const struct session *s, struct pass_labels *out, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const struct batch *b = NULL;
    struct scan *scan;
    TRY(scan_open(s->train, s->fit, 0, dataset_rows(s->train), session_lane_rows(settings), &scan, err));
    enum status st;
    while ((st = scan_next(scan, &b, err)) == ST_OK && b) {
        for (size_t i = 0; i < b->n_rows * settings->n_tasks; i++) {
            const size_t k = i % settings->n_tasks;
            if (k >= MOST_MASKED_TASKS || isnan(b->labels[i]) || b->weights[i] == 0) continue;
            out[k].all.n++;
            out[k].all.n_positive += loss_is_binary(settings->tasks[k].loss) ? (double)b->labels[i] : b->labels[i] > 0;
            if (out[k].all.n_positive == 0) out[k].first.n++;
        }
    }
    scan_close(scan);
    return st;
}

/* Detects a label that was not logged at first, in a followed job's first pass. Returns the number of labels before
 * the first positive one if that is suspiciously large, and else 0. The first pass waits for a positive label, so it
 * includes all older files with only zeros. Its rows no longer have times, so their order is used. Rows that are
 * merely sorted by label are not suspect: after their zeros come mostly positives. */
static double count_leading_zeros(struct pass_labels l)
{
    const bool is_sorted = 2 * l.all.n_positive > l.all.n - l.first.n;
    return !is_sorted && 3 * l.first.n >= l.all.n && lack_of(l.first, l.all) >= MANY_LABELS ? l.first.n : 0;
}

/* Refuses a followed job's hot start whose first pass has hardly any negative label of the task, which would ruin
 * it. An ordinary run would freeze the task instead, but a job without an end would then never train it again. */
static enum status refuse_first_pass(const struct task_cfg *task, struct error *err)
{
    error_set(err, ST_DATA, "hot start: the first pass has next to no negative label of task %s, so it would ruin it",
              task->name);
    return error_hint(err, ST_DATA,
                      "follow a log of all rows, or train without --follow, which can freeze the task; "
                      "hot_start.relearn: true trains anyway");
}

enum status learners_check_first_pass(const struct session *s, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const uint64_t old = tasks_of_age(s, true), added = learners_added(s);
    const bool spares_old = !settings->hot_start.relearn && !user_decides(settings);
    struct pass_labels labels[MOST_MASKED_TASKS] = {0};
    if (!old || !session_follows(s) || s->continues_job) return ST_OK;
    TRY(count_pass_labels(s, labels, err));
    for (size_t k = 0; k < settings->n_ranking_tasks && k < MOST_MASKED_TASKS; k++) {
        if (added & learnt_task_bit(k))
            TRY(check_early_zeros(&settings->tasks[k], count_leading_zeros(labels[k]), err));
        if (!spares_old || !(old & learnt_task_bit(k)) || !loss_is_binary(settings->tasks[k].loss)) continue;
        if (lacks_negatives(past_rates(s, k), labels[k].all)) return refuse_first_pass(&settings->tasks[k], err);
    }
    return ST_OK;
}
