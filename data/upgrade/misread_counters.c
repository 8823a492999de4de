/* The conditions in this file reproduce how releases up to 0.13.0 read counters. Do not update them when today's
 * training changes. */
#include "data/upgrade/misread_counters.h"

#include <string.h>

#include "common/upgrade/release.h"
#include "data/feature/feature_uses.h"
#include "data/feature/ranking/ranking.h"
#include "data/feature/schema_plan.h"
#include "data/feature/values/values.h"

enum { MENDED_IN = 14 }; /* release 0.14.0, the first to read counters right with a decimal comma */

static bool has_counters_and_commas(const struct data_cfg *data)
{
    return data->n_counters && values_normalized(&data->values) && data->values.decimal == DECIMAL_COMMA;
}

bool misread_counters_are_possible(const struct data_cfg *data, const char *build)
{
    return has_counters_and_commas(data) && release_is_before(build, MENDED_IN);
}

static bool may_have_fractions(const struct counter_cfg *c)
{
    if (c->kind != COUNTER_COUNT) return c->kind != COUNTER_LIST;
    return c->gives == COUNTER_SECONDS || c->gives == COUNTER_AGE || c->half_life > 0;
}

/* Returns the column's index in the expression, or SIZE_MAX. The expression may be NULL. */
static size_t place_in(const struct expr *e, const char *column)
{
    for (size_t i = 0; e && i < expr_n_columns(e); i++)
        if (!strcmp(expr_column(e, i), column)) return i;
    return SIZE_MAX;
}

static bool filter_reads(const struct text_cfg *filter, const char *counter)
{
    struct expr *e;
    if (!filter->text || expr_parse(filter, NULL, 0, &e, NULL) != ST_OK) return false;
    const bool reads = place_in(e, counter) != SIZE_MAX;
    expr_destroy(e);
    return reads;
}

/* Whether the counter has decided which rows were learnt. */
static bool chose_rows(const struct data_cfg *d, const char *counter)
{
    return filter_reads(&d->train.where, counter) || filter_reads(&d->valid.where, counter);
}

static bool named_scores_read(const struct settings *trained, const char *counter)
{
    struct ranking *ranking;
    bool reads = false;
    if (ranking_create(trained, NULL, 0, &ranking, NULL) != ST_OK) return false;
    for (size_t i = 0; i < ranking->n_columns; i++) reads |= !strcmp(ranking->columns[i], counter);
    ranking_destroy(ranking);
    return reads;
}

static bool same_files(const struct list_cfg *a, const struct list_cfg *b)
{
    for (size_t i = 0; a->n == b->n && i < a->n; i++)
        if (strcmp(a->v[i], b->v[i]) != 0) return false;
    return a->n == b->n;
}

/* Whether releases up to 0.13.0 stored this counter's value as text in their prepared training rows. They did in two
 * cases: a condition on the counter split test or validation rows off the training files, or a named score read the
 * counter while data.group was set. */
static bool was_kept(const struct settings *trained, const char *counter)
{
    const struct data_cfg *d = &trained->data;
    const struct source_cfg *others[] = {&d->eval, &d->valid.source};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (same_files(&others[i]->files, &d->train.files) && filter_reads(&others[i]->where, counter)) return true;
    return filter_reads(&d->valid.by, counter) ||
           (d->group.text && trained->n_ranking_tasks && named_scores_read(trained, counter));
}

/* The features and tasks that read one counter: their number, and the form of its value, such as text or number,
 * that serves them all. */
struct readers {
    size_t n;
    enum column_use use;
};

static void add_reader(struct readers *r, enum column_use use)
{
    r->use = r->n++ ? feature_uses_merge(r->use, use) : use;
}

/* If the expression `text` reads the counter, records in `r` whether it needs the counter's value as a number or as
 * text. If the expression is just the counter's name, the form `bare` is recorded. */
static void add_if_it_reads(struct readers *r, const struct text_cfg *text, enum column_use bare, const char *counter)
{
    struct expr *e;
    if (!text->text || expr_parse(text, NULL, 0, &e, NULL) != ST_OK) return;
    const size_t place = place_in(e, counter);
    if (place != SIZE_MAX)
        add_reader(r, expr_is_column(e) ? bare : expr_column_is_number(e, place) ? COLUMN_NUMBER : COLUMN_TEXT);
    expr_destroy(e);
}

/* Finds how many of the tasks' expressions, such as labels and row weights, read a counter, and whether as a number
 * or as text. They are taken from the settings, because a schema that was built for scoring lacks the expressions
 * that only training needs. */
static struct readers readers_among_tasks(const struct settings *trained, const char *counter)
{
    struct readers r = {0};
    for (const struct task_cfg *t = trained->tasks; t < trained->tasks + trained->n_tasks; t++) {
        add_if_it_reads(&r, &t->label, COLUMN_FLOAT, counter);
        add_if_it_reads(&r, &t->row_weight, COLUMN_FLOAT, counter);
        add_if_it_reads(&r, &t->duration, COLUMN_FLOAT, counter);
        add_if_it_reads(&r, &t->present, COLUMN_TEXT, counter);
    }
    return r;
}

/* Whether a feature or a task needs the counter as text. In the old releases, all its other readers then got that
 * text too. */
static bool needs_text(const struct schema *s, const enum column_use *uses, struct readers tasks, const char *counter)
{
    struct readers all = tasks;
    for (size_t c = 0; c < s->plan->n_columns; c++)
        if (!strcmp(s->plan->columns[c].name, counter)) add_reader(&all, uses[c]);
    return all.n && (all.use == COLUMN_TEXT || all.use == COLUMN_WEIGHTED || all.use == COLUMN_VALUE);
}

static bool feature_reads_number(const struct schema *s, const struct feature_plan *p, const char *counter)
{
    const bool is_number = p->store == STORE_NUMBER;
    if (p->from == FROM_COLUMN) return is_number && !strcmp(s->plan->columns[p->column].name, counter);
    const size_t place = p->from == FROM_EXPR ? place_in(p->expr.expr, counter) : SIZE_MAX;
    return place != SIZE_MAX && (is_number || !expr_column_is_string(p->expr.expr, place));
}

static bool any_feature_reads_number(const struct schema *s, const char *counter)
{
    for (size_t f = 0; f < s->n_features; f++)
        if (feature_reads_number(s, &s->plan->features[f], counter)) return true;
    return false;
}

/* Returns the first counter that releases up to 0.13.0 misread for a feature or a task, or that has chosen the
 * training rows; or NULL. */
static const char *find_counter(const struct schema *s, const struct settings *trained)
{
    const struct data_cfg *d = &trained->data;
    const char *found = NULL;
    enum column_use *uses = has_counters_and_commas(d) ? mem_array(s->plan->n_columns + 1, sizeof *uses) : NULL;
    if (!uses) return NULL;
    feature_uses(s, uses);
    for (size_t i = 0; !found && i < d->n_counters; i++) {
        const char *name = d->counters[i].name;
        if (!may_have_fractions(&d->counters[i])) continue;
        const bool is_filtered = chose_rows(d, name);
        const struct readers tasks = readers_among_tasks(trained, name);
        const bool was_text = needs_text(s, uses, tasks, name) || was_kept(trained, name);
        const bool is_read_as_number = tasks.n || any_feature_reads_number(s, name);
        if (is_filtered || (was_text && is_read_as_number)) found = name;
    }
    mem_free(uses);
    return found;
}

const char *misread_counters_warning(const struct schema *s, const struct settings *trained, const char *build)
{
    const char *counter = misread_counters_are_possible(&trained->data, build) ? find_counter(s, trained) : NULL;
    if (!counter) return NULL;
    return arena_printf(s->arena,
                        "counter %s: release %.*s trained this model with data.decimal: comma, and took a value "
                        "such as 54.781 for 54781; the model now gets 54.781, so train it again from scratch, "
                        "unless the counter has only whole numbers",
                        counter, (int)strcspn(build, "-"), build);
}
