#include "serve/score/blend/cautious.h"

#include <math.h>
#include <string.h>

static const double LEAST_GAIN_OF_TERM = 0.02; /* a term stays if it lowers the loss by so many nats per choice */
/* The model's predictions count as weaker than the score's terms about the item, such as popularity, only if the
 * latter's recall is higher by this factor. The model wins a close contest, because only its lists are personalised. */
static const double MARGIN = 1.03;

/* ---- recall ---- */

static bool is_repeat(const struct blend_problem *p, const float *terms)
{
    for (size_t j = 0; j < p->softmax.n_terms; j++)
        if (p->kinds[j] == TERM_OF_PAIR && terms[j] != 0) return true;
    return false;
}

struct blend_recall blend_recall_of(const struct blend_problem *p, const struct choice *c, const double *weights)
{
    const size_t d = p->softmax.n_terms;
    struct blend_recall r = {0};
    for (size_t i = 0; i < c->n_chosen; i++) {
        const double own = choice_score(c->terms + i * d, weights, d);
        const bool repeats = is_repeat(p, c->terms + i * d);
        size_t n_ahead = 0, n_new_ahead = 0;
        for (size_t other = 0; other < c->n && n_new_ahead < p->top_k; other++) {
            const double score = choice_score(c->terms + other * d, weights, d);
            if (other > i ? score < own : score <= own) continue;
            n_ahead++;
            n_new_ahead += !is_repeat(p, c->terms + other * d);
        }
        if (n_ahead < p->top_k) r.all += c->weights[i];
        if (n_ahead < p->top_k && repeats) r.repeats += c->weights[i];
        if (n_new_ahead < p->top_k && !repeats) r.discovered += c->weights[i];
    }
    return r;
}

static double discovered_by(const struct blend_problem *p, enum term_kind kind, const double *weights)
{
    double alone[CHOICE_MOST_TERMS] = {0}, sum = 0;
    for (size_t j = 0; j < p->softmax.n_terms; j++)
        if (p->kinds[j] == kind) alone[j] = weights[j];
    for (size_t i = 0; i < p->softmax.n; i++) sum += blend_recall_of(p, &p->softmax.choices[i], alone).discovered;
    return sum;
}

/* ---- the steps ---- */

struct fitted {
    struct choice_problem problem;
    double weights[CHOICE_MOST_TERMS], loss;
};

static struct fitted without_term(struct fitted f, size_t term)
{
    f.problem.is_fixed[term] = true;
    f.weights[term] = 0;
    f.loss = choices_fit(&f.problem, f.weights);
    return f;
}

/* Among the score's terms that depend only on the item, such as popularity, drops the one whose removal raises the
 * loss least, by setting its weight to 0. Returns false, and drops none, if the loss would rise by least_gain or
 * more, or if it is the last such term. */
static bool drop_weakest_term(const enum term_kind *kinds, struct fitted *f, double least_gain)
{
    struct fitted best = {.loss = INFINITY};
    size_t terms[CHOICE_MOST_TERMS], n = 0;
    for (size_t j = 0; j < f->problem.n_terms; j++)
        if (kinds[j] == TERM_OF_ITEM && !f->problem.is_fixed[j] && f->weights[j] != 0) terms[n++] = j;
    if (n < 2) return false;
    for (size_t i = 0; i < n; i++) {
        const struct fitted tried = without_term(*f, terms[i]);
        if (tried.loss < best.loss) best = tried;
    }
    if (best.loss - f->loss >= least_gain) return false;
    *f = best;
    return true;
}

/* Compares two rankings by their recall: one by the model's predictions alone, and one by item-only terms such as
 * popularity. The weights of the weaker set of terms are halved. The terms about the user-item pair are then fitted
 * again, so that items the user already knows keep their share of a list. */
static void halve_weaker_side(const struct blend_problem *p, struct fitted *f)
{
    const bool is_model_weaker =
        MARGIN * discovered_by(p, TERM_OF_MODEL, f->weights) < discovered_by(p, TERM_OF_ITEM, f->weights);
    const enum term_kind weaker = is_model_weaker ? TERM_OF_MODEL : TERM_OF_ITEM;
    for (size_t j = 0; j < f->problem.n_terms; j++) {
        if (p->kinds[j] == weaker && !f->problem.is_fixed[j]) f->weights[j] /= 2;
        f->problem.is_fixed[j] |= p->kinds[j] != TERM_OF_PAIR;
    }
    f->loss = choices_fit(&f->problem, f->weights);
}

void cautious_fit(const struct blend_problem *p, double *weights)
{
    struct fitted f = {.problem = p->softmax};
    double n_choices = 0;
    for (size_t i = 0; i < f.problem.n; i++) n_choices += choice_weight(&f.problem.choices[i]);
    memcpy(f.weights, f.problem.prior, sizeof f.weights);
    f.loss = choices_fit(&f.problem, f.weights);
    for (bool has_dropped = true; has_dropped;)
        has_dropped = drop_weakest_term(p->kinds, &f, LEAST_GAIN_OF_TERM * n_choices);
    halve_weaker_side(p, &f);
    memcpy(weights, f.weights, f.problem.n_terms * sizeof *weights);
}
