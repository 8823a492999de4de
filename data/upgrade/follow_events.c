#include "data/upgrade/follow_events.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

// clang-format off
const struct codec FORMAT_1_FILE_CODEC = CODEC(struct format_1_file,
    FIELD(struct format_1_file, path, REQUIRED),
    FIELD(struct format_1_file, text, REQUIRED));
// clang-format on

static struct event_batch batch_of(const struct format_1_file *f, double last)
{
    struct event_batch b = {.file = {.path = f->path, .complete = true}, .last = last};
    char *end;
    b.file.bytes = strtoull(f->text, &end, 10);
    b.file.modified_ns = strtoll(end, &end, 10);
    b.file.hash = strtoull(end, NULL, 16);
    return b;
}

static bool has_path(const struct event_batches *batches, const char *path)
{
    for (size_t i = 0; i < batches->n; i++)
        if (!strcmp(batches->v[i].file.path, path)) return true;
    return false;
}

void upgrade_event_batch(struct arena *a, struct event_batch *b)
{
    if (b->stretches.n || !(b->last > LEDGER_NEVER)) return;
    struct time_stretch *s = arena_take(a, 1, sizeof *s);
    if (!s) return;
    *s = (struct time_stretch){.first = LEDGER_NEVER, .last = b->last, .reached = b->last};
    b->stretches.v = s;
    b->stretches.n = 1;
}

void upgrade_event_log(struct arena *a, struct format_1_files *read, struct ledger_log *log)
{
    const struct event_batches held = log->batches;
    struct event_batch *all = read->n ? arena_take(a, held.n + read->n, sizeof *all) : NULL;
    if (!all) return;
    size_t n = held.n;
    if (n) memcpy(all, held.v, n * sizeof *all);
    for (const struct format_1_file *f = read->v; f < read->v + read->n; f++)
        if (!has_path(&held, f->path)) all[n++] = batch_of(f, nextafter(log->from, -INFINITY));
    for (size_t i = 0; i < n; i++) upgrade_event_batch(a, &all[i]);
    log->batches = (struct event_batches){all, n};
    read->n = 0;
}
