/* What a transport implementation gives; waiting, heartbeats and collectives
 * are common to all (transport.c). */
#ifndef MTPS_NET_TRANSPORT_IMPL_H
#define MTPS_NET_TRANSPORT_IMPL_H

#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "common/base/background.h"
#include "common/net/transport.h"

/* Two more channels than users see. */
enum { CHANNEL_GROUP = CHANNEL_COUNT, CHANNEL_BEAT, CHANNEL_ALL };

struct transport_ops {
    void (*poll)(
        struct transport *t); /* progress on everything; failures go to transport_break */
    bool (*ready)(const struct transport *t, int peer, int ch);
    void (*take)(struct transport *t, int peer, int ch,
                 struct message *out); /* after ready */
    void (*release)(struct transport *t, int peer,
                    int ch); /* the message taken last, if any */
    bool (*sent)(const struct transport *t, int peer,
                 int ch); /* nothing of ours is in flight */
    enum status (*send)(struct transport *t, int peer, int ch, const struct piece *pieces,
                        size_t n, struct error *err); /* after sent */
    /* Instead of send, through shared memory; false: not this message. May be NULL. */
    bool (*share)(struct transport *t, int peer, int ch, const struct message_writer *w);
    bool (*moving)(const struct transport *t);           /* a message is partly on its way */
    /* The kernel's buffers hold messages like those so far, so they arrive without polls. May be
     * NULL. */
    bool (*buffered)(const struct transport *t);
    bool (*wakes)(struct transport *t);                  /* whatever comes ends a sleep */
    bool (*sleep)(struct transport *t, double seconds);  /* true: woken before the time */
    /* Sleeps until a sleep would end, or the descriptor `alarm` is readable. It changes nothing, and is
     * called without the mutex. May be NULL. */
    void (*listen)(const struct transport *t, int alarm, double seconds);
    bool (*gone)(const struct transport *t,
                 int peer); /* its process is known to have ended */
    void (*choose_peers)(struct transport *t); /* t->keeper has changed. May be NULL. */
    NORETURN void (*abort)(struct transport *t, int code);
    void (*close)(struct transport *t); /* frees t */
};

/* Holds a message of transport_write while it is on its way. */
struct outbox {
    unsigned char *data;
    size_t capacity, bytes;
    bool held; /* it is written, but not yet sent */
};

/* The heartbeat of a rank that ends the job. Other heartbeats have only the first member. */
struct last_beat {
    uint64_t progress;
    enum status st;
    char text[sizeof((struct error *)0)->text];
};

/* What is known of another rank. */
struct transport_peer {
    char host[256];
    char name[64];
    long pid;              /* on the same host; else 0 */
    double sign;           /* time of the last heartbeat, on this transport's clock */
    uint64_t counter;      /* progress it reported last */
    unsigned char beat[8]; /* the heartbeat on its way to it */
    bool ends;             /* it gives up and ends the job */
    bool is_blocked;       /* its last heartbeat said so */
    struct outbox out[CHANNEL_COUNT];
};

/* Serves the transport while the rank's own thread is elsewhere (progress_thread.c). */
struct progress_thread {
    bool stopping;
    double busy_since; /* when messages were last sent asynchronously; 0: none is in flight */
    double first_interval; /* from then until the first poll */
    double nap_end;
    bool prompt;    /* the owner has left the sending to this thread, and does not poll either */
    bool called;    /* it has work that no socket announces */
    bool listening; /* it sleeps on the sockets, where only `alarm` wakes it */
    int alarm;      /* an eventfd, or -1 */
    struct background thread;
    pthread_mutex_t mutex; /* guards the flags and times above */
    pthread_cond_t wake;
    clockid_t owner;    /* the CPU clock of the rank's own thread */
    double cpu_s;       /* its reading at the last check */
    uint64_t progress;  /* this rank's counter at the last check */
    double last_active; /* when the rank last did any work, on the transport's clock */
    double warned_at;   /* last, that a file system keeps the rank waiting; 0: not yet */
};

struct transport {
    pthread_mutex_t mutex; /* held by every call */
    struct progress_thread progress_thread;
    double patience; /* s for one call of a file system */
    void (*on_storage)(double waited, double patience);
    const struct transport_ops *ops;
    int rank, size;
    size_t segment_limit;
    bool share;                   /* big messages may go through shared memory */
    uint64_t n_shared;            /* messages sent that way */
    struct transport_peer *peers; /* [size] */
    int *keeper;                  /* [size]; 0: that rank is awake (sleepers.h) */
    _Atomic double deadline; /* the progress thread reads it without the mutex */
    _Atomic uint64_t counter; /* of transport_progress */
    uint64_t events;          /* messages sent and received */
    /* A clock that stands still while this process is stopped: no step of it is
     * larger than MAX_TICK, so that a long stop does not look like silent peers. */
    double now, clock;
    double next_beat, next_check, next_warning;
    bool ends;         /* this rank gives up: beats say so */
    struct last_beat own_cause, heard_cause;
    bool is_blocked;   /* this rank has done no work for `patience` seconds: beats say so */
    bool checked;      /* the last poll looked at heartbeats */
    double changed;    /* when any rank's progress last grew */
    uint64_t progress; /* ours, at that time */
    bool holds;        /* see transport_hold_writes() */
    _Atomic size_t n_held; /* outboxes; the progress thread reads it without the mutex */
    bool measures;
    struct transport_costs costs; /* progress_s: that thread's clock when they were last taken */
    enum status broken; /* a failure found while polling */
    struct error broken_err;
};

/* Whether this rank is the keeper of that sleeper. */
static inline bool transport_keeps(const struct transport *t, int peer)
{
    return t->keeper[peer] && t->keeper[peer] == t->rank;
}

/* Whether heartbeats go between this rank and that one. */
static inline bool transport_hears(const struct transport *t, int peer)
{
    if (t->keeper[t->rank]) return peer == t->keeper[t->rank];
    return peer != t->rank && (!t->keeper[peer] || transport_keeps(t, peer));
}

/* Fill the common part; the implementation adds the hosts. */
enum status transport_init(struct transport *t, const struct transport_ops *ops, int rank,
                           int size, struct error *err) MUST_USE;
void transport_fini(struct transport *t);
/* The first failure counts; all later waits report it. */
void transport_break(struct transport *t, enum status st, const struct error *err);

/* ST_PEER if the peer's process has ended, or if the deadline has passed since that time. */
enum status transport_peer_lost(const struct transport *t, int peer, const char *what, double since,
                                struct error *err) MUST_USE;

/* Room for n bytes; what *v held is lost. False: out of memory. */
bool transport_grow(unsigned char **v, size_t *capacity, size_t n) MUST_USE;

/* For the progress thread, which holds the mutex: progress on everything, heartbeats both ways; how
 * far this rank is. */
void transport_poll(struct transport *t);
void transport_send_held(struct transport *t);
/* Receives what the kernel's socket buffers hold. False: bytes are left, perhaps in a socket that is not MPI's. */
bool transport_drain(struct transport *t);
uint64_t transport_own_progress(const struct transport *t);
/* Before the transport is closed. */
void transport_stop_progress(struct transport *t);

/* transport_send and transport_recv on any channel. */
enum status transport_send_on(struct transport *t, int peer, int ch,
                              const struct piece *pieces, size_t n,
                              struct error *err) MUST_USE;
enum status transport_recv_on(struct transport *t, int peer, int ch, const char *what,
                              struct message *out, struct error *err) MUST_USE;

#endif
