/* Forwarding a job's stderr (stderr_relay.h). */
#include "cli/launch/stderr_relay.h"

#include <assert.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"

static const double DRAIN_WAIT_S = 5; /* for a slow reader of the last lines */

static void scan_lines(struct stderr_relay *relay, const char *text, size_t n)
{
    static const char mark[] = "error: ";
    for (size_t i = 0; i < n; i++) {
        if (text[i] != '\n') {
            if (relay->n < sizeof relay->line - 1) relay->line[relay->n++] = text[i];
            continue;
        }
        relay->line[relay->n] = '\0';
        relay->n = 0;
        if (!strncmp(relay->line, mark, strlen(mark)))
            strcpy(relay->error, relay->line + strlen(mark));
    }
}

static int wait_for(int fd, short event, double until)
{
    double left = until - clock_seconds();
    struct pollfd p = {.fd = fd, .events = event};
    return poll(&p, 1, left > 0 ? (int)(left * 1000) + 1 : 0);
}

void stderr_relay_forward(struct stderr_relay *relay, int ms)
{
    char text[PIPE_BUF]; /* a write of this size to a ready pipe does not block */
    assert(ms >= 0);
    double until = clock_seconds() + ms / 1000.0, grace = ms ? 0 : DRAIN_WAIT_S;
    /* poll() ignores a descriptor of -1, so after the end of the pipe this only sleeps. */
    while (wait_for(relay->from, POLLIN, until) > 0 &&
           wait_for(relay->to, POLLOUT, until + grace) > 0) {
        ssize_t n = read(relay->from, text, sizeof text);
        if (n > 0) {
            scan_lines(relay, text, (size_t)n);
            for (ssize_t at = 0, done; at < n; at += done)
                if ((done = write(relay->to, text + at, (size_t)(n - at))) <= 0) break;
        } else if (n == 0) { /* all writers have closed the pipe */
            close(relay->from);
            relay->from = -1;
        }
        if (ms && clock_seconds() >= until) break;
    }
}
