/* What the files that plan a comparison share. compare_plan.c finds the cells, compare_batch.c gives each its batch,
 * and compare_starts.c lists the starts of --from. */
#ifndef MTPS_CLI_COMPARE_COMPARE_PLANNER_H
#define MTPS_CLI_COMPARE_COMPARE_PLANNER_H

#include "cli/compare/compare.h"
#include "cli/compare/compare_vary.h"
#include "common/config/shape.h"
#include "common/store/sha256.h"
#include "worker/session/session.h"

/* The state of planning a comparison. It keeps the current cell's data open, since the next cell often has the same
 * data. */
struct planner {
    struct compare *c;
    struct vary *vary;       /* [c->n_keys] each varied key, with the values to compare */
    struct key_changes sets; /* the assignments that every cell gets */
    struct compare_start *starts;
    size_t n_starts;
    bool varies_start; /* the first varied key is how a cell starts from the old model (--from) */
    bool adds_holdout; /* data.holdout was added, as --from had no other test rows */
    struct settings *owner;
    struct session *session;
    char signature[SHA256_HEX];
    size_t target; /* the dense parameter count that cells are compared with, and that --equal-params matches */
    bool told_of_levels;
    struct error *err;
};

/* The batch settings and the steps that `mtps train` decides for a cell. */
struct length {
    struct run_shape shape;
    uint64_t steps, epoch_steps;
    size_t params, n_loaded; /* dense parameters; tables and tensors that the hot start loads */
    double learnt_share;     /* share of training rows that the hot start's model has learnt; set only if `params` is */
};

enum status planner_add_set(struct planner *p, struct compare_cell *cell, const char *text) MUST_USE;
enum status planner_load_cell(struct planner *p, const struct compare_cell *cell, struct settings **out) MUST_USE;
/* Opens the data of the cell in the planner. */
enum status planner_open_data(struct planner *p, const struct compare_cell *cell) MUST_USE;
/* Makes all decisions that a cell of `compare --from` would make before its first step, and fails as its training
 * would. */
enum status planner_decide_start(struct planner *p, const struct compare_cell *cell, struct length *out) MUST_USE;
bool planner_may_skip_rows(const struct settings *s);
/* Decides the batch settings and the number of steps of a cell whose training data differ from the data that the
 * planner has open. With `whole`, the rows of data.holdout count as training rows too. If the checkpoint of a hot
 * start does not fit, *out stays unchanged, and the cell's runs will report that. */
enum status planner_decide_length(struct planner *p, const struct compare_cell *cell, bool whole,
                                  struct length *out) MUST_USE;
/* If `auto` raises or lowers the batch size, makes that size a setting of the cell, so that the cell's name and
 * steps show it. */
enum status planner_settle_batch(struct planner *p, struct compare_cell *cell, const struct settings *s) MUST_USE;

#endif
