#include "common/base/step_shapes.h"

#include <assert.h>

static const struct step_shape *nth(const struct step_shapes *s, size_t i)
{
    return i < s->n_earlier ? &s->earlier[i] : &s->now;
}

static uint64_t end_of(const struct step_shapes *s, size_t i)
{
    return i < s->n_earlier ? nth(s, i + 1)->first_step : UINT64_MAX;
}

static size_t index_at(const struct step_shapes *s, uint64_t step)
{
    size_t i = s->n_earlier;
    while (i && nth(s, i)->first_step > step) i--;
    return i;
}

static uint64_t steps_for(const struct step_shape *shape, uint64_t rows)
{
    assert(shape->batch_size);
    return (rows + shape->batch_size - 1) / shape->batch_size;
}

static bool cut_alike(const struct step_shape *a, const struct step_shape *b)
{
    return a->batch_size == b->batch_size && a->lanes == b->lanes && a->window_rows == b->window_rows;
}

bool step_shapes_equal(const struct step_shape *a, const struct step_shape *b)
{
    return cut_alike(a, b) && a->staleness == b->staleness && a->network_staleness == b->network_staleness &&
           a->bf16 == b->bf16;
}

const struct step_shape *step_shapes_at(const struct step_shapes *s, uint64_t step)
{
    return nth(s, index_at(s, step));
}

uint64_t step_shapes_last_cut(const struct step_shapes *s)
{
    size_t i = s->n_earlier;
    while (i && cut_alike(nth(s, i - 1), &s->now)) i--;
    return nth(s, i)->first_step;
}

uint64_t step_shapes_rows(const struct step_shapes *s, uint64_t first, uint64_t end)
{
    uint64_t rows = 0;
    for (size_t i = index_at(s, first); first < end; i++) {
        uint64_t stop = end_of(s, i) < end ? end_of(s, i) : end;
        rows += (stop - first) * nth(s, i)->batch_size;
        first = stop;
    }
    return rows;
}

uint64_t step_shapes_steps(const struct step_shapes *s, uint64_t first, uint64_t rows)
{
    size_t i = index_at(s, first);
    uint64_t step = first;
    for (; steps_for(nth(s, i), rows) > end_of(s, i) - step; step = end_of(s, i++))
        rows -= (end_of(s, i) - step) * nth(s, i)->batch_size;
    return step - first + steps_for(nth(s, i), rows);
}

/* Moves `p` on to the epoch that contains a later step, with unchanged batch settings. An epoch has n rows. */
static void move_to_epoch(struct epoch_part *p, uint64_t n, uint64_t step)
{
    uint64_t end = p->first_step + steps_for(&p->cut, p->rows);
    uint64_t per_epoch = steps_for(&p->cut, n);
    assert(per_epoch);
    if (step < end) return;
    p->epoch += 1 + (step - end) / per_epoch;
    p->epoch_step = p->first_step = step - (step - end) % per_epoch;
    p->rows = n;
}

struct epoch_part step_shapes_part(const struct step_shapes *s, uint64_t n, uint64_t step)
{
    struct epoch_part p = {.cut = *nth(s, 0), .rows = n, .end_step = UINT64_MAX};
    for (size_t i = 1; i <= s->n_earlier; i++) {
        const struct step_shape *next = nth(s, i);
        if (cut_alike(&p.cut, next)) continue;
        if (next->first_step > step) {
            p.end_step = next->first_step;
            break;
        }
        move_to_epoch(&p, n, next->first_step);
        p.rows = epoch_part_left(&p, next->first_step);
        p.first_step = next->first_step;
        p.cut = *next;
    }
    move_to_epoch(&p, n, step);
    uint64_t epoch_end = p.first_step + steps_for(&p.cut, p.rows);
    if (epoch_end < p.end_step) p.end_step = epoch_end;
    assert(p.first_step <= step && step < p.end_step);
    return p;
}

int64_t step_shapes_shift(const struct step_shapes *s, uint64_t n)
{
    if (!s->n_earlier) return 0;
    const struct epoch_part p = step_shapes_part(s, n, s->now.first_step);
    return (int64_t)((p.epoch + 1) * steps_for(&s->now, n)) - (int64_t)p.end_step;
}
