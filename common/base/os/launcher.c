/* The variables that launchers set for their ranks (launcher.h). */
#include "common/base/os/launcher.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/fork_server.h"
#include "common/base/os/launcher_table.h"
#include "common/base/os/process_file.h"
#include "common/base/text/raw_text.h"

static long number_of(const char *variable)
{
    const char *text = getenv(variable);
    return text ? strtol(text, NULL, 10) : 0;
}

const char *launcher_name(enum launcher_kind kind)
{
    static const char *const names[] = {[LAUNCHER_NONE] = "an unknown MPI",
                                        [LAUNCHER_OPEN_MPI_4] = "Open MPI 4",
                                        [LAUNCHER_OPEN_MPI_5] = "Open MPI 5",
                                        [LAUNCHER_HYDRA] = "MPICH",
                                        [LAUNCHER_SRUN] = "Slurm"};
    return names[kind];
}

/* ---- the decision ---- */

static bool size_was_removed(void)
{
    const long scripts[] = {fork_server_caller(), launcher_ancestors().started};
    for (const char *const *size = launcher_table_sizes; *size; size++)
        for (size_t i = 0; i < sizeof scripts / sizeof *scripts && !getenv(*size); i++)
            if (process_file_has_variable(scripts[i], *size)) return true;
    return false;
}

/* Whether this process belongs to a Slurm batch script, and not to a step of srun. It looks for "batch" in the
 * process title of slurmstepd among its ancestors. If that process is hidden, it looks in the name of its own
 * control group, which is always visible. */
static bool is_in_batch_script(void)
{
    char text[4096];
    for (long pid = getppid(); pid > 0; pid = (long)process_file_field(pid, PROCESS_PARENT))
        if (process_file_read(pid, "cmdline", text, sizeof text) && raw_text_begins_with(text, "slurmstepd: ["))
            return strstr(text, ".batch]") != NULL;
    return process_file_read(getpid(), "cgroup", text, sizeof text) && strstr(text, "/step_batch");
}

/* Whether the process of a Slurm task reads from a terminal. If a container hides that process, this process's own
 * input decides. */
static bool has_terminal(long task)
{
    char path[64], target[64] = "";
    snprintf(path, sizeof path, "/proc/%ld/fd/0", task);
    if (readlink(path, target, sizeof target - 1) < 0) return isatty(STDIN_FILENO);
    return raw_text_begins_with(target, "/dev/pts/");
}

/* Whether the process of a Slurm task is an interactive shell or interpreter. Such a shell gives each command a
 * process group of its own, and another interpreter is interactive if it was given no file. */
static bool is_interactive(long task)
{
    char line[4096];
    const size_t n = process_file_read(task, "cmdline", line, sizeof line);
    if (process_file_field(task, PROCESS_GROUP) != (unsigned long long)getpgrp()) return true;
    for (const char *word = line + strlen(line) + 1; word < line + n && strcmp(word, "-i") != 0;
         word += strlen(word) + 1)
        if (*word != '-') return false;
    return true;
}

static enum slurm_place find_slurm_place(void)
{
    if (!getenv("SLURM_STEP_NUM_TASKS")) return SLURM_OUTSIDE_OF_STEP;
    if (is_in_batch_script() || launcher_ancestors().daemon) return SLURM_OUTSIDE_OF_STEP;
    /* Tests whether the task has the terminal of `srun --pty`. SLURM_PTY_PORT alone does not show that, because
     * steps that are started from that terminal inherit the variable, although their tasks have no terminal. */
    const long task = number_of("SLURM_TASK_PID");
    if (!getenv("SLURM_PTY_PORT") || number_of("SLURM_PROCID") != 0 || task == getpid() || !has_terminal(task))
        return SLURM_IN_TASK;
    return is_interactive(task) ? SLURM_IN_SHELL : SLURM_IN_TERMINAL;
}

const struct launcher_start *launcher_start(void)
{
    static struct launcher_start start;
    static bool is_decided;
    if (is_decided) return &start;
    struct launcher_facts facts = {(const char *const *)environ, find_slurm_place(), false};
    start = launcher_table_decide(&facts);
    /* Checks whether a wrapper script has unset the launcher's environment variable with the number of ranks. The
     * check reads the environments of the parent processes, so it is made only if this process seems to be one of
     * several that a launcher has started without connecting them. */
    facts.size_was_removed = start.role == LAUNCHER_COPY && size_was_removed();
    if (facts.size_was_removed) start = launcher_table_decide(&facts);
    is_decided = true;
    return &start;
}

void launcher_hide_from_children(void)
{
    launcher_start();
    for (size_t row = 0; launcher_table_mark(row); row++) unsetenv(launcher_table_mark(row));
}

enum launcher_kind launcher_kind(void)
{
    return launcher_start()->kind;
}

long launcher_rank(void)
{
    return launcher_start()->rank;
}

long launcher_size(void)
{
    return launcher_start()->role == LAUNCHER_RANK ? launcher_start()->size : 1;
}

enum status launcher_refuse_once(enum status st)
{
    const struct launcher_start *start = launcher_start();
    if (start->role == LAUNCHER_COPY && start->kind == LAUNCHER_NONE && start->size) return st;
    /* If the launcher does not tell the number of ranks, rank 0 believes itself alone, so rank 1 reports the error. */
    if (start->rank <= (start->size > 1 ? 0 : 1)) return st;
    /* Waits until the reporting rank has printed the error, since the launcher kills all processes once one has
     * failed. */
    sleep(1);
    _exit(status_exit_code(st));
}

/* ---- mpirun ---- */

/* Whether a process is mpirun or its daemon. `stat` is the line of /proc/PID/stat. */
static bool is_of_mpirun(const char *stat)
{
    static const char *const names[] = {"(mpirun", "(mpiexec", "(orte", "(prte", "(hydra_pmi_proxy) "};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strstr(stat, names[i])) return true;
    return false;
}

bool launcher_is_parent(void)
{
    char line[256];
    process_file_read(getppid(), "stat", line, sizeof line);
    return is_of_mpirun(line) || strstr(line, "(slurmstepd");
}

struct launcher_ancestors launcher_ancestors(void)
{
    char line[1024];
    for (long child = getpid(), pid = getppid(); pid > 0;) {
        process_file_read(pid, "stat", line, sizeof line);
        if (is_of_mpirun(line))
            return (struct launcher_ancestors){pid, child, process_file_field(pid, PROCESS_START_TIME)};
        child = pid;
        pid = (long)process_file_field(pid, PROCESS_PARENT);
    }
    return (struct launcher_ancestors){0};
}

static bool read_command(char *out, size_t size)
{
    const char *program = getenv("OMPI_COMMAND"), *words = getenv("OMPI_ARGV");
    if (program)
        return !words || number_of("OMPI_NUM_APP_CTX") > 1 ||
               (size_t)snprintf(out, size, "%s %s", program, words) < size;
    const long pid = launcher_kind() == LAUNCHER_HYDRA ? launcher_forwarder() : 0;
    process_file_read(pid, "stat", out, size);
    if (!strstr(out, "(mpi")) return false;
    const size_t n = process_file_read(pid, "cmdline", out, size);
    memset(out, ' ', strlen(out));
    for (size_t i = 0; i + 1 < n; i++)
        if (!out[i]) out[i] = ' ';
    if (strstr(out, " : ")) *out = '\0';
    return n + 1 < size;
}

char *launcher_command(void)
{
    enum { MOST_BYTES = 1 << 18 }; /* twice Linux's limit on one environment variable */
    char *line = mem_zeroed(MOST_BYTES, 1);
    if (line && read_command(line, MOST_BYTES)) return line;
    mem_free(line);
    return NULL;
}

struct launcher_host launcher_host(void)
{
    const bool is_hydra = launcher_kind() == LAUNCHER_HYDRA;
    return (struct launcher_host){number_of(is_hydra ? "MPI_LOCALRANKID" : "OMPI_COMM_WORLD_LOCAL_RANK"),
                                  number_of(is_hydra ? "MPI_LOCALNRANKS" : "OMPI_COMM_WORLD_LOCAL_SIZE")};
}

long launcher_forwarder(void)
{
    char line[4096];
    long pid = getppid();
    process_file_read(pid, "stat", line, sizeof line); /* PID (NAME) STATE PARENT */
    const char *proxy = strstr(line, "(hydra_pmi_proxy) ");
    if (proxy) pid = strtol(proxy + strlen("(hydra_pmi_proxy) S"), NULL, 10);
    if (!is_of_mpirun(line)) return 0;
    size_t n = process_file_read(pid, "cmdline", line, sizeof line);
    for (const char *word = line; word < line + n; word += strlen(word) + 1)
        if (*word == '-' && (strstr(word, "-output") || strstr(word, "-pattern"))) return 0;
    return pid;
}

/* Whether the parent's command line has an option that places ranks. */
static bool parent_places_ranks(void)
{
    static const char *const options[] = {"-bind-to", "-map-by", "-rankfile", "-cpu-"};
    char line[4096];
    size_t n = process_file_read(getppid(), "cmdline", line, sizeof line);
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (memmem(line, n, options[i], strlen(options[i]))) return true;
    return false;
}

bool launcher_bound_unasked(void)
{
    if (getenv("OMPI_MCA_hwloc_base_binding_policy") || getenv("OMPI_MCA_hwloc_base_cpu_set") ||
        getenv("OMPI_MCA_hwloc_base_cpu_list") || getenv("OMPI_MCA_orte_rankfile") ||
        getenv("OMPI_MCA_rmaps_base_mapping_policy") || getenv("PRTE_MCA_hwloc_default_binding_policy") ||
        getenv("PRTE_MCA_rmaps_default_mapping_policy"))
        return false;
    if (launcher_kind() != LAUNCHER_OPEN_MPI_5) return getenv("OMPI_MCA_orte_bound_at_launch") != NULL;
    /* Open MPI 5 does not pass its binding options on to the ranks, and only those on mpirun's host can read them
     * from its command line. So this guesses, and detects only the most harmful default: in a job of one or two
     * ranks, Open MPI binds each rank to a single core. */
    return launcher_size() <= 2 && !parent_places_ranks();
}
