/* Counts responses by HTTP status and by latency. Any thread may count, without a lock. */
#ifndef MTPS_SERVE_HTTP_COUNTS_H
#define MTPS_SERVE_HTTP_COUNTS_H

#include <stdatomic.h>
#include <stdint.h>

#include "serve/http/protocol/jsonout.h"

enum { COUNTS_CODES = 18, COUNTS_BUCKETS = 16 };

struct answer_counts {
    _Atomic uint64_t answers[COUNTS_CODES];
    _Atomic uint64_t within[COUNTS_BUCKETS + 1]; /* a histogram of the answers' times; the last bucket is +Inf */
    _Atomic uint64_t nanoseconds;
};

/* Counts one response. `ns` runs from the end of the request to the end of the response. */
void counts_add(struct answer_counts *c, int code, int64_t ns);

/* Write the Prometheus series of the counters and of the histogram. Each series has
 * `labels`, such as form="infer", and its own label `code` or `le`. */
void counts_write_answers(struct answer_counts *c, const char *name, const char *labels, struct jsonout *out);
void counts_write_seconds(struct answer_counts *c, const char *name, const char *labels, struct jsonout *out);

/* Appends formatted text, truncated to 767 bytes. */
void counts_print(struct jsonout *out, const char *fmt, ...) PRINTF_LIKE(2, 3);

#endif
