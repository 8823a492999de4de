/* Keeps the workers in step. In every step each worker sends one message. All messages
 * must name the same step and agree on whether they push gradients. A push must belong to
 * the server's current step, so that the reply contains the updates of all earlier steps.
 * A worker may send its next message before it has this reply; the server reads it once
 * all workers have been answered.
 *
 * The same holds for each half of a step (common/net/step_halves.h).
 *
 * Messages that break these rules are refused here, so the code after server_accept() can
 * rely on them. */
#include <assert.h>

#include "ps/server_impl.h"

static bool is_due(const struct server *s, uint32_t flags)
{
    const uint32_t half = flags & WIRE_HALVES;
    if (half && flags & WIRE_NO_PUSH) return false;
    if (s->n_here) return half == s->half;
    return s->half == WIRE_DENSE_HALF ? half == WIRE_ROWS_HALF : !(half & WIRE_ROWS_HALF);
}

enum status step_sync_check(const struct server *s, size_t worker, const struct wire_step *m, struct error *err)
{
    if (worker >= s->n_senders)
        return error_set(err, ST_PEER, "received a step message from worker %zu, but there are only %zu workers",
                         worker, s->n_senders);
    if (s->workers[worker].here)
        return error_set(err, ST_PEER, "worker %zu sent step %llu twice", worker, (unsigned long long)m->step);
    bool push = !(m->flags & WIRE_NO_PUSH);
    if ((s->n_here || push) && s->step_known && m->step != s->step + push)
        return error_set(err, ST_PEER, "worker %zu sent step %llu while step %llu was expected", worker,
                         (unsigned long long)m->step, (unsigned long long)(s->step + push));
    if (s->n_here && push != s->pushing)
        return error_set(err, ST_PEER,
                         "worker %zu disagrees with the other workers on whether step %llu pushes gradients", worker,
                         (unsigned long long)m->step);
    if (!is_due(s, m->flags))
        return error_set(err, ST_PEER, "worker %zu sent the halves of step %llu out of order", worker,
                         (unsigned long long)m->step);
    if (m->n_tables != s->spec.n_tables || m->n_dense != wire_dense_floats(m->flags, s->n_dense))
        return error_set(err, ST_PEER,
                         "worker %zu sent %zu tables and %zu dense parameters, but this "
                         "server has %zu and %zu",
                         worker, m->n_tables, m->n_dense, s->spec.n_tables, s->n_dense);
    return ST_OK;
}

void step_sync_arrive(struct server *s, size_t worker, const struct wire_step *m)
{
    if (!s->n_here) {
        s->flags = 0;
        s->half = m->flags & WIRE_HALVES;
        s->pushing = !(m->flags & WIRE_NO_PUSH);
        s->step = m->step - s->pushing;
        s->step_known = true;
    }
    s->flags |= m->flags & STEP_FLAGS;
    assert(s->n_here < s->n_senders);
    s->workers[worker].here = true;
    s->n_here++;
}

bool server_step_ready(const struct server *s)
{
    return s->n_here == s->n_senders;
}

bool step_sync_awaits(const struct server *s, size_t worker)
{
    return !s->workers[worker].here;
}

void step_sync_leave(struct server *s, size_t worker)
{
    assert(s->workers[worker].here && s->n_here); /* a worker is answered only after it has sent its message */
    s->workers[worker].here = false;
    s->n_here--;
}
