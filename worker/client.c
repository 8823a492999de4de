#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "worker/client_impl.h"

/* Answers on their way at most. A rank holds two messages of a peer that nobody has taken: with one
 * more, server and worker could wait for each other. */
enum { MAX_AWAITED = 2 };

/* ---- create ---- */

static enum status make_link(struct client *c, size_t i, struct error *err)
{
    struct link *l = &c->links[i];
    size_t parts = c->spec.max_parts, tables = c->spec.n_tables;
    l->buckets = partition_buckets(i, c->n_links);
    l->dense = partition_dense(c->spec.n_dense, i, c->n_links);
    l->pieces[0].copies = l->pieces[1].copies = c->depth > 1;
    l->parts = mem_array(parts, sizeof *l->parts);
    l->runs = mem_array(parts * tables, sizeof *l->runs);
    l->pulls = mem_array(tables, sizeof *l->pulls);
    if (!l->parts || !l->runs || !l->pulls)
        return mem_error(err, "client link", parts * tables * sizeof *l->runs);
    return wire_room_make(1, tables, &l->room, err);
}

/* Answers stay in the message, or in the server, unless there are several to lay side by side. */
static bool copies(const struct client *c)
{
    return c->n_links > 1 || c->depth > 1;
}

static enum status make_exchange(struct client *c, struct exchange *x, struct error *err)
{
    size_t n = c->spec.n_tables;
    x->asked = mem_zeroed(n, sizeof *x->asked);
    x->rows = mem_zeroed(n, sizeof *x->rows);
    x->rows_floats = mem_zeroed(n, sizeof *x->rows_floats);
    if (!x->asked || !x->rows || !x->rows_floats) return mem_error(err, "client", n * 8);
    if (!copies(c)) return ST_OK;
    x->dense = mem_zeroed(c->spec.n_dense, sizeof *x->dense);
    return x->dense ? ST_OK : mem_error(err, "dense parameters", c->spec.n_dense * sizeof *x->dense);
}

static enum status fill(struct client *c, const struct client_spec *spec, size_t n_links,
                        struct error *err)
{
    c->spec = *spec;
    c->spec.dim = NULL;
    c->dim = mem_array(spec->n_tables, sizeof *c->dim);
    c->done = mem_zeroed(spec->n_tables, sizeof *c->done);
    c->links = mem_zeroed(n_links, sizeof *c->links);
    c->depth = spec->depth ? spec->depth : 1;
    c->exchanges = mem_zeroed(c->depth, sizeof *c->exchanges);
    if (!c->dim || !c->done || !c->links || !c->exchanges)
        return mem_error(err, "client", n_links * sizeof *c->links);
    memcpy(c->dim, spec->dim, spec->n_tables * sizeof *c->dim);
    c->n_links = n_links;
    for (size_t i = 0; i < n_links; i++) TRY(make_link(c, i, err));
    for (size_t i = 0; i < c->depth; i++) TRY(make_exchange(c, &c->exchanges[i], err));
    return ST_OK;
}

static enum status create(const struct client_spec *spec, size_t n_links,
                          struct client **out, struct error *err)
{
    struct client *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "client", sizeof *c);
    enum status st = fill(c, spec, n_links, err);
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
    TRY(create(spec, 1, out, err));
    (*out)->port = port;
    (*out)->links[0].rank = -1;
    return ST_OK;
}

enum status client_create_remote(const struct client_spec *spec, struct transport *t,
                                 const struct topology *topology, struct client **out,
                                 struct error *err)
{
    TRY(create(spec, topology->n_servers, out, err));
    (*out)->net = t;
    for (size_t i = 0; i < topology->n_servers; i++)
        (*out)->links[i].rank = topology->server_rank[i];
    return ST_OK;
}

static void close_link(struct link *l)
{
    mem_free(l->parts);
    mem_free(l->runs);
    mem_free(l->pulls);
    wire_pieces_close(&l->pieces[0]);
    wire_pieces_close(&l->pieces[1]);
    wire_room_close(&l->room);
    wire_buffer_close(&l->request);
    wire_buffer_close(&l->reply);
}

static void close_exchange(const struct client *c, struct exchange *x)
{
    for (size_t t = 0; x->rows && t < c->spec.n_tables; t++) mem_free(x->rows[t]);
    mem_free(x->asked);
    mem_free(x->dense);
    mem_free(x->rows);
    mem_free(x->rows_floats);
}

void client_destroy(struct client *c)
{
    if (!c) return;
    for (size_t i = 0; i < c->n_links; i++) close_link(&c->links[i]);
    for (size_t i = 0; c->exchanges && i < c->depth; i++) close_exchange(c, &c->exchanges[i]);
    mem_free(c->links);
    mem_free(c->dim);
    mem_free(c->done);
    mem_free(c->exchanges);
    mem_free(c);
}

size_t client_n_servers(const struct client *c)
{
    return c->n_links;
}

/* ---- cutting ---- */

/* Places [first, end) of keys that this link's server owns. */
static struct range cut(const struct client *c, const struct link *l,
                        const uint64_t *keys, size_t n)
{
    if (c->n_links == 1) return (struct range){0, n};
    return (struct range){partition_lower(keys, n, l->buckets.first),
                          partition_lower(keys, n, l->buckets.end)};
}

struct wire_keys client_cut_keys(const struct client *c, const struct link *l,
                                 const struct wire_keys *k)
{
    struct range r = cut(c, l, k->keys, k->n);
    return (struct wire_keys){.n = r.end - r.first, .keys = k->keys + r.first};
}

static void cut_part(const struct client *c, struct link *l, size_t i,
                     const struct wire_part *p)
{
    size_t n_tables = c->spec.n_tables;
    struct wire_run *runs = l->runs + i * n_tables;
    for (size_t t = 0; t < n_tables; t++) {
        const struct wire_run *whole = &p->runs[t];
        struct range r = cut(c, l, whole->keys, whole->n);
        runs[t] = (struct wire_run){.n = r.end - r.first,
                                    .keys = whole->keys + r.first,
                                    .counts = whole->counts + r.first,
                                    .grads = whole->grads + r.first * c->dim[t]};
    }
    l->parts[i] = (struct wire_part){
        .node = p->node, .dense = p->dense + l->dense.first, .runs = runs};
}

static struct wire_step cut_step(const struct client *c, struct link *l,
                                 const struct wire_step *m)
{
    struct wire_step out = *m;
    if (c->spec.bf16) out.flags |= WIRE_BF16;
    out.n_parts = m->flags & WIRE_NO_PUSH ? 0 : m->n_parts;
    out.n_dense = l->dense.end - l->dense.first;
    out.parts = l->parts;
    out.pulls = m->flags & WIRE_NO_PULL || !m->pulls ? NULL : l->pulls;
    for (size_t i = 0; i < out.n_parts; i++) cut_part(c, l, i, &m->parts[i]);
    for (size_t t = 0; out.pulls && t < m->n_tables; t++)
        l->pulls[t] = client_cut_keys(c, l, &m->pulls[t]);
    return out;
}

/* ---- steps ---- */

static enum status take_answers(struct client *c, struct error *err);

static enum status send_step(struct client *c, const struct wire_step *m, struct error *err)
{
    for (size_t i = 0; i < c->n_links; i++) {
        struct link *l = &c->links[i];
        struct wire_pieces *pieces = &l->pieces[c->n_begun % 2];
        struct wire_step part = cut_step(c, l, m);
        if (c->port) {
            TRY(c->port->accept(c->port->server, c->spec.worker, &part, err));
            continue;
        }
        TRY(wire_encode_step(&part, c->dim, pieces, err));
        enum status st = transport_send(c->net, l->rank, CHANNEL_STEP, pieces->v, pieces->n, err);
        if (st != ST_OK)
            return error_wrap(err, st, "message of step %llu", (unsigned long long)m->step);
    }
    return ST_OK;
}

enum status client_step_begin(struct client *c, const struct wire_step *m,
                              struct error *err)
{
    assert(c->n_begun - c->n_ended < c->depth && m->n_tables == c->spec.n_tables &&
           m->n_dense == c->spec.n_dense);
    assert(m->flags & WIRE_NO_PUSH || m->n_parts <= c->spec.max_parts);
    while (c->n_begun - c->n_here >= MAX_AWAITED) TRY(take_answers(c, err));
    struct exchange *x = &c->exchanges[c->n_begun % c->depth];
    bool pull = m->pulls && !(m->flags & WIRE_NO_PULL);
    x->step = m->step;
    for (size_t t = 0; t < m->n_tables; t++) x->asked[t] = pull ? m->pulls[t].n : 0;
    TRY(send_step(c, m, err));
    c->n_begun++;
    if (c->net) transport_carry(c->net, true);
    return ST_OK;
}

size_t client_shards(const struct client *c)
{
    return c->port ? c->port->n_shards : 0;
}

bool client_clips(const struct client *c)
{
    return c->port && c->port->clips;
}

void client_join(struct client *c, size_t shard)
{
    c->port->join(c->port->server, shard);
}

void client_norm(struct client *c)
{
    c->port->norm(c->port->server);
}

void client_apply(struct client *c, size_t shard)
{
    c->port->apply(c->port->server, shard);
}

static enum status receive(struct client *c, struct link *l, size_t i, uint64_t step,
                           struct error *err)
{
    if (c->port) return c->port->answer(c->port->server, c->spec.worker, &l->answer, err);
    char what[64];
    snprintf(what, sizeof what, "the answer of step %llu",
             (unsigned long long)step);
    struct message m;
    TRY(transport_recv(c->net, l->rank, CHANNEL_STEP, what, &m, err));
    enum status st = wire_decode_answer(&m, c->dim, l->dense.end - l->dense.first,
                                        &l->room, &l->answer, err);
    if (st != ST_OK) return error_wrap(err, st, "server %zu", i);
    if (l->answer.step == step) return ST_OK;
    return error_set(err, ST_PEER, "server %zu answered step %llu, asked was step %llu",
                     i, (unsigned long long)l->answer.step, (unsigned long long)step);
}

static enum status check_rows(const struct client *c, const struct exchange *x, struct error *err)
{
    for (size_t t = 0; t < c->spec.n_tables; t++) {
        size_t n = 0;
        for (size_t i = 0; i < c->n_links; i++) n += c->links[i].answer.n_rows[t];
        if (n != x->asked[t])
            return error_set(err, ST_PEER,
                             "%zu rows of table %zu were asked for, %zu came",
                             x->asked[t], t, n);
    }
    return ST_OK;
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

/* Answers of several servers, laid end to end. */
static enum status lay_out(struct client *c, struct exchange *x, struct error *err)
{
    for (size_t i = 0; i < c->n_links; i++) {
        const struct link *l = &c->links[i];
        memcpy(x->dense + l->dense.first, l->answer.dense,
               l->answer.n_dense * sizeof *x->dense);
    }
    for (size_t t = 0; t < c->spec.n_tables; t++) {
        TRY(make_room(c, x, t, err));
        float *at = x->rows[t];
        for (size_t i = 0; i < c->n_links; i++) {
            size_t n = c->links[i].answer.n_rows[t] * c->dim[t];
            if (n) memcpy(at, c->links[i].answer.rows[t], n * sizeof *at);
            at += n;
        }
    }
    x->answer.n_dense = c->spec.n_dense;
    x->answer.dense = x->dense;
    x->answer.rows = (const float *const *)x->rows;
    x->answer.n_rows = x->asked;
    return ST_OK;
}

/* Of the next step, of all servers. */
static enum status take_answers(struct client *c, struct error *err)
{
    struct exchange *x = &c->exchanges[c->n_here % c->depth];
    uint32_t flags = 0;
    assert(c->n_here < c->n_begun);
    for (size_t i = 0; i < c->n_links; i++) {
        TRY(receive(c, &c->links[i], i, x->step, err));
        flags |= c->links[i].answer.flags;
    }
    TRY(check_rows(c, x, err));
    x->answer = c->links[0].answer;
    x->answer.flags = flags;
    if (copies(c)) TRY(lay_out(c, x, err));
    for (size_t i = 0; c->net && c->depth > 1 && i < c->n_links; i++)
        transport_release(c->net, c->links[i].rank, CHANNEL_STEP);
    c->n_here++;
    if (c->net && c->n_here == c->n_begun) transport_carry(c->net, false);
    return ST_OK;
}

enum status client_step_end(struct client *c, struct wire_answer *out, struct error *err)
{
    assert(c->n_ended < c->n_begun);
    if (c->n_here == c->n_ended) TRY(take_answers(c, err));
    *out = c->exchanges[c->n_ended++ % c->depth].answer;
    return ST_OK;
}
