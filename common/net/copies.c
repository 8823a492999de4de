#include "common/net/copies.h"

#include <string.h>

#include "common/base/bfloat16.h"
#include "common/base/partition.h"

enum {
    LINE = 64,               /* a copy is only cut at multiples of so many bytes */
    THREAD_BYTES = 32 << 10, /* the fewest bytes for which a thread is woken */
    SPREAD_BYTES = 128 << 10 /* one thread copies less than this faster than it can wake others */
};

static size_t lines_of(size_t bytes)
{
    return (bytes + LINE - 1) / LINE;
}

/* Copies the bytes [first, end) of the destination. */
static void copy_part(const struct copy *c, size_t first, size_t end)
{
    void *to = (char *)c->to + first;
    const char *from = c->from;
    if (c->kind == COPY_PACK)
        bfloat16_from_floats((end - first) / sizeof(uint16_t), (const void *)(from + 2 * first), to);
    else if (c->kind == COPY_WIDEN)
        bfloat16_to_floats((end - first) / sizeof(float), (const void *)(from + first / 2), to);
    else if (c->kind == COPY_DELTA)
        dense_delta_apply(c->delta, first / sizeof(float), end / sizeof(float), c->from, c->to);
    else
        memcpy(to, from + first, end - first);
}

static struct threads *copiers(const struct copies *c)
{
    return threads_first(c->threads, c->bytes / THREAD_BYTES);
}

static void copy_share(void *arg, size_t thread)
{
    const struct copies *c = arg;
    struct range own = partition_part(c->bytes / LINE, thread, threads_size(copiers(c)));
    size_t at = 0; /* the total size of the earlier copies in the list, in units of LINE bytes */
    for (const struct copy *x = c->v; at < own.end; at += lines_of(x->bytes), x++) {
        size_t first = own.first > at ? (own.first - at) * LINE : 0, end = (own.end - at) * LINE;
        if (first < x->bytes) copy_part(x, first, end < x->bytes ? end : x->bytes);
    }
}

void copies_begin(struct copies *c, struct threads *threads)
{
    c->threads = threads && threads_size(threads) > 1 ? threads : NULL;
    c->n = c->bytes = 0;
}

static void add(struct copies *c, const struct copy *x)
{
    if (!x->bytes) return;
    if (!c->threads) {
        copy_part(x, 0, x->bytes);
        return;
    }
    if (c->n == COPIES_CAPACITY) copies_finish(c);
    c->v[c->n++] = *x;
    c->bytes += lines_of(x->bytes) * LINE;
}

void copies_add(struct copies *c, enum copy_kind kind, void *to, const void *from, size_t bytes)
{
    add(c, &(struct copy){kind, to, from, bytes, NULL});
}

void copies_add_delta(struct copies *c, float *after, const float *before, const struct dense_delta *delta)
{
    add(c, &(struct copy){COPY_DELTA, after, before, delta->n * sizeof *after, delta});
}

void copies_finish(struct copies *c)
{
    if (c->bytes >= SPREAD_BYTES)
        threads_run(copiers(c), "copy messages", copy_share, c);
    else
        for (size_t i = 0; i < c->n; i++) copy_part(&c->v[i], 0, c->v[i].bytes);
    c->n = c->bytes = 0;
}
