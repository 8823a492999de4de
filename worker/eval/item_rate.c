/* Computes the items' rates (item_rate.h) in one sweep through the rows in the order of time, for each task. */
#include "worker/eval/item_rate.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/cpu_account.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/smaller.h"
#include "common/math/fmath.h"
#include "data/prepared/rows/layout.h"
#include "model/metrics/metric_parts.h"
#include "worker/eval/evaluation_bytes.h"
#include "worker/eval/evaluator.h"
#include "worker/eval/shown_rows.h"

enum {
    SMOOTHING_ROWS = 10,
    LEAST_DELAY_SECONDS = 300,
    CHOOSING_ROWS = 65536, /* about so many rows are used to choose the half-life */
    LEAST_JUDGED_LISTS = 30
};

/* The half-lives that are tried for the decay of the items' label rates. They range from minutes, for news, to a
 * month, for items that last. */
static const struct half_life {
    double seconds;
    const char *text;
} half_lives[] = {{900, "15 min"}, {3600, "1 h"}, {21600, "6 h"}, {172800, "2 d"}, {2592000, "30 d"}};

/* The decay factors of all half-lives fill one SIMD vector. */
enum { N_HALF_LIVES = sizeof half_lives / sizeof *half_lives, PADDED = 8 };

enum { POSITIVES, ROWS, N_SUMS };

struct item_sums {
    double time; /* the time up to which the sums have faded */
    double of[N_HALF_LIVES][N_SUMS];
};

struct baseline {
    const struct settings *settings;
    const char *what;
    struct shown_rows shown;
    double delay;
    struct item_sums *items; /* [shown.items.n] */
    float *rates;            /* [N_HALF_LIVES, shown.n_measured] */
    size_t *chosen;          /* [n_scores] the best half-life for each score, as an index into half_lives */
};

/* ---- rates ---- */

/* Returns the seconds until a label is known. The baseline must not know it sooner than the model's own inputs do. */
static double label_delay(const struct data_cfg *data)
{
    double delay = LEAST_DELAY_SECONDS;
    for (size_t i = 0; i < data->n_counters; i++)
        if (data->counters[i].kind == COUNTER_MEAN && data->counters[i].delay > delay) delay = data->counters[i].delay;
    for (size_t i = 0; i < data->n_joins; i++)
        if (data->joins[i].events.given && data->joins[i].events.wait > delay) delay = data->joins[i].events.wait;
    return delay;
}

/* The share of an item's sums that is left at this time, for each half-life. */
static void left_at(const struct item_sums *item, double time, double left[PADDED])
{
    for (size_t h = 0; h < PADDED; h++)
        left[h] = h < N_HALF_LIVES && item->of[h][ROWS] > 0 ? (item->time - time) * (M_LN2 / half_lives[h].seconds)
                                                            : -(double)INFINITY;
    fmath_exps(PADDED, left);
}

/* Adds a row's label, once it has become known, to the decaying sums from which its item's label rate is computed.
 * It also adds the label to `all`, the sums over all items, which do not decay. */
static void add_known(struct baseline *b, const struct shown_row *row, size_t score, double all[N_SUMS])
{
    const size_t at = row->place * b->settings->n_scores + score;
    const double label = (double)b->shown.labels[at], weight = (double)b->shown.weights[at];
    if (row->item == SET_NONE || isnan(label)) return;
    struct item_sums *item = &b->items[row->item];
    const double amounts[N_SUMS] = {[POSITIVES] = weight * label, [ROWS] = weight};
    double left[PADDED];
    left_at(item, row->time, left);
    item->time = row->time;
    for (size_t k = 0; k < N_SUMS; k++) {
        for (size_t h = 0; h < N_HALF_LIVES; h++) item->of[h][k] = left[h] * item->of[h][k] + amounts[k];
        all[k] += amounts[k];
    }
}

static float *rates_of(const struct baseline *b, size_t half_life)
{
    return b->rates + half_life * b->shown.n_measured;
}

/* Computes, for each test row, its item's recent rate of one score's label. A row without an item gets the mean of
 * all labels known by its time. */
static void compute_rates(struct baseline *b, size_t score)
{
    const struct shown_row *rows = b->shown.rows, *unknown = rows;
    double all[N_SUMS] = {0}, left[PADDED];
    memset(b->items, 0, b->shown.items.n * sizeof *b->items);
    for (const struct shown_row *row = rows; row < rows + b->shown.n; row++) {
        if (row->place >= b->shown.n_measured) continue;
        for (; unknown->time < row->time - b->delay; unknown++) add_known(b, unknown, score, all);
        assert(unknown <= row); /* a row's own label must not be in the rate that scores it */
        const double mean = all[ROWS] > 0 ? all[POSITIVES] / all[ROWS] : 0;
        const struct item_sums *item = row->item == SET_NONE ? NULL : &b->items[row->item];
        if (item) left_at(item, row->time, left);
        for (size_t h = 0; h < N_HALF_LIVES; h++)
            rates_of(b, h)[row->place] = (float)(item ? (left[h] * item->of[h][POSITIVES] + SMOOTHING_ROWS * mean) /
                                                            (left[h] * item->of[h][ROWS] + SMOOTHING_ROWS)
                                                      : mean);
    }
}

/* ---- metrics ---- */

/* Feeds a ranking metric the test rows, with each item's recent label rate at one half-life as the row's score. It
 * samples whole groups (data.group), so that about `most` rows count. */
static enum status add_rates(const struct baseline *b, size_t score, size_t half_life, size_t most, struct metric *m,
                             struct error *err)
{
    const struct shown_rows *r = &b->shown;
    float labels[SCORE_BLOCK], weights[SCORE_BLOCK];
    for (size_t first = 0; first < r->n_measured; first += SCORE_BLOCK) {
        size_t n = smaller(r->n_measured - first, SCORE_BLOCK);
        for (size_t i = 0; i < n; i++) {
            size_t at = (first + i) * b->settings->n_scores + score;
            bool is_kept = hash_mix(r->groups[first + i]) % r->n_measured < most;
            labels[i] = is_kept ? r->labels[at] : NAN;
            weights[i] = r->weights[at];
        }
        const float *rates = rates_of(b, half_life) + first;
        /* The label rates also fill in for the logits, which ranking metrics do not need. */
        TRY(metric_add(m, first, n, rates, rates, labels, weights, r->groups + first, err));
    }
    return ST_OK;
}

static enum status measure_rates(const struct baseline *b, size_t score, size_t half_life, size_t most,
                                 struct metric_result *out, struct error *err)
{
    struct metric *m;
    TRY(evaluator_metric(b->settings, 1, &m, err));
    if (most != SIZE_MAX)
        metric_set_top_k(m, (struct sizes_cfg){0}); /* only the AUC decides, so no top-K metric is needed */
    enum status st = add_rates(b, score, half_life, most, m, err);
    if (st == ST_OK) st = metric_finalize(m, NULL, out, err);
    metric_destroy(m);
    return st;
}

static enum status measure_task(struct baseline *b, size_t score, struct metric_result *model, struct error *err)
{
    struct metric_result found;
    double best = 0;
    compute_rates(b, score);
    for (size_t i = 0; i < N_HALF_LIVES; i++) {
        TRY(measure_rates(b, score, i, CHOOSING_ROWS, &found, err));
        if (found.lists.n && found.lists.auc < best) continue;
        best = found.lists.auc;
        b->chosen[score] = i;
    }
    TRY(measure_rates(b, score, b->chosen[score], SIZE_MAX, &found, err));
    model->item_rate.lists = found.lists;
    for (size_t i = 0; i < found.n_top; i++) {
        model->item_rate.ndcg[i] = found.top[i].ndcg;
        model->item_rate.ndcg_error[i] = found.top[i].ndcg_error;
    }
    model->item_rate.mrr_error = metric_get_error(&found, (struct metric_at){metric_find("mrr"), 0});
    log_line(LOG_DETAIL, "baseline",
             "item_rate sorts each list by the recent rate of %s for each %s "
             "(half-life %s, labels known %.0f s after %s)",
             b->settings->scores[score].name, b->shown.item.column, half_lives[b->chosen[score]].text, b->delay,
             b->shown.time.text);
    return ST_OK;
}

/* ---- the warning ---- */

/* Whether the model is two standard errors behind the baseline of the items' label rates. Taking the two means as
 * independent overstates that error, since both tend to fail on the same lists. */
static bool loses(const struct metric_result *m)
{
    const struct metric_lists *own = &m->lists, *rate = &m->item_rate.lists;
    if (rate->n < LEAST_JUDGED_LISTS) return false;
    double variance = own->auc_error * own->auc_error + rate->auc_error * rate->auc_error;
    return rate->auc - own->auc > 2 * __builtin_sqrt(variance);
}

static const struct counter_cfg *rate_counter(const struct data_cfg *data, const char *item)
{
    for (size_t i = 0; i < data->n_counters; i++) {
        const struct counter_cfg *c = &data->counters[i];
        if (c->kind == COUNTER_MEAN && c->of.n == 1 && !strcmp(c->of.v[0], item)) return c;
    }
    return NULL;
}

static void advise(const struct baseline *b, size_t score, struct buffer *out)
{
    const struct data_cfg *data = &b->settings->data;
    const struct task_cfg *task = &b->settings->tasks[b->settings->scores[score].task];
    const struct counter_cfg *counter = rate_counter(data, b->shown.item.column);
    const char *half_life = half_lives[b->chosen[score]].text;
    if (counter)
        buffer_printf(out,
                      "check that the counter %s is a feature and has a half_life near %s, "
                      "or raise tasks.%s.list_weight",
                      counter->name, half_life, task->name);
    else
        buffer_printf(out,
                      "add {name: item_rate, of: %s, mean: \"%s\", half_life: %s, delay: %.0f} "
                      "to data.counters and use it as a dense feature",
                      b->shown.item.column, task->label.text, half_life, b->delay);
    if (!counter && !data->time.text) buffer_printf(out, "; set data.time: %s", b->shown.time.text);
    bool has_own_files = !layout_shares_filters(&data->train, &data->eval);
    if (has_own_files && data->eval_counters == EVAL_COUNTERS_SEPARATE)
        buffer_printf(out, "; set data.eval_counters: auto");
}

/* Warns of the first task that loses to the baseline. The advice is much the same for every task. */
static void warn_of_first_loser(const struct baseline *b, const struct metric_result *results)
{
    size_t k = 0;
    while (k < b->settings->n_scores && !loses(&results[k])) k++;
    if (k == b->settings->n_scores) return;
    struct buffer advice = {0};
    advise(b, k, &advice);
    log_line(LOG_WARN, "baseline",
             "%s: task %s orders the lists worse than the item's recent rate does "
             "(list_auc %.3f against %.3f); %s",
             b->what, b->settings->scores[k].name, results[k].lists.auc, results[k].item_rate.lists.auc,
             advice.failed ? "see docs/reference/metrics.md" : advice.text);
    buffer_close(&advice);
}

static enum status make_room(struct baseline *b, struct error *err)
{
    struct arena *arena = &b->shown.arena;
    ARENA_ARRAY(arena, b->items, b->shown.items.n + 1);
    ARENA_ARRAY(arena, b->rates, N_HALF_LIVES * b->shown.n_measured);
    ARENA_ARRAY(arena, b->chosen, b->settings->n_scores);
    return arena_status(arena, "the items' rates", err);
}

uint64_t item_rate_bytes(const struct settings *s, uint64_t rows, uint64_t measured)
{
    const size_t shown = sizeof(struct shown_row) + sizeof(uint64_t) + 2 * s->n_scores * sizeof(float);
    const size_t scored = 3 * sizeof(float) + sizeof(uint64_t) + METRIC_SORTED_ROW_BYTES;
    return rows * shown + measured * (N_HALF_LIVES * sizeof(float) + scored);
}

static enum status compare(const struct session *s, struct baseline *b, struct metric_result *results,
                           struct error *err)
{
    TRY(shown_rows_open(s, &b->shown, err));
    if (!b->shown.item.column) return ST_OK;
    if (dataset_rows(s->eval) > SHOWN_MOST_MEASURED) {
        log_line(LOG_INFO, "baseline", "item_rate is not measured, because %s has more than %d rows", b->what,
                 SHOWN_MOST_MEASURED);
        return ST_OK;
    }
    TRY(shown_rows_read(s, &b->shown, err));
    TRY(make_room(b, err));
    for (size_t k = 0; k < b->settings->n_scores; k++)
        if (results[k].lists.n) TRY(measure_task(b, k, &results[k], err));
    warn_of_first_loser(b, results);
    return ST_OK;
}

/* Whether one of the user's named scores is called item_rate. The baseline is then not measured, because its metrics
 * would get the same names as that score's. */
static bool is_name_taken(const struct settings *s)
{
    for (size_t i = 0; i < s->ranking.scores.n; i++)
        if (!strcmp(s->ranking.scores.key[i], "item_rate")) return true;
    return false;
}

void item_rate_compare(const struct session *s, const char *what, struct metric_result *results)
{
    const struct settings *settings = s->spec.settings;
    if (session_follows(s) || is_name_taken(settings)) return;
    struct baseline b = {.settings = settings, .what = what, .delay = label_delay(&settings->data)};
    struct error err;
    const enum cpu_growth before = cpu_account_mark(CPU_CAPPED);
    if (compare(s, &b, results, &err) != ST_OK)
        log_line(LOG_WARN, "baseline", "item_rate is not measured: %s", err.text);
    shown_rows_close(&b.shown);
    cpu_account_mark(before);
}
