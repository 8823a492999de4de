/* Embedding keys are sorted by hash bucket, and a server owns a range of buckets. So its part of a message is a
 * contiguous slice that needs no copy. */
#include "common/net/link.h"

#include <assert.h>
#include <stdio.h>

#include "common/base/bucket_range.h"
#include "common/net/outbox.h"
#include "common/net/step_halves.h"

enum status link_open(struct link *l, struct arena *arena, struct error *err)
{
    size_t parts = l->spec->max_parts, tables = l->spec->n_tables;
    l->pieces.copies = l->spec->copies;
    ARENA_ARRAY(arena, l->parts, parts);
    ARENA_ARRAY(arena, l->runs, parts * tables);
    ARENA_ARRAY(arena, l->pulls, tables);
    TRY(arena_status(arena, "connection to a server", err));
    TRY(wire_room_make(1, tables, &l->room, err));
    l->pieces.threads = l->room.threads = l->spec->threads;
    return ST_OK;
}

void link_close(struct link *l)
{
    wire_pieces_close(&l->pieces);
    wire_room_close(&l->room);
}

/* The range of the keys that the server owns. */
static struct range owned(const struct link *l, const uint64_t *keys, size_t n)
{
    return bucket_range(keys, n, (struct range){0, N_BUCKETS}, l->buckets);
}

struct wire_keys link_slice_keys(const struct link *l, const struct wire_keys *k)
{
    struct range r = owned(l, k->keys, k->n);
    return (struct wire_keys){.n = r.end - r.first, .keys = k->keys + r.first};
}

static void slice_runs(const struct link *l, const struct wire_part *p, struct wire_run *runs)
{
    for (size_t t = 0; t < l->spec->n_tables; t++) PREFETCH(p->runs[t].keys);
    for (size_t t = 0; t < l->spec->n_tables; t++) {
        const struct wire_run *whole = &p->runs[t];
        struct range r = owned(l, whole->keys, whole->n);
        runs[t] = (struct wire_run){.n = r.end - r.first,
                                    .keys = whole->keys + r.first,
                                    .counts = whole->counts + r.first,
                                    .grads = whole->grads + r.first * l->spec->dim[t]};
    }
}

static void slice_part(struct link *l, size_t i, const struct wire_step *m)
{
    const struct wire_part *p = &m->parts[i];
    struct wire_run *runs = l->runs + i * l->spec->n_tables;
    if (m->flags & WIRE_DENSE_HALF)
        for (size_t t = 0; t < l->spec->n_tables; t++) runs[t] = (struct wire_run){0};
    else
        slice_runs(l, p, runs);
    l->parts[i] = (struct wire_part){.node = p->node, .dense = p->dense + l->dense.first, .runs = runs};
}

struct wire_step link_slice_step(struct link *l, const struct wire_step *m)
{
    struct wire_step out = *m;
    if (l->spec->bf16) out.flags |= WIRE_BF16;
    out.n_parts = m->flags & WIRE_NO_PUSH ? 0 : m->n_parts;
    assert(out.n_parts <= l->spec->max_parts);
    out.n_dense = wire_dense_floats(m->flags, l->dense.end - l->dense.first);
    if (m->flags & (WIRE_NO_PULL | WIRE_DENSE_HALF)) out.pulls = NULL;
    bool owns_all = l->buckets.end - l->buckets.first == N_BUCKETS && out.n_dense == m->n_dense;
    if (owns_all && !(m->flags & WIRE_DENSE_HALF)) return out;
    out.parts = l->parts;
    if (out.pulls) out.pulls = l->pulls;
    for (size_t i = 0; i < out.n_parts; i++) slice_part(l, i, m);
    for (size_t t = 0; out.pulls && t < m->n_tables; t++) l->pulls[t] = link_slice_keys(l, &m->pulls[t]);
    return out;
}

struct slicing {
    struct link *links;
    size_t n_links, n_threads;
    const struct wire_step *message;
};

static void slice_some(void *arg, size_t thread)
{
    const struct slicing *s = arg;
    for (size_t i = thread; i < s->n_links; i += s->n_threads)
        s->links[i].share = link_slice_step(&s->links[i], s->message);
}

/* Slices a step message for all servers. It uses several threads if that pays, since finding each server's range in
 * each table reads keys that are in another core's cache. */
static void slice_all(struct link *links, size_t n, const struct wire_step *m)
{
    enum { SPREAD_LINKS = 3 }; /* slicing for fewer servers takes no longer than waking the threads */
    struct threads *threads = links->spec->threads ? threads_first(links->spec->threads, n) : NULL;
    struct slicing s = {links, n, threads && n >= SPREAD_LINKS ? threads_size(threads) : 1, m};
    if (m->flags & WIRE_DENSE_HALF) s.n_threads = 1; /* a message with only the dense gradients has no keys to slice */
    if (s.n_threads > 1)
        threads_run(threads, "slice messages", slice_some, &s);
    else
        slice_some(&s, 0);
}

static enum status pack_shares(struct link *links, size_t n, struct error *err)
{
    const struct link_spec *spec = links->spec;
    struct copies packing;
    copies_begin(&packing, spec->threads);
    for (struct link *l = links; l < links + n; l++) {
        TRY(wire_encode_step(&l->share, spec->dim, &l->pieces, err));
        TRY(wire_pack_early(&l->pieces, spec->net, (struct inbox){l->rank, spec->out}, &packing, &l->packed, err));
    }
    copies_finish(&packing);
    return ST_OK;
}

/* Sends each server its slice of the step message: with `packed`, only the slices that were packed in advance, and
 * otherwise only the rest. */
static enum status send_shares(const struct link *links, size_t n, size_t first, bool packed, struct error *err)
{
    const struct link_spec *spec = links->spec;
    for (size_t i = 0; i < n; i++) {
        const struct link *l = &links[(first + i) % n];
        if (packed != (l->packed != NULL)) continue;
        TRY(wire_send(&l->pieces, spec->net, (struct inbox){l->rank, spec->out}, l->packed, err));
    }
    return ST_OK;
}

static enum status name_step(const struct link *l, enum status st, struct error *err)
{
    if (st == ST_OK) return st;
    return error_wrap(err, st, "sending the message of step %llu", (unsigned long long)l->share.step);
}

enum status link_send_packed(struct link *links, size_t n, size_t first, struct error *err)
{
    return name_step(links, send_shares(links, n, first, true, err), err);
}

enum status link_pack_all(struct link *links, size_t n, size_t first, const struct wire_step *m, struct error *err)
{
    slice_all(links, n, m);
    TRY(name_step(links, pack_shares(links, n, err), err));
    return name_step(links, send_shares(links, n, first, false, err), err);
}

enum status link_send_all(struct link *links, size_t n, size_t first, const struct wire_step *m, struct error *err)
{
    slice_all(links, n, m);
    TRY(name_step(links, pack_shares(links, n, err), err));
    TRY(link_send_packed(links, n, first, err));
    return name_step(links, send_shares(links, n, first, false, err), err);
}

enum status link_receive(struct link *l, uint64_t step, uint32_t half, struct error *err)
{
    char what[64];
    struct message m;
    snprintf(what, sizeof what, "the reply to step %llu", (unsigned long long)step);
    TRY(transport_recv(l->spec->net, l->rank, l->spec->in, what, &m, err));
    enum status st = wire_decode_answer(&m, l->spec->dim, l->dense.end - l->dense.first, &l->room, &l->answer, err);
    if (st != ST_OK) return error_wrap(err, st, "server %zu", l->server);
    if ((l->answer.flags & WIRE_HALVES) != half)
        return error_set(err, ST_PEER, "server %zu replied to the wrong half of step %llu", l->server,
                         (unsigned long long)step);
    if (l->answer.step == step) return ST_OK;
    return error_set(err, ST_PEER, "server %zu replied to step %llu, expected a reply to step %llu", l->server,
                     (unsigned long long)l->answer.step, (unsigned long long)step);
}

void link_release(struct link *l)
{
    transport_release(l->spec->net, l->rank, l->spec->in);
}

void link_copy_dense(const struct link *l, const float *before, float *after, struct copies *c)
{
    const struct wire_answer *a = &l->answer;
    float *to = after + l->dense.first;
    if (a->delta)
        copies_add_delta(c, to, before + l->dense.first, a->delta);
    else if (a->dense16)
        copies_add(c, COPY_WIDEN, to, a->dense16, a->n_dense * sizeof *to);
    else
        copies_add(c, COPY_BYTES, to, a->dense, a->n_dense * sizeof *to);
}

void link_copy_rows(const struct link *l, size_t table, size_t first, size_t n, float *to, struct copies *c)
{
    const struct wire_answer *a = &l->answer;
    size_t dim = l->spec->dim[table], bytes = n * dim * sizeof *to;
    if (!bytes) return;
    if (a->narrow_rows && a->narrow_rows[table])
        copies_add(c, COPY_WIDEN, to, a->narrow_rows[table] + first * dim, bytes);
    else
        copies_add(c, COPY_BYTES, to, a->rows[table] + first * dim, bytes);
}

enum status link_check_rows(const struct link *links, size_t n, size_t table, size_t asked, struct error *err)
{
    size_t came = 0;
    for (size_t i = 0; i < n; i++) came += links[i].answer.n_rows[table];
    if (came == asked) return ST_OK;
    return error_set(err, ST_PEER, "requested %zu embedding rows of table %zu, but the servers returned %zu", asked,
                     table, came);
}
