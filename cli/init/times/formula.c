/* Reads rows with the values of the expressions that replace time columns (formulas, see times.h) or amounts, and of
 * other expressions, as training will compute them. */
#include <math.h>
#include <string.h>

#include "cli/init/times/times.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/digit_times.h"
#include "data/feature/values/values.h"

struct formula {
    struct expr *expr;
    size_t column, *inputs; /* indexes in the reader's names */
    struct text *cells;     /* the inputs in the current row */
    double *number;         /* gets the result as a number; NULL: the result replaces the cell of `column` */
    struct buffer text;
    struct text value; /* the computed value, which points into `text` */
};

struct formula_reader {
    struct arena arena;
    const struct values_cfg *values;
    const char **names; /* the wanted columns, then the other columns that expressions read */
    struct formula *formulas;
    size_t n_names, n_formulas;
    struct raw_field *fields;
    struct expr_scratch *scratch;
};

struct formula_pass {
    const struct guess *g;
    struct row_sample wanted;
    struct row_expressions *more;
    struct formula_reader readers[ROW_READERS]; /* one for each thread; all but the first open at their first row */
};

const char *times_expression(struct guess *g, const struct guess_column *c)
{
    return c->formula ? c->formula : guess_quoted(g, c->name);
}

const char *times_text(struct guess *g, const struct guess_column *c)
{
    return c->has_parts ? c->formula : guess_print(g, "concat(%s)", times_expression(g, c));
}

/* A column of large numbers gets a fraction added instead of 0. They may grow to eight digits, and a whole number of
 * that length would be read as a date. */
const char *times_plain_number(struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    return guess_print(g, "%s%s", times_expression(g, c),
                       p->high > 1e5 ? digit_times_fraction(p->whole < p->numbers) : " + 0");
}

bool times_is_plain_number(const char *expression)
{
    return raw_text_ends_with(expression, " + 0") || raw_text_ends_with(expression, digit_times_fraction(false)) ||
           raw_text_ends_with(expression, digit_times_fraction(true));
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

static enum status add_formula(struct formula_reader *r, const struct guess *g, const char *text, struct formula wanted,
                               struct error *err)
{
    const struct text_cfg cfg = {text, {"draft", 1, 1}, &g->data.values};
    TRY(expr_parse(&cfg, g->names, g->n_columns, &wanted.expr, err));
    struct formula *f = &r->formulas[r->n_formulas++];
    *f = wanted;
    ARENA_ARRAY(&r->arena, f->inputs, expr_n_columns(f->expr));
    ARENA_ARRAY(&r->arena, f->cells, expr_n_columns(f->expr));
    TRY(arena_status(&r->arena, "columns", err));
    for (size_t k = 0; k < expr_n_columns(f->expr); k++) f->inputs[k] = add_name(r, expr_column(f->expr, k));
    return ST_OK;
}

static enum status open_formulas(struct formula_pass *p, size_t reader, struct error *err)
{
    const struct guess *g = p->g;
    const struct row_sample *h = &p->wanted;
    struct formula_reader *r = &p->readers[reader];
    double *numbers = p->more->numbers;
    if (!numbers) p->more->of_reader[reader] = ARENA_ARRAY(&r->arena, numbers, p->more->n);
    r->values = &g->data.values;
    ARENA_ARRAY(&r->arena, r->names, h->n_columns + g->n_columns);
    ARENA_ARRAY(&r->arena, r->formulas, h->n_columns + p->more->n);
    ARENA_ARRAY(&r->arena, r->fields, h->n_columns + 1);
    TRY(arena_status(&r->arena, "columns", err));
    for (size_t i = 0; i < h->n_columns; i++) r->names[r->n_names++] = h->columns[i];
    for (size_t i = 0; i < h->n_columns; i++) {
        const struct guess_column *c = guess_find(g, r->names[i]);
        const char *formula = !c || p->more->keeps_cells ? NULL : c->formula ? c->formula : c->stripped;
        if (formula) TRY(add_formula(r, g, formula, (struct formula){.column = i}, err));
    }
    for (size_t i = 0; i < p->more->n; i++) {
        const struct formula f = {.number = &numbers[i]};
        *f.number = 1;
        if (p->more->texts[i]) TRY(add_formula(r, g, p->more->texts[i], f, err));
    }
    return expr_scratch_create(&r->scratch, err);
}

/* Returns the value as a number. It accepts what training accepts as a label: a number, or a word such as yes or
 * false. */
static double number_of(const struct values_cfg *cfg, struct value v)
{
    double x;
    const struct value cell = v;
    if (v.kind == VALUE_STRING && values_number(cfg, cell.s, &v) != VALUES_OK)
        return values_truth(cell.s) < 0 ? (double)NAN : values_truth(cell.s);
    return value_number(&v, &x) ? x : (double)NAN;
}

/* Evaluates the expression `f` for one row. If that fails, a numeric result becomes NaN, and a text result becomes
 * the input cells joined by " | ", so that the caller reports them as a bad value. */
static void compute(struct formula *f, const struct raw_row *row, const struct formula_reader *r)
{
    const size_t n = expr_n_columns(f->expr);
    struct text *cells = f->cells;
    struct error ignored;
    struct value v;
    for (size_t k = 0; k < n; k++)
        cells[k] = row->fields[f->inputs[k]].n ? row->fields[f->inputs[k]].v[0] : (struct text){0};
    f->text.n = 0;
    bool is_good = expr_eval(f->expr, cells, r->scratch, &v, &ignored) == ST_OK;
    if (f->number) {
        *f->number = is_good ? number_of(r->values, v) : (double)NAN;
    } else if (!is_good) {
        for (size_t k = 0; k < n; k++)
            if (cells[k].s) buffer_printf(&f->text, "%s%.*s", k ? " | " : "", (int)cells[k].n, cells[k].s);
    } else if (v.kind != VALUE_MISSING) {
        char digits[VALUES_ID];
        const struct text text = value_id_text(&v, digits);
        if (text.n) buffer_add(&f->text, text.s, strnlen(text.s, text.n));
    }
    f->value = (struct text){f->text.text, f->text.n};
}

/* Computes the expressions for one row, and passes it on with their values: into the block `b`, or if that is NULL,
 * to the caller's visitor. */
static enum status put(void *arg, const struct raw_row *row, struct row_block *b, struct error *err)
{
    struct formula_pass *p = arg;
    const struct row_sample *h = &p->wanted;
    const size_t reader = b ? b->reader : 0;
    struct formula_reader *r = &p->readers[reader];
    if (!r->values) TRY(open_formulas(p, reader, err));
    if (!r->scratch) return guess_no_memory(err);
    struct raw_row computed = *row;
    if (r->n_formulas) computed.fields = memcpy(r->fields, row->fields, h->n_columns * sizeof *r->fields);
    for (struct formula *f = r->formulas; f < r->formulas + r->n_formulas; f++) {
        compute(f, row, r);
        if (f->number) continue;
        if (f->text.failed) return guess_no_memory(err);
        r->fields[f->column] = (struct raw_field){.v = &f->value, .n = f->value.n > 0};
    }
    if (b) return h->consumers.put(h->arg, &computed, b, err);
    p->more->n_true += p->more->n && fabs(p->more->numbers[0]) > 0;
    return h->visit ? h->visit(h->arg, &computed, err) : ST_OK;
}

static enum status visit(void *arg, const struct raw_row *row, struct error *err)
{
    return put(arg, row, NULL, err);
}

static bool take(void *arg, size_t consumer, const struct row_block *b)
{
    const struct formula_pass *p = arg;
    return p->wanted.consumers.take(p->wanted.arg, consumer, b);
}

static void close_formulas(struct formula_reader *r)
{
    for (size_t i = 0; i < r->n_formulas; i++) {
        expr_destroy(r->formulas[i].expr);
        buffer_close(&r->formulas[i].text);
    }
    expr_scratch_destroy(r->scratch);
    arena_close(&r->arena);
}

enum status times_sample(const struct guess *g, const struct data_cfg *data, struct row_sample *h,
                         struct row_expressions *more, struct error *err)
{
    struct row_expressions none = {0};
    struct formula_pass p = {g, *h, .more = more ? more : &none};
    enum status st = open_formulas(&p, 0, err);
    h->columns = p.readers[0].names;
    h->n_columns = p.readers[0].n_names;
    h->visit = visit;
    if (h->consumers.put) h->consumers.put = put;
    h->consumers.take = take;
    h->arg = &p;
    if (st == ST_OK) st = row_sample_read(data, h, err);
    h->arg = NULL;
    for (size_t i = 0; i < ROW_READERS; i++) close_formulas(&p.readers[i]);
    return st;
}
