#include "data/prepared/write/turns.h"

#include <pthread.h>
#include <stdatomic.h>

#include "common/base/mem.h"

struct turns {
    _Atomic uint64_t failed; /* first piece that failed; UINT64_MAX: none */
    pthread_mutex_t lock;    /* of all below */
    pthread_cond_t moved;
    uint64_t next; /* piece whose turn it is */
    enum status st;
    struct error why;
};

enum status turns_create(struct turns **out, struct error *err)
{
    struct turns *t = mem_zeroed(1, sizeof *t);
    if (!t) return mem_error(err, "order of work", sizeof *t);
    atomic_init(&t->failed, UINT64_MAX);
    pthread_mutex_init(&t->lock, NULL);
    pthread_cond_init(&t->moved, NULL);
    *out = t;
    return ST_OK;
}

void turns_destroy(struct turns *t)
{
    if (!t) return;
    pthread_mutex_destroy(&t->lock);
    pthread_cond_destroy(&t->moved);
    mem_free(t);
}

bool turns_enter(struct turns *t, uint64_t piece)
{
    pthread_mutex_lock(&t->lock);
    while (t->next != piece && atomic_load(&t->failed) > piece)
        pthread_cond_wait(&t->moved, &t->lock);
    pthread_mutex_unlock(&t->lock);
    return atomic_load(&t->failed) > piece;
}

void turns_leave(struct turns *t)
{
    pthread_mutex_lock(&t->lock);
    t->next++;
    pthread_cond_broadcast(&t->moved);
    pthread_mutex_unlock(&t->lock);
}

void turns_fail(struct turns *t, uint64_t piece, enum status st, const struct error *why)
{
    pthread_mutex_lock(&t->lock);
    if (piece < atomic_load(&t->failed)) {
        t->st = st;
        t->why = *why;
        atomic_store(&t->failed, piece);
    }
    pthread_cond_broadcast(&t->moved);
    pthread_mutex_unlock(&t->lock);
}

bool turns_failed(const struct turns *t)
{
    return atomic_load(&t->failed) != UINT64_MAX;
}

enum status turns_result(const struct turns *t, struct error *err)
{
    if (!turns_failed(t)) return ST_OK;
    if (err) *err = t->why;
    return t->st;
}
