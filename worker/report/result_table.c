#include "worker/report/result_table.h"

#include <math.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "common/base/text/text_table.h"
#include "worker/report/report_repeats.h"

enum row_kind { ROW_PROBABILITY, ROW_REGRESSION, ROW_RETRIEVAL, N_ROW_KINDS };

static enum row_kind kind_of(const json_t *metrics)
{
    if (json_object_get(metrics, "users")) return ROW_RETRIEVAL;
    return json_object_get(metrics, "mae") ? ROW_REGRESSION : ROW_PROBABILITY;
}

static bool is_shown(const char *metric, enum row_kind kind, bool all)
{
    if (report_repeats_has(metric)) return false;
    if (all || kind != ROW_RETRIEVAL) return true;
    return strstr(metric, "recall@") || raw_text_begins_with(metric, "ndcg@") || !strcmp(metric, "users") ||
           !strcmp(metric, "items");
}

/* Adds to `columns`, as its keys, the metrics to show whose values have this JSON type. A metric may be undefined in
 * some rows of the table. */
static void add_columns(json_t *columns, json_t *rows, enum row_kind kind, bool all, json_type type)
{
    const char *name, *metric;
    json_t *metrics, *value;
    json_object_foreach (rows, name, metrics) {
        if (kind_of(metrics) != kind) continue;
        json_object_foreach (metrics, metric, value) {
            if (json_typeof(value) == type && is_shown(metric, kind, all))
                json_object_set_new(columns, metric, json_null());
        }
    }
}

static void add_value(struct text_table *t, const json_t *value)
{
    double v = json_number_value(value);
    if (!value)
        text_table_cell(t, "-");
    else if (json_is_integer(value))
        text_table_cell(t, "%.0f", v);
    else
        text_table_cell(t, fabs(v) < 1e4 ? "%.5f" : "%.7g", v);
}

/* Fills a table with the metrics of one kind of task; false if there is no such task. */
static bool fill(struct text_table *t, json_t *rows, enum row_kind kind, const char *heading, bool all)
{
    const char *name, *metric;
    json_t *columns = json_object(), *metrics, *unused;
    add_columns(columns, rows, kind, all, JSON_REAL);
    add_columns(columns, rows, kind, all, JSON_INTEGER);
    text_table_row(t);
    text_table_cell(t, "%s", heading);
    json_object_foreach (columns, metric, unused) text_table_cell(t, "%s", metric);
    bool has_rows = false;
    json_object_foreach (rows, name, metrics) {
        if (kind_of(metrics) != kind) continue;
        has_rows = true;
        text_table_row(t);
        text_table_cell(t, "%s", name);
        json_object_foreach (columns, metric, unused) add_value(t, json_object_get(metrics, metric));
    }
    json_decref(columns);
    return has_rows;
}

static void print_tables(json_t *rows, const char *heading, bool all)
{
    size_t n_printed = 0;
    for (enum row_kind kind = 0; kind < N_ROW_KINDS; kind++) {
        struct text_table t = {0};
        if (fill(&t, rows, kind, heading, all)) {
            if (n_printed++) putchar('\n');
            text_table_print(&t, stdout);
        }
        text_table_free(&t);
    }
}

/* Returns the table's rows with only the metrics of new items, without that prefix in their names, or with only the
 * other metrics. */
static json_t *select_metrics(json_t *rows, bool of_new_items)
{
    static const char prefix[] = "new_items.";
    const char *name, *metric;
    json_t *selected = json_object(), *metrics, *value;
    json_object_foreach (rows, name, metrics) {
        json_t *own = json_object();
        json_object_foreach (metrics, metric, value) {
            if (raw_text_begins_with(metric, prefix) == of_new_items)
                json_object_set(own, metric + (of_new_items ? strlen(prefix) : 0), value);
        }
        if (!of_new_items || json_object_size(own)) json_object_set(selected, name, own);
        json_decref(own);
    }
    return selected;
}

void result_table_print(json_t *rows, const char *heading, bool all)
{
    json_t *of_all = select_metrics(rows, false), *of_new = select_metrics(rows, true);
    print_tables(of_all, heading, all);
    if (json_object_size(of_new)) {
        putchar('\n');
        print_tables(of_new, "on new items", all);
    }
    json_decref(of_all);
    json_decref(of_new);
}

void result_table_log(json_t *rows, const char *topic)
{
    const char *name, *metric;
    json_t *metrics, *value;
    json_object_foreach (rows, name, metrics) {
        struct buffer line = {0};
        buffer_printf(&line, "%-12s", name);
        json_object_foreach (metrics, metric, value) {
            if (is_shown(metric, kind_of(metrics), false))
                buffer_printf(&line, "  %s %.*f", metric, json_is_real(value) ? 5 : 0, json_number_value(value));
        }
        if (!line.failed) log_line(LOG_BRIEF, topic, "%s", line.text);
        buffer_close(&line);
    }
}
