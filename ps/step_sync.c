/* Who may proceed. In every step each worker sends one message; all of them ask for the same step
 * and agree whether they push; a push belongs to the step that the server is at, so that the answer
 * has the updates of all steps before the one asked for. A worker may send the message of the next
 * step before it has this answer: it is taken when all have theirs.
 *
 * What breaks the rule is refused here; behind server_accept it is taken for granted. */
#include <assert.h>

#include "ps/server_impl.h"

enum status turn_check(const struct server *s, size_t worker, const struct wire_step *m,
                       struct error *err)
{
    if (worker >= s->n_senders)
        return error_set(
            err, ST_PEER,
            "received a step message from worker %zu, but there are only %zu workers",
            worker, s->n_senders);
    if (s->workers[worker].here)
        return error_set(err, ST_PEER, "worker %zu sent step %llu twice", worker,
                         (unsigned long long)m->step);
    bool push = !(m->flags & WIRE_NO_PUSH);
    if ((s->n_here || push) && s->step_known && m->step != s->step + push)
        return error_set(
            err, ST_PEER, "worker %zu sent step %llu while step %llu was expected",
            worker, (unsigned long long)m->step, (unsigned long long)(s->step + push));
    if (s->n_here && push != s->pushing)
        return error_set(
            err, ST_PEER,
            "worker %zu disagrees with the other workers on whether step %llu pushes "
            "gradients",
            worker, (unsigned long long)m->step);
    if (m->n_tables != s->spec.n_tables || m->n_dense != s->n_dense)
        return error_set(err, ST_PEER,
                         "worker %zu sent %zu tables and %zu dense parameters, but this "
                         "server has %zu and %zu",
                         worker, m->n_tables, m->n_dense, s->spec.n_tables, s->n_dense);
    return ST_OK;
}

void turn_take(struct server *s, size_t worker, const struct wire_step *m)
{
    if (!s->n_here) {
        s->flags = 0;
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

bool turn_awaits(const struct server *s, size_t worker)
{
    return !s->workers[worker].here;
}

void turn_leave(struct server *s, size_t worker)
{
    assert(s->workers[worker].here && s->n_here); /* one answer for each message */
    s->workers[worker].here = false;
    s->n_here--;
}
