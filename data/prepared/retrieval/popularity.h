/* Measures the popularity of a catalogue's items: over all time, recently, and as a trend, which compares the two.
 *
 * All three count the positive rows, without a user's repeats of an item and without crawlers (latest_users.h), so
 * no single user makes an item popular. For recent popularity, a row's weight halves every so many later rows. That
 * half-life is chosen as the one that would have forecast the newest rows best: minutes on a news site, months where
 * tastes last.
 *
 * Each function fills an array of catalogue_size() values. */
#ifndef MTPS_DATA_PREPARED_RETRIEVAL_POPULARITY_H
#define MTPS_DATA_PREPARED_RETRIEVAL_POPULARITY_H

#include "data/prepared/retrieval/catalogue.h"

/* Gives each item's number of positive rows that count for popularity, whatever their age. */
enum status popularity_ever(const struct catalogue *c, float *rows, struct error *err) MUST_USE;

/* Gives each item's recent popularity: the sum of its latest positive rows' weights, which decay with age. For a log
 * without times, it is popularity_ever(). */
enum status popularity_lately(const struct catalogue *c, float *weights, struct error *err) MUST_USE;

/* An item's *trend* is the logarithm of how much more popular it is at the end of the rows than in
 * all of them. Training subtracts it from the scores, so that a model learns tastes from all rows
 * and popularity from the newest (logit adjustment; Menon et al. 2021).
 *
 *   trend = log((weight + smoothing) / (expected + smoothing))
 *
 * `expected` is the weight that the item would have if its popularity had never changed.
 *
 * The half-life has the unit of the rows' times. It and all trends are 0 if popularity does not
 * change, or if the times only order the rows of each user. */
enum status popularity_trends(const struct catalogue *c, float *trends, double *half_life, struct error *err) MUST_USE;

#endif
