#include "data/prepared/fit/funnel_gaps.h"

enum {
    /* Empty labels count as related to the funnel's earlier step, such as a click, if their share differs by this
     * factor between the rows with and without that step. The share of present labels is tested likewise. */
    FAR_APART = 3,
    /* The fewest labelled rows after the earlier step that prove that empty labels mean both 0 and unknown. */
    LEAST_ROWS = 20
};
static const double FEW = 0.1; /* a share of empty labels up to this counts as small */

static double empty_share(struct funnel_cells c)
{
    return (double)c.empty / (double)c.n;
}

/* Whether task t has a row_weight other than that of `before`, the previous task in its funnel. If so, t's empty
 * labels cannot be filled with 0, because t's weight is unknown in the rows that have no label for t. */
static bool has_own_weights(const struct task_cfg *t, const struct task_cfg *before)
{
    return t->row_weight.text && !(before->row_weight.text && !strcmp(t->row_weight.text, before->row_weight.text));
}

enum status funnel_gaps_decide(const struct settings *s, size_t task, const struct funnel_rows *rows, bool *fills,
                               struct error *err)
{
    *fills = false;
    if (rows->after.n == rows->after.empty || !rows->without.empty) return ST_OK;
    const struct task_cfg *t = &s->tasks[task], *before = &s->tasks[s->model.steps.v[funnel_step(s, task) - 1]];
    const double after = empty_share(rows->after), without = empty_share(rows->without);
    const bool mean_zero = after <= FEW && without > FEW / 2 && without > FAR_APART * after;
    const bool are_mixed = FAR_APART * (1 - without) < 1 - after && rows->after.n - rows->after.empty >= LEAST_ROWS;
    *fills = mean_zero && !has_own_weights(t, before);
    if (*fills || (!mean_zero && !are_mixed)) return ST_OK;
    error_set(err, ST_DATA,
              "model.funnel: the label of %s is empty in %.0f%% of the training rows without %s, "
              "and in %.0f%% of those with it, so the task would learn a wrong rate",
              t->name, 100 * without, before->name, 100 * after);
    return error_hint(err, ST_DATA,
                      "if only some periods have the label, name them in tasks.%s.present; "
                      "if every empty cell means 0, write label: \"coalesce(COLUMN, 0)\"",
                      t->name);
}
