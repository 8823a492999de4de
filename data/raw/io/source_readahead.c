#include "data/raw/io/source_readahead.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/mem.h"

enum { N_BLOCKS = 16 };

/* How one read went. */
struct block {
    size_t n;
    const char *damage;
    enum status st;
    struct error why;
};

struct source_ahead {
    struct source_file *file;
    char *bytes; /* [N_BLOCKS, AHEAD_AT_ONCE] */
    struct block blocks[N_BLOCKS];
    uint64_t done, taken; /* blocks; the one at done % N_BLOCKS is filled next */
    _Atomic uint64_t bytes_in;
    bool stop;
    pthread_t thread;
    pthread_mutex_t lock; /* of done, taken and stop */
    pthread_cond_t moved;
};

static void *read_on(void *arg)
{
    struct source_ahead *a = arg;
    pthread_mutex_lock(&a->lock);
    for (bool last = false; !last;) {
        while (!a->stop && a->done - a->taken == N_BLOCKS)
            pthread_cond_wait(&a->moved, &a->lock);
        if (a->stop) break;
        size_t i = a->done % N_BLOCKS;
        pthread_mutex_unlock(&a->lock);
        struct block *b = &a->blocks[i];
        *b = (struct block){0};
        b->st = source_file_read(a->file, a->bytes + i * AHEAD_AT_ONCE, AHEAD_AT_ONCE,
                                 &b->n, &b->damage, &b->why);
        atomic_store(&a->bytes_in, source_file_bytes_in(a->file));
        last = b->st != ST_OK || !b->n;
        pthread_mutex_lock(&a->lock);
        a->done++;
        pthread_cond_signal(&a->moved);
    }
    pthread_mutex_unlock(&a->lock);
    return NULL;
}

enum status source_ahead_start(struct source_file *file, struct source_ahead **out,
                               struct error *err)
{
    struct source_ahead *a = mem_zeroed(1, sizeof *a);
    if (a) a->bytes = mem_array(N_BLOCKS, AHEAD_AT_ONCE);
    if (!a || !a->bytes) {
        mem_free(a);
        return mem_error(err, "reading ahead", (size_t)N_BLOCKS * AHEAD_AT_ONCE);
    }
    a->file = file;
    pthread_mutex_init(&a->lock, NULL);
    pthread_cond_init(&a->moved, NULL);
    int why = pthread_create(&a->thread, NULL, read_on, a);
    if (!why) {
        *out = a;
        return ST_OK;
    }
    pthread_cond_destroy(&a->moved);
    pthread_mutex_destroy(&a->lock);
    mem_free(a->bytes);
    mem_free(a);
    return error_set(err, ST_NOMEM, "cannot start the read-ahead thread: %s",
                     strerror(why));
}

enum status source_ahead_read(struct source_ahead *a, char *to, size_t *n,
                              const char **damage, struct error *err)
{
    pthread_mutex_lock(&a->lock);
    while (a->done == a->taken) pthread_cond_wait(&a->moved, &a->lock);
    size_t i = a->taken % N_BLOCKS;
    pthread_mutex_unlock(&a->lock);
    const struct block *b = &a->blocks[i];
    *n = b->n;
    if (b->damage) *damage = b->damage;
    if (b->st != ST_OK) {
        if (err) *err = b->why;
        return b->st;
    }
    if (!b->n) return ST_OK; /* the last one: it stays */
    memcpy(to, a->bytes + i * AHEAD_AT_ONCE, b->n);
    pthread_mutex_lock(&a->lock);
    a->taken++;
    pthread_cond_signal(&a->moved);
    pthread_mutex_unlock(&a->lock);
    return ST_OK;
}

uint64_t source_ahead_bytes_in(const struct source_ahead *a)
{
    return atomic_load(&a->bytes_in);
}

void source_ahead_stop(struct source_ahead *a)
{
    if (!a) return;
    pthread_mutex_lock(&a->lock);
    a->stop = true;
    pthread_cond_signal(&a->moved);
    pthread_mutex_unlock(&a->lock);
    pthread_join(a->thread, NULL);
    pthread_cond_destroy(&a->moved);
    pthread_mutex_destroy(&a->lock);
    mem_free(a->bytes);
    mem_free(a);
}
