/* Measures how much processor time each phase of a training step takes (bench_phases.h). */
#include "worker/bench/bench_phases.h"

#include <stdlib.h>

#include "common/base/mem.h"

enum { MIN_STEPS = 8 };

static enum status measure_round(struct trainer *t, struct threads *threads, struct step_phases *p, struct error *err)
{
    /* The number of steps is rounded up to a multiple of the threads, because batches are built for that many steps
     * at once. */
    size_t n = threads_size(threads), steps = (MIN_STEPS + n - 1) / n * n;
    enum status st = ST_OK;
    threads_measure(threads, &p->account);
    for (; st == ST_OK && p->steps < steps; p->steps++) {
        uint32_t flags = 0;
        st = trainer_step(t, &flags, err);
    }
    threads_measure(threads, NULL);
    p->total_s = p->critical_s = p->account.serial_s / (double)steps;
    for (size_t i = 0; i < p->account.n_phases; i++) {
        const struct threads_phase *phase = &p->account.phases[i];
        p->total_s += phase->total_s / (double)steps;
        p->critical_s += phase->busiest_s / (double)steps;
        p->barriers += (double)phase->barriers / (double)steps;
    }
    return st;
}

static int by_critical_path(const void *a, const void *b)
{
    double x = ((const struct step_phases *)a)->critical_s;
    double y = ((const struct step_phases *)b)->critical_s;
    return (x > y) - (x < y);
}

enum status bench_phases(struct trainer *t, struct threads *threads, size_t rounds, struct step_phases *out,
                         struct error *err)
{
    struct step_phases *all = mem_zeroed(rounds, sizeof *all);
    if (all == NULL) return mem_error(err, "bench", rounds * sizeof *all);
    enum status st = ST_OK;
    for (size_t r = 0; st == ST_OK && r < rounds; r++) st = measure_round(t, threads, &all[r], err);
    qsort(all, rounds, sizeof *all, by_critical_path);
    *out = all[rounds / 2];
    mem_free(all);
    return st;
}

json_t *bench_phases_json(const struct step_phases *p)
{
    double steps = (double)p->steps, us = 1e6 / steps;
    json_t *phases = json_array();
    for (size_t i = 0; i < p->account.n_phases; i++) {
        const struct threads_phase *phase = &p->account.phases[i];
        json_array_append_new(phases, json_pack("{s:s, s:f, s:f, s:f}", "name", phase->name, "total_us",
                                                phase->total_s * us, "busiest_us", phase->busiest_s * us, "barriers",
                                                (double)phase->barriers / steps));
    }
    return json_pack("{s:f, s:f, s:f, s:f, s:f, s:o}", "total_us", 1e6 * p->total_s, "critical_path_us",
                     1e6 * p->critical_s, "barriers", p->barriers, "serial_us", p->account.serial_s * us,
                     "predicted_us", 1e6 * (p->critical_s + p->barriers * BENCH_BARRIER_S), "phases", phases);
}
