/* Chooses the rows of a large test on which two models are compared.
 *
 * A census first counts each task's labels that are 0, and its other labels. The sample then has 1 in N
 * of the ordinary rows. A row with a rare kind of label has a better chance, up to certainty, so a task with few
 * positives or few labelled rows loses none of them. The judge (judge.h) is told how many rows each one stands for. */
#ifndef MTPS_WORKER_JUDGE_SAMPLE_H
#define MTPS_WORKER_JUDGE_SAMPLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The sizes of the sample of test rows on which two models are compared. Between SAMPLE_ROWS and twice as many rows
 * are drawn uniformly. More are added so that each task has SAMPLE_LABELS rows with the label 0, and as many with
 * other labels, if the test set has that many. */
enum { SAMPLE_ROWS = 500000, SAMPLE_LABELS = 50000 };
enum { SAMPLE_MOST_TASKS = 64 };

/* Whether a test has so many rows that two models are compared on a sample. Otherwise they are compared on all rows. */
bool sample_is_due(uint64_t rows, size_t n_tasks);

/* The number of rows in a test set, and each task's numbers of labels. It has no pointers, so it can be sent between
 * ranks. A zeroed struct has no rows. */
struct label_census {
    uint64_t rows;
    uint64_t labels[SAMPLE_MOST_TASKS][2]; /* each task's labels that are 0, and its others */
};

/* Counts one row. A label of NaN is absent. `labels` is NULL for a row that cannot be read. */
void sample_count(struct label_census *c, const float *labels, size_t n_tasks);
void sample_merge(struct label_census *to, const struct label_census *more);

/* Decides whether a test row is in the sample. Returns the number of rows that it then represents, or else 0. `key`
 * must be different for each row. */
uint64_t sample_draw(const struct label_census *c, uint64_t key, const float *labels, size_t n_tasks);

#endif
