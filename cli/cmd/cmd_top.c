/* mtps top RUN: shows the progress of a job, read from the files of its run
 * directory. */
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "cli/cli.h"
#include "common/base/clock.h"
#include "common/base/os/file.h"
#include "common/base/os/terminal.h"
#include "cli/launch/attempt.h"
#include "common/base/text/duration.h"
#include "common/store/lock.h"
#include "common/store/run_dir.h"
#include "common/store/run_log.h"

enum { TAIL_BYTES = 256 * 1024 }; /* how much is read from the end of each log */

struct args {
    struct common_args common;
    const char *run_dir;
    bool once;
};

static const struct cli_option options[] = {
    {"once", '1', AS_FLAG(once),
     .help = "print the status once and exit (the default if the output is not a terminal)"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_TEXT(run_dir), .missing = "no run directory is given"}),
    .common = WITH_JSON,
    .usage = "RUN",
    .about = "Show the live status of a training run: state, speed, losses, metrics, "
             "latest checkpoint and restarts. For a job that follows a log, also the "
             "latest pass, the lag and the published version. Press q to quit.\v"
             "Example:\n"
             "  mtps top runs/my --once"};

/* The latest log line of each kind, or NULL. */
struct latest_lines {
    json_t *train, *valid, *eval, *attempt;
    json_t *pass, *learnt, *aside; /* a followed job's last pass, last learnt one, and last set aside */
    json_t *version;               /* the latest log line that has the number of a published version */
};

static double number(const json_t *object, const char *name)
{
    return json_number_value(json_object_get(object, name));
}

static void replace_line(json_t **latest, const struct run_log_line *line)
{
    json_decref(*latest);
    *latest = json_incref(line->json);
}

static void visit_metrics(void *arg, const struct run_log_line *line)
{
    struct latest_lines *latest = arg;
    if (!strcmp(line->kind, "train")) replace_line(&latest->train, line);
    if (!strcmp(line->kind, "valid")) replace_line(&latest->valid, line);
    if (!strcmp(line->kind, "eval")) replace_line(&latest->eval, line);
    if (number(line->json, "version") > 0) replace_line(&latest->version, line);
    if (strcmp(line->kind, "pass") != 0) return;
    replace_line(&latest->pass, line);
    replace_line(number(line->json, "aside") > 0 ? &latest->aside : &latest->learnt, line);
}

static void visit_attempt(void *arg, const struct run_log_line *line)
{
    replace_line(&((struct latest_lines *)arg)->attempt, line);
}

static void show_values(const char *title, const json_t *values)
{
    const char *name;
    json_t *v;
    printf("%-11s", title);
    json_object_foreach ((json_t *)values, name, v)
        if (json_is_number(v)) printf("  %s %.5g", name, json_number_value(v));
    putchar('\n');
}

static void show_progress(const json_t *train, double step, bool is_at_work)
{
    char left[DURATION_SIZE];
    double total = number(train, "total_steps");
    double epoch = number(train, "epoch"), speed = number(train, "rows_per_s");
    printf("progress     step %.0f", step);
    if (total > 0) printf(" of %.0f (%.0f%%)", total, 100 * step / total);
    if (epoch > 0) printf("  epoch %.2f", epoch);
    if (is_at_work || step >= total) printf("  %.3gk rows/s", speed / 1e3);
    if (is_at_work && total > step && speed > 0)
        printf("  %s left", duration_text((total - step) * number(train, "batch_size") / speed, left));
    putchar('\n');
    show_values("loss", json_object_get(train, "loss"));
    show_values("time (s)", json_object_get(train, "times"));
}

static void show_metrics(const json_t *line, const char *kind)
{
    const char *task;
    json_t *values;
    if (!line) return;
    printf("%s at step %.0f\n", kind, number(line, "step"));
    json_object_foreach (json_object_get(line, "tasks"), task, values) show_values(task, values);
}

/* Replaces control characters, because text from a file could control the terminal. */
static const char *printable(const char *text, char out[1024])
{
    snprintf(out, 1024, "%s", text ? text : "?");
    for (char *s = out; *s; s++)
        if ((unsigned char)*s < ' ' || *s == 0x7f) *s = '?';
    return out;
}

static void show_finding(const char *title, const json_t *pass, const char *key)
{
    char text[1024];
    const char *why = json_string_value(json_object_get(pass, key));
    if (why) printf("%-11s  pass %.0f: %s\n", title, number(pass, "pass"), printable(why, text));
}

static void show_passes(const struct latest_lines *latest, double now)
{
    char age[DURATION_SIZE];
    const char *task;
    json_t *values;
    printf("%-11s  %.0f, %.0f rows, %s ago\n", "pass", number(latest->pass, "pass"), number(latest->pass, "rows"),
           duration_text(now - number(latest->pass, "t"), age));
    if (json_object_get(latest->pass, "lag_s"))
        printf("%-11s  %s, %.0f files waiting\n", "lag", duration_text(number(latest->pass, "lag_s"), age),
               number(latest->pass, "backlog"));
    if (latest->version) printf("%-11s  %.0f\n", "version", number(latest->version, "version"));
    show_finding("set aside", latest->aside, "why");
    if (number(latest->learnt, "held") > 0) show_finding("held back", latest->learnt, "model_why");
    show_finding("new task", latest->learnt, "waiting");
    if (latest->learnt) printf("pass %.0f, before it was learnt\n", number(latest->learnt, "pass"));
    json_object_foreach (json_object_get(latest->learnt, "tasks"), task, values) show_values(task, values);
}

static enum status read_status(const char *dir, json_t **status, struct error *err)
{
    char path[PATH_MAX];
    json_error_t fault;
    run_dir_path(path, dir, RUN_STATUS);
    *status = json_load_file(path, 0, &fault);
    if (*status) return ST_OK;
    if (access(path, F_OK) == 0) {
        error_set(err, ST_DATA, "%s:%d: invalid JSON: %s", path, fault.line, fault.text);
        return error_hint(err, ST_DATA,
                          "try again: a running job rewrites this file "
                          "with each status update");
    }
    error_set(err, ST_NOINPUT, "%s: not a run directory (it has no status.json)", dir);
    return error_hint(err, ST_NOINPUT, "name a run directory, such as runs/NAME");
}

static bool has_ended(const json_t *status)
{
    const char *state = json_string_value(json_object_get(status, "state"));
    return state && (!strcmp(state, "done") || !strcmp(state, "stopped") || !strcmp(state, "failed"));
}

/* Reads the job's status, and reports a killed job, which has lost its lock, as failed. The status is read twice,
 * because the job may have ended in good order meanwhile. */
static enum status read_true_status(const char *dir, json_t **status, struct error *err)
{
    TRY(read_status(dir, status, err));
    if (has_ended(*status) || lock_is_held(dir)) return ST_OK;
    json_decref(*status);
    TRY(read_status(dir, status, err));
    if (has_ended(*status)) return ST_OK;
    json_object_set_new(*status, "state", json_string("failed"));
    json_object_set_new(*status, "message",
                        json_string("the job is gone: it was killed, or its host was lost; start it again to resume"));
    return ST_OK;
}

static void show_checkpoint(const char *dir, uint64_t step)
{
    char first[PATH_MAX];
    if (step || file_exists(run_dir_checkpoint(first, dir, 0)))
        printf("%-11s  step %llu\n", "checkpoint", (unsigned long long)step);
    else
        printf("%-11s  none\n", "checkpoint");
}

static void show_text(const char *dir, const json_t *status, const struct latest_lines *latest, uint64_t checkpoint)
{
    char age[DURATION_SIZE], text[1024];
    double now = clock_unix_seconds();
    const char *state = json_string_value(json_object_get(status, "state"));
    const char *message = json_string_value(json_object_get(status, "message"));
    printf("%-11s  %s, %s ago\n", "state", printable(state, text), duration_text(now - number(status, "time"), age));
    if (message && *message) printf("%-11s  %s\n", "", printable(message, text));
    /* Takes the step from the status if that is ahead of the last logged training line, or if the job is idle, since
     * it may have made steps after that line. */
    const json_t *newest = number(status, "step") > number(latest->train, "step") || (state && !strcmp(state, "idle"))
                               ? status
                               : latest->train;
    if (latest->train) show_progress(latest->train, number(newest, "step"), !has_ended(status));
    show_checkpoint(dir, checkpoint);
    const json_t *attempt = latest->attempt;
    const char *why = json_string_value(json_object_get(attempt, "message"));
    if (attempt)
        printf("%-11s  %.0f ended, the last with exit code %.0f%s%s\n", "attempts", number(attempt, "attempt"),
               number(attempt, "code"), why && *why ? ": " : "", why ? printable(why, text) : "");
    if (latest->pass) show_passes(latest, now);
    show_metrics(latest->valid, "valid");
    show_metrics(latest->eval, "eval");
}

/* Prints the job's status as JSON, with the latest log line of each kind, or null for a kind that has none. */
static enum status show_json(json_t *status, const struct latest_lines *latest, uint64_t checkpoint, struct error *err)
{
    json_t *doc =
        json_pack("{sO sI sO? sO? sO? sO? sO? sO?}", "status", status, "checkpoint_step", (json_int_t)checkpoint,
                  "train", latest->train, "valid", latest->valid, "eval", latest->eval, "attempt", latest->attempt,
                  "pass", latest->pass, "version", json_object_get(latest->version, "version"));
    return cli_print_json(doc, JSON_REAL_PRECISION(15), err);
}

static enum status show(const struct args *a, bool clears, struct error *err)
{
    json_t *status;
    TRY(read_true_status(a->run_dir, &status, err));
    if (clears) terminal_control(STDOUT_FILENO, "\033[H\033[2J");
    struct latest_lines latest = {0};
    run_log_read(a->run_dir, RUN_LOG_METRICS, TAIL_BYTES, visit_metrics, &latest);
    run_log_read(a->run_dir, RUN_LOG_ATTEMPTS, TAIL_BYTES, visit_attempt, &latest);
    uint64_t checkpoint = attempt_checkpoint(a->run_dir);
    enum status st = ST_OK;
    if (a->common.json)
        st = show_json(status, &latest, checkpoint, err);
    else
        show_text(a->run_dir, status, &latest, checkpoint);
    json_decref(status);
    json_t *lines[] = {latest.train, latest.valid,  latest.eval,  latest.attempt,
                       latest.pass,  latest.learnt, latest.aside, latest.version};
    for (size_t i = 0; i < sizeof lines / sizeof(json_t *); i++) json_decref(lines[i]);
    return st;
}

/* ---- on a terminal ---- */

static struct termios usual_mode;

static void restore_and_end(int sig)
{
    tcsetattr(STDIN_FILENO, TCSANOW, &usual_mode);
    signal(sig, SIG_DFL);
    raise(sig);
}

/* Waits a second, or for a key. The mode is set each time, since a shell resets it after Ctrl-Z. */
static bool is_quit_pressed(void)
{
    struct termios single_keys = usual_mode;
    single_keys.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    single_keys.c_cc[VMIN] = 1;
    tcsetattr(STDIN_FILENO, TCSANOW, &single_keys);
    char key;
    if (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 1000) <= 0) return false;
    return read(STDIN_FILENO, &key, 1) != 1 || key == 'q' || key == 'Q';
}

static enum status watch(const struct args *a, struct error *err)
{
    static const int endings[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
    bool has_keys = tcgetpgrp(STDIN_FILENO) == getpgrp() && !tcgetattr(STDIN_FILENO, &usual_mode);
    for (size_t i = 0; has_keys && i < sizeof endings / sizeof *endings; i++) signal(endings[i], restore_and_end);
    enum status st;
    while ((st = show(a, true, err)) == ST_OK) {
        if (has_keys) puts("\nPress q to quit.");
        if (fflush(stdout) || (has_keys && is_quit_pressed())) break;
        if (!has_keys) sleep(1);
    }
    if (has_keys) tcsetattr(STDIN_FILENO, TCSANOW, &usual_mode);
    return st;
}

int cmd_top(int argc, char **argv)
{
    struct args a = {0};
    struct error err = {0};
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    bool live = !a.once && !a.common.json && isatty(STDOUT_FILENO);
    if (st == ST_OK) st = live ? watch(&a, &err) : show(&a, false, &err);
    return cli_finish(st, &err);
}
