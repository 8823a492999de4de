#include "cli/config/rare_task.h"

#include "common/base/mem.h"
#include "common/config/config.h"
#include "common/kinds/loss.h"
#include "data/feature/expr/expr.h"
#include "data/raw/raw.h"
#include "data/raw/row_sample.h"

static const double RARE_SHARE = 0.06;
enum { MOST_ROWS = 50000 };

/* A sampled row has the columns of `label`, and then those of `present`. */
struct tally {
    struct expr *label, *present; /* `present` may be NULL */
    struct expr_scratch *scratch;
    struct text *cells; /* [n_cells] */
    size_t n_cells;
    double labels, positives;
    struct arena arena;
};

static enum status count_row(void *tally, const struct raw_row *row, UNUSED struct error *err)
{
    struct tally *t = tally;
    struct error bad_row;
    struct value v;
    double label = 0;
    for (size_t i = 0; i < t->n_cells; i++) t->cells[i] = raw_field_first(&row->fields[i]);
    const struct text *of_present = t->cells + expr_n_columns(t->label);
    if (t->present && (expr_eval(t->present, of_present, t->scratch, &v, &bad_row) != ST_OK || !value_is_true(&v)))
        return ST_OK;
    if (expr_eval(t->label, t->cells, t->scratch, &v, &bad_row) != ST_OK || v.kind == VALUE_MISSING) return ST_OK;
    if (!value_number(&v, &label)) label = value_is_true(&v);
    t->labels++;
    t->positives += label > 0 ? label : 0;
    return ST_OK;
}

static enum status count_labels(const struct settings *s, const struct task_cfg *task,
                                const struct raw_columns *columns, struct tally *t, struct error *err)
{
    const char *const *known = source_is_sparse(s->data.train.format) ? NULL : columns->names;
    const size_t n_known = known ? columns->n : 0;
    const char **names = NULL;
    TRY(expr_parse(&task->label, known, n_known, &t->label, err));
    if (task->present.text) TRY(expr_parse(&task->present, known, n_known, &t->present, err));
    TRY(expr_scratch_create(&t->scratch, err));
    const size_t n_label = expr_n_columns(t->label);
    t->n_cells = n_label + (t->present ? expr_n_columns(t->present) : 0);
    ARENA_ARRAY(&t->arena, names, t->n_cells + 1);
    ARENA_ARRAY(&t->arena, t->cells, t->n_cells + 1);
    TRY(arena_status(&t->arena, "sampled labels", err));
    for (size_t i = 0; i < t->n_cells; i++) {
        names[i] = i < n_label ? expr_column(t->label, i) : expr_column(t->present, i - n_label);
        if (counter_named(&s->data, names[i])) return ST_OK;
    }
    struct row_sample sample = {MOST_ROWS, names, t->n_cells, count_row, t, .filters = true, .skips_bad_files = true};
    return row_sample_read(&s->data, &sample, err);
}

bool rare_task_is(const struct settings *s, const struct task_cfg *task)
{
    struct raw_columns columns = {0};
    struct tally t = {0};
    struct error ignored;
    if (!loss_is_binary(task->loss) || raw_columns_read(&s->data, &s->data.train, &columns, &ignored) != ST_OK)
        return false;
    const bool is_counted = count_labels(s, task, &columns, &t, &ignored) == ST_OK;
    expr_scratch_destroy(t.scratch);
    expr_destroy(t.present);
    expr_destroy(t.label);
    arena_close(&t.arena);
    raw_columns_close(&columns);
    return is_counted && t.positives < RARE_SHARE * t.labels;
}
