/* Finds the columns that tasks and features read. There is no schema yet, so the expressions are parsed here. The
 * schema reports their faults later. */
#include "data/feature/task_columns.h"

#include <fnmatch.h>
#include <string.h>

#include "common/base/containers/name_index.h"
#include "common/config/source_settings.h"
#include "data/counters/arithmetic/past.h"
#include "data/feature/schema_plan.h"

static bool reads(const struct text_cfg *text, const char *column)
{
    struct expr *e;
    if (!text->text) return false;
    if (!strcmp(text->text, column)) return true;
    if (expr_parse(text, NULL, 0, &e, NULL) != ST_OK) return false;
    bool found = false;
    for (size_t i = 0; i < expr_n_columns(e); i++) found |= !strcmp(expr_column(e, i), column);
    expr_destroy(e);
    return found;
}

static bool is_listed(const struct list_cfg *names, const char *column)
{
    for (size_t i = 0; i < names->n; i++)
        if (!strcmp(names->v[i], column)) return true;
    return false;
}

static bool feature_reads(const struct feature_cfg *f, const char *column)
{
    if (f->expr.text) return reads(&f->expr, column);
    return f->column ? !strcmp(f->column, column) : is_listed(&f->names, column);
}

static bool is_of_features(const struct settings *s, const char *column)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (feature_reads(&s->features[i], column)) return true;
    return false;
}

static bool is_needed_elsewhere(const struct settings *s, const char *column)
{
    const struct data_cfg *d = &s->data;
    const struct text_cfg *texts[] = {&d->train.where, &d->eval.where, &d->valid.where, &d->valid.by,
                                      &d->holdout,     &d->time,       &d->group,       NULL};
    for (size_t i = 0; texts[i]; i++)
        if (reads(texts[i], column)) return true;
    for (size_t i = 0; i < d->n_joins; i++)
        if (is_listed(&d->joins[i].keys, column)) return true;
    return false;
}

bool task_columns_label_reads(const struct task_cfg *t, const char *column)
{
    return reads(&t->label, column) || reads(&t->present, column) || reads(&t->duration, column);
}

bool task_columns_expects_absent(const struct settings *s, const char *column)
{
    if (!s || !s->hot_start.from || s->hot_start.mode == HOT_COLD) return false;
    const struct list_cfg *optional = &s->data.optional_columns;
    bool is_label = false;
    for (size_t k = 0; k < s->n_tasks; k++) is_label |= task_columns_label_reads(&s->tasks[k], column);
    const bool is_typed = optional->at.file && !strcmp(optional->at.file, "--set");
    const bool is_frozen = s->hot_start.new_task.only_new >= TASK_COLUMNS_WHOLE_RUN;
    return is_label && is_listed(optional, column) && (is_typed || is_frozen);
}

static bool lacks_label(const struct settings *s, size_t task, const struct list_cfg *absent)
{
    if (task >= s->n_ranking_tasks && is_listed(absent, s->retrieve->item_column)) return true;
    for (size_t i = 0; i < absent->n; i++)
        if (reads(&s->tasks[task].label, absent->v[i])) return true;
    return false;
}

bool task_columns_may_come_later(const struct settings *s, const char *column, const struct list_cfg *absent)
{
    if (task_columns_expects_absent(s, column)) return true;
    if (!s || !s->hot_start.from || s->follow.enabled || !task_columns_reader(s, column)) return false;
    for (size_t k = 0; k < s->n_tasks; k++)
        if (!lacks_label(s, k, absent)) return true;
    return false;
}

bool task_columns_expects_no_label(const struct settings *s, const struct task_cfg *t)
{
    const struct list_cfg *optional = &s->data.optional_columns;
    for (size_t i = 0; i < optional->n; i++)
        if (task_columns_expects_absent(s, optional->v[i]) && task_columns_label_reads(t, optional->v[i])) return true;
    return false;
}

static const struct task_cfg *first_task_of(const struct settings *s, const char *column)
{
    for (size_t k = 0; k < s->n_tasks; k++) {
        const struct task_cfg *t = &s->tasks[k];
        if (task_columns_label_reads(t, column) || reads(&t->row_weight, column)) return t;
    }
    return NULL;
}

const struct task_cfg *task_columns_reader(const struct settings *s, const char *column)
{
    const struct task_cfg *t = first_task_of(s, column);
    return t && !is_of_features(s, column) && !is_needed_elsewhere(s, column) ? t : NULL;
}

bool task_columns_only_features_read(const struct settings *s, const char *column)
{
    return !s->follow.enabled && is_of_features(s, column) && !first_task_of(s, column) &&
           !is_needed_elsewhere(s, column);
}

static bool is_of_counters(const struct data_cfg *d, const char *column)
{
    for (const struct counter_cfg *c = d->counters; c < d->counters + d->n_counters; c++) {
        const struct text_cfg texts[] = {c->time, c->where, c->sum, c->mean, c->value, c->once_per};
        for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
            if (reads(&texts[i], column)) return true;
        for (size_t k = 0; k < c->of.n; k++)
            if (reads(&(struct text_cfg){c->of.v[k], c->of.at, c->time.values}, column)) return true;
    }
    return false;
}

static bool fits_feature_pattern(const struct settings *s, const char *column)
{
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features; f++)
        for (size_t i = 0; i < f->names.n; i++)
            if (!fnmatch(f->names.v[i], column, FNM_NOESCAPE)) return true;
    return false;
}

bool task_columns_is_retired(const struct source_cfg *source, const char *column)
{
    const struct settings *s = source_settings(source);
    if (!s || !s->data.counter_past) return false;
    const struct text names = s->data.counter_past->columns;
    bool was_read = false;
    for (size_t at = 0; at < names.n; at += strlen(names.s + at) + 1) was_read |= !strcmp(names.s + at, column);
    return was_read && !is_of_features(s, column) && !fits_feature_pattern(s, column) && !first_task_of(s, column) &&
           !is_needed_elsewhere(s, column) && !is_of_counters(&s->data, column) && !reads(&s->data.user, column);
}

static bool suffice(const char *const *columns, size_t n, const struct text_cfg *text)
{
    struct expr *e;
    if (!text->text) return true;
    if (!n || expr_parse(text, columns, n, &e, NULL) != ST_OK) return false;
    expr_destroy(e);
    return true;
}

bool task_columns_have_a_label(const struct settings *s, const char *const *columns, size_t n)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (suffice(columns, n, &s->tasks[k].label)) return true;
    return false;
}

bool task_columns_are_complete(const struct settings *s, const char *const *columns, size_t n)
{
    for (size_t k = 0; k < s->n_tasks; k++) {
        const struct task_cfg *t = &s->tasks[k];
        if (!suffice(columns, n, &t->label) || !suffice(columns, n, &t->present) ||
            !suffice(columns, n, &t->row_weight) || !suffice(columns, n, &t->duration))
            return false;
    }
    return true;
}

static bool covers(const struct name_index *index, const char *const *columns, size_t n, const struct feature_cfg *f)
{
    struct expr *e = NULL;
    if (f->cross.n) return true;
    if (f->expr.text) {
        bool is_known = expr_parse_indexed(&f->expr, columns, n, &index->names, &e, NULL) == ST_OK;
        if (is_known) expr_destroy(e);
        return is_known;
    }
    if (f->column) return name_index_find(index, f->column) != SIZE_MAX;
    for (const char *const *name = f->names.v; name < f->names.v + f->names.n; name++)
        if (!strpbrk(*name, "*?[") && name_index_find(index, *name) == SIZE_MAX) return false;
    return true;
}

bool task_columns_cover_features(const struct settings *s, const char *const *columns, size_t n)
{
    struct name_index index = {0};
    bool all = name_index_add_all(&index, columns, n, NULL) == ST_OK;
    for (size_t i = 0; all && i < s->n_features; i++) all = covers(&index, columns, n, &s->features[i]);
    name_index_close(&index);
    return all;
}

bool task_columns_came_later(const struct schema *s, size_t task)
{
    const struct raw_columns known = schema_columns(s);
    for (size_t i = 0; i < known.n; i++)
        if (known.owner[i] == COLUMN_OF_PATH && reads(&s->settings->tasks[task].label, known.names[i])) return true;
    return false;
}
