#include "common/net/key_order.h"

#include <stdatomic.h>

#include "common/base/compiler.h"
#include "common/base/share.h"
#include "common/base/threads.h"

enum {
    BLOCK = 256,        /* pairs of neighbouring keys whose buckets are computed together */
    THREAD_KEYS = 4096, /* each thread that helps gets at least so many keys to check */
    SPREAD_KEYS = 8192  /* fewer keys take no longer than waking the threads */
};

/* Whether key i comes before key i + 1, by hash bucket and then by key, for each i in `pairs`. */
VECTOR_CLONES
static bool increases(const uint64_t *keys, struct range pairs)
{
    uint64_t buckets[BLOCK + 1], wrong = 0;
    for (size_t at = pairs.first; at < pairs.end; at += BLOCK) {
        const uint64_t *key = keys + at;
        size_t n = pairs.end - at < BLOCK ? pairs.end - at : BLOCK;
        for (size_t i = 0; i <= n; i++) buckets[i] = partition_bucket(key[i]);
        for (size_t i = 0; i < n; i++) wrong |= buckets[i] + (key[i] >= key[i + 1]) > buckets[i + 1];
    }
    return !wrong;
}

static bool share_increases(const uint64_t *keys, size_t n, struct share *share)
{
    struct range own = share_take(share, n ? n - 1 : 0, 1);
    return own.first == own.end || increases(keys, own);
}

static bool walk(const struct wire_step *m, struct share *share)
{
    bool ok = true;
    for (size_t t = 0; t < m->n_tables; t++) {
        for (const struct wire_part *p = m->parts; p < m->parts + m->n_parts; p++)
            ok &= share_increases(p->runs[t].keys, p->runs[t].n, share);
        if (m->pulls) ok &= share_increases(m->pulls[t].keys, m->pulls[t].n, share);
    }
    return ok;
}

struct check {
    const struct wire_step *message;
    struct share counted;
    size_t n_threads;
    atomic_bool failed;
};

static void check_share(void *arg, size_t thread)
{
    struct check *c = arg;
    struct share own = share_of(&c->counted, thread, c->n_threads);
    if (!walk(c->message, &own)) c->failed = true;
}

static enum status disorder(struct error *err)
{
    return error_set(err, ST_PEER, "received a message with keys that are out of order");
}

enum status key_order_check(const uint64_t *keys, size_t n, struct error *err)
{
    return n < 2 || increases(keys, (struct range){0, n - 1}) ? ST_OK : disorder(err);
}

enum status key_order_check_step(const struct wire_step *m, struct threads *threads, struct error *err)
{
    struct check c = {.message = m, .n_threads = 1};
    walk(m, &c.counted);
    if (threads && c.counted.at >= SPREAD_KEYS) {
        threads = threads_first(threads, c.counted.at / THREAD_KEYS);
        c.n_threads = threads_size(threads);
    }
    if (c.n_threads > 1)
        threads_run(threads, "check keys", check_share, &c);
    else
        check_share(&c, 0);
    return c.failed ? disorder(err) : ST_OK;
}

int key_order_compare(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return partition_before(*y, *x) - partition_before(*x, *y);
}
