/* Scans the times and counter inputs of a delivery's rows. They are kept file by file, so that those of a file which
 * gives no rows to a pass can be dropped. */
#include "data/prepared/follow/joins/delivery.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "data/raw/io/source_guard.h"

enum { SLACK_S = 600, NEAR_S = 3600, MANY_ONE_IN = 20 };

void delivery_close(struct delivery *d)
{
    for (size_t i = 0; i < d->n_lists; i++) buffer_close(&d->lists[i]);
    arena_close(&d->arena);
    *d = (struct delivery){0};
}

static enum status scan_file(struct delivery *d, struct delivery_file *file, struct row_scan *scan, struct error *err)
{
    const char *path = file->path;
    struct source_guard state;
    struct error why;
    if (source_guard_take(path, &state, NULL) == ST_OK) d->arrival = fmax(d->arrival, 1e-9 * (double)state.changed_ns);
    enum status st = scan ? row_scan_file(scan, file, d->lists, &why) : ST_OK;
    if (st != ST_NOMEM && st != ST_STOPPED && st != ST_INTERNAL) return ST_OK;
    if (err) *err = why;
    return st;
}

static enum status describe_times(struct delivery *d, struct error *err)
{
    const struct time_list rows = delivery_times(d);
    size_t n = rows.n;
    struct time_list times = {mem_array(n + 1, sizeof *times.v), n, n};
    if (!times.v) return mem_error(err, "times of rows", n * sizeof *times.v);
    for (size_t i = 0; i < n; i++) times.v[i] = rows.v[i];
    d->stretches = stretches_find(&times, NULL, &d->arena);
    stretches_drop_strays(&d->stretches);
    d->span = times_span(times.v, n, SLACK_S);
    d->bulk = times_bulk(times.v, n, d->span);
    double most = n ? times.v[n - 1 - n / MANY_ONE_IN] : (double)NAN;
    d->most_until = most <= d->span.last + NEAR_S ? fmax(most, d->span.last) : d->span.last;
    d->n_far = n;
    for (size_t i = 0; i < d->stretches.n; i++) d->n_far -= d->stretches.v[i].n;
    mem_free(times.v);
    return arena_status(&d->arena, "times of rows", err);
}

/* Scans the files into d->lists, and notes in d->ends where the first n lists end after each file. */
static enum status scan_files(struct delivery *d, struct delivery_files files, struct row_scan *scan, size_t n,
                              struct error *err)
{
    for (size_t f = 0; f < files.n; f++) {
        TRY(scan_file(d, &files.v[f], scan, err));
        for (size_t i = 0; i < n; i++) d->ends[f * d->n_lists + i] = d->lists[i].n;
    }
    return ST_OK;
}

enum status delivery_scan(struct delivery *d, struct delivery_files files, size_t n_counters, struct row_scan *scan,
                          struct error *err)
{
    size_t n_lists = n_counters + 1;
    delivery_close(d);
    ARENA_ARRAY(&d->arena, d->lists, n_lists);
    ARENA_ARRAY(&d->arena, d->ends, files.n * n_lists);
    ARENA_ARRAY(&d->arena, d->taken, files.n);
    TRY(arena_status(&d->arena, "times of rows", err));
    d->n_lists = n_lists;
    TRY(scan_files(d, files, scan, n_lists, err));
    d->n_files = files.n;
    return describe_times(d, err);
}

enum status delivery_scan_counters(struct delivery *d, struct delivery_files files, struct row_scan *scan,
                                   struct error *err)
{
    assert(files.n == d->n_files);
    for (size_t i = 0; i + 1 < d->n_lists; i++) buffer_clear(&d->lists[i]);
    return scan_files(d, files, scan, d->n_lists - 1, err);
}

void delivery_keep_taken(struct delivery *d)
{
    for (size_t i = 0; i < d->n_lists; i++) {
        struct buffer *list = &d->lists[i];
        size_t first = 0, kept = 0;
        for (size_t f = 0; f < d->n_files; f++) {
            size_t *end = &d->ends[f * d->n_lists + i];
            size_t n = d->taken[f] ? *end - first : 0;
            if (n && kept < first) memmove(list->text + kept, list->text + first, n);
            first = *end;
            *end = kept += n;
        }
        list->n = kept;
    }
}

struct time_list delivery_times(const struct delivery *d)
{
    const struct buffer *list = &d->lists[d->n_lists - 1];
    size_t n = list->n / sizeof(double);
    return (struct time_list){(void *)list->text, n, n};
}
