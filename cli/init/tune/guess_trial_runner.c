/* Trials run as children so that one that fails or overruns can be killed without harming
 * init. */
#include "cli/init/tune/guess_trial_runner.h"

#include <assert.h>
#include <errno.h>
#include <jansson.h>
#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "cli/init/guess_impl.h"
#include "common/base/clock.h"
#include "common/base/os/child.h"
#include "common/base/os/file.h"
#include "common/store/run_log.h"
#include "data/raw/convert/raw_convert.h"

enum { PATH = 4096 };
/* On a busy machine, a run may take this many times its processor time limit. */
enum { PATIENCE = 4 };

struct trial_runner {
    struct guess *g;
    char dir[PATH];
    sigset_t before; /* the signal mask to restore */
    size_t n_runs;
    bool stopped;      /* SIGINT or SIGTERM is pending */
    const char *hash;  /* NULL without cross-validation */
    const char *input; /* the saved copy of streamed rows, or NULL */
};

/* ---- a child ---- */

/* Kills the child after so many seconds, or when this process gets a signal. Returns whether
 * the training finished. */
static bool wait_for(struct trial_runner *r, pid_t pid, double seconds)
{
    const struct timespec pause = {0, 5000000};
    const double start = clock_seconds();
    struct child_exit end;
    while (!child_poll(pid, &end)) {
        sigset_t pending;
        sigpending(&pending);
        r->stopped |= sigismember(&pending, SIGINT) || sigismember(&pending, SIGTERM);
        if (r->stopped || clock_seconds() - start > seconds) {
            kill(pid, SIGKILL);
            return child_wait(pid).code == 0;
        }
        nanosleep(&pause, NULL);
    }
    return end.code == 0;
}

/* ---- its scores ---- */

/* One line of metrics.jsonl, which may tell of the rows kept apart. */
struct score_reader {
    size_t n_tasks, epoch;
    struct trial_result result;
};

/* A trial validates once an epoch. */
static void read_line(void *arg, const struct run_log_line *line)
{
    struct score_reader *s = arg;
    struct trial_result *o = &s->result;
    if (strcmp(line->kind, "valid") != 0) return;
    const char *task;
    json_t *metrics;
    double sum = 0;
    size_t n = 0;
    json_object_foreach(json_object_get(line->json, "tasks"), task, metrics)
    {
        json_t *auc = json_object_get(metrics, "auc");
        json_t *rmse = json_object_get(metrics, "rmse");
        if (!auc && !rmse) continue;
        sum += auc ? json_number_value(auc) : -json_number_value(rmse);
        n++;
    }
    s->epoch++;
    o->last = n >= s->n_tasks ? sum / (double)n : (double)NAN;
    if (!isnan(o->last) && (isnan(o->best) || o->last > o->best)) {
        o->best = o->last;
        o->epoch = s->epoch;
    }
}

/* ---- folds ---- */

struct fold_run {
    const char *dir; /* NULL if the fold was not reached */
    pid_t pid;       /* 0 if no child was started */
};

/* Fits the bin edges on the fold's training rows only. Edges that have seen the validation
 * rows would look better than they are. */
static enum status fit_fold_edges(struct guess *g, struct error *err)
{
    const char *all = g->data.train.where.text;
    if (!g->plan.tree_buckets && !g->plan.screened) return ST_OK;
    g->data.train.where.text =
        all ? guess_print(g, "(%s) and not (%s)", all, g->valid_where)
            : guess_print(g, "not (%s)", g->valid_where);
    enum status st = guess_bin_edges(g, err);
    g->data.train.where.text = all;
    return st;
}

/* Writes the draft with the rows of one fold as its validation rows. */
static enum status write_config(struct trial_runner *r, size_t fold, const char *path,
                                struct error *err)
{
    struct guess *g = r->g;
    if (r->hash) {
        g->valid_where = guess_print(g, "%s %% %d == %zu", r->hash, TRIAL_FOLDS, fold);
        TRY(fit_fold_edges(g, err));
    }
    char *text = NULL;
    const struct list_cfg command = g->data.train.command;
    if (r->input) g->data.train.command = (struct list_cfg){0};
    enum status st = guess_yaml(g, &text, err);
    g->data.train.command = command;
    if (st == ST_OK) st = file_write_atomic(path, text, strlen(text), err);
    mem_free(text);
    return st;
}

static enum status start(struct trial_runner *r, size_t fold, double seconds,
                         struct fold_run *run, struct error *err)
{
    struct guess *g = r->g;
    const char *dir = guess_print(g, "%s/%zu", r->dir, r->n_runs++);
    const char *config = guess_print(g, "%s.yaml", dir);
    const char *cache = guess_print(g, "data.cache=%s/cache%zu", r->dir, fold);
    TRY(guess_status(g, ST_OK, err));
    run->dir = dir;
    TRY(write_config(r, fold, config, err));
    /* Folds run in parallel, so each gets one thread. Otherwise the list ends early. */
    const char *argv[] = {"mtps",
                          "train",
                          "-q",
                          "-c",
                          config,
                          "--run-dir",
                          run->dir,
                          "--set",
                          cache,
                          r->hash ? "--set" : NULL,
                          "cluster.threads=1",
                          NULL};
    const struct child_spec spec = {.argv = argv,
                                    .program = CHILD_SELF,
                                    .in = {.path = r->input ? r->input : "/dev/null"},
                                    .out = {.path = "/dev/null"},
                                    .errors = {.fd = STDOUT_FILENO},
                                    .death_signal = SIGTERM,
                                    .cpu_seconds = (unsigned)seconds + 1,
                                    .mask = &r->before};
    struct error why;
    if (child_start(&spec, &run->pid, &why) == ST_OK) return ST_OK;
    /* Without /proc there are no trials, but the draft is still useful. */
    if (errno != EAGAIN && errno != ENOMEM) return ST_OK;
    return error_set(err, ST_INTERNAL, "cannot start a trial run: %s", strerror(errno));
}

double trial_runner_seconds(void)
{
    struct rusage used;
    getrusage(RUSAGE_CHILDREN, &used);
    return (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
           (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
}

enum status trial_runner_train(struct trial_runner *r, double seconds,
                               struct trial_result *out, struct error *err)
{
    assert(seconds > 0);
    struct fold_run runs[TRIAL_FOLDS] = {{.pid = 0}};
    size_t n = r->hash ? TRIAL_FOLDS : 1, epochs = 0;
    enum status st = ST_OK;
    *out = (struct trial_result){0, 0, 0};
    for (size_t i = 0; i < n && st == ST_OK; i++)
        st = start(r, i, seconds / (double)n, &runs[i], err);
    for (size_t i = 0; i < n && runs[i].dir; i++) {
        bool finished = runs[i].pid && wait_for(r, runs[i].pid, PATIENCE * seconds);
        struct score_reader s = {r->g->n_tasks, 0, {(double)NAN, (double)NAN, 0}};
        run_log_read(runs[i].dir, RUN_LOG_METRICS, 0, read_line, &s);
        out->best += s.result.best / (double)n;
        out->last += finished ? s.result.last / (double)n : (double)NAN;
        epochs += s.result.epoch;
        struct error ignored;
        (void)!file_remove_tree(runs[i].dir, &ignored);
    }
    out->epoch = (epochs + n / 2) / n;
    if (st != ST_OK) return st;
    return r->stopped
               ? error_set(
                     err, ST_STOPPED,
                     "interrupted during the trial runs; no configuration was written")
               : ST_OK;
}

/* ---- opening and closing ---- */

/* Standard input and the output of a command can be read only once, so children get the
 * saved copy as their standard input. */
static enum status find_input(struct trial_runner *r, struct error *err)
{
    const struct source_cfg *source = &r->g->data.train;
    struct raw_form form;
    if (strcmp(source->files.v[0], SOURCE_STREAM) != 0) return ST_OK;
    TRY(raw_convert_form(source, source->files.v, source->files.n, &form, err));
    return raw_convert_path(&form, SOURCE_STREAM, &r->input, err);
}

enum status trial_runner_open(struct guess *g, const char *hash,
                              struct trial_runner **out, struct error *err)
{
    struct trial_runner *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "trial", sizeof *r);
    r->g = g;
    r->hash = hash;
    enum status st = find_input(r, err);
    if (st != ST_OK) {
        mem_free(r);
        return st;
    }
    const char *top = getenv("TMPDIR");
    snprintf(r->dir, sizeof r->dir, "%s/mtps-init-XXXXXX", top && *top ? top : "/tmp");
    if (!mkdtemp(r->dir)) {
        error_set(err, ST_CANTCREATE, "cannot create the temporary folder %s: %s", r->dir,
                  strerror(errno));
        mem_free(r);
        return ST_CANTCREATE;
    }
    sigset_t caught;
    sigemptyset(&caught);
    sigaddset(&caught, SIGINT);
    sigaddset(&caught, SIGTERM);
    sigprocmask(SIG_BLOCK, &caught, &r->before);
    *out = r;
    return ST_OK;
}

void trial_runner_close(struct trial_runner *r)
{
    struct error ignored;
    (void)!file_remove_tree(r->dir, &ignored);
    sigprocmask(SIG_SETMASK, &r->before, NULL); /* A pending signal is delivered here. */
    mem_free(r);
}
