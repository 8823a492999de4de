/* Checks of counters and list statistics against the columns that a schema reads. */
#include "data/counters/warnings.h"

#include <string.h>

#include "common/base/log.h"
#include "data/feature/schema_plan.h"
#include "data/raw/raw.h"

/* Returns the index of a column if the schema reads it, else SIZE_MAX. */
static size_t find_used_column(const struct schema_plan *p, const struct raw_columns *columns, const char *name)
{
    bool used = false;
    for (size_t i = 0; i < p->n_columns; i++) used |= !strcmp(p->columns[i].name, name);
    if (!used) return SIZE_MAX;
    for (size_t i = 0; i < columns->n; i++)
        if (!strcmp(columns->names[i], name)) return i;
    return SIZE_MAX;
}

static bool is_counted(const struct schema_plan *p, const struct raw_columns *columns, const char *name)
{
    size_t i = find_used_column(p, columns, name);
    return i != SIZE_MAX && columns->owner[i] == COLUMN_OF_COUNTER;
}

/* Returns the first task whose label reads the column, or NULL. */
static const char *task_of(const struct schema *s, const char *column)
{
    for (size_t k = 0; k < s->settings->n_tasks; k++) {
        const struct expr *label = s->plan->tasks[k].label.expr;
        if (label)
            for (size_t i = 0; i < expr_n_columns(label); i++)
                if (!strcmp(expr_column(label, i), column)) return s->settings->tasks[k].name;
    }
    return NULL;
}

static void warn_label(const struct schema *s, const struct counter_cfg *c, const char *key, const char *expression)
{
    const struct text_cfg text = {.text = expression, .at = c->of.at, .values = c->time.values};
    struct error ignored; /* computing the counter reports this error */
    struct expr *e;
    if (expr_parse(&text, s->plan->known, s->plan->n_known, &e, &ignored) != ST_OK) return;
    for (size_t i = 0; i < expr_n_columns(e); i++) {
        const char *task = task_of(s, expr_column(e, i));
        if (task)
            log_line(LOG_WARN, "data",
                     "counter %s uses column %s, which the label of task %s also reads: "
                     "this leaks the label unless the column is known before the "
                     "outcome; remove it from the counter's `%s`",
                     c->name, expr_column(e, i), task, key);
    }
    expr_destroy(e);
}

void counter_warn_labels(const struct schema *schema)
{
    const struct data_cfg *data = &schema->settings->data;
    const struct raw_columns columns = schema_columns(schema);
    for (size_t i = 0; i < data->n_counters; i++) {
        const struct counter_cfg *c = &data->counters[i];
        if (!is_counted(schema->plan, &columns, c->name) || counter_is_untimed(c)) continue;
        /* A counter that only gives rows or seconds (counter_is_plain()) gets a warning if its `of` or `time` reads
         * a label. For any other counter, that is an error (data/feature/schema_counters.c). */
        for (size_t k = 0; counter_is_plain(c) && k < c->of.n; k++) warn_label(schema, c, "of", c->of.v[k]);
        if (counter_is_plain(c)) warn_label(schema, c, "time", c->time.text);
    }
}

/* Whether the expression reads a column of a label. */
static bool reads_label(const struct schema *s, const struct text_cfg *text)
{
    struct error ignored; /* computing the counter reports this error */
    struct expr *e;
    bool reads = false;
    if (!text->text || expr_parse(text, s->plan->known, s->plan->n_known, &e, &ignored) != ST_OK) return false;
    for (size_t i = 0; i < expr_n_columns(e); i++) reads |= task_of(s, expr_column(e, i)) != NULL;
    expr_destroy(e);
    return reads;
}

static bool has_counted_sample(const struct settings *s, const char *counter)
{
    for (size_t i = 0; s && s->data.negatives.sampled < 1 && i < s->data.n_counters; i++)
        if (!strcmp(s->data.counters[i].name, counter)) return true;
    return false;
}

enum status counter_check_sampling(const struct schema *schema, const struct settings *then, struct error *err)
{
    const struct data_cfg *data = &schema->settings->data;
    const struct raw_columns columns = schema_columns(schema);
    for (size_t i = 0; data->negatives.sampled < 1 && i < data->n_counters; i++) {
        const struct counter_cfg *c = &data->counters[i];
        if (!is_counted(schema->plan, &columns, c->name) || counter_is_untimed(c)) continue;
        if (reads_label(schema, &c->where) || reads_label(schema, &c->sum)) continue;
        if (has_counted_sample(then, c->name)) continue;
        error_set(err, ST_USAGE,
                  "data.counters: %s would be computed from files whose negatives are sampled "
                  "(data.negatives.sampled), but serving counts all rows, so scores would be wrong",
                  c->name);
        return error_hint(
            err, ST_USAGE,
            "give all rows and use data.negatives.keep, or write the counter as a column before sampling");
    }
    return ST_OK;
}

static void warn_hidden(const struct schema *s, const char *what, const char *name, int owner)
{
    const struct raw_columns columns = schema_columns(s);
    size_t i = find_used_column(s->plan, &columns, name);
    if (i == SIZE_MAX || columns.owner[i] == owner) return;
    log_line(LOG_WARN, "data",
             "%s %s is ignored because the data has a column with the same name; if that "
             "column means something else, rename the %s",
             what, name, what);
}

void counter_warn_hidden(const struct schema *schema)
{
    const struct data_cfg *data = &schema->settings->data;
    for (size_t i = 0; i < data->n_counters; i++)
        warn_hidden(schema, "counter", data->counters[i].name, COLUMN_OF_COUNTER);
    for (size_t j = 0; j < data->n_joins; j++) {
        const struct items_cfg *items = &data->joins[j].source.items;
        if (items->count) warn_hidden(schema, "statistic", items->count, (int)j);
        for (size_t i = 0; i < items->in.n; i++) warn_hidden(schema, "statistic", items->in.key[i], (int)j);
    }
}

/* Whether two sources begin with the same file. Comparing the names also covers streams, which have no inode to
 * compare. */
static bool same_first_file(const struct source_cfg *a, const struct source_cfg *b)
{
    return a->files.n && b->files.n && !strcmp(a->files.v[0], b->files.v[0]);
}

void counter_warn_restart(const struct schema *schema, const struct source_cfg *source,
                          const struct raw_columns *columns)
{
    const struct data_cfg *data = &schema->settings->data;
    bool counted = false;
    size_t shared;
    for (size_t i = 0; i < data->n_counters; i++)
        counted |= !counter_is_untimed(&data->counters[i]) && is_counted(schema->plan, columns, data->counters[i].name);
    if (!counted || same_first_file(source, &data->train)) return;
    if (raw_common_files(source, &data->train, &shared, NULL) != ST_OK || shared) return;
    log_line(LOG_WARN, "data",
             "%s: counters start at zero because this source does not include the files of "
             "data.train; to continue the counts of training, set data.eval_counters: auto",
             source->files.v[0]);
}
