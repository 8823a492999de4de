/* Both ends of the pause protocol. SOCK_SEQPACKET delivers each answer whole. */
#include "worker/pause.h"

#include <poll.h>
#include <sys/socket.h>

#include "worker/session/signals.h"

enum { POLL_MS = 200 }; /* a signal may go to another thread and not interrupt poll */

uint64_t pause_wait(int fd)
{
    if (send(fd, "", 1, MSG_NOSIGNAL) != 1) return PAUSE_SAVE;
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    while (poll(&readable, 1, POLL_MS) <= 0)
        if (signals_stopping()) return PAUSE_SAVE;
    uint64_t answer;
    return recv(fd, &answer, sizeof answer, 0) == sizeof answer ? answer : PAUSE_SAVE;
}

bool pause_open(int *parent, int *child)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return false;
    *parent = ends[0];
    *child = ends[1];
    return true;
}

bool pause_receive(int fd)
{
    char byte;
    return recv(fd, &byte, 1, 0) == 1;
}

bool pause_answer(int fd, uint64_t answer)
{
    return send(fd, &answer, sizeof answer, MSG_NOSIGNAL) == sizeof answer;
}
