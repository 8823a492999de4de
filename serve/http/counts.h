/* Answers by status and time. Counting is lock-free, any thread. */
#ifndef MTPS_SERVE_HTTP_COUNTS_H
#define MTPS_SERVE_HTTP_COUNTS_H

#include <stdatomic.h>
#include <stdint.h>

#include "serve/http/protocol/jsonout.h"

enum { COUNTS_CODES = 16, COUNTS_BUCKETS = 16 };

struct counts {
    _Atomic uint64_t answers[COUNTS_CODES];
    _Atomic uint64_t within[COUNTS_BUCKETS + 1]; /* the last: longer */
    _Atomic uint64_t nanoseconds;
};

/* ns: from the whole request to the whole answer. */
void counts_add(struct counts *c, int code, int64_t ns);

/* Series of Prometheus, with these labels (`form="infer"`) and one of their own. */
void counts_write_answers(struct counts *c, const char *name, const char *labels,
                          struct jsonout *out);
void counts_write_seconds(struct counts *c, const char *name, const char *labels,
                          struct jsonout *out);

/* Formatted text, cut at 768 bytes. */
void counts_print(struct jsonout *out, const char *fmt, ...) PRINTF_LIKE(2, 3);

#endif
