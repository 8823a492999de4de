/* A library that mtps preloads into the mpirun of a job on one host (cli/launch/loopback.h). It ties every port
 * on which mpirun listens to the loopback device. It depends only on libc. */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/* These weak symbols tell whether this process is mpirun: Open MPI 4 defines the first, and Open MPI 5 the second. A
 * wrapper around mpirun has neither, so it keeps this library preloaded for the program that it starts. */
extern void orte_init(void) __attribute__((weak));
extern void prte_init(void) __attribute__((weak));

static bool is_mpirun(void)
{
    return orte_init || prte_init;
}

/* In mpirun, removes this library from LD_PRELOAD, whose last entry it is, so that the ranks do not inherit it. */
__attribute__((constructor)) static void hide_from_ranks(void)
{
    char *list = getenv("LD_PRELOAD");
    if (!list || !is_mpirun()) return;
    char *last = strrchr(list, ':');
    if (last)
        *last = '\0';
    else
        unsetenv("LD_PRELOAD");
}

/* Binds the socket to the loopback device, and listens. Before Linux 5.7, only root may do so, and the job then runs
 * with an open port. */
int listen(int fd, int n)
{
    static const char device[] = "lo";
    struct sockaddr_storage address = {0};
    socklen_t size = sizeof address;
    if (is_mpirun() && getsockname(fd, (struct sockaddr *)&address, &size) == 0 &&
        (address.ss_family == AF_INET || address.ss_family == AF_INET6))
        (void)setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, device, sizeof device);
    return (int)syscall(SYS_listen, fd, n);
}
