/* A ring of blocks between one decompressing thread and one consumer. */
#include "data/raw/io/source_readahead.h"

#include <assert.h>
#include <pthread.h>
#include <string.h>

#include "common/base/background.h"
#include "common/base/mem.h"

enum { N_BLOCKS = 4 };

/* The outcome of one read, which the consumer gets with its bytes. */
struct read_result {
    size_t n;
    uint64_t bytes_in;
    const char *damage;
    enum status st;
    struct error why;
};

struct source_readahead {
    struct source_file *file;
    char *bytes; /* [N_BLOCKS, READAHEAD_BLOCK] */
    struct read_result blocks[N_BLOCKS];
    uint64_t produced, consumed; /* counts of blocks; modulo N_BLOCKS they index the ring */
    uint64_t bytes_in;           /* compressed bytes up to the last consumed block */
    bool stop;
    struct background thread;
    pthread_mutex_t lock; /* guards produced, consumed and stop */
    pthread_cond_t changed;
};

static void *reader_main(void *arg)
{
    struct source_readahead *a = arg;
    pthread_mutex_lock(&a->lock);
    for (bool last = false; !last;) {
        while (!a->stop && a->produced - a->consumed == N_BLOCKS) pthread_cond_wait(&a->changed, &a->lock);
        if (a->stop) break;
        size_t i = a->produced % N_BLOCKS;
        pthread_mutex_unlock(&a->lock);
        struct read_result *b = &a->blocks[i];
        *b = (struct read_result){0};
        b->st = source_file_read(a->file, a->bytes + i * READAHEAD_BLOCK, READAHEAD_BLOCK, &b->n, &b->damage, &b->why);
        b->bytes_in = source_file_bytes_in(a->file);
        last = b->st != ST_OK || !b->n;
        pthread_mutex_lock(&a->lock);
        a->produced++;
        pthread_cond_signal(&a->changed);
    }
    pthread_mutex_unlock(&a->lock);
    return NULL;
}

enum status source_readahead_start(struct source_file *file, struct source_readahead **out, struct error *err)
{
    struct source_readahead *a = mem_zeroed(1, sizeof *a);
    if (a) a->bytes = mem_array(N_BLOCKS, READAHEAD_BLOCK);
    if (!a || !a->bytes) {
        mem_free(a);
        return mem_error(err, "reading ahead", (size_t)N_BLOCKS * READAHEAD_BLOCK);
    }
    a->file = file;
    pthread_mutex_init(&a->lock, NULL);
    pthread_cond_init(&a->changed, NULL);
    enum status st = background_start(&a->thread, "read ahead", "the read-ahead thread", reader_main, a, NULL);
    if (st == ST_OK) {
        *out = a;
        return ST_OK;
    }
    pthread_cond_destroy(&a->changed);
    pthread_mutex_destroy(&a->lock);
    mem_free(a->bytes);
    mem_free(a);
    *out = NULL;
    return ST_OK;
}

enum status source_readahead_read(struct source_readahead *a, char *to, size_t *n, const char **damage,
                                  struct error *err)
{
    pthread_mutex_lock(&a->lock);
    while (a->produced == a->consumed) pthread_cond_wait(&a->changed, &a->lock);
    assert(a->produced - a->consumed <= N_BLOCKS);
    size_t i = a->consumed % N_BLOCKS;
    pthread_mutex_unlock(&a->lock);
    const struct read_result *b = &a->blocks[i];
    *n = b->n;
    a->bytes_in = b->bytes_in;
    if (b->damage) *damage = b->damage;
    if (b->st != ST_OK) {
        if (err) *err = b->why;
        return b->st;
    }
    if (!b->n) return ST_OK; /* end of file: later calls see it again */
    memcpy(to, a->bytes + i * READAHEAD_BLOCK, b->n);
    pthread_mutex_lock(&a->lock);
    a->consumed++;
    pthread_cond_signal(&a->changed);
    pthread_mutex_unlock(&a->lock);
    return ST_OK;
}

uint64_t source_readahead_bytes_in(const struct source_readahead *a)
{
    return a->bytes_in;
}

void source_readahead_stop(struct source_readahead *a)
{
    if (!a) return;
    pthread_mutex_lock(&a->lock);
    a->stop = true;
    pthread_cond_signal(&a->changed);
    pthread_mutex_unlock(&a->lock);
    background_join(&a->thread);
    pthread_cond_destroy(&a->changed);
    pthread_mutex_destroy(&a->lock);
    mem_free(a->bytes);
    mem_free(a);
}
