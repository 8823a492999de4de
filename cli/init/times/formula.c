/* Reads rows with the values of formulas, as training will compute them. */
#include <assert.h>
#include <string.h>

#include "cli/init/times/times.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

enum { MOST_INPUTS = 6 }; /* from the year to the second */

struct formula {
    struct expr *expr;
    size_t column, inputs[MOST_INPUTS]; /* indexes in the reader's names */
    struct buffer text;
    struct text value; /* in `text` */
};

struct formula_reader {
    struct arena arena;
    const struct guess_head *wanted;
    const char **names; /* the wanted columns, then the other inputs of formulas */
    struct formula *formulas;
    size_t n_names, n_formulas;
    struct raw_field *fields;
    struct expr_scratch *scratch;
};

const char *times_expression(struct guess *g, const struct guess_column *c)
{
    return c->formula ? c->formula : guess_quoted(g, c->name);
}

const char *times_text(struct guess *g, const struct guess_column *c)
{
    return c->has_parts ? c->formula
                        : guess_print(g, "concat(%s)", times_expression(g, c));
}

const char *times_setting(const struct guess_column *c)
{
    return c->formula ? c->formula : c->name;
}

static size_t add_name(struct formula_reader *r, const char *name)
{
    for (size_t i = 0; i < r->n_names; i++)
        if (!strcmp(r->names[i], name)) return i;
    r->names[r->n_names] = name;
    return r->n_names++;
}

static enum status open_formulas(struct formula_reader *r, const struct guess *g,
                                 struct error *err)
{
    const size_t n = r->wanted->n_columns;
    ARENA_ARRAY(&r->arena, r->names, n + g->n_columns);
    ARENA_ARRAY(&r->arena, r->formulas, n);
    ARENA_ARRAY(&r->arena, r->fields, n);
    TRY(arena_status(&r->arena, "columns", err));
    for (size_t i = 0; i < n; i++) r->names[r->n_names++] = r->wanted->columns[i];
    for (size_t i = 0; i < n; i++) {
        const struct guess_column *c = guess_find(g, r->names[i]);
        if (!c || !c->formula) continue;
        const struct text_cfg text = {c->formula, {"draft", 1, 1}, &g->data.values};
        struct formula *f = &r->formulas[r->n_formulas];
        TRY(expr_parse(&text, g->names, g->n_columns, &f->expr, err));
        r->n_formulas++;
        f->column = i;
        assert(expr_n_columns(f->expr) <= MOST_INPUTS);
        for (size_t k = 0; k < expr_n_columns(f->expr); k++)
            f->inputs[k] = add_name(r, expr_column(f->expr, k));
    }
    return expr_scratch_create(&r->scratch, err);
}

/* Cells that the formula refuses are passed on as a text, so that they are reported as bad. */
static void compute(struct formula *f, const struct raw_row *row,
                    struct expr_scratch *scratch)
{
    const size_t n = expr_n_columns(f->expr);
    struct text cells[MOST_INPUTS] = {{0}};
    struct error ignored;
    struct value v;
    for (size_t k = 0; k < n; k++)
        if (row->fields[f->inputs[k]].n) cells[k] = row->fields[f->inputs[k]].v[0];
    f->text.n = 0;
    if (expr_eval(f->expr, cells, scratch, &v, &ignored) != ST_OK) {
        for (size_t k = 0; k < n; k++)
            if (cells[k].s)
                buffer_printf(&f->text, "%s%.*s", k ? " | " : "", (int)cells[k].n,
                              cells[k].s);
    } else if (v.kind != VALUE_MISSING) {
        char digits[VALUES_ID];
        const struct text text = value_id_text(&v, digits);
        buffer_printf(&f->text, "%.*s", (int)text.n, text.s);
    }
    f->value = (struct text){f->text.text, f->text.n};
}

static enum status visit(void *arg, const struct raw_row *row, struct error *err)
{
    struct formula_reader *r = arg;
    if (!r->n_formulas) return r->wanted->visit(r->wanted->arg, row, err);
    memcpy(r->fields, row->fields, r->wanted->n_columns * sizeof *r->fields);
    for (struct formula *f = r->formulas; f < r->formulas + r->n_formulas; f++) {
        compute(f, row, r->scratch);
        if (f->text.failed) return guess_no_memory(err);
        r->fields[f->column] = (struct raw_field){.v = &f->value, .n = f->value.n > 0};
    }
    struct raw_row computed = *row;
    computed.fields = r->fields;
    return r->wanted->visit(r->wanted->arg, &computed, err);
}

enum status times_head(const struct guess *g, const struct data_cfg *data,
                       struct guess_head *h, struct error *err)
{
    struct formula_reader r = {.wanted = h};
    enum status st = open_formulas(&r, g, err);
    struct guess_head head = {.most_rows = h->most_rows,
                              .columns = r.names,
                              .n_columns = r.n_names,
                              .visit = visit,
                              .arg = &r};
    if (st == ST_OK) st = guess_head(data, &head, err);
    h->n_rows = head.n_rows;
    h->n_bad = head.n_bad;
    h->whole = head.whole;
    h->all_rows = head.all_rows;
    for (size_t i = 0; i < r.n_formulas; i++) {
        expr_destroy(r.formulas[i].expr);
        buffer_close(&r.formulas[i].text);
    }
    expr_scratch_destroy(r.scratch);
    arena_close(&r.arena);
    return st;
}
