#include "worker/step/reply_queue.h"

#include <assert.h>
#include <string.h>

#include "common/base/mem.h"

struct answers {
    struct answers_spec spec;
    struct kept *kept; /* [depth] */
    size_t depth;
    uint64_t n_sent, n_got;
    uint64_t next, end; /* steps whose rows are to be asked for */
    struct kept *past;  /* [n_past] of the steps from the start on, from the checkpoint */
    size_t n_past;
    struct arena *arena; /* owns what `past` points to */
};

static enum status fill(struct answers *a, struct error *err)
{
    struct stale *s = &a->spec.stale;
    const struct late *late = a->spec.late;
    /* What cannot be had any more is not needed. */
    if (a->spec.start > s->fresh && !late) s->fresh = a->spec.start;
    a->n_past = a->spec.start > s->fresh ? late->n_steps : 0;
    a->next = a->spec.start + a->n_past;
    a->end = a->spec.end + s->rows;
    a->depth = stale_depth(s);
    a->kept = mem_zeroed(a->depth, sizeof *a->kept);
    a->past = mem_zeroed(a->n_past + 1, sizeof *a->past);
    if (!a->kept || !a->past)
        return mem_error(err, "answers", a->depth * sizeof *a->kept);
    return arena_create(&a->arena, err);
}

enum status answers_create(const struct answers_spec *spec, struct answers **out,
                           struct error *err)
{
    struct answers *a = mem_zeroed(1, sizeof *a);
    if (!a) return mem_error(err, "answers", sizeof *a);
    a->spec = *spec;
    enum status st = fill(a, err);
    if (st != ST_OK) {
        answers_destroy(a);
        return st;
    }
    *out = a;
    return ST_OK;
}

void answers_destroy(struct answers *a)
{
    if (!a) return;
    arena_destroy(a->arena);
    mem_free(a->kept);
    mem_free(a->past);
    mem_free(a);
}

/* ---- messages ---- */

uint64_t answers_next(const struct answers *a, uint64_t updates)
{
    const struct stale *s = &a->spec.stale;
    bool now = a->next < a->end && stale_updates(a->next, s->rows, s->fresh) == updates;
    return now ? a->next : NO_STEP;
}

uint64_t answers_ahead(const struct answers *a, uint64_t updates)
{
    uint64_t end = updates + a->spec.stale.rows + 1;
    return end < a->end ? end : a->end;
}

void answers_sent(struct answers *a, const struct wire_step *m, uint64_t rows_of)
{
    assert(a->n_sent - a->n_got < a->depth);
    a->kept[a->n_sent++ % a->depth] = (struct kept){
        .updates = m->step, .rows_of = rows_of, .pushed = !(m->flags & WIRE_NO_PUSH)};
    if (rows_of != NO_STEP) a->next++;
}

bool answers_wait(const struct answers *a)
{
    return a->n_got < a->n_sent;
}

enum status answers_take(struct answers *a, const struct kept **out, struct error *err)
{
    struct kept *k = &a->kept[a->n_got % a->depth];
    TRY(client_step_end(a->spec.client, &k->answer, err));
    a->n_got++;
    *out = k;
    return ST_OK;
}

/* ---- what a step computes with ---- */

/* The newest answer that fits, or NULL. */
static const struct kept *find(const struct answers *a, bool rows, uint64_t x)
{
    uint64_t oldest = a->n_sent > a->depth ? a->n_sent - a->depth : 0;
    for (uint64_t i = a->n_got; i > oldest; i--) {
        const struct kept *k = &a->kept[(i - 1) % a->depth];
        if ((rows ? k->rows_of : k->updates) == x) return k;
    }
    return NULL;
}

const float *answers_dense(const struct answers *a, uint64_t step)
{
    const struct stale *s = &a->spec.stale;
    uint64_t updates = stale_updates(step, s->network, s->fresh);
    const struct kept *k = find(a, false, updates);
    if (k) return k->answer.dense;
    if (updates >= a->spec.start || !a->spec.late) return NULL;
    const struct late *l = a->spec.late;
    assert(a->spec.start - updates <= l->n_network);
    return l->network + (l->n_network - (a->spec.start - updates)) * l->n_params;
}

const float *const *answers_rows(const struct answers *a, uint64_t step)
{
    uint64_t place = step - a->spec.start;
    const struct kept *k = place < a->n_past ? &a->past[place] : find(a, true, step);
    return k ? k->answer.rows : NULL;
}

uint64_t answers_lack(const struct answers *a, uint64_t step, uint64_t *network)
{
    const struct stale *s = &a->spec.stale;
    *network = step - stale_updates(step, s->network, s->fresh);
    return step - stale_updates(step, s->rows, s->fresh);
}

/* ---- checkpoints ---- */

uint64_t answers_late_end(const struct answers *a)
{
    return a->spec.start + a->n_past;
}

enum status answers_late(struct answers *a, uint64_t step, const struct wire_keys *keys,
                         struct error *err)
{
    size_t place = (size_t)(step - a->spec.start), n = keys ? a->spec.n_tables : 0;
    assert(place < a->n_past);
    const float **rows = arena_take(a->arena, n + 1, sizeof *rows);
    if (!rows) return mem_error(err, "rows", n * sizeof *rows);
    for (size_t t = 0; t < n; t++) {
        float *to = arena_take(a->arena, keys[t].n * a->spec.dim[t] + 1, sizeof *to);
        if (!to) return mem_error(err, "rows", keys[t].n * a->spec.dim[t] * sizeof *to);
        TRY(late_find(a->spec.late, place, t, &keys[t], to, err));
        rows[t] = to;
    }
    a->past[place].answer.rows = rows;
    return ST_OK;
}

static enum status copy_rows(const struct answers *a, struct late *l, size_t i,
                             uint64_t step, const struct wire_keys *keys,
                             struct error *err)
{
    const float *const *rows = answers_rows(a, step);
    for (size_t t = 0; t < l->n_tables && keys; t++) {
        size_t n = keys[t].n, floats = n * l->dim[t];
        struct late_rows *to = &l->rows[i * l->n_tables + t];
        *to = (struct late_rows){n, arena_take(l->arena, n + 1, sizeof *to->keys),
                                 arena_take(l->arena, floats + 1, sizeof *to->rows)};
        if (!to->keys || !to->rows)
            return mem_error(err, "rows", floats * sizeof *to->rows);
        if (!n) continue;
        memcpy(to->keys, keys[t].keys, n * sizeof *to->keys);
        memcpy(to->rows, rows[t], floats * sizeof *to->rows);
    }
    return ST_OK;
}

enum status answers_cut(const struct answers *a, uint64_t step,
                        const struct wire_keys *(*keys)(void *arg, uint64_t step),
                        void *arg, struct late **out, struct error *err)
{
    const struct stale *s = &a->spec.stale;
    *out = NULL;
    assert(!answers_wait(a));
    if (step <= s->fresh || (!s->rows && !s->network)) return ST_OK;
    uint64_t oldest = stale_updates(step, s->network, s->fresh);
    const struct late shape = {.n_params = a->spec.n_params,
                               .n_tables = a->spec.n_tables,
                               .dim = a->spec.dim,
                               .n_network = (size_t)(step - oldest),
                               .n_steps = (size_t)s->rows};
    struct late *l;
    TRY(late_create(&shape, &l, err));
    /* The first steps to come need these one after another. */
    for (size_t i = 0; i < l->n_network; i++)
        memcpy(l->network + i * l->n_params, answers_dense(a, oldest + i + s->network),
               l->n_params * sizeof *l->network);
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < l->n_steps; i++)
        st = copy_rows(a, l, i, step + i, keys(arg, step + i), err);
    if (st != ST_OK) {
        late_destroy(l);
        return st;
    }
    *out = l;
    return ST_OK;
}
