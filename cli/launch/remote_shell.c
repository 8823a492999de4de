/* Running commands on other hosts (remote_shell.h). */
#include "cli/launch/remote_shell.h"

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
#include "common/base/os/child.h"

enum { NOT_STARTED = 127 };

bool remote_shell_is_srun(void)
{
    return !mpirun_remote_shell() && getenv("SLURM_JOB_ID");
}

void remote_shell_text(char text[REMOTE_SHELL_SIZE])
{
    static const char srun[] =
        "srun --mpi=none --cpu-bind=none --nodes=1 --ntasks=1 --nodelist";
    /* ssh gives up on a silent host after 15 to 20 s, and mpirun then ends the job. */
    static const char ssh[] =
        "ssh -x -oBatchMode=yes -oServerAliveInterval=5 -oServerAliveCountMax=3";
    const char *own = mpirun_remote_shell();
    snprintf(text, REMOTE_SHELL_SIZE, "%s",
             own                      ? own
             : remote_shell_is_srun() ? srun
                                      : ssh);
    text[strcspn(text, ":")] = '\0'; /* the first of several alternatives */
}

size_t remote_shell_words(char text[REMOTE_SHELL_SIZE],
                          const char *words[REMOTE_SHELL_WORDS])
{
    size_t n = 0;
    remote_shell_text(text);
    for (char *word; n < REMOTE_SHELL_WORDS && (word = strsep(&text, " "));)
        if (*word) words[n++] = word;
    return n;
}

static int not_started(const char *name)
{
    fprintf(stderr, "error: the command '%s' cannot be started: %s\n", name,
            strerror(errno));
    return NOT_STARTED;
}

static void block_sigterm(void)
{
    sigset_t blocked;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGTERM);
    sigprocmask(SIG_BLOCK, &blocked, NULL);
}

int remote_shell_run(char **argv)
{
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

/* ssh takes a line for the remote shell. srun takes words, so it is given a shell. */
static int run_on(const char *host, const char *line)
{
    char text[REMOTE_SHELL_SIZE];
    const char *words[REMOTE_SHELL_WORDS + 5];
    size_t n = remote_shell_words(text, words);
    words[n++] = host;
    if (remote_shell_is_srun()) {
        words[n++] = "/bin/sh";
        words[n++] = "-c";
    }
    words[n++] = line;
    words[n] = NULL;
    const struct child_spec spec = {.argv = words, .death_signal = SIGKILL};
    pid_t pid;
    block_sigterm();
    if (child_start(&spec, &pid, NULL) != ST_OK) return not_started(words[0]);
    return child_wait(pid).code;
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
    char self[PATH_MAX];
    if (!realpath(CHILD_SELF, self)) return not_started("mtps");
    struct buffer line = {0};
    buffer_puts(&line, "exec");
    add_quoted(&line, self);
    buffer_puts(&line, " launch --guard");
    for (; *command; command++) add_quoted(&line, *command);
    int code = line.failed ? not_started(self) : run_on(host, line.text);
    buffer_close(&line);
    if (code && launch > 0) kill(launch, REMOTE_SHELL_LOST);
    return code;
}
