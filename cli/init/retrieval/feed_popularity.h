/* Tests whether the items' content predicts their popularity, so that retrieve.popularity is worth drafting. */
#ifndef MTPS_CLI_INIT_RETRIEVAL_FEED_POPULARITY_H
#define MTPS_CLI_INIT_RETRIEVAL_FEED_POPULARITY_H

#include "cli/init/log/log_reading.h"

/* Sets r->content_tells_popularity: whether a regression on the items' content vectors predicts the popularity of
 * held-out items. It reads the side tables of those vectors. Call it after log_hold_out(). */
enum status feed_popularity_test(struct log_reading *l, struct guess_retrieval *r, struct error *err) MUST_USE;

#endif
