/* A ring of replies, just deep enough that none is overwritten while a step may still
 * need it. */
#include "worker/step/reply_queue.h"

#include <assert.h>
#include <string.h>

#include "common/base/mem.h"

struct reply_queue {
    struct reply_queue_spec spec;
    struct step_reply *ring; /* [depth] */
    size_t depth;
    uint64_t n_sent, n_received;
    uint64_t next_pull, end; /* the embedding rows of the steps [next_pull, end) are not requested yet */
    struct step_reply
        *restored_rows; /* [n_restored] the first steps' embedding rows after a resume, from the checkpoint */
    size_t n_restored;
    struct arena arena;          /* owns the arrays */
    struct arena restored_arena; /* owns what restored_rows point to */
};

static enum status fill(struct reply_queue *q, struct error *err)
{
    struct staleness *s = &q->spec.staleness;
    const struct stale_state *restored = q->spec.restored;
    /* With staleness, a step needs older parameters than the newest. A checkpoint that was written without staleness
     * does not store any. So the warm-up, the first steps of a run that have no staleness, is extended up to the
     * resumed step. */
    if (q->spec.start > s->warmup && !restored) s->warmup = q->spec.start;
    q->n_restored = q->spec.start > s->warmup ? restored->n_steps : 0;
    q->next_pull = q->spec.start + q->n_restored;
    q->end = q->spec.end + s->rows;
    q->depth = staleness_depth(s);
    ARENA_ARRAY(&q->arena, q->ring, q->depth);
    ARENA_ARRAY(&q->arena, q->restored_rows, q->n_restored);
    return arena_status(&q->arena, "reply queue", err);
}

enum status reply_queue_create(const struct reply_queue_spec *spec, struct reply_queue **out, struct error *err)
{
    struct reply_queue *q = mem_zeroed(1, sizeof *q);
    if (!q) return mem_error(err, "reply queue", sizeof *q);
    q->spec = *spec;
    enum status st = fill(q, err);
    if (st != ST_OK) {
        reply_queue_destroy(q);
        return st;
    }
    *out = q;
    return ST_OK;
}

void reply_queue_destroy(struct reply_queue *q)
{
    if (!q) return;
    arena_close(&q->restored_arena);
    arena_close(&q->arena);
    mem_free(q);
}

void reply_queue_end_at(struct reply_queue *q, uint64_t end)
{
    q->end = end + q->spec.staleness.rows;
}

/* ---- messages ---- */

/* Returns the step whose embedding rows the next message should pull, or NO_STEP. Staleness fixes how many updates a
 * step's rows must include. So they are pulled by the one message whose reply comes after exactly that many,
 * `updates`. */
uint64_t reply_queue_next_pull(const struct reply_queue *q, uint64_t updates)
{
    const struct staleness *s = &q->spec.staleness;
    bool due = q->next_pull < q->end && staleness_version(q->next_pull, s->rows, s->warmup) == updates;
    return due ? q->next_pull : NO_STEP;
}

uint64_t reply_queue_prefetch_end(const struct reply_queue *q, uint64_t updates)
{
    uint64_t end = updates + q->spec.staleness.rows + 1;
    return end < q->end ? end : q->end;
}

/* Frees the stale parameters that were loaded from the resumed checkpoint, once they are no longer needed. The
 * checkpoint's list of all workers' embedding rows is freed at the first call, because this worker has copied its
 * own rows from it. Those copies and the stale dense parameters are freed once neither `step` nor a later step uses
 * them. */
static void free_restored(struct reply_queue *q, uint64_t step)
{
    const struct staleness *s = &q->spec.staleness;
    stale_state_free_rows(q->spec.restored);
    if (step < reply_queue_restored_end(q) || staleness_version(step, s->network, s->warmup) < q->spec.start) return;
    arena_close(&q->restored_arena);
    stale_state_free_network(q->spec.restored);
    q->spec.restored = NULL;
}

void reply_queue_push(struct reply_queue *q, const struct wire_step *m, uint64_t pull_step)
{
    const struct staleness *s = &q->spec.staleness;
    assert(q->n_sent - q->n_received < q->depth);
    /* All steps before m->step have been computed, so the stale parameters that only those steps used can be freed. */
    if (q->spec.restored) free_restored(q, m->step);
    client_retire_dense(q->spec.client, staleness_version(m->step, s->network, s->warmup));
    q->ring[q->n_sent++ % q->depth] =
        (struct step_reply){.updates = m->step, .pull_step = pull_step, .pushed = !(m->flags & WIRE_NO_PUSH)};
    if (pull_step != NO_STEP) q->next_pull++;
}

bool reply_queue_pending(const struct reply_queue *q)
{
    return q->n_received < q->n_sent;
}

enum status reply_queue_receive(struct reply_queue *q, const struct step_reply **out, struct error *err)
{
    assert(reply_queue_pending(q));
    struct step_reply *reply = &q->ring[q->n_received % q->depth];
    TRY(client_step_end(q->spec.client, &reply->answer, err));
    q->n_received++;
    *out = reply;
    return ST_OK;
}

/* ---- parameters of a step ---- */

/* Searches the received replies, newest first. With `rows`, it returns the one that has the embedding rows pulled
 * for step x. Otherwise it returns the one with the dense parameters as they were after x updates. NULL if there is
 * none. */
static const struct step_reply *find(const struct reply_queue *q, bool rows, uint64_t x)
{
    uint64_t oldest = q->n_sent > q->depth ? q->n_sent - q->depth : 0;
    for (uint64_t i = q->n_received; i > oldest; i--) {
        const struct step_reply *reply = &q->ring[(i - 1) % q->depth];
        if ((rows ? reply->pull_step : reply->updates) == x) return reply;
    }
    return NULL;
}

const float *reply_queue_dense(const struct reply_queue *q, uint64_t step)
{
    const struct staleness *s = &q->spec.staleness;
    uint64_t updates = staleness_version(step, s->network, s->warmup);
    const struct step_reply *reply = find(q, false, updates);
    if (reply) return reply->answer.dense;
    /* Parameters from before the resumed step come from the checkpoint, which lists the oldest first. */
    if (updates >= q->spec.start || !q->spec.restored) return NULL;
    const struct stale_state *state = q->spec.restored;
    assert(q->spec.start - updates <= state->n_network);
    return state->network + (state->n_network - (q->spec.start - updates)) * state->n_params;
}

const float *const *reply_queue_rows(const struct reply_queue *q, uint64_t step)
{
    uint64_t index = step - q->spec.start;
    const struct step_reply *reply = index < q->n_restored ? &q->restored_rows[index] : find(q, true, step);
    return reply ? reply->answer.rows : NULL;
}

uint64_t reply_queue_lag(const struct reply_queue *q, uint64_t step, uint64_t *network)
{
    const struct staleness *s = &q->spec.staleness;
    *network = step - staleness_version(step, s->network, s->warmup);
    return step - staleness_version(step, s->rows, s->warmup);
}

/* ---- checkpoints ---- */

uint64_t reply_queue_restored_end(const struct reply_queue *q)
{
    return q->spec.start + q->n_restored;
}

enum status reply_queue_restore(struct reply_queue *q, uint64_t step, const struct wire_keys *keys, struct error *err)
{
    size_t index = (size_t)(step - q->spec.start), n = keys ? q->spec.n_tables : 0;
    assert(index < q->n_restored);
    const float **rows = arena_take(&q->restored_arena, n + 1, sizeof *rows);
    if (!rows) return mem_error(err, "stale embedding rows", n * sizeof *rows);
    for (size_t t = 0; t < n; t++) {
        float *to = arena_take(&q->restored_arena, keys[t].n * q->spec.dim[t] + 1, sizeof *to);
        if (!to) return mem_error(err, "stale embedding rows", keys[t].n * q->spec.dim[t] * sizeof *to);
        TRY(stale_state_find_rows(q->spec.restored, index, t, &keys[t], to, err));
        rows[t] = to;
    }
    q->restored_rows[index].answer.rows = rows;
    return ST_OK;
}

enum status reply_queue_snapshot(const struct reply_queue *q, uint64_t step,
                                 const struct wire_keys *(*keys)(void *arg, uint64_t step), void *arg,
                                 struct stale_state **out, struct error *err)
{
    const struct staleness *s = &q->spec.staleness;
    *out = NULL;
    assert(!reply_queue_pending(q));
    if (step <= s->warmup || (!s->rows && !s->network)) return ST_OK;
    const struct stale_state shape = {
        .n_params = q->spec.n_params, .n_tables = q->spec.n_tables, .dim = q->spec.dim, .n_steps = (size_t)s->rows};
    TRY(stale_state_create(&shape, out, err));
    for (size_t i = 0; i < shape.n_steps; i++) {
        /* keys() gives NULL on a worker without lanes, which has pulled no rows. */
        const struct wire_keys *pulled = keys(arg, step + i);
        const float *const *rows = reply_queue_rows(q, step + i);
        for (size_t t = 0; pulled && t < shape.n_tables; t++)
            if (pulled[t].n)
                (*out)->rows[i * shape.n_tables + t] = (struct stale_rows){pulled[t].n, pulled[t].keys, rows[t]};
    }
    return ST_OK;
}

enum status reply_queue_copy_network(const struct reply_queue *q, uint64_t step, struct stale_state *state,
                                     struct error *err)
{
    const struct staleness *s = &q->spec.staleness;
    const uint64_t oldest = staleness_version(step, s->network, s->warmup);
    const size_t n = (size_t)(step - oldest), bytes = state->n_params * sizeof(float);
    /* For a model without dense parameters, each stale copy of them is stored as a single zero instead of an empty
     * array. */
    state->network = bytes ? mem_huge(n, bytes) : mem_zeroed(n, sizeof(float));
    if (!state->network) return mem_error(err, "stale dense parameters", n * bytes);
    state->n_network = n;
    /* Copies the stale versions of the dense parameters, in the order in which the next steps use them. */
    for (size_t i = 0; i < n; i++)
        memcpy(state->network + i * state->n_params, reply_queue_dense(q, oldest + i + s->network), bytes);
    return ST_OK;
}
