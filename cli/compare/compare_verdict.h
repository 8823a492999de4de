/* What a comparison has found: one metric for each task, and the differences in it that the
 * seeds cannot explain.
 *
 * Each cell is tested against the task's best one, by a t test paired by seed. The best is known
 * only afterwards, so any pair of cells could have been tested. The level is therefore divided
 * among all pairs and tasks (Bonferroni): if no cell differs from another, at most one
 * comparison in twenty marks any of them. */
#ifndef MTPS_CLI_COMPARE_VERDICT_H
#define MTPS_CLI_COMPARE_VERDICT_H

#include "cli/compare/compare_summary.h"

struct task_verdict {
    const char *task, *metric;
    struct cell_metric *cells; /* [n_cells] the task's metric in each cell of the comparison */
    bool *worse;               /* [n_cells] the cell is significantly worse than the best */
    size_t best;               /* the first cell with the best mean */
    size_t n_rivals;           /* the cells that were tested against the best one */
    size_t n_worse;            /* the tested cells that are significantly worse than the best */
};

/* The verdicts of all tasks on one set of rows. The comparison owns all its memory. */
struct compare_verdict {
    struct task_verdict *tasks;
    size_t n_tasks;
    size_t *model;    /* [n_cells] the first cell with identical metrics, and so the same model; may be itself */
    bool rows_differ; /* the cells were measured on different numbers of rows */
    /* A run of the cell whose means are nearest to the best ones, over all tasks. NULL if no run has finished, or
     * if the comparison has not ended. */
    const struct compare_run *winner;
};

/* Finds each task's best cell, and those significantly worse, from the finished runs' metrics on the rows `on`. */
enum status compare_judge(const struct compare *c, enum compare_on on, struct compare_verdict *out,
                          struct error *err) MUST_USE;

/* Puts the comparison's verdict into sentences for the user. It is about the rows that decide which cell is best
 * (c->on[0]). The text is empty if there is nothing to compare, and NULL if memory is short. */
const char *compare_verdict_text(const struct compare *c, const struct compare_verdict *v);

#endif
