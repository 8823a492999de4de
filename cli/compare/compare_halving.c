/* Ranks the cells after each round of successive halving. compare_train.c runs the rounds. */
#include "cli/compare/compare_halving.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "cli/compare/compare_summary.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/store/run_dir.h"
#include "worker/report/curves.h"

/* The step at which a round ends, rounded down to a whole epoch if there is one. Metrics dip in
 * the middle of a later epoch, most for models that memorise, which would distort the ranking. */
static uint64_t round_step(const struct compare_cell *cell, size_t round)
{
    assert(round < HALVING_ROUNDS);
    uint64_t divisor = 1;
    for (size_t i = round; i < HALVING_ROUNDS; i++) divisor *= HALVING_KEEP;
    uint64_t step = (cell->steps + divisor - 1) / divisor;
    bool whole = cell->epoch_steps && step >= cell->epoch_steps;
    return whole ? step - step % cell->epoch_steps : step;
}

/* ---- scores ---- */

static double metric_of(const json_t *metrics, const char *name)
{
    const json_t *value = json_object_get(metrics, name);
    if (!json_is_number(value)) return NAN;
    return compare_merit(name, json_number_value(value));
}

/* Returns the score by which halving ranks one validation of a run: the metric that early stopping watches, or else
 * AUC or XAUC, averaged over the watched tasks. `tasks` has the metrics as {TASK: {METRIC: x}}. */
static double tasks_score(const struct compare_cell *cell, json_t *tasks)
{
    const char *task;
    json_t *metrics;
    double sum = 0;
    size_t n = 0;
    json_object_foreach (tasks, task, metrics) {
        if (cell->watch_task && strcmp(cell->watch_task, task) != 0) continue;
        double x = metric_of(metrics, cell->watch_metric ? cell->watch_metric : "auc");
        if (isnan(x) && !cell->watch_metric) x = metric_of(metrics, "xauc");
        if (isnan(x)) continue;
        sum += x;
        n++;
    }
    return n ? sum / (double)n : NAN;
}

static json_int_t step_of(const json_t *line)
{
    return json_integer_value(json_object_get(line, "step"));
}

/* Returns a run's score up to `step`: that of its best validation with early stopping, and else of its last. */
static double run_score(const struct compare_cell *cell, const json_t *lines, uint64_t step)
{
    double score = NAN;
    size_t i;
    json_t *line;
    json_array_foreach (lines, i, line) {
        if (step_of(line) > (json_int_t)step) continue;
        double x = tasks_score(cell, json_object_get(line, "tasks"));
        score = cell->early_stop ? fmax(score, x) : x;
    }
    return score;
}

double halving_score(const struct compare *c, size_t cell, uint64_t step)
{
    double sum = 0;
    for (size_t k = 0; k < c->n_seeds; k++)
        sum += run_score(&c->cells[cell], c->runs[cell * c->n_seeds + k].valid_lines, step);
    return sum / (double)c->n_seeds;
}

/* ---- rounds ---- */

/* Returns the last step at which the run was validated. After a resume it may lie beyond the current round of
 * halving. */
static uint64_t trained_steps(const struct compare_run *r)
{
    size_t n = json_array_size(r->valid_lines);
    return n ? (uint64_t)step_of(json_array_get(r->valid_lines, n - 1)) : 0;
}

static bool has_reached(const struct compare_run *r, uint64_t step)
{
    return trained_steps(r) >= step;
}

static enum status read_valid(struct compare_run *r, struct error *err)
{
    json_decref(r->valid_lines);
    r->valid_lines = NULL;
    return curves_read_valid(r->dir, &r->valid_lines, err);
}

static enum status read_lines(struct compare *c, struct error *err)
{
    for (size_t i = 0; i < c->n_runs; i++) TRY(read_valid(&c->runs[i], err));
    return ST_OK;
}

enum status halving_paused(struct compare_run *r, struct error *err)
{
    r->state = RUN_PAUSED;
    return read_valid(r, err);
}

enum status halving_begin(struct compare *c, size_t round, struct error *err)
{
    TRY(read_lines(c, err));
    for (size_t i = 0; i < c->n_runs; i++) {
        struct compare_run *r = &c->runs[i];
        if (r->state != RUN_WAITING && r->state != RUN_PAUSED) continue;
        const char *result = compare_run_file(c, r, RUN_RESULT);
        if (result && file_exists(result)) continue; /* the run has finished training, and only awaits evaluation */
        r->until = round < HALVING_ROUNDS ? round_step(&c->cells[r->cell], round) : 0;
        r->state = r->until && has_reached(r, r->until) ? RUN_PAUSED : RUN_WAITING;
    }
    return ST_OK;
}

static bool is_ranked(const struct compare *c, size_t cell)
{
    for (size_t k = 0; k < c->n_seeds; k++) {
        enum run_state state = c->runs[cell * c->n_seeds + k].state;
        if (state != RUN_PAUSED && state != RUN_DONE) return false;
    }
    return true;
}

static size_t cells_kept(size_t n)
{
    return n < HALVING_KEEP ? 1 : (n + HALVING_KEEP / 2) / HALVING_KEEP;
}

/* Returns the cell's score in the round, or NaN if it has not finished the round or was dropped. */
static double round_score(const struct compare *c, size_t round, size_t cell)
{
    if (!is_ranked(c, cell)) return NAN;
    return halving_score(c, cell, round_step(&c->cells[cell], round));
}

static bool is_pending(const struct compare *c, size_t cell)
{
    for (size_t k = 0; k < c->n_seeds; k++) {
        enum run_state state = c->runs[cell * c->n_seeds + k].state;
        if (state == RUN_WAITING || state == RUN_ACTIVE) return true;
    }
    return false;
}

bool halving_is_beaten(const struct compare *c, size_t round, size_t cell)
{
    double own = round_score(c, round, cell);
    size_t n = 0, better = 0;
    for (size_t i = 0; i < c->n_cells; i++) {
        n += is_ranked(c, i) || is_pending(c, i);
        better += round_score(c, round, i) > own;
    }
    return better >= cells_kept(n);
}

/* Whether every run of the cell was validated at or before the last step of this round of halving. That fails if an
 * earlier comparison without --halving trained a run past that step before its first validation. */
static bool is_measured(const struct compare *c, size_t round, size_t cell)
{
    for (size_t k = 0; k < c->n_seeds; k++) {
        const json_t *first = json_array_get(c->runs[cell * c->n_seeds + k].valid_lines, 0);
        if (!first || (uint64_t)step_of(first) > round_step(&c->cells[cell], round)) return false;
    }
    return true;
}

static void drop(struct compare *c, size_t cell)
{
    for (size_t k = 0; k < c->n_seeds; k++) {
        struct compare_run *r = &c->runs[cell * c->n_seeds + k];
        if (r->state != RUN_PAUSED) continue; /* only paused runs are dropped; a finished one keeps its result */
        r->state = RUN_DROPPED;
        r->steps = trained_steps(r);
    }
}

/* Returns the number of cells whose score beats that of `cell`. In a tie, the lower index wins. */
static size_t rank_of(const double *score, size_t n, size_t cell)
{
    size_t rank = 0;
    for (size_t i = 0; i < n; i++) rank += score[i] > score[cell] || (score[i] == score[cell] && i < cell);
    return rank;
}

enum status halving_end(struct compare *c, size_t round, struct error *err)
{
    TRY(read_lines(c, err));
    for (size_t i = 0; i < c->n_runs; i++)
        if (c->runs[i].state == RUN_PAUSED && !has_reached(&c->runs[i], c->runs[i].until))
            c->runs[i].state = RUN_STOPPED;
    if (compare_count(c, RUN_STOPPED)) return ST_OK;
    double *score = mem_array(c->n_cells, sizeof *score);
    if (!score) return mem_error(err, "scores", c->n_cells * sizeof *score);
    size_t n = 0;
    for (size_t i = 0; i < c->n_cells; i++) {
        score[i] = round_score(c, round, i);
        n += !isnan(score[i]);
    }
    size_t keep = n ? cells_kept(n) : 0;
    for (size_t i = 0; i < c->n_cells; i++) {
        if (!is_ranked(c, i) || !is_measured(c, round, i)) continue;
        if (isnan(score[i]) || rank_of(score, c->n_cells, i) >= keep) drop(c, i);
    }
    if (n) log_line(LOG_INFO, "compare", "%zu of %zu variants continue to the next round", keep, n);
    mem_free(score);
    return ST_OK;
}

size_t halving_best(const struct compare *c)
{
    size_t best = 0;
    double most = -INFINITY;
    for (size_t i = 0; i < c->n_cells; i++) {
        double score = 0; /* the cell's score over all seeds; NaN if a run is not done */
        for (size_t k = 0; k < c->n_seeds; k++)
            score += tasks_score(&c->cells[i], c->runs[i * c->n_seeds + k].metrics[ON_VALID]);
        if (!(score > most)) continue;
        most = score;
        best = i;
    }
    return best;
}

double halving_trained(const struct compare *c)
{
    double trained = 0, all = 0;
    for (size_t i = 0; i < c->n_runs; i++) {
        const struct compare_run *r = &c->runs[i];
        double steps = (double)c->cells[r->cell].steps;
        all += steps;
        trained += r->state == RUN_DONE || r->state == RUN_DROPPED ? (double)r->steps : 0;
    }
    return all > 0 ? trained / all : 0;
}
