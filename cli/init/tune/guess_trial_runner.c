/* Runs the trials of init as child processes, so that one that fails cannot harm it. */
#include "cli/init/impressions/roles.h"
#include "cli/init/tune/guess_trial_runner.h"

#include <errno.h>
#include <jansson.h>
#include <math.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/init/guess_impl.h"
#include "cli/init/times/times.h"
#include "common/base/hash.h"
#include "common/base/os/file.h"
#include "common/base/os/fork_server.h"
#include "common/base/os/scratch.h"
#include "common/base/text/csv_quote.h"
#include "common/math/fmath.h"
#include "common/store/run_log.h"
#include "data/raw/convert/raw_convert.h"

enum { PATH = 4096 };
#define ALL_VALIDATIONS SIZE_MAX

static const int stop_signals[] = {SIGINT, SIGTERM, SIGHUP};
enum { N_SIGNALS = sizeof stop_signals / sizeof *stop_signals };
/* The signal that has arrived, or 0. It is caught and not blocked, because the threads of the
 * BLAS library exist already and do not share this thread's mask. */
static volatile sig_atomic_t stopped;

struct fold_run {
    const char *dir; /* the folder of this fold's training; NULL if that was never started */
    struct fork_server *server;
    bool is_staged;
    size_t n_scores; /* the scores that have been read from this run */
};

struct trial_runner {
    struct guess *g;
    char dir[PATH];
    struct sigaction before[N_SIGNALS];
    size_t n_runs;
    struct fork_server servers[TRIAL_FOLDS];
    struct fold_run staged;
    const char *input; /* the saved copy of streamed rows, or NULL */
};

/* ---- a child ---- */

static enum status start_child(const struct trial_runner *r, struct fork_server *server, const char **argv,
                               const char *output, struct error *err)
{
    struct error why;
    if (fork_server_begin(server, argv, r->input ? r->input : "/dev/null", output, &why) == ST_OK) return ST_OK;
    /* Only a lack of processes or memory is an error. After any other failure, as on a system without /proc, init
     * goes on without trials, since the draft is still useful. */
    if (errno != EAGAIN && errno != ENOMEM) return ST_OK;
    return error_set(err, ST_INTERNAL, "cannot start a trial run: %s", strerror(errno));
}

/* Waits briefly for the child, and kills it if this process has got a signal. */
static void wait_a_moment(struct fork_server *server)
{
    if (stopped) fork_server_stop(server);
    fork_server_wait(server, 10);
}

/* Waits for the child to end, and returns whether it has succeeded. */
static bool wait_for(struct fork_server *server)
{
    while (server->is_busy) wait_a_moment(server);
    return server->code == 0;
}

/* ---- its score ---- */

struct score_reader {
    const struct guess *g;
    size_t n_read, n_wanted; /* the numbers of validation results read and wanted */
    struct trial_result result;
};

static double metric(const json_t *metrics, const char *name, double otherwise)
{
    const json_t *value = json_object_get(metrics, name);
    return json_is_number(value) ? json_number_value(value) : otherwise;
}

/* The loss of always predicting the mean label. */
static double plain_loss(const struct guess_task *t)
{
    double mean = t->sum / (double)t->labelled;
    if (t->loss != LOSS_BCE) return sqrt(t->squares / (double)t->labelled - mean * mean);
    return -mean * fmath_log(mean) - (1 - mean) * fmath_log(1 - mean);
}

/* Like plain_loss(), but on the validation rows that this line of metrics.jsonl describes, unless their labels are
 * all equal. */
static double validated_plain_loss(const json_t *line, const struct guess_task *t)
{
    const char *key = t->loss == LOSS_BCE ? "constant_logloss" : "constant_rmse";
    const json_t *entry;
    size_t i;
    json_array_foreach (json_object_get(line, "task_statistics"), i, entry) {
        const char *task = json_string_value(json_object_get(entry, "task"));
        const double loss = metric(entry, key, 0);
        if (task && !strcmp(task, t->name) && loss > 0) return loss;
    }
    return plain_loss(t);
}

/* Reads one line of metrics.jsonl. Each of the first n_wanted validation results replaces the one before, so the
 * last of them is kept. */
static void read_line(void *arg, const struct run_log_line *line)
{
    struct score_reader *s = arg;
    if (strcmp(line->kind, "valid") != 0 || s->n_read == s->n_wanted) return;
    s->n_read++;
    s->result = (struct trial_result){0};
    for (size_t k = 0; k < s->g->n_tasks; k++) {
        const struct guess_task *t = &s->g->tasks[k];
        const json_t *metrics = json_object_get(json_object_get(line->json, "tasks"), t->name);
        if (t->loss == LOSS_SOFTMAX) {
            s->result.recall = metric(metrics, "recall@20", NAN);
            s->result.users = metric(metrics, "users", 0);
            continue;
        }
        double plain = plain_loss(t), n = (double)s->g->n_tasks;
        double loss = metric(metrics, t->loss == LOSS_BCE ? "logloss" : "rmse", plain);
        double auc = metric(metrics, t->loss == LOSS_BCE ? "auc" : "xauc", 0.5);
        if (has_lists(s->g)) auc = metric(metrics, t->loss == LOSS_BCE ? "list_auc" : "gxauc", auc);
        /* Estimates the AUC's sampling variance as auc (1 - auc) / (3 rows p (1 - p)), where p is the rate of
         * positives. That is exact for an AUC of 0.5, and near DeLong's estimate for better models. */
        double rate = t->loss == LOSS_BCE ? t->sum / (double)t->labelled : 0.5;
        double events = fmax(1, metric(metrics, "rows", 0) * rate * (1 - rate));
        s->result.variance += auc * (1 - auc) / (3 * events * n * n);
        s->result.auc += auc / n;
        s->result.loss += (plain > 0 ? loss / plain : 1) / n;
        s->result.constant += (plain > 0 ? validated_plain_loss(line->json, t) / plain : 1) / n;
    }
}

/* ---- folds ---- */

/* Writes the draft with the validation rows and the bin edges of one fold. */
static enum status write_config(struct trial_runner *r, const struct trial_fold *fold, const char *path,
                                struct error *err)
{
    struct guess trial = *r->g;
    char *text = NULL;
    trial.valid_where = fold->valid_where;
    trial.shapes = fold->shapes;
    if (r->input) trial.data.train.command = trial.data.eval.command = (struct list_cfg){0};
    enum status st = guess_yaml(&trial, &text, err);
    if (st == ST_OK) st = file_write_atomic(path, text, strlen(text), err);
    mem_free(text);
    return st;
}

static enum status start(struct trial_runner *r, const struct trial_fold *fold, size_t index, struct fold_run *run,
                         struct error *err)
{
    struct guess *g = r->g;
    const char *dir = guess_print(g, "%s/%zu", r->dir, r->n_runs++);
    const char *config = guess_print(g, "%s.yaml", dir);
    const char *cache = guess_print(g, "--set=data.cache=%s/cache%zu", r->dir, index);
    const bool validates = fold->valid_where || !g->retrieval;
    /* A staged trial is validated TRIAL_STAGES times, at equal intervals. The factor 0.9999 keeps rounding from
     * moving the last validation past the end of training. */
    const double share = run->is_staged ? 0.9999 / TRIAL_STAGES : 1;
    const char *period = guess_print(g, "--set=train.eval_every=%.10g epochs", share * strtod(g->plan.epochs, NULL));
    TRY(guess_status(g, ST_OK, err));
    run->dir = dir;
    run->server = &r->servers[index];
    TRY(write_config(r, fold, config, err));
    const char *argv[] = {"mtps",
                          "train",
                          "-q",
                          "--scratch",
                          "-c",
                          config,
                          "--run-dir",
                          dir,
                          cache,
                          "--set=cluster.threads=1",
                          "--set=data.bad_rows.max=100%",
                          validates ? period : "--without-eval",
                          g->retrieval ? NULL : "--trial",
                          NULL};
    return start_child(r, run->server, argv, "/dev/null", err);
}

static enum status check_stopped(struct error *err)
{
    if (!stopped) return ST_OK;
    return error_set(err, ST_STOPPED, "interrupted during the trial runs; no configuration was written");
}

/* Waits until the run has so many validations, or has ended. */
static struct trial_result result_of(const struct trial_runner *r, struct fold_run *run, size_t n_wanted)
{
    const struct trial_result failure = {.auc = NAN, .loss = NAN, .recall = NAN};
    const char *path = guess_print(r->g, "%s/%s", run->dir, RUN_LOG_METRICS);
    const struct fork_server *child = run->server;
    if (!run->is_staged) wait_for(run->server);
    for (off_t n_bytes = 0;; wait_a_moment(run->server)) {
        struct stat now;
        if (child->is_busy && (stat(path, &now) != 0 || now.st_size == n_bytes)) continue;
        if (child->is_busy) n_bytes = now.st_size;
        struct score_reader s = {r->g, .n_wanted = n_wanted, .result = failure};
        run_log_read(run->dir, RUN_LOG_METRICS, 0, read_line, &s);
        if (s.n_read == n_wanted) return s.result;
        if (!child->is_busy) return n_wanted == ALL_VALIDATIONS && !child->code ? s.result : failure;
    }
}

static void end_run(struct fold_run *run)
{
    struct error ignored;
    if (run->server && run->server->is_busy) fork_server_stop(run->server);
    if (run->dir) (void)!file_remove_tree(run->dir, &ignored);
    *run = (struct fold_run){0};
}

enum status trial_runner_begin(struct trial_runner *r, const struct trial_fold *fold, struct error *err)
{
    r->staged = (struct fold_run){.is_staged = true};
    return start(r, fold, 0, &r->staged, err);
}

enum status trial_runner_next(struct trial_runner *r, struct trial_result *out, struct error *err)
{
    *out = result_of(r, &r->staged, ++r->staged.n_scores);
    return check_stopped(err);
}

void trial_runner_end(struct trial_runner *r)
{
    end_run(&r->staged);
}

enum status trial_runner_train(struct trial_runner *r, const struct trial_fold *folds, size_t n,
                               struct trial_result *out, struct error *err)
{
    struct fold_run runs[TRIAL_FOLDS] = {{.dir = NULL}};
    enum status st = ST_OK;
    *out = (struct trial_result){0};
    for (size_t i = 0; i < n && st == ST_OK; i++) st = start(r, &folds[i], i, &runs[i], err);
    for (size_t i = 0; i < n && runs[i].dir; i++) {
        const struct trial_result fold = result_of(r, &runs[i], r->g->retrieval ? ALL_VALIDATIONS : 1);
        out->auc += fold.auc / (double)n;
        out->loss += fold.loss / (double)n;
        out->constant += fold.constant / (double)n;
        out->variance += fold.variance / (double)(n * n);
        out->users += fold.users;
        out->recall += fold.recall / (double)n;
        end_run(&runs[i]);
    }
    return st == ST_OK ? check_stopped(err) : st;
}

enum status trial_runner_fit_weights(struct trial_runner *r, json_t **out, struct error *err)
{
    const char *result = guess_print(r->g, "%s/weights.json", r->dir);
    struct fold_run run = {0};
    *out = NULL;
    TRY(start(r, &(struct trial_fold){0}, 0, &run, err));
    const char *argv[] = {"mtps", "weights", "-q", "--json", run.dir, NULL};
    if (wait_for(run.server)) TRY(start_child(r, run.server, argv, result, err));
    const bool is_fitted = wait_for(run.server);
    TRY(check_stopped(err));
    if (is_fitted) *out = json_load_file(result, 0, NULL);
    return ST_OK;
}

/* ---- the sample ---- */

/* Rows are sampled by their hash modulo this number. It is a prime, so that the sample is independent of the test
 * rows and the folds, which take hashes modulo other numbers. */
enum { SAMPLE_PARTS = 1000003 };

struct sample_writer {
    const struct guess *g;
    struct list_cfg columns;
    struct buffer text;
    double share, part; /* the fraction of rows to keep; the row's hash modulo SAMPLE_PARTS, or NaN */
    uint64_t n_read;
};

static void put_bytes(void *buffer, const char *bytes, size_t n)
{
    buffer_add(buffer, bytes, n);
}

/* Appends the row to the trials' copy of the data, if it is in the sample. The copy is CSV, except for a source of
 * slot text, which stays so because its columns can have several values. */
static enum status copy_row(void *arg, const struct raw_row *row, struct error *err)
{
    struct sample_writer *w = arg;
    const struct guess *g = w->g;
    double part = isnan(w->part) ? (double)(hash_mix(w->n_read++) % SAMPLE_PARTS) : w->part;
    if (part >= w->share * SAMPLE_PARTS) return check_stopped(err);
    for (size_t i = 0; i < w->columns.n; i++) {
        const struct raw_field *f = &row->fields[i];
        if (g->data.train.format == SOURCE_SLOT) {
            for (size_t k = 0; k < f->n; k++)
                buffer_printf(&w->text, "%s:%.*s%s", w->columns.v[i], (int)f->v[k].n, f->v[k].s,
                              g->data.slot.separator);
        } else {
            if (i) buffer_puts(&w->text, ",");
            if (f->n) csv_quote(f->v[0], ',', CSV_QUOTE_EXACT, put_bytes, &w->text);
        }
    }
    buffer_puts(&w->text, "\n");
    return w->text.failed ? guess_no_memory(err) : ST_OK;
}

/* Lists the columns to write when a sample of the training rows is copied into one file for the trials. They include
 * columns that come from folder names or exist only in later files. Columns removed by --drop are included too if
 * there are joins, since they may be join keys. */
static enum status list_columns(struct guess *g, struct list_cfg *out, struct error *err)
{
    struct raw_columns known;
    if (!ARENA_ARRAY(g->arena, out->v, g->n_columns + g->hidden.n)) return guess_no_memory(err);
    for (size_t i = 0; i < g->n_columns; i++)
        if (i < g->n_own || g->columns[i].of_path) out->v[out->n++] = g->names[i];
    if (!g->hidden.n || !g->data.n_joins) return ST_OK;
    TRY(raw_columns_read(&g->data, &g->data.train, &known, err));
    for (size_t i = 0; i < known.n; i++)
        if (known.owner[i] < 0 && guess_contains(g->hidden.v, g->hidden.n, known.names[i]))
            out->v[out->n++] = guess_copy(g, known.names[i]);
    raw_columns_close(&known);
    return ST_OK;
}

enum status trial_runner_sample(struct trial_runner *r, const char *hash, double share, struct error *err)
{
    if (share >= 1) return ST_OK;
    struct guess *g = r->g;
    const struct source_cfg all = g->data.train;
    const char *path = guess_print(g, "%s/sample", r->dir);
    const char *part = hash ? guess_print(g, "%s %% %d", hash, SAMPLE_PARTS) : "missing";
    struct sample_writer w = {.g = g, .share = share};
    TRY(list_columns(g, &w.columns, err));
    struct row_sample rows = {ROW_SAMPLE_ALL, w.columns.v, w.columns.n, copy_row, .arg = &w};
    enum status st =
        times_sample(g, &g->data, &rows, &(struct row_expressions){&part, &w.part, 1, .keeps_cells = true}, err);
    if (st == ST_OK) st = file_write_atomic(path, w.text.text, w.text.n, err);
    buffer_close(&w.text);
    TRY(st);
    g->data.train = (struct source_cfg){.format = all.format == SOURCE_SLOT ? SOURCE_SLOT : SOURCE_CSV,
                                        .columns = w.columns,
                                        .delimiter = ",",
                                        .where = all.where,
                                        .missing = all.missing,
                                        .values = all.values};
    g->data.slot = (struct slot_cfg){.order = SLOT_NAME_FIRST, .separator = g->data.slot.separator};
    g->names_listed = true;
    g->sparse |= all.format == SOURCE_LIBSVM;
    return guess_copy_list(g, &path, 1, &g->data.train.files, err);
}

/* ---- opening and closing ---- */

/* If the training rows come from standard input or a command, sets r->input to the file in which they were saved.
 * Such a stream can be read only once, so each trial process gets that file as its standard input. */
static enum status find_input(struct trial_runner *r, struct error *err)
{
    struct source_cfg unexploded = r->g->data.train;
    const struct source_cfg *source = &unexploded;
    struct raw_form form;
    unexploded.items = (struct items_cfg){0};
    if (strcmp(source->files.v[0], SOURCE_STREAM) != 0) return ST_OK;
    TRY(raw_convert_form(source, source->files.v, source->files.n, &form, err));
    return raw_convert_path(&form, SOURCE_STREAM, &r->input, err);
}

static void on_signal(int number)
{
    stopped = number;
}

static void catch_signals(struct trial_runner *r)
{
    const struct sigaction catch = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    stopped = 0;
    for (size_t i = 0; i < N_SIGNALS; i++) {
        sigaction(stop_signals[i], NULL, &r->before[i]);
        if (r->before[i].sa_handler != SIG_IGN) sigaction(stop_signals[i], &catch, NULL);
    }
}

enum status trial_runner_open(struct guess *g, struct trial_runner **out, struct error *err)
{
    struct trial_runner *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "trial", sizeof *r);
    r->g = g;
    enum status st = find_input(r, err);
    /* Signals are caught before the folder is made, because one that came in between would leave it behind. */
    catch_signals(r);
    if (st == ST_OK) st = scratch_folder("init", r->dir, sizeof r->dir, err);
    if (st != ST_OK) {
        trial_runner_close(r);
        return st;
    }
    scratch_declare(r->dir);
    *out = r;
    return ST_OK;
}

void trial_runner_close(struct trial_runner *r)
{
    struct error ignored;
    for (size_t i = 0; i < TRIAL_FOLDS; i++) fork_server_stop(&r->servers[i]);
    if (*r->dir) (void)!file_remove_tree(r->dir, &ignored);
    for (size_t i = 0; i < N_SIGNALS; i++) sigaction(stop_signals[i], &r->before[i], NULL);
    mem_free(r);
    if (stopped) raise(stopped);
}
