#include "cli/report/run_slices.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* This program again, its output in a pipe. */
static pid_t start(const char *run_dir, const char *expr, int out)
{
    const char *const argv[] = {"mtps", "eval",   "--ckpt", run_dir, "--by",
                                expr,   "--json", "-q",     NULL};
    pid_t pid = fork();
    if (pid) return pid;
    dup2(out, STDOUT_FILENO);
    execv("/proc/self/exe", (char *const *)argv);
    _exit(status_exit_code(ST_INTERNAL));
}

static enum status measure(const char *run_dir, const char *expr, json_t **out, int *code,
                           struct error *err)
{
    int ends[2], how = 0;
    fflush(NULL);
    pid_t pid = pipe(ends) ? -1 : start(run_dir, expr, ends[1]);
    if (pid < 0)
        return error_set(err, ST_INTERNAL, "%s: no process can be started: %s", run_dir,
                         strerror(errno));
    close(ends[1]);
    FILE *f = fdopen(ends[0], "r");
    json_t *doc = f ? json_loadf(f, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    if (f) fclose(f);
    while (waitpid(pid, &how, 0) < 0 && errno == EINTR) continue;
    *code = WIFEXITED(how) ? WEXITSTATUS(how) : 128 + WTERMSIG(how);
    json_t *by = json_object_get(doc, "by");
    *out = by && !*code ? json_incref(by) : NULL;
    json_decref(doc);
    if (*out || *code) return ST_OK;
    return error_set(err, ST_INTERNAL, "%s: 'mtps eval --by' gave no metrics", run_dir);
}

enum status run_slices(const char *run_dir, const char *const *exprs, size_t n,
                       json_t **out, int *code, struct error *err)
{
    enum status st = ST_OK;
    *code = 0;
    *out = json_object();
    for (size_t i = 0; i < n && st == ST_OK && !*code; i++) {
        json_t *values = NULL;
        st = measure(run_dir, exprs[i], &values, code, err);
        if (values) json_object_set_new(*out, exprs[i], values);
    }
    if (st == ST_OK && !*code) return ST_OK;
    json_decref(*out);
    *out = NULL;
    return st;
}
