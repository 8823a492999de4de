#include "cli/plan/whole_job.h"

#include <libgen.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/job/decide.h"
#include "common/base/os/scratch.h"
#include "common/base/os/spill_file.h"
#include "common/base/smaller.h"
#include "common/base/text/duration.h"
#include "common/store/ckpt/ckpt_attach.h"
#include "data/prepared/cache/catalog.h"
#include "data/prepared/rows/layout.h"
#include "worker/eval/source_scores.h"

/* The assumed time of evaluating retrieval on one row, as a share of the time of training on one. It is not
 * measured. */
static const double RETRIEVAL_COST = 0.5;

/* ---- measuring ---- */

/* Measures the sizes of the raw files. Objects in a store, and the output of a command, do not come from the shared
 * disk. */
static void measure_files(struct whole_job *w, const struct data_cfg *data)
{
    w->log_bytes = source_file_bytes(&data->train);
    if (!layout_shares_filters(&data->train, &data->eval)) w->log_bytes += source_file_bytes(&data->eval);
    for (size_t i = 0; i < data->n_joins; i++) w->side_bytes += source_file_bytes(&data->joins[i].source);
    w->spilled_bytes = spill_file_fallback_bytes();
}

static uint64_t bytes_in_cache(const struct settings *s)
{
    struct catalog c;
    const uint64_t bytes = catalog_read(s->data.cache, &c, NULL) == ST_OK ? c.bytes : 0;
    catalog_close(&c);
    return bytes;
}

/* The bytes of the session's prepared data sets. Splits of the same files have the same data set. */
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
    *w = (struct whole_job){.prepare_cpu = cpu_account_read(), .cache_bytes = bytes_in_cache(s)};
}

static struct planned_training training_of(const struct session *s)
{
    struct planned_training t = {.steps = session_total_steps(s),
                                 .epoch_steps = session_epoch_steps(s),
                                 .valid_rows = s->valid ? dataset_rows(s->valid) : 0,
                                 .test_rows = s->eval ? dataset_rows(s->eval) : 0};
    if (t.epoch_steps) t.rows = (double)dataset_expected_rows(s->train) * (double)t.steps / (double)t.epoch_steps;
    t.taught_rows = source_scores_n_rows(s);
    t.score_bytes = source_scores_bytes(s);
    return t;
}

/* Prepares and measures the data of a training that precedes the main one: the pretraining, or with `run`,
 * data.holdout's first training. A failure is ignored, since training skips a holdout that leaves no rows, and
 * reports any other fault itself. */
static enum status measure_earlier(struct whole_job *w, struct settings *s, const struct settings *run, size_t hosts,
                                   struct error *err)
{
    if (!s) return ST_OK;
    struct run_start start = {.run = run};
    struct job j = decide_alone(s, hosts);
    enum status st = decide_origin(s, &start, err);
    if (st == ST_OK) st = decide_steps(&j, &start, err);
    if (st == ST_OK) *(run ? &w->holdout : &w->pretrain) = training_of(j.session);
    const bool has_model = st == ST_OK && decide_model(&j, &start, &(struct error){0}) == ST_OK;
    if (has_model) memory_facts_add(&w->facts, j.session);
    decide_close(&start);
    if (has_model && !run)
        w->pretraining = j.session;
    else
        session_close(j.session);
    if (st == ST_OK || st == ST_NOMEM || st == ST_IO) return st;
    log_line(LOG_WARN, "plan", "this estimate leaves out %s: %s", run ? "data.holdout" : "pretrain", err->text);
    return ST_OK;
}

/* Opens the test rows, and returns false if the run has some that cannot be opened now. Their files may not exist
 * yet, and reading a stream or a command's output would use it up. */
static bool open_test(struct session *s)
{
    const struct source_cfg *eval = &s->spec.settings->data.eval;
    if (!eval->files.n) return true;
    if (eval->command.n || !strcmp(eval->files.v[0], SOURCE_STREAM) || s->spec.settings->data.one_pass) return false;
    s->spec.uses |= SESSION_EVAL;
    return session_open_eval(s, &(struct error){0}) == ST_OK;
}

enum status whole_job_measure(struct whole_job *w, struct session *run, size_t hosts, struct error *err)
{
    const struct settings *s = run->spec.settings;
    w->lacks_tests = !open_test(run) || s->data.valid.source.files.n;
    w->own = training_of(run);
    source_scores_forgo(run);
    w->temporary_bytes = scratch_peak_bytes();
    memory_facts_add(&w->facts, run);
    TRY(measure_earlier(w, s->holdout, s, hosts, err));
    TRY(measure_earlier(w, s->pretrain.settings, NULL, hosts, err));
    const double serial_before = w->prepare_cpu.serial_s + w->prepare_cpu.capped_s;
    w->prepare_cpu = cpu_account_read();
    w->prepare_cpu.serial_s = fmax(w->prepare_cpu.serial_s + w->prepare_cpu.capped_s - serial_before, 0);
    measure_files(w, &s->data);
    const uint64_t before = w->cache_bytes, now = bytes_in_cache(s);
    const uint64_t added = now > before ? now - before : 0;
    w->row_bytes = s->data.one_pass ? 0 : bytes_of_sets(run);
    w->cache_bytes = s->data.one_pass ? 0 : w->row_bytes + carried_bytes(run->spec.carried);
    w->was_cached = added < w->cache_bytes / 2;
    if (added > w->cache_bytes) w->cache_bytes = added;
    return ST_OK;
}

/* ---- estimating ---- */

/* Returns how often the interval `every` comes due in a training, whose end counts too. */
static double times_due(const struct every_cfg *every, const struct planned_training *t, double seconds)
{
    double n = 0;
    if (!t->steps) return 1;
    if (every->steps) n += (double)t->steps / (double)every->steps;
    if (every->epochs > 0) n += (double)t->steps / (double)t->epoch_steps / every->epochs;
    if (every->seconds > 0) n += seconds / every->seconds;
    return fmax(ceil(n), 1);
}

static double rows_to_score(const struct settings *s, const struct planned_training *t, double seconds)
{
    const double rows = (double)t->test_rows + (double)t->valid_rows * times_due(&s->train.eval_every, t, seconds);
    return s->calibration.given ? 2 * rows : rows;
}

/* Returns the most checkpoints on the disk at a time. One is written before the oldest is removed, and the best one
 * stays too. */
static uint64_t most_checkpoints(const struct settings *s, const struct planned_training *t, double seconds)
{
    double saved = times_due(&s->checkpoint.every, t, seconds);
    if (s->train.early_stop) saved += times_due(&s->train.eval_every, t, seconds) - 1;
    return (uint64_t)fmin(saved, fmax((double)s->checkpoint.keep, 2) + 1 + s->train.early_stop);
}

/* Returns the device of the folder, or of the nearest one above it that exists. */
static dev_t device_of(const char *folder)
{
    char copy[PATH_MAX], *path = copy;
    struct stat found = {0};
    snprintf(copy, sizeof copy, "%s", folder);
    while (stat(path, &found) != 0 && strlen(path) > 1) path = dirname(path);
    if (!found.st_dev && stat(".", &found) != 0) return 0;
    return found.st_dev;
}

/* Returns the disk space of n checkpoints of one training. Large files of counter states are shared between
 * checkpoints as hard links, so at most two copies count. The first of them is a link to the data cache's file, if
 * that is on the same file system. */
static uint64_t bytes_of_checkpoints(const struct whole_job *w, const struct settings *s, const struct estimate *e,
                                     uint64_t n)
{
    const bool shares_cache = !s->data.one_pass && device_of(s->run_dir) == device_of(s->data.cache);
    const uint64_t copies = e->counters < CKPT_LINKED_BYTES ? n : smaller(n, 2) - shares_cache;
    return n * (w->checkpoint_bytes - e->counters) + copies * e->counters;
}

static void add_checkpoints(struct whole_job *w, const struct settings *s, const struct estimate *e, uint64_t n)
{
    w->n_checkpoints += n;
    w->run_bytes += bytes_of_checkpoints(w, s, e, n);
}

/* Estimates the bytes of prepared rows that all hosts read from the shared disk during training. A host's page cache
 * holds what the host has read or written, as far as it fits into `memory`. So a host need not fetch the rows that
 * it has prepared itself, and fetches no row twice if all rows fit. */
static double fetched_rows(const struct whole_job *w, double hosts, uint64_t memory)
{
    const double bytes = (double)w->row_bytes;
    const double kept = fmin((double)memory / fmax(bytes, 1), 1);
    double passes = 0;
    if (w->own.steps)
        passes = (w->own.rows + w->holdout.rows + (double)w->holdout.test_rows) / w->own.rows * (double)w->own.steps /
                 (double)w->own.epoch_steps;
    if (kept == 1) passes = fmin(passes, hosts);
    return passes * bytes * (1 - kept / hosts);
}

/* Estimates the job's traffic on the shared disk. Prepared data is written once, or read once if it was there. */
static double traffic_of(const struct whole_job *w, const struct settings *s, const struct estimate *e, double hosts,
                         uint64_t memory)
{
    double bytes = (double)w->cache_bytes + 2 * (double)w->spilled_bytes + hosts * (double)w->side_bytes +
                   fetched_rows(w, hosts, memory);
    if (!w->was_cached) bytes += (double)w->log_bytes;
    const struct {
        const struct settings *settings;
        const struct planned_training *training;
        double seconds;
    } all[] = {
        {s, &w->own, w->train_s}, {s, &w->holdout, w->holdout_s}, {s->pretrain.settings, &w->pretrain, w->pretrain_s}};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        if (!all[i].training->steps) continue;
        const double n = times_due(&all[i].settings->checkpoint.every, all[i].training, all[i].seconds);
        bytes +=
            (double)bytes_of_checkpoints(w, s, e, (uint64_t)n) + (1 + hosts) * (double)all[i].training->score_bytes;
    }
    return bytes;
}

static void estimate_times(struct whole_job *w, const struct settings *s, const struct step_speed *speed, size_t cores)
{
    const struct cpu_account *cpu = &w->prepare_cpu;
    const double hosts = (double)speed->hosts;
    const double row_s = speed->rows_per_s > 0 ? 1 / speed->rows_per_s : 0;
    const double pooled_s = cpu->pooled_s / hosts / (double)cores;
    /* The single-threaded part of preparing the data is divided by the hosts, because each worker does it only for
     * its own rows. */
    w->serial_s = cpu->serial_s / hosts + fmax(cpu->longest_s - pooled_s, 0);
    w->prepare_s = w->serial_s + pooled_s;
    w->pretrain_s = w->pretrain.rows * row_s;
    w->holdout_s = w->holdout.rows * row_s;
    w->teach_s = w->scoring_row_s * (double)(w->own.taught_rows + w->holdout.taught_rows);
    w->train_s = w->own.rows * row_s;
    const double retrieval_s = s->n_tasks > s->n_ranking_tasks ? RETRIEVAL_COST * row_s : 0;
    w->evaluate_s = (w->scoring_row_s + retrieval_s) *
                    (rows_to_score(s, &w->own, w->train_s) + rows_to_score(s, &w->holdout, w->holdout_s));
}

void whole_job_estimate(struct whole_job *w, const struct settings *s, const struct estimate *e,
                        const struct peak_memory *peak, const struct step_speed *speed, struct job_hosts host)
{
    const size_t hosts = speed->hosts;
    w->host_memory = peak->host;
    w->checkpoint_bytes = e->file + peak->stale;
    estimate_times(w, s, speed, host.cores);
    w->traffic = (uint64_t)traffic_of(w, s, e, (double)hosts, host.memory);
    w->disk_s = (double)w->traffic / host.disk_speed;
    add_checkpoints(w, s, e, most_checkpoints(s, &w->own, w->train_s));
    w->run_bytes += w->own.score_bytes + w->holdout.score_bytes;
    /* Adds the checkpoints of data.holdout's first training. Once it has finished, it keeps only its two newest ones
     * and its best one. */
    if (w->holdout.steps)
        add_checkpoints(w, s, e, smaller(most_checkpoints(s, &w->holdout, w->holdout_s), 2 + s->train.early_stop));
    if (w->pretrain.steps)
        add_checkpoints(w, s, e, most_checkpoints(s->pretrain.settings, &w->pretrain, w->pretrain_s));
}

/* ---- printing ---- */

static double total_s(const struct whole_job *w)
{
    return w->prepare_s + w->pretrain_s + w->holdout_s + w->teach_s + w->train_s + w->evaluate_s + w->disk_s;
}

/* Returns the most bytes on the disk at a time. The temporary files are gone before the first checkpoint is written. */
static uint64_t peak_disk(const struct whole_job *w)
{
    return w->cache_bytes + (w->temporary_bytes > w->run_bytes ? w->temporary_bytes : w->run_bytes);
}

static void print_phase(const char *name, double seconds, const char *remark)
{
    char time[DURATION_SIZE];
    printf("  %-15s %s%s\n", name, duration_text(seconds, time), remark);
}

void whole_job_print(const struct whole_job *w)
{
    char time[DURATION_SIZE], a[ESTIMATE_SIZE];
    printf("the whole job     about %s as configured, with up to %s of memory on a host\n",
           duration_text(total_s(w), time), estimate_size_text(w->host_memory, a));
    char remark[64 + DURATION_SIZE];
    snprintf(remark, sizeof remark, ", of which %s would not shrink with more cores", duration_text(w->serial_s, time));
    print_phase("preparing", w->prepare_s, w->was_cached ? ", since data.cache already has the data" : remark);
    if (w->was_cached) puts("                  (preparing it again may need more memory than this plan shows)");
    if (w->pretrain.steps) print_phase("pretraining", w->pretrain_s, "");
    if (w->holdout.steps) print_phase("first training", w->holdout_s, " for data.holdout");
    if (w->own.taught_rows) print_phase("scoring", w->teach_s, " with the hot start's source");
    print_phase("training", w->train_s, "");
    print_phase("evaluating", w->evaluate_s, w->lacks_tests ? ", without the files that only training reads" : "");
    snprintf(remark, sizeof remark, " for %s", estimate_size_text(w->traffic, a));
    print_phase("shared disk", w->disk_s, remark);
    printf("the disk          up to %s at one time\n", estimate_size_text(peak_disk(w), a));
    printf("  checkpoints     %s for %llu\n", estimate_size_text(w->run_bytes, a),
           (unsigned long long)w->n_checkpoints);
    printf("  data.cache      %s\n", estimate_size_text(w->cache_bytes, a));
    if (w->temporary_bytes)
        printf("  temporary files %s while preparing, %s\n", estimate_size_text(w->temporary_bytes, a),
               w->spilled_bytes ? "in data.cache" : "divided among the hosts' own disks");
}

json_t *whole_job_json(const struct whole_job *w)
{
    return json_pack("{s:f, s:f, s:f, s:I, s:f, s:f, s:f, s:f, s:f, s:f, s:b, s:I, s:I, s:I, s:I, s:I, s:I, s:I}",
                     "teach_s", w->teach_s, "serial_s", w->serial_s, "disk_s", w->disk_s, "traffic_bytes",
                     (json_int_t)w->traffic, "total_s", total_s(w), "prepare_s", w->prepare_s, "pretrain_s",
                     w->pretrain_s, "holdout_s", w->holdout_s, "train_s", w->train_s, "evaluate_s", w->evaluate_s,
                     "was_cached", w->was_cached, "holdout_steps", (json_int_t)w->holdout.steps, "host_memory",
                     (json_int_t)w->host_memory, "checkpoints", (json_int_t)w->n_checkpoints, "run_bytes",
                     (json_int_t)w->run_bytes, "cache_bytes", (json_int_t)w->cache_bytes, "temporary_bytes",
                     (json_int_t)w->temporary_bytes, "disk_bytes", (json_int_t)peak_disk(w));
}
