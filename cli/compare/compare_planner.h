/* What the files that plan a comparison share. compare_plan.c finds the cells, compare_batch.c gives each its batch,
 * and compare_starts.c lists the starts of --from. */
#ifndef MTPS_CLI_COMPARE_COMPARE_PLANNER_H
#define MTPS_CLI_COMPARE_COMPARE_PLANNER_H

#include "cli/compare/compare.h"
#include "cli/compare/compare_vary.h"
#include "common/config/shape.h"
#include "common/store/sha256.h"
#include "worker/session/session.h"

/* The state of planning. It keeps the current cell's data open, since the next cell often has the same. */
struct planner {
    struct compare *c;
    struct vary *vary;       /* [c->n_keys] */
    struct key_changes sets; /* of every cell */
    struct compare_start *starts;
    size_t n_starts;
    bool varies_start; /* their labels are the values of the first key */
    bool adds_holdout; /* because the starts have no other test rows */
    struct settings *owner;
    struct session *session;
    char signature[SHA256_HEX];
    size_t target; /* the first cell's parameters; with --equal-params, the first with widths */
    bool told_of_levels;
    struct error *err;
};

/* The batch settings and the steps that `mtps train` decides for a cell. */
struct length {
    struct run_shape shape;
    uint64_t steps, epoch_steps;
    size_t params, n_loaded; /* dense parameters; loaded tables and tensors. Only planner_decide_start() sets them. */
    double learnt_share;     /* of the training rows, those that the source has learnt; likewise */
};

enum status planner_add_set(struct planner *p, struct compare_cell *cell, const char *text) MUST_USE;
enum status planner_load_cell(struct planner *p, const struct compare_cell *cell, struct settings **out) MUST_USE;
/* Gives the planner the data of the cell. */
enum status planner_open_data(struct planner *p, const struct compare_cell *cell) MUST_USE;
/* Decides the whole training of a start up to its first step, and fails as that would. */
enum status planner_decide_start(struct planner *p, const struct compare_cell *cell, struct length *out) MUST_USE;
bool planner_may_skip_rows(const struct settings *s);
/* Decides the batch and the steps of a cell that trains on other rows than the shared session has. With `whole`,
 * data.holdout takes no rows away. A checkpoint that does not fit is left for its runs to report, and *out then
 * stays. */
enum status planner_decide_length(struct planner *p, const struct compare_cell *cell, bool whole,
                                  struct length *out) MUST_USE;
/* Makes a batch size that `auto` raises or lowers a setting of the cell, so that its name and its steps show it. */
enum status planner_settle_batch(struct planner *p, struct compare_cell *cell, const struct settings *s) MUST_USE;

#endif
