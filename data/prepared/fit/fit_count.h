/* Counters for the statistics of the training rows. Sums are taken in the order of the rows, so
 * their bits do not depend on how rows are cut in pieces, files or shares of workers.
 *
 * One pass gives all but what needs an earlier result: a deviation its mean, a transform those
 * before it, quantiles of many selected rows their count. Only these columns are read again. */
#ifndef MTPS_DATA_PREPARED_FIT_FIT_COUNT_H
#define MTPS_DATA_PREPARED_FIT_FIT_COUNT_H

#include "data/feature/fit_impl.h"
#include "data/prepared/read/dataset_impl.h"

/* Labels of a task, in the order of the rows. */
struct label_count {
    double weight, target; /* sums of row weights, and of weighted targets */
    double low, high;      /* INFINITY and -INFINITY without a label */
};

struct fit_counter;
/* Will fill an empty fit, but for distinct_share and what labels[n_tasks] say of presence and
 * base. All three are borrowed. */
enum status counter_create(const struct dataset *train, struct fit *f,
                           struct label_count *labels, struct fit_counter **out,
                           struct error *err) MUST_USE;
void counter_destroy(struct fit_counter *g);
/* The first pass, for who has all rows in hand: the next ones, which begin with row `first` of
 * the file and have been selected. */
enum status counter_add(struct fit_counter *g, const struct block *rows, uint64_t first,
                        struct error *err) MUST_USE;
/* Reads from the file what is still missing. train has rows. */
enum status counter_finish(struct fit_counter *g, struct error *err) MUST_USE;

#endif
