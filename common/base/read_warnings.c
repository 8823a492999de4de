/* A collection has few warnings, so it is searched from its start. */
#include "common/base/read_warnings.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/mem.h"

static _Thread_local struct read_warnings *current;

/* ---- logging ---- */

/* Notes that a warning is being logged. A followed job may have any number of warnings, so new ones
 * replace old ones when the table is full. */
static bool is_first_time(uint64_t key, uint64_t count)
{
    enum { SLOTS = 4096, PROBES = 16 };
    static _Atomic uint64_t logged[SLOTS];
    const uint64_t hash = hash_pair(key, count), mark = hash | 1;
    for (size_t i = 0; i < PROBES; i++) {
        uint64_t found = 0;
        if (atomic_compare_exchange_strong(&logged[(hash + i) % SLOTS], &found, mark)) return true;
        if (found == mark) return false;
    }
    return atomic_exchange(&logged[hash % SLOTS], mark) != mark;
}

static bool is_only_for_many(const struct collected_warning *w)
{
    return w->text[0] == WARNED_IF_MANY[0];
}

static void log_warning(const struct collected_warning *w)
{
    char line[sizeof w->text + sizeof w->path] = "";
    size_t n = 0;
    for (const char *at = w->text + is_only_for_many(w); *at && n < sizeof line; at++)
        if (*at == WARNED_PATH[0] && w->path[0])
            n += (size_t)snprintf(line + n, sizeof line - n, "%s", w->path);
        else if (*at == WARNED_COUNT[0] && w->count)
            n += (size_t)snprintf(line + n, sizeof line - n, "%" PRIu64, w->count);
        else
            n += (size_t)snprintf(line + n, sizeof line - n, "%c", *at);
    log_line(LOG_WARN, w->topic, "%s", line);
}

void read_warnings_log(const struct read_warnings *all)
{
    for (size_t i = 0; i < all->n; i++) {
        const struct collected_warning *w = &all->v[i];
        if (is_only_for_many(w) && !(all->n_rows && read_warnings_are_many(w->count, all->n_rows))) continue;
        if (is_first_time(w->key, w->count)) log_warning(w);
    }
}

/* ---- collecting ---- */

struct read_warnings *read_warnings_collect(struct read_warnings *to)
{
    struct read_warnings *before = current;
    current = to;
    return before;
}

struct read_warnings *read_warnings_current(void)
{
    return current;
}

struct collected_warning *read_warnings_find(const struct read_warnings *all, uint64_t key)
{
    for (size_t i = 0; i < all->n; i++)
        if (all->v[i].key == key) return &all->v[i];
    return NULL;
}

void read_warnings_add(struct read_warnings *to, const struct collected_warning *w)
{
    if (to->ignores && w->path[0] && to->ignores(to->arg, w->path)) return;
    struct collected_warning *same = read_warnings_find(to, w->key);
    if (same) {
        const uint64_t count = same->count + w->count;
        if (strcmp(w->path, same->path) < 0) *same = *w;
        same->count = count;
    } else if (ARRAY_NEED(to->v, to->capacity, to->n + 1, "warnings", NULL) == ST_OK) {
        to->v[to->n++] = *w;
    } else {
        to->failed = true;
    }
}

void read_warnings_merge(struct read_warnings *to, const struct read_warnings *from)
{
    for (size_t i = 0; i < from->n; i++) read_warnings_add(to, &from->v[i]);
    to->failed |= from->failed;
}

void read_warnings_close(struct read_warnings *all)
{
    mem_free(all->v);
    *all = (struct read_warnings){.ignores = all->ignores, .arg = all->arg};
}

/* A warning may come for every row, so a repeated one is not formatted. */
void read_warn(struct read_warning w, const char *fmt, ...)
{
    const char *subject = w.subject ? w.subject : "", *path = w.path ? w.path : "";
    const uint64_t key = hash_bytes(subject, strlen(subject), hash_bytes(fmt, strlen(fmt), 0));
    if (!current && !is_first_time(key, w.count)) return;
    struct collected_warning *same = current ? read_warnings_find(current, key) : NULL;
    if (same && !strcmp(same->path, path)) {
        same->count += w.count;
        return;
    }
    struct collected_warning whole = {.key = key, .count = w.count};
    va_list args;
    va_start(args, fmt);
    vsnprintf(whole.text, sizeof whole.text, fmt, args);
    va_end(args);
    snprintf(whole.topic, sizeof whole.topic, "%s", w.topic ? w.topic : "data");
    snprintf(whole.path, sizeof whole.path, "%s", path);
    if (current)
        read_warnings_add(current, &whole);
    else
        log_warning(&whole);
}
