#include "common/remote/rclone_log.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/hash.h"

enum {
    LONGEST_LINE = 8192, /* has room for a path and a cause */
    KEPT_CAUSES = 64     /* causes of failures kept: more than the requests under way at once */
};
/* How long to wait for the cause of a failed request to appear in rclone's log. rclone logs it before it answers, so
 * only the thread that reads the log can be late. */
static const double CAUSE_WAIT_SECONDS = 2;

static struct {
    pthread_mutex_t lock; /* guards all fields */
    char last_line[RCLONE_CAUSE];
    uint64_t retries;
    struct cause {
        uint64_t path;           /* a hash of the object's path */
        char text[RCLONE_CAUSE]; /* the cause of the failure; empty once a caller has fetched it */
    } causes[KEPT_CAUSES];
    size_t n_causes; /* the causes logged so far; in the ring, the newest replaces the oldest */
} heard = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* Remembers the cause in a line "TIME DEBUG : PATH: Get request open error: CAUSE". */
static void keep_cause(const char *line)
{
    static const char before[] = "DEBUG : ", after[] = ": Get request open error: ";
    const char *level = strstr(line, before);
    const char *path = level ? level + strlen(before) : NULL;
    const char *end = path ? strstr(path, after) : NULL;
    if (!end) return;
    struct cause *cause = &heard.causes[heard.n_causes++ % KEPT_CAUSES];
    cause->path = hash_bytes(path, (size_t)(end - path), 0);
    snprintf(cause->text, sizeof cause->text, "%.*s", RCLONE_CAUSE - 1, end + strlen(after));
}

static void take_line(const char *line)
{
    pthread_mutex_lock(&heard.lock);
    /* Counts the requests that rclone repeats by itself. For S3 it makes a second attempt even though mtps has
     * turned its retries off. */
    if (strstr(line, "pacer: low level retry 1/2")) heard.retries++;
    if (*line && !strstr(line, "DEBUG")) snprintf(heard.last_line, sizeof heard.last_line, "%.255s", line);
    keep_cause(line);
    pthread_mutex_unlock(&heard.lock);
}

void rclone_log_read(int fd)
{
    char block[4096], line[LONGEST_LINE];
    size_t n = 0;
    pthread_mutex_lock(&heard.lock);
    heard.last_line[0] = '\0';
    pthread_mutex_unlock(&heard.lock);
    for (ssize_t got; (got = read(fd, block, sizeof block)) > 0;)
        for (ssize_t i = 0; i < got; i++) {
            if (block[i] == '\n') {
                line[n] = '\0';
                take_line(line);
                n = 0;
            } else if (n + 1 < sizeof line) {
                line[n++] = block[i];
            }
        }
}

void rclone_log_last_line(char out[RCLONE_CAUSE])
{
    pthread_mutex_lock(&heard.lock);
    memcpy(out, heard.last_line, RCLONE_CAUSE);
    pthread_mutex_unlock(&heard.lock);
}

uint64_t rclone_log_retries(void)
{
    pthread_mutex_lock(&heard.lock);
    const uint64_t retries = heard.retries;
    pthread_mutex_unlock(&heard.lock);
    return retries;
}

static bool take_newest_cause(uint64_t path, char out[RCLONE_CAUSE])
{
    bool is_found = false;
    pthread_mutex_lock(&heard.lock);
    for (size_t age = 1; !is_found && age <= KEPT_CAUSES && age <= heard.n_causes; age++) {
        struct cause *cause = &heard.causes[(heard.n_causes - age) % KEPT_CAUSES];
        is_found = cause->path == path && *cause->text;
        if (!is_found) continue;
        memcpy(out, cause->text, RCLONE_CAUSE);
        *cause->text = '\0';
    }
    pthread_mutex_unlock(&heard.lock);
    return is_found;
}

bool rclone_log_take_cause(const char *path, char out[RCLONE_CAUSE])
{
    const uint64_t hash = hash_bytes(path, strlen(path), 0);
    const double deadline = clock_seconds() + CAUSE_WAIT_SECONDS;
    while (!take_newest_cause(hash, out)) {
        if (clock_seconds() > deadline) return false;
        nanosleep(&(struct timespec){.tv_nsec = 2000000}, NULL);
    }
    return true;
}
