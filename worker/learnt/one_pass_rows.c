#include "worker/learnt/one_pass_rows.h"

#include <inttypes.h>
#include <string.h>

#include "data/prepared/learnt/overlap.h"
#include "worker/learnt/added_features.h"
#include "worker/learnt/apply_uses.h"
#include "worker/learnt/label_checks.h"
#include "worker/learnt/source_record.h"
#include "worker/learnt/source_tasks.h"
#include "worker/learnt/start_facts.h"

enum { FEW_NEW = 100 }; /* if under one row in so many is new, the new rows cannot keep the old tasks from drifting */

static enum status find_overlap(const struct session *s, struct learnt_overlap *out, struct error *err)
{
    const struct learnt earlier = learnt_earlier(s->learnt);
    return overlap_find(&earlier, s->train, false, out, err);
}

/* Tells whether comparing the rows may find some to skip, or old tasks to freeze. */
static enum status is_worth_reading(const struct session *s, bool *out, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    struct learnt_overlap o;
    *out = settings->hot_start.has_relearn;
    if (*out || !strcmp(settings->data.train.files.v[0], SOURCE_STREAM)) return ST_OK;
    TRY(find_overlap(s, &o, err));
    *out = o.is_uncertain || o.learnt || source_tasks_added(s);
    return ST_OK;
}

/* Tells whether a model that has changed, but keeps its weights, may skip its learnt rows. It may if the files have
 * new rows too, or if it gains both features and a task, unless an added feature needs the old rows. */
static enum status review_change(struct row_comparison *c, const struct settings *then, bool *may_skip,
                                 struct error *err)
{
    const struct learnt_verdict *v = &c->partial;
    const bool adds_features = c->change == CHANGE_ADDS_FEATURES;
    bool needs_old_rows = false;
    TRY(comparison_judge(c, 0, &c->partial, err));
    if (adds_features && v->n_skipped)
        TRY(added_features_need_old_rows(c->session, then, v->n_rows, v->n_skipped, &needs_old_rows, err));
    *may_skip = v->n_skipped && !needs_old_rows && (v->has_news || (adds_features && source_tasks_added(c->session)));
    return ST_OK;
}

/* Chooses the tasks that learn. Without an added task, a task may lack its labels, and in `mtps retrain`, whose test
 * catches a harmed model, also its positives. */
static enum status choose_learners(struct row_comparison *c, const struct settings *then, struct error *err)
{
    struct session *s = c->session;
    const struct settings *settings = s->spec.settings;
    const struct hot_start_cfg *h = &settings->hot_start;
    const uint64_t added = source_tasks_added(s),
                   n_rows = c->verdict.n_rows - (c->plan->skips ? c->verdict.n_skipped : 0);
    struct learning_facts facts;
    struct learning_verdict verdict;
    uint64_t comparable, harmed = 0, n_new = 0;
    TRY(start_facts_count(c, then, &facts, &comparable, err));
    learning_rule_decide(&facts, &verdict);
    for (size_t k = 0; k < facts.n_tasks && k < settings->n_ranking_tasks; k++) {
        const enum label_flaw flaw = verdict.tasks[k].flaw;
        if (!facts.tasks[k].is_added && facts.tasks[k].n_new > n_new) n_new = facts.tasks[k].n_new;
        if (flaw != FLAW_NO_NEGATIVES && !(added && flaw) && !(flaw == FLAW_NO_POSITIVES && !h->has_relearn)) continue;
        if (!harmed && flaw != FLAW_OF_OTHER_TASK) verdict.culprit = k;
        harmed |= learnt_task_bit(k);
    }
    const uint64_t learners = added ? added : source_tasks_old(s) & ~harmed;
    if (harmed && !learners) {
        verdict.outcome = START_IS_UNUSABLE;
        return row_report_refuse(settings, &verdict, NULL, err);
    }
    const bool user_decides = h->new_task.only_new || h->n_freeze || h->lr_scale.n;
    if (user_decides || (!harmed && (!added || FEW_NEW * n_new >= n_rows))) return ST_OK;
    s->freeze = (struct hot_freeze){learners, harmed,
                                    .reason = harmed ? "the new rows would harm an old task" : "next to no row is new"};
    return ST_OK;
}

/* Keeps the rows from being recorded as learnt by tasks that stay frozen for the whole run. A task that the rows would
 * harm is an exception, so that no later run trains it on them. */
static enum status mark_unlearnt(struct row_comparison *c, struct error *err)
{
    const struct session *s = c->session;
    const uint64_t n_rows = c->verdict.n_rows - (c->plan->skips ? c->verdict.n_skipped : 0);
    if (!c->frozen_tasks && !s->freeze.learners) return ST_OK;
    const uint64_t tasks =
        s->freeze.learners ? ~(s->freeze.learners | s->freeze.explained) : source_record_frozen(s, s->hot, n_rows);
    c->tally.frozen_throughout = tasks & ~c->plan->new_tasks;
    return comparison_judge(c, UINT64_MAX, &c->verdict, err);
}

/* Whether the loaded weights stay frozen for the whole run, so that they learn no row a second time. */
static bool freezes_loaded(const struct session *s, uint64_t n_rows)
{
    const struct settings *settings = s->spec.settings;
    const double n_frozen = (double)settings->hot_start.new_task.only_new * (double)settings->train.base_batch_size;
    return s->freeze.learners || (n_frozen > 0 && n_frozen >= (double)n_rows);
}

/* Skips the learnt rows. If no row is new, the run learns all again, unless hot_start.relearn is written as false. */
static enum status skip_learnt(struct row_comparison *c, const struct settings *then, struct row_notes *notes,
                               struct error *err)
{
    struct session *s = c->session;
    const struct settings *settings = s->spec.settings;
    const struct learnt_verdict *v = &c->verdict;
    struct learnt_plan *plan = c->plan;
    const bool has_new = v->n_skipped + (settings->hot_start.has_relearn ? 0 : v->n_cut) < v->n_rows;
    plan->continues = !plan->new_tasks && has_new;
    plan->is_idle = !plan->new_tasks && !has_new && settings->hot_start.has_relearn;
    plan->skips = has_new && v->n_skipped;
    TRY(comparison_judge(c, ~plan->new_tasks, &c->partial, err));
    s->repeats_rows = c->partial.n_skipped == c->partial.n_rows;
    TRY(apply_uses(c, err));
    if (plan->is_idle) return ST_OK;
    TRY(team_agree(s->team, label_checks_early_zeros(settings, &c->tally, source_tasks_added(s), err), err));
    TRY(team_agree(s->team, choose_learners(c, then, err), err));
    if (s->repeats_rows && !plan->skips && !freezes_loaded(s, v->n_rows))
        row_notes_add(settings, notes,
                      "none of the %" PRIu64 " training rows is new to the checkpoint, so the model may overfit; "
                      "list newer files in data.train, or %s",
                      v->n_rows,
                      plan->new_tasks ? "keep the loaded weights frozen for the whole run, with "
                                        "hot_start.new_task.only_new"
                                      : "set hot_start.relearn: false to take no step");
    return mark_unlearnt(c, err);
}

static enum status compare(struct row_comparison *c, bool *may_skip, struct row_notes *notes, struct error *err)
{
    struct session *s = c->session;
    struct settings *then = NULL;
    enum status st = s->hot ? settings_parse(ckpt_meta(s->hot)->config, ckpt_path(s->hot), NULL, 0, &then, err) : ST_OK;
    st = team_agree(s->team, st, err);
    if (st == ST_OK) st = comparison_make(c, err);
    if (st == ST_OK && c->change != CHANGE_NONE) st = review_change(c, then, may_skip, err);
    if (st == ST_OK && *may_skip) st = skip_learnt(c, then, notes, err);
    settings_destroy(then);
    return st;
}

enum status one_pass_rows_choose(struct row_comparison *c, struct row_notes *notes, struct error *err)
{
    struct session *s = c->session;
    const struct hot_start_cfg *h = &s->spec.settings->hot_start;
    bool may_skip = c->plan->skips && !h->relearn, reads = false;
    c->plan->skips = false;
    if (may_skip) TRY(is_worth_reading(s, &reads, err));
    if (reads) TRY(compare(c, &may_skip, notes, err));
    if (reads && !may_skip) {
        learnt_verdict_close(&c->verdict);
        TRY(team_agree(s->team, s->learnt ? source_record_forget(s, err) : ST_OK, err));
    }
    if (h->from) row_report_choice(c, may_skip, notes);
    if (reads && may_skip) comparison_record(c);
    if (!h->from || may_skip || !h->has_relearn || h->relearn) return ST_OK;
    struct learnt_overlap o;
    TRY(find_overlap(s, &o, err));
    if (o.is_uncertain && !c->was_cut_short)
        row_notes_add(s->spec.settings, notes,
                      "the changed model trains again on files that the checkpoint has read, which may overfit; "
                      "list only the new files in data.train, or set hot_start.relearn: true if that is intended");
    return ST_OK;
}
