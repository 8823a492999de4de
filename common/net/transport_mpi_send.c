/* Sending the heads and segments of messages (transport_mpi_impl.h). */
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "common/net/transport_mpi_impl.h"

bool transport_mpi_sent(const struct transport *t, int peer, int ch)
{
    struct mpi_transport *m = mpi_of(t);
    struct mpi_lane *l = &m->lanes[lane_index(peer, ch)];
    return all_complete(m, l->out, &l->n_out, "send");
}

static bool isend(struct mpi_transport *m, int lane, const void *data, size_t bytes)
{
    struct mpi_lane *l = &m->lanes[lane];
    return mpi_ok(
        m, MPI_Isend(data, (int)bytes, MPI_BYTE, lane / CHANNEL_ALL, lane % CHANNEL_ALL, m->comm, &l->out[l->n_out++]),
        "send");
}

static void put_head(unsigned char *head, size_t bytes, size_t n_segments)
{
    const struct mpi_head h = {.magic = HEAD_MAGIC, .bytes = bytes, .n_segments = n_segments};
    memset(head, 0, HEAD_WORDS * 8);
    memcpy(head, &h, sizeof h);
}

static bool send_small(struct mpi_transport *m, int lane, const struct piece *v, size_t n, size_t bytes)
{
    unsigned char *at = m->lanes[lane].out_head;
    put_head(at, bytes, 0);
    at += HEAD_WORDS * 8;
    for (size_t i = 0; i < n; i++) {
        if (v[i].bytes) memcpy(at, v[i].data, v[i].bytes);
        at += v[i].bytes;
    }
    return isend(m, lane, m->lanes[lane].out_head, HEAD_WORDS * 8 + bytes);
}

/* Cuts a message into the segments that MPI sends. Consecutive small pieces are packed into one. */
struct mpi_segmenter {
    const unsigned char *data[MAX_SEGMENTS];
    uint64_t sizes[MAX_SEGMENTS];
    size_t n, limit;
    bool full;
};

/* Cuts bytes into the segments that MPI sends. The short remainder comes first, because it may fit into the
 * message's head. */
static void cut(struct mpi_segmenter *c, const unsigned char *data, size_t bytes)
{
    while (bytes) {
        size_t some = (bytes - 1) % c->limit + 1;
        if (c->n == MAX_SEGMENTS) {
            c->full = true;
            return;
        }
        c->data[c->n] = data;
        c->sizes[c->n++] = some;
        data += some;
        bytes -= some;
    }
}

/* Cuts a message, given as pieces of memory, into the segments that MPI sends. Pieces of fewer than `big` bytes are
 * first copied together into `packed`. */
static void cut_pieces(struct mpi_segmenter *c, unsigned char *packed, const struct piece *v, size_t n, size_t big)
{
    unsigned char *start = packed, *end = packed;
    c->n = 0;
    c->full = false;
    for (size_t i = 0; i < n; i++) {
        if (v[i].bytes >= big) {
            cut(c, start, (size_t)(end - start));
            start = end;
            cut(c, v[i].data, v[i].bytes);
        } else if (v[i].bytes) {
            memcpy(end, v[i].data, v[i].bytes);
            end += v[i].bytes;
        }
    }
    cut(c, start, (size_t)(end - start));
}

static void send_segments(struct mpi_transport *m, int lane, const struct mpi_segmenter *c, size_t bytes)
{
    struct mpi_lane *l = &m->lanes[lane];
    bool carries_first = l->eager && (HEAD_WORDS + c->n) * 8 + c->sizes[0] <= head_capacity(lane);
    size_t first = carries_first ? 1 : 0, in_head = carries_first ? (size_t)c->sizes[0] : 0;
    size_t n = c->n - first, listed = (HEAD_WORDS + n) * 8;
    put_head(l->out_head, bytes, n);
    memcpy(l->out_head + HEAD_WORDS * 8, c->sizes + first, n * sizeof *c->sizes);
    memcpy(l->out_head + listed, c->data[0], in_head);
    bool ok = isend(m, lane, l->out_head, listed + in_head);
    for (size_t i = first; ok && i < c->n; i++) ok = isend(m, lane, c->data[i], (size_t)c->sizes[i]);
}

static enum status send_large(struct mpi_transport *m, int lane, const struct piece *v, size_t n, size_t bytes,
                              struct error *err)
{
    struct mpi_lane *l = &m->lanes[lane];
    struct mpi_segmenter c = {.limit = m->base.segment_limit};
    bool is_far = !m->shares[lane / CHANNEL_ALL] || !m->base.share;
    l->eager = is_far && bytes <= EAGER_MESSAGE;
    if (l->eager && c.limit > EAGER_SEGMENT) c.limit = EAGER_SEGMENT;
    size_t small = 0;
    for (size_t i = 0; i < n; i++) small += v[i].bytes < BIG_PIECE ? v[i].bytes : 0;
    if (!transport_grow(&l->packed, &l->packed_capacity, small)) return mem_error(err, "a message", small);
    cut_pieces(&c, l->packed, v, n, BIG_PIECE);
    if (c.full) { /* very many big pieces: pack them all */
        if (!transport_grow(&l->packed, &l->packed_capacity, bytes)) return mem_error(err, "a message", bytes);
        cut_pieces(&c, l->packed, v, n, SIZE_MAX);
    }
    if (c.full)
        return error_set(err, ST_PEER,
                         "a message of %zu bytes is too large: the limit is %d segments of %zu "
                         "bytes",
                         bytes, MAX_SEGMENTS, c.limit);
    if (!ARRAY_RESERVE(l->out, l->max_out, c.n + 1)) return mem_error(err, "a message", bytes);
    send_segments(m, lane, &c, bytes);
    return ST_OK;
}

static bool fits_head(size_t bytes)
{
    return bytes <= HEAD_BYTES - HEAD_WORDS * 8;
}

bool transport_mpi_share(struct transport *t, int peer, int ch, const struct message_writer *w)
{
    struct mpi_transport *m = mpi_of(t);
    struct mpi_lane *l = &m->lanes[lane_index(peer, ch)];
    struct mpi_head h = {HEAD_MAGIC, w->bytes, IN_SHARED_MEMORY, {0}};
    if (fits_head(w->bytes) || !m->shares[peer] || !t->share || !shared_write(&l->shared_out, w, &h.note)) return false;
    memcpy(l->out_head, &h, sizeof h);
    t->n_shared += isend(m, lane_index(peer, ch), l->out_head, HEAD_WORDS * 8);
    if (m->wake_of[peer] >= 0) wake_up(m->wake_of[peer]);
    return true;
}

enum status transport_mpi_send(struct transport *t, int peer, int ch, const struct piece *pieces, size_t n,
                               struct error *err)
{
    struct mpi_transport *m = mpi_of(t);
    int lane = lane_index(peer, ch);
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++) bytes += pieces[i].bytes;
    if (fits_head(bytes))
        send_small(m, lane, pieces, n, bytes);
    else
        TRY(send_large(m, lane, pieces, n, bytes, err));
    if (m->wake_of[peer] >= 0) wake_up(m->wake_of[peer]);
    if (t->broken == ST_OK) return ST_OK;
    if (err) *err = t->broken_err;
    return t->broken;
}
