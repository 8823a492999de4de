/* The labels that some tasks learn from a range of training rows: their rates, and an even sample of their rows in
 * memory. Both depend only on the rows, and not on how these are divided among files, workers or threads. */
#ifndef MTPS_DATA_PREPARED_READ_LABEL_SAMPLE_H
#define MTPS_DATA_PREPARED_READ_LABEL_SAMPLE_H

#include "common/base/hash.h"
#include "common/base/partition.h"
#include "data/prepared/read/store.h"

struct dataset;

struct sampled_task {
    bool is_wanted;
    /* Sums over the rows whose label the task learns. Of many millions of rows, they cover an even part. */
    double n_positive, weight, positive_weight;
    double n_labels, n_scores; /* those rows, and the rows on which it learns the scores of a hot start's source */
    size_t n_wanted;           /* the caller sets it before the rows are read */
    uint64_t highest_hash;     /* the task's sample has its rows whose hash is at most this */
};

struct label_sample {
    struct dataset *data; /* borrowed, as is `fit` */
    const struct fit *fit;
    struct range rows;          /* positions among the selected rows */
    struct sampled_task *tasks; /* [n_tasks], borrowed */
    /* The members from here on are zero at first. */
    size_t n_spans; /* the stretches of `rows` that were counted */
    struct record record;
    struct store *store; /* the rows as training sees them, or NULL */
};

/* Fills in the sums of the wanted tasks. */
enum status label_sample_count(struct label_sample *s, struct error *err) MUST_USE;
/* Afterwards, reads about n_wanted rows for each task that is still wanted. */
enum status label_sample_read(struct label_sample *s, struct error *err) MUST_USE;
void label_sample_close(struct label_sample *s);

/* Whether a row belongs to the task's sample, if it has a label. The store also has the rows of other tasks. */
static inline bool label_sample_has(const struct sampled_task *t, uint64_t row)
{
    return hash_mix(row + 1) <= t->highest_hash;
}

/* Returns a stride that visits each of n places once, and spreads any number of visits evenly. */
size_t golden_stride(size_t n);

#endif
