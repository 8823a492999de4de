#include "worker/report/report.h"

#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/os/atomic_file.h"
#include "common/base/text/duration.h"
#include "common/base/log.h"
#include "common/base/log_share.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/store/run_log.h"
#include "worker/report/report_repeats.h"
#include "worker/report/statistics.h"
#include "worker/report/tensorboard.h"

#define REDRAW_S 0.25 /* between two lines of progress on a terminal */

enum report_file { FILE_METRICS, FILE_EVENTS, FILE_STATUS, FILE_ENVIRONMENT, N_FILES };
static const char *const file_names[N_FILES] = {RUN_LOG_METRICS, "the event file for TensorBoard", "status.json",
                                                "environment.json"};

struct report {
    const struct settings *settings; /* borrowed */
    char *dir;
    struct append_file metrics;
    struct tensorboard *tensorboard; /* the same for TensorBoard */
    uint64_t step; /* where training is */
    uint64_t total_steps;      /* of the run; 0: not known yet */
    uint64_t first_step;       /* where this process began to train, at began_s */
    double began_s, left_s;    /* left_s: until the last step, at the speed since then */
    uint64_t epoch_steps;
    double epoch_offset; /* not 0 after a change of the batch size */
    double drawn_s;
    char measured[1024]; /* speed, losses and times of the latest report */
    char valid[256];     /* the latest validation, for terminals */
    char faults[HEALTH_FAULTS_SIZE]; /* in the latest evaluation; earlier ones may pass */
    bool warned[N_FILES];
    bool is_on_trial, has_only_metrics;
    json_t *old_status; /* from before the trial, or NULL */
};

/* Trouble with these files does not stop the run, and is reported once for each. */
static void warn(struct report *r, enum report_file file, const char *why)
{
    if (r->warned[file]) return;
    r->warned[file] = true;
    log_line(LOG_WARN, "report", "%s cannot be written (%s); training continues, but the file may be incomplete",
             file_names[file], why);
}

/* Replaces a short file's contents without a new block, which a full disk does not have. A reader may see
 * a mixture, so this is a last resort. */
static bool overwrite(const char *path, const char *text)
{
    size_t n = strlen(text);
    int fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0) return false;
    bool done = pwrite(fd, text, n, 0) == (ssize_t)n && ftruncate(fd, (off_t)n) == 0;
    return close(fd) == 0 && done;
}

/* With all digits, so that report_last_result gives the same numbers. last: no later write will correct
 * the file if this one fails. */
static enum status put_json(const char *dir, const char *name, const json_t *doc, bool last, struct error *err)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    char *text = json_dumps(doc, JSON_INDENT(2) | JSON_REAL_PRECISION(17));
    if (!text) return mem_error(err, name, 1024);
    /* Training waits for this, and the status of a running job is void after a power cut anyway. */
    bool is_transient = !last && !strcmp(name, file_names[FILE_STATUS]);
    enum status st = atomic_file_write(path, text, strlen(text), is_transient ? ATOMIC_SYNC_NONE : ATOMIC_SYNC_ALL, err);
    if (st != ST_OK && last && overwrite(path, text)) st = ST_OK;
    free(text);
    return st;
}

static void write_json(struct report *r, enum report_file file, const json_t *doc, bool last)
{
    struct error err;
    if (r->has_only_metrics) return;
    if (put_json(r->dir, file_names[file], doc, last, &err) != ST_OK) warn(r, file, err.text);
}

static void append_metrics(struct report *r, const char *kind, uint64_t step, json_t *line)
{
    tensorboard_add_scalars(r->tensorboard, line, kind, step, clock_unix_seconds());
    json_object_set_new(line, "t", json_real(floor(clock_unix_seconds() * 1e3) / 1e3));
    json_object_set_new(line, "kind", json_string(kind));
    json_object_set_new(line, "step", json_integer((json_int_t)step));
    if (!run_log_add(&r->metrics, line, JSON_REAL_PRECISION(13) | JSON_SORT_KEYS))
        warn(r, FILE_METRICS, strerror(errno));
    if (tensorboard_lost(r->tensorboard)) warn(r, FILE_EVENTS, strerror(tensorboard_lost(r->tensorboard)));
    json_decref(line);
}

static void write_environment(struct report *r)
{
    char host[256] = "";
    gethostname(host, sizeof host - 1);
    char cpu[256] = "";
    FILE *f = fopen("/proc/cpuinfo", "r");
    for (char line[256]; f && fgets(line, sizeof line, f);)
        if (sscanf(line, "model name : %255[^\n]", cpu) == 1) break;
    if (f) fclose(f);
    json_t *doc = json_pack("{s:s, s:s, s:i, s:i}", "host", host, "cpu", cpu, "cores",
                            (int)sysconf(_SC_NPROCESSORS_ONLN), "pid", (int)getpid());
    char folder[4096];
    const char *home = r->settings->home ? r->settings->home : getcwd(folder, sizeof folder);
    if (doc && home) json_object_set_new(doc, "directory", json_string(home));
    if (doc) write_json(r, FILE_ENVIRONMENT, doc, false);
    json_decref(doc);
}

enum status report_settings(struct report *r, struct error *err)
{
    char path[4096], *text;
    TRY(settings_print(r->settings, false, &text, err));
    snprintf(path, sizeof path, "%s/config.yaml", r->dir);
    enum status st = file_write_atomic(path, text, strlen(text), err);
    mem_free(text);
    return st;
}

enum status report_open_on_trial(const char *run_dir, const struct settings *s, struct report **out,
                                 struct error *err)
{
    struct report *r = mem_zeroed(1, sizeof *r);
    if (!r || !(r->dir = mem_strdup(run_dir))) {
        mem_free(r);
        return mem_error(err, "report", sizeof *r);
    }
    r->settings = s;
    r->is_on_trial = true;
    atomic_file_sweep(run_dir); /* a killed job may have left a temporary status.json */
    char path[4096];
    snprintf(path, sizeof path, "%s/%s", run_dir, file_names[FILE_STATUS]);
    r->old_status = json_load_file(path, 0, NULL);
    *out = r;
    return ST_OK;
}

void report_accept(struct report *r)
{
    if (!r->is_on_trial) return;
    r->is_on_trial = false;
    char path[4096];
    snprintf(path, sizeof path, "%s/" RUN_LOG_METRICS, r->dir);
    if (!append_file_open_lines(path, &r->metrics)) warn(r, FILE_METRICS, strerror(errno));
    if (r->has_only_metrics) return;
    r->tensorboard = tensorboard_open(r->dir, clock_unix_seconds());
    if (!r->tensorboard) warn(r, FILE_EVENTS, strerror(errno));
    tensorboard_add_hparams(r->tensorboard, r->settings, clock_unix_seconds());
    write_environment(r);
}

enum status report_open(const char *run_dir, const struct settings *s, struct report **out,
                        struct error *err)
{
    struct report *r = NULL;
    TRY(report_open_on_trial(run_dir, s, &r, err));
    enum status st = report_settings(r, err);
    if (st != ST_OK) {
        report_close(r);
        return st;
    }
    report_accept(r);
    *out = r;
    return ST_OK;
}

enum status report_open_metrics(const char *run_dir, const struct settings *s, struct report **out, struct error *err)
{
    TRY(report_open_on_trial(run_dir, s, out, err));
    (*out)->has_only_metrics = true;
    report_accept(*out);
    return ST_OK;
}

void report_close(struct report *r)
{
    if (!r) return;
    append_file_close(&r->metrics);
    tensorboard_close(r->tensorboard);
    json_decref(r->old_status);
    mem_free(r->dir);
    mem_free(r);
}

/* st: how the job ends; ST_COUNT while it runs. */
static json_t *status_json(const char *state, json_int_t step, const char *message, enum status st)
{
    json_t *doc = json_pack("{s:s, s:I, s:f, s:i, s:s}", "state", state, "step", step, "time", clock_unix_seconds(),
                            "pid", (int)getpid(), "message", message ? message : "");
    if (doc && st != ST_COUNT) json_object_set_new(doc, "code", json_integer(status_exit_code(st)));
    return doc;
}

static void put_state(struct report *r, const char *state, uint64_t step, const char *message,
                      enum status st)
{
    r->step = step;
    json_t *doc = status_json(state, (json_int_t)step, message, st);
    if (doc && r->total_steps)
        json_object_set_new(doc, "total_steps", json_integer((json_int_t)r->total_steps));
    if (doc && r->total_steps && st == ST_COUNT)
        json_object_set_new(doc, "left_s", json_real(round(r->left_s)));
    if (doc) write_json(r, FILE_STATUS, doc, st != ST_COUNT);
    json_decref(doc);
}

void report_state(struct report *r, const char *state, uint64_t step, const char *message)
{
    if (!r) return;
    if (!strcmp(state, "paused")) r->began_s = 0; /* waiting says nothing of the speed */
    if (!r->began_s && !strcmp(state, "running")) {
        r->began_s = clock_seconds();
        r->first_step = step;
        tensorboard_start_at(r->tensorboard, step + 1, clock_unix_seconds()); /* a resumed run repeats later steps */
    }
    put_state(r, state, step, message, strcmp(state, "done") ? ST_COUNT : ST_OK);
}

void report_end(struct report *r, enum status st, const char *message)
{
    if (r && *r->valid && log_progress_is_in_place()) log_line(LOG_BRIEF, "valid", "%s", r->valid);
    log_progress_end();
    const bool is_refused = st == ST_USAGE || st == ST_DATA || st == ST_NOINPUT || st == ST_MISMATCH;
    if (r && r->is_on_trial && r->old_status && is_refused) write_json(r, FILE_STATUS, r->old_status, true);
    else if (r) put_state(r, st == ST_STOPPED ? "stopped" : "failed", r->step, message, st);
}

void report_failed(const char *run_dir, enum status st, const char *message)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/status.json", run_dir);
    json_t *last = json_load_file(path, 0, NULL);
    if (!last) return;
    json_int_t step = json_integer_value(json_object_get(last, "step"));
    json_t *doc = status_json("failed", step, message, st);
    struct error ignored;
    if (doc && put_json(run_dir, "status.json", doc, true, &ignored) != ST_OK)
        log_line(LOG_WARN, "report", "status.json: %s", ignored.text);
    json_decref(doc);
    json_decref(last);
}

static json_t *times_json(const struct stage_times *t)
{
    return json_pack("{s:f, s:f, s:f, s:f, s:f}", "read", t->read, "keys", t->keys, "wait",
                     t->wait, "model", t->model, "apply", t->apply);
}

/* How long it takes, evaluations and checkpoints included; says it for people in out. */
static void tell_left(struct report *r, const struct progress *p, char *out, size_t size)
{
    char run[DURATION_SIZE], epoch[DURATION_SIZE];
    *out = '\0';
    r->total_steps = p->total_steps;
    if (p->step <= r->first_step || p->step >= p->total_steps) {
        r->left_s = 0;
        return;
    }
    double step_s = (clock_seconds() - r->began_s) / (double)(p->step - r->first_step);
    r->left_s = step_s * (double)(p->total_steps - p->step);
    double epoch_s = step_s * (ceil(p->epoch) - p->epoch) * (double)p->epoch_steps;
    int n = snprintf(out, size, "%s left", duration_text(r->left_s, run));
    if (epoch_s >= 1 && epoch_s < 0.99 * r->left_s)
        snprintf(out + n, size - (size_t)n, ", %s in this epoch", duration_text(epoch_s, epoch));
}

/* logged: in pipes and the log file too. */
static void draw_progress(struct report *r, const struct progress *p, bool logged)
{
    char left[2 * DURATION_SIZE + 32], text[sizeof r->measured + 128];
    tell_left(r, p, left, sizeof left);
    if (p->total_steps)
        snprintf(text, sizeof text, "step %llu/%llu  epoch %.2f  %s", (unsigned long long)p->step,
                 (unsigned long long)p->total_steps, p->epoch, r->measured);
    else
        snprintf(text, sizeof text, "step %llu  %s", (unsigned long long)p->step, r->measured);
    if (logged) log_share(p->step, p->total_steps);
    if (logged) log_progress("train", left, r->valid, text);
    else log_progress_again(left, r->valid, text);
    r->drawn_s = clock_seconds();
}

/* Between reports, step and time left move on. */
static void redraw_progress(struct report *r)
{
    if (!r->total_steps) {
        if (*r->valid) log_progress_again("", r->valid, "");
        r->drawn_s = clock_seconds();
        return;
    }
    struct progress p = {.step = r->step,
                         .total_steps = r->total_steps,
                         .epoch_steps = r->epoch_steps,
                         .epoch = (double)r->step / (double)r->epoch_steps + r->epoch_offset};
    draw_progress(r, &p, false);
}

void report_at(struct report *r, uint64_t step)
{
    if (!r) return;
    r->step = step;
    if (clock_seconds() - r->drawn_s >= REDRAW_S) redraw_progress(r);
}

static void say_progress(struct report *r, const struct progress *p)
{
    const struct settings *s = r->settings;
    char *text = r->measured;
    const size_t size = sizeof r->measured;
    int n = snprintf(text, size, "%.1fk rows/s", p->rows_per_s / 1e3);
    for (size_t k = 0; k < s->n_tasks && n > 0 && (size_t)n < size; k++)
        n += snprintf(text + n, size - (size_t)n, "  loss.%s %.4f", s->tasks[k].name,
                      p->loss[k]);
    const struct stage_times *t = &p->times;
    double all = t->read + t->keys + t->wait + t->model + t->apply;
    if (all > 0 && n > 0 && (size_t)n < size)
        snprintf(text + n, size - (size_t)n,
                 "  time read %.0f%% keys %.0f%% wait %.0f%% model %.0f%% apply %.0f%%",
                 100 * t->read / all, 100 * t->keys / all, 100 * t->wait / all,
                 100 * t->model / all, 100 * t->apply / all);
    draw_progress(r, p, true);
}

static json_t *per_task(const struct settings *s, const double *v)
{
    json_t *o = json_object();
    for (size_t k = 0; k < s->n_tasks; k++)
        json_object_set_new(o, s->tasks[k].name, json_real(v[k]));
    return o;
}

void report_progress(struct report *r, const struct progress *p)
{
    if (!r) return;
    r->epoch_steps = p->epoch_steps;
    r->epoch_offset = p->epoch - (double)p->step / (double)p->epoch_steps;
    say_progress(r, p);
    json_t *line = json_pack("{s:f, s:I, s:I, s:I, s:f, s:o}", "epoch", p->epoch, "rows",
                             (json_int_t)p->rows, "updates", (json_int_t)p->updates, "skipped",
                             (json_int_t)p->skipped, "rows_per_s", p->rows_per_s, "times",
                             times_json(&p->times));
    if (!line) return;
    json_object_set_new(line, "total_steps", json_integer((json_int_t)p->total_steps));
    json_object_set_new(line, "batch_size", json_integer((json_int_t)r->settings->train.batch_size));
    json_object_set_new(line, "loss", per_task(r->settings, p->loss));
    json_object_set_new(line, "tables",
                        json_pack("{s:I, s:I, s:I}", "rows", (json_int_t)p->servers->rows, "bytes",
                                  (json_int_t)p->servers->bytes, "evicted", (json_int_t)p->servers->evicted));
    if (p->weight) json_object_set_new(line, "weights", per_task(r->settings, p->weight));
    if (r->settings->train.staleness || r->settings->train.network_staleness)
        json_object_set_new(line, "staleness",
                            json_pack("{s:I, s:I}", "rows", (json_int_t)p->rows_lag, "network",
                                      (json_int_t)p->network_lag));
    if (p->ranks) json_object_update(line, p->ranks);
    append_metrics(r, "train", p->step, line);
    report_state(r, "running", p->step, NULL);
}

static void set_number(json_t *object, const char *name, double v)
{
    if (isfinite(v)) json_object_set_new(object, name, json_real(v));
}

static void set_named(json_t *object, const struct metric_result *m, const struct metric_named *named)
{
    char name[128 + TOP_NAME_BYTES];
    snprintf(name, sizeof name, "%s.gauc", named->name);
    set_number(object, name, named->gauc);
    snprintf(name, sizeof name, "%s.gxauc", named->name);
    set_number(object, name, named->gxauc);
    for (size_t i = 0; i < m->n_top; i++) {
        snprintf(name, sizeof name, "%s.ndcg@%zu", named->name, m->top[i].k);
        set_number(object, name, named->ndcg[i]);
    }
}

static void set_at_k(json_t *object, const char *metric, size_t k, double v)
{
    char name[2 * TOP_NAME_BYTES];
    snprintf(name, sizeof name, "%s@%zu", metric, k);
    set_number(object, name, v);
}

static void set_retrieval(json_t *object, const struct metric_result *m)
{
    const struct metric_retrieval *r = &m->retrieval;
    for (size_t i = 0; i < m->n_top; i++)
        set_at_k(object, "coverage", m->top[i].k, r->coverage[i]);
    for (size_t i = 0; i < m->n_top; i++) {
        set_at_k(object, "served.ndcg", m->top[i].k, r->served[i].ndcg);
        set_at_k(object, "served.recall", m->top[i].k, r->served[i].recall);
    }
    for (size_t i = 0; i < m->n_top; i++) {
        set_at_k(object, "lately.ndcg", m->top[i].k, r->lately[i].ndcg);
        set_at_k(object, "lately.recall", m->top[i].k, r->lately[i].recall);
    }
    for (size_t i = 0; i < m->n_top; i++) {
        set_at_k(object, "popular.ndcg", m->top[i].k, r->popular[i].ndcg);
        set_at_k(object, "popular.recall", m->top[i].k, r->popular[i].recall);
        set_at_k(object, "popular.coverage", m->top[i].k, r->popular_coverage[i]);
    }
    set_number(object, "unreachable", r->unreachable);
    set_number(object, "unreachable.seen", r->seen);
    set_number(object, "unknown_users", r->unknown);
    report_repeats_add(object, m);
    json_object_set_new(object, "users", json_integer((json_int_t)r->users));
}

static void set_item_rate(json_t *object, const struct metric_result *m)
{
    if (!m->item_rate.lists.n) return;
    set_number(object, "item_rate.list_auc", m->item_rate.lists.auc);
    set_number(object, "item_rate.mrr", m->item_rate.lists.mrr);
    for (size_t i = 0; i < m->n_top; i++)
        set_at_k(object, "item_rate.ndcg", m->top[i].k, m->item_rate.ndcg[i]);
}

static void set_new_items(json_t *object, const struct metric_result *m)
{
    const struct metric_new_items *n = &m->new_items;
    if (n->users) {
        set_at_k(object, "new_items.recall", m->top[0].k, n->model.recall);
        set_at_k(object, "new_items.cosine.recall", m->top[0].k, n->cosine.recall);
        set_at_k(object, "new_items.error", m->top[0].k, n->recall_error);
        json_object_set_new(object, "new_items.items", json_integer((json_int_t)n->items));
        json_object_set_new(object, "new_items.users", json_integer((json_int_t)n->users));
    }
    if (!n->rows) return;
    set_number(object, "new_items.auc", n->model.auc);
    set_number(object, "new_items.cosine.auc", n->cosine.auc);
    set_number(object, "new_items.gauc", n->model.gauc);
    set_number(object, "new_items.cosine.gauc", n->cosine.gauc);
    set_number(object, "new_items.xauc", n->model.xauc);
    set_number(object, "new_items.cosine.xauc", n->cosine.xauc);
    set_number(object, "new_items.gxauc", n->model.gxauc);
    set_number(object, "new_items.cosine.gxauc", n->cosine.gxauc);
    set_number(object, "new_items.logloss", n->logloss);
    set_number(object, "new_items.pcoc", n->pcoc);
    json_object_set_new(object, "new_items.rows", json_integer((json_int_t)n->rows));
}

json_t *report_metric_json(const struct metric_result *m)
{
    json_t *o = json_object();
    size_t next = 0; /* the metrics at each K stand where the table has the first of them */
    for (; !metric_entries[next]->has_k; next++)
        set_number(o, metric_names[next], metric_get(m, (struct metric_at){next, 0}));
    for (size_t top = 0; top < m->n_top; top++)
        for (size_t i = next; metric_entries[i]; i++)
            if (metric_entries[i]->has_k)
                set_at_k(o, metric_names[i], m->top[top].k, metric_get(m, (struct metric_at){i, top}));
    if (m->retrieval.users) set_retrieval(o, m);
    for (size_t i = 0; i < m->n_named; i++) set_named(o, m, &m->named[i]);
    for (; metric_entries[next]; next++)
        if (!metric_entries[next]->has_k)
            set_number(o, metric_names[next], metric_get(m, (struct metric_at){next, 0}));
    if (m->lists.n) set_item_rate(o, m);
    set_new_items(o, m);
    json_object_set_new(o, "rows", json_integer((json_int_t)m->rows));
    return o;
}

json_t *report_scores_json(const struct settings *s, const struct metric_result *results)
{
    json_t *tasks = json_object();
    for (size_t k = 0; k < s->n_scores; k++)
        json_object_set_new(tasks, s->scores[k].name, report_metric_json(&results[k]));
    return tasks;
}

json_t *report_members_json(const struct settings *s, const struct metric_result *results, size_t n)
{
    json_t *all = json_object();
    for (size_t k = 0; k < s->n_scores; k++) {
        json_t *own = json_array();
        for (size_t i = 0; i < n; i++)
            json_array_append_new(own, report_metric_json(&results[(i + 1) * s->n_scores + k]));
        json_object_set_new(all, s->scores[k].name, own);
    }
    return all;
}

char *report_members_line(const struct settings *s, const struct metric_result *results, size_t n,
                          size_t score)
{
    char text[1024];
    bool has_auc = isfinite(results[score].auc);
    int at = snprintf(text, sizeof text, "%-12s  members %s", s->scores[score].name, has_auc ? "auc" : "mae");
    for (size_t i = 0; i < n && at > 0 && (size_t)at < sizeof text; i++) {
        const struct metric_result *own = &results[(i + 1) * s->n_scores + score];
        at += snprintf(text + at, sizeof text - (size_t)at, " %.5f", has_auc ? own->auc : own->mae);
    }
    return mem_strdup(text);
}

json_t *report_calibration_json(const struct settings *s, const struct metric_result *results)
{
    json_t *all = json_object();
    for (size_t k = 0; k < s->n_scores; k++) {
        if (!isfinite(results[k].auc) || results[k].rows < METRIC_TENTHS) continue;
        json_t *tenths = json_array();
        for (size_t t = 0; t < METRIC_TENTHS; t++)
            json_array_append_new(tenths, json_pack("[f, f]", results[k].tenths[t].prediction,
                                                    results[k].tenths[t].label));
        json_object_set_new(all, s->scores[k].name, tenths);
    }
    return all;
}

char *report_metric_line(const char *task, const struct metric_result *m)
{
    json_t *metrics = report_metric_json(m), *value;
    const char *name;
    struct buffer line = {0};
    char *text;
    buffer_printf(&line, "%-12s", task);
    json_object_foreach(metrics, name, value)
        if (json_is_real(value) && !report_repeats_has(name))
            buffer_printf(&line, "  %s %.5f", name, json_real_value(value));
    json_decref(metrics);
    if (m->retrieval.users)
        buffer_printf(&line, "  users %llu", (unsigned long long)m->retrieval.users);
    buffer_printf(&line, "  rows %llu", (unsigned long long)m->rows);
    return buffer_take(&line, &text, NULL) == ST_OK ? text : NULL;
}

/* "valid auc click 0.7221 like 0.6440" in the line of progress, where that stays in place,
 * and else in a line of its own. */
static void show_valid(struct report *r, uint64_t step, const struct metric_result *results)
{
    size_t n = (size_t)snprintf(r->valid, sizeof r->valid,
                                r->settings->n_ranking_tasks ? "valid auc" : "valid");
    for (size_t k = 0; k < r->settings->n_scores && n < sizeof r->valid; k++) {
        double auc = isfinite(results[k].auc) ? results[k].auc : results[k].xauc;
        if (results[k].retrieval.users)
            n += (size_t)snprintf(r->valid + n, sizeof r->valid - n, " %s recall@%zu %.4f",
                                  r->settings->scores[k].name, results[k].top[0].k, results[k].top[0].recall);
        if (!isfinite(auc) || n >= sizeof r->valid) continue;
        n += (size_t)snprintf(r->valid + n, sizeof r->valid - n, " %s %s%.4f",
                              r->settings->scores[k].name, isfinite(results[k].auc) ? "" : "xauc ", auc);
    }
    if (log_progress_is_in_place()) redraw_progress(r);
    else log_line(LOG_BRIEF, "valid", "step %llu  %s", (unsigned long long)step, r->valid);
}

void report_metrics(struct report *r, struct measured_rows rows, uint64_t step,
                    const struct metric_result *results, size_t n_members,
                    const struct health_result *health)
{
    if (!r) return;
    const char *kind = rows.kind;
    bool valid = !strcmp(kind, "valid");
    json_t *line = json_object(), *tasks = json_object();
    for (size_t k = 0; k < r->settings->n_scores; k++) {
        const char *task = r->settings->scores[k].name;
        json_object_set_new(tasks, task, report_metric_json(&results[k]));
        tensorboard_add_histogram(r->tensorboard, &results[k], kind, task, step, clock_unix_seconds());
        char *text = report_metric_line(task, &results[k]);
        log_line(LOG_DETAIL, kind, "%s", text ? text : task);
        mem_free(text);
        text = n_members ? report_members_line(r->settings, results, n_members, k) : NULL;
        if (text) log_line(LOG_DETAIL, kind, "%s", text);
        mem_free(text);
    }
    json_object_set_new(line, "tasks", tasks);
    statistics_add_json(r->settings, results, line);
    if (rows.note) json_object_set_new(line, "note", json_string(rows.note));
    if (n_members) json_object_set_new(line, "members", report_members_json(r->settings, results, n_members));
    report_health_json(r->settings, health, line);
    char text[512];
    report_health_line(r->settings, health, text, sizeof text);
    if (*text) log_line(LOG_DETAIL, kind, "%s", text);
    report_health_faults(r->settings, health, results, r->faults);
    if (valid) show_valid(r, step, results);
    append_metrics(r, kind, step, line);
}

void report_commit(struct report *r, uint64_t step, const char *path, double seconds)
{
    if (!r) return;
    json_t *line = json_pack("{s:s, s:f}", "path", path, "seconds", seconds);
    if (line) append_metrics(r, "checkpoint", step, line);
}

void report_line(struct report *r, const char *kind, uint64_t step, json_t *line)
{
    if (r && line) append_metrics(r, kind, step, line);
    else json_decref(line);
}

/* Keeps the whole lines among the last `bytes`. */
static void keep_newest_metrics(struct report *r, const char *path, uint64_t bytes)
{
    char *text;
    size_t n;
    struct error err;
    enum status st = file_read_all(path, &text, &n, SIZE_MAX - 1, &err);
    if (st == ST_OK) {
        const char *end = n > bytes ? memchr(text + n - bytes, '\n', bytes) : NULL;
        if (end) st = file_write_atomic(path, end + 1, (size_t)(text + n - end - 1), &err);
        mem_free(text);
    }
    if (st != ST_OK) warn(r, FILE_METRICS, err.text);
    append_file_close(&r->metrics);
    if (!append_file_open_lines(path, &r->metrics)) warn(r, FILE_METRICS, strerror(errno));
}

void report_trim(struct report *r, uint64_t max_bytes)
{
    char path[4096];
    struct stat s;
    if (!r) return;
    snprintf(path, sizeof path, "%s/" RUN_LOG_METRICS, r->dir);
    if (stat(path, &s) == 0 && (uint64_t)s.st_size > max_bytes) keep_newest_metrics(r, path, max_bytes / 2);
    r->tensorboard = tensorboard_trim(r->tensorboard, r->dir, max_bytes, clock_unix_seconds());
}

enum status report_result(struct report *r, const json_t *result, struct error *err)
{
    char path[4096];
    if (r && *r->faults) log_line(LOG_INFO, "model", "%s", r->faults);
    enum status st = r ? put_json(r->dir, "result.json", result, false, err) : ST_OK;
    if (st == ST_OK) return ST_OK;
    snprintf(path, sizeof path, "%s/result.json", r->dir);
    unlink(path); /* the result of a shorter run would pass for this one's */
    return error_hint(err, ST_IO, "the model is saved; repeat the command once the file can be written");
}

json_t *report_last_result(const char *run_dir)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/result.json", run_dir);
    return json_load_file(path, 0, NULL);
}
