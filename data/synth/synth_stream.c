#include "data/synth/synth_stream.h"

#include <math.h>

#include "data/synth/synth_random.h"

enum { CATEGORIES = 20, DEVICES = 4, OLD_ITEMS = 1000, DAY = 24, HOUR = 3600 };
enum { OLDEST_HOURS = 10 * DAY };         /* the greatest age at which a short-lived item is still shown */
static const uint64_t START = 1767225600; /* 2026-01-01 00:00 UTC */
static const double OLD_SHARE = 0.2, MEAN_AGE_HOURS = 16;
static const double biases[SYNTH_STREAM_TASKS] = {-1.4, -3.3, -2};

/* Each kind of effect on the labels has its own stream of random numbers. */
enum effect { OF_USER, OF_ITEM, OF_CATEGORY, OF_TASTE, OF_DEVICE, OF_TRAIT };

/* cos(2 pi turns) */
static double wave(double turns)
{
    return fmath_cos_pi(2 * fabs(turns - floor(turns + 0.5)));
}

/* The daily rhythm at this hour, from -1 to 1. Its peak is at 20:00. */
static double time_of_day(uint64_t hour)
{
    return wave((double)((hour + 4) % DAY) / DAY);
}

uint64_t synth_stream_rows(uint64_t mean, uint64_t hour)
{
    return (uint64_t)fmax((double)mean * (1 + 0.6 * time_of_day(hour)) + 0.5, 1);
}

/* Turns a uniform u into one of n ranks: about Zipf with exponent 1, with a flatter head. */
static uint64_t zipf(double u, size_t n)
{
    const double head = 20;
    return (uint64_t)(head * (fmath_exp(u * fmath_log1p((double)n / head)) - 1));
}

static uint64_t draw_item(const struct synth_stream_spec *s, const struct rng *r, uint64_t index, uint64_t hour)
{
    double u = rng_uniform(r, index, 1);
    if (!s->new_items || rng_uniform(r, index, 2) < OLD_SHARE) return zipf(u, OLD_ITEMS);
    uint64_t age = (uint64_t)fmin(-MEAN_AGE_HOURS * fmath_log1p(-u), OLDEST_HOURS);
    u = rng_uniform(r, index, 3);
    return OLD_ITEMS + (hour + OLDEST_HOURS - age) * s->new_items + (uint64_t)(u * u * (double)s->new_items);
}

static struct rng stream_of(const struct synth_stream_spec *s, enum effect kind)
{
    return synth_stream(s->seed, SYNTH_STREAM_IDS + kind);
}

/* The standard normal effect of an id on a task's logit, of which the tasks share half. Each `set` is an independent
 * draw. */
static double effect(const struct synth_stream_spec *s, enum effect kind, uint64_t id, uint32_t task, uint32_t set)
{
    struct rng r = stream_of(s, kind);
    uint32_t shared = set * (SYNTH_STREAM_TASKS + 1);
    return M_SQRT1_2 * (synth_normal(&r, id, shared) + synth_normal(&r, id, shared + 1 + task));
}

static double drifting_effect(const struct synth_stream_spec *s, enum effect kind, uint64_t id, uint32_t task,
                              uint64_t hour)
{
    double turns = s->drift * (double)hour / DAY / (2 * M_PI);
    return wave(turns) * effect(s, kind, id, task, 0) + wave(turns - 0.25) * effect(s, kind, id, task, 1);
}

static double logit_of(const struct synth_stream_spec *s, const struct synth_stream_row *row, uint32_t task,
                       uint64_t hour)
{
    double length = fmath_log2((double)row->length / 60);
    return biases[task] + s->rhythm * time_of_day(hour) - (task == 2 ? 0.6 : 0.1) * length +
           0.9 * effect(s, OF_ITEM, row->item, task, 0) + 0.6 * drifting_effect(s, OF_USER, row->user, task, hour) +
           0.5 * drifting_effect(s, OF_CATEGORY, row->category, task, hour) +
           0.3 * effect(s, OF_TASTE, row->user * CATEGORIES + row->category, task, 0) +
           0.2 * effect(s, OF_DEVICE, row->device, task, 0);
}

struct synth_stream_row synth_stream_row(const struct synth_stream_spec *s, uint64_t hour, uint64_t index,
                                         uint64_t n_rows)
{
    struct rng r = synth_stream(s->seed, SYNTH_STREAM_ROWS + hour);
    struct rng traits = stream_of(s, OF_TRAIT);
    struct synth_stream_row row = {.time = START + hour * HOUR + index * HOUR / n_rows,
                                   .user = zipf(rng_uniform(&r, index, 0), s->users),
                                   .item = draw_item(s, &r, index, hour)};
    row.device = rng_u64(&traits, row.user, 0) % DEVICES;
    row.category = rng_u64(&traits, row.item, 1) % CATEGORIES;
    row.length = 1 + (uint64_t)(60 * fmath_exp(0.7 * synth_normal(&traits, row.item, 2)));
    for (uint32_t k = 0; k < SYNTH_STREAM_TASKS; k++) {
        row.probability[k] = fmath_sigmoid(logit_of(s, &row, k, hour));
        row.label[k] = rng_uniform(&r, index, 4 + k) < row.probability[k];
    }
    return row;
}
