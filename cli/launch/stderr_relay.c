#include "cli/launch/stderr_relay.h"

#include <limits.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"

static const double LAST_WAIT = 5; /* s, for a reader of the last lines */

static void keep(struct hearing *h, const char *text, size_t n)
{
    static const char mark[] = "error: ";
    for (size_t i = 0; i < n; i++) {
        if (text[i] != '\n') {
            if (h->n < sizeof h->line - 1) h->line[h->n++] = text[i];
            continue;
        }
        h->line[h->n] = '\0';
        h->n = 0;
        if (!strncmp(h->line, mark, strlen(mark)))
            strcpy(h->error, h->line + strlen(mark));
    }
}

static int wait_for(int fd, short event, double until)
{
    double left = until - clock_seconds();
    struct pollfd p = {.fd = fd, .events = event};
    return poll(&p, 1, left > 0 ? (int)(left * 1000) + 1 : 0);
}

void hear(struct hearing *h, int ms)
{
    char text[PIPE_BUF]; /* so much is written at once or not at all */
    double until = clock_seconds() + ms / 1000.0, patience = ms ? 0 : LAST_WAIT;
    /* A descriptor of -1 is only waited for. */
    while (wait_for(h->from, POLLIN, until) > 0 &&
           wait_for(h->to, POLLOUT, until + patience) > 0) {
        ssize_t n = read(h->from, text, sizeof text);
        if (n > 0) {
            keep(h, text, (size_t)n);
            for (ssize_t at = 0, done; at < n; at += done)
                if ((done = write(h->to, text + at, (size_t)(n - at))) <= 0) break;
        } else if (n == 0) { /* nobody can print any more */
            close(h->from);
            h->from = -1;
        }
        if (ms && clock_seconds() >= until) break;
    }
}
