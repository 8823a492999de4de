/* A greedy search for faster settings (step_advice.h). */
#include "cli/plan/step_advice.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>

#include "cli/plan/larger_batch.h"

static const double MIN_SPEEDUP = 1.1;

struct step_candidate {
    struct step_cost cost;
    struct step_setup setup;
    size_t batch;
};

static double rows_per_s(const struct step_candidate *t)
{
    return (double)t->batch / step_model(&t->cost, &t->setup).step;
}

static bool is_faster(const struct step_candidate *from, const struct step_candidate *to)
{
    return rows_per_s(to) >= MIN_SPEEDUP * rows_per_s(from);
}

static void add(struct step_advice *a, const struct step_candidate *t, const char *set)
{
    assert(a->n < sizeof a->options / sizeof *a->options);
    struct step_option *o = &a->options[a->n++];
    snprintf(o->set, sizeof o->set, "%s", set);
    o->time = step_model(&t->cost, &t->setup);
    o->rows_per_s = rows_per_s(t);
}

/* Adds `next` to the advice if it is clearly faster than `best`. Afterwards both hold
 * the better of the two. */
static void consider(struct step_advice *a, struct step_candidate *best,
                     struct step_candidate *next, const char *set)
{
    if (is_faster(best, next)) {
        add(a, next, set);
        *best = *next;
    }
    *next = *best;
}

/* Doubles the batch size for as long as that is clearly faster. */
static struct step_candidate doubled(struct step_candidate t, size_t limit)
{
    while (2 * t.batch <= limit) {
        struct step_candidate twice = {step_cost_scaled(&t.cost, 2), t.setup,
                                       2 * t.batch};
        twice.setup.synchronous = fmin(2 * t.setup.synchronous, 1);
        if (!is_faster(&t, &twice)) break;
        t = twice;
    }
    return t;
}

struct step_advice step_advice(struct step_cost cost, struct step_setup setup,
                               size_t batch, uint64_t steps)
{
    struct step_candidate best = {cost, setup, batch}, next = best, alone = best;
    char set[64];
    alone.cost = step_cost_scaled(
        &cost, (double)(setup.hosts < setup.lanes ? setup.hosts : setup.lanes));
    alone.cost.lane_s = cost.lane_s;
    alone.setup.hosts = 1;
    struct step_advice a = {.one_host = rows_per_s(&alone)};
    add(&a, &best, "");
    next.setup.servers = setup.hosts;
    consider(&a, &best, &next,
             setup.servers_pinned ? "cluster.servers_on=[]" : "cluster.servers=auto");
    next.setup.bf16 = true;
    consider(&a, &best, &next, "cluster.wire=bf16");
    if (steps >= STEP_ADVICE_MIN_STALE_STEPS) next.setup.staleness = 1;
    consider(&a, &best, &next,
             setup.rows_stale ? "train.network_staleness=1" : "train.staleness=1");
    next = doubled(best, larger_batch_limit(batch, steps));
    snprintf(set, sizeof set, "train.batch_size=%zu", next.batch);
    consider(&a, &best, &next, set);
    a.batch = best.batch;
    return a;
}

void step_advice_print(const struct step_advice *a)
{
    printf("%-26s %8s %7s %7s %8s %7s %8s %10s %11s\n", "estimated step time, ms",
           "compute", "serve", "copy", "slowest", "wire", "step", "rows/s", "x one host");
    for (const struct step_option *o = a->options; o < a->options + a->n; o++)
        printf("%c %-24s %8.2f %7.2f %7.2f %8.2f %7.2f %8.2f %10.0f %11.2f\n",
               *o->set ? '+' : ' ', *o->set ? o->set : "as configured",
               1e3 * o->time.compute, 1e3 * o->time.serve, 1e3 * o->time.copy,
               1e3 * o->time.slowest, 1e3 * o->time.wire, 1e3 * o->time.step,
               o->rows_per_s, o->rows_per_s / a->one_host);
}

json_t *step_advice_json(const struct step_advice *a)
{
    json_t *list = json_array();
    for (const struct step_option *o = a->options; o < a->options + a->n; o++)
        json_array_append_new(
            list,
            json_pack("{s:s, s:f, s:f, s:f, s:f, s:f, s:f, s:f}", "set", o->set,
                      "compute_ms", 1e3 * o->time.compute, "serve_ms",
                      1e3 * o->time.serve, "copy_ms", 1e3 * o->time.copy, "slowest_ms",
                      1e3 * o->time.slowest, "wire_ms", 1e3 * o->time.wire, "step_ms",
                      1e3 * o->time.step, "rows_per_s", o->rows_per_s));
    return list;
}
