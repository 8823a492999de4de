/* A thread that ends leaves its stack to the next one, so only threads that wait cost a switch of fibers. */
#include "tests/gpu/emulator/grid.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "tests/gpu/emulator/device.h"
#include "tests/gpu/emulator/fiber.h"
#include "tests/gpu/emulator/memory.h"

enum { STACK_BYTES = 256 << 10, GUARD_BYTES = 64 << 10, CACHE_LINE = 64, ATOMICS_PER_YIELD = 8 };

struct thread {
    void *fiber; /* NULL before it starts */
    unsigned char *stack;
    uint64_t offered, received; /* in a shuffle */
    uint32_t partner;
};

struct thread_list {
    uint32_t n, threads[MOST_THREADS];
};

static const struct emulated_kernel *kernel;
static _Alignas(CACHE_LINE) unsigned char arguments[MOST_ARGUMENT_BYTES];
static struct emulated_place place;
static void *host_fiber;

static struct thread threads[MOST_THREADS];
static struct thread_list ready, at_barrier;
static uint32_t n_alive, n_at_shuffle[MOST_THREADS / WARP];

static unsigned char *stacks[MOST_THREADS], *running_stack;
static uint32_t n_stacks, n_free_stacks;
static unsigned char *free_stacks[MOST_THREADS];

/* ---- choosing the next thread ---- */

static void run_threads(void);

static unsigned char *take_stack(void)
{
    if (n_free_stacks) return free_stacks[--n_free_stacks];
    unsigned char *guard = device_reserve(GUARD_BYTES + STACK_BYTES, PROT_READ | PROT_WRITE);
    mprotect(guard, GUARD_BYTES, PROT_NONE);
    return stacks[n_stacks++] = guard + GUARD_BYTES;
}

static struct thread *choose_thread(void)
{
    const uint32_t i = device_draw(ready.n);
    place.thread = ready.threads[i];
    ready.threads[i] = ready.threads[--ready.n];
    return &threads[place.thread];
}

static void switch_to(struct thread *t, void **from)
{
    if (!t->fiber) {
        /* Stacks that all began at the same offset would compete for a few sets of the cache. */
        t->stack = take_stack();
        t->fiber = fiber_create(t->stack + STACK_BYTES - place.thread % 64 * CACHE_LINE, run_threads);
    }
    running_stack = t->stack;
    fiber_switch(from, t->fiber);
}

NORETURN static void leave_block(void)
{
    void *unused;
    fiber_switch(&unused, host_fiber);
    abort();
}

static void open_barrier_if_full(void)
{
    if (at_barrier.n < n_alive) return;
    while (at_barrier.n) ready.threads[ready.n++] = at_barrier.threads[--at_barrier.n];
}

static void leave_block_unless_ready(void)
{
    if (ready.n) return;
    if (n_alive)
        device_violation("%s hangs in block %u: %u threads wait at a shuffle that the rest of their warp never reaches",
                         kernel->name, place.block, n_alive - at_barrier.n);
    leave_block();
}

/* Returns when the running thread has been made ready again, and is chosen. */
static void let_others_run(void)
{
    struct thread *self = &threads[place.thread];
    leave_block_unless_ready();
    struct thread *next = choose_thread();
    if (next != self) switch_to(next, &self->fiber);
}

static void run_threads(void)
{
    for (;;) {
        kernel->run(arguments);
        n_alive--;
        open_barrier_if_full();
        leave_block_unless_ready();
        struct thread *next = choose_thread();
        if (next->fiber) {
            void *unused;
            free_stacks[n_free_stacks++] = running_stack;
            switch_to(next, &unused);
        }
        next->stack = running_stack;
    }
}

/* ---- what a module calls ---- */

static void fail(const char *deed, const char *file, uint32_t line)
{
    const char *slash = file ? strrchr(file, '/') : NULL;
    if (file)
        device_violation("%s %s (%s:%u, block %u, thread %u)", kernel->name, deed, slash ? slash + 1 : file, line,
                         place.block, place.thread);
    else
        device_violation("%s %s (block %u, thread %u)", kernel->name, deed, place.block, place.thread);
    leave_block();
}

static void barrier(void)
{
    at_barrier.threads[at_barrier.n++] = place.thread;
    open_barrier_if_full();
    let_others_run();
}

static uint64_t shuffle(uint32_t mask, uint64_t value, uint32_t bits)
{
    if (mask != UINT32_MAX || bits >= WARP) fail("shuffles within something other than its whole warp", NULL, 0);
    struct thread *self = &threads[place.thread];
    const uint32_t warp = place.thread / WARP;
    self->offered = value;
    self->partner = place.thread ^ bits;
    if (++n_at_shuffle[warp] == WARP) {
        n_at_shuffle[warp] = 0;
        for (uint32_t i = warp * WARP; i < (warp + 1) * WARP; i++) {
            threads[i].received = threads[threads[i].partner].offered;
            ready.threads[ready.n++] = i;
        }
    }
    let_others_run();
    return self->received;
}

static bool lies_in(const void *at, size_t bytes, const unsigned char *first, const unsigned char *end)
{
    return (uintptr_t)at >= (uintptr_t)first && (uintptr_t)at < (uintptr_t)end &&
           bytes <= (uintptr_t)end - (uintptr_t)at;
}

static void check_access(const void *at, size_t bytes, unsigned how)
{
    const struct emulated_module *m = kernel->module;
    if (how & ACCESS_ATOMIC) {
        if (!device_draw(ATOMICS_PER_YIELD)) {
            ready.threads[ready.n++] = place.thread;
            let_others_run();
        }
    } else if (lies_in(at, bytes, running_stack, running_stack + STACK_BYTES) ||
               (how == ACCESS_READS && (lies_in(at, bytes, arguments, arguments + kernel->argument_bytes) ||
                                        lies_in(at, bytes, m->constants, m->shared)))) {
        return;
    }
    if (!lies_in(at, bytes, m->shared, m->shared_end) && !memory_access(at, bytes, how)) leave_block();
}

void grid_connect(struct emulated_module *m)
{
    m->place = &place;
    m->access = check_access;
    m->barrier = barrier;
    m->shuffle = shuffle;
    m->fail = fail;
}

/* ---- blocks ---- */

static void run_block(uint32_t block)
{
    const struct emulated_module *m = kernel->module;
    memset(m->shared, POISON, (size_t)(m->shared_end - m->shared));
    memcpy(free_stacks, stacks, n_stacks * sizeof *stacks);
    n_free_stacks = n_stacks;
    place.block = block;
    n_alive = ready.n = kernel->threads;
    for (uint32_t i = 0; i < kernel->threads; i++) {
        threads[i].fiber = NULL;
        ready.threads[i] = i;
    }
    switch_to(choose_thread(), &host_fiber);
}

void grid_run(const struct emulated_kernel *k, uint32_t blocks, const void *its_arguments)
{
    kernel = k;
    memcpy(arguments, its_arguments, k->argument_bytes);
    place.blocks = blocks;
    uint32_t *waiting = device_zeroed(blocks * sizeof *waiting);
    for (uint32_t i = 0; i < blocks; i++) waiting[i] = i;
    for (uint32_t n = blocks; n > 0 && !device.failure; n--) {
        const uint32_t i = device_draw(n);
        run_block(waiting[i]);
        waiting[i] = waiting[n - 1];
    }
    free(waiting);
}
