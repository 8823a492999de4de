/* Finding and starting mpirun (mpirun.h). */
#include "cli/launch/mpirun.h"

#include <assert.h>
#include <dlfcn.h>
#include <errno.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cli/launch/loopback.h"
#include "cli/launch/rank_variables.h"
#include "cli/launch/remote_shell.h"
#include "cli/launch/temporary_folder.h"
#include "common/base/mem.h"
#include "common/base/os/child.h"
#include "common/base/os/program_path.h"
#include "common/base/os/terminal.h"
#include "common/base/os/control_group.h"
#include "common/base/os/full_io.h"
#include "common/net/open_mpi.h"
#include "common/net/open_mpi_search.h"

enum { MAX_OPTIONS = 48 };

/* ---- finding it ---- */

static bool is_program(const char *path)
{
    return access(path, X_OK) == 0;
}

/* Finds PREFIX/bin/mpirun for PREFIX/lib/libmpi.so, as in environments and modules. */
static bool beside_library(char path[PATH_MAX])
{
    Dl_info library;
    char prefix[PATH_MAX];
    void *symbol = dlsym(RTLD_DEFAULT, "PMPI_Init");
    if (!symbol || !dladdr(symbol, &library) || !realpath(library.dli_fname, prefix)) return false;
    for (int up = 0; up < 2; up++) {
        char *slash = strrchr(prefix, '/');
        if (slash) *slash = '\0';
    }
    return snprintf(path, PATH_MAX, "%s/bin/mpirun", prefix) < PATH_MAX && is_program(path);
}

bool mpirun_can_start(const char *program)
{
    char path[PATH_MAX];
    return is_program(program) || program_path_find(program, path);
}

/* What a launcher says of itself. */
struct mpirun_answer {
    enum launcher_kind kind; /* LAUNCHER_NONE if the answer is unknown */
    bool is_loadable; /* the launcher's MPI library is one that mtps can load at run time (common/net/open_mpi.h) */
};

static struct mpirun_answer ask_version(const char *path)
{
    const char *const argv[] = {path, "--version", NULL};
    const struct child_spec spec = {.argv = argv, .errors = {.path = "/dev/null"}};
    char text[256] = "";
    pid_t pid;
    int fd;
    if (child_start_piped(&spec, &pid, &fd, NULL) != ST_OK) return (struct mpirun_answer){0};
    while (read(fd, text, sizeof text - 1) < 0 && errno == EINTR) continue;
    close(fd);
    child_wait(pid);
    const char *name = strstr(text, "(Open MPI)");
    if (!name) name = strstr(text, "(OpenRTE)");
    if (!name) return (struct mpirun_answer){.kind = strstr(text, "HYDRA") ? LAUNCHER_HYDRA : LAUNCHER_NONE};
    const char *release = strchr(name, ')') + 1;
    return (struct mpirun_answer){strtol(release, NULL, 10) >= 5 ? LAUNCHER_OPEN_MPI_5 : LAUNCHER_OPEN_MPI_4,
                                  open_mpi_kind_of(release) != LAUNCHER_NONE};
}

/* Whether ranks can load the library of this mpirun. If so, it sets the launcher_kind at `kind`. */
static bool has_loadable_library(const char *path, void *kind)
{
    const struct mpirun_answer answer = ask_version(path);
    if (answer.is_loadable) *(enum launcher_kind *)kind = answer.kind;
    return answer.is_loadable;
}

static enum status with_hint(enum launcher_kind kind, struct error *err)
{
    if (kind == LAUNCHER_NONE)
        return error_hint(err, ST_USAGE, OPEN_MPI_ADVICE ", or set MTPS_MPIRUN to the path of such an mpirun");
    return error_hint(err, ST_USAGE, "install or load %s, or set MTPS_MPIRUN to the path of its mpirun",
                      launcher_name(kind));
}

/* Checks that mpirun belongs to our MPI. A launcher that does not say what it is may be a site's wrapper. It is
 * trusted if the linked library tells which options it takes. */
static enum status check_kind(struct mpirun *m, struct error *err)
{
    if (m->kind == LAUNCHER_NONE) {
        if (has_loadable_library(m->path, &m->kind)) return ST_OK;
        error_set(err, ST_USAGE, "MTPS_MPIRUN: '%s --version' does not name " OPEN_MPI_RELEASES, m->path);
        return with_hint(m->kind, err);
    }
    enum launcher_kind found = ask_version(m->path).kind;
    if (found == m->kind || found == LAUNCHER_NONE) return ST_OK;
    error_set(err, ST_USAGE, "%s belongs to %s, but mtps was built with %s", m->path, launcher_name(found),
              launcher_name(m->kind));
    return with_hint(m->kind, err);
}

/* Sets HOME if it is missing, as it may be for a service. Open MPI 5 does not start without it. */
static void provide_home(void)
{
    if (getenv("HOME")) return;
    const struct passwd *user = getpwuid(getuid());
    setenv("HOME", user && user->pw_dir ? user->pw_dir : "/", 1);
}

enum status mpirun_find(enum launcher_kind kind, struct mpirun *out, struct error *err)
{
    const char *named = getenv("MTPS_MPIRUN");
    /* Debian can have several MPIs installed, and plain `mpirun` may belong to any of them. These names are
     * unambiguous. */
    const char *debian = kind == LAUNCHER_HYDRA ? "mpirun.mpich" : "mpirun.openmpi";
    *out = (struct mpirun){.kind = kind};
    provide_home();
    if (!realpath(CHILD_SELF, out->self))
        return error_set(err, ST_NOINPUT, "the path of mtps is unknown: %s", strerror(errno));
    if (named && *named) {
        snprintf(out->path, sizeof out->path, "%s", named);
        if (strchr(named, '/') ? is_program(named) : program_path_find(named, out->path)) return check_kind(out, err);
        error_set(err, ST_USAGE, "MTPS_MPIRUN: '%s' is not a program", named);
        return with_hint(kind, err);
    }
    if (kind == LAUNCHER_NONE) {
        if (open_mpi_search_mpirun(has_loadable_library, &out->kind, out->path)) return ST_OK;
        error_set(err, ST_USAGE, "ranks need the mpirun of " OPEN_MPI_RELEASES ", and there is none in PATH");
        return with_hint(kind, err);
    }
    if (beside_library(out->path)) return ST_OK;
    if (program_path_find(debian, out->path) || program_path_find("mpirun", out->path)) return check_kind(out, err);
    error_set(err, ST_USAGE, "the mpirun of %s is neither beside its library nor in PATH", launcher_name(kind));
    return with_hint(kind, err);
}

/* ---- its command line ---- */

struct command_line {
    const char **argv;
    size_t n;
    struct arena arena; /* owns argv */
    char ranks[32], hosts[48];
    char shell[PATH_MAX + REMOTE_SHELL_SIZE + 32];
};

#define ADD(line, ...) add_words(line, (const char *const[]){__VA_ARGS__, NULL})

static void add_words(struct command_line *line, const char *const *words)
{
    while (*words) line->argv[line->n++] = *words++;
    assert(line->n < MAX_OPTIONS);
}

/* The names that changed between Open MPI 4 and 5. */
struct open_mpi_names {
    const char *option, *daemon, *launch_agent, *shell, *binding, *exit_without_sync;
    const char *whole_names;
};

static const struct open_mpi_names open_mpi_4 = {.option = "--mca",
                                                 .daemon = "orted",
                                                 .launch_agent = "orte_launch_agent",
                                                 .shell = "plm_rsh_agent",
                                                 .whole_names = "OMPI_MCA_orte_keep_fqdn_hostnames",
                                                 .binding = "OMPI_MCA_hwloc_base_binding_policy",
                                                 .exit_without_sync = "OMPI_MCA_orte_allowed_exit_without_sync"};
static const struct open_mpi_names open_mpi_5 = {.option = "--prtemca",
                                                 .daemon = "prted",
                                                 .launch_agent = "prte_launch_agent",
                                                 .shell = "plm_ssh_agent",
                                                 .whole_names = "PRTE_MCA_prte_keep_fqdn_hostnames",
                                                 .binding = "PRTE_MCA_hwloc_default_binding_policy",
                                                 .exit_without_sync = "PRTE_MCA_prte_allowed_exit_without_sync"};

/* Finds another program of Open MPI, which may not be in PATH. It lies beside mpirun, unless that is a wrapper. */
static void tool_path(const struct mpirun *m, const char *name, char path[PATH_MAX])
{
    const char *slash = strrchr(m->path, '/');
    int n = slash ? (int)(slash - m->path) : 0;
    if (snprintf(path, PATH_MAX, "%.*s/%s", n, m->path, name) >= PATH_MAX || *path != '/' || !is_program(path))
        snprintf(path, PATH_MAX, "%s", name);
}

static void ask_for_shell_options(const struct mpirun *m, struct mpirun_login *out)
{
    static const char key[] = ":plm_rsh_args:value:";
    char program[PATH_MAX], text[1 << 15] = "";
    tool_path(m, "ompi_info", program);
    const char *const argv[] = {program, "--parsable", "--level", "9", "--param", "plm", "rsh", NULL};
    const struct child_spec spec = {.argv = argv, .errors = {.path = "/dev/null"}};
    pid_t pid;
    int fd;
    if (child_start_piped(&spec, &pid, &fd, NULL) != ST_OK) return;
    ssize_t n = full_read(fd, text, sizeof text - 1, FULL_IO_NEXT);
    close(fd);
    child_wait(pid);
    const char *value = n > 0 ? strstr(text, key) : NULL;
    if (!value) return;
    value += strlen(key);
    bool is_quoted = *value == '"'; /* Open MPI quotes any value with a colon */
    value += is_quoted;
    snprintf(out->shell_options, sizeof out->shell_options, "%.*s", (int)strcspn(value, is_quoted ? "\"\n" : "\n"),
             value);
}

void mpirun_describe_login(const struct mpirun *m, struct mpirun_login *out)
{
    *out = (struct mpirun_login){0};
    if (m->kind == LAUNCHER_HYDRA) return;
    bool is_5 = m->kind == LAUNCHER_OPEN_MPI_5;
    tool_path(m, is_5 ? open_mpi_5.daemon : open_mpi_4.daemon, out->daemon);
    if (*out->daemon != '/') *out->daemon = '\0'; /* not found, but a wrapper's own PATH may have it */
    if (remote_shell_is_srun()) return;
    const char *options = getenv(is_5 ? "PRTE_MCA_plm_ssh_args" : "OMPI_MCA_plm_rsh_args");
    if (options)
        snprintf(out->shell_options, sizeof out->shell_options, "%s", options);
    else if (!is_5)
        ask_for_shell_options(m, out);
}

static void open_mpi_remote(const struct mpirun *m, const struct open_mpi_names *names, struct command_line *line)
{
    char daemon[PATH_MAX];
    tool_path(m, names->daemon, daemon);
    const char *libraries = remote_shell_library_path();
    const char *guard = arena_printf(&line->arena, "%s launch --guard %s", m->self, daemon);
    if (guard && libraries) guard = arena_printf(&line->arena, "/usr/bin/env LD_LIBRARY_PATH=%s %s", libraries, guard);
    ADD(line, "--leave-session-attached", names->option, names->launch_agent, guard);
    /* With these settings TCP detects a silent host after 11 s. That holds only while
     * mpirun sends nothing to it; otherwise the kernel retransmits for 15 minutes. */
    ADD(line, names->option, "oob_tcp_keepalive_time", "5");
    ADD(line, names->option, "oob_tcp_keepalive_intvl", "2");
    ADD(line, names->option, "oob_tcp_keepalive_probes", "3");
    /* Open MPI 5 runs on PRRTE 3 or 4. Each knows only its own names, and ignores others. */
    if (m->kind == LAUNCHER_OPEN_MPI_5) {
        ADD(line, names->option, "prte_keepalive_time", "5");
        ADD(line, names->option, "prte_keepalive_intvl", "2");
        ADD(line, names->option, "prte_keepalive_probes", "3");
    }
    /* Under Slurm and Grid Engine, Open MPI uses the scheduler's own way to other hosts. */
    if (remote_shell_is_srun() || (getenv("PE_HOSTFILE") && !mpirun_remote_shell())) return;
    char shell[REMOTE_SHELL_SIZE];
    remote_shell_text(shell);
    snprintf(line->shell, sizeof line->shell, "%s launch --shell %s", m->self, shell);
    ADD(line, names->option, names->shell, line->shell);
}

/* Makes Open MPI 4 log in to all hosts directly from this one, as `mtps launch` did when it probed them. By default,
 * some hosts would start others. */
static void match_probed_logins(const char *n_ranks)
{
    /* routed_radix is how many hosts mpirun starts itself. Further ones would be started by other hosts, or would
     * hang in MPI_Init if no_tree_spawn forbade that. The limit on concurrent logins is raised too, because every
     * login stays open during the job. */
    setenv("OMPI_MCA_routed_radix", n_ranks, 0);
    setenv("OMPI_MCA_plm_rsh_num_concurrent", n_ranks, 0);
}

/* Makes the ranks of a job on one host communicate only through shared memory, because with TCP each would open a
 * port on all network addresses. TCP stays allowed if /dev/shm is too small, as in a container. */
static void close_ports_of_ranks(size_t n_ranks)
{
    enum { BYTES_PER_RANK = 16 << 20 }; /* the shared memory of a rank in Open MPI 5; version 4 takes less */
    struct statvfs shared;
    if (access("/dev/shm", W_OK) == 0 && statvfs("/dev/shm", &shared) == 0 &&
        shared.f_bavail * shared.f_frsize / BYTES_PER_RANK >= n_ranks)
        setenv("OMPI_MCA_btl", "self,vader", 0);
}

/* Returns the list of hosts with the @ of each user@host replaced by REMOTE_SHELL_AT, since Open MPI 4 takes an @
 * for the end of the list. NULL if memory is short. */
static const char *hide_users(const char *hosts, struct arena *arena)
{
    char *hidden;
    ARENA_ARRAY(arena, hidden, strlen(hosts) * strlen(REMOTE_SHELL_AT) + 1);
    if (!hidden) return NULL;
    char *end = hidden;
    for (; *hosts; hosts++)
        if (*hosts == '@')
            end = stpcpy(end, REMOTE_SHELL_AT);
        else
            *end++ = *hosts;
    *end = '\0';
    return hidden;
}

/* Overrides a site's default placement of ranks, which may allow only one on a host, or reserve several cores for
 * each. The parameters get explicit values, because Open MPI 5 crashes on empty ones when it starts other hosts. */
static void ignore_default_mapping(void)
{
    static const char *const values[][2] = {{"OMPI_MCA_rmaps", "round_robin"},
                                            {"OMPI_MCA_rmaps_base_mapping_policy", "slot"},
                                            {"OMPI_MCA_rmaps_base_ranking_policy", "slot"},
                                            {"OMPI_MCA_rmaps_base_no_oversubscribe", "0"},
                                            {"OMPI_MCA_rmaps_base_no_schedule_local", "0"},
                                            {"OMPI_MCA_rmaps_rank_file_path", ""},
                                            {"PRTE_MCA_rmaps", "round_robin"},
                                            {"PRTE_MCA_rmaps_default_mapping_policy", "slot:OVERSUBSCRIBE"},
                                            {"PRTE_MCA_rmaps_default_ranking_policy", "slot"}};
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) setenv(values[i][0], values[i][1], 1);
}

static void open_mpi_options(const struct mpirun *m, const struct mpirun_job *job, struct command_line *line)
{
    const struct open_mpi_names *names = m->kind == LAUNCHER_OPEN_MPI_5 ? &open_mpi_5 : &open_mpi_4;
    ADD(line, "--bind-to", "none", "--oversubscribe");
    setenv(names->binding, "none", 1); /* the ranks see this variable too */
    ignore_default_mapping();
    /* The default packing of host names fails on long ones and on characters such as _.
     * It packs the name of this host too, even if there is no other. */
    if (m->kind == LAUNCHER_OPEN_MPI_4) setenv("OMPI_MCA_regx", "naive", 0);
    if (getuid() == 0) ADD(line, "--allow-run-as-root");
    if (job->hosts)
        ADD(line, "--host", m->kind == LAUNCHER_OPEN_MPI_4 ? hide_users(job->hosts, &line->arena) : job->hosts);
    if (job->remote) {
        if (m->kind == LAUNCHER_OPEN_MPI_4 && !remote_shell_is_srun()) match_probed_logins(line->ranks);
        /* Keeps full host names, which Open MPI would otherwise cut at the first dot. */
        if (job->hosts && strchr(job->hosts, '.') && !remote_shell_is_srun()) setenv(names->whole_names, "1", 0);
        open_mpi_remote(m, names, line);
        return;
    }
    close_ports_of_ranks(job->n_ranks);
    /* mpirun does not start without a remote shell, even if it needs none. PATH may lack the system's folders. */
    ADD(line, names->option, names->shell, "false:/bin/false");
    if (job->n_ranks > allowed_cores()) setenv("OMPI_MCA_mpi_yield_when_idle", "1", 0);
    /* On a crowded machine mpirun can see a rank exit before it sees its MPI_Finalize, and
     * then fails a job that has succeeded. A rank that fails still ends the job. */
    setenv(names->exit_without_sync, "1", 0);
}

/* Adds the options of MPICH's Hydra. It takes mtps for its remote shell, and so starts each of its proxies, also
 * that of this host, as `mtps launch --proxy PID HOST COMMAND...`. */
static void hydra_options(const struct mpirun *m, const struct mpirun_job *job, struct command_line *line)
{
    snprintf(line->hosts, sizeof line->hosts, "localhost:%zu", job->n_ranks);
    ADD(line, "-bind-to", "none", "-rmk", "user", "-launcher", "rsh", "-launcher-exec", m->self, "-hosts",
        job->hosts ? job->hosts : line->hosts);
    snprintf(line->shell, sizeof line->shell, "launch --proxy %d", (int)getpid());
    setenv("HYDRA_LAUNCHER_EXTRA_ARGS", line->shell, 1);
    setenv("HYDRA_LAUNCHER_AUTOFORK", "0", 1);
}

/* Whether mpirun starts all ranks as its own children, without helper daemons. Inside a scheduler's allocation, it
 * may have the scheduler start daemons even for a job on one host. */
static bool starts_no_daemon(const struct mpirun *m, const struct mpirun_job *job)
{
    const char *launcher = getenv("OMPI_MCA_plm");
    const bool in_allocation = getenv("SLURM_JOBID") || getenv("SLURM_JOB_ID") || getenv("PBS_JOBID") ||
                               getenv("LSB_JOBID") || getenv("PE_HOSTFILE");
    return !job->remote && m->kind != LAUNCHER_HYDRA && (!in_allocation || (launcher && !strcmp(launcher, "rsh")));
}

enum status mpirun_start(const struct mpirun *m, const struct mpirun_job *job, pid_t *pid, struct error *err)
{
    size_t words = 0;
    while (job->command[words]) words++;
    TRY(temporary_folder_provide(err));
    terminal_tell_ranks();
    if (job->remote && m->kind != LAUNCHER_HYDRA) TRY(rank_variables_send(err));
    struct command_line line = {0};
    ARENA_ARRAY(&line.arena, line.argv, words + MAX_OPTIONS);
    if (!line.argv) return arena_status(&line.arena, "mpirun's command line", err);
    snprintf(line.ranks, sizeof line.ranks, "%zu", job->n_ranks);
    /* Called by its full path, Open MPI 4 puts its folder first in the ranks' PATH. They
     * would then run /usr/bin/python3 instead of the user's. */
    ADD(&line, m->kind == LAUNCHER_OPEN_MPI_4 ? "mpirun" : m->path);
    (m->kind == LAUNCHER_HYDRA ? hydra_options : open_mpi_options)(m, job, &line);
    ADD(&line, "-n", line.ranks);
    memcpy(line.argv + line.n, job->command, (words + 1) * sizeof *line.argv);
    /* Blocks SIGTERM in Open MPI's mpirun, which would otherwise kill its ranks within a second. MPICH's Hydra only
     * passes the signal on, so it may receive it. */
    sigset_t blocked;
    sigemptyset(&blocked);
    if (mpirun_stop_signal(m) != SIGTERM) sigaddset(&blocked, SIGTERM);
    /* mpirun starts with SIGUSR1 and SIGUSR2 ignored. Otherwise they would kill it before it has installed its
     * handlers, or after it has removed them. */
    struct child_spec spec = {.argv = line.argv,
                              .program = m->path,
                              .in = {.path = "/dev/null"},
                              .out = {.fd = job->out},
                              .errors = {.fd = job->errors},
                              .own_group = true,
                              .death_signal = SIGKILL,
                              .mask = &blocked,
                              .ignored = {SIGUSR1, SIGUSR2}};
    if (starts_no_daemon(m, job)) loopback_preload(&spec, &line.arena);
    enum status st = arena_status(&line.arena, "mpirun's command line", err);
    if (st == ST_OK) st = child_start(&spec, pid, err);
    if (spec.keep_fd) close(spec.keep_fd);
    arena_close(&line.arena);
    return st;
}

/* Only Open MPI needs settings for this, since MPICH's Hydra is always given this host by name. */
void mpirun_ignore_other_hosts(void)
{
    setenv("OMPI_MCA_ras", "^slurm,tm,lsf,gridengine,alps", 1);
    setenv("OMPI_MCA_plm", "rsh", 1);
    setenv("OMPI_MCA_orte_default_hostfile", "none", 1);
    setenv("PRTE_MCA_ras", "^slurm,pbs,lsf,gridengine", 1);
    setenv("PRTE_MCA_plm", "ssh", 1);
    setenv("PRTE_MCA_prte_default_hostfile", "none", 1);
}

void mpirun_keep_output_plain(void)
{
    static const char *const flags[] = {
        "OMPI_MCA_orte_tag_output",        "OMPI_MCA_orte_timestamp_output",
        "OMPI_MCA_orte_xml_output",        "OMPI_MCA_orte_display_alloc",
        "OMPI_MCA_rmaps_base_display_map", "OMPI_MCA_iof_base_redirect_app_stderr_to_stdout"};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) setenv(flags[i], "0", 1);
    setenv("PRTE_MCA_prte_display", "", 1);
}

/* ---- while it runs, and after ---- */

int mpirun_stop_signal(const struct mpirun *m)
{
    return m->kind == LAUNCHER_HYDRA ? SIGTERM : SIGUSR2;
}

bool mpirun_loses_signals(const struct mpirun *m)
{
    return m->kind != LAUNCHER_HYDRA;
}

/* MPICH's Hydra gives the bare number of the signal. mtps has no exit code in that range. */
int mpirun_exit_code(const struct mpirun *m, int code)
{
    bool is_signal = m->kind == LAUNCHER_HYDRA && code > 1 && code <= SIGSYS;
    return is_signal ? 128 + code : code;
}

bool mpirun_hides_lost_hosts(const struct mpirun *m)
{
    return m->kind == LAUNCHER_OPEN_MPI_5;
}

/* Returns a list such as "rsh : ssh" from its first installed program on, or the whole list if none is installed. */
static const char *first_installed(const char *list)
{
    for (const char *at = list; *at; at += strcspn(at, ":")) {
        char name[PATH_MAX], path[PATH_MAX];
        at += strspn(at, ": ");
        snprintf(name, sizeof name, "%.*s", (int)strcspn(at, ": "), at);
        if (strchr(name, '/') ? is_program(name) : *name && program_path_find(name, path)) return at;
    }
    return list;
}

const char *mpirun_remote_shell(void)
{
    static const char *const variables[] = {"OMPI_MCA_plm_rsh_agent", "PRTE_MCA_plm_ssh_agent", "HYDRA_LAUNCHER_EXEC"};
    for (size_t i = 0; i < sizeof variables / sizeof *variables; i++) {
        const char *shell = getenv(variables[i]);
        if (shell && *shell) return first_installed(shell);
    }
    return NULL;
}
