#include "cli/init/tune/guess_trial_runner.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "cli/init/guess_impl.h"
#include "common/base/clock.h"
#include "common/base/os/file.h"
#include "data/raw/convert/raw_convert.h"

enum { PATH = 4096 };
/* A run that waits for others on the machine is given so many times its computing time. */
enum { PATIENCE = 4 };

struct runner {
    struct guess *g;
    char dir[PATH];
    sigset_t before;
    size_t n_runs;
    bool stopped;
    const char *hash;  /* NULL: rows are kept apart once */
    const char *input; /* of a child: the rows, if they come as a stream */
};

/* ---- a child ---- */

static void become(const struct runner *r, const char *const *argv, const char *log,
                   pid_t parent, double seconds)
{
    struct rlimit limit = {(rlim_t)seconds + 1, (rlim_t)seconds + 1};
    setrlimit(RLIMIT_CPU, &limit);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (getppid() != parent) _exit(1);
    int in = open(r->input ? r->input : "/dev/null", O_RDONLY);
    int out = open(log, O_WRONLY | O_CREAT | O_TRUNC, 0666);
    if (in < 0 || out < 0) _exit(1);
    dup2(in, STDIN_FILENO);
    dup2(out, STDOUT_FILENO);
    dup2(out, STDERR_FILENO);
    sigprocmask(SIG_SETMASK, &r->before, NULL);
    execv("/proc/self/exe", (char *const *)argv);
    _exit(1);
}

/* Wait for the child, for so long; a signal to this process ends it. Has it trained to
 * the end? */
static bool wait_for(struct runner *r, pid_t pid, double seconds)
{
    const struct timespec pause = {0, 5000000};
    const double start = clock_seconds();
    int how = 1;
    for (bool ended = false;;) {
        pid_t got = waitpid(pid, &how, WNOHANG);
        if (got == pid) return WIFEXITED(how) && !WEXITSTATUS(how);
        if (got < 0 && errno != EINTR) return false;
        sigset_t waiting;
        sigpending(&waiting);
        r->stopped |= sigismember(&waiting, SIGINT) || sigismember(&waiting, SIGTERM);
        if (!ended && (r->stopped || clock_seconds() - start > seconds)) {
            kill(pid, SIGKILL);
            ended = true;
        }
        nanosleep(&pause, NULL);
    }
}

/* ---- what it measured ---- */

/* One line of metrics.jsonl, which may tell of the rows kept apart. */
static void read_line(const struct guess *g, const char *line, struct run_outcome *o,
                      size_t *epoch)
{
    json_t *root = json_loads(line, 0, NULL), *metrics;
    const char *kind = json_string_value(json_object_get(root, "kind")), *task;
    if (kind && !strcmp(kind, "valid")) {
        double sum = 0;
        size_t n = 0;
        json_object_foreach(json_object_get(root, "tasks"), task, metrics)
        {
            json_t *auc = json_object_get(metrics, "auc");
            json_t *rmse = json_object_get(metrics, "rmse");
            if (!auc && !rmse) continue;
            sum += auc ? json_number_value(auc) : -json_number_value(rmse);
            n++;
        }
        ++*epoch;
        o->last = n >= g->n_tasks ? sum / (double)n : (double)NAN;
        if (!isnan(o->last) && (isnan(o->best) || o->last > o->best)) {
            o->best = o->last;
            o->epoch = *epoch;
        }
    }
    json_decref(root);
}

static struct run_outcome read_metrics(const struct guess *g, const char *run, bool whole)
{
    struct run_outcome o = {(double)NAN, (double)NAN, 0};
    char path[PATH + 64];
    char *line = NULL;
    size_t capacity = 0, epoch = 0;
    snprintf(path, sizeof path, "%s/metrics.jsonl", run);
    FILE *f = fopen(path, "r");
    if (!f) return o;
    while (getline(&line, &capacity, f) > 0) read_line(g, line, &o, &epoch);
    free(line);
    fclose(f);
    if (!whole) o.last = (double)NAN;
    return o;
}

/* ---- folds ---- */

struct run {
    char dir[PATH + 32];
    pid_t pid;
};

/* What trees say of numbers, from the rows that the fold trains on alone: borders that have
 * seen the others look better than they are. */
static enum status cuts_of_fold(struct guess *g, struct error *err)
{
    const char *all = g->data.train.where.text;
    if (!g->plan.cuts && !g->plan.screened) return ST_OK;
    const char *where = all ? guess_print(g, "(%s) and not (%s)", all, g->valid_where)
                            : guess_print(g, "not (%s)", g->valid_where);
    if (!where) return guess_no_memory(err);
    g->data.train.where.text = where;
    enum status st = guess_cuts(g, err);
    g->data.train.where.text = all;
    return st;
}

/* Train the draft as a child, with the rows of a fold kept apart. */
static enum status start(struct runner *r, size_t fold, double seconds, struct run *run,
                         struct error *err)
{
    struct guess *g = r->g;
    char config[PATH + 48], log[PATH + 48], cache[PATH + 32];
    snprintf(run->dir, sizeof run->dir, "%s/%zu", r->dir, r->n_runs++);
    snprintf(config, sizeof config, "%s.yaml", run->dir);
    snprintf(log, sizeof log, "%s.log", run->dir);
    snprintf(cache, sizeof cache, "data.cache=%s/cache%zu", r->dir, fold);
    if (r->hash) {
        g->valid_where = guess_print(g, "%s %% %d == %zu", r->hash, RUN_FOLDS, fold);
        if (!g->valid_where) return guess_no_memory(err);
        TRY(cuts_of_fold(g, err));
    }
    char *text = NULL;
    const struct list_cfg command = g->data.train.command;
    if (r->input) g->data.train.command = (struct list_cfg){0};
    enum status st = guess_yaml(g, &text, err);
    g->data.train.command = command;
    if (st == ST_OK) st = file_write_atomic(config, text, strlen(text), err);
    mem_free(text);
    if (st != ST_OK) return st;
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
    fflush(NULL);
    pid_t parent = getpid();
    run->pid = fork();
    if (run->pid < 0)
        return error_set(err, ST_INTERNAL, "no process can be started: %s",
                         strerror(errno));
    if (!run->pid) become(r, argv, log, parent, seconds);
    return ST_OK;
}

double runner_seconds(void)
{
    struct rusage used;
    getrusage(RUSAGE_CHILDREN, &used);
    return (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
           (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
}

enum status runner_train(struct runner *r, double seconds, struct run_outcome *out,
                         struct error *err)
{
    struct run runs[RUN_FOLDS] = {{.pid = 0}};
    size_t n = r->hash ? RUN_FOLDS : 1, epochs = 0;
    enum status st = ST_OK;
    *out = (struct run_outcome){0, 0, 0};
    for (size_t i = 0; i < n && st == ST_OK; i++)
        st = start(r, i, seconds / (double)n, &runs[i], err);
    for (size_t i = 0; i < n; i++) {
        if (runs[i].pid <= 0) continue;
        bool whole = wait_for(r, runs[i].pid, PATIENCE * seconds);
        struct run_outcome one = read_metrics(r->g, runs[i].dir, whole);
        out->best += one.best / (double)n;
        out->last += one.last / (double)n;
        epochs += one.epoch;
        struct error unheeded;
        (void)!file_remove_tree(runs[i].dir, &unheeded);
    }
    out->epoch = (epochs + n / 2) / n;
    if (st != ST_OK) return st;
    return r->stopped ? error_set(err, ST_STOPPED, "stopped") : ST_OK;
}

/* ---- the whole ---- */

/* What came by standard input, or from a command, comes so to every child. */
static enum status find_input(struct runner *r, struct error *err)
{
    const struct source_cfg *source = &r->g->data.train;
    struct raw_form form;
    if (strcmp(source->files.v[0], SOURCE_STREAM) != 0) return ST_OK;
    TRY(raw_convert_form(source, source->files.v, source->files.n, &form, err));
    return raw_convert_path(&form, SOURCE_STREAM, &r->input, err);
}

enum status runner_open(struct guess *g, const char *hash, struct runner **out,
                        struct error *err)
{
    struct runner *r = mem_zeroed(1, sizeof *r);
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
        error_set(err, ST_CANTCREATE, "%s: no folder can be made: %s", r->dir,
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

void runner_close(struct runner *r)
{
    struct error unheeded;
    (void)!file_remove_tree(r->dir, &unheeded);
    sigprocmask(SIG_SETMASK, &r->before, NULL); /* a signal that waits ends us here */
    mem_free(r);
}
