#include "cli/init/impressions/list_weights.h"

#include <assert.h>
#include <math.h>

#include "cli/init/impressions/roles.h"
#include "cli/init/write/guess_text.h"
#include "common/base/mem.h"
#include "data/feature/label_rules.h"

static const double MOST_HELD_OUT = 0.1;

/* Returns the share of the log's rows to hold out for a good calibration of the task: 4,000 labelled rows, and 400
 * of the rarer class. Half of that share is still acceptable. */
static double wanted_share(const struct guess *g, const struct guess_task *t)
{
    enum { ROWS = 4000, ROWS_OF_A_CLASS = 400 };
    double labelled = (double)t->labelled, rarer = fmin(t->sum, labelled - t->sum);
    if (rarer <= 0) return (double)INFINITY;
    return fmax(ROWS / labelled, ROWS_OF_A_CLASS / rarer) * (double)g->rows_seen / g->rows;
}

static double most_weight(const struct guess *g, const struct guess_task *t)
{
    const struct guess_impressions *m = g->impressions;
    if (!m || !m->has_lists || !m->contiguous || t->loss != LOSS_BCE) return 0;
    return wanted_share(g, t) / 2 <= MOST_HELD_OUT ? LIST_WEIGHT_STRONG : LIST_WEIGHT_WEAK;
}

double list_weights_by_rule(const struct guess *g)
{
    double weight = 0;
    for (size_t k = 0; k < g->n_tasks; k++) weight = fmax(weight, most_weight(g, &g->tasks[k]));
    return weight;
}

double list_weights_of_task(const struct guess *g, const struct guess_task *t)
{
    return fmin(g->plan.list_weight, most_weight(g, t));
}

static bool is_rating(const struct guess_task *t)
{
    if (!t->labelled) return false;
    const double n = (double)t->labelled, mean = t->sum / n;
    const struct label_facts facts = {
        .measured = {mean, sqrt(fmax(t->squares / n - mean * mean, 0))}, .low = t->low, .high = t->high};
    return label_rules_is_rating(t->loss, &facts);
}

double list_weights_factor_of_amount(const struct guess *g, const struct guess_task *t)
{
    /* A rating's loss weight is divided by this. Training does not scale its label down, so its gradients are large
     * already, and a higher weight would harm a rare click task. */
    enum { RATING_DIVISOR = 17 };
    const double gain = 1 + g->plan.list_weight;
    if (t->loss == LOSS_BCE) return 1;
    if (!is_rating(t)) return gain;
    /* The weight is lowered further if few rows have a rating: the loss is a mean over the labelled rows, so each of
     * them gets a larger gradient. */
    const double labelled = (double)t->labelled / (double)g->rows_seen;
    return fmax(1, round(gain / RATING_DIVISOR * sqrt(labelled)));
}

static bool needs_calibration(const struct guess *g, const struct guess_task *t)
{
    return list_weights_of_task(g, t) > LIST_WEIGHT_WEAK;
}

double list_weights_calibration_share(const struct guess *g)
{
    double share = 0;
    for (const struct guess_task *t = g->tasks; t < g->tasks + g->n_tasks; t++)
        if (needs_calibration(g, t)) share = fmax(share, wanted_share(g, t));
    return fmin(MOST_HELD_OUT, ceil(100 * share) / 100);
}

void list_weights_write_calibration(const struct guess *g, struct buffer *b)
{
    if (!g->plan.calibrated) return;
    struct list_cfg names = {.v = arena_take(g->arena, g->n_tasks, sizeof *names.v)};
    if (!names.v) return;
    for (const struct guess_task *t = g->tasks; t < g->tasks + g->n_tasks; t++)
        if (needs_calibration(g, t)) names.v[names.n++] = t->name;
    assert(names.n > 0);
    buffer_puts(b, "\n");
    text_comment(b, 0,
                 "A large list_weight makes the probabilities too extreme. This corrects them, and keeps the order.");
    if (names.n == g->n_tasks)
        buffer_puts(b, "calibration: {}\n");
    else
        text_list(b, "calibration: {tasks: ", &names, 4, "}\n");
}
