#include "worker/report/old_tasks.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/base/text/text_table.h"
#include "common/store/run_dir.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/report/report.h"

static const char *path_in(const char *run_dir, char out[PATH_MAX])
{
    run_dir_path(out, run_dir, RUN_HOT_BEFORE);
    return out;
}

void old_tasks_forget(const char *run_dir)
{
    char path[PATH_MAX];
    struct error why;
    if (file_exists(path_in(run_dir, path)) && file_remove_tree(path, &why) != ST_OK)
        log_line(LOG_WARN, "hot", "%s", why.text);
}

/* Returns the name that one of today's tasks had in the hot start's old model. NULL if the task is new, or if its
 * labels are now defined differently. */
static const char *old_name_of(const struct hot_changes *c, size_t task)
{
    const struct hot_task *t = &c->tasks[task];
    if (t->old == SIZE_MAX || t->other_labels) return NULL;
    return c->old_settings->tasks[t->old].name;
}

bool old_tasks_exist(const struct session *s)
{
    for (size_t k = 0; s->changes && k < s->spec.settings->n_tasks; k++)
        if (old_name_of(s->changes, k)) return true;
    return false;
}

void old_tasks_save(const struct session *s, const struct metric_result *results)
{
    const struct settings *now = s->spec.settings;
    char path[PATH_MAX];
    struct error why;
    assert(old_tasks_exist(s));
    json_t *all = report_scores_json(s->changes->old_settings, results);
    json_t *before = json_object();
    for (size_t k = 0; k < now->n_tasks; k++) {
        const char *old = old_name_of(s->changes, k);
        if (old) json_object_set(before, now->tasks[k].name, json_object_get(all, old));
    }
    json_t *doc = json_pack("{s:s, s:o}", "on", session_has_eval(s) ? "eval" : "valid", "before", before);
    char *text = doc ? json_dumps(doc, JSON_INDENT(1)) : NULL;
    path_in(now->run_dir, path);
    if (!text || file_write_atomic(path, text, strlen(text), &why) != ST_OK)
        log_line(LOG_WARN, "hot", "%s could not be written", path);
    free(text);
    json_decref(doc);
    json_decref(all);
}

static json_t *entry_of(const char *task, const char *metric, const json_t *before, const json_t *after)
{
    json_t *then = json_object_get(before, metric), *now = json_object_get(after, metric);
    if (!json_is_real(then) || !json_is_real(now)) return NULL;
    return json_pack("{s:s, s:s, s:O, s:O}", "task", task, "metric", metric, "before", then, "after", now);
}

/* Returns the JSON entry with the task's first metric before and after the hot start. It is NULL if the two models
 * were measured on different numbers of rows, as when the task's `present` has changed, or only one model has learnt
 * some test rows. */
static json_t *main_entry(const char *task, const json_t *before, json_t *after)
{
    const char *metric;
    json_t *now;
    if (!json_equal(json_object_get(before, "rows"), json_object_get(after, "rows"))) return NULL;
    json_object_foreach (after, metric, now) {
        json_t *entry = entry_of(task, metric, before, after);
        if (entry) return entry;
    }
    return NULL;
}

/* Builds the result's list "old_tasks". Each old task gets one entry, with its main metric before and after the hot
 * start, and its other metrics under "further". Users' scripts expect entry k to be that of old task k, and ignore
 * "further". Where the main metric is pcoc, they would then not notice a worse ranking. So such a task also gets an
 * entry for its xauc, at the end of the list. */
static json_t *list_entries(json_t *before, const json_t *after)
{
    json_t *entries = json_array(), *last = json_array(), *then;
    const char *task;
    json_object_foreach (before, task, then) {
        json_t *now = json_object_get(after, task), *entry = main_entry(task, then, now);
        if (!entry) continue;
        const char *metric = json_string_value(json_object_get(entry, "metric"));
        const bool is_mean = !strcmp(metric, "pcoc");
        json_t *further = json_array();
        if (strcmp(metric, "xauc") != 0)
            json_array_append_new(is_mean ? last : further, entry_of(task, "xauc", then, now));
        if (!is_mean) json_array_append_new(further, entry_of(task, "pcoc", then, now));
        json_object_set_new(entry, "further", further);
        json_array_append_new(entries, entry);
    }
    json_array_extend(entries, last);
    json_decref(last);
    return entries;
}

void old_tasks_add_json(const struct settings *s, const struct metric_result *valid, json_t *result)
{
    char path[PATH_MAX];
    if (!s->hot_start.given) return;
    const char *run_dir = (s->holdout ? s->holdout : s)->run_dir;
    json_t *stored = json_load_file(path_in(run_dir, path), 0, NULL), *after = NULL;
    const char *on = json_string_value(json_object_get(stored, "on"));
    if (on && !strcmp(on, "eval"))
        after = json_incref(json_object_get(result, "eval"));
    else if (on && valid)
        after = report_scores_json(s, valid);
    json_t *entries = list_entries(json_object_get(stored, "before"), after);
    if (json_array_size(entries)) {
        /* Scripts expect "eval" to be the result's last member. */
        json_t *eval = json_incref(json_object_get(result, "eval"));
        json_object_del(result, "eval");
        json_object_set(result, "old_tasks", entries);
        if (eval) json_object_set_new(result, "eval", eval);
    }
    json_decref(entries);
    json_decref(after);
    json_decref(stored);
}

static void add_row(struct text_table *t, const json_t *entry)
{
    const double before = json_real_value(json_object_get(entry, "before"));
    const double after = json_real_value(json_object_get(entry, "after"));
    text_table_row(t);
    text_table_cell(t, "%s", json_string_value(json_object_get(entry, "task")));
    text_table_cell(t, "%s", json_string_value(json_object_get(entry, "metric")));
    text_table_cell(t, "%.4f", before);
    text_table_cell(t, "%.4f", after);
    text_table_cell(t, "%+.4f", after - before);
}

static bool have_same_task(const json_t *entries, size_t i, size_t j)
{
    return json_equal(json_object_get(json_array_get(entries, i), "task"),
                      json_object_get(json_array_get(entries, j), "task"));
}

/* If entry i of "old_tasks" is the first one of its task, adds a row to the table for each metric of that task. */
static void add_rows_of_task(struct text_table *t, const json_t *entries, size_t i)
{
    for (size_t j = 0; j < json_array_size(entries); j++) {
        if (!have_same_task(entries, i, j)) continue;
        if (j < i) return;
        const json_t *entry = json_array_get(entries, j);
        const json_t *further = json_object_get(entry, "further");
        add_row(t, entry);
        for (size_t k = 0; k < json_array_size(further); k++) add_row(t, json_array_get(further, k));
    }
}

void old_tasks_log(const json_t *result)
{
    static const char *const headings[] = {"old task", "metric", "before", "after", "change"};
    const json_t *entries = json_object_get(result, "old_tasks");
    struct text_table t = {.left = 1U << 1};
    if (!entries) return;
    text_table_row(&t);
    for (size_t i = 0; i < sizeof headings / sizeof *headings; i++) text_table_cell(&t, "%s", headings[i]);
    for (size_t i = 0; i < json_array_size(entries); i++) add_rows_of_task(&t, entries, i);
    text_table_log(&t, LOG_INFO, "hot");
    text_table_free(&t);
}
