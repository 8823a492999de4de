/* Turns the evidence about one task into a verdict, and remembers it from pass to pass. */
#include "worker/guard/fitness.h"

#include <math.h>
#include <stdio.h>

static const double RECENT_ROWS = 8192; /* the recent rows that a task's remembered losses cover */
/* If a pass changes the scores by this many times the usual amount, and this many times the tolerance, the change
 * must be shown to be good before the model is served. */
static const double LEAP = 5;
enum { LEAST_UNLEARNT = 100 }; /* the fewest rows, scored before being learnt, that can show a model to be good */
enum { LEAST_TO_WIN = 1000 };  /* from so many rows on, a loss below the served version's needs no margin for noise */

/* ---- comparisons ---- */

static bool is_worse(const struct loss_pair *p, double tolerance)
{
    return loss_pair_exceeds(p, tolerance, CERTAIN_ALWAYS);
}

bool task_falls_short(const struct loss_pair *p, bool needs_proof, double tolerance)
{
    return loss_pair_exceeds(p, tolerance, needs_proof ? CERTAIN_FOR_PROOF : CERTAIN_ALWAYS);
}

/* Adds newer losses, and scales the older ones down so that the sums cover about `rows` rows.
 * Losses that cannot be compared are ignored. */
static void add_recent(struct loss_pair *p, const struct loss_pair *more, double rows)
{
    if (!(more->other > 0) || !isfinite(more->own)) return;
    double keep = p->rows ? fmin(fmax(rows - more->rows, 0) / p->rows, 1) : 0;
    *p = (struct loss_pair){keep * p->rows + more->rows,       keep * p->weight + more->weight,
                            keep * p->own + more->own,         keep * p->other + more->other,
                            keep * p->squares + more->squares, keep * p->noise + more->noise};
}

/* ---- verdicts ---- */

static bool unfit_by_bias(const struct task_evidence *e, char *why, size_t size)
{
    snprintf(why, size, "has a mean score of %.3g, but a mean label of %.3g", e->after / e->learnt.weight,
             e->labels / e->learnt.weight);
    return false;
}

/* Whether a newly added task may be served: its mean score must be near its mean label, and its recent loss clearly
 * below that of a constant score. A new task improves quickly, so each pass gives the losses of earlier passes less
 * weight. */
static bool new_task_is_fit(struct task_record *r, const struct task_evidence *e, char *why, size_t size)
{
    const struct loss_pair *s = &r->skill;
    add_recent(&r->skill, &e->skill, fmin(RECENT_ROWS, e->skill.rows + 0.8 * s->rows));
    if (task_is_biased(e)) return unfit_by_bias(e, why, size);
    if (s->rows >= EVIDENCE_LEAST_ROWS && s->other - s->own > CERTAIN_FOR_PROOF * loss_pair_deviation(s)) return true;
    snprintf(why, size, "is not yet clearly better than %s",
             e->is_recall ? "the most popular items" : "a constant score");
    return false;
}

bool task_is_harmed(const struct task_evidence *e, double tolerance)
{
    const double allowed = task_tolerance(e, tolerance);
    return is_worse(&e->unlearnt, allowed) || is_worse(&e->learnt, allowed);
}

/* Returns false if training on a pass has harmed the task, in one of two ways. The first is a loss that is worse
 * than the model's loss before the pass, on the rows that training scored before it learnt them, or on all sampled
 * rows scored after the pass. The second is a mean score that is far from the mean label, and further from it than
 * before the pass. */
static bool pass_did_no_harm(const struct task_evidence *e, double tolerance, char *why, size_t size)
{
    const struct loss_pair *p = is_worse(&e->unlearnt, tolerance) ? &e->unlearnt : &e->learnt;
    if (is_worse(p, tolerance)) {
        snprintf(why, size, "has a %s of %.4g, against %.4g before the pass", e->is_recall ? "recall" : "loss",
                 loss_pair_own(p, e->is_recall), loss_pair_other(p, e->is_recall));
        return false;
    }
    bool has_moved_away = fabs(e->after - e->labels) > fabs(e->before - e->labels);
    if (task_is_biased(e) && has_moved_away) return unfit_by_bias(e, why, size);
    return true;
}

static double movement_of(const struct task_evidence *e)
{
    return e->learnt.other > 0 ? e->movement / e->learnt.other : 0;
}

/* Whether training on a pass has changed the task's scores far more than usual, without evidence that the change is
 * good. The evidence would be enough rows that were scored during the pass before they were learnt. The answer is
 * always no for a model that is held back, since that must be compared with the served version anyway. */
static bool is_unproven_leap(const struct task_record *r, const struct task_evidence *e, double tolerance)
{
    bool is_measurable = r->movement > 0 && e->learnt.rows >= LEAST_UNLEARNT;
    bool is_leap = is_measurable && movement_of(e) > LEAP * fmax(r->movement, tolerance);
    bool lacks_proof = e->unlearnt.rows < LEAST_UNLEARNT;
    return r->state != TASK_HELD && is_leap && lacks_proof;
}

/* Returns the fraction by which training on a pass may raise a task's loss. That is `tolerance`, plus the model's
 * lead over the served version if it clearly has one. Without that allowance, a model that every pass harms a little
 * could never replace a served version that has become much worse. */
static double tolerance_with_lead(const struct loss_pair *p, double tolerance)
{
    if (p->rows < LEAST_UNLEARNT || !(p->own > 0)) return tolerance;
    double lead = p->other / (p->own + CERTAIN_FOR_PROOF * loss_pair_deviation(p));
    return fmax(tolerance, lead * (1 + tolerance) - 1);
}

/* Whether a held-back or hot-started model may be served again. Before the pass, it must not have lost to the served
 * version. If the two were not compared, it must not be clearly worse than a constant score. Retrieval tasks are
 * exempt from that, since a useful model may always stay below their baseline, the most popular items. */
static bool has_recovered(const struct task_evidence *e, struct standing standing, double tolerance, char *why,
                          size_t size)
{
    if (standing.has_lost) return false;
    if (standing.losses.rows > 0 || e->is_recall || !is_worse(&e->skill, tolerance)) return true;
    snprintf(why, size, "has %.3g times the loss of a constant score", e->skill.own / e->skill.other);
    return false;
}

void task_record_forget(struct task_record *r)
{
    *r = (struct task_record){.state = r->state == TASK_NEW ? TASK_NEW : TASK_TRUSTED};
}

/* Updates a task's record after the guard has judged whether the model is fit to be served. The task becomes trusted
 * if it is, and is otherwise held back, or stays new. Only a fit model updates r->movement, the estimate of how much
 * a pass usually changes the scores. */
static void update_record(struct task_record *r, const struct task_evidence *e, bool fit)
{
    if (fit) r->movement = fmax(movement_of(e), 0.8 * r->movement);
    if (fit || r->state != TASK_NEW) r->state = fit ? TASK_TRUSTED : TASK_HELD;
}

bool task_is_fit(struct task_record *r, const struct task_evidence *e, struct standing standing, double tolerance,
                 char *why, size_t size)
{
    bool fit = false;
    double allowed = tolerance_with_lead(&standing.losses, task_tolerance(e, tolerance));
    if (!e->finite)
        snprintf(why, size, "has scores that are not finite");
    else if (r->state == TASK_NEW)
        fit = new_task_is_fit(r, e, why, size);
    else if (r->state == TASK_HELD && !e->skill.rows)
        snprintf(why, size, "has no labels, so it is not known whether it has recovered");
    else if (is_unproven_leap(r, e, tolerance_with_lead(&standing.losses, tolerance)))
        snprintf(why, size, "has changed its scores far more than usual, which the next pass must confirm");
    else
        fit = pass_did_no_harm(e, allowed, why, size) &&
              (r->state == TASK_TRUSTED || has_recovered(e, standing, tolerance, why, size));
    update_record(r, e, fit);
    return fit;
}

/* Compares a model with the served version by running sums of their recent losses. If the sums show the model to be
 * worse, they are reset when new rows come, because the model has learnt more since. With `needs_proof`, a margin
 * for noise is added to the model's loss. The margin is dropped once the sums cover many rows, since a task with a
 * rare label might otherwise never be served. */
bool task_matches(struct loss_pair *recent, const struct loss_pair *more, bool is_recall, bool needs_proof,
                  double tolerance, char *why, size_t size)
{
    if (more->rows > 0 && is_worse(recent, tolerance)) *recent = (struct loss_pair){0};
    add_recent(recent, more, RECENT_ROWS);
    snprintf(why, size, "has a %s of %.4g on %.0f rows, against %.4g for the served one", is_recall ? "recall" : "loss",
             loss_pair_own(recent, is_recall), recent->rows, loss_pair_other(recent, is_recall));
    if (!needs_proof) return !is_worse(recent, tolerance);
    if (recent->rows < LEAST_UNLEARNT) return false;
    if (recent->rows >= LEAST_TO_WIN && recent->own <= recent->other) return true;
    double margin = recent->rows < RECENT_ROWS / 2 ? CERTAIN_FOR_PROOF * loss_pair_deviation(recent) : 0;
    return recent->own + margin <= recent->other * (1 + tolerance);
}
