/* What each task of a hot start learns from each training row: its label, the score that the source model has given
 * the row, or nothing. worker/learnt/learning_rule.h decides that, and this module applies it to the rows that training
 * reads. Every other reader sees the true labels. Any thread may use it once it is filled. */
#ifndef MTPS_DATA_PREPARED_READ_LABEL_USES_H
#define MTPS_DATA_PREPARED_READ_LABEL_USES_H

#include "common/store/ckpt/ckpt_attach.h"
#include "data/prepared/read/store.h"

struct dataset;

enum { MOST_RULED_TASKS = 63 }; /* any later task always learns its labels */

enum label_use { LEARNS_LABEL, LEARNS_NOTHING, LEARNS_SCORE };

struct task_uses {
    enum label_use of_learnt, of_new;
    /* Two bitmaps with a bit for each parsed row; NULL has none set. `learnt` has the rows that the source has learnt.
     * `unlabelled` has those among them whose labels are now absent, or were unusable. */
    const uint64_t *learnt, *unlabelled;
    bool lacks_new_labels; /* no new row has a label */
};

struct label_uses {
    struct task_uses of[MOST_RULED_TASKS];
    uint64_t changed, taught; /* a bit for each task that leaves out some label, and for each that learns scores */
    /* These three say how the statistics of the labels are corrected. A task of `misleading` keeps the source's,
     * because its new labels are unusable. One of `diluted` keeps at least the source's share of labelled rows, so that
     * rows which only other tasks learn do not raise the weight of its few labels. `scored_share` is the share of the
     * rows from which a task learns a score although they have no label. */
    uint64_t misleading, diluted;
    double scored_share[MOST_RULED_TASKS];
    uint64_t n_rows; /* the training rows before any is skipped */
    /* The source's scores: for each parsed row, a float for each task of `taught`, which is NaN if it has none. A
     * task with a duration has its share of that. The descriptor is owned, and is -1 until the file exists. */
    struct ckpt_attachment scores;
    struct arena arena; /* owns the bitmaps */
};

/* Creates uses by which every task learns its labels. */
enum status label_uses_create(struct label_uses **out, struct error *err) MUST_USE;
void label_uses_destroy(struct label_uses *u); /* accepts NULL */

static inline size_t label_uses_n_taught(const struct label_uses *u)
{
    return u ? (size_t)__builtin_popcountll(u->taught) : 0;
}

/* Whether the task has new labels that it must not learn. `u` may be NULL. */
static inline bool label_uses_mislead(const struct label_uses *u, size_t task)
{
    return u && task < MOST_RULED_TASKS && u->of[task].of_new != LEARNS_LABEL && !u->of[task].lacks_new_labels;
}

/* Replaces the labels in the records of a slice's rows, which have their true labels. */
enum status label_uses_apply(const struct record *r, const struct page_slice *rows, uint32_t *const *records,
                             struct error *err) MUST_USE;
/* Returns a bit for each task whose label in this parsed row, unless it is absent, is a score of the source. */
uint64_t label_uses_taught_in(const struct label_uses *u, uint64_t row);

/* One training row's true labels, its weights in training, and what each task learns from it. */
struct row_uses {
    const struct dataset *data;
    const struct fit *fit;
    float negative_weight;
    float *labels, *weights; /* [n_tasks] */
    enum label_use *uses;    /* [n_tasks] */
};
/* Close it also after a failure. The data set need not have a struct label_uses. */
enum status row_uses_open(const struct dataset *d, const struct fit *fit, struct row_uses *out,
                          struct error *err) MUST_USE;
void row_uses_close(struct row_uses *r);
/* Fills the arrays for row i of the slice. */
void row_uses_read(const struct row_uses *r, const struct page_slice *s, size_t i);

struct label_counts_by_use {
    uint64_t n_labels, n_scores;
    /* Once the scores exist: the learnt rows that have both a score and a label, and the sums of these in millionths.
     * Whole numbers add up alike on any layout. They are only for tasks with the loss bce. */
    uint64_t n_compared, score_sum, label_sum;
};
/* Collective. Counts, for each task, the selected rows from which it learns a label or a score. */
enum status label_uses_count(const struct dataset *d, const struct fit *fit, struct label_counts_by_use *out,
                             struct error *err) MUST_USE;

#endif
