/* Detects skew: compares the recent requests for one model with its training rows, for /metrics and the log.
 *
 * One *watch* serves all versions of the model. So its statistics accumulate even if a version is published every
 * second, and each finding is logged only once while the server runs. It samples a limited number of values per
 * second, and no request waits for it. Any thread may call these functions. */
#ifndef MTPS_SERVE_HTTP_SKEW_WATCH_H
#define MTPS_SERVE_HTTP_SKEW_WATCH_H

#include "common/base/containers/buffer.h"
#include "serve/http/skew_sample.h"

/* Gets a warning for the log. It may be called with the watch locked. */
typedef void skew_warn(void *arg, const char *model, const char *text);

struct skew_watch;
/* Makes the watch of one model, whose name is borrowed. */
enum status skew_watch_create(const char *model, skew_warn *warn, void *arg, struct skew_watch **out,
                              struct error *err) MUST_USE;
void skew_watch_destroy(struct skew_watch *w);

/* May sample the request with the sampler of the version that has scored it. `now` is that of
 * clock_nanoseconds(). A NULL watch does nothing. */
void skew_watch_request(struct skew_watch *w, struct skew_sampler *version, const struct scored_request *r,
                        int64_t now);

/* Notes whether the user of a recommended list was unknown, and warns if nearly all are. */
void skew_watch_user(struct skew_watch *w, bool is_unknown);
/* Notes n events of a request that a counter has left out because they lack a value of its `of`, and logs the first
 * such warning. */
void skew_watch_events(struct skew_watch *w, size_t n, const char *warning);
uint64_t skew_watch_incomplete_events(struct skew_watch *w);

/* The means of one measure of one feature or task, in requests and in training. A mean is NaN if it is not known. */
struct skew_reading {
    double served, training;
    bool is_skewed;
};
struct skew_reading skew_watch_read(struct skew_watch *w, const struct skew_sampler *version, size_t subject,
                                    enum skew_measure measure);

/* Appends the columns that a feature is made of, separated by commas. */
void skew_put_inputs(const struct schema *s, size_t feature, struct buffer *out);

#endif
