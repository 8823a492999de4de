/* Reports what a training has read (data_file.h). The log's lines are made from the JSON, so a resumed run prints
 * the same ones. */
#include "worker/report/data_file.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/store/run_dir.h"
#include "data/prepared/fit/overview.h"
#include "worker/session/session.h"

enum { TASKS_IN_LINE = 12 };

static const char *path_of(const struct session *s, char out[PATH_MAX])
{
    run_dir_path(out, s->spec.settings->run_dir, RUN_DATA_READ);
    return out;
}

/* ---- JSON ---- */

static json_t *rows_json(const struct dataset *d)
{
    if (!d) return NULL;
    const uint64_t n_bad = dataset_skipped(d), n_read = dataset_rows_all(d) + n_bad;
    return json_pack("{s:I, s:I, s:I, s:b}", "rows_read", (json_int_t)n_read, "rows_bad", (json_int_t)n_bad,
                     "rows_kept", (json_int_t)dataset_rows(d), "is_sample", dataset_expected_rows(d) > dataset_rows(d));
}

/* Returns a time as JSON; NULL if it has no date. */
static json_t *time_json(double seconds)
{
    const double beyond_all_dates = 1e15;
    struct tm t;
    if (!(fabs(seconds) < beyond_all_dates) || !gmtime_r(&(time_t){(time_t)floor(seconds)}, &t)) return NULL;
    return json_sprintf("%04d-%02d-%02dT%02d:%02d:%02dZ", t.tm_year + 1900, t.tm_mon + 1, t.tm_mday, t.tm_hour,
                        t.tm_min, t.tm_sec);
}

static json_t *overview_json(const struct session *s, const struct overview *o)
{
    json_t *tasks = json_array();
    for (size_t k = 0; k < o->n_tasks; k++) {
        const struct overview_labels *l = &o->labels[k];
        json_t *mean = l->n ? json_real(exact_sum_value(&l->sum) / (double)l->n) : NULL;
        json_array_append_new(tasks, json_pack("{s:s, s:I, s:f, s:o*}", "task", s->spec.settings->tasks[k].name,
                                               "labelled", (json_int_t)l->n, "labelled_share",
                                               (double)l->n / (double)dataset_rows(s->train), "mean", mean));
    }
    return json_pack("{s:{s:o*, s:o*, s:o}}", "training", "first_time", time_json(o->times.first), "last_time",
                     time_json(o->times.last), "labels", tasks);
}

json_t *data_file_json(const struct session *s)
{
    char path[PATH_MAX];
    const struct overview *o = overview_of(s->fit);
    json_t *train = rows_json(s->train);
    json_t *more = o ? overview_json(s, o) : json_load_file(path_of(s, path), 0, NULL);
    json_object_update_missing(train, json_object_get(more, "training"));
    json_decref(more);
    return json_pack("{s:o, s:o*, s:o*}", "training", train, "validation", rows_json(s->valid), "testing",
                     rows_json(s->eval));
}

/* ---- the log ---- */

static double number_of(const json_t *object, const char *key)
{
    return json_number_value(json_object_get(object, key));
}

static void put_time(struct buffer *line, const char *before, const json_t *time)
{
    const char *date = json_string_value(time), *clock = date ? strchr(date, 'T') : NULL;
    if (clock) buffer_printf(line, "%s%.*s %.5s", before, (int)(clock - date), date, clock + 1);
}

static void put_rows(struct buffer *line, const char *before, const json_t *doc, const char *purpose)
{
    const json_t *rows = json_object_get(doc, purpose);
    if (!rows) return;
    buffer_printf(line, "%s%.0f of %.0f%s rows for %s", before, number_of(rows, "rows_kept"),
                  number_of(rows, "rows_read"), json_is_true(json_object_get(rows, "is_sample")) ? " sampled" : "",
                  purpose);
    if (!json_object_get(rows, "first_time")) return;
    put_time(line, " (", json_object_get(rows, "first_time"));
    put_time(line, " to ", json_object_get(rows, "last_time"));
    buffer_puts(line, " UTC)");
}

static void put_tasks(struct buffer *line, const json_t *tasks)
{
    const size_t n = json_array_size(tasks);
    for (size_t k = 0; k < n && k < TASKS_IN_LINE; k++) {
        const json_t *task = json_array_get(tasks, k);
        const char *name = json_string_value(json_object_get(task, "task"));
        const double share = number_of(task, "labelled_share");
        /* Rounding must not hide that some rows have no label. */
        buffer_printf(line, "%s%s %.3g%%", k ? ", " : "labelled share and mean label: ", name ? name : "",
                      share < 1 ? fmin(100 * share, 99.9) : 100);
        if (share > 0) buffer_printf(line, " %.4g", number_of(task, "mean"));
    }
    if (n > TASKS_IN_LINE) buffer_printf(line, ", and %zu more in " RUN_DATA_READ, n - TASKS_IN_LINE);
}

/* A hot start has a line for each task of its own, so the labels are then a detail. */
static void log_lines(const struct settings *s, const json_t *doc, enum log_level level)
{
    const json_t *train = json_object_get(doc, "training");
    struct buffer rows = {0}, tasks = {0};
    put_rows(&rows, "kept ", doc, "training");
    put_rows(&rows, ", ", doc, "validation");
    put_rows(&rows, ", ", doc, "testing");
    put_tasks(&tasks, json_object_get(train, "labels"));
    if (rows.n && !rows.failed) log_line(level, "data", "%s", rows.text);
    if (tasks.n && !tasks.failed) log_line(s->hot_start.from ? LOG_DETAIL : level, "data", "%s", tasks.text);
    buffer_close(&rows);
    buffer_close(&tasks);
}

static enum status write_file(const struct session *s, const json_t *doc, struct error *err)
{
    char path[PATH_MAX], *text = json_dumps(doc, JSON_INDENT(1));
    if (!text) return mem_error(err, RUN_DATA_READ, 0);
    const enum status st = file_write_atomic(path_of(s, path), text, strlen(text), err);
    free(text);
    return st;
}

void data_file_show(const struct session *s)
{
    struct error why;
    json_t *doc = data_file_json(s);
    /* With data.holdout there are two trainings on the same files. The first, which has split_by set, logs its
     * summary of the data only as a detail, so that the user does not see it twice. */
    log_lines(s->spec.settings, doc, s->spec.settings->split_by ? LOG_DETAIL : LOG_INFO);
    if (overview_of(s->fit) && write_file(s, doc, &why) != ST_OK)
        log_line(LOG_WARN, "report", RUN_DATA_READ " could not be written: %s", why.text);
    json_decref(doc);
}
