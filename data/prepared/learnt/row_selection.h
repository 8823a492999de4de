/* The state in which a verdict (verdict.h) selects the rows that a hot start skips. */
#ifndef MTPS_DATA_PREPARED_LEARNT_ROW_SELECTION_H
#define MTPS_DATA_PREPARED_LEARNT_ROW_SELECTION_H

#include "data/prepared/learnt/record.h"
#include "data/prepared/learnt/verdict.h"

enum row_set { OFFERED, TRAINING, LISTED, LISTED_OR_TRAINING, N_SETS };

/* Today's rows of one slot. */
struct group {
    size_t place;
    double first, last;                     /* as in struct learnt_slot */
    uint64_t *sums[N_SETS], n_rows[N_SETS]; /* by row_set; `sums` are the lists of slots.h */
    uint64_t n_offered;                     /* the rows, including the negative ones that training drops */
    const struct learnt_slot *slot;         /* the group's slot in the record of learnt rows, or NULL */
    double period;                          /* the group's period in the record of learnt rows, or NaN */
    struct group *file;                     /* of a chunk: the group of its file */
    bool is_fresh;                          /* the group's rows begin a new period */
    bool is_spared;                         /* the slot is not repeated for the few rows in which it differs */
    bool is_remnant;                        /* the slot has only lost rows, and the rest would be a biased sample */
    uint64_t corrected_tasks;               /* tasks whose few changed labels are no reason to repeat the slot */
    uint64_t n_corrected;                   /* changed labels of corrected_tasks */
    uint8_t skipped;                        /* the kind of rows that are learnt, or 0 */
};

struct row_selection {
    const struct tally *tally;
    const struct learnt_slots *record;
    size_t width, n_slots; /* slots_width(), and the number of recorded slots of time */
    uint8_t training;      /* the kind (tally.h) of the training rows */
    double fraction;       /* held out by data.valid.fraction */
    uint64_t tasks, frozen_tasks;
    size_t seam; /* the first place of the new period (find_seam()) */
    struct group *groups;
    size_t n_groups, n_timed; /* the groups of files follow the timed ones */
    struct group *chunks;
    size_t n_chunks;
    bool *is_replaced; /* for each slot of a file, whether it is replaced */
    struct learnt_verdict *out;
    struct arena arena;
};

static inline bool selection_is_of_tasks(size_t k, uint64_t tasks)
{
    return k && tasks & learnt_task_bit(k - 1);
}

/* Whether index k of the lists takes part in this verdict. */
static inline bool selection_counts(const struct row_selection *j, size_t k)
{
    return !k || selection_is_of_tasks(k, j->tasks);
}

static inline bool selection_has_other_rows(const struct row_selection *j, const struct group *g)
{
    return !g->slot || g->sums[OFFERED][0] != g->slot->sums[j->width];
}

static inline bool selection_is_shortened(const struct group *g)
{
    return g->slot && g->n_offered < g->slot->n_offered;
}

/* ---- what the sums prove (verdict.c) ---- */

bool selection_offers_the_same(const struct row_selection *j, const struct group *g);
/* The kind of the group's rows that sum k of its slot proves to be learnt, or 0. */
uint8_t selection_proven_by(const struct row_selection *j, const struct group *g, size_t k);

/* ---- late_rows.c ---- */

/* Sets `skipped` for the slots of time, or for chunks. Those of one period are neighbours. */
void selection_decide_periods(const struct row_selection *j, struct group *groups, size_t n);
/* Sets `skipped` for a file that has a recorded slot. `has_new_rows` is said of the whole run. */
void selection_decide_known_file(const struct row_selection *j, struct group *g, bool has_new_rows);

/* ---- chunks.c ---- */

/* Gives the chunks their slots and periods. Their files have been judged. */
enum status selection_align_chunks(struct row_selection *j, struct error *err) MUST_USE;

#endif
