#include "worker/learnt/learning_rule.h"

enum {
    LEAST_DUE = 50, /* so many expected labels of a class do not fail to appear by chance */
    FAR_FEWER = 20  /* a class is lacking if it has shrunk by this factor */
};

static bool lacks(double n_due, double n)
{
    return n_due >= LEAST_DUE && FAR_FEWER * n < n_due;
}

enum label_flaw learning_rule_lacking_class(double rate, double n, double n_positive)
{
    if (lacks(n * (1 - rate), n - n_positive)) return FLAW_NO_NEGATIVES;
    return lacks(n * rate, n_positive) ? FLAW_NO_POSITIVES : FLAW_NONE;
}

const char *label_flaw_words(enum label_flaw flaw)
{
    if (flaw == FLAW_NO_LABELS) return "no label";
    return flaw == FLAW_NO_POSITIVES ? "next to no positive label" : "next to no negative label";
}

static bool is_old(const struct task_facts *t)
{
    return t->is_active && !t->is_added;
}

/* A later step of a funnel may be empty where the step before did not happen, and counts as 0 there. */
static double count_labels(const struct learning_facts *f, const struct task_facts *t)
{
    if (t->has_masked) return t->n_labels;
    const struct task_facts *first = t;
    while (first->follows) first = &f->tasks[first->follows - 1];
    return first->n_new == t->n_new && first->n_labels > t->n_labels ? first->n_labels : t->n_labels;
}

static enum label_flaw own_flaw(const struct learning_facts *f, const struct task_facts *t)
{
    if (t->is_added || !t->n_new) return FLAW_NONE;
    /* A task that retrieves has labels only in its positive rows, so a few rows may lack them by chance. */
    if (t->n_labels == 0) return t->retrieves && t->n_new < LEAST_DUE ? FLAW_NONE : FLAW_NO_LABELS;
    return learning_rule_lacking_class(t->rate, count_labels(f, t), t->n_positive);
}

static bool spoils_later_steps(const struct task_facts *t, enum label_flaw flaw)
{
    return flaw == FLAW_NO_LABELS ? !t->has_masked : flaw != FLAW_NONE;
}

static void find_flaws(const struct learning_facts *f, bool adds_task, struct learning_verdict *out)
{
    bool is_selected = false;
    for (size_t k = 0; k < f->n_tasks; k++) {
        out->tasks[k].flaw = is_old(&f->tasks[k]) ? own_flaw(f, &f->tasks[k]) : FLAW_NONE;
        is_selected |= adds_task && out->tasks[k].flaw == FLAW_NO_NEGATIVES;
    }
    for (size_t k = 0; k < f->n_tasks; k++) {
        const struct task_facts *t = &f->tasks[k];
        bool is_spoilt = is_selected;
        for (size_t before = t->follows; before; before = f->tasks[before - 1].follows)
            is_spoilt |= spoils_later_steps(&f->tasks[before - 1], out->tasks[before - 1].flaw);
        if (is_spoilt && is_old(t) && t->n_new && !out->tasks[k].flaw) out->tasks[k].flaw = FLAW_OF_OTHER_TASK;
    }
}

static void choose_uses(const struct learning_facts *f, const struct task_facts *t, struct task_verdict *v)
{
    const bool is_taught = !t->remains.is_intact && t->remains.suits_scores;
    const enum label_use instead = is_taught && f->source_can_score ? LEARNS_SCORE : LEARNS_NOTHING;
    const bool repeats = f->needs_old_labels || (!t->remains.is_intact && !is_taught);
    v->of_learnt = repeats ? LEARNS_LABEL : instead;
    v->of_new = v->flaw ? instead : LEARNS_LABEL;
    v->misses_scores = is_taught && !f->source_can_score && (v->flaw || (t->n_learnt && !repeats));
}

static bool has_work(const struct task_facts *t, const struct task_verdict *v)
{
    const uint64_t n_of_learnt[] = {[LEARNS_LABEL] = t->n_kept, [LEARNS_SCORE] = t->n_learnt};
    return n_of_learnt[v->of_learnt] || (t->n_new && v->of_new != LEARNS_NOTHING);
}

static enum start_outcome choose_outcome(const struct learning_facts *f, bool adds_task, struct learning_verdict *out)
{
    bool has_old = false, are_intact = true, some_learn = f->later_tasks_learn, some_use_new = some_learn;
    size_t flawed = SIZE_MAX, untaught = SIZE_MAX;
    for (size_t k = f->n_tasks; k-- > 0;) {
        const struct task_facts *t = &f->tasks[k];
        const struct task_verdict *v = &out->tasks[k];
        has_old |= !t->is_added;
        are_intact &= t->is_added || t->remains.is_intact;
        if (!is_old(t)) continue;
        some_learn |= has_work(t, v);
        some_use_new |= t->n_new && !v->flaw;
        if (v->flaw && v->flaw != FLAW_OF_OTHER_TASK) flawed = k;
        if (t->remains.has_new_weights && !t->retrieves && !has_work(t, v)) untaught = k;
    }
    out->culprit = flawed;
    if (flawed != SIZE_MAX && !some_use_new && !adds_task) return START_IS_UNUSABLE;
    out->culprit = untaught;
    if (untaught != SIZE_MAX) return START_LACKS_TEACHER;
    if (some_learn) return START_TRAINS;
    if (!adds_task) return START_IS_IDLE;
    return has_old && are_intact ? START_FREEZES : START_TRAINS;
}

void learning_rule_decide(const struct learning_facts *f, struct learning_verdict *out)
{
    bool adds_task = false;
    *out = (struct learning_verdict){0};
    for (size_t k = 0; k < f->n_tasks; k++) adds_task |= f->tasks[k].is_added && f->tasks[k].is_active;
    find_flaws(f, adds_task, out);
    for (size_t k = 0; k < f->n_tasks; k++)
        if (is_old(&f->tasks[k])) choose_uses(f, &f->tasks[k], &out->tasks[k]);
    out->outcome = choose_outcome(f, adds_task, out);
}

bool learning_rule_keeps_tasks(const struct learning_facts *f)
{
    for (size_t k = 0; k < f->n_tasks; k++)
        if (f->tasks[k].is_added) return false;
    return true;
}

size_t learning_rule_broken_task(const struct learning_facts *f)
{
    for (size_t k = 0; k < f->n_tasks; k++)
        if (is_old(&f->tasks[k]) && !f->tasks[k].remains.is_intact) return k;
    return SIZE_MAX;
}
