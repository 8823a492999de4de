#include <assert.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/net/step_halves.h"
#include "worker/client/client_halves.h"
#include "worker/client/client_impl.h"

/* ---- create ---- */

/* For share i of n. */
static enum status open_link(struct client *c, struct link *l, size_t i, size_t n, struct error *err)
{
    *l = (struct link){.spec = &c->link_spec,
                       .server = i,
                       .buckets = partition_buckets(i, n),
                       .dense = partition_dense(c->spec.n_dense, i, n)};
    return link_open(l, &c->arena, err);
}

static enum status open_links(struct client *c, const struct topology *topology, struct error *err)
{
    c->link_spec = (struct link_spec){.net = c->net,
                                      .out = CHANNEL_STEP,
                                      .in = CHANNEL_STEP,
                                      .n_tables = c->spec.n_tables,
                                      .max_parts = c->spec.max_parts,
                                      .dim = c->dim,
                                      .copies = c->depth > 1,
                                      .bf16 = c->spec.bf16,
                                      .threads = c->spec.threads};
    for (size_t i = 0; i < c->n_links; i++) TRY(open_link(c, &c->links[i], i, c->n_links, err));
    c->route = c->links;
    c->n_route = c->n_links;
    if (!topology) return ST_OK;
    for (size_t i = 0; i < c->n_links; i++) c->links[i].rank = topology->server_rank[i];
    const struct topology_sender *sender = topology_sender_of(topology, c->spec.worker);
    c->first_sent = sender->server + 1; /* the message that stays on this host comes last */
    if (!sender->is_relay) return ST_OK;
    TRY(open_link(c, &c->relay, 0, 1, err));
    c->relay.server = sender->server;
    c->relay.rank = sender->rank;
    c->route = &c->relay;
    c->n_route = 1;
    return ST_OK;
}

/* Answers stay in the message, or in the server, unless there are several to lay side by side, or
 * floats to widen. */
static bool copies(const struct client *c)
{
    if (c->port && c->port->kept_answers >= c->depth) return false;
    return c->n_route > 1 || c->depth > 1 || c->spec.bf16;
}

static void make_exchange(struct client *c, struct exchange *x)
{
    ARENA_ARRAY(&c->arena, x->asked, c->spec.n_tables);
    ARENA_ARRAY(&c->arena, x->rows, c->spec.n_tables);
    ARENA_ARRAY(&c->arena, x->rows_floats, c->spec.n_tables);
    if (copies(c)) ARENA_WITH(mem_hot, &c->arena, x->dense, c->spec.n_dense);
}

static enum status fill(struct client *c, const struct client_spec *spec,
                        const struct topology *topology, struct error *err)
{
    size_t n_links = topology ? topology->n_servers : 1;
    c->spec = *spec;
    c->spec.dim = NULL;
    c->depth = spec->depth ? spec->depth : 1;
    ARENA_ARRAY(&c->arena, c->dim, spec->n_tables);
    ARENA_ARRAY(&c->arena, c->pulled, n_links * spec->n_tables);
    ARENA_ARRAY(&c->arena, c->links, n_links);
    ARENA_ARRAY(&c->arena, c->calls, n_links);
    ARENA_ARRAY(&c->arena, c->exchanges, c->depth);
    TRY(arena_status(&c->arena, "client", err));
    memcpy(c->dim, spec->dim, spec->n_tables * sizeof *c->dim);
    c->n_links = n_links;
    TRY(open_links(c, topology, err));
    for (size_t i = 0; i < c->depth; i++) make_exchange(c, &c->exchanges[i]);
    return arena_status(&c->arena, "client", err);
}

static enum status create(const struct client_spec *spec, const struct server_port *port, struct transport *net,
                          const struct topology *topology, struct client **out, struct error *err)
{
    struct client *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "client", sizeof *c);
    c->port = port;
    c->net = net;
    enum status st = fill(c, spec, topology, err);
    if (st == ST_OK)
        *out = c;
    else
        client_destroy(c);
    return st;
}

enum status client_create_local(const struct client_spec *spec,
                                const struct server_port *port, struct client **out,
                                struct error *err)
{
    return create(spec, port, NULL, NULL, out, err);
}

enum status client_create_remote(const struct client_spec *spec, struct transport *t,
                                 const struct topology *topology, struct client **out,
                                 struct error *err)
{
    return create(spec, NULL, t, topology, out, err);
}

void client_destroy(struct client *c)
{
    if (!c) return;
    for (size_t i = 0; i < c->n_links; i++) {
        link_close(&c->links[i]);
        buffer_close(&c->calls[i].request);
        buffer_close(&c->calls[i].reply);
    }
    link_close(&c->relay);
    for (size_t i = 0; c->exchanges && i < c->depth; i++)
        for (size_t t = 0; c->exchanges[i].rows && t < c->spec.n_tables; t++)
            mem_free(c->exchanges[i].rows[t]);
    arena_close(&c->arena);
    mem_free(c);
}

size_t client_n_servers(const struct client *c)
{
    return c->n_links;
}

struct transport *client_transport(const struct client *c)
{
    return c->net;
}

/* ---- steps ---- */

static enum status take_answers(struct client *c, struct error *err);

static enum status send_step(struct client *c, const struct wire_step *m, struct error *err)
{
    if (!c->port) return link_send_all(c->route, c->n_route, c->first_sent, m, err);
    struct wire_step whole = link_slice_step(c->route, m);
    return c->port->accept(c->port->server, c->spec.worker, &whole, err);
}

/* With one thread, nobody waits while it sends. Without staleness, there is nothing to compute. */
static bool sends_in_background(const struct client *c)
{
    return c->net && c->depth > 1 && c->spec.threads && threads_size(c->spec.threads) > 1;
}

static bool answers_have_come(const struct client *c)
{
    for (const struct link *l = c->route; l < c->route + c->n_route; l++)
        if (!transport_has_message(c->net, l->rank, c->link_spec.in)) return false;
    return true;
}

static void begin_exchange(struct client *c, const struct wire_step *m, bool in_halves)
{
    assert(c->n_begun - c->n_ended < c->depth && m->n_tables == c->spec.n_tables &&
           m->n_dense == c->spec.n_dense);
    assert(m->flags & WIRE_NO_PUSH || m->n_parts <= c->spec.max_parts);
    struct exchange *x = &c->exchanges[c->n_begun % c->depth];
    bool pull = m->pulls && !(m->flags & WIRE_NO_PULL);
    x->step = m->step;
    x->in_halves = in_halves;
    for (size_t t = 0; t < m->n_tables; t++) x->asked[t] = pull ? m->pulls[t].n : 0;
    if (sends_in_background(c)) transport_hold_writes(c->net);
}

enum status client_step_begin(struct client *c, const struct wire_step *m,
                              struct error *err)
{
    TRY(client_await_rows(c, err));
    while (c->n_begun - c->n_here >= LINK_MAX_AWAITED) TRY(take_answers(c, err));
    /* The last answer was read in place. Its buffer can take the next one. */
    if (c->net && !copies(c)) link_release(c->route);
    begin_exchange(c, m, false);
    TRY(send_step(c, m, err));
    /* Once the transport's thread sends, taking an answer would have to wait for it. */
    if (sends_in_background(c) && c->n_here < c->n_begun && answers_have_come(c)) TRY(take_answers(c, err));
    c->n_begun++;
    if (c->net) transport_async_progress(c->net, true);
    return ST_OK;
}

enum status client_send_dense(struct client *c, const struct wire_step *m, struct error *err)
{
    struct wire_step half = *m;
    half.flags |= WIRE_DENSE_HALF;
    assert(c->net && c->depth > 1);
    while (c->n_here < c->n_begun) TRY(take_answers(c, err));
    begin_exchange(c, m, true);
    TRY(send_step(c, &half, err));
    c->n_begun++;
    transport_async_progress(c->net, true);
    return ST_OK;
}

/* Rows would compete with the dense half for the links, and for the one thread of each rank that moves
 * bytes. So a worker that can send them in the background keeps them until the dense parameters are here. */
enum status client_send_rows(struct client *c, const struct wire_step *m, struct error *err)
{
    struct wire_step half = *m;
    half.flags |= WIRE_ROWS_HALF;
    TRY(client_await_rows(c, err));
    return link_pack_all(c->route, c->n_route, c->first_sent, &half, err);
}

const struct server_port *client_port(const struct client *c)
{
    return c->port;
}

bool client_is_local(const struct client *c)
{
    return c->port != NULL;
}

enum status client_update(struct client *c, struct threads *threads, struct error *err)
{
    return c->port->update(c->port->server, threads, err);
}

static enum status receive(struct client *c, struct link *l, uint64_t step, uint32_t half, struct error *err)
{
    if (c->port) return c->port->answer(c->port->server, c->spec.worker, &l->answer, err);
    return link_receive(l, step, half, err);
}

static enum status make_room(const struct client *c, struct exchange *x, size_t t,
                             struct error *err)
{
    size_t floats = x->asked[t] * c->dim[t];
    if (floats <= x->rows_floats[t]) return ST_OK;
    size_t capacity = floats + floats / 2;
    mem_free(x->rows[t]);
    x->rows_floats[t] = 0;
    x->rows[t] = mem_array(capacity, sizeof **x->rows);
    if (!x->rows[t]) return mem_error(err, "pulled rows", capacity * sizeof **x->rows);
    x->rows_floats[t] = capacity;
    return ST_OK;
}

/* The previous parameters. If nobody needs them, x takes over their array: that one is in the
 * cache, and a delta is applied in place. */
static const float *previous_dense(struct client *c, struct exchange *x)
{
    struct exchange *previous = &c->exchanges[(c->n_here + c->depth - 1) % c->depth];
    float *dense = previous->dense;
    if (previous->step < c->oldest_dense) {
        previous->dense = x->dense;
        x->dense = dense;
    }
    return dense;
}

/* Rows of several servers, laid end to end. */
static enum status lay_out(struct client *c, struct exchange *x, struct copies *todo,
                           struct error *err)
{
    for (size_t t = 0; t < c->spec.n_tables; t++) {
        TRY(make_room(c, x, t, err));
        float *at = x->rows[t];
        for (const struct link *l = c->route; x->asked[t] && l < c->route + c->n_route; l++) {
            link_copy_rows(l, t, 0, l->answer.n_rows[t], at, todo);
            at += l->answer.n_rows[t] * c->dim[t];
        }
    }
    return ST_OK;
}

/* The link whose reply is read i-th. That of this host comes first. */
static struct link *replying(const struct client *c, size_t i)
{
    return &c->route[(c->first_sent + c->n_route - 1 - i) % c->n_route];
}

static enum status check_rows(const struct client *c, const struct exchange *x, struct error *err)
{
    for (size_t t = 0; t < c->spec.n_tables; t++)
        TRY(link_check_rows(c->route, c->n_route, t, x->asked[t], err));
    return ST_OK;
}

static void finish_copies(struct client *c, struct copies *todo)
{
    copies_finish(todo);
    for (size_t i = 0; c->net && copies(c) && i < c->n_route; i++) link_release(&c->route[i]);
}

/* Takes the replies of all servers to the next step, or to its dense half. */
static enum status take_answers(struct client *c, struct error *err)
{
    struct exchange *x = &c->exchanges[c->n_here % c->depth];
    const float *before = previous_dense(c, x);
    uint32_t flags = 0;
    struct copies todo;
    assert(c->n_here < c->n_begun && !c->lacks_rows);
    copies_begin(&todo, c->spec.threads);
    for (size_t i = 0; i < c->n_route; i++) {
        struct link *l = replying(c, i);
        TRY(receive(c, l, x->step, x->in_halves ? WIRE_DENSE_HALF : 0, err));
        if (copies(c)) link_copy_dense(l, before, x->dense, &todo);
        flags |= l->answer.flags;
    }
    const struct wire_answer *first = &c->route->answer;
    const bool copies_rows = copies(c) || first->narrow_rows;
    x->answer = (struct wire_answer){.step = first->step,
                                     .flags = flags & ~(uint32_t)WIRE_HALVES,
                                     .updates = first->updates,
                                     .n_tables = c->spec.n_tables,
                                     .n_dense = c->spec.n_dense,
                                     .dense = copies(c) ? x->dense : first->dense,
                                     .rows = copies_rows ? (const float *const *)x->rows : first->rows,
                                     .n_rows = x->asked};
    if (!x->in_halves) {
        TRY(check_rows(c, x, err));
        if (copies_rows) TRY(lay_out(c, x, &todo, err));
    }
    finish_copies(c, &todo);
    c->n_here++;
    if (!x->in_halves) return ST_OK;
    c->lacks_rows = x;
    if (sends_in_background(c)) transport_hold_writes(c->net);
    return link_send_packed(c->route, c->n_route, c->first_sent, err);
}

enum status client_await_rows(struct client *c, struct error *err)
{
    struct exchange *x = c->lacks_rows;
    if (!x) return ST_OK;
    for (size_t i = 0; i < c->n_route; i++) TRY(receive(c, replying(c, i), x->step, WIRE_ROWS_HALF, err));
    TRY(check_rows(c, x, err));
    struct copies todo;
    copies_begin(&todo, c->spec.threads);
    TRY(lay_out(c, x, &todo, err));
    finish_copies(c, &todo);
    c->lacks_rows = NULL;
    if (c->n_here == c->n_begun) transport_async_progress(c->net, false);
    return ST_OK;
}

void client_retire_dense(struct client *c, uint64_t step)
{
    c->oldest_dense = step;
}

enum status client_step_end(struct client *c, struct wire_answer *out, struct error *err)
{
    assert(c->n_ended < c->n_begun);
    if (c->n_here == c->n_ended) {
        TRY(take_answers(c, err));
        if (c->net) transport_async_progress(c->net, c->n_here < c->n_begun || c->lacks_rows);
    }
    *out = c->exchanges[c->n_ended++ % c->depth].answer;
    return ST_OK;
}
