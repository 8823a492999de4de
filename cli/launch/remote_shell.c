/* Running commands on other hosts (remote_shell.h). */
#include "cli/launch/remote_shell.h"

#include <ctype.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/launch/daemon_guard.h"
#include "cli/launch/hosts.h"
#include "cli/launch/mpirun.h"
#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/os/child.h"

enum { NOT_STARTED = 127 };

bool remote_shell_is_srun(void)
{
    return !mpirun_remote_shell() && getenv("SLURM_JOB_ID");
}

void remote_shell_prepare_srun(void)
{
    /* Without this, a Slurm step waits for the previous one, which Slurm may still be ending on a lost host. */
    setenv("SLURM_OVERLAP", "1", 0);
    /* Steps inherit sbatch's --export=NONE, and would lose the modules that the script loaded. */
    setenv("SLURM_EXPORT_ENV", "ALL", 1);
    /* These variables are unset. srun starts one task on each host, and that task starts all ranks there. Slurm may
     * read each variable as --cpus-per-task or --exact, which would limit all those ranks to the cores of one. */
    static const char *const limits[] = {"SLURM_CPUS_PER_TASK", "SRUN_CPUS_PER_TASK", "SLURM_TRES_PER_TASK",
                                         "SLURM_EXACT"};
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) unsetenv(limits[i]);
}

void remote_shell_text(char text[REMOTE_SHELL_SIZE])
{
    static const char srun[] = "srun --mpi=none --cpu-bind=none --nodes=1 --ntasks=1 --nodelist";
    /* ssh gives up on a silent host after 15 to 20 s, and mpirun then ends the job. */
    static const char ssh[] = "ssh -x -oBatchMode=yes -oServerAliveInterval=5 -oServerAliveCountMax=3";
    const char *own = mpirun_remote_shell();
    snprintf(text, REMOTE_SHELL_SIZE, "%s", own ? own : remote_shell_is_srun() ? srun : ssh);
    text[strcspn(text, ":")] = '\0'; /* keeps only the first of several alternative shells */
}

const char *remote_shell_library_path(void)
{
    const char *path = getenv("LD_LIBRARY_PATH");
    if (!path || !*path || remote_shell_is_srun()) return NULL;
    for (const char *c = path; *c; c++) /* Open MPI hands the path to a shell unquoted */
        if (!isalnum((unsigned char)*c) && !strchr("/:._-+@=,", *c)) return NULL;
    return path;
}

/* The words of remote_shell_text() and of the options, which point into `text`.
 * Gives their number. */
static size_t shell_words(const char *options, char text[REMOTE_SHELL_SIZE], const char **words)
{
    size_t n = 0;
    remote_shell_text(text);
    size_t length = strlen(text);
    snprintf(text + length, REMOTE_SHELL_SIZE - length, " %s", options);
    for (char *word; n < REMOTE_SHELL_WORDS && (word = strsep(&text, " "));)
        if (*word) words[n++] = word;
    return n;
}

static int not_started(const char *name)
{
    fprintf(stderr, "error: the command '%s' cannot be started: %s\n", name, strerror(errno));
    return NOT_STARTED;
}

static void block_sigterm(void)
{
    sigset_t blocked;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGTERM);
    sigprocmask(SIG_BLOCK, &blocked, NULL);
}

/* Turns the placeholder REMOTE_SHELL_AT back into the @ of user@host. It stops at the command that starts mpirun's
 * daemon, whose list of hosts must keep the placeholder. */
static void restore_user(char **argv)
{
    for (; *argv && !strstr(*argv, " --guard "); argv++)
        for (char *at; (at = strstr(*argv, REMOTE_SHELL_AT));) {
            const char *rest = at + strlen(REMOTE_SHELL_AT);
            *at = '@';
            memmove(at + 1, rest, strlen(rest) + 1);
        }
}

int remote_shell_run(char **argv)
{
    restore_user(argv);
    block_sigterm();
    signal(SIGPIPE, SIG_DFL);
    execvp(argv[0], argv);
    return not_started(argv[0]);
}

/* Appends a word in the quotes of a shell. */
static void add_quoted(struct buffer *line, const char *word)
{
    buffer_puts(line, " '");
    for (; *word; word++) {
        if (*word == '\'') buffer_puts(line, "'\\'");
        buffer_add(line, word, 1);
    }
    buffer_puts(line, "'");
}

static size_t count_words(const char *const *words)
{
    size_t n = 0;
    while (words[n]) n++;
    return n;
}

static void write_line(const char *const *command, struct buffer *line)
{
    const char *libraries = remote_shell_library_path();
    buffer_puts(line, "exec");
    if (libraries) buffer_printf(line, " /usr/bin/env LD_LIBRARY_PATH=%s", libraries);
    for (; *command; command++) add_quoted(line, *command);
}

/* srun takes words, and ssh takes a line for the shell of the other host. */
enum status remote_shell_start(const char *options, const char *host, const char *const *command,
                               struct child_spec spec, pid_t *pid, struct error *err)
{
    char text[REMOTE_SHELL_SIZE];
    struct buffer line = {0};
    size_t n_command = count_words(command);
    const char **words = mem_zeroed(REMOTE_SHELL_WORDS + n_command + 2, sizeof *words);
    if (!words) return mem_error(err, "command", n_command * sizeof *words);
    size_t n = shell_words(options, text, words);
    words[n++] = host;
    if (remote_shell_is_srun()) {
        memcpy(words + n, command, n_command * sizeof *words);
    } else {
        write_line(command, &line);
        words[n] = line.text;
    }
    spec.argv = words;
    enum status st = line.failed ? mem_error(err, "command", line.n) : child_start(&spec, pid, err);
    buffer_close(&line);
    mem_free(words);
    return st;
}

static int run_guarded_on(const char *host, const char *const *command)
{
    char self[PATH_MAX];
    if (!realpath(CHILD_SELF, self)) return not_started("mtps");
    const char *const guard[] = {self, "launch", "--guard"};
    size_t n_guard = sizeof guard / sizeof *guard, n = count_words(command);
    const char **words = mem_zeroed(n_guard + n + 1, sizeof *words);
    if (!words) return not_started(self);
    memcpy(words, guard, sizeof guard);
    memcpy(words + n_guard, command, n * sizeof *words);
    const struct child_spec spec = {.death_signal = SIGKILL};
    struct error err;
    pid_t pid = 0;
    block_sigterm();
    enum status st = remote_shell_start("", host, words, spec, &pid, &err);
    mem_free(words);
    if (st == ST_OK) return child_wait(pid).code;
    fprintf(stderr, "error: %s\n", err.text);
    return NOT_STARTED;
}

int remote_shell_proxy(char **argv)
{
    pid_t launch = (pid_t)strtol(argv[0], NULL, 10);
    char *host = argv[1], **command = argv + 2;
    size_t length = strlen(command[0]);
    if (length > 1 && command[0][0] == '"') { /* Hydra quotes the program alone. */
        command[0][length - 1] = '\0';
        command[0]++;
    }
    if (hosts_is_local(host)) return daemon_guard_run(command);
    int code = run_guarded_on(host, (const char *const *)command);
    if (code && launch > 0) kill(launch, REMOTE_SHELL_LOST);
    return code;
}
