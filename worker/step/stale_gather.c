/* Merges the embedding rows that the workers have pulled ahead under staleness, for a checkpoint. Each worker has a
 * sorted list for each coming step and table. It sends them in pieces (common/net/transfer.h), and the receiver
 * merges all these streams straight into the arrays of the checkpoint. So it holds each embedding row once, however
 * many workers have pulled it.
 *
 * The first piece begins with the length of each list. Then come runs {n, keys, rows}, each from one list. Before a
 * third or later piece, the sender waits for a receipt, which the receiver sends when it moves on from one piece to
 * the next. */
#include <string.h>

#include "common/net/key_merge.h"
#include "common/net/transfer.h"
#include "worker/step/stale_state.h"

static const char WHAT[] = "stale embedding rows";

static size_t count_lists(const struct stale_state *state)
{
    return state->n_steps * state->n_tables;
}

static size_t dim_of(const struct stale_state *state, size_t list)
{
    return state->dim[list % state->n_tables];
}

static void skip_rows(struct stale_rows *run, size_t n, size_t dim)
{
    if (n) *run = (struct stale_rows){run->n - n, run->keys + n, run->rows + n * dim};
}

static enum status send_copy(const struct crew *crew, size_t worker, struct text bytes, struct error *err)
{
    const struct team team = crew_team(crew);
    return team.send(team.link, worker, bytes, err);
}

static enum status receive(const struct crew *crew, size_t worker, struct message *m, struct error *err)
{
    return transport_recv(crew->net, crew->topology->worker_rank[worker], CHANNEL_WORKERS, WHAT, m, err);
}

/* ---- sending ---- */

struct sending {
    const struct crew *crew;
    struct range receivers;
    struct buffer piece;
    size_t piece_bytes, n_in_flight;
};

static enum status await_receipts(struct sending *s, size_t most_in_flight, struct error *err)
{
    struct message receipt;
    for (; s->n_in_flight > most_in_flight; s->n_in_flight--)
        for (size_t w = s->receivers.first; w < s->receivers.end; w++) TRY(receive(s->crew, w, &receipt, err));
    return ST_OK;
}

static enum status send_piece(struct sending *s, struct error *err)
{
    TRY(wire_finish(&s->piece, err));
    TRY(await_receipts(s, TRANSFER_WINDOW - 1, err));
    for (size_t w = s->receivers.first; w < s->receivers.end; w++)
        TRY(send_copy(s->crew, w, (struct text){s->piece.text, s->piece.n}, err));
    s->n_in_flight++;
    wire_begin_reply(&s->piece, ST_OK, NULL);
    return ST_OK;
}

static enum status send_list(struct sending *s, struct stale_rows left, size_t dim, struct error *err)
{
    const size_t row_bytes = sizeof *left.keys + dim * sizeof *left.rows;
    while (left.n) {
        if (s->piece.n >= s->piece_bytes) TRY(send_piece(s, err));
        const size_t n = smaller(left.n, (s->piece_bytes - s->piece.n) / row_bytes + 1);
        wire_put(&s->piece, n);
        wire_put_bytes(&s->piece, left.keys, n * sizeof *left.keys);
        wire_put_bytes(&s->piece, left.rows, n * dim * sizeof *left.rows);
        skip_rows(&left, n, dim);
    }
    return ST_OK;
}

static enum status send_lists(struct sending *s, const struct stale_state *state, struct error *err)
{
    wire_begin_reply(&s->piece, ST_OK, NULL);
    for (size_t i = 0; i < count_lists(state); i++) wire_put(&s->piece, state->rows[i].n);
    for (size_t i = 0; i < count_lists(state); i++) TRY(send_list(s, state->rows[i], dim_of(state, i), err));
    TRY(send_piece(s, err));
    TRY(await_receipts(s, 1, err)); /* the receiver sends a receipt for all pieces but the last */
    return transport_flush(s->crew->net, err);
}

static enum status send_to(const struct stale_state *state, const struct crew *crew, struct range receivers,
                           struct error *err)
{
    if (receivers.first == receivers.end) return ST_OK;
    /* The size of a piece depends on whether it leaves the host. Workers are numbered host by host, so if any
     * receiver is on another host, the last one is. */
    const int farthest = crew->topology->worker_rank[receivers.end - 1];
    struct sending s = {.crew = crew,
                        .receivers = receivers,
                        .piece_bytes = transfer_piece_bytes(crew->net, farthest, crew->n_workers)};
    const enum status st = send_lists(&s, state, err);
    buffer_close(&s.piece);
    return st;
}

/* ---- merging ---- */

/* The embedding rows that one worker sends: a sorted list for each coming step and table. */
struct row_stream {
    struct wire_reader piece;
    /* For each coming step and table, how many of this worker's embedding rows have not been received yet. */
    size_t *unread;
    /* The embedding rows that have arrived for the step and table being merged, and are not merged yet. */
    struct stale_rows run;
};

struct merging {
    const struct crew *crew;
    struct stale_state *state;
    /* The incoming embedding rows of each of the first n workers. */
    struct row_stream *streams;
    size_t n;
    struct key_merge merge;
    /* The keys and the floats that have been merged into the checkpoint's arrays so far. */
    size_t n_keys, n_floats;
    struct arena arena;
};

static enum status malformed(size_t worker, struct error *err)
{
    return error_set(err, ST_PEER, "worker %zu sent malformed stale embedding rows", worker);
}

static enum status receive_piece(struct merging *m, size_t worker, struct error *err)
{
    struct message piece;
    TRY(receive(m->crew, worker, &piece, err));
    return wire_open_reply(&piece, &m->streams[worker].piece, err);
}

static enum status open_stream(struct merging *m, size_t worker, struct error *err)
{
    struct row_stream *s = &m->streams[worker];
    const bool is_own = worker == m->crew->worker;
    ARENA_ARRAY(&m->arena, s->unread, count_lists(m->state));
    TRY(arena_status(&m->arena, WHAT, err));
    if (!is_own) TRY(receive_piece(m, worker, err));
    for (size_t i = 0; i < count_lists(m->state); i++) {
        s->unread[i] = is_own ? m->state->rows[i].n : wire_get(&s->piece);
        if (s->piece.bad || s->unread[i] > UINT32_MAX) return malformed(worker, err);
    }
    return ST_OK;
}

/* Allocates the arrays for the merged keys and embedding rows, large enough even if the workers share no key. Memory
 * pages that are never written cost nothing. */
static enum status make_arrays(struct merging *m, struct error *err)
{
    struct stale_state *state = m->state;
    size_t keys = 0, floats = 0;
    for (size_t w = 0; w < m->n; w++)
        for (size_t i = 0; i < count_lists(state); i++) {
            keys += m->streams[w].unread[i];
            floats += m->streams[w].unread[i] * dim_of(state, i);
        }
    state->all_keys = mem_array(keys, sizeof *state->all_keys);
    state->all_rows = mem_array(floats, sizeof *state->all_rows);
    return state->all_keys && state->all_rows ? ST_OK : mem_error(err, WHAT, floats * sizeof(float));
}

static enum status receive_run(struct merging *m, size_t worker, size_t list, struct error *err)
{
    struct row_stream *s = &m->streams[worker];
    if (s->piece.at == s->piece.bytes) {
        transport_release(m->crew->net, m->crew->topology->worker_rank[worker], CHANNEL_WORKERS);
        TRY(send_copy(m->crew, worker, (struct text){0}, err));
        TRY(receive_piece(m, worker, err));
    }
    s->run.n = wire_get(&s->piece);
    s->run.keys = wire_get_array(&s->piece, s->run.n, sizeof *s->run.keys);
    s->run.rows = wire_get_array(&s->piece, s->run.n, dim_of(m->state, list) * sizeof(float));
    return s->piece.bad || !s->run.n || s->run.n > s->unread[list] ? malformed(worker, err) : ST_OK;
}

/* Receives more embedding rows of `list`, which stands for one step and table, from each worker whose received rows
 * are all merged and that has more to send. It then restarts the merge by key over the rows at hand of all workers. */
static enum status refill(struct merging *m, size_t list, struct error *err)
{
    for (size_t w = 0; w < m->n; w++) {
        struct row_stream *s = &m->streams[w];
        if (!s->run.n && s->unread[list]) {
            if (w == m->crew->worker)
                s->run = m->state->rows[list];
            else
                TRY(receive_run(m, w, list, err));
            s->unread[list] -= s->run.n;
        }
        key_merge_set(&m->merge, w, s->run.keys, (struct range){0, s->run.n});
    }
    key_merge_begin(&m->merge, m->n);
    return ST_OK;
}

/* Merges all workers' embedding rows of one step and table. A key has the same row at each worker, since all pull it
 * after the same updates. */
static enum status merge_list(struct merging *m, size_t list, struct error *err)
{
    const size_t dim = dim_of(m->state, list);
    uint64_t *keys = m->state->all_keys + m->n_keys;
    float *rows = m->state->all_rows + m->n_floats;
    size_t n = 0;
    TRY(refill(m, list, err));
    while (!key_merge_ended(&m->merge)) {
        struct row_stream *s = &m->streams[key_merge_take(&m->merge).list];
        if (!n || keys[n - 1] != *s->run.keys) {
            memcpy(rows + n * dim, s->run.rows, dim * sizeof *rows);
            keys[n++] = *s->run.keys;
        }
        skip_rows(&s->run, 1, dim);
        if (!s->run.n && s->unread[list]) TRY(refill(m, list, err));
    }
    m->state->rows[list] = (struct stale_rows){n, keys, rows};
    m->n_keys += n;
    m->n_floats += n * dim;
    return ST_OK;
}

static enum status merge_streams(struct merging *m, struct error *err)
{
    ARENA_ARRAY(&m->arena, m->streams, m->n);
    key_merge_make(&m->arena, m->n, &m->merge);
    TRY(arena_status(&m->arena, WHAT, err));
    for (size_t w = 0; w < m->n; w++) TRY(open_stream(m, w, err));
    TRY(make_arrays(m, err));
    for (size_t i = 0; i < count_lists(m->state); i++) TRY(merge_list(m, i, err));
    for (size_t w = 0; w < m->n; w++)
        if (m->streams[w].piece.at != m->streams[w].piece.bytes) return malformed(w, err);
    return m->crew->net ? transport_flush(m->crew->net, err) : ST_OK;
}

/* Replaces the borrowed embedding rows in `state` by the merged ones of the first n workers. */
static enum status merge_from(struct stale_state *state, const struct crew *crew, size_t n, struct error *err)
{
    struct merging m = {.crew = crew, .state = state, .n = n};
    const enum status st = merge_streams(&m, err);
    arena_close(&m.arena);
    return st;
}

enum status stale_state_gather(struct stale_state *state, const struct crew *crew, struct error *err)
{
    return crew->worker == 0 ? merge_from(state, crew, crew->n_workers, err)
                             : send_to(state, crew, (struct range){0, 1}, err);
}

enum status stale_state_share(struct stale_state *state, const struct crew *crew, struct error *err)
{
    TRY(stale_state_gather(state, crew, err));
    return crew->worker == 0 ? send_to(state, crew, (struct range){1, crew->n_workers}, err)
                             : merge_from(state, crew, 1, err);
}
