#include "tests/gpu/emulator/memory.h"

#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tests/gpu/emulator/device.h"
#include "tests/gpu/emulator/queue.h"

/* Blocks begin at multiples of GAP, which is a multiple of the host's page size. */
enum { PAGE = 4096, GAP = 65536, PAIRS = PAGE / 2 };
#define SPARE_ADDRESSES ((size_t)64 << 30) /* for gaps and freed blocks */

/* Each is a stamp: a chain, an operation's number in it, and a bit that says that the access was atomic. */
struct use {
    uint32_t writer, reader;
};
enum { CHAIN_SHIFT = 26 };

struct page {
    uint16_t bytes;         /* that belong to a block */
    bool is_poisoned;       /* by the first access, so that unused pages need no memory */
    bool has_uses_of_pairs; /* in place of `whole` */
    struct use whole;
};

static unsigned char *base;
static size_t capacity, end = GAP, used;
static struct page *pages;
static struct use *uses_of_pairs;
static struct sigaction former_action;

/* ---- keeping the host out ---- */

/* The access is repeated after the return, and then meets the former action. */
static void explain_fault(int number, siginfo_t *info, void *context UNUSED)
{
    static const char line[] = "emulated card: the host touches the card's memory\n";
    const bool is_fault = info->si_code > 0;
    if (is_fault && memory_is_of_card(info->si_addr)) (void)!write(STDERR_FILENO, line, sizeof line - 1);
    sigaction(number, &former_action, NULL);
    if (!is_fault) raise(number);
}

void memory_start(void)
{
    capacity = device.memory_bytes / GAP * GAP + SPARE_ADDRESSES;
    base = device_reserve(capacity, PROT_NONE);
    pages = device_reserve(capacity / PAGE * sizeof *pages, PROT_READ | PROT_WRITE);
    if (device.reports_races)
        uses_of_pairs = device_reserve(capacity / 2 * sizeof *uses_of_pairs, PROT_READ | PROT_WRITE);
    const struct sigaction action = {.sa_sigaction = explain_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigaction(SIGSEGV, &action, &former_action);
}

void memory_unlock(void)
{
    if (mprotect(base, end, PROT_READ | PROT_WRITE)) device_violation("the host cannot map the card's memory");
}

void memory_lock(void)
{
    mprotect(base, end, PROT_NONE);
}

/* ---- blocks ---- */

static size_t offset_of(const void *at)
{
    return (uintptr_t)at - (uintptr_t)base;
}

static size_t rounded_to_gap(size_t bytes)
{
    return (bytes + GAP - 1) / GAP * GAP;
}

void *memory_allocate(size_t bytes)
{
    if (bytes > device.memory_bytes - used || rounded_to_gap(bytes) + GAP > capacity - end) return NULL;
    const size_t first = end;
    for (size_t i = 0; i < bytes; i += PAGE)
        pages[(first + i) / PAGE].bytes = (uint16_t)(bytes - i < PAGE ? bytes - i : PAGE);
    end += rounded_to_gap(bytes) + GAP;
    used += bytes;
    return base + first;
}

bool memory_free(void *at)
{
    const size_t first = offset_of(at);
    if (!memory_holds(at, 1) || first % GAP || pages[first / PAGE - 1].bytes) return false;
    size_t bytes = 0;
    for (struct page *p = &pages[first / PAGE]; p->bytes; p++) {
        bytes += p->bytes;
        *p = (struct page){0};
    }
    used -= bytes;
    madvise(at, rounded_to_gap(bytes), MADV_DONTNEED);
    if (uses_of_pairs)
        madvise(uses_of_pairs + first / 2, rounded_to_gap(bytes) / 2 * sizeof(struct use), MADV_DONTNEED);
    return true;
}

size_t memory_used(void)
{
    return used;
}

bool memory_is_of_card(const void *at)
{
    return offset_of(at) < capacity;
}

static size_t bytes_in_page(size_t offset, size_t bytes)
{
    return bytes < PAGE - offset % PAGE ? bytes : PAGE - offset % PAGE;
}

bool memory_holds(const void *at, size_t bytes)
{
    if (!memory_is_of_card(at)) return false;
    for (size_t offset = offset_of(at), n; bytes > 0; offset += n, bytes -= n) {
        n = bytes_in_page(offset, bytes);
        if (offset % PAGE + n > pages[offset / PAGE].bytes) return false;
    }
    return true;
}

/* ---- accesses ---- */

static const char *verb_of(unsigned how)
{
    return how & ACCESS_WRITES ? "writes" : "reads";
}

NEVER_INLINE bool report_race(uint32_t stamp, const char *verb, size_t offset, unsigned how)
{
    return device_violation("a wait is missing: %s %s %p, which %s %s, and nothing orders the two",
                            queue_running->work.name, verb_of(how), (void *)(base + offset),
                            queue_name(stamp >> CHAIN_SHIFT, stamp >> 1 & MOST_OF_CHAIN), verb);
}

NEVER_INLINE bool report_bounds(size_t offset, size_t bytes, unsigned how)
{
    size_t page = offset / PAGE;
    while (page > 0 && !pages[page].bytes) page--;
    size_t first = page * PAGE;
    const size_t block_end = first + pages[page].bytes;
    while (first > 0 && pages[first / PAGE - 1].bytes) first -= PAGE;
    return device_violation("%s %s %zu bytes out of bounds, at byte %zu of a block of %zu bytes",
                            queue_running->work.name, verb_of(how), bytes, offset - first, block_end - first);
}

ALWAYS_INLINE bool conflicts(uint32_t earlier, uint32_t stamp)
{
    return (earlier >> 1 & MOST_OF_CHAIN) > queue_running->past.n[earlier >> CHAIN_SHIFT] && !(earlier & stamp & 1);
}

ALWAYS_INLINE bool note_uses(struct use *uses, size_t n, size_t offset, unsigned how)
{
    const uint32_t chain = queue_running->chain;
    const uint32_t stamp = chain << CHAIN_SHIFT | queue_running->past.n[chain] << 1 | ((how & ACCESS_ATOMIC) != 0);
    for (size_t i = 0; i < n; i++) {
        uint32_t *own = how & ACCESS_WRITES ? &uses[i].writer : &uses[i].reader;
        if (*own == stamp) continue;
        if (conflicts(uses[i].writer, stamp)) return report_race(uses[i].writer, "writes", offset + 2 * i, how);
        if (how & ACCESS_WRITES && conflicts(uses[i].reader, stamp))
            return report_race(uses[i].reader, "reads", offset + 2 * i, how);
        *own = stamp;
    }
    return true;
}

/* Only whole pairs count, because another operation may rightly use the neighbour of a single byte. */
ALWAYS_INLINE bool access_page(size_t offset, size_t bytes, unsigned how)
{
    struct page *p = &pages[offset / PAGE];
    if (UNLIKELY(offset % PAGE + bytes > p->bytes)) return report_bounds(offset, bytes, how);
    if (UNLIKELY(!p->is_poisoned)) {
        memset(base + offset / PAGE * PAGE, POISON, p->bytes);
        p->is_poisoned = true;
    }
    if (!uses_of_pairs) return true;
    if (UNLIKELY(!p->has_uses_of_pairs)) {
        if (bytes == p->bytes) return note_uses(&p->whole, 1, offset, how);
        for (size_t i = 0; i < p->bytes / 2; i++) uses_of_pairs[offset / PAGE * PAIRS + i] = p->whole;
        p->has_uses_of_pairs = true;
    }
    const size_t first = (offset + 1) / 2;
    return note_uses(uses_of_pairs + first, (offset + bytes) / 2 - first, offset, how);
}

bool memory_access(const void *at, size_t bytes, unsigned how)
{
    if (UNLIKELY(!memory_is_of_card(at)))
        return device_violation("%s %s %p, which is not the card's memory", queue_running->work.name, verb_of(how), at);
    for (size_t offset = offset_of(at), n; bytes > 0; offset += n, bytes -= n) {
        n = bytes_in_page(offset, bytes);
        if (!access_page(offset, n, how)) return false;
    }
    return true;
}
