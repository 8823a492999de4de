/* Sleeping until a message may have come. MPI can only be polled, and a rank that polls
 * takes the core of one that computes. So a waiting rank sleeps on the TCP sockets of its
 * process, which it never reads, and on a pipe that ranks of its host write to when they
 * have sent something.
 *
 * A wake-up is a hint: every sleep has a limit, and the caller polls after it. Where the
 * system refuses a descriptor, sleeps last until their limit. One thread at a time. */
#ifndef MTPS_NET_WAKE_H
#define MTPS_NET_WAKE_H

#include <stdbool.h>
#include <stdint.h>

struct wake {
    int readable, writable; /* epoll sets of the sockets */
    int pipe[2];            /* -1: none */
};

void wake_open(struct wake *w);
void wake_close(struct wake *w);

/* Watches the TCP connections that the process has now. Gives the bytes that they have
 * received: if messages had more, they come another way (RDMA) and wake nobody. */
uint64_t wake_watch_sockets(struct wake *w);

/* Until a socket has unread bytes, a full one has room again, or wake_up was called since
 * the last sleep (true); at most so long (false). */
bool wake_sleep(struct wake *w, double seconds);

/* A descriptor for wake_up of another process, from its pipe[1]; -1: refused. The caller
 * closes it. */
int wake_connect(long pid, int their_pipe);
void wake_up(int connected); /* never blocks */

#endif
