/* inotify only wakes the thread; what has changed is found by listing the folders. The
 * server therefore works without inotify, too. */
#include "serve/http/folder_watch.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "common/base/background.h"
#include "common/base/mem.h"

enum { CHANGES = IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE }; /* the events by which a version comes or goes */

struct folder_watch {
    struct models *models;
    int timeout_ms;         /* between two polls; -1: none */
    int requests, renames;  /* an eventfd that wakes the thread; an inotify instance, or -1 */
    int *watches;           /* [n_items] each folder's inotify watch; -1: none */
    atomic_bool look, stop; /* ask the thread to check for versions now, or to end */
    struct background thread;
};

/* Renews the inotify watches. A path may have become another folder since the last time, for example through a link. */
static void renew_watches(struct folder_watch *w)
{
    if (w->renames < 0) return;
    for (size_t i = 0; i < w->models->n_items; i++) {
        int now = inotify_add_watch(w->renames, w->models->items[i].path, CHANGES | IN_ONLYDIR);
        if (w->watches[i] >= 0 && w->watches[i] != now) inotify_rm_watch(w->renames, w->watches[i]);
        w->watches[i] = now;
    }
}

static void drain(int fd)
{
    char events[4096];
    while (fd >= 0 && read(fd, events, sizeof events) > 0) continue;
}

/* The thread's loop. Its first listing finds what arrived between opening the models and watching them. */
static void *watch(void *arg)
{
    struct folder_watch *w = arg;
    struct pollfd fds[] = {{w->requests, POLLIN, 0}, {w->renames, POLLIN, 0}};
    models_give_way_to_requests();
    while (!atomic_load(&w->stop)) {
        bool requested = atomic_exchange(&w->look, false);
        renew_watches(w);
        if (requested || w->timeout_ms >= 0) models_look(w->models, requested);
        (void)poll(fds, 2, w->timeout_ms);
        drain(w->requests);
        drain(w->renames);
    }
    return NULL;
}

static enum status start(struct folder_watch *w, struct error *err)
{
    w->renames = w->timeout_ms < 0 ? -1 : inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    w->requests = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (w->requests < 0) return error_set(err, ST_IO, "cannot watch for new versions: %s", strerror(errno));
    w->watches = mem_array(w->models->n_items, sizeof *w->watches);
    if (!w->watches) return mem_error(err, "folders to watch", w->models->n_items);
    for (size_t i = 0; i < w->models->n_items; i++) w->watches[i] = -1;
    return background_start(&w->thread, "versions", "the thread that looks for new versions", watch, w, err);
}

enum status folder_watch_start(struct models *models, uint64_t poll_s, struct folder_watch **out, struct error *err)
{
    struct folder_watch *w = mem_zeroed(1, sizeof *w);
    if (!w) return mem_error(err, "folders to watch", sizeof *w);
    w->models = models;
    w->timeout_ms = poll_s ? (int)poll_s * 1000 : -1;
    enum status st = start(w, err);
    if (st == ST_OK)
        *out = w;
    else
        folder_watch_stop(w);
    return st;
}

void folder_watch_look(struct folder_watch *w)
{
    atomic_store(&w->look, true);
    (void)eventfd_write(w->requests, 1);
}

void folder_watch_stop(struct folder_watch *w)
{
    if (!w) return;
    if (w->thread.running) {
        atomic_store(&w->stop, true);
        (void)eventfd_write(w->requests, 1);
        background_join(&w->thread);
    }
    if (w->requests >= 0) close(w->requests);
    if (w->renames >= 0) close(w->renames);
    mem_free(w->watches);
    mem_free(w);
}
