/* mtps top RUN: shows the progress of a job, read from the files of its run
 * directory. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/launch/attempt.h"
#include "common/base/text/duration.h"
#include "common/base/mem.h"

enum { TAIL_BYTES = 256 * 1024 }; /* read from the end of each log */

struct args {
    const char *run_dir;
    bool once;
};

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct args *a = state->input;
    switch (key) {
    case '1':
        a->once = true;
        return 0;
    case ARGP_KEY_ARG:
        if (a->run_dir) argp_error(state, "unexpected argument '%s'", arg);
        a->run_dir = arg;
        return 0;
    case ARGP_KEY_END:
        if (!a->run_dir) argp_error(state, "no run directory is given");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option options[] = {
    {"once", '1', NULL, 0,
     "print the status once and exit (the default if the output is not a terminal)", 0},
    {0}};
static const struct argp argp = {
    options,
    parse,
    "RUN",
    "Show the live status of a training run: state, speed, losses, metrics, "
    "latest checkpoint and restarts.\v"
    "Example:\n"
    "  mtps top runs/my --once",
    NULL,
    NULL,
    NULL};

/* The last line of a file of JSON lines whose "kind" is this, or NULL: any; new reference. */
static json_t *last_line(const char *dir, const char *name, const char *kind)
{
    char path[4096];
    json_t *found = NULL;
    char *text = mem_alloc(TAIL_BYTES + 1);
    snprintf(path, sizeof path, "%s/%s", dir, name);
    FILE *f = text ? fopen(path, "r") : NULL;
    struct stat s;
    if (f && fstat(fileno(f), &s) == 0 && s.st_size > TAIL_BYTES &&
        fseek(f, -TAIL_BYTES, SEEK_END))
        rewind(f);
    size_t n = f ? fread(text, 1, TAIL_BYTES, f) : 0;
    if (f) fclose(f);
    if (text) text[n] = '\0';
    for (char *line = text; line && *line;) {
        char *end = strchr(line, '\n');
        if (!end) break; /* being written */
        json_t *doc = json_loadb(line, (size_t)(end - line), 0, NULL);
        const char *is = json_string_value(json_object_get(doc, "kind"));
        if (doc && (!kind || (is && !strcmp(is, kind)))) {
            json_decref(found);
            found = doc;
        } else {
            json_decref(doc);
        }
        line = end + 1;
    }
    mem_free(text);
    return found;
}

static double number(const json_t *object, const char *name)
{
    return json_number_value(json_object_get(object, name));
}

static void show_values(const char *title, const json_t *values)
{
    const char *name;
    json_t *v;
    printf("%-11s", title);
    json_object_foreach((json_t *)values, name, v) if (json_is_number(v))
        printf("  %s %.5g", name, json_number_value(v));
    putchar('\n');
}

static void show_progress(const json_t *train)
{
    char left[DURATION_SIZE];
    double step = number(train, "step"), total = number(train, "total_steps");
    double epoch = number(train, "epoch"), speed = number(train, "rows_per_s");
    printf("progress     step %.0f", step);
    if (total > 0) printf(" of %.0f (%.0f%%)", total, 100 * step / total);
    printf("  epoch %.2f  %.3gk rows/s", epoch, speed / 1e3);
    if (total > step && speed > 0)
        printf("  %s left",
               duration_text((total - step) * number(train, "batch_size") / speed, left));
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
    json_object_foreach(json_object_get(line, "tasks"), task, values)
        show_values(task, values);
}

/* Replaces control characters, because text from a file could control the terminal. */
static const char *plain(const char *text, char out[1024])
{
    snprintf(out, 1024, "%s", text ? text : "?");
    for (char *s = out; *s; s++)
        if ((unsigned char)*s < ' ' || *s == 0x7f) *s = '?';
    return out;
}

static enum status show(const char *dir, struct error *err)
{
    char age[DURATION_SIZE], text[1024];
    double now = (double)time(NULL);
    char path[4096];
    json_error_t fault;
    snprintf(path, sizeof path, "%s/status.json", dir);
    json_t *status = json_load_file(path, 0, &fault);
    if (!status && access(path, F_OK) == 0) {
        error_set(err, ST_DATA, "%s:%d: damaged: %s", path, fault.line, fault.text);
        return error_hint(err, ST_DATA,
                          "try again: a running job rewrites this file "
                          "with each status update");
    }
    if (!status) {
        error_set(err, ST_NOINPUT, "%s: not a run directory (it has no status.json)",
                  dir);
        return error_hint(err, ST_NOINPUT, "name a run directory, such as runs/NAME");
    }
    const char *state = json_string_value(json_object_get(status, "state"));
    const char *message = json_string_value(json_object_get(status, "message"));
    printf("%-11s  %s, %s ago\n", "state", plain(state, text),
           duration_text(now - number(status, "time"), age));
    if (message && *message) printf("%-11s  %s\n", "", plain(message, text));
    json_t *train = last_line(dir, "metrics.jsonl", "train"),
           *valid = last_line(dir, "metrics.jsonl", "valid");
    json_t *eval = last_line(dir, "metrics.jsonl", "eval"),
           *attempt = last_line(dir, "attempts.jsonl", NULL);
    if (train) show_progress(train);
    printf("%-11s  step %llu\n", "checkpoint", (unsigned long long)attempt_commit(dir));
    const char *why = json_string_value(json_object_get(attempt, "message"));
    if (attempt)
        printf("%-11s  %.0f ended, the last with exit code %.0f%s%s\n", "attempts",
               number(attempt, "attempt"), number(attempt, "code"),
               why && *why ? ": " : "", why ? plain(why, text) : "");
    show_metrics(valid, "valid");
    show_metrics(eval, "eval");
    json_decref(status);
    json_decref(train);
    json_decref(valid);
    json_decref(eval);
    json_decref(attempt);
    return ST_OK;
}

int cmd_top(int argc, char **argv)
{
    struct args a = {0};
    struct error err = {0};
    enum status st = cli_parse(&argp, argc, argv, &a, NULL, &err);
    bool live = !a.once && isatty(STDOUT_FILENO);
    while (st == ST_OK) {
        if (live) fputs("\033[H\033[2J", stdout); /* clear the screen */
        st = show(a.run_dir, &err);
        if (!live || st != ST_OK || fflush(stdout)) break;
        sleep(1);
    }
    return cli_finish(st, &err);
}
