/* Warns if counters are stale when a model is evaluated (data/counters/arithmetic/freshness.h). That happens if the
 * evaluated rows begin long after the rows that their counters continue from. It also happens by the end of the
 * evaluated rows if these have no labels, since counters of labels then get no new events. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_PAUSE_H
#define MTPS_DATA_COUNTERS_FINISHED_PAUSE_H

#include "common/base/team.h"
#include "data/counters/finished/plan.h"

/* The times around the pause between the rows that counters continue from, such as training rows, and the evaluated
 * rows. Each array keeps the two most extreme distinct times, so that a single wrong time can be ignored. */
struct counter_pause {
    /* The two latest times of the rows before the evaluated ones, such as training rows; latest first. */
    double ends[2];
    double starts[2]; /* the two earliest times of the evaluated rows, earliest first; stored negated */
    double lasts[2];  /* the last times of the evaluated rows, the latest first */
    uint64_t renewed; /* bit i % 64 is set if some evaluated row updates counter i */
};

struct counter_pause counter_pause_empty(void);
void counter_pause_add(struct counter_pause *p, double time, bool is_evaluated);
/* Takes one evaluated row, and notes in p->renewed which of n counters it updates, since those do not go stale.
 * rows[i] holds the row's inputs for counter i. */
void counter_pause_renew(struct counter_pause *p, const struct counter_row *rows, size_t n);

void counter_pause_merge(struct counter_pause *to, const struct counter_pause *from);
/* Merges the times that all processes have noted into `out`. Collective. */
enum status counter_pause_unite(struct counter_pause *own, const struct team *team, struct counter_pause *out,
                                struct error *err) MUST_USE;
/* Warns if the counters are stale for the evaluated rows. Collective. pauses[plan->n_families] have the times of
 * this process's rows. The leader logs at most one line, which begins with `what`. */
enum status counter_pause_warn(struct counter_pause *pauses, const struct counter_plan *plan, const struct team *team,
                               const char *what, struct error *err) MUST_USE;

#endif
