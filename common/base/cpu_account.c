#include "common/base/cpu_account.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

static const double NS_PER_S = 1e9;

static atomic_bool is_open;
static _Atomic uint64_t booked_ns[CPU_WAITING + 1], longest_ns;
static _Thread_local struct {
    enum cpu_use use;
    uint64_t since_ns;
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

struct cpu_account cpu_account_read(void)
{
    const uint64_t pooled = booked_ns[CPU_POOLED], waiting = booked_ns[CPU_WAITING];
    const uint64_t capped = booked_ns[CPU_CAPPED], booked = pooled + waiting + capped;
    const uint64_t all = used_ns(CLOCK_PROCESS_CPUTIME_ID);
    const uint64_t serial = all > booked ? all - booked : 0;
    return (struct cpu_account){.serial_s = (double)serial / NS_PER_S,
                                .pooled_s = (double)pooled / NS_PER_S,
                                .capped_s = (double)capped / NS_PER_S,
                                .waiting_s = (double)waiting / NS_PER_S,
                                .longest_s = (double)longest_ns / NS_PER_S};
}

enum cpu_use cpu_account_switch(enum cpu_use use)
{
    if (!is_open) return CPU_SERIAL;
    const enum cpu_use before = self.use;
    if (use == before) return before;
    const uint64_t now = used_ns(CLOCK_THREAD_CPUTIME_ID);
    booked_ns[before] += now - self.since_ns;
    self.use = use;
    self.since_ns = now;
    return before;
}

double cpu_account_begin_piece(void)
{
    return is_open ? (double)used_ns(CLOCK_THREAD_CPUTIME_ID) : -1;
}

void cpu_account_end_piece(double began)
{
    if (began < 0) return;
    const uint64_t took = (uint64_t)((double)used_ns(CLOCK_THREAD_CPUTIME_ID) - began);
    uint64_t longest = longest_ns;
    while (took > longest && !atomic_compare_exchange_weak(&longest_ns, &longest, took)) {
    }
}
