#include "data/prepared/write/visits.h"

#include <pthread.h>
#include <stdbool.h>

#include "common/base/mem.h"

/* A piece, while its thread is in visits_make(). It goes to the places in their order. */
struct visitor {
    bool here;
    uint64_t piece;
    void *arg;
    size_t begun, ended; /* visits */
    enum status st;      /* of the first that failed */
    struct error why;
};

struct visits {
    visit_place *visit;
    pthread_mutex_t lock; /* of all below */
    pthread_cond_t changed;
    size_t n_waiting;
    uint64_t *next; /* [n_places] piece whose turn it is */
    size_t n_places;
    struct visitor *visitors; /* [n_threads] */
    size_t n_threads;
    uint64_t failed; /* first piece that did; UINT64_MAX: none */
};

enum status visits_create(size_t n_places, size_t n_threads, visit_place *visit,
                          struct visits **out, struct error *err)
{
    struct visits *v = mem_zeroed(1, sizeof *v);
    if (!v) return mem_error(err, "order of work", sizeof *v);
    pthread_mutex_init(&v->lock, NULL);
    pthread_cond_init(&v->changed, NULL);
    v->visit = visit;
    v->failed = UINT64_MAX;
    v->n_places = n_places;
    v->n_threads = n_threads;
    v->next = mem_zeroed(n_places, sizeof *v->next);
    v->visitors = mem_zeroed(n_threads, sizeof *v->visitors);
    if (v->next && v->visitors) {
        *out = v;
        return ST_OK;
    }
    visits_destroy(v);
    return mem_error(err, "order of work", n_places * sizeof *v->next);
}

void visits_destroy(struct visits *v)
{
    if (!v) return;
    pthread_mutex_destroy(&v->lock);
    pthread_cond_destroy(&v->changed);
    mem_free(v->next);
    mem_free(v->visitors);
    mem_free(v);
}

/* No further visit of its begins. */
static bool is_over(const struct visits *v, const struct visitor *g)
{
    return g->begun == v->n_places || g->st != ST_OK || v->failed <= g->piece;
}

static bool is_done(const struct visits *v, const struct visitor *g)
{
    return is_over(v, g) && g->begun == g->ended;
}

/* The earliest piece whose next place is free for it; NULL: none. */
static struct visitor *choose(const struct visits *v)
{
    struct visitor *best = NULL;
    for (size_t i = 0; i < v->n_threads; i++) {
        struct visitor *g = &v->visitors[i];
        if (!g->here || is_over(v, g) || v->next[g->begun] != g->piece) continue;
        if (!best || g->piece < best->piece) best = g;
    }
    return best;
}

/* Whoever finds something to do wakes one more when there is more. */
static void wake_one(struct visits *v)
{
    if (v->n_waiting && choose(v)) pthread_cond_signal(&v->changed);
}

static void make_one(struct visits *v, struct visitor *g)
{
    struct error why;
    size_t place = g->begun++;
    wake_one(v);
    pthread_mutex_unlock(&v->lock);
    enum status st = v->visit(g->arg, place, &why);
    pthread_mutex_lock(&v->lock);
    g->ended++;
    if (st == ST_OK) {
        v->next[place]++;
    } else if (g->st == ST_OK) {
        g->st = st;
        g->why = why;
    }
}

enum status visits_make(struct visits *v, size_t thread, uint64_t piece, void *arg,
                        struct error *err)
{
    struct visitor *own = &v->visitors[thread];
    pthread_mutex_lock(&v->lock);
    *own = (struct visitor){.here = true, .piece = piece, .arg = arg};
    while (!is_done(v, own)) {
        struct visitor *g = choose(v);
        if (g) {
            make_one(v, g);
            if (g != own && is_done(v, g)) pthread_cond_broadcast(&v->changed);
            continue;
        }
        v->n_waiting++;
        pthread_cond_wait(&v->changed, &v->lock);
        v->n_waiting--;
    }
    own->here = false;
    enum status st = own->st;
    if (st != ST_OK && err) *err = own->why;
    wake_one(v);
    pthread_mutex_unlock(&v->lock);
    return st;
}

void visits_fail(struct visits *v, uint64_t piece)
{
    pthread_mutex_lock(&v->lock);
    if (piece < v->failed) v->failed = piece;
    pthread_cond_broadcast(&v->changed);
    pthread_mutex_unlock(&v->lock);
}
