#include "serve/infer/recommend/item_filter.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/base/smaller.h"
#include "common/config/unquoted_date.h"

enum {
    COUNTER_STEPS = 300, /* metered work of finding a counter's state and computing its value */
    LOOKED_AT = 4096     /* items whose cells tell whether a column has lists */
};

/* A column or a counter that the expression reads. */
struct filter_input {
    const struct loaded_counter *counter; /* the counter that gives the input; NULL for a column */
    size_t *columns;    /* indices among the item's columns: the input itself, or those of the counter's `of` */
    struct text *cells; /* the current item's values of `columns` */
    size_t n_columns;
    struct buffer list; /* the text of a counter's list */
};

/* ---- what a filter may read ---- */

static size_t item_column_of(const struct mtps_model *m, size_t schema_column)
{
    return loaded_catalogue_find(&m->catalogue, m->schema->plan->columns[schema_column].name);
}

static bool is_of_item(const struct mtps_model *m, const struct loaded_counter *c)
{
    for (size_t k = 0; k < c->n_of; k++)
        if (item_column_of(m, c->of[k]) == SIZE_MAX) return false;
    return true;
}

static bool has_brackets(const struct item_index *items, size_t column)
{
    size_t n_lists = 0;
    for (size_t i = 0; i < smaller(items->n, LOOKED_AT); i++) {
        struct text t = items_value(items, i, column);
        if (!t.s) continue;
        if (t.n < 2 || t.s[0] != '[' || t.s[t.n - 1] != ']') return false;
        n_lists++;
    }
    return n_lists > 0;
}

static struct expr_list_form form_of_column(const struct item_index *items, size_t column)
{
    const struct schema *s = items->model->schema;
    for (size_t i = 0; i < s->n_features; i++) {
        const struct schema_feature *f = &s->features[i];
        const struct feature_plan *p = &s->plan->features[i];
        if (!f->multi || !f->cfg->split || p->from != FROM_COLUMN) continue;
        if (item_column_of(items->model, p->column) == column)
            return (struct expr_list_form){f->cfg->split, f->weighted ? f->cfg->weight_split : NULL};
    }
    return (struct expr_list_form){has_brackets(items, column) ? "," : NULL, NULL};
}

/* The names that a request's filter expression may use: first the catalogue's columns, and then the counters that
 * are grouped by the item alone. */
struct readable {
    const char **names;
    struct expr_list_form *forms;
    size_t n;
};

static enum status find_readable(struct item_filter *f, const char *text, struct readable *out, struct error *err)
{
    const struct mtps_model *m = f->items->model;
    const struct loaded_history *h = &m->history;
    ARENA_ARRAY(&f->arena, out->names, m->catalogue.n_columns + h->n_counters);
    ARENA_ARRAY(&f->arena, out->forms, m->catalogue.n_columns + h->n_counters);
    TRY(arena_status(&f->arena, "filter", err));
    for (out->n = 0; out->n < m->catalogue.n_columns; out->n++) {
        const char *name = out->names[out->n] = m->catalogue.names[out->n];
        bool may_be_read = strstr(text, name) || strchr(name, '`');
        if (may_be_read) out->forms[out->n] = form_of_column(f->items, out->n);
    }
    for (const struct loaded_counter *c = h->counters; c < h->counters + h->n_counters; c++) {
        if (!is_of_item(m, c)) continue;
        out->forms[out->n].split = c->cfg->kind == COUNTER_LIST ? "," : NULL;
        out->names[out->n++] = c->cfg->name;
    }
    return ST_OK;
}

static void join_names(const char *const *names, size_t n, char *out, size_t size)
{
    *out = '\0';
    for (size_t i = 0, at = 0; i < n; i++, at = strlen(out))
        snprintf(out + at, size - at, "%s%s", i ? ", " : "", names[i]);
}

enum status item_filter_hint_columns(const struct loaded_catalogue *c, struct error *err)
{
    char all[256];
    join_names(c->names, c->n_columns, all, sizeof all);
    return error_hint(err, ST_USAGE, "the items have the columns %s; retrieve.columns adds columns of the log", all);
}

static enum status hint_readable(const struct readable *r, struct error *err)
{
    char all[256];
    join_names(r->names, r->n, all, sizeof all);
    return error_hint(err, ST_USAGE,
                      "a filter can read %s; retrieve.columns adds columns of the log, and "
                      "--with-counters the counters of the item",
                      all);
}

/* Improves the error for a filter that was refused, if it reads a counter that is not grouped by the item alone,
 * such as one of the user. The expression parser would take that name for a misspelt column, so its hint is
 * replaced. */
static enum status explain_refusal(const struct mtps_model *m, const struct text_cfg *text, const struct readable *r,
                                   struct error *err)
{
    struct expr *e;
    struct error ignored = {0};
    if (expr_parse(text, NULL, 0, &e, &ignored) == ST_OK) {
        for (size_t i = 0; i < expr_n_columns(e); i++) {
            const struct loaded_counter *c = loaded_history_counter(&m->history, expr_column(e, i));
            if (c && !is_of_item(m, c))
                error_hint(err, ST_USAGE,
                           "the counter %s is not grouped by the item alone, so a filter cannot read it; "
                           "for new items only, use drop_seen",
                           c->cfg->name);
        }
        expr_destroy(e);
    }
    return *err->hint ? ST_USAGE : hint_readable(r, err);
}

/* ---- opening ---- */

static enum status open_input(struct item_filter *f, const char *name, struct filter_input *in, struct error *err)
{
    const struct mtps_model *m = f->items->model;
    size_t column = loaded_catalogue_find(&m->catalogue, name);
    if (column == SIZE_MAX) in->counter = loaded_history_counter(&m->history, name);
    in->n_columns = in->counter ? in->counter->n_of : 1;
    ARENA_ARRAY(&f->arena, in->columns, in->n_columns + 1);
    ARENA_ARRAY(&f->arena, in->cells, in->n_columns + 1);
    TRY(arena_status(&f->arena, "filter", err));
    for (size_t k = 0; k < in->n_columns; k++)
        in->columns[k] = in->counter ? item_column_of(m, in->counter->of[k]) : column;
    return ST_OK;
}

static enum status open_inputs(struct item_filter *f, struct error *err)
{
    size_t n = expr_n_columns(f->expr);
    bool reads_counter = false;
    ARENA_ARRAY(&f->arena, f->inputs, n);
    ARENA_ARRAY(&f->arena, f->values, n);
    TRY(arena_status(&f->arena, "filter", err));
    for (size_t i = 0; i < n; i++) {
        TRY(open_input(f, expr_column(f->expr, i), &f->inputs[i], err));
        reads_counter |= f->inputs[i].counter != NULL;
    }
    if (reads_counter)
        ARENA_ARRAY(&f->arena, f->fields, f->items->model->schema->plan->n_columns);
    else
        ARENA_ARRAY(&f->arena, f->results, f->items->n + 1);
    return arena_status(&f->arena, "filter", err);
}

enum status item_filter_open(struct item_filter *f, const struct item_index *items, const char *member,
                             const char *text, struct error *err)
{
    struct readable readable;
    char *own = arena_strdup(&f->arena, text);
    f->items = items;
    f->member = member;
    TRY(find_readable(f, text, &readable, err));
    const struct text_cfg cfg = {own, {member, 0, 0}, &items->model->settings->data.values};
    TRY(unquoted_date_refuse(text, cfg.at, err));
    enum status st = expr_parse_with_lists(&cfg, readable.names, readable.forms, readable.n, &f->expr, err);
    if (st != ST_OK) return st == ST_USAGE ? explain_refusal(items->model, &cfg, &readable, err) : st;
    TRY(expr_scratch_create(&f->scratch, err));
    TRY(open_inputs(f, err));
    f->text = own;
    return ST_OK;
}

void item_filter_close(struct item_filter *f)
{
    for (size_t i = 0; f->inputs && i < expr_n_columns(f->expr); i++) buffer_close(&f->inputs[i].list);
    expr_destroy(f->expr);
    expr_scratch_destroy(f->scratch);
    arena_close(&f->arena);
    *f = (struct item_filter){0};
}

/* ---- testing an item ---- */

static struct value value_of_text(struct text t)
{
    return (struct value){.kind = t.s ? VALUE_STRING : VALUE_MISSING, .s = t};
}

static enum status read_counter(struct item_filter *f, struct filter_input *in, struct row_history *history,
                                struct value *out, struct error *err)
{
    struct raw_field field;
    for (size_t k = 0; k < in->n_columns; k++)
        f->fields[in->counter->of[k]] = (struct raw_field){.v = &in->cells[k], .n = in->cells[k].s != NULL};
    row_history_begin_counters(history, f->fields);
    TRY(row_history_count(history, in->counter, &field, err));
    if (field.n && field.typed && in->counter->cfg->kind != COUNTER_LIST)
        *out = datum_value(field.typed);
    else
        *out = value_of_text(counter_field_text(&field, NULL, &in->list));
    return in->list.failed ? mem_error(err, "a counter's list", in->list.n) : ST_OK;
}

static enum status evaluate(struct item_filter *f, struct row_history *history, uint32_t item, struct expr_steps *steps,
                            bool *passes, struct error *err)
{
    struct value result;
    for (size_t i = 0, n = expr_n_columns(f->expr); i < n; i++) {
        struct filter_input *in = &f->inputs[i];
        for (size_t k = 0; k < in->n_columns; k++) in->cells[k] = items_value(f->items, item, in->columns[k]);
        f->values[i] = value_of_text(in->cells[0]);
        /* An item's values after the first are charged less against the request's limit on work, since they lie near
         * it in memory. */
        steps->taken += i ? ITEM_CELL_STEPS / 4 : ITEM_CELL_STEPS;
        if (!in->counter) continue;
        TRY(read_counter(f, in, history, &f->values[i], err));
        bool is_list = in->counter->cfg->kind == COUNTER_LIST;
        steps->taken += COUNTER_STEPS + (is_list ? 8 * f->values[i].s.n : 0);
    }
    TRY(expr_eval_within(f->expr, f->values, f->scratch, steps, &result, err));
    return values_condition(&f->items->model->settings->data.values, &result, passes, err);
}

/* Decodes from a cached result the work that the filter took on an item, so that a request is charged the same with
 * or without the cache. A result is a byte, and 0 if it is unknown. Bit 0 says whether the item passes. The other
 * bits hold the work, rounded up to 4, 5, 6 or 7 (bits 1 and 2) times a power of two (bits 3 to 7). */
static uint64_t steps_of_result(uint8_t result)
{
    return (uint64_t)(4 + (result >> 1 & 3)) << (result >> 3);
}

static uint8_t make_result(uint64_t steps, bool passes)
{
    enum { LARGEST = 127 };
    steps = steps < 5 ? 4 : steps - 1;
    unsigned shift = 61 - (unsigned)__builtin_clzll(steps);
    uint64_t size = 4 * shift + (steps >> shift) - 3;
    return (uint8_t)(smaller(size, LARGEST) << 1 | passes);
}

enum status item_filter_test(struct item_filter *f, struct row_parser *parser, uint32_t item, bool *passes,
                             struct error *err)
{
    uint8_t result = f->results ? f->results[item] : 0;
    if (!result) {
        struct expr_steps steps = {.most = meter_left(&parser->meter)};
        enum status st = evaluate(f, &parser->history, item, &steps, passes, err);
        if (steps.taken > steps.most) return meter_add(&parser->meter, METER_FILTER, steps.taken, err);
        TRY(st);
        result = make_result(steps.taken, *passes);
        assert(result != 0);
        if (f->results) f->results[item] = result;
    }
    *passes = result & 1;
    return meter_add(&parser->meter, METER_FILTER, steps_of_result(result), err);
}

void item_filter_prefetch(const struct item_filter *f, struct items_ahead next)
{
    if (f->results && f->results[next.near]) return;
    for (size_t i = 0, n = expr_n_columns(f->expr); i < n; i++)
        for (size_t k = 0; k < f->inputs[i].n_columns; k++) items_prefetch(f->items, next, f->inputs[i].columns[k]);
}
