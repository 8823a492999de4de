#include "data/feature/column_kinds.h"

#include <string.h>

#include "common/base/containers/name_index.h"
#include "common/base/mem.h"
#include "common/config/source_settings.h"
#include "data/feature/expr/expr_code.h"
#include "data/feature/values/values.h"

static const struct column_kind an_id = {.id = true}, a_number = {.number = true};
static const struct column_kind a_time = {.number = true, .time = true};

struct survey {
    struct name_index index; /* finds the first index of each column name */
    struct column_kind *kinds;
    bool *has_feature; /* per column: a feature names it, so patterns skip it */
    bool no_memory;
};

/* Records that a column is read as this kind. Returns its index, or SIZE_MAX if nobody has asked for the column. */
static size_t note(struct survey *s, const char *name, struct column_kind kind)
{
    const size_t i = name_index_find(&s->index, name);
    if (i == SIZE_MAX) return i;
    s->kinds[i].id |= kind.id;
    s->kinds[i].number |= kind.number;
    s->kinds[i].time |= kind.time;
    s->kinds[i].is_cut |= kind.is_cut;
    s->kinds[i].has_comma_items |= kind.has_comma_items;
    s->kinds[i].has_currency |= kind.has_currency;
    if (kind.list) s->kinds[i].list = kind.list;
    return i;
}

static bool strips_currency(const struct expr *e, size_t column)
{
    for (const struct expr_instr *c = e->code; c + 2 < e->code + e->n_code; c++)
        if (c[0].op == OP_COLUMN && c[0].arg == column && c[2].op == OP_STRIP_CURRENCY) return true;
    return false;
}

/* Records how an expression reads its columns: as ids, numbers, times or lists. If it passes a column's text on as
 * its result, that column gets the kind `result`, which says how the result is read. */
static void note_expression(struct survey *s, const struct text_cfg *text, struct column_kind result)
{
    struct expr *e;
    if (!text->text || note(s, text->text, result) != SIZE_MAX) return;
    const enum status st = expr_parse(text, NULL, 0, &e, NULL);
    s->no_memory |= st == ST_NOMEM;
    if (st != ST_OK) return;
    const bool hands_on = expr_is_column(e) || expr_gives_string(e);
    struct column_kind of_text = hands_on ? result : an_id;
    of_text.is_cut = !expr_is_column(e) && expr_may_read_lists(e);
    for (size_t i = 0; i < expr_n_columns(e); i++) {
        const struct text split = expr_column_split(e, i);
        note(s, expr_column(e, i), (struct column_kind){.has_comma_items = split.s && memchr(split.s, ',', split.n)});
        note(s, expr_column(e, i), (struct column_kind){.has_currency = strips_currency(e, i)});
        if (expr_is_column(e) || expr_column_is_string(e, i))
            note(s, expr_column(e, i), of_text);
        else
            note(s, expr_column(e, i), expr_column_is_number(e, i) ? a_number : a_time);
    }
    expr_destroy(e);
}

static struct column_kind kind_of(const struct feature_cfg *f)
{
    const bool is_number = f->kind == FEATURE_DENSE || f->bucketize;
    const bool is_list = f->split || f->weight_split || f->width > 1;
    const bool has_commas = f->split ? strchr(f->split, ',') != NULL : f->width > 1;
    return (struct column_kind){
        .id = !is_number, .number = is_number, .has_comma_items = has_commas, .list = is_list ? f : NULL};
}

static void note_feature(struct survey *s, const char *name, const struct feature_cfg *f)
{
    const size_t i = note(s, name, kind_of(f));
    if (i != SIZE_MAX) s->has_feature[i] = true;
}

static void note_features(struct survey *s, const struct settings *cfg, const char *const *names, size_t n)
{
    const struct feature_cfg *const end = cfg->features + cfg->n_features;
    for (const struct feature_cfg *f = cfg->features; f < end; f++) {
        note_expression(s, &f->expr, kind_of(f));
        if (f->expr.text || f->cross.n) continue;
        for (size_t k = 0; k < (f->column ? 1 : f->names.n); k++)
            note_feature(s, f->column ? f->column : f->names.v[k], f);
    }
    for (const struct feature_cfg *f = cfg->features; f < end; f++)
        for (size_t i = 0; f->is_group && i < n; i++)
            if (!s->has_feature[name_index_find(&s->index, names[i])] && settings_names_fit(&f->names, names[i]) &&
                !settings_names_fit(&f->except, names[i]))
                note_feature(s, names[i], f);
}

static void note_outputs(struct survey *s, const struct settings *cfg)
{
    for (const struct task_cfg *t = cfg->tasks; t < cfg->tasks + cfg->n_tasks; t++) {
        note_expression(s, &t->label, a_number);
        note_expression(s, &t->present, a_number);
        note_expression(s, &t->row_weight, a_number);
        note_expression(s, &t->duration, a_number);
    }
    for (size_t i = 0; cfg->ranking.expr && i < cfg->ranking.scores.n; i++)
        note_expression(s, &cfg->ranking.expr[i], a_number);
}

static void note_joins_and_counters(struct survey *s, const struct data_cfg *d)
{
    for (const struct join_cfg *j = d->joins; j < d->joins + d->n_joins; j++) {
        for (size_t k = 0; k < j->keys.n; k++) note(s, j->keys.v[k], an_id);
        note_expression(s, &j->as_of, a_time);
        note_expression(s, &j->events.time, a_time);
    }
    for (const struct counter_cfg *c = d->counters; c < d->counters + d->n_counters; c++) {
        for (size_t k = 0; k < c->of.n; k++)
            note_expression(s, &(struct text_cfg){c->of.v[k], c->of.at, &d->values}, an_id);
        note_expression(s, &c->time, a_time);
        note_expression(s, &c->where, a_number);
        note_expression(s, &c->sum, a_number);
        note_expression(s, &c->mean, a_number);
        note_expression(s, &c->value, an_id);
        note_expression(s, &c->once_per, an_id);
    }
}

static void note_data(struct survey *s, const struct data_cfg *d)
{
    note_expression(s, &d->time, a_time);
    note_expression(s, &d->user, an_id);
    note_expression(s, &d->group, an_id);
    note_expression(s, &d->holdout, a_number);
    note_expression(s, &d->valid.where, a_number);
    note_joins_and_counters(s, d);
}

enum status column_kinds(const struct source_cfg *source, const char *const *names, size_t n, struct column_kind *out,
                         struct error *err)
{
    const struct settings *cfg = source_settings(source);
    memset(out, 0, n * sizeof *out);
    if (!n || !cfg || !values_normalized(source->values)) return ST_OK;
    struct survey s = {.kinds = out, .has_feature = mem_zeroed(n, sizeof(bool))};
    s.no_memory = !s.has_feature;
    for (size_t i = 0; i < n && !s.no_memory; i++)
        if (name_index_find(&s.index, names[i]) == SIZE_MAX)
            s.no_memory = name_index_add(&s.index, names[i], i, NULL) != ST_OK;
    if (!s.no_memory) {
        note_features(&s, cfg, names, n);
        note_outputs(&s, cfg);
        note_data(&s, &cfg->data);
        note_expression(&s, &source->where, a_number);
        for (size_t i = 0; i < n; i++) out[i] = out[name_index_find(&s.index, names[i])];
    }
    name_index_close(&s.index);
    mem_free(s.has_feature);
    return s.no_memory ? mem_error(err, "the kinds of columns", n) : ST_OK;
}
