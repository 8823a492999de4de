#include "data/raw/objects/prefix_watch.h"

#include <math.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/base/background.h"
#include "common/base/clock.h"
#include "common/base/work.h"
#include "data/raw/objects/prefix_plan.h"

/* How long a request is retried before the watch reports an outage. */
static const double PATIENCE_SECONDS = 10;

struct prefix_watch {
    char prefix[PATH_MAX];
    struct prefix_plan *plan;
    double poll_seconds;
    int changed, wake; /* eventfds: the caller's, which is told of changes; one that wakes the thread */
    atomic_bool stop;
    struct background thread;

    pthread_mutex_t lock; /* guards the next two members */
    enum status status;
    struct error why;
};

static enum status take_step(const struct prefix_step *step, bool *changed, struct error *err)
{
    struct object_version version;
    if (step->what != STEP_STAT) return object_tree_list(step->address, step->what == STEP_LIST_DEEP, changed, err);
    enum status st = object_tree_stat(step->address, &version, changed, err);
    return st == ST_NOINPUT ? ST_OK : st;
}

/* Records the status of the last request, and returns whether requests have just begun or ceased to fail. */
static bool set_status(struct prefix_watch *w, enum status st, const struct error *why)
{
    pthread_mutex_lock(&w->lock);
    const bool is_news = (st == ST_OK) != (w->status == ST_OK);
    w->status = st;
    if (st != ST_OK) w->why = *why;
    pthread_mutex_unlock(&w->lock);
    return is_news;
}

static void sleep_until(const struct prefix_watch *w, double end)
{
    const double seconds = fmin(fmax(end - clock_seconds(), 0), 86400);
    poll(&(struct pollfd){.fd = w->wake, .events = POLLIN}, 1, (int)ceil(1000 * seconds));
}

static void *watch_main(void *watch)
{
    struct prefix_watch *w = watch;
    struct prefix_step step;
    struct error why;
    bool changed = false;
    enum status st = ST_OK;
    work_stop_counting();
    remote_set_patience((struct remote_patience){PATIENCE_SECONDS, &w->stop});
    for (double next = clock_seconds() + w->poll_seconds; sleep_until(w, next), !w->stop;) {
        const double began = clock_seconds();
        if (st == ST_OK) prefix_plan_next(w->plan, changed, began, &step);
        const bool follows_change = changed;
        changed = false;
        st = take_step(&step, &changed, &why);
        if (w->stop) break;
        if (set_status(w, st, &why) || changed) eventfd_write(w->changed, 1);
        /* After a request has found a change, make the next one without a pause: a new folder probably has objects
         * to list, and an object whose name was guessed may have a successor. */
        const bool hurries = changed && (step.what == STEP_STAT || !follows_change);
        next = hurries ? 0 : began + fmax(step.pause, w->poll_seconds);
    }
    return NULL;
}

static enum status start(struct prefix_watch *w, struct error *err)
{
    TRY(object_tree_refresh(w->prefix, true, clock_seconds(), err));
    w->plan = prefix_plan_create(w->prefix, clock_seconds());
    w->wake = eventfd(0, EFD_CLOEXEC);
    if (!w->plan || w->wake < 0) return mem_error(err, w->prefix, sizeof *w);
    return background_start(&w->thread, "watch store", "the thread that watches the store", watch_main, w, err);
}

enum status prefix_watch_start(const char *prefix, double poll_seconds, int changed, struct prefix_watch **out,
                               struct error *err)
{
    struct prefix_watch *w = mem_zeroed(1, sizeof *w);
    if (!w) return mem_error(err, prefix, sizeof *w);
    snprintf(w->prefix, sizeof w->prefix, "%s", prefix);
    w->poll_seconds = poll_seconds;
    w->changed = changed;
    w->wake = -1;
    pthread_mutex_init(&w->lock, NULL);
    enum status st = start(w, err);
    if (st == ST_OK)
        *out = w;
    else
        prefix_watch_stop(w);
    return st;
}

void prefix_watch_stop(struct prefix_watch *w)
{
    if (!w) return;
    w->stop = true;
    if (w->wake >= 0) eventfd_write(w->wake, 1);
    background_join(&w->thread);
    if (w->wake >= 0) close(w->wake);
    prefix_plan_destroy(w->plan);
    pthread_mutex_destroy(&w->lock);
    mem_free(w);
}

const char *prefix_watch_prefix(const struct prefix_watch *w)
{
    return w->prefix;
}

enum status prefix_watch_status(struct prefix_watch *w, struct error *err)
{
    pthread_mutex_lock(&w->lock);
    const enum status st = w->status;
    if (st != ST_OK && err) *err = w->why;
    pthread_mutex_unlock(&w->lock);
    return st;
}
