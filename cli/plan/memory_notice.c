#include "cli/plan/memory_notice.h"

#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/plan/peak_memory.h"
#include "common/base/log.h"
#include "common/base/os/memory_use.h"

/* The bytes of memory that the last log line has said the command needs. Another line is logged only when it needs
 * more. The first threshold is three quarters of the smallest memory limit that `mtps plan` ever advises, which
 * leaves a quarter for the program's code and small buffers. */
static _Atomic uint64_t said_bytes = (uint64_t)PEAK_MEMORY_HOST_MARGIN / 4 * 3;

static void say(uint64_t bytes, const char *what, const char *path, const char *remark)
{
    const uint64_t held = memory_use_private("", getpid()), needed = held + bytes;
    const uint64_t with_margin = needed + needed / PEAK_MEMORY_MARGIN_DIVISOR;
    uint64_t said = atomic_load(&said_bytes);
    do {
        if (needed <= said) return;
    } while (!atomic_compare_exchange_weak(&said_bytes, &said, with_margin));

    char size[ESTIMATE_SIZE], text[512];
    snprintf(text, sizeof text, "%.300s%sthis command needs about %s of memory%s%s", path ? path : "", path ? ": " : "",
             estimate_size_text(with_margin, size), what ? " once it holds " : "", what ? what : "");
    const uint64_t available = memory_use_available("");
    if (available && available < bytes)
        log_line(LOG_WARN, "memory",
                 "%s, but only %s are available; "
                 "raise the memory limit, or use a larger host",
                 text, estimate_size_text(held + available, size));
    else
        log_line(LOG_INFO, "memory", "%s%s", text, remark);
}

void memory_notice(uint64_t bytes, const char *what, const char *path)
{
    say(bytes, what, path, "");
}

void memory_notice_named(uint64_t bytes, const char *what, const char *path)
{
    if (what) memory_notice(bytes, what, path);
}

void memory_notice_in_training(uint64_t bytes, const char *what, const char *path)
{
    if (what) say(bytes, what, path, "; the training may need more, which `mtps plan` estimates");
}
