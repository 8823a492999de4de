#include "common/base/cpu_account.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

static const double NS_PER_S = 1e9;

static atomic_bool is_open;
static _Atomic uint64_t booked_ns[CPU_WAITING + 1][CPU_CAPPED + 1];
static _Atomic uint64_t longest_ns, unbounded_ns, bounded_ns;
static _Thread_local struct {
    enum cpu_use use;
    enum cpu_growth growth;
    uint64_t since_ns;
    double share; /* the parallel_for() iteration's size, as a share of its limit; 0: no limit */
} self;

static uint64_t used_ns(clockid_t clock)
{
    struct timespec t = {0};
    clock_gettime(clock, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

void cpu_account_open(void)
{
    is_open = true;
}

static double seconds_of(uint64_t ns)
{
    return (double)ns / NS_PER_S;
}

static uint64_t booked_as(enum cpu_use use)
{
    uint64_t ns = 0;
    for (int growth = 0; growth <= CPU_CAPPED; growth++) ns += booked_ns[use][growth];
    return ns;
}

struct cpu_account cpu_account_read(void)
{
    const uint64_t pooled = booked_as(CPU_POOLED), waiting = booked_as(CPU_WAITING);
    const uint64_t capped = booked_ns[CPU_SERIAL][CPU_CAPPED];
    const uint64_t booked = pooled + waiting + capped;
    const uint64_t all = used_ns(CLOCK_PROCESS_CPUTIME_ID);
    return (struct cpu_account){.serial_s = seconds_of(all > booked ? all - booked : 0),
                                .capped_s = seconds_of(capped),
                                .pooled_s = seconds_of(pooled),
                                .waiting_s = seconds_of(waiting),
                                .local_serial_s = seconds_of(booked_ns[CPU_SERIAL][CPU_LOCAL]),
                                .repeated_serial_s = seconds_of(booked_ns[CPU_SERIAL][CPU_REPEATED]),
                                .repeated_pooled_s = seconds_of(booked_ns[CPU_POOLED][CPU_REPEATED]),
                                .capped_pooled_s = seconds_of(booked_ns[CPU_POOLED][CPU_CAPPED]),
                                .longest_s = seconds_of(longest_ns),
                                .unbounded_s = seconds_of(unbounded_ns),
                                .bounded_s = seconds_of(bounded_ns)};
}

static void book(void)
{
    const uint64_t now = used_ns(CLOCK_THREAD_CPUTIME_ID);
    booked_ns[self.use][self.growth] += now - self.since_ns;
    self.since_ns = now;
}

enum cpu_use cpu_account_switch(enum cpu_use use)
{
    if (!is_open) return CPU_SERIAL;
    const enum cpu_use before = self.use;
    if (use != before) book();
    self.use = use;
    return before;
}

enum cpu_growth cpu_account_mark(enum cpu_growth growth)
{
    if (!is_open) return CPU_DIVIDED;
    const enum cpu_growth before = self.growth;
    if (growth != before) book();
    self.growth = growth;
    return before;
}

enum cpu_growth cpu_account_growth(void)
{
    return is_open ? self.growth : CPU_DIVIDED;
}

/* ---- pieces ---- */

double cpu_account_begin_piece(void)
{
    if (!is_open) return -1;
    self.share = 0;
    return (double)used_ns(CLOCK_THREAD_CPUTIME_ID);
}

void cpu_account_bound_piece(double share)
{
    self.share = share;
}

static void raise_to(_Atomic uint64_t *most, double ns)
{
    uint64_t before = *most;
    while ((uint64_t)ns > before && !atomic_compare_exchange_weak(most, &before, (uint64_t)ns)) {
    }
}

void cpu_account_end_piece(double began)
{
    if (began < 0) return;
    const double took = (double)used_ns(CLOCK_THREAD_CPUTIME_ID) - began;
    raise_to(&longest_ns, took);
    if (self.share > 0)
        raise_to(&bounded_ns, took / self.share);
    else if (self.growth != CPU_CAPPED)
        raise_to(&unbounded_ns, took);
    self.share = 0;
}
