#include "worker/state/train_state.h"

#include <math.h>
#include <string.h>

#include "data/prepared/learnt/record.h"
#include "worker/state/part_functions.h"

enum { POSITION_WORDS = sizeof(struct pass_position) / sizeof(uint64_t) };

size_t train_state_list(const struct train_state *s, struct train_state_arrays *m,
                        struct named_array *out)
{
    *m = (struct train_state_arrays){
        .counts = {s->step, s->updates, s->skipped, s->stale, s->best_step,
                   (uint64_t)s->has_best | (uint64_t)s->stopped_early << 1},
        .past = {s->past.steps, s->past.sparse_updates, s->past.dense_updates},
        .evicted = s->evicted,
        .reals = {s->epoch, s->best},
        .position = s->position};
    out[0] = (struct named_array){"counts", DTYPE_U64, TRAIN_STATE_COUNTS, 0, 0, m->counts};
    out[1] = (struct named_array){"reals", DTYPE_F64, TRAIN_STATE_REALS, 0, 0, m->reals};
    out[2] = (struct named_array){"past", DTYPE_U64, TRAIN_STATE_PAST, 0, 0, m->past};
    memcpy(m->days, s->days, s->n_days * sizeof *s->days);
    size_t n = 3;
    if (s->n_days) out[n++] = (struct named_array){"days", DTYPE_U64, s->n_days, 0, 0, m->days};
    bool has_ends = false;
    for (size_t i = 0; i < s->n_days; i++) has_ends |= !isnan(m->ends[i] = s->ends[i]);
    if (has_ends) out[n++] = (struct named_array){"day_ends", DTYPE_F64, s->n_days, 0, 0, m->ends};
    if (s->evicted) out[n++] = (struct named_array){"evicted", DTYPE_U64, 1, 0, 0, &m->evicted};
    if (s->position.rows)
        out[n++] = (struct named_array){"one_pass", DTYPE_U64, POSITION_WORDS, 0, 0, &m->position};
    return n;
}

static const void *find(struct ckpt *ckpt, const char *name, enum dtype type, size_t rows)
{
    const struct named_array *a = ckpt_find_state(ckpt, name);
    return a && a->type == type && a->rows == rows && !a->cols ? a->data : NULL;
}

enum status train_state_read(struct ckpt *ckpt, struct train_state *s, struct error *err)
{
    TRY(ckpt_read_state(ckpt, err));
    const uint64_t *counts = find(ckpt, "counts", DTYPE_U64, TRAIN_STATE_COUNTS);
    const double *reals = find(ckpt, "reals", DTYPE_F64, TRAIN_STATE_REALS);
    /* Checkpoints of versions without a hot start have no past. */
    const uint64_t *past = find(ckpt, "past", DTYPE_U64, TRAIN_STATE_PAST);
    if (!counts || !reals)
        return error_set(err, ST_NOINPUT,
                         "train_state.h5: the arrays 'counts' and 'reals' are missing or have an "
                         "unexpected shape");
    *s = (struct train_state){.step = counts[0],
                              .updates = counts[1],
                              .skipped = counts[2],
                              .stale = counts[3],
                              .best_step = counts[4],
                              .has_best = counts[5] & 1,
                              .stopped_early = counts[5] >> 1 & 1,
                              .epoch = reals[0],
                              .best = reals[1]};
    if (past) s->past = (struct wire_past){past[0], past[1], past[2]};
    const uint64_t *evicted = find(ckpt, "evicted", DTYPE_U64, 1);
    if (evicted) s->evicted = *evicted;
    const struct pass_position *position = find(ckpt, "one_pass", DTYPE_U64, POSITION_WORDS);
    if (position) s->position = *position;
    const double *times = find(ckpt, LEARNT_TIMES_ARRAY, DTYPE_F64, 2);
    s->end = times ? times[1] : (double)NAN;
    const struct named_array *days = ckpt_find_state(ckpt, "days");
    if (!days) return ST_OK;
    if (days->type != DTYPE_U64 || days->cols || days->rows > TRAIN_STATE_DAYS)
        return error_set(err, ST_NOINPUT,
                         "train_state.h5: the array 'days' has an unexpected shape");
    s->n_days = days->rows;
    memcpy(s->days, days->data, s->n_days * sizeof *s->days);
    const double *ends = find(ckpt, "day_ends", DTYPE_F64, s->n_days);
    for (size_t i = 0; i < s->n_days; i++) s->ends[i] = ends ? ends[i] : (double)NAN;
    return ST_OK;
}

enum status store_progress(const struct run_parts *state, struct state_arrays *out,
                           UNUSED struct error *err)
{
    struct train_state_arrays memory;
    struct named_array arrays[TRAIN_STATE_ARRAYS];
    size_t n = train_state_list(state->progress, &memory, arrays);
    state_arrays_copy(out, arrays, n);
    return ST_OK;
}

enum status load_progress(struct run_parts *state, struct ckpt *from, struct error *err)
{
    return train_state_read(from, state->progress, err);
}

/* A run without a step has seen nothing: it is no day. */
void train_state_next_day(const struct train_state *s, struct train_state *next)
{
    size_t dropped = s->step && s->n_days == TRAIN_STATE_DAYS;
    next->n_days = s->n_days - dropped;
    memcpy(next->days, s->days + dropped, next->n_days * sizeof *s->days);
    memcpy(next->ends, s->ends + dropped, next->n_days * sizeof *s->ends);
    if (!s->step) return;
    next->ends[next->n_days] = s->end;
    next->days[next->n_days++] = s->past.steps;
}

uint64_t train_state_since(const struct train_state *s, size_t n)
{
    size_t before = n - (s->step > 0); /* days of runs before this one */
    if (!before) return s->past.steps;
    return before <= s->n_days ? s->days[s->n_days - before] : 0;
}

uint64_t train_state_expired(const struct train_state *s, double period)
{
    double age = 0, later = s->end;
    for (size_t i = s->n_days; i-- > 0 && period > 0;) {
        if (isnan(s->ends[i])) continue;
        if (later > s->ends[i]) age += fmin(later - s->ends[i], period / 2);
        if (age > period) return i + 1 < s->n_days ? s->days[i + 1] : s->past.steps;
        later = fmin(later, s->ends[i]);
    }
    return 0;
}
