#include "cli/config/computed_label.h"

#include <math.h>
#include <string.h>

static enum status add_input(struct guess *g, const struct raw_columns *columns, const char *name, struct error *err)
{
    if (guess_find(g, name)) return ST_OK;
    for (size_t i = 0; i < columns->n; i++)
        if (!strcmp(columns->names[i], name) && columns->owner[i] != COLUMN_OF_COUNTER)
            return guess_add_column(g, name, columns->owner[i], err);
    return error_set(err, ST_USAGE, "the values of '%s' cannot be sampled", name);
}

/* Adds the columns that an expression reads to those that `g` will sample. A label that can only be 0 or 1 adds
 * none, because it needs no sample. */
static enum status add_inputs(struct guess *g, const struct raw_columns *columns, const struct text_cfg *text,
                              bool is_label, struct error *err)
{
    struct expr *e;
    TRY(expr_parse(text, columns->names, columns->n, &e, err));
    const size_t n = is_label && expr_gives_truth(e) ? 0 : expr_n_columns(e);
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) st = add_input(g, columns, expr_column(e, i), err);
    expr_destroy(e);
    return st;
}

/* Collects statistics of the label expression's values in g->columns[0], whose own values the expression replaces.
 * Rows without a label are skipped. `g` stays without columns if the label can only be 0 or 1, and so needs no
 * sample. */
static enum status read_labels(struct guess *g, const struct raw_columns *columns, const struct task_cfg *t,
                               struct row_sample *sample, struct error *err)
{
    struct text_cfg *where = &g->data.train.where;
    TRY(guess_reserve_columns(g, columns->n + 1, err));
    TRY(add_inputs(g, columns, &t->label, true, err));
    if (!g->n_columns) return ST_OK;
    if (t->present.text) {
        TRY(add_inputs(g, columns, &t->present, false, err));
        const char *both = where->text ? guess_print(g, "(%s) and (%s)", where->text, t->present.text) : NULL;
        *where = t->present;
        if (both) where->text = both;
    }
    g->columns[0].formula = t->label.text;
    g->columns[0].said = SAID_NOTHING;
    return guess_profile_sample(g, sample, err);
}

/* Whether the labels outside 0 to 1 are too many to be mistakes. They must exceed a tenth of the labels that are not 0,
 * and twice data.bad_rows.max. That limit is doubled because a sample only estimates the share of bad rows. */
static bool is_amount(const struct guess *g, const struct row_sample *sample)
{
    const struct value_tally *tally = &g->columns[0].profile->tally;
    double outside = 0, not_zero = 0;
    for (const struct tally_value *v = tally->v; v < tally->v + tally->n; v++) {
        const float label = (float)v->number; /* rounds to float as training does, so 1.00000001 counts as 1 */
        if (label < 0 || label > 1) outside += (double)v->n;
        if (label < 0 || label > 0) not_zero += (double)v->n;
    }
    const double share = g->data.bad_rows_max / (g->data.bad_rows_is_share ? 1 : fmax(sample->all_rows, 1));
    return outside > 2 * share * fmin(sample->all_rows, (double)sample->most_rows) && 10 * outside > not_zero;
}

enum status computed_label_sample(struct guess *g, const struct raw_columns *columns, const struct task_cfg *t,
                                  struct row_sample sample, const struct guess_column **out, struct error *err)
{
    struct error why = {0};
    *out = NULL;
    const enum status st = read_labels(g, columns, t, &sample, &why);
    if (st == ST_NOMEM) return guess_no_memory(err);
    if (st != ST_OK || !g->n_columns || !is_amount(g, &sample)) return ST_OK;
    g->columns[0].name = t->label.text;
    *out = &g->columns[0];
    return ST_OK;
}
