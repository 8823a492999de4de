/* When do requests differ from training? The rules are meant to find mistakes of a client, and to
 * stay quiet on the usual differences: new users and items, candidates that are worse than shown
 * items, and the chance in a few requests. docs/reference/serving.md states them. */
#ifndef MTPS_SERVE_HTTP_SKEW_RULES_H
#define MTPS_SERVE_HTTP_SKEW_RULES_H

#include "data/feature/skew.h"

/* One statistic of a feature or task, such as its share of missing values, as measured in the training rows and in
 * the served requests. */
struct skew_evidence {
    struct skew_sums training, served;
    /* The effective sample size of `served`: the number of equally weighted requests that would be as precise.
     * Requests are counted and not rows, because the rows of a request share a user and so are not independent. */
    double requests;
    uint64_t rows;       /* the rows that were sampled */
    bool is_probability; /* the measure is a score that is a probability */
};

bool skew_is_found(enum skew_measure measure, const struct skew_evidence *e);

#endif
