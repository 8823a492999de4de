/* Sleeps until a message may have arrived. MPI can only be polled, and a polling rank
 * takes a core from one that computes. So a waiting rank sleeps on the TCP sockets of its
 * process, which it never reads, and on a pipe that the other ranks of its host write to
 * after sending.
 *
 * A wake-up is only a hint: every sleep has a time limit, and the caller polls after it.
 * If the system refuses a descriptor, sleeps last until their limit. One thread at a time
 * may use it. */
#ifndef MTPS_NET_WAKE_H
#define MTPS_NET_WAKE_H

#include <stdbool.h>
#include <stdint.h>

struct wake {
    int readable, writable; /* epoll sets that watch the process's TCP sockets */
    int pipe[2];            /* the pipe that other ranks write to; -1: none */
};

void wake_open(struct wake *w);
void wake_close(struct wake *w);

/* Makes later sleeps watch the TCP connections that the process has now, and returns the bytes that these have
 * received so far. If the caller has received more bytes of messages than that, some messages travel another way,
 * such as RDMA, and their arrival cannot end a sleep. */
uint64_t wake_watch_sockets(struct wake *w);

/* Sleeps for at most `seconds`. Returns early, with true, when a socket has unread bytes,
 * a full socket becomes writable, or wake_up() has been called since the last sleep. */
bool wake_sleep(struct wake *w, double seconds);

/* Like wake_sleep(), but it also ends when `alarm` is readable, and it consumes no wake-up. So a second thread may
 * call it at any time. */
void wake_listen(const struct wake *w, int alarm, double seconds);

/* Opens pipe[1] of another process for wake_up(), or gives -1. The caller closes the
 * descriptor. */
int wake_connect(long pid, int their_pipe);
void wake_up(int connected); /* wakes the process given to wake_connect(); never blocks */

#endif
