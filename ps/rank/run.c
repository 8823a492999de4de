/* A server rank: the main thread takes step messages and control requests of all
 * workers as they come; when all messages of a step are there, all threads do the
 * step, a shard each; the rank leaves when every worker has said goodbye. */
#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/mem.h"
#include "common/net/step_profile.h"
#include "common/net/transfer.h"
#include "ps/rank/relay.h"
#include "ps/rank/sender.h"
#include "ps/server_impl.h"

/* A worker as far as its requests go. */
struct worker_requests {
    struct buffer reply;
    bool left;
};

struct server_loop {
    struct server *server;
    struct transport *net;
    struct threads *threads;
    uint32_t (*requests)(void);
    const struct topology *topology;
    size_t *dims;
    struct worker_requests *workers; /* [n_workers] */
    struct sender *senders;   /* [n_senders] */
    struct relay *relay;      /* NULL: the workers of this host send for themselves */
    struct range relayed;     /* its workers */
    struct inbox *boxes;      /* [RELAY_INBOXES + n_senders + n_workers] */
    size_t *owners;           /* the same: number of the sender or worker */
    size_t n_left;
    struct buffer squares, failure;
    double *all_squares; /* of all blocks, with clipping */
    struct step_profile *profile;
    struct arena arena;
};

static int rank_of(const struct server_loop *r, size_t worker)
{
    return r->topology->worker_rank[worker];
}

/* ---- clipping: every server tells every other its sums, in block order ---- */

static enum status send_squares(struct server_loop *r, struct error *err)
{
    size_t n = r->server->n_blocks;
    const double *squares = r->server->squares;
    wire_begin(&r->squares, WIRE_SQUARES);
    wire_put(&r->squares, r->server->step);
    wire_put(&r->squares, n);
    wire_put_bytes(&r->squares, squares, n * sizeof *squares);
    TRY(wire_finish(&r->squares, err));
    const struct piece piece = {r->squares.text, r->squares.n};
    for (size_t i = 0; i < r->topology->n_servers; i++)
        if (i != r->server->spec.index)
            TRY(transport_send(r->net, r->topology->server_rank[i], CHANNEL_STEP, &piece,
                               1, err));
    return ST_OK;
}

static enum status read_squares(const struct message *m, uint64_t step, size_t expected,
                                double *out, struct error *err)
{
    struct wire_reader reader;
    TRY(wire_open(m, &reader, err));
    uint64_t their_step = wire_get(&reader), n = wire_get(&reader);
    if (reader.kind != WIRE_SQUARES || their_step != step || n != expected)
        return error_set(err, ST_PEER,
                         "gradient clipping: another server sent its norms for a different step "
                         "or parameter range");
    const double *v = wire_get_array(&reader, n, sizeof *v);
    if (v && n) memcpy(out, v, (size_t)n * sizeof *v);
    return wire_close(&reader, err);
}

static size_t all_blocks(const struct server_spec *spec)
{
    return (spec->n_dense + DENSE_BLOCK - 1) / DENSE_BLOCK;
}

static size_t blocks_of(const struct server_loop *r, size_t server)
{
    const struct server_spec *spec = &r->server->spec;
    struct range d = partition_dense(spec->n_dense, server, spec->n_servers);
    return (d.end - d.first + DENSE_BLOCK - 1) / DENSE_BLOCK;
}

static enum status exchange_norm(void *arg, double *norm, struct error *err)
{
    struct server_loop *r = arg;
    const struct server *s = r->server;
    TRY(send_squares(r, err));
    double *at = r->all_squares, sum = 0;
    for (size_t i = 0; i < s->spec.n_servers; i++) {
        size_t n = blocks_of(r, i);
        struct message m;
        if (i == s->spec.index) {
            memcpy(at, s->squares, n * sizeof *at);
        } else {
            TRY(transport_recv(r->net, r->topology->server_rank[i], CHANNEL_STEP,
                               "the partial gradient norms for clipping", &m, err));
            TRY(read_squares(&m, s->step, n, at, err));
        }
        at += n;
    }
    /* Servers hold whole blocks, in order: together they are the blocks of the vector. */
    assert((size_t)(at - r->all_squares) == all_blocks(&s->spec));
    for (const double *x = r->all_squares; x < at; x++) sum += *x;
    *norm = sqrt(sum);
    return ST_OK;
}

/* ---- steps ---- */

/* A step that failed here: all that wait for this rank get the reason as their answer. */
static enum status answer_failure(struct server_loop *r, enum status why, const struct error *err)
{
    struct error ignored;
    struct buffer *reply = &r->failure;
    wire_begin_reply(reply, why, err);
    enum status st = wire_finish(reply, &ignored);
    const struct piece piece = {reply->text, reply->n};
    for (size_t w = r->relayed.first; st == ST_OK && w < r->relayed.end; w++)
        st = transport_send(r->net, rank_of(r, w), CHANNEL_STEP, &piece, 1, &ignored);
    for (const struct sender *s = r->senders; st == ST_OK && s < r->senders + r->server->n_senders; s++)
        st = transport_send(r->net, s->rank, sender_answer_channel(s), &piece, 1, &ignored);
    if (st == ST_OK) st = transport_flush(r->net, &ignored);
    return why;
}

/* Each server begins with another sender, and ends with the one of its own host. */
static enum status answer_all(struct server_loop *r, struct error *err)
{
    struct server *s = r->server;
    size_t n = s->n_senders, first = partition_part(n, s->spec.index, s->spec.n_servers).end;
    struct dense_delta delta;
    bool has_delta = s->spec.bf16 && s->half != WIRE_ROWS_HALF && dense_delta_encode(&s->sent, &delta);
    struct copies packing;
    copies_begin(&packing, r->threads);
    for (size_t i = 0; i < n; i++) {
        struct wire_answer a;
        enum status st = server_answer(s, i, &a, err);
        if (st != ST_OK) return answer_failure(r, st, err);
        if (has_delta) a.delta = &delta;
        TRY(sender_pack(&r->senders[i], &a, &packing, err));
    }
    copies_finish(&packing);
    s->stats.traffic = 0;
    for (size_t k = 0; k < n; k++) {
        size_t i = (first + k) % n;
        sender_release(&r->senders[i]);
        TRY(sender_send(&r->senders[i], err));
        s->stats.traffic += r->senders[i].bytes;
    }
    return ST_OK;
}

static enum status do_step(struct server_loop *r, struct error *err)
{
    struct server *s = r->server;
    /* Workers read no flags in the reply to a rows half. */
    if (r->requests && s->half != WIRE_ROWS_HALF) s->flags |= r->requests() & WIRE_REQUESTS;
    TRY(server_update(s, r->threads, exchange_norm, r, err));
    TRY(answer_all(r, err));
    if (s->half != WIRE_DENSE_HALF) step_profile_write(r->profile, s->step);
    return ST_OK;
}

static enum status take_step(struct server_loop *r, size_t i, struct error *err)
{
    struct wire_step step;
    TRY(sender_receive(&r->senders[i], r->server->n_dense, &step, err));
    enum status st = server_accept(r->server, i, &step, err);
    if (st != ST_OK) return error_wrap(err, st, "rank %d", r->senders[i].rank);
    return server_step_ready(r->server) ? do_step(r, err) : ST_OK;
}

struct reply_copy {
    struct threads *threads;
    struct piece reply;
};

static void copy_reply(const void *reply_copy, unsigned char *to)
{
    const struct reply_copy *c = reply_copy;
    struct copies todo;
    copies_begin(&todo, c->threads);
    copies_add(&todo, COPY_BYTES, to, c->reply.data, c->reply.bytes);
    copies_finish(&todo);
}

/* For a worker on this host, all threads copy the reply into shared memory. */
static enum status send_reply(struct server_loop *r, size_t w, struct error *err)
{
    const struct buffer *reply = &r->workers[w].reply;
    const struct reply_copy copy = {r->server->pull_threads, {reply->text, reply->n}};
    const struct pieces borrowed = {&copy.reply, 1};
    const struct message_writer writer = {reply->n, copy_reply, &copy, &borrowed};
    return transport_write(r->net, rank_of(r, w), CHANNEL_CONTROL, &writer, err);
}

static enum status answer_signals(struct server_loop *r, struct buffer *reply, struct error *err)
{
    wire_begin_reply(reply, ST_OK, NULL);
    wire_put(reply, r->requests ? r->requests() & WIRE_REQUESTS : 0);
    return wire_finish(reply, err);
}

static enum status take_request(struct server_loop *r, size_t w, struct error *err)
{
    struct message m;
    struct worker_requests *v = &r->workers[w];
    TRY(transport_recv(r->net, rank_of(r, w), CHANNEL_CONTROL, "a control request", &m, err));
    struct wire_reader reader;
    TRY(wire_open(&m, &reader, err));
    /* In a transfer, a request may come while the previous reply is still leaving its buffer. */
    TRY(transport_await_sent(r->net, rank_of(r, w), CHANNEL_CONTROL, err));
    bool bye = reader.kind == WIRE_BYE;
    enum status st = reader.kind == WIRE_SIGNALS ? answer_signals(r, &v->reply, err)
                                                 : server_control(r->server, &m, &v->reply, err);
    if (st != ST_OK) return error_wrap(err, st, "worker %zu", w);
    transport_release(r->net, rank_of(r, w), CHANNEL_CONTROL);
    TRY(send_reply(r, w, err));
    if (bye && !v->left) {
        v->left = true;
        r->n_left++;
    }
    return ST_OK;
}

/* Behind the first n boxes. Whose step is here already is asked for nothing but requests. */
static size_t list_boxes(struct server_loop *r, size_t n)
{
    for (size_t w = 0; w < r->server->spec.n_workers; w++) {
        if (r->workers[w].left) continue;
        r->owners[n] = w;
        r->boxes[n++] = (struct inbox){rank_of(r, w), CHANNEL_CONTROL};
    }
    for (size_t i = 0; i < r->server->n_senders; i++) {
        if (!step_sync_awaits(r->server, i)) continue;
        r->owners[n] = i;
        r->boxes[n++] = sender_inbox(&r->senders[i]);
    }
    return n;
}

static enum status take_next(struct server_loop *r, struct error *err)
{
    struct wire_stats *stats = &r->server->stats;
    size_t i, of_relay = r->relay ? relay_inboxes(r->relay, r->boxes) : 0;
    char what[64];
    snprintf(what, sizeof what,
             "the message of step %llu or a control request",
             (unsigned long long)(r->server->step + 1));
    double start = clock_seconds();
    TRY(transport_wait(r->net, r->boxes, list_boxes(r, of_relay), what, &i, err));
    double came = clock_seconds();
    stats->wait_s += came - start;
    if (r->boxes[i].channel == CHANNEL_CONTROL) return take_request(r, r->owners[i], err);
    TRY(i < of_relay ? relay_take(r->relay, r->boxes[i], err) : take_step(r, r->owners[i], err));
    stats->busy_s += clock_seconds() - came;
    return ST_OK;
}

static enum status serve(struct server_loop *r, struct error *err)
{
    while (r->n_left < r->server->spec.n_workers) TRY(take_next(r, err));
    return transport_flush(r->net, err);
}

/* ---- start and end ---- */

static enum status open_sender(struct server_loop *r, size_t i, struct error *err)
{
    const struct topology_sender *s = &r->topology->senders[i];
    const struct server_spec *spec = &r->server->spec;
    r->senders[i] = (struct sender){
        .net = r->net, .rank = s->rank, .is_relay = s->is_relay, .dim = r->dims, .copies = spec->ahead,
        .threads = r->threads};
    TRY(sender_open(&r->senders[i], spec, err));
    if (s->rank != transport_rank(r->net)) return ST_OK;
    r->relayed = s->workers;
    const struct relay_spec relay = {.server = spec,
                                     .topology = r->topology,
                                     .workers = s->workers,
                                     .dim = r->dims,
                                     .boundaries = r->server->boundaries,
                                     .net = r->net,
                                     .threads = r->threads};
    return relay_create(&relay, &r->relay, err);
}

static enum status run_make(struct server_loop *r, struct error *err)
{
    const struct server_spec *spec = &r->server->spec;
    size_t n_senders = r->server->n_senders = r->topology->n_senders;
    ARENA_ARRAY(&r->arena, r->dims, spec->n_tables);
    ARENA_ARRAY(&r->arena, r->workers, spec->n_workers);
    ARENA_ARRAY(&r->arena, r->senders, n_senders);
    ARENA_ARRAY(&r->arena, r->boxes, RELAY_INBOXES + n_senders + spec->n_workers);
    ARENA_ARRAY(&r->arena, r->owners, RELAY_INBOXES + n_senders + spec->n_workers);
    ARENA_ARRAY(&r->arena, r->all_squares, all_blocks(spec));
    TRY(arena_status(&r->arena, "server loop", err));
    for (size_t t = 0; t < spec->n_tables; t++) r->dims[t] = r->server->tables[t].dim;
    for (size_t i = 0; i < n_senders; i++) TRY(open_sender(r, i, err));
    return ST_OK;
}

static void run_close(struct server_loop *r)
{
    for (size_t w = 0; r->workers && w < r->server->spec.n_workers; w++)
        buffer_close(&r->workers[w].reply);
    for (size_t i = 0; r->senders && i < r->server->n_senders; i++) sender_close(&r->senders[i]);
    relay_destroy(r->relay);
    buffer_close(&r->failure);
    buffer_close(&r->squares);
    arena_close(&r->arena);
}

static void on_progress(void *arg, uint64_t counter)
{
    transport_progress(arg, counter);
}

enum status server_run(struct server *s, struct transport *t,
                       const struct topology *topology, struct threads *threads,
                       uint32_t (*requests)(void), struct error *err)
{
    struct server_loop r = {.server = s,
                    .net = t,
                    .topology = topology,
                    .threads = threads_first(threads, s->spec.n_shards),
                    .requests = requests};
    s->progress = on_progress;
    s->progress_arg = t;
    s->pull_threads = threads;
    enum status st = run_make(&r, err);
    r.profile = step_profile_open("server", s->spec.index, threads, t);
    if (st == ST_OK) st = serve(&r, err);
    step_profile_close(r.profile);
    run_close(&r);
    server_save_stop(s); /* its thread tells of progress, too */
    s->progress = NULL;
    s->pull_threads = NULL;
    return st;
}
