#include "cli/plan/whole_job.h"

#include <libgen.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/job/decide.h"
#include "common/base/os/memory_use.h"
#include "common/base/os/scratch.h"
#include "common/base/smaller.h"
#include "common/base/text/duration.h"
#include "common/store/ckpt/ckpt_attach.h"
#include "data/prepared/cache/catalog.h"
#include "data/raw/raw.h"

/* Scoring a row has no backward pass and no update, but it has the metrics. */
static const double SCORING_COST = 0.5;

/* ---- measuring ---- */

/* What this process has read and written so far, or 0 if the kernel does not tell. */
static uint64_t bytes_moved(void)
{
    enum { NAME = sizeof "rchar:" - 1 };
    FILE *f = fopen("/proc/self/io", "re");
    char line[64];
    uint64_t bytes = 0;
    while (f && fgets(line, sizeof line, f))
        if (!strncmp(line, "rchar:", NAME) || !strncmp(line, "wchar:", NAME))
            bytes += strtoull(line + NAME, NULL, 10);
    if (f) fclose(f);
    return bytes;
}

static uint64_t bytes_in_cache(const struct settings *s)
{
    struct catalog c;
    const uint64_t bytes = catalog_read(s->data.cache, &c, NULL) == ST_OK ? c.bytes : 0;
    catalog_close(&c);
    return bytes;
}

/* Splits of the same files have the same data set. */
static uint64_t bytes_of_sets(const struct session *s)
{
    const struct dataset *const own[] = {s->train, s->valid, s->eval};
    struct catalog c;
    uint64_t bytes = 0;
    const bool is_read = catalog_read(s->spec.settings->data.cache, &c, NULL) == ST_OK;
    for (size_t i = 0; is_read && i < c.n_sets; i++) {
        bool is_own = false;
        for (size_t k = 0; k < sizeof own / sizeof own[0]; k++)
            is_own |= own[k] && strstr(dataset_path(own[k]), c.sets[i].name);
        if (is_own) bytes += c.sets[i].bytes;
    }
    catalog_close(&c);
    return bytes;
}

void whole_job_begin(struct whole_job *w, const struct settings *s)
{
    cpu_account_open();
    *w = (struct whole_job){.prepare_cpu = cpu_account_read(),
                            .prepare_traffic = bytes_moved(),
                            .cache_bytes = bytes_in_cache(s)};
}

static struct planned_training training_of(const struct session *s)
{
    struct planned_training t = {.steps = session_total_steps(s),
                                 .epoch_steps = session_epoch_steps(s),
                                 .valid_rows = s->valid ? dataset_rows(s->valid) : 0,
                                 .test_rows = s->eval ? dataset_rows(s->eval) : 0};
    if (t.epoch_steps)
        t.rows = (double)dataset_expected_rows(s->train) * (double)t.steps /
                 (double)t.epoch_steps;
    return t;
}

/* Training skips a holdout that leaves no rows, and it reports any other fault itself. */
static enum status measure_earlier(struct settings *s, const struct settings *run,
                                   size_t hosts, struct planned_training *out,
                                   struct error *err)
{
    if (!s) return ST_OK;
    struct run_start start = {.run = run};
    struct job j = decide_alone(s, hosts);
    enum status st = decide_origin(s, &start, err);
    if (st == ST_OK) st = decide_steps(&j, &start, err);
    if (st == ST_OK) *out = training_of(j.session);
    decide_close(&start);
    session_close(j.session);
    if (st == ST_OK || st == ST_NOMEM || st == ST_IO) return st;
    log_line(LOG_WARN, "plan", "this estimate leaves out %s: %s",
             run ? "data.holdout" : "pretrain", err->text);
    return ST_OK;
}

/* A plan may come before its test files, and it must not use up a stream. */
static bool open_test(struct session *s)
{
    const struct source_cfg *eval = &s->spec.settings->data.eval;
    if (!eval->files.n) return true;
    if (eval->command.n || !strcmp(eval->files.v[0], SOURCE_STREAM) ||
        s->spec.settings->data.one_pass)
        return false;
    s->spec.uses |= SESSION_EVAL;
    return session_open_eval(s, &(struct error){0}) == ST_OK;
}

enum status whole_job_measure(struct whole_job *w, struct session *run, size_t hosts,
                              struct error *err)
{
    const struct settings *s = run->spec.settings;
    w->lacks_tests = !open_test(run) || s->data.valid.source.files.n;
    w->own = training_of(run);
    w->temporary_bytes = scratch_peak_bytes();
    TRY(measure_earlier(s->holdout, s, hosts, &w->holdout, err));
    TRY(measure_earlier(s->pretrain.settings, NULL, hosts, &w->pretrain, err));
    const double serial_before = w->prepare_cpu.serial_s;
    w->prepare_cpu = cpu_account_read();
    w->prepare_cpu.serial_s = fmax(w->prepare_cpu.serial_s - serial_before, 0);
    w->prepare_traffic = bytes_moved() - w->prepare_traffic;
    w->prepare_memory = memory_use_peak();
    w->kept_memory = memory_use_resident("", getpid());
    const uint64_t before = w->cache_bytes, now = bytes_in_cache(s);
    const uint64_t added = now > before ? now - before : 0;
    w->row_bytes = s->data.one_pass ? 0 : bytes_of_sets(run);
    w->cache_bytes =
        s->data.one_pass ? 0 : w->row_bytes + carried_bytes(run->spec.carried);
    w->was_cached = added < w->cache_bytes / 2;
    if (added > w->cache_bytes) w->cache_bytes = added;
    return ST_OK;
}

/* ---- estimating ---- */

/* How often a period ends in a training, whose end counts too. */
static double times_due(const struct every_cfg *every, const struct planned_training *t,
                        double seconds)
{
    double n = 0;
    if (!t->steps) return 1;
    if (every->steps) n += (double)t->steps / (double)every->steps;
    if (every->epochs > 0) n += (double)t->steps / (double)t->epoch_steps / every->epochs;
    if (every->seconds > 0) n += seconds / every->seconds;
    return fmax(ceil(n), 1);
}

static double scored_rows(const struct settings *s, const struct planned_training *t,
                          double seconds)
{
    const double rows =
        (double)t->test_rows +
        (double)t->valid_rows * times_due(&s->train.eval_every, t, seconds);
    return s->calibration.given ? 2 * rows : rows;
}

/* A checkpoint is written before the oldest is removed, and the best one stays too. */
static uint64_t most_checkpoints(const struct settings *s,
                                 const struct planned_training *t, double seconds)
{
    double saved = times_due(&s->checkpoint.every, t, seconds);
    if (s->train.early_stop) saved += times_due(&s->train.eval_every, t, seconds) - 1;
    return (uint64_t)fmin(saved,
                          fmax((double)s->checkpoint.keep, 2) + 1 + s->train.early_stop);
}

/* Of the folder, or of the nearest one above it that exists. */
static dev_t device_of(const char *folder)
{
    char copy[PATH_MAX], *path = copy;
    struct stat found = {0};
    snprintf(copy, sizeof copy, "%s", folder);
    while (stat(path, &found) != 0 && strlen(path) > 1) path = dirname(path);
    if (!found.st_dev && stat(".", &found) != 0) return 0;
    return found.st_dev;
}

/* Large files of counters are linked, so the checkpoints of a training have at most two copies of them.
 * On one file system, the first is the cache's own. */
static void add_checkpoints(struct whole_job *w, const struct settings *s,
                            const struct estimate *e, uint64_t n)
{
    const bool shares_cache =
        !s->data.one_pass && device_of(s->run_dir) == device_of(s->data.cache);
    const uint64_t copies =
        e->counters < CKPT_LINKED_BYTES ? n : smaller(n, 2) - shares_cache;
    w->n_checkpoints += n;
    w->run_bytes += n * (e->file - e->counters) + copies * e->counters;
}

void whole_job_estimate(struct whole_job *w, const struct settings *s,
                        const struct estimate *e, const struct step_speed *speed,
                        size_t cores, double disk_speed)
{
    const size_t hosts = speed->hosts;
    const double row_s = speed->rows_per_s > 0 ? 1 / speed->rows_per_s : 0;
    w->serial_s = w->prepare_cpu.serial_s / (double)hosts;
    w->prepare_s = w->serial_s + w->prepare_cpu.pooled_s / (double)(hosts * cores);
    w->traffic = w->prepare_traffic;
    w->disk_s = (double)w->traffic / disk_speed;
    w->pretrain_s = w->pretrain.rows * row_s;
    w->holdout_s = w->holdout.rows * row_s;
    w->train_s = w->own.rows * row_s;
    w->evaluate_s =
        SCORING_COST * row_s *
        (scored_rows(s, &w->own, w->train_s) + scored_rows(s, &w->holdout, w->holdout_s));
    add_checkpoints(w, s, e, most_checkpoints(s, &w->own, w->train_s));
    /* A finished first training keeps only its two newest checkpoints and its best one. */
    if (w->holdout.steps)
        add_checkpoints(w, s, e,
                        smaller(most_checkpoints(s, &w->holdout, w->holdout_s),
                                2 + s->train.early_stop));
    if (w->pretrain.steps)
        add_checkpoints(
            w, s, e, most_checkpoints(s->pretrain.settings, &w->pretrain, w->pretrain_s));
    w->host_memory =
        w->kept_memory +
        (hosts == 1 ? e->alone : e->worker + (e->memory + e->messages) / hosts);
    if (w->host_memory < w->prepare_memory) w->host_memory = w->prepare_memory;
}

/* ---- printing ---- */

static double total_s(const struct whole_job *w)
{
    return w->prepare_s + w->pretrain_s + w->holdout_s + w->train_s + w->evaluate_s +
           w->disk_s;
}

/* The temporary files are gone before the first checkpoint is written. */
static uint64_t peak_disk(const struct whole_job *w)
{
    return w->cache_bytes +
           (w->temporary_bytes > w->run_bytes ? w->temporary_bytes : w->run_bytes);
}

static void print_phase(const char *name, double seconds, const char *remark)
{
    char time[DURATION_SIZE];
    printf("  %-15s %s%s\n", name, duration_text(seconds, time), remark);
}

void whole_job_print(const struct whole_job *w)
{
    char time[DURATION_SIZE], a[ESTIMATE_SIZE];
    printf(
        "the whole job     about %s as configured, with up to %s of memory on a host\n",
        duration_text(total_s(w), time), estimate_size_text(w->host_memory, a));
    print_phase("preparing", w->prepare_s,
                w->was_cached ? ", since data.cache already has the data"
                              : " if all cores share it");
    if (w->pretrain.steps) print_phase("pretraining", w->pretrain_s, "");
    if (w->holdout.steps)
        print_phase("first training", w->holdout_s, " for data.holdout");
    print_phase("training", w->train_s, "");
    print_phase("evaluating", w->evaluate_s,
                w->lacks_tests ? ", without the files that only training reads" : "");
    printf("the disk          up to %s at one time\n",
           estimate_size_text(peak_disk(w), a));
    printf("  checkpoints     %s for %llu\n", estimate_size_text(w->run_bytes, a),
           (unsigned long long)w->n_checkpoints);
    printf("  data.cache      %s", estimate_size_text(w->cache_bytes, a));
    if (w->temporary_bytes)
        printf(", and %s of temporary files while preparing",
               estimate_size_text(w->temporary_bytes, a));
    putchar('\n');
}

json_t *whole_job_json(const struct whole_job *w)
{
    return json_pack(
        "{s:f, s:f, s:I, s:f, s:f, s:f, s:f, s:f, s:f, s:b, s:I, s:I, s:I, s:I, s:I, s:I, s:I}",
        "serial_s", w->serial_s, "disk_s", w->disk_s, "traffic_bytes", (json_int_t)w->traffic,
        "total_s", total_s(w), "prepare_s", w->prepare_s, "pretrain_s", w->pretrain_s,
        "holdout_s", w->holdout_s, "train_s", w->train_s, "evaluate_s", w->evaluate_s,
        "was_cached", w->was_cached, "holdout_steps", (json_int_t)w->holdout.steps,
        "host_memory", (json_int_t)w->host_memory, "checkpoints",
        (json_int_t)w->n_checkpoints, "run_bytes", (json_int_t)w->run_bytes,
        "cache_bytes", (json_int_t)w->cache_bytes, "temporary_bytes",
        (json_int_t)w->temporary_bytes, "disk_bytes", (json_int_t)peak_disk(w));
}
