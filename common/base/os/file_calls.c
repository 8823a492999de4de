/* The list of running calls of file systems (file_calls.h). */
#include "common/base/os/file_calls.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

static atomic_bool is_recording;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the list of calls in progress */
static struct file_call *newest;

void file_calls_record(bool on)
{
    atomic_store(&is_recording, on);
}

void file_calls_begin(struct file_call *call)
{
    assert(!call->is_listed);
    if (!atomic_load(&is_recording)) return;
    const int why = errno;
    pthread_mutex_lock(&mutex);
    call->is_listed = true;
    call->older = newest;
    newest = call;
    pthread_mutex_unlock(&mutex);
    errno = why;
}

void file_calls_end(struct file_call *call)
{
    if (!call->is_listed) return;
    const int why = errno;
    pthread_mutex_lock(&mutex);
    struct file_call **link = &newest;
    while (*link != call) link = &(*link)->older;
    *link = call->older;
    call->is_listed = false;
    pthread_mutex_unlock(&mutex);
    errno = why;
}

/* Finds the path of a call's file. A descriptor's link in /proc is read without asking the file server. */
static bool name_file(const struct file_call *call, char path[PATH_MAX])
{
    char link[32], target[PATH_MAX] = "";
    if (!call->path) {
        snprintf(link, sizeof link, "/proc/self/fd/%d", call->fd);
        if (readlink(link, target, sizeof target - 1) < 0 || *target != '/') return false;
    }
    snprintf(path, PATH_MAX, "%s", call->path ? call->path : target);
    return true;
}

unsigned file_calls_tick(char path[PATH_MAX])
{
    unsigned oldest = 0;
    pthread_mutex_lock(&mutex);
    for (struct file_call *call = newest; call; call = call->older)
        if (++call->ticks > oldest && name_file(call, path)) oldest = call->ticks;
    pthread_mutex_unlock(&mutex);
    return oldest;
}
