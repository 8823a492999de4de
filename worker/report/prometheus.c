/* Keeps the values of all series, and writes them when they change or a heartbeat is due.
 * A file is replaced whole, and a failure to write it never stops the training. */
#include "worker/report/prometheus.h"

#include <assert.h>
#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/log.h"
#include "common/base/notice.h"
#include "common/remote/remote.h"
#include "common/base/os/atomic_file.h"
#include "common/base/text/raw_text.h"
#include "common/store/run_dir.h"

enum { HEARTBEAT_S = 15 };

#define HELD_OUT "On the latest pass, before its rows were learnt."

static const struct {
    const char *name, *label, *help;
} families[N_PROM_FAMILIES] = {
    [PROM_PASS] = {"pass", NULL, "The number of the latest pass."},
    [PROM_PASS_TIME] = {"pass_timestamp_seconds", NULL, "When the latest pass ended."},
    [PROM_LAG] = {"lag_seconds", NULL, "The age of the latest pass's newest file when the pass ended."},
    [PROM_BACKLOG] = {"backlog_files", NULL, "Complete files that were waiting when the latest pass ended."},
    [PROM_LEARNT] = {"passes_learnt_total", NULL, "Passes that were learnt."},
    [PROM_SET_ASIDE] = {"passes_set_aside_total", NULL, "Passes that were set aside."},
    [PROM_ROWS] = {"rows_total", NULL, "Rows that were learnt."},
    [PROM_SET_ASIDE_IN_A_ROW] = {"set_aside_in_a_row", NULL, "Passes that were set aside since the last learnt pass."},
    [PROM_HELD_IN_A_ROW] = {"held_in_a_row", NULL, "Passes learnt since the model was last fit."},
    [PROM_AUC] = {"auc", "task", HELD_OUT},
    [PROM_GAUC] = {"gauc", "task", HELD_OUT},
    [PROM_LOGLOSS] = {"logloss", "task", HELD_OUT},
    [PROM_PCOC] = {"pcoc", "task", HELD_OUT},
    [PROM_MAE] = {"mae", "task", HELD_OUT},
    [PROM_RECALL] = {"recall", "task", HELD_OUT},
    [PROM_POPULAR_RECALL] = {"popular_recall", "task", HELD_OUT},
    [PROM_LATELY_RECALL] = {"lately_recall", "task", HELD_OUT},
    [PROM_RMSE] = {"rmse", "task", HELD_OUT},
    [PROM_LABEL_MEAN] = {"label_mean", "task", HELD_OUT},
    [PROM_WITHHELD] = {"task_withheld", "task", "1 for a new task that is not served yet."},
    [PROM_VERSION] = {"version", NULL, "The newest published version; 0 if there is none."},
    [PROM_NOTICES] = {"notices_total", "kind",
                      "How often the job has waited, skipped or accepted something by itself."},
    [PROM_NOTICE_TIME] = {"notice_timestamp_seconds", "kind", "When the job last gave this notice; 0 if never."},
    [PROM_WAITING_SINCE] = {"waiting_since_timestamp_seconds", "kind",
                            "When the job began to wait; 0 if it is not waiting."},
    [PROM_HEARTBEAT] = {"heartbeat_timestamp_seconds", NULL, "When this file was written."},
};

struct prometheus {
    const struct settings *settings;
    const struct publisher *publisher;
    char run_dir[PATH_MAX];           /* an absolute path */
    json_t *values;                   /* the value of every series, as {metric family: {label: value}} */
    uint64_t counted[N_NOTICE_KINDS]; /* for each kind, how many of this process's notices are in `values` already */
    double earlier_since[N_NOTICE_KINDS]; /* by kind of notice: start of a wait that the last process left open */
    bool changed, warned;
    double written_s;
};

/* ---- values ---- */

static json_t *series_of(const struct prometheus *p, enum prometheus_family family)
{
    return json_object_get(p->values, families[family].name);
}

static double value_of(const struct prometheus *p, enum prometheus_family family, const char *label)
{
    return json_number_value(json_object_get(series_of(p, family), label));
}

/* Sets a value. Without memory the series is missing from the file, which is no reason to stop training. */
void prometheus_set(struct prometheus *p, enum prometheus_family family, const char *label, double value)
{
    assert(!families[family].label == !*label);
    const json_t *before = json_object_get(series_of(p, family), label);
    if (!isfinite(value) || (before && json_number_value(before) == value)) return;
    if (!series_of(p, family)) json_object_set_new(p->values, families[family].name, json_object());
    json_object_set_new(series_of(p, family), label, json_real(value));
    p->changed = true;
}

double prometheus_get(const struct prometheus *p, enum prometheus_family family)
{
    return value_of(p, family, "");
}

void prometheus_add(struct prometheus *p, enum prometheus_family family, double amount)
{
    prometheus_set(p, family, "", prometheus_get(p, family) + amount);
}

void prometheus_clear_tasks(struct prometheus *p)
{
    for (size_t family = PROM_AUC; family <= PROM_WITHHELD; family++) json_object_del(p->values, families[family].name);
    p->changed = true;
}

/* Updates the Prometheus series of notices. notice_count() counts from the start of this process, while the series
 * continue those of earlier processes. So only the notices since the last update are added, and a kind keeps its
 * stored time until it occurs again. */
static void take_notices(struct prometheus *p)
{
    for (enum notice_kind kind = 0; kind < N_NOTICE_KINDS; kind++) {
        const char *name = notice_name(kind);
        const struct notice_count count = notice_count(kind);
        double news = (double)(count.total - p->counted[kind]);
        double last = count.total ? count.last : value_of(p, PROM_NOTICE_TIME, name);
        prometheus_set(p, PROM_NOTICES, name, value_of(p, PROM_NOTICES, name) + news);
        prometheus_set(p, PROM_NOTICE_TIME, name, last);
        /* If the previous process of this job ended while it waited, as for a file, this process's first wait of
         * that kind keeps the old start time. Otherwise a job that cron restarts would never seem to wait long. */
        bool goes_on = count.since > 0 && count.total == 1 && p->earlier_since[kind] > 0;
        prometheus_set(p, PROM_WAITING_SINCE, name, goes_on ? p->earlier_since[kind] : count.since);
        p->counted[kind] = count.total;
    }
}

/* ---- the file ---- */

/* Writes a label of a series. The format wants UTF-8, which a path need not be. */
static void put_label(struct buffer *b, const char *name, const char *value)
{
    bool is_utf8 = raw_text_is_utf8(raw_text_of(value));
    buffer_printf(b, "%s=\"", name);
    for (const char *c = value; *c; c++) {
        if (*c == '"' || *c == '\\' || *c == '\n') buffer_puts(b, "\\");
        if (is_utf8 || !(*c & 0x80))
            buffer_add(b, *c == '\n' ? "n" : c, 1);
        else
            buffer_printf(b, "%%%02X", (unsigned char)*c);
    }
    buffer_puts(b, "\"");
}

/* Writes all series of a family. `run` is the name of the configuration, which several runs may share. The node
 * exporter drops series that are there twice, so `run_dir` tells them apart. */
static void put_family(const struct prometheus *p, enum prometheus_family family, struct buffer *b)
{
    const char *name = families[family].name, *label;
    json_t *series = series_of(p, family), *value;
    if (!json_object_size(series)) return;
    buffer_printf(b, "# HELP mtps_follow_%s %s\n# TYPE mtps_follow_%s %s\n", name, families[family].help, name,
                  strstr(name, "_total") ? "counter" : "gauge");
    json_object_foreach (series, label, value) {
        buffer_printf(b, "mtps_follow_%s", name);
        put_label(b, "{run", p->settings->name);
        buffer_puts(b, ",");
        if (families[family].label) {
            put_label(b, families[family].label, label);
            buffer_puts(b, ",");
        }
        put_label(b, "run_dir", p->run_dir);
        buffer_printf(b, "} %.15g\n", json_number_value(value));
    }
}

static void put_store_counts(const struct prometheus *p, struct buffer *b)
{
    struct buffer labels = {0};
    put_label(&labels, "run", p->settings->name);
    put_label(&labels, ",run_dir", p->run_dir);
    if (!labels.failed) remote_write_metrics(b, labels.text);
    buffer_close(&labels);
}

static enum status write_file(const struct prometheus *p, const char *name, const char *text, struct error *err)
{
    char path[PATH_MAX];
    if (!text) return mem_error(err, name, 4096);
    snprintf(path, sizeof path, "%s/%s", p->settings->run_dir, name);
    return atomic_file_write(path, text, strlen(text), ATOMIC_SYNC_NONE, err);
}

static enum status write_files(const struct prometheus *p, struct error *err)
{
    struct buffer text = {0};
    for (enum prometheus_family family = 0; family < N_PROM_FAMILIES; family++) put_family(p, family, &text);
    put_store_counts(p, &text);
    char *values = json_dumps(p->values, JSON_COMPACT);
    enum status st = write_file(p, RUN_GAUGES, text.failed ? NULL : text.text, err);
    if (st == ST_OK) st = write_file(p, RUN_GAUGES_JSON, values, err);
    buffer_close(&text);
    free(values);
    return st;
}

void prometheus_write(struct prometheus *p)
{
    struct error err;
    take_notices(p);
    prometheus_set(p, PROM_VERSION, "", p->publisher ? (double)publisher_newest(p->publisher) : 0);
    if (!p->changed && clock_seconds() - p->written_s < HEARTBEAT_S) return;
    prometheus_set(p, PROM_HEARTBEAT, "", clock_unix_seconds());
    p->written_s = clock_seconds();
    bool failed = write_files(p, &err) != ST_OK;
    if (failed && !p->warned)
        log_line(LOG_WARN, "report", "%s; training continues, but the file is out of date", err.text);
    p->changed = p->warned = failed;
}

enum status prometheus_open(const struct settings *s, const struct publisher *publisher, struct prometheus **out,
                            struct error *err)
{
    char path[PATH_MAX];
    run_dir_path(path, s->run_dir, RUN_GAUGES_JSON);
    json_t *values = json_load_file(path, 0, NULL);
    if (!json_is_object(values)) {
        json_decref(values);
        values = json_object();
    }
    struct prometheus *p = values ? mem_zeroed(1, sizeof *p) : NULL;
    if (!p) {
        json_decref(values);
        return mem_error(err, RUN_GAUGES, sizeof *p);
    }
    *p = (struct prometheus){.settings = s, .publisher = publisher, .values = values, .changed = true};
    if (!realpath(s->run_dir, p->run_dir)) snprintf(p->run_dir, sizeof p->run_dir, "%s", s->run_dir);
    /* The general series are created with 0 if the run has none yet. The counts of passes and rows are reset to 0
     * with each process. */
    for (enum prometheus_family family = 0; family < PROM_AUC; family++) prometheus_add(p, family, 0);
    for (enum prometheus_family family = PROM_LEARNT; family <= PROM_ROWS; family++) prometheus_set(p, family, "", 0);
    for (enum notice_kind kind = 0; kind < N_NOTICE_KINDS; kind++)
        p->earlier_since[kind] = value_of(p, PROM_WAITING_SINCE, notice_name(kind));
    *out = p;
    return ST_OK;
}

void prometheus_close(struct prometheus *p)
{
    if (!p) return;
    json_decref(p->values);
    mem_free(p);
}
