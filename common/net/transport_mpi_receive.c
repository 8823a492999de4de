/* Receiving the heads and segments of messages (transport_mpi_impl.h). */
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "common/net/transport_mpi_impl.h"

/* Returns the inbox of this peer and channel into which a message's body is being received, or NULL. */
static struct mpi_inbox *body_of(struct mpi_lane *l)
{
    if (l->in[0].state == PLACE_BODY) return &l->in[0];
    return l->in[1].state == PLACE_BODY ? &l->in[1] : NULL;
}

/* Posts the receive for the head of the next message of a peer and channel. Messages come one at a time: no head is
 * waited for while a body comes in. */
void transport_mpi_post_head(struct mpi_transport *m, int lane)
{
    struct mpi_lane *l = &m->lanes[lane];
    struct mpi_inbox *p = &l->in[l->filling];
    if (p->state != PLACE_FREE || m->heads[lane] != MPI_REQUEST_NULL || body_of(l)) return;
    p->state = PLACE_HEAD;
    mpi_ok(m,
           MPI_Irecv(p->head, (int)head_capacity(lane), MPI_BYTE, lane / CHANNEL_ALL, lane % CHANNEL_ALL, m->comm,
                     &m->heads[lane]),
           "post a receive");
}

static void bad_head(struct mpi_transport *m, int lane, const char *why)
{
    struct error err;
    transport_break(&m->base,
                    error_set(&err, ST_PEER, "%s sent a message that %s", m->base.peers[lane / CHANNEL_ALL].name, why),
                    &err);
}

/* Whether the sizes of a message's segments, plus the bytes that came with its head, add up to its length. */
static bool sizes_add_up(const uint64_t *sizes, size_t n, uint64_t in_head, uint64_t bytes)
{
    uint64_t total = in_head;
    for (size_t i = 0; i < n; i++) {
        if (sizes[i] > INT32_MAX) return false;
        total += sizes[i];
    }
    return total == bytes;
}

/* Each peer and channel has two inboxes. This swaps their receive buffers, if the other inbox is free and its buffer
 * is large enough. `p` then gets the buffer that was used last, which is more likely to be in the processor's cache.
 * Both buffers still grow to the messages' size, so later steps allocate nothing. */
static void take_warm_body(struct mpi_lane *l, struct mpi_inbox *p, size_t bytes)
{
    struct mpi_inbox *other = p == &l->in[0] ? &l->in[1] : &l->in[0];
    if (other->state != PLACE_FREE || other->capacity < bytes) return;
    const struct mpi_inbox cold = *p;
    p->body = other->body;
    p->capacity = other->capacity;
    other->body = cold.body;
    other->capacity = cold.capacity;
}

/* Starts to receive, side by side, all segments of a message's body. Its head, of `got` bytes, lists them. */
static void start_body(struct mpi_transport *m, int lane, struct mpi_inbox *p, const struct mpi_head *h, size_t got)
{
    uint64_t sizes[MAX_SEGMENTS];
    size_t n = (size_t)h->n_segments, listed = (HEAD_WORDS + n) * 8;
    memcpy(sizes, p->head + HEAD_WORDS * 8, n * sizeof *sizes);
    if (got < listed || !sizes_add_up(sizes, n, got - listed, h->bytes)) {
        bad_head(m, lane, "has segments whose sizes do not add up to its length");
        return;
    }
    if (!transport_grow(&p->body, &p->capacity, (size_t)h->bytes) || !ARRAY_RESERVE(p->segments, p->max_segments, n)) {
        struct error err;
        transport_break(&m->base, mem_error(&err, "a message", (size_t)h->bytes), &err);
        return;
    }
    take_warm_body(&m->lanes[lane], p, (size_t)h->bytes);
    size_t at = got - listed;
    if (at) memcpy(p->body, p->head + listed, at);
    for (size_t i = 0; i < n; i++) {
        if (!mpi_ok(m,
                    MPI_Irecv(p->body + at, (int)sizes[i], MPI_BYTE, lane / CHANNEL_ALL, lane % CHANNEL_ALL, m->comm,
                              &p->segments[i]),
                    "receive a segment"))
            return;
        at += (size_t)sizes[i];
    }
    p->n_segments = n;
    p->data = p->body;
    p->bytes = (size_t)h->bytes;
    p->state = PLACE_BODY;
    m->bodies[m->n_bodies++] = lane;
}

/* Receives a message that a peer on this host has left in its shared memory. The header `h` says where, and the
 * inbox `p` is pointed at those bytes. */
static void open_shared(struct mpi_transport *m, int lane, struct mpi_inbox *p, const struct mpi_head *h)
{
    struct error err;
    int peer = lane / CHANNEL_ALL;
    enum status st = shared_read(&m->lanes[lane].shared_in, m->pids[peer], &h->note, (size_t)h->bytes, &p->data, &err);
    if (st != ST_OK) {
        error_wrap(&err, st, "%s", m->base.peers[peer].name);
        transport_break(&m->base, st, &err);
        return;
    }
    p->bytes = (size_t)h->bytes;
    p->is_shared = true;
    p->buffer = h->note.buffer;
    p->state = PLACE_READY;
}

static void on_head(struct mpi_transport *m, int lane, const MPI_Status *status)
{
    struct mpi_lane *l = &m->lanes[lane];
    struct mpi_inbox *p = &l->in[l->filling];
    struct mpi_head h;
    int got = 0;
    MPI_Get_count(status, MPI_BYTE, &got);
    memcpy(&h, p->head, sizeof h);
    if ((size_t)got < HEAD_WORDS * 8 || h.magic != HEAD_MAGIC ||
        (h.n_segments > MAX_SEGMENTS && h.n_segments != IN_SHARED_MEMORY)) {
        bad_head(m, lane, "has an invalid header");
        return;
    }
    l->filling ^= 1;
    p->is_shared = false;
    if (h.n_segments == IN_SHARED_MEMORY) {
        open_shared(m, lane, p, &h);
    } else if (h.n_segments) {
        start_body(m, lane, p, &h, (size_t)got);
    } else if (h.bytes == (size_t)got - HEAD_WORDS * 8) {
        p->data = p->head + HEAD_WORDS * 8;
        p->bytes = (size_t)h.bytes;
        p->state = PLACE_READY;
    } else {
        bad_head(m, lane, "is truncated");
    }
    transport_mpi_post_head(m, lane);
}

/* Tests the receives of message bodies that are under way. Returns true if a message is complete. */
static bool take_bodies(struct mpi_transport *m)
{
    int before = m->n_bodies;
    m->n_bodies = 0;
    for (int i = 0; i < before; i++) {
        int lane = m->bodies[i];
        struct mpi_inbox *p = body_of(&m->lanes[lane]);
        if (!all_complete(m, p->segments, &p->n_segments, "receive a segment")) {
            m->bodies[m->n_bodies++] = lane;
            continue;
        }
        p->state = PLACE_READY;
        transport_mpi_post_head(m, lane);
    }
    return m->n_bodies < before;
}

/* Tests the posted receives of message heads. Returns true if one has come. */
static bool take_heads(struct mpi_transport *m)
{
    int n = m->n_polled, n_done = 0;
    for (int i = 0; i < n; i++) m->tested[i] = m->heads[m->polled[i]];
    m->tested[n] = complete_request(m);
    const int code = MPI_Testsome(n + 1, m->tested, &n_done, m->done, m->statuses);
    for (int i = 0; i < n; i++) m->heads[m->polled[i]] = m->tested[i];
    if (!mpi_ok(m, code, "poll")) return false;
    for (int i = 0; i < n_done; i++)
        if (m->done[i] < n) on_head(m, m->polled[m->done[i]], &m->statuses[i]);
    return n_done > 1;
}

void transport_mpi_poll(struct transport *t)
{
    struct mpi_transport *m = mpi_of(t);
    int found; /* always false: the probe only makes MPI progress, and no message has its tag */
    mpi_ok(m, MPI_Iprobe(t->rank, CHANNEL_ALL, m->comm, &found, MPI_STATUS_IGNORE), "poll");
    while (t->broken == ST_OK && (take_heads(m) || take_bodies(m))) {
    }
}

bool transport_mpi_ready(const struct transport *t, int peer, int ch)
{
    const struct mpi_lane *l = &mpi_of(t)->lanes[lane_index(peer, ch)];
    return l->in[l->taking].state == PLACE_READY;
}

void transport_mpi_take(struct transport *t, int peer, int ch, struct message *out)
{
    struct mpi_transport *m = mpi_of(t);
    struct mpi_lane *l = &m->lanes[lane_index(peer, ch)];
    struct mpi_inbox *p = &l->in[l->taking];
    *out = (struct message){.data = p->data, .bytes = p->bytes};
    if (!m->shares[peer]) m->far_bytes += p->bytes;
    if (!m->shares[peer] && ch == CHANNEL_STEP && p->bytes > m->far_step) m->far_step = p->bytes;
    p->state = PLACE_TAKEN;
    l->taking ^= 1;
}

void transport_mpi_release(struct transport *t, int peer, int ch)
{
    struct mpi_transport *m = mpi_of(t);
    int lane = lane_index(peer, ch);
    for (int i = 0; i < 2; i++) {
        struct mpi_inbox *p = &m->lanes[lane].in[i];
        if (p->state != PLACE_TAKEN) continue;
        p->state = PLACE_FREE;
        if (p->is_shared) shared_release(&m->lanes[lane].shared_in, p->buffer);
    }
    transport_mpi_post_head(m, lane);
}
