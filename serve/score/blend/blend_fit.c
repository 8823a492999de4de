#include "serve/score/blend/blend_fit.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/base/order.h"
#include "common/base/search.h"
#include "common/math/fmath.h"
#include "serve/infer/recommend/recommender.h"
#include "serve/score/list_queries.h"

#define WHAT "the lists that weights are fitted on"

enum { MOST_USERS = 4000, FEWEST_LISTS = 20 };

static const double LEAST_KNOWN = 0.25; /* with a lower share of known users, requests send their earlier rows */

struct fitting {
    const struct list_recall_spec *spec;
    const struct summands *blend;
    struct list_queries queries; /* one for each user; it borrows the rows and the threads */
    struct choice *choices;      /* [queries.n] each user's candidates, and which of them the user chose */
    double *wanted;              /* [queries.n] each user's total weight of held-out items; 0: user left out */
    double *times;               /* [queries.rows.n] the rows' times, ascending */
    struct blend_problem problem;
    bool has_pairs;
    bool *is_time; /* [n_places] the inputs that a row's time is read from */
    struct arena arena;
};

/* ---- the queries ---- */

static enum status find_time_inputs(struct fitting *f, struct error *err)
{
    const struct mtps_model *m = f->spec->model;
    bool *columns;
    ARENA_ARRAY(&f->arena, columns, m->schema->plan->n_columns);
    ARENA_ARRAY(&f->arena, f->is_time, m->inputs.n_places);
    TRY(arena_status(&f->arena, WHAT, err));
    loaded_choose_clocks(m, columns);
    loaded_find_places(m, columns, f->is_time);
    return ST_OK;
}

static int earlier_first(const void *a, const void *b)
{
    const double *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

static enum status sort_times(struct fitting *f, struct error *err)
{
    const struct list_requests *rows = &f->queries.rows;
    ARENA_ARRAY(&f->arena, f->times, rows->n + 1);
    TRY(arena_status(&f->arena, WHAT, err));
    for (size_t i = 0; i < rows->n; i++) f->times[i] = rows->v[i].time;
    qsort(f->times, rows->n, sizeof *f->times, earlier_first);
    return ST_OK;
}

/* Returns the weight of a held-out item whose row has this time. Earlier items weigh more: the weight halves with
 * each quarter of the held-out rows that precede it, and its mean is about 1. */
static double weight_at(const struct fitting *f, double time)
{
    const size_t n_earlier = search_count_before(f->times, f->queries.rows.n, sizeof *f->times, &time, order_doubles);
    return 3 * fmath_exp(-4 * M_LN2 * (double)n_earlier / (double)f->queries.rows.n);
}

/* Makes a test request that identifies a user, but has no time and no events. It is a copy of the user's first
 * request, whose rows to find are extended up to end_row. A failed allocation is recorded in the arena. */
static struct list_query by_id_alone(struct fitting *f, struct list_query first, size_t end_row)
{
    const size_t n = f->spec->model->inputs.n_wide;
    struct mtps_value *request = arena_take(&f->arena, n, sizeof *request);
    for (size_t i = 0; request && i < n; i++)
        if (!f->is_time[i]) request[i] = first.request[i];
    first.request = request;
    first.end = end_row;
    first.end_event = first.first_event;
    return first;
}

/* Chooses one query for each of at most MOST_USERS users, into f->queries.v. `all` is sorted by a hash of the user,
 * so its first users are a random sample. */
static enum status choose_queries(struct fitting *f, const struct list_queries *all, bool with_events,
                                  struct error *err)
{
    struct list_queries *q = &f->queries;
    q->n = 0;
    for (size_t end = 0; end < all->n && q->n < MOST_USERS;) {
        const struct list_query *first = &all->v[end];
        size_t n = 1;
        while (end + n < all->n && first[n].user == first->user) n++;
        end += n;
        if (!with_events)
            q->v[q->n++] = by_id_alone(f, *first, first[n - 1].end);
        else
            q->v[q->n++] = first[n == 1 ? 0 : 1 + hash_pair(first->user, n) % (n - 1)];
    }
    return arena_status(&f->arena, WHAT, err);
}

/* ---- their candidates ---- */

static const float *named_scores_of(const struct fitting *f, const struct mtps_recommendations *list, size_t i)
{
    return list->scores + i * mtps_n_scores(f->spec->model) + f->spec->model->outputs.n;
}

/* Whether a candidate's named score equals the weighted sum of its terms. Splitting the expression's text does not
 * prove that: `a * x - y` looks like one term with the weight a, but is not a * (x - y). */
static bool is_sum_of_terms(const struct fitting *f, const float *named)
{
    double sum = 0, size = 0;
    for (size_t j = 0; j < f->blend->n; j++) {
        const double part = f->problem.softmax.prior[j] * (double)named[f->blend->first_term + j];
        sum += part;
        size += fabs(part);
    }
    return fabs(sum - (double)named[f->blend->score]) <= 1e-5 * (1 + size);
}

struct targets {
    struct key_set items;
    double *weights, total; /* [items.n] the weights of a user's held-out items, and their sum */
};

static enum status find_targets(const struct fitting *f, const struct list_query *q, struct targets *t,
                                struct error *err)
{
    const struct logged_row *rows = f->queries.rows.v;
    t->weights = mem_zeroed(q->end - q->first, sizeof *t->weights);
    if (!t->weights) return mem_error(err, WHAT, (q->end - q->first) * sizeof *t->weights);
    for (size_t i = q->first; i < q->end; i++) {
        if (!rows[i].request) continue;
        const uint32_t place = key_set_add(&t->items, rows[i].item);
        if (place == SET_NONE) return mem_error(err, WHAT, sizeof rows[i].item);
        t->weights[place] = fmax(t->weights[place], weight_at(f, rows[i].time));
    }
    for (size_t i = 0; i < t->items.n; i++) {
        t->weights[i] /= (double)t->items.n;
        t->total += t->weights[i];
    }
    return ST_OK;
}

static void close_choice(struct choice *c)
{
    mem_free(c->terms);
    mem_free(c->weights);
    *c = (struct choice){0};
}

/* Copies the terms of a list's candidates into `c`, for fitting. A candidate without a score is left out, since it
 * comes last with any weights. */
static enum status add_candidates(const struct fitting *f, const struct mtps_recommendations *list,
                                  const struct targets *targets, struct choice *c, struct error *err)
{
    const size_t d = f->blend->n;
    c->terms = mem_zeroed(list->n * d, sizeof *c->terms);
    c->weights = mem_zeroed(list->n, sizeof *c->weights);
    if (!c->terms || !c->weights) return mem_error(err, WHAT, list->n * d * sizeof *c->terms);
    for (size_t i = 0; i < list->n; i++) {
        const float *named = named_scores_of(f, list, i);
        const struct text id = {list->items[i].u.text, list->items[i].n};
        if (isnan(named[f->blend->score])) continue;
        if (!is_sum_of_terms(f, named)) return summands_refuse(f->blend, err);
        float *place = c->terms + c->n++ * d;
        const uint32_t target = key_set_find(&targets->items, list_item_key(f->spec->model, id));
        if (target != SET_NONE) {
            c->weights[c->n_chosen] = targets->weights[target];
            memmove(place, c->terms + c->n_chosen * d, d * sizeof *place);
            place = c->terms + c->n_chosen++ * d;
        }
        memcpy(place, named + f->blend->first_term, d * sizeof *place);
    }
    if (!c->n_chosen) close_choice(c);
    return ST_OK;
}

/* Asks the model for one user's candidates. Items that the user has seen are included only if the score has terms
 * about the user-item pair. Such terms are 0 for all unseen items, so their weights could not be fitted otherwise.
 * Without such terms, leaving seen items out does not change the order of the others. */
static enum status ask(void *fitting, const struct list_turn *turn, struct error *err)
{
    const struct fitting *f = fitting;
    const struct mtps_query query = {.user = turn->query->request,
                                     .top_k = f->problem.top_k,
                                     .by = f->blend->ranking.scores.key[f->blend->score],
                                     .keeps_seen = f->has_pairs ? MTPS_KEEP_SEEN : 0};
    struct mtps_recommendations list;
    struct targets targets = {0};
    TRY(recommender_candidates(turn->scorer, &query, &list, err));
    if (list.is_popular || !list.n) return ST_OK;
    enum status st = find_targets(f, turn->query, &targets, err);
    if (st == ST_OK) st = add_candidates(f, &list, &targets, &f->choices[turn->index], err);
    f->wanted[turn->index] = targets.total;
    key_set_close(&targets.items);
    mem_free(targets.weights);
    return st;
}

static void drop_choices(struct fitting *f)
{
    for (size_t i = 0; i < f->queries.n; i++) {
        close_choice(&f->choices[i]);
        f->wanted[i] = 0;
    }
}

static enum status collect_choices(struct fitting *f, const struct list_queries *all, struct error *err)
{
    size_t n_known = 0;
    f->queries = *all;
    f->queries.n = 0;
    ARENA_ARRAY(&f->arena, f->queries.v, MOST_USERS);
    ARENA_ARRAY(&f->arena, f->choices, MOST_USERS);
    ARENA_ARRAY(&f->arena, f->wanted, MOST_USERS);
    TRY(find_time_inputs(f, err));
    TRY(sort_times(f, err));
    TRY(choose_queries(f, all, false, err));
    TRY(list_queries_ask(&f->queries, ask, f, err));
    for (size_t i = 0; i < f->queries.n; i++) n_known += f->wanted[i] > 0;
    if ((double)n_known >= LEAST_KNOWN * (double)f->queries.n) return ST_OK;
    drop_choices(f);
    TRY(choose_queries(f, all, true, err));
    return list_queries_ask(&f->queries, ask, f, err);
}

/* ---- judging the weights ---- */

/* Adds one user's recall under the configured weights and under the fitted ones to the sums in `out`. At this stage
 * out->error holds the sum of the squared differences between the two. */
static void add_user(const struct fitting *f, const struct choice *c, const double *weights, struct blend_fit *out)
{
    const struct blend_recall fitted = blend_recall_of(&f->problem, c, weights);
    const double configured = blend_recall_of(&f->problem, c, f->problem.softmax.prior).all;
    out->configured += configured;
    out->fitted += fitted.all;
    out->repeats += fitted.repeats;
    out->error += (fitted.all - configured) * (fitted.all - configured);
}

static void cross_validate(const struct fitting *f, struct blend_fit *out)
{
    const size_t cuts[] = {0, f->queries.n / 2, f->queries.n};
    for (size_t half = 0; half < 2; half++) {
        struct blend_problem others = f->problem;
        double weights[CHOICE_MOST_TERMS];
        others.softmax.choices += cuts[1 - half];
        others.softmax.n = cuts[2 - half] - cuts[1 - half];
        cautious_fit(&others, weights);
        for (size_t i = cuts[half]; i < cuts[half + 1]; i++) add_user(f, &f->choices[i], weights, out);
    }
    double wanted = 0;
    for (size_t i = 0; i < f->queries.n; i++) {
        wanted += f->wanted[i];
        out->n_users += f->wanted[i] > 0;
    }
    const double gain = out->fitted - out->configured;
    out->repeats = out->fitted > 0 ? out->repeats / out->fitted : 0;
    out->configured /= wanted;
    out->fitted /= wanted;
    out->error = sqrt(fmax(0, out->error - gain * gain / (double)out->n_users)) / wanted;
}

/* ---- the whole ---- */

static void state_problem(struct fitting *f)
{
    const struct summands *b = f->blend;
    struct choice_problem *p = &f->problem.softmax;
    f->problem.kinds = b->kinds;
    f->problem.top_k = f->spec->settings->metrics.top_k.v[0];
    p->n_terms = b->n;
    for (size_t j = 0; j < b->n; j++) {
        p->is_fixed[j] = b->params[j] == SIZE_MAX;
        p->prior[j] = p->is_fixed[j] ? 1 : b->ranking.value[b->params[j]];
        p->least[j] = b->kinds[j] == TERM_OF_PAIR || p->prior[j] < 0 ? -(double)INFINITY : 0;
        f->has_pairs |= b->kinds[j] == TERM_OF_PAIR;
    }
}

static enum status check_evidence(const struct fitting *f, struct error *err)
{
    size_t n = 0;
    for (size_t i = 0; i < f->queries.n; i++) n += f->choices[i].n_chosen > 0;
    if (n >= FEWEST_LISTS) return ST_OK;
    error_set(err, ST_DATA,
              "only %zu lists of known users have a held-out item among their candidates, but fitting needs %d", n,
              FEWEST_LISTS);
    return error_hint(err, ST_DATA, "hold out more rows, or keep the configured weights");
}

static enum status fit(struct fitting *f, struct list_queries *all, struct blend_fit *out, struct error *err)
{
    if (f->spec->model->named.n != f->blend->ranking.scores.n) {
        error_set(err, ST_USAGE, "ranking.scores: a score reads a task that bundles do not give");
        return error_hint(err, ST_USAGE, "leave it out with --set ranking.scores.NAME=null");
    }
    TRY(list_queries_open(f->spec, all, err));
    state_problem(f);
    TRY(collect_choices(f, all, err));
    TRY(check_evidence(f, err));
    f->problem.softmax.choices = f->choices;
    f->problem.softmax.n = f->queries.n;
    cautious_fit(&f->problem, out->weights);
    cross_validate(f, out);
    out->early = list_queries_early_share(all);
    return ST_OK;
}

enum status blend_fit(const struct list_recall_spec *spec, const struct summands *blend, struct blend_fit *out,
                      struct error *err)
{
    struct fitting f = {.spec = spec, .blend = blend};
    *out = (struct blend_fit){0};
    struct list_queries all = {0};
    enum status st = fit(&f, &all, out, err);
    drop_choices(&f);
    list_queries_close(&all);
    arena_close(&f.arena);
    return st;
}
