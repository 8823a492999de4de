/* Declarations that the files of the MPI transport share. No other file includes mpi.h.
 *
 * Every message begins with a *head*, one MPI message of at most HEAD_BYTES. A small message fits into its head. For
 * a larger one, the head lists *segments* of under 1 GiB, which follow as MPI messages of their own. The channel is
 * the MPI tag. The sender gives a message as pieces of memory: big ones become segments and are sent in place, and
 * small ones are first copied together. The head of a step's message to another host also carries the first segment,
 * which saves a packet.
 *
 * For every peer and channel, a receive for the next head is always posted. Two buffers take turns, so that one
 * message can be used while the next arrives. */
#ifndef MTPS_NET_TRANSPORT_MPI_IMPL_H
#define MTPS_NET_TRANSPORT_MPI_IMPL_H

#ifdef MTPS_LOADS_MPI
#include "common/net/open_mpi_calls.h"
#else
#include <mpi.h>
#endif

#include "common/net/transport_impl.h"
#include "common/net/transport_shared.h"
#include "common/net/wake.h"

enum {
    HEAD_BYTES = 3968, /* a message's first part: Open MPI hands up to 4 KiB to a rank of the same host at once */
    HEAD_WORDS = 8,    /* the 64-bit words of struct mpi_head, before the segment sizes or the payload */
    MAX_SEGMENTS = HEAD_BYTES / 8 - HEAD_WORDS,
    BIG_PIECE = 32 * 1024, /* parts of a message from this size on are sent in place, without a copy */
    /* The size of the segments into which a message is cut so that MPI sends them eagerly, without waiting for the
     * receiver. Open MPI hands up to 64 KiB to TCP at once, and the kernel sends that as one large packet while both
     * ranks compute. Larger segments would save little, and with TCP's BBR congestion control they cost a timer for
     * each packet. */
    EAGER_SEGMENT = 63 * 1024,
    EAGER_MESSAGE = 16 << 20, /* the largest message that is cut into segments of EAGER_SEGMENT */
};

#define HEAD_MAGIC UINT64_C(0x444145485350544d) /* "MTPSHEAD" */

/* The first words of the head with which every message begins. */
struct mpi_head {
    uint64_t magic, bytes, n_segments;
    struct shared_note note; /* where the payload lies in shared memory, if n_segments is IN_SHARED_MEMORY */
};

_Static_assert(sizeof(struct mpi_head) <= HEAD_WORDS * 8, "a head has its place");

#define IN_SHARED_MEMORY UINT64_MAX

enum place_state { PLACE_FREE, PLACE_HEAD, PLACE_BODY, PLACE_READY, PLACE_TAKEN };

/* Where one message is received. */
struct mpi_inbox {
    enum place_state state;
    unsigned char *head; /* [head_capacity()] receives the first part of a message */
    unsigned char *body;
    size_t capacity;
    const unsigned char *data; /* the message: in head or in body */
    size_t bytes;
    bool is_shared; /* `data` points into the sender's shared memory */
    uint64_t buffer;
    MPI_Request *segments;
    size_t n_segments, max_segments;
};

/* The state of sending to and receiving from one peer on one channel. */
struct mpi_lane {
    struct mpi_inbox in[2];
    unsigned filling, taking; /* which of in[2] receives the next message, and which is read next */
    unsigned char *out_head, *packed;
    size_t packed_capacity;
    MPI_Request *out;
    size_t n_out, max_out;
    bool eager; /* the last large message was cut into segments that MPI sends without a handshake */
    struct shared_in shared_in;
    struct shared_out shared_out;
};

struct mpi_transport {
    struct transport base; /* must come first, for mpi_of() */
    MPI_Comm comm;
    struct mpi_lane *lanes; /* [size * CHANNEL_ALL] the state of sending and receiving, for each peer and channel */
    MPI_Request *heads;     /* [size * CHANNEL_ALL] receives of message heads, null where none is posted */
    int *done;              /* [size * CHANNEL_ALL + 1] the indices of completed requests, from MPI_Testsome() */
    MPI_Status *statuses;   /* the statuses of those requests; as long as `done` */
    MPI_Request *tested;    /* the requests that a poll passes to MPI; as long as `done` */
    /* The indices of the entries of `lanes` that are polled for messages. Those of sleeping ranks are left out,
     * which keeps polling fast. */
    int *polled;
    int n_polled;
    int *bodies; /* the indices in `lanes` where the rest of a large message is still arriving */
    int n_bodies;
    long *pids;            /* [size] each rank's process id; 0 = on another host */
    unsigned char *shares; /* [size] whether each rank can read this one's shared memory */
    struct wake wake;
    int *wake_of;       /* [size] the pipe that wakes each rank, for wake_up(); -1: none */
    uint64_t far_bytes; /* bytes received from ranks that share no memory with this one, as on other hosts */
    /* The size in bytes of the largest message on CHANNEL_STEP, the channel of training steps, from a rank that
     * shares no memory with this one. */
    size_t far_step;
    bool woken; /* remote messages come over sockets, and not RDMA, so each one wakes this rank */
    double next_watch;
};

static inline struct mpi_transport *mpi_of(const struct transport *t)
{
    return (struct mpi_transport *)t;
}

static inline int lane_index(int peer, int ch)
{
    return peer * CHANNEL_ALL + ch;
}

static inline size_t head_capacity(int lane)
{
    int ch = lane % CHANNEL_ALL;
    bool of_steps = ch == CHANNEL_STEP || ch == CHANNEL_HOST_STEP || ch == CHANNEL_HOST_ANSWER;
    return of_steps ? EAGER_SEGMENT : HEAD_BYTES;
}

static inline void mpi_broken(struct mpi_transport *m, int code, const char *what)
{
    char text[MPI_MAX_ERROR_STRING];
    int n;
    struct error err;
    MPI_Error_string(code, text, &n);
    transport_break(&m->base, error_set(&err, ST_PEER, "MPI: %s: %s", what, text), &err);
}

static inline bool mpi_ok(struct mpi_transport *m, int code, const char *what)
{
    if (code != MPI_SUCCESS) mpi_broken(m, code, what);
    return code == MPI_SUCCESS;
}

/* Returns an MPI request that is complete already, to add to every MPI_Testsome(). If that call finds no complete
 * request, it makes progress on transfers, but does not report those that complete meanwhile. The rank could then go
 * to sleep although a message has arrived. With this request, a poll makes progress only once, at its start, and
 * sees all results. */
static inline MPI_Request complete_request(const struct mpi_transport *m)
{
    MPI_Request r = MPI_REQUEST_NULL;
    MPI_Irecv(NULL, 0, MPI_BYTE, MPI_PROC_NULL, 0, m->comm, &r);
    return r; // NOLINT(clang-analyzer-optin.mpi.MPI-Checker): the caller tests it
}

/* Tests the MPI requests v[*n] from the last one backwards, and lowers *n for each that has completed. Returns true
 * when all have. */
static inline bool all_complete(struct mpi_transport *m, const MPI_Request *v, size_t *n, const char *what)
{
    for (; *n; --*n) {
        MPI_Request two[2] = {v[*n - 1], complete_request(m)};
        int n_done, done[2];
        if (!mpi_ok(m, MPI_Testsome(2, two, &n_done, done, MPI_STATUSES_IGNORE), what)) *n = 0;
        if (!*n || two[0] != MPI_REQUEST_NULL) return false;
    }
    return true;
}

/* The functions for receiving messages, which transport_mpi_receive.c defines. */
void transport_mpi_post_head(struct mpi_transport *m, int lane);
void transport_mpi_poll(struct transport *t);
bool transport_mpi_ready(const struct transport *t, int peer, int ch);
void transport_mpi_take(struct transport *t, int peer, int ch, struct message *out);
void transport_mpi_release(struct transport *t, int peer, int ch);

/* Sending, in transport_mpi_send.c. */
bool transport_mpi_sent(const struct transport *t, int peer, int ch);
bool transport_mpi_share(struct transport *t, int peer, int ch, const struct message_writer *w);
enum status transport_mpi_send(struct transport *t, int peer, int ch, const struct piece *pieces, size_t n,
                               struct error *err);

#endif
