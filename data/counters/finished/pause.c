#include "data/counters/finished/pause.h"

#include "common/base/read_warnings.h"
#include "common/base/text/duration.h"
#include "data/counters/arithmetic/freshness.h"

struct counter_pause counter_pause_empty(void)
{
    const double none = -(double)INFINITY;
    return (struct counter_pause){{none, none}, {none, none}, {none, none}, 0};
}

static void keep_highest(double two[2], double x)
{
    if (x > two[0]) {
        two[1] = two[0];
        two[0] = x;
    } else if (x < two[0] && x > two[1]) {
        two[1] = x;
    }
}

void counter_pause_add(struct counter_pause *p, double time, bool is_evaluated)
{
    if (is_evaluated) keep_highest(p->starts, -time);
    keep_highest(is_evaluated ? p->lasts : p->ends, time);
}

void counter_pause_renew(struct counter_pause *p, const struct counter_row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!isnan(rows[i].event.known)) p->renewed |= UINT64_C(1) << i % 64;
}

void counter_pause_merge(struct counter_pause *to, const struct counter_pause *from)
{
    for (size_t i = 0; i < 2; i++) {
        keep_highest(to->ends, from->ends[i]);
        keep_highest(to->starts, from->starts[i]);
        keep_highest(to->lasts, from->lasts[i]);
    }
    to->renewed |= from->renewed;
}

static void add_member(void *own, void *all)
{
    counter_pause_merge(all, own);
}

enum status counter_pause_unite(struct counter_pause *own, const struct team *team, struct counter_pause *out,
                                struct error *err)
{
    *out = counter_pause_empty();
    return team_fold(team, out, sizeof *out, add_member, own, err);
}

/* Returns the seconds between the last row that counters continue from and the first evaluated row, or 0 if there is
 * no pause. A single outlying time on either side that overlaps the other side is ignored. */
static double length_of(const struct counter_pause *p)
{
    double end = p->ends[0] > -p->starts[1] ? p->ends[1] : p->ends[0];
    double start = -p->starts[0] < p->ends[1] ? -p->starts[1] : -p->starts[0];
    /* A gap counts as a pause only if it is longer than the interval between neighbouring times on either side of
     * it. Otherwise, in a log that has only dates, every change to the next day would be a pause. */
    double step = fmin(p->ends[0] - p->ends[1], p->starts[0] - p->starts[1]);
    return isfinite(start - end) && start - end > step ? start - end : 0;
}

/* Returns how long counter i has had no event when the evaluated rows end, as happens if they lack their labels. It
 * is 0 if those rows give it events, and for a counter with a `where`, which may rightly match no row. */
static double age_at_end(const struct counter_pause *p, const struct counter_cfg *cfg, size_t i)
{
    if (cfg->where.text || p->renewed >> i % 64 & 1) return 0;
    double age = p->lasts[1] - p->ends[p->ends[0] > p->lasts[1]];
    return isfinite(age) ? age : 0;
}

static void warn_of_no_labels(const char *what, const struct counter_cfg *cfg, double seconds)
{
    char age[DURATION_SIZE], limit[DURATION_SIZE];
    read_warn((struct read_warning){.subject = what, .path = what},
              WARNED_PATH ": counter %s is stale for the last rows: no row has the value that it "
                          "counts, so it is %s old by then, and should be less than %s old; include "
                          "the labels that are known, or score a shorter period",
              cfg->name, duration_text_long(seconds, age), duration_text_long(counter_max_age(cfg), limit));
}

static void warn(const char *what, const struct counter_cfg *cfg, double seconds)
{
    char pause[DURATION_SIZE], period[DURATION_SIZE];
    read_warn((struct read_warning){.subject = what, .path = what},
              WARNED_PATH ": counter %s is stale for the first rows: they come %s after the rows that it "
                          "continues from, but its %s is %s; add the files of the time between, and select "
                          "the rows to score with `where`",
              cfg->name, duration_text_long(seconds, pause), cfg->window > 0 ? "window" : "half-life",
              duration_text_long(fmax(cfg->window, cfg->half_life), period));
}

enum status counter_pause_warn(struct counter_pause *pauses, const struct counter_plan *plan, const struct team *team,
                               const char *what, struct error *err)
{
    const struct counter_cfg *stalest = NULL, *unlabelled = NULL;
    double seconds = 0, last_age = 0;
    for (size_t k = 0; k < plan->n_families; k++) {
        const struct planned_family *f = &plan->families[k];
        struct counter_pause all;
        TRY(counter_pause_unite(&pauses[k], team, &all, err));
        keep_highest(all.ends, counter_plan_newest(plan, f->first)->times.latest);
        for (size_t i = 0; i < f->family.n; i++) {
            double max_age = counter_max_age(f->family.counters[i]);
            double age = age_at_end(&all, f->family.counters[i], i);
            if (age > max_age && (!unlabelled || max_age < counter_max_age(unlabelled))) {
                unlabelled = f->family.counters[i];
                last_age = age;
            }
            if (length_of(&all) <= max_age) continue;
            if (stalest && counter_max_age(stalest) <= max_age) continue;
            stalest = f->family.counters[i];
            seconds = length_of(&all);
        }
    }
    if (team_self(team)) return ST_OK;
    if (stalest)
        warn(what, stalest, seconds);
    else if (unlabelled)
        warn_of_no_labels(what, unlabelled, last_age);
    return ST_OK;
}
