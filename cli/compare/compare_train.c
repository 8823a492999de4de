/* Runs as child processes of this same program, several side by side: `mtps train`,
 * then `mtps eval` for other rows than data.eval. What a run has done already is
 * seen from its files, so an interrupted comparison goes on where it was:
 *
 *   OUT/cells/CELL/seed-N/
 *     cell.yaml          the whole configuration (compare_command.h)
 *     result.json        written by training when it is over
 *     eval-train.json    metrics on further rows, one file each
 *     output.log         what the children said
 *
 * Between the rounds of a search children wait in memory (worker/pause.h). That only saves
 * time: a run whose child is gone starts again from its last checkpoint, or from step 0. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cli/compare/compare.h"
#include "cli/compare/compare_command.h"
#include "cli/compare/compare_halving.h"
#include "cli/compare/compare_memory.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/log_share.h"
#include "common/base/os/child.h"
#include "common/base/os/control_group.h"
#include "common/base/os/memory_use.h"
#include "common/base/os/file.h"
#include "worker/pause.h"

enum { MAX_RESULT = 16 * 1024 * 1024 };
enum {
    MAX_PAUSED = 128, /* children that wait in memory */
    PAUSED_SHARE = 4  /* together they hold a quarter of the available memory at most */
};

/* What a run needs next. */
enum step { STEP_TRAIN, STEP_EVAL, STEP_NONE };
struct need {
    enum step step;
    enum compare_on on; /* STEP_EVAL */
};

/* LEAVING: it was paused and has been told to stop; it counts as one of the jobs. */
enum phase { CHILD_WORKING, CHILD_PAUSED, CHILD_LEAVING };

struct child {
    pid_t pid; /* 0: the place is free */
    struct compare_run *run;
    struct need need;
    long log_start; /* of this child's lines in output.log */
    enum phase phase;
    int pause_fd; /* -1: none */
    size_t seat;  /* a number that no other working child had at its start; it chooses the card */
    uint64_t bytes; /* of memory, when last measured */
    double since;   /* when it began to work, by clock_seconds() */
};

struct crowd {
    struct compare *c;
    struct child *children; /* [places] */
    struct pollfd *polled;  /* [places + 1] their sockets, and signal_fd */
    size_t places, cores;
    size_t most_jobs, jobs; /* runs at a time: by the cores or --jobs, and by the memory too */
    size_t round;          /* of a search */
    struct runs_memory memory;
    bool has_warned_of_memory;
    int signal_fd;
    sigset_t caught, before;
    int signals; /* requests to stop so far */
    struct error *err;
    enum status worst; /* of the first run that failed */
};

static const char *eval_file(struct compare *c, const struct compare_run *r,
                             enum compare_on on)
{
    return arena_printf(c->arena, "%s/eval-%s.json", r->dir, compare_on_names[on]);
}

static bool is_there(const char *path)
{
    return path && file_exists(path);
}

static struct need next_need(struct compare *c, const struct compare_run *r)
{
    if (!is_there(compare_run_file(c, r, "result.json")))
        return (struct need){STEP_TRAIN, ON_EVAL};
    for (enum compare_on on = 0; on < N_ON; on++)
        if (on != ON_EVAL && compare_measures(c, on) && !is_there(eval_file(c, r, on)))
            return (struct need){STEP_EVAL, on};
    return (struct need){STEP_NONE, ON_EVAL};
}

bool compare_is_finished(struct compare *c, const struct compare_run *r)
{
    return next_need(c, r).step == STEP_NONE;
}

size_t compare_count(const struct compare *c, enum run_state state)
{
    size_t n = 0;
    for (size_t i = 0; i < c->n_runs; i++) n += c->runs[i].state == state;
    return n;
}

/* ---- starting ---- */

static size_t threads_of_run(const struct crowd *w)
{
    const size_t processes = w->jobs * (w->c->args->workers ? w->c->args->workers : 1);
    return w->cores > processes ? w->cores / processes : 1;
}

struct child_command {
    struct key_changes words; /* they end with NULL */
    const char *out, *log;
    int pause_fd; /* the child's end; -1: none */
};

static enum status make_command(struct crowd *w, const struct child *ch, struct child_command *l)
{
    struct compare *c = w->c;
    const struct compare_run *r = ch->run;
    l->log = l->out = compare_run_file(c, r, "output.log");
    if (ch->need.step == STEP_TRAIN) {
        key_changes_add(&l->words, (const char *const[]){"mtps", "train"}, 2);
        TRY(compare_command_train(c, r, threads_of_run(w), &l->words, w->err));
        if (l->pause_fd >= 0) compare_command_add(&l->words, arena_printf(c->arena, "--pause-fd=%d", l->pause_fd));
        const size_t first_card = ch->seat * (c->args->workers ? c->args->workers : 1);
        if (first_card) compare_command_add(&l->words, arena_printf(c->arena, "--first-card=%zu", first_card));
    } else {
        const char *const words[] = {"mtps", "eval", "--ckpt", r->dir, "--on", compare_on_names[ch->need.on]};
        key_changes_add(&l->words, words, sizeof words / sizeof *words);
        const char *file = eval_file(c, r, ch->need.on);
        l->out = file ? arena_printf(c->arena, "%s.part", file) : NULL;
    }
    key_changes_add(&l->words, (const char *const[]){"--json", ""}, 2);
    if (l->words.failed || !l->out || !l->log) return mem_error(w->err, "run", l->words.n);
    l->words.v[l->words.n - 1] = NULL;
    return ST_OK;
}

static long end_of(const char *path)
{
    uint64_t bytes = 0;
    return file_exists(path) && file_size(path, &bytes, NULL) == ST_OK ? (long)bytes : 0;
}

static void fail_run(struct crowd *w, const struct child *ch, enum status st, const char *why);

/* A machine that is out of processes ends the comparison; an unwritable log fails one run. */
static enum status not_started(struct crowd *w, const struct child *ch, int why)
{
    if (why == EAGAIN || why == ENOMEM)
        return error_set(w->err, ST_INTERNAL, "%s: cannot start a process: %s", ch->run->dir,
                         strerror(why));
    const char *text = arena_printf(w->c->arena, "cannot start the run or open its output files: %s",
                                    strerror(why));
    fail_run(w, ch, ST_CANTCREATE, text ? text : status_text(ST_CANTCREATE));
    return ST_OK;
}

static enum status spawn(struct crowd *w, struct child *ch, int pause_fd)
{
    struct compare_run *r = ch->run;
    struct child_command l = {.words.arena = w->c->arena, .pause_fd = pause_fd};
    TRY(make_command(w, ch, &l));
    ch->log_start = end_of(l.log);
    const struct child_spec spec = {
        .argv = l.words.v,
        .program = CHILD_SELF,
        .in = {.path = "/dev/null"},
        .out = {.path = l.out, .append = l.out == l.log},
        .errors = {.path = l.log, .append = true},
        .keep_fd = pause_fd,
        .own_group = true, /* Ctrl-C reaches the parent alone, which passes it on */
        .death_signal = SIGTERM,
        .mask = &w->before};
    if (child_start(&spec, &ch->pid, NULL) != ST_OK) return not_started(w, ch, errno);
    r->state = RUN_ACTIVE;
    ch->since = clock_seconds();
    log_line(LOG_DEBUG, "compare", "%s: %s (process %d)", r->dir, l.words.v[1], (int)ch->pid);
    return ST_OK;
}

static void close_pause(struct child *ch)
{
    if (ch->pause_fd >= 0) close(ch->pause_fd);
    ch->pause_fd = -1;
}

static bool is_taken(const struct crowd *w, size_t seat)
{
    for (const struct child *ch = w->children; ch < w->children + w->places; ch++)
        if (ch->pid && ch->phase == CHILD_WORKING && ch->seat == seat) return true;
    return false;
}

static enum status start(struct crowd *w, struct child *ch, struct compare_run *r,
                         struct need need)
{
    *ch = (struct child){.run = r, .need = need, .pause_fd = -1};
    while (is_taken(w, ch->seat)) ch->seat++;
    int other_end;
    const bool may_pause = need.step == STEP_TRAIN && r->until && !w->c->args->workers;
    if (!may_pause || !pause_open(&ch->pause_fd, &other_end)) return spawn(w, ch, -1);
    enum status st = spawn(w, ch, other_end);
    close(other_end);
    if (!ch->pid) close_pause(ch);
    return st;
}

/* ---- ending ---- */

/* The time is only shown, so a failure to write it is passed over. */
static void note_seconds(struct crowd *w, const struct child *ch)
{
    if (!w->c->cells[ch->run->cell].start || ch->need.step != STEP_TRAIN || ch->phase != CHILD_WORKING) return;
    const char *path = compare_run_file(w->c, ch->run, COMPARE_SECONDS);
    FILE *f = path ? fopen(path, "ae") : NULL;
    if (!f) return;
    fprintf(f, "%.3f\n", clock_seconds() - ch->since);
    fclose(f);
}

/* The last error line of this child, without "error: ". */
static const char *error_line(struct crowd *w, const struct child *ch)
{
    char line[2048];
    const char *found = "", *path = compare_run_file(w->c, ch->run, "output.log");
    FILE *f = path ? fopen(path, "r") : NULL;
    if (!f) return found;
    if (!fseek(f, ch->log_start, SEEK_SET))
        while (fgets(line, sizeof line, f)) {
            line[strcspn(line, "\n")] = '\0';
            if (!strncmp(line, "error: ", 7)) found = arena_strdup(w->c->arena, line + 7);
        }
    fclose(f);
    return found ? found : "";
}

static enum status status_of_code(int code)
{
    for (int st = ST_OK; st < ST_COUNT; st++)
        if (status_exit_code((enum status)st) == code) return (enum status)st;
    return ST_INTERNAL;
}

static void fail_run(struct crowd *w, const struct child *ch, enum status st,
                     const char *why)
{
    struct compare_run *r = ch->run;
    r->state = RUN_FAILED;
    r->code = status_exit_code(st);
    r->message = why;
    log_line(LOG_WARN, "compare", "%s seed %llu failed with exit code %d: %s (see %s/output.log)",
             w->c->cells[r->cell].label, (unsigned long long)r->seed, r->code, why,
             r->dir);
    if (w->worst != ST_OK) return;
    w->worst = st;
    error_set(w->err, st, "%s: %s", r->dir, why);
    error_hint(w->err, st,
               "see %s/output.log; run the same command again to resume the unfinished runs",
               r->dir);
}

/* Metrics come on the child's standard output; the file appears whole or not at all. */
static enum status keep_output(struct crowd *w, const struct child *ch, struct error *err)
{
    const char *path = eval_file(w->c, ch->run, ch->need.on);
    const char *part = path ? arena_printf(w->c->arena, "%s.part", path) : NULL;
    char *text = NULL;
    size_t bytes = 0;
    if (!part) return mem_error(err, "metrics", 1);
    TRY(file_read_all(part, &text, &bytes, MAX_RESULT, err));
    enum status st = file_write_atomic(path, text, bytes, err);
    mem_free(text);
    remove(part);
    return st;
}

static void log_done(struct crowd *w, struct compare_run *r)
{
    struct compare *c = w->c;
    char text[512] = "";
    size_t n = 0;
    const char *task;
    json_t *metrics;
    json_object_foreach(r->metrics[c->on[0]], task, metrics)
    {
        void *first = json_object_iter(metrics);
        if (!first || n >= sizeof text) continue;
        n += (size_t)snprintf(text + n, sizeof text - n, "  %s %s %.5f", task,
                              json_object_iter_key(first),
                              json_number_value(json_object_iter_value(first)));
    }
    char line[1024], left[32] = "";
    size_t open = compare_count(c, RUN_WAITING) + compare_count(c, RUN_ACTIVE);
    snprintf(line, sizeof line, "run %zu of %zu finished: %s seed %llu in %.1f s%s",
             compare_count(c, RUN_DONE), c->n_runs, c->cells[r->cell].label,
             (unsigned long long)r->seed, r->whole_s > 0 ? r->whole_s : r->train_s,
             log_shows_details() ? text : "");
    if (open) snprintf(left, sizeof left, "%zu left", open);
    log_share(compare_count(c, RUN_DONE), c->n_runs);
    if (log_shows_details())
        log_line(LOG_DETAIL, "compare", "%s", line);
    else
        log_progress("compare", left, "", line);
}

/* After a child that ended well: the next step, or done. */
static enum status go_on(struct crowd *w, struct child *ch)
{
    struct compare *c = w->c;
    struct compare_run *r = ch->run;
    struct error err;
    ch->pid = 0;
    enum status st = ST_OK;
    if (ch->need.step == STEP_EVAL)
        st = keep_output(w, ch, &err);
    else if (compare_measures(c, ON_VALID))
        st = compare_reuse_valid(c, r, &err);
    if (st != ST_OK) {
        fail_run(w, ch, st, arena_strdup(c->arena, err.text));
        return ST_OK;
    }
    struct need next = next_need(c, r);
    if (next.step == ch->need.step && next.on == ch->need.on) {
        fail_run(w, ch, ST_IO, "the run ended without writing its result file");
        return ST_OK;
    }
    if (next.step != STEP_NONE && w->signals) {
        r->state = RUN_STOPPED;
        return ST_OK;
    }
    if (next.step != STEP_NONE) return start(w, ch, r, next);
    r->state = RUN_DONE;
    TRY(compare_read_run(c, r, w->err));
    log_done(w, r);
    return ST_OK;
}

static enum status take_end(struct crowd *w, struct child *ch, struct child_exit end)
{
    struct compare_run *r = ch->run;
    close_pause(ch);
    if (!end.signal && (end.code == 0 || end.code == status_exit_code(ST_STOPPED))) note_seconds(w, ch);
    if (end.code == 0) return go_on(w, ch);
    ch->pid = 0;
    bool stopped = end.signal ? w->signals > 0 : end.code == status_exit_code(ST_STOPPED);
    if (ch->phase != CHILD_WORKING && (stopped || end.signal)) return ST_OK;
    if (stopped) {
        r->state = r->until && !w->signals ? RUN_PAUSED : RUN_STOPPED;
        return ST_OK;
    }
    if (end.signal) {
        const char *why = arena_printf(w->c->arena, "the process was killed by signal %d (%s)",
                                       end.signal, strsignal(end.signal));
        fail_run(w, ch, ST_PEER, why ? why : "the process was killed by a signal");
        return ST_OK;
    }
    enum status st = status_of_code(end.code);
    const char *why = error_line(w, ch);
    fail_run(w, ch, st, *why ? why : status_text(st));
    return ST_OK;
}

/* ---- pausing ---- */

static bool is_paused(const struct child *ch)
{
    return ch->pid && ch->phase == CHILD_PAUSED;
}

/* answer: PAUSE_SAVE or PAUSE_DROP. */
static void dismiss(struct child *ch, uint64_t answer)
{
    pause_answer(ch->pause_fd, answer);
    ch->phase = CHILD_LEAVING;
}

static void dismiss_all(struct crowd *w)
{
    for (size_t i = 0; i < w->places; i++)
        if (is_paused(&w->children[i])) dismiss(&w->children[i], PAUSE_SAVE);
}

static void dismiss_beaten(struct crowd *w)
{
    for (struct child *ch = w->children; ch < w->children + w->places; ch++)
        if (is_paused(ch) && halving_is_beaten(w->c, w->round, ch->run->cell))
            dismiss(ch, PAUSE_DROP);
}

static void dismiss_dropped(struct crowd *w)
{
    for (struct child *ch = w->children; ch < w->children + w->places; ch++)
        if (is_paused(ch) && ch->run->state == RUN_DROPPED) dismiss(ch, PAUSE_DROP);
}

static bool paused_fit(const struct crowd *w)
{
    size_t n = 0;
    uint64_t bytes = 0;
    for (size_t i = 0; i < w->places; i++) {
        if (!is_paused(&w->children[i])) continue;
        n++;
        bytes += memory_use_resident("", w->children[i].pid);
    }
    return n <= MAX_PAUSED && bytes < w->memory.at_start / PAUSED_SHARE;
}

/* The child's socket is readable. */
static enum status take_pause(struct crowd *w, struct child *ch)
{
    if (!pause_receive(ch->pause_fd)) {
        close_pause(ch);
        return ST_OK;
    }
    note_seconds(w, ch);
    ch->phase = CHILD_PAUSED;
    TRY(halving_paused(ch->run, w->err));
    dismiss_beaten(w);
    if (is_paused(ch) && (w->signals || !paused_fit(w))) dismiss(ch, PAUSE_SAVE);
    return ST_OK;
}

static void resume(struct child *ch)
{
    bool alive = pause_answer(ch->pause_fd, ch->run->until);
    ch->phase = alive ? CHILD_WORKING : CHILD_LEAVING;
    ch->since = clock_seconds();
    if (alive) ch->run->state = RUN_ACTIVE;
}

/* ---- memory ---- */

static void measure_memory(struct crowd *w)
{
    struct runs_memory *m = &w->memory;
    m->working = m->paused = 0;
    m->free = memory_use_available("");
    for (struct child *ch = w->children; ch < w->children + w->places; ch++) {
        ch->bytes = ch->pid ? memory_use_private("", ch->pid) : 0;
        *(is_paused(ch) ? &m->paused : &m->working) += ch->bytes;
        if (ch->bytes > m->largest) m->largest = ch->bytes;
    }
}

/* The smallest of several working runs, which has usually done the least; or NULL. */
static struct child *least_advanced(struct crowd *w)
{
    struct child *least = NULL;
    size_t n = 0;
    for (struct child *ch = w->children; ch < w->children + w->places; ch++) {
        if (!ch->pid || ch->phase != CHILD_WORKING) continue;
        if (!least || ch->bytes < least->bytes) least = ch;
        n++;
    }
    return n > 1 ? least : NULL;
}

/* The run waits for another turn. It saves no checkpoint, which would need time and more memory. */
static enum status postpone(struct crowd *w, struct child *ch)
{
    kill(-ch->pid, SIGKILL);
    const struct child_exit end = child_wait(ch->pid);
    w->memory.working -= ch->bytes;
    w->memory.free += ch->bytes;
    if (end.signal != SIGKILL) return take_end(w, ch, end);
    close_pause(ch);
    if (next_need(w->c, ch->run).step != ch->need.step) return go_on(w, ch); /* it has its result */
    ch->pid = 0;
    ch->run->state = RUN_WAITING;
    log_line(LOG_DETAIL, "compare", "%s waits for free memory", ch->run->dir);
    return ST_OK;
}

static enum status fit_memory(struct crowd *w)
{
    const struct runs_memory *m = &w->memory;
    measure_memory(w);
    const size_t fitting = runs_memory_jobs(m, w->most_jobs);
    if (fitting < w->most_jobs && !w->has_warned_of_memory) {
        w->has_warned_of_memory = true;
        log_line(LOG_WARN, "compare", "%zu runs at a time may not fit into the memory: one has grown to %llu MiB, "
                 "and %llu MiB were free at the start; %s", w->most_jobs, (unsigned long long)(m->largest >> 20),
                 (unsigned long long)(m->at_start >> 20),
                 w->c->args->jobs ? "lower --jobs, or leave it out"
                                  : "fewer now train at once, and --jobs would fix their number");
    }
    if (w->c->args->jobs || w->signals) return ST_OK;
    w->jobs = fitting;
    for (struct child *ch; m->working > runs_memory_limit(m) && (ch = least_advanced(w));) TRY(postpone(w, ch));
    return ST_OK;
}

/* ---- the loop ---- */

/* First request: children finish their step, commit and leave. Second: at once. */
static void take_signal(struct crowd *w, int sig)
{
    int pass_on = sig == SIGUSR1 ? SIGUSR1 : ++w->signals > 1 ? SIGKILL : SIGTERM;
    if (sig != SIGUSR1)
        log_line(LOG_WARN, "compare", "%s: stopping %zu runs%s", strsignal(sig),
                 compare_count(w->c, RUN_ACTIVE),
                 w->signals > 1 ? " immediately" : " after each has saved a checkpoint");
    for (size_t i = 0; i < w->places; i++)
        if (w->children[i].pid) kill(w->children[i].pid, pass_on);
    dismiss_all(w);
}

static enum status reap(struct crowd *w)
{
    for (size_t i = 0; i < w->places; i++) {
        struct child_exit end;
        struct child *ch = &w->children[i];
        if (ch->pid && child_poll(ch->pid, &end)) TRY(take_end(w, ch, end));
    }
    return ST_OK;
}

static size_t count_jobs(const struct crowd *w)
{
    size_t n = 0;
    for (size_t i = 0; i < w->places; i++)
        n += w->children[i].pid && !is_paused(&w->children[i]);
    return n;
}

/* The run's child, else a free place: there is one while a job is free. */
static struct child *place_of(struct crowd *w, const struct compare_run *r)
{
    struct child *place = w->children;
    for (struct child *ch = w->children; ch < w->children + w->places; ch++) {
        if (ch->pid && ch->run == r) return ch;
        if (!ch->pid) place = ch;
    }
    return place;
}

static enum status fill(struct crowd *w)
{
    struct compare *c = w->c;
    for (struct compare_run *r = c->runs; r < c->runs + c->n_runs && !w->signals; r++) {
        if (r->state != RUN_WAITING) continue;
        if (count_jobs(w) >= w->jobs) break;
        struct child *ch = place_of(w, r);
        if (is_paused(ch)) resume(ch);
        if (!ch->pid) TRY(start(w, ch, r, next_need(c, r)));
    }
    return ST_OK;
}

static enum status cannot_wait(struct error *err)
{
    return error_set(err, ST_INTERNAL, "cannot wait for the runs: %s", strerror(errno));
}

/* Blocks until a signal comes, a child pauses or ends, or the memory must be measured. */
static enum status take_events(struct crowd *w)
{
    for (size_t i = 0; i < w->places; i++) {
        int fd = w->children[i].pid ? w->children[i].pause_fd : -1;
        w->polled[i] = (struct pollfd){.fd = fd, .events = POLLIN};
    }
    w->polled[w->places] = (struct pollfd){.fd = w->signal_fd, .events = POLLIN};
    const int wait_ms = w->most_jobs > 1 ? runs_memory_safe_ms(&w->memory, w->cores) : -1;
    if (poll(w->polled, w->places + 1, wait_ms) < 0 && errno != EINTR)
        return cannot_wait(w->err);
    struct signalfd_siginfo info;
    while (read(w->signal_fd, &info, sizeof info) == sizeof info)
        if (info.ssi_signo != SIGCHLD) take_signal(w, (int)info.ssi_signo);
    for (size_t i = 0; i < w->places; i++)
        if (w->polled[i].revents) TRY(take_pause(w, &w->children[i]));
    return reap(w);
}

static enum status run_all(struct crowd *w)
{
    for (;;) {
        TRY(fill(w));
        if (!count_jobs(w)) return ST_OK;
        TRY(take_events(w));
        TRY(fit_memory(w));
    }
}

/* With --halving, only the best runs of each round continue. */
static enum status run_rounds(struct crowd *w)
{
    for (w->round = 0; w->c->args->halving; w->round++) {
        TRY(halving_begin(w->c, w->round, w->err));
        if (w->round == HALVING_ROUNDS) break;
        TRY(run_all(w));
        if (w->signals) return ST_OK;
        TRY(halving_end(w->c, w->round, w->err));
        if (compare_count(w->c, RUN_STOPPED)) return ST_OK;
        dismiss_dropped(w);
    }
    return run_all(w);
}

/* Nobody is left behind: after an error of our own, or paused in a search that stops. */
static void end_children(struct crowd *w)
{
    for (size_t i = 0; i < w->places; i++) {
        if (!w->children[i].pid) continue;
        kill(w->children[i].pid, SIGTERM);
        close_pause(&w->children[i]);
    }
    for (size_t i = 0; i < w->places; i++)
        if (w->children[i].pid) child_wait(w->children[i].pid);
}

/* As many runs side by side as there are cores for their threads; when there are
 * fewer runs than cores, each gets several threads. */
static void share_cores(struct crowd *w, size_t pending)
{
    size_t cores = usable_cores();
    size_t widest = 0;
    for (size_t i = 0; i < w->c->n_cells; i++)
        if (w->c->cells[i].threads > widest) widest = w->c->cells[i].threads;
    w->jobs = w->c->args->jobs ? w->c->args->jobs : widest ? cores / widest : cores;
    if (w->c->args->workers && !w->c->args->jobs) w->jobs = 1;
    if (w->jobs > pending) w->jobs = pending;
    if (!w->jobs) w->jobs = 1;
    w->most_jobs = w->jobs;
    w->cores = cores;
}

static size_t find_finished(struct compare *c)
{
    for (size_t i = 0; i < c->n_runs; i++)
        c->runs[i].state = compare_is_finished(c, &c->runs[i]) ? RUN_DONE : RUN_WAITING;
    return compare_count(c, RUN_DONE);
}

static enum status verdict(struct crowd *w)
{
    struct compare *c = w->c;
    if (w->worst != ST_OK) {
        size_t failed = compare_count(c, RUN_FAILED);
        return error_wrap(w->err, w->worst, "%zu of %zu runs failed; the first", failed,
                          c->n_runs);
    }
    size_t done = compare_count(c, RUN_DONE);
    if (done + compare_count(c, RUN_DROPPED) == c->n_runs) return ST_OK;
    error_set(w->err, ST_STOPPED, "stopped with %zu of %zu runs finished", done,
              c->n_runs);
    return error_hint(w->err, ST_STOPPED, "run the same command again to resume");
}

/* A library may have started threads that block no signal. One that they receive would never
 * reach the signalfd, so they pass it to the main thread. */
static void forward_signal(int number)
{
    syscall(SYS_tgkill, getpid(), getpid(), number);
}

static enum status run_with_signals(struct crowd *w)
{
    static const int caught[] = {SIGCHLD, SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2};
    enum { N_CAUGHT = sizeof caught / sizeof *caught };
    const struct sigaction forward = {.sa_handler = forward_signal, .sa_flags = SA_RESTART};
    struct sigaction old[N_CAUGHT];
    sigemptyset(&w->caught);
    for (size_t i = 0; i < N_CAUGHT; i++) sigaddset(&w->caught, caught[i]);
    w->signal_fd = signalfd(-1, &w->caught, SFD_CLOEXEC | SFD_NONBLOCK);
    if (w->signal_fd < 0) return cannot_wait(w->err);
    sigprocmask(SIG_BLOCK, &w->caught, &w->before);
    for (size_t i = 0; i < N_CAUGHT; i++) {
        sigaction(caught[i], NULL, &old[i]);
        bool ignored = old[i].sa_handler == SIG_IGN && caught[i] != SIGCHLD; /* as by nohup */
        if (!ignored) sigaction(caught[i], &forward, NULL);
    }
    enum status st = run_rounds(w);
    end_children(w);
    close(w->signal_fd);
    for (size_t i = 0; i < N_CAUGHT; i++) sigaction(caught[i], &old[i], NULL);
    sigprocmask(SIG_SETMASK, &w->before, NULL);
    return st;
}

enum status compare_train(struct compare *c, struct error *err)
{
    struct crowd w = {.c = c, .err = err, .worst = ST_OK};
    size_t done = find_finished(c);
    if (done == c->n_runs) return ST_OK;
    share_cores(&w, c->n_runs - done);
    w.places = w.jobs + (c->args->halving ? MAX_PAUSED : 0);
    w.memory.at_start = w.memory.free = memory_use_available("");
    w.children = arena_take(c->arena, w.places, sizeof *w.children);
    w.polled = arena_take(c->arena, w.places + 1, sizeof *w.polled);
    if (!w.children || !w.polled)
        return mem_error(err, "runs", w.places * sizeof *w.children);
    log_line(LOG_INFO, "compare", "%zu variant%s x %zu seed%s: %zu to train, %zu at a time",
             c->n_cells, c->n_cells == 1 ? "" : "s", c->n_seeds, c->n_seeds == 1 ? "" : "s",
             c->n_runs - done, w.jobs);
    log_line(LOG_DETAIL, "compare", "threads of each run: %zu", threads_of_run(&w));
    enum status st = run_with_signals(&w);
    return st == ST_OK ? verdict(&w) : st;
}
