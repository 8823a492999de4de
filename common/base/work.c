#include "common/base/work.h"

#include <pthread.h>
#include <stdbool.h>
#include <time.h>

struct counted_thread {
    clockid_t clock;
    bool is_listed;
    struct counted_thread *older;
};

static _Thread_local struct counted_thread self;
static struct {
    pthread_mutex_t lock; /* guards all fields, and keeps listed threads alive */
    struct counted_thread *newest;
    uint64_t unlisted_ns;
} all = {.lock = PTHREAD_MUTEX_INITIALIZER};

static uint64_t used_ns(const struct counted_thread *t)
{
    struct timespec used = {0};
    clock_gettime(t->clock, &used);
    return (uint64_t)used.tv_sec * 1000000000u + (uint64_t)used.tv_nsec;
}

uint64_t work_done_ns(void)
{
    pthread_mutex_lock(&all.lock);
    uint64_t sum = all.unlisted_ns;
    for (const struct counted_thread *t = all.newest; t; t = t->older) sum += used_ns(t);
    pthread_mutex_unlock(&all.lock);
    return sum;
}

void work_start_counting(void)
{
    if (self.is_listed || pthread_getcpuclockid(pthread_self(), &self.clock)) return;
    pthread_mutex_lock(&all.lock);
    self.is_listed = true;
    self.older = all.newest;
    all.newest = &self;
    pthread_mutex_unlock(&all.lock);
}

void work_stop_counting(void)
{
    if (!self.is_listed) return;
    pthread_mutex_lock(&all.lock);
    struct counted_thread **link = &all.newest;
    while (*link != &self) link = &(*link)->older;
    *link = self.older;
    self.is_listed = false;
    all.unlisted_ns += used_ns(&self);
    pthread_mutex_unlock(&all.lock);
}
