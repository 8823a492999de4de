#include "worker/learnt/label_checks.h"

#include <math.h>
#include <string.h>

#include "common/config/same_meaning.h"
#include "common/config/seen.h"
#include "common/kinds/loss.h"
#include "data/prepared/learnt/overlap.h"
#include "data/prepared/read/label_uses.h"
#include "worker/learnt/source_tasks.h"

enum {
    MANY_LABELS = 25, /* if so many expected labels are missing, that is no chance */
    FAR_FEWER = 20,   /* a class counts as gone if it has shrunk by this factor */
    LONG_STRETCH = 10 /* early rows are tested for missing positives only if they have over 1/10 of the labels */
};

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
    if (n == 0 || task_is_always_present(cfg)) return ST_OK;
    error_set(err, ST_DATA,
              "task %s: its %.0f oldest rows have next to no positive label, unlike the later ones, "
              "so its scores would be too low",
              cfg->name, n);
    return error_hint(err, ST_DATA,
                      "if the label did not exist yet, leave it empty there, or say when it is known in "
                      "tasks.%s.present, as in \"date > 20220430\"; if the zeros are true, set that key to true",
                      cfg->name);
}

enum status label_checks_early_zeros(const struct settings *s, const struct tally *t, uint64_t tasks, struct error *err)
{
    for (size_t k = 0; k < s->n_ranking_tasks && k < MOST_RULED_TASKS; k++)
        if (tasks & learnt_task_bit(k))
            TRY(check_early_zeros(&s->tasks[k], count_early_zeros(t, k, seen_clock(&s->data) != NULL), err));
    return ST_OK;
}

/* ---- a training from scratch ---- */

/* The model that a training from scratch replaces. */
struct predecessor {
    struct learnt *record; /* empty except at the leader */
    uint64_t lacking_tasks;
    uint64_t *listed; /* a bit for each row of the files that it has learnt */
    struct learnt_slots no_rows;
};

static enum status read_predecessor(const struct settings *now, const char *run, struct predecessor *p,
                                    struct error *err)
{
    struct ckpt *ckpt = NULL;
    struct settings *then = NULL;
    char *path = NULL;
    enum status st = ckpt_resolve_to_load(run, NULL, NULL, &path, err);
    if (st == ST_OK) st = ckpt_open(path, false, &ckpt, err);
    if (st == ST_OK) st = settings_parse(ckpt_meta(ckpt)->config, path, NULL, 0, &then, err);
    for (size_t k = 0; st == ST_OK && k < now->n_tasks && k < MOST_RULED_TASKS; k++) {
        const char *name = rename_old_task_name(now, &now->tasks[k], then);
        size_t old = 0;
        while (old < then->n_tasks && strcmp(then->tasks[old].name, name) != 0) old++;
        if (old == then->n_tasks && now->tasks[k].weight > 0) p->lacking_tasks |= learnt_task_bit(k);
    }
    if (st == ST_OK && p->lacking_tasks) st = learnt_read(p->record, ckpt, LEARNT_ARRAY, err);
    settings_destroy(then);
    ckpt_close(ckpt);
    mem_free(path);
    return st;
}

static void tell_tasks(void *predecessor, void *tasks)
{
    *(uint64_t *)tasks |= ((const struct predecessor *)predecessor)->lacking_tasks;
}

static enum status check_new_tasks(struct session *s, const char *path, struct predecessor *p, struct tally *t,
                                   struct error *err)
{
    const struct settings *settings = s->spec.settings;
    uint64_t tasks = 0;
    enum status st = learnt_create(&p->record, err);
    if (st == ST_OK) st = slots_set_tasks(&p->no_rows, settings, err);
    /* A training from scratch is the way out of a damaged run, so it does without one that cannot be read. */
    if (st == ST_OK && path && read_predecessor(settings, path, p, &(struct error){0}) != ST_OK) p->lacking_tasks = 0;
    TRY(team_agree(s->team, st, err));
    TRY(team_fold(s->team, &tasks, sizeof tasks, tell_tasks, p, err));
    if (!tasks) return ST_OK;
    if (!seen_clock(&settings->data)) TRY(overlap_list_by_files(p->record, s->train, &p->listed, err));
    tally_choose_features(s->schema, &p->no_rows);
    *t = (struct tally){.record = &p->no_rows, .listed = p->listed};
    TRY(tally_take(s->train, t, err));
    return label_checks_early_zeros(settings, t, tasks, err);
}

enum status label_checks_new_tasks(struct session *s, const char *path, struct error *err)
{
    struct predecessor p = {0};
    struct tally t = {0};
    const enum status st = check_new_tasks(s, path, &p, &t, err);
    tally_release(&t);
    slots_close(&p.no_rows);
    mem_free(p.listed);
    learnt_destroy(p.record);
    return st;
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
            if (k >= MOST_RULED_TASKS || isnan(b->labels[i]) || b->weights[i] == 0) continue;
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

static bool lacks_negatives(const double *past, struct labels now)
{
    return now.n * (1 - past[1]) - FAR_FEWER * (now.n - now.n_positive) >= MANY_LABELS;
}

static bool user_decides(const struct hot_start_cfg *h)
{
    return h->new_task.only_new || h->n_freeze || h->lr_scale.n || h->n_perturb;
}

/* Refuses a followed job's hot start whose first pass has hardly any negative label of the task, which would ruin
 * it. An ordinary run would skip those labels instead, but a job without an end would then never train it again. */
static enum status refuse_first_pass(const struct task_cfg *task, struct error *err)
{
    error_set(err, ST_DATA, "hot start: the first pass has next to no negative label of task %s, so it would ruin it",
              task->name);
    return error_hint(err, ST_DATA,
                      "follow a log of all rows, or train without --follow, which skips such labels; "
                      "hot_start.relearn: true trains anyway");
}

enum status label_checks_first_pass(const struct session *s, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const uint64_t old = source_tasks_old(s), added = source_tasks_added(s);
    const bool spares_old = !settings->hot_start.relearn && !user_decides(&settings->hot_start);
    struct pass_labels labels[MOST_RULED_TASKS] = {0};
    if (!old || !session_follows(s) || s->continues_job) return ST_OK;
    TRY(count_pass_labels(s, labels, err));
    for (size_t k = 0; k < settings->n_ranking_tasks && k < MOST_RULED_TASKS; k++) {
        if (added & learnt_task_bit(k))
            TRY(check_early_zeros(&settings->tasks[k], count_leading_zeros(labels[k]), err));
        if (!spares_old || !(old & learnt_task_bit(k)) || !loss_is_binary(settings->tasks[k].loss)) continue;
        if (lacks_negatives(source_task_rates(s, k), labels[k].all)) return refuse_first_pass(&settings->tasks[k], err);
    }
    return ST_OK;
}
