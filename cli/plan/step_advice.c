/* A greedy search for faster settings (step_advice.h). */
#include "cli/plan/step_advice.h"

#include <assert.h>
#include <stdio.h>

#include "common/base/smaller.h"

static const double MIN_SPEEDUP = 1.1, MIN_EFFICIENCY = 0.5;

/* The measurements of a job with one batch size: on the hosts that were asked for, and in one process. */
struct job_pair {
    struct step_job asked, alone;
};

static enum status measure_pair(const struct step_advice_spec *spec, bool auto_batch, struct job_pair *out,
                                struct error *err)
{
    TRY(spec->measure(spec->arg, spec->hosts, auto_batch, &out->asked, err));
    out->alone = out->asked;
    return spec->hosts == 1 ? ST_OK : spec->measure(spec->arg, 1, auto_batch, &out->alone, err);
}

static struct step_speed speed_of(struct step_job j, const bool takes[STEP_CHANGES], const struct step_job *alone)
{
    if (takes[STEP_CHANGE_SERVERS]) j.setup.servers = j.setup.hosts;
    if (takes[STEP_CHANGE_WIRE]) j.setup.bf16 = true;
    if (takes[STEP_CHANGE_STALENESS]) j.setup.staleness = 1;
    const struct step_time time = step_model(&j.cost, &j.setup);
    return (struct step_speed){.set = "",
                               .hosts = j.setup.hosts,
                               .time = time,
                               .rows_per_s = (double)j.rows / time.step,
                               .speedup = step_model(&alone->cost, &alone->setup).step / time.step};
}

/* Adds a change of settings to the advice if it makes the job clearly faster than the changes so far do. */
static enum status consider(const struct step_advice_spec *spec, enum step_change change, struct job_pair *best,
                            struct step_advice *a, struct error *err)
{
    struct job_pair next = *best;
    if (!spec->sets[change]) return ST_OK;
    if (change == STEP_CHANGE_STALENESS &&
        (a->takes[STEP_CHANGE_BATCH] || next.asked.steps < STEP_ADVICE_MIN_STALE_STEPS))
        return ST_OK;
    if (change == STEP_CHANGE_BATCH) TRY(measure_pair(spec, true, &next, err));
    a->takes[change] = true;
    struct step_speed speed = speed_of(next.asked, a->takes, &next.alone);
    a->takes[change] = speed.rows_per_s >= MIN_SPEEDUP * a->options[a->n - 1].rows_per_s;
    if (!a->takes[change]) return ST_OK;
    speed.set = spec->sets[change];
    a->options[a->n++] = speed;
    *best = next;
    return ST_OK;
}

/* Records the job's speed on some number of hosts in the advice. Returns false if the speedup per host is below
 * MIN_EFFICIENCY. It would be even lower with more hosts, so the caller need not try those. */
static bool add_hosts(struct step_advice *a, struct step_speed speed)
{
    assert(a->n_by_hosts < sizeof a->by_hosts / sizeof *a->by_hosts);
    a->by_hosts[a->n_by_hosts++] = speed;
    if (speed.speedup < MIN_EFFICIENCY * (double)speed.hosts) return false;
    if (speed.speedup >= MIN_SPEEDUP * a->pays.speedup) a->pays = speed;
    return true;
}

static enum status compare_hosts(const struct step_advice_spec *spec, const struct job_pair *best,
                                 struct step_advice *a, struct error *err)
{
    const struct step_speed asked = a->options[a->n - 1];
    size_t hosts = 1;
    bool goes_on = add_hosts(a, speed_of(best->alone, a->takes, &best->alone));
    for (size_t i = 0; goes_on && i < STEP_ADVICE_MOST_DOUBLINGS; i++) {
        struct step_job job = best->asked;
        if (hosts < asked.hosts && asked.hosts < 2 * hosts) add_hosts(a, asked);
        hosts *= 2;
        if (hosts != asked.hosts) TRY(spec->measure(spec->arg, hosts, a->takes[STEP_CHANGE_BATCH], &job, err));
        goes_on = add_hosts(a, speed_of(job, a->takes, &best->alone));
    }
    if (hosts < asked.hosts) add_hosts(a, asked);
    return ST_OK;
}

enum status step_advice(const struct step_advice_spec *spec, struct step_advice *out, struct error *err)
{
    struct job_pair best;
    *out = (struct step_advice){0};
    TRY(measure_pair(spec, false, &best, err));
    out->options[out->n++] = speed_of(best.asked, out->takes, &best.alone);
    for (enum step_change c = STEP_CHANGE_NONE + 1; c < STEP_CHANGES; c++) TRY(consider(spec, c, &best, out, err));
    return compare_hosts(spec, &best, out, err);
}

size_t step_advice_hosts(const struct step_advice *a)
{
    return smaller(a->options->hosts, a->pays.hosts);
}

bool step_advice_helps_one(const struct step_advice *a, size_t i)
{
    const struct step_speed *with = &a->options[i], *without = with - 1;
    return with->rows_per_s / with->speedup >= MIN_SPEEDUP * without->rows_per_s / without->speedup;
}

/* ---- printing ---- */

static void print_speed(char mark, const char *name, const struct step_speed *o)
{
    printf("%c %-24s %8.2f %7.2f %7.2f %8.2f %7.2f %8.2f %10.0f %11.2f\n", mark, name, 1e3 * o->time.compute,
           1e3 * o->time.serve, 1e3 * o->time.copy, 1e3 * o->time.slowest, 1e3 * o->time.wire, 1e3 * o->time.step,
           o->rows_per_s, o->speedup);
}

void step_advice_print(const struct step_advice *a)
{
    printf("%-26s %8s %7s %7s %8s %7s %8s %10s %11s\n", "estimated step time, ms", "compute", "serve", "copy",
           "slowest", "wire", "step", "rows/s", "x one host");
    for (const struct step_speed *o = a->options; o < a->options + a->n; o++)
        print_speed(*o->set ? '+' : ' ', *o->set ? o->set : "as configured", o);
    puts("with these settings, on");
    for (const struct step_speed *o = a->by_hosts; o < a->by_hosts + a->n_by_hosts; o++) {
        char name[32];
        snprintf(name, sizeof name, "%zu host%s", o->hosts, o->hosts == 1 ? "" : "s");
        print_speed(' ', name, o);
    }
    printf("hosts that pay    %zu", a->pays.hosts);
    if (a->pays.hosts > 1) printf(", at %.1f times the speed of one", a->pays.speedup);
    puts("; more would gain little, or work at under half their speed");
}

json_t *step_advice_json(const struct step_advice *a)
{
    json_t *list = json_array(), *by_hosts = json_array();
    for (const struct step_speed *o = a->options; o < a->options + a->n; o++)
        json_array_append_new(list, json_pack("{s:s, s:f, s:f, s:f, s:f, s:f, s:f, s:f, s:f}", "set", o->set,
                                              "compute_ms", 1e3 * o->time.compute, "serve_ms", 1e3 * o->time.serve,
                                              "copy_ms", 1e3 * o->time.copy, "slowest_ms", 1e3 * o->time.slowest,
                                              "wire_ms", 1e3 * o->time.wire, "step_ms", 1e3 * o->time.step,
                                              "rows_per_s", o->rows_per_s, "speedup", o->speedup));
    for (const struct step_speed *o = a->by_hosts; o < a->by_hosts + a->n_by_hosts; o++)
        json_array_append_new(by_hosts, json_pack("{s:I, s:f, s:f}", "hosts", (json_int_t)o->hosts, "rows_per_s",
                                                  o->rows_per_s, "speedup", o->speedup));
    return json_pack("{s:o, s:o, s:I}", "speed", list, "by_hosts", by_hosts, "hosts_that_pay",
                     (json_int_t)a->pays.hosts);
}
