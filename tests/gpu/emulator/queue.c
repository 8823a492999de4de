#include "tests/gpu/emulator/queue.h"

#include <stdlib.h>
#include <string.h>

#include "tests/gpu/emulator/device.h"
#include "tests/gpu/emulator/memory.h"

enum { KEPT_NAMES = 1024, MOST_WAITING = 4096, CALLS_PER_STIR = 8 };

struct chain {
    bool is_taken;
    struct operation *first, *last;
    struct past past; /* of the last operation that was added */
    const char *names[KEPT_NAMES];
};

const struct operation *queue_running;

static struct chain chains[CHAINS];
static struct past added, done, awaited;
static uint32_t n_waiting;

void past_join(struct past *to, const struct past *more)
{
    for (size_t c = 0; c < CHAINS; c++) to->n[c] = more->n[c] > to->n[c] ? more->n[c] : to->n[c];
}

struct operation *operation_create(const struct work *w, uint32_t chain, const struct past *past)
{
    struct operation *o = device_zeroed(sizeof *o + w->bytes);
    *o = (struct operation){.work = *w, .chain = chain, .past = *past};
    o->work.arguments = o->arguments;
    if (w->bytes) memcpy(o->arguments, w->arguments, w->bytes);
    return o;
}

const char *queue_name(uint32_t chain, uint32_t number)
{
    return done.n[chain] - number < KEPT_NAMES ? chains[chain].names[number % KEPT_NAMES] : "an earlier operation";
}

uint32_t queue_take_chain(void)
{
    for (uint32_t c = 0; c < CHAINS; c++) {
        if (chains[c].is_taken) continue;
        chains[c].is_taken = true;
        return c;
    }
    device_refuse(0, "more than %d streams and branches of graphs are in use", CHAINS);
    abort();
}

void queue_release_chain(uint32_t chain)
{
    chains[chain].is_taken = false;
}

void queue_follow_chain(uint32_t chain, struct past *past)
{
    past_join(past, &chains[chain].past);
}

void queue_add(const struct work *w, uint32_t chain, struct past *past)
{
    struct chain *c = &chains[chain];
    if (added.n[chain] == MOST_OF_CHAIN) device_violation("a stream has more than %d operations", MOST_OF_CHAIN);
    past_join(past, &awaited);
    queue_follow_chain(chain, past);
    past->n[chain] = ++added.n[chain];
    c->past = *past;
    struct operation *o = operation_create(w, chain, past);
    *(c->first ? &c->last->next : &c->first) = o;
    c->last = o;
    n_waiting++;
}

/* The number of chains that have not come so far. */
static uint32_t count_behind(const struct past *past)
{
    uint32_t n = 0;
    for (size_t c = 0; c < CHAINS; c++) n += done.n[c] < past->n[c];
    return n;
}

/* Runs an operation that is part of `among`, which must have one that waits. */
static void run_one(const struct past *among)
{
    uint32_t ready[CHAINS] = {0}, n = 0;
    for (uint32_t c = 0; c < CHAINS; c++)
        if (done.n[c] < among->n[c] && count_behind(&chains[c].first->past) == 1) ready[n++] = c;
    struct chain *c = &chains[ready[device_draw(n)]];
    struct operation *o = c->first;
    c->first = o->next;
    c->names[++done.n[o->chain] % KEPT_NAMES] = o->work.name;
    n_waiting--;
    queue_running = o;
    o->work.run(o->arguments);
    queue_running = NULL;
    free(o);
}

void queue_stir(void)
{
    if (!n_waiting || (n_waiting < MOST_WAITING && device_draw(CALLS_PER_STIR))) return;
    memory_unlock();
    for (uint32_t n = 1 + device_draw(n_waiting); n > 0 && !device.failure; n--) run_one(&added);
    memory_lock();
}

int queue_wait(const struct past *past)
{
    if (count_behind(past)) {
        const struct past *among = device_draw(2) ? past : &added;
        memory_unlock();
        while (count_behind(past) && !device.failure) run_one(among);
        memory_lock();
    }
    past_join(&awaited, past);
    return device.failure;
}

int queue_finish(void)
{
    return queue_wait(&added);
}
