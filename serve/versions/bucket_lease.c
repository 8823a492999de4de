/* The object of a lease that is held has these lines. Any other text is a lease that has ended.
 *
 *     host=node7 pid=4711      for people
 *     holder=NAME              common/base/os/file_lock.h
 *     mirror=HASH              0 without a mirror
 *     renewal=17 */
#include "serve/versions/bucket_lease.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/file_lock.h"
#include "common/base/work.h"
#include "common/store/lock.h"

#define HOLDER "\nholder="

enum { RENEWAL_S = LOCK_SILENCE_S / 3, RELEASE_PATIENCE_S = 2, MOST_BYTES = 1024, MIRROR_LINE = 32 };

static const char *mirror_line(const char *mirror, char out[MIRROR_LINE])
{
    size_t n = mirror ? strlen(mirror) : 0;
    while (n && mirror[n - 1] == '/') n--;
    snprintf(out, MIRROR_LINE, "\nmirror=%" PRIx64 "\n", n ? hash_bytes(mirror, n, 0) : 0);
    return out;
}

/* ---- another job's lease ---- */

/* Reads the text of a lease. `out` stays empty unless a job that may still live holds it. */
static enum status read_held(const char *object, char out[MOST_BYTES], struct error *err)
{
    char *text;
    size_t n;
    *out = '\0';
    const enum status st = remote_get(object, &text, &n, MOST_BYTES - 1, err);
    if (st != ST_OK) return st == ST_NOINPUT || st == ST_DATA ? ST_OK : st;
    const char *holder = strstr(text, HOLDER);
    if (holder && holder_state(holder + strlen(HOLDER), FILE_LOCK_UNSUPPORTED) != HOLDER_GONE) memcpy(out, text, n + 1);
    mem_free(text);
    return ST_OK;
}

enum status bucket_lease_await(const char *address, const struct bucket_index *index, const char *mirror,
                               struct error *err)
{
    char name[BUCKET_GENERATION_NAME], folder[PATH_MAX], object[PATH_MAX], line[MIRROR_LINE];
    char first[MOST_BYTES], now[MOST_BYTES];
    if (!index->generation) return ST_OK;
    bucket_generation_name(index->generation, name);
    TRY(bucket_join(folder, address, name, err));
    TRY(bucket_join(object, folder, BUCKET_LEASE_FILE, err));
    TRY(read_held(object, first, err));
    if (!*first || (mirror && strstr(first, mirror_line(mirror, line)))) return ST_OK;
    const int n_owner = (int)strcspn(first, "\n");
    log_line(LOG_INFO, "publish", "%s: waiting up to %d s to see whether its last job (%.*s) still runs", address,
             LOCK_SILENCE_S, n_owner, first);
    for (int waited = 0; waited < LOCK_SILENCE_S; waited++) {
        sleep(1);
        TRY(read_held(object, now, err));
        if (!*now) break;
        if (!strcmp(first, now)) continue;
        error_set(err, ST_BUSY, "%s: held by another job (%.*s)", address, n_owner, first);
        return error_hint(err, ST_BUSY, "stop the other job, or publish to another address");
    }
    return ST_OK;
}

/* ---- this job's lease ---- */

static enum status renew(struct bucket_lease *l, struct error *err)
{
    char text[MOST_BYTES];
    const int n = snprintf(text, sizeof text, "%srenewal=%" PRIu64 "\n", l->owner, l->renewals++);
    return remote_put(l->object, text, (size_t)n, err);
}

static void *keep_renewing(void *lease)
{
    struct bucket_lease *l = lease;
    struct error why;
    work_stop_counting();
    remote_set_patience((struct remote_patience){RENEWAL_S, &l->stops});
    for (;;) {
        const double due = clock_seconds() + RENEWAL_S;
        pthread_mutex_lock(&l->mutex);
        while (!atomic_load(&l->stops) && clock_seconds() < due) background_wait_until(&l->wake, &l->mutex, due);
        pthread_mutex_unlock(&l->mutex);
        if (atomic_load(&l->stops)) return NULL;
        if (renew(l, &why) != ST_OK) log_line(LOG_DETAIL, "publish", "the lease is not renewed: %s", why.text);
    }
}

enum status bucket_lease_take(struct bucket_lease *l, const char *folder, const char *mirror, struct error *err)
{
    char host[128] = "unknown", holder[HOLDER_NAME_SIZE], line[MIRROR_LINE];
    gethostname(host, sizeof host - 1);
    holder_name(holder);
    snprintf(l->owner, sizeof l->owner, "host=%s pid=%ld" HOLDER "%s%s", host, (long)getpid(), holder,
             mirror_line(mirror, line));
    TRY(bucket_join(l->object, folder, BUCKET_LEASE_FILE, err));
    TRY(renew(l, err));
    pthread_mutex_init(&l->mutex, NULL);
    background_condition_init(&l->wake);
    return background_start(&l->thread, "lease", "the thread that keeps the address", keep_renewing, l, err);
}

void bucket_lease_abandon(struct bucket_lease *l)
{
    if (!l->thread.running) return;
    pthread_mutex_lock(&l->mutex);
    atomic_store(&l->stops, true);
    pthread_cond_signal(&l->wake);
    pthread_mutex_unlock(&l->mutex);
    background_join(&l->thread);
    pthread_cond_destroy(&l->wake);
    pthread_mutex_destroy(&l->mutex);
}

void bucket_lease_release(struct bucket_lease *l)
{
    static const char text[] = "The job has ended.\n";
    struct error why;
    if (!l->thread.running) return;
    bucket_lease_abandon(l);
    const struct remote_patience before = remote_set_patience((struct remote_patience){.seconds = RELEASE_PATIENCE_S});
    if (remote_put(l->object, text, strlen(text), &why) != ST_OK)
        log_line(LOG_DETAIL, "publish", "the lease is left to expire: %s", why.text);
    remote_set_patience(before);
}
