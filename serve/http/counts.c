/* A counter per HTTP status and a latency histogram, in the text format of Prometheus. */
#include "serve/http/counts.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

/* The HTTP statuses that are counted. The final 0 counts every other status. */
static const int codes[COUNTS_CODES] = {200, 400, 401, 403, 404, 405, 408, 411, 413,
                                        414, 415, 421, 431, 500, 501, 503, 505, 0};
/* The upper bounds of the histogram's buckets, in microseconds. */
static const uint64_t bounds_us[COUNTS_BUCKETS] = {50,    100,   250,    500,    1000,   2500,    5000,    10000,
                                                   25000, 50000, 100000, 250000, 500000, 1000000, 2500000, 10000000};

static void add(_Atomic uint64_t *counter, uint64_t n)
{
    atomic_fetch_add_explicit(counter, n, memory_order_relaxed);
}

static uint64_t get(_Atomic uint64_t *counter)
{
    return atomic_load_explicit(counter, memory_order_relaxed);
}

void counts_add(struct answer_counts *c, int code, int64_t ns)
{
    size_t k = 0, b = 0;
    while (codes[k] && codes[k] != code) k++;
    while (b < COUNTS_BUCKETS && (uint64_t)ns > bounds_us[b] * 1000) b++;
    add(&c->answers[k], 1);
    add(&c->within[b], 1);
    add(&c->nanoseconds, (uint64_t)ns);
}

void counts_print(struct jsonout *out, const char *fmt, ...)
{
    char text[768]; /* a model's name has 255 bytes at most */
    va_list args;
    va_start(args, fmt);
    int n = vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    assert(n >= 0);
    jsonout_raw(out, text, n < (int)sizeof text ? (size_t)n : sizeof text - 1);
}

void counts_write_answers(struct answer_counts *c, const char *name, const char *labels, struct jsonout *out)
{
    for (size_t k = 0; k < COUNTS_CODES; k++) {
        uint64_t n = get(&c->answers[k]);
        char code[16] = "other";
        if (codes[k]) snprintf(code, sizeof code, "%d", codes[k]);
        if (n) counts_print(out, "%s{%s,code=\"%s\"} %" PRIu64 "\n", name, labels, code, n);
    }
}

void counts_write_seconds(struct answer_counts *c, const char *name, const char *labels, struct jsonout *out)
{
    uint64_t n = 0;
    for (size_t b = 0; b < COUNTS_BUCKETS; b++) {
        n += get(&c->within[b]);
        counts_print(out, "%s_bucket{%s,le=\"%g\"} %" PRIu64 "\n", name, labels, (double)bounds_us[b] * 1e-6, n);
    }
    n += get(&c->within[COUNTS_BUCKETS]);
    counts_print(out, "%s_bucket{%s,le=\"+Inf\"} %" PRIu64 "\n", name, labels, n);
    counts_print(out, "%s_sum{%s} %.9f\n", name, labels, (double)get(&c->nanoseconds) * 1e-9);
    counts_print(out, "%s_count{%s} %" PRIu64 "\n", name, labels, n);
}
