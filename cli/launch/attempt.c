#include "cli/launch/attempt.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/launch/daemon_guard.h"
#include "cli/launch/stderr_relay.h"
#include "cli/launch/restart_policy.h"
#include "common/base/clock.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"

/* s: for mpirun to end once the job says that it failed; between two requests to stop (one that
 * comes before mpirun listens is lost); until a second Ctrl-C counts. */
static const double FAILED_WAIT = 4, STOP_GAP = 2, SECOND_INT = 2;
enum { LOOK_MS = 100, MOST_OPTIONS = 32 };

/* ---- signals ---- */

static volatile sig_atomic_t stop_requested, commit_requested, end_requested;
static volatile double stopped_at;

static void on_signal(int sig)
{
    if (sig == SIGUSR1) {
        commit_requested = 1;
        return;
    }
    double now = clock_seconds();
    if (!stop_requested) stopped_at = now;
    if (sig == SIGINT && stop_requested && now - stopped_at > SECOND_INT)
        end_requested = 1;
    stop_requested = 1;
}

void attempt_signals(void)
{
    static const int all[] = {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2};
    struct sigaction act = {.sa_handler = on_signal};
    sigemptyset(&act.sa_mask);
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) sigaction(all[i], &act, NULL);
}

bool attempt_stopping(void)
{
    return stop_requested;
}

/* ---- what the job says ---- */

uint64_t attempt_commit(const char *run_dir)
{
    char dir[4096];
    const char **names;
    size_t n;
    uint64_t newest = 0, step;
    snprintf(dir, sizeof dir, "%s/checkpoints", run_dir);
    if (!file_is_dir(dir) || file_list(dir, &names, &n, NULL) != ST_OK) return 0;
    for (size_t i = 0; i < n; i++)
        if (sscanf(names[i], "step-%" SCNu64, &step) == 1 && step > newest) newest = step;
    mem_free(names);
    return newest;
}

struct state {
    char name[16];
    double time;
    int pid;
    uint64_t step;
    int code; /* exit code it ends with; 0: none is named */
    char message[600];
    char owner[OWNER_SIZE]; /* of the run directory */
};

static void read_owner(const char *run_dir, char owner[OWNER_SIZE])
{
    char path[4096];
    snprintf(path, sizeof path, "%s/LOCK", run_dir);
    FILE *f = fopen(path, "r");
    if (!f || !fgets(owner, OWNER_SIZE, f)) *owner = '\0';
    if (f) fclose(f);
    owner[strcspn(owner, "\n")] = '\0';
}

static bool read_state(const char *run_dir, struct state *s)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/status.json", run_dir);
    json_t *doc = json_load_file(path, 0, NULL);
    const char *name = json_string_value(json_object_get(doc, "state"));
    const char *message = json_string_value(json_object_get(doc, "message"));
    snprintf(s->name, sizeof s->name, "%s", name ? name : "");
    snprintf(s->message, sizeof s->message, "%s", message ? message : "");
    s->time = json_number_value(json_object_get(doc, "time"));
    s->pid = (int)json_integer_value(json_object_get(doc, "pid"));
    s->step = (uint64_t)json_integer_value(json_object_get(doc, "step"));
    s->code = (int)json_integer_value(json_object_get(doc, "code"));
    json_decref(doc);
    read_owner(run_dir, s->owner);
    return name != NULL;
}

/* Has this attempt written it? It takes the run directory first; until then another job may still
 * write there. Clocks of hosts may differ, so times are only compared with each other. */
static bool is_new(const struct state *s, const struct state *before)
{
    if (!strcmp(s->owner, before->owner)) return false;
    return s->time != before->time || s->pid != before->pid ||
           strcmp(s->name, before->name);
}

/* ---- mpirun ---- */

/* TCP notices a silent host after 11 s. (That is for hosts that mpirun does not talk to; else
 * the system's own limit counts, a quarter of an hour.) */
static const char *const flags[] = {"mpirun",
                                    "--bind-to",
                                    "none",
                                    "--oversubscribe", /* ranks are counted by --host */
                                    "--leave-session-attached",
                                    "--mca",
                                    "oob_tcp_keepalive_time",
                                    "5",
                                    "--mca",
                                    "oob_tcp_keepalive_intvl",
                                    "2",
                                    "--mca",
                                    "oob_tcp_keepalive_probes",
                                    "3"};
enum { N_FLAGS = sizeof flags / sizeof *flags };

NORETURN static void become(const struct attempt *a)
{
    char ranks[32], guard[4200];
    size_t n = N_FLAGS, words = 0;
    while (a->command[words]) words++;
    const char **argv = mem_array(words + MOST_OPTIONS, sizeof *argv);
    if (!argv) _exit(status_exit_code(ST_NOMEM));
    memcpy(argv, flags, sizeof flags);
    snprintf(ranks, sizeof ranks, "%zu", a->n_ranks);
    snprintf(guard, sizeof guard, "%s launch --guard orted", a->command[0]);
    const char *const more[] = {
        "--mca", "orte_launch_agent", guard, "--host", a->hosts, "-n", ranks};
    memcpy(argv + n, more, sizeof more);
    n += sizeof more / sizeof *more;
    if (getuid() == 0) argv[n++] = "--allow-run-as-root";
    memcpy(argv + n, a->command, (words + 1) * sizeof *argv);
    setpgid(0, 0); /* signals of the terminal come to launch alone */
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    /* Until mpirun and the ranks listen. */
    signal(SIGUSR1, SIG_IGN);
    signal(SIGUSR2, SIG_IGN);
    signal(SIGPIPE, SIG_DFL);
    execvp(argv[0], (char **)argv);
    fprintf(stderr, "error: mpirun cannot be started: %s\n", strerror(errno));
    _exit(status_exit_code(ST_USAGE));
}

/* listens: the job has begun. Before, mpirun may fail for a signal that it cannot pass on. */
static void pass_signals(pid_t mpirun, bool listens, double *asked)
{
    if (end_requested) kill(-mpirun, SIGKILL);
    if (!listens) return;
    if (commit_requested) {
        commit_requested = 0;
        kill(mpirun, SIGUSR1);
    }
    if (!stop_requested || clock_seconds() - *asked < STOP_GAP) return;
    *asked = clock_seconds();
    kill(mpirun, SIGUSR2);
}

/* How long a job in this state may keep mpirun; 0: as long as it likes. */
static double patience(const struct attempt *a, const struct state *s)
{
    if (!strcmp(s->name, "failed")) return FAILED_WAIT;
    return !strcmp(s->name, "done") || !strcmp(s->name, "stopped")
               ? a->deadline_s + FAILED_WAIT
               : 0;
}

/* Waits for mpirun; *cut: it was killed because the job was over. */
static int watch(struct attempt *a, pid_t mpirun, struct hearing *h,
                 const struct state *before, struct state *now, bool *cut)
{
    double asked = 0, over = 0;
    for (int how = 0;;) {
        if (waitpid(mpirun, &how, WNOHANG) == mpirun)
            return WIFEXITED(how) ? WEXITSTATUS(how) : 128 + WTERMSIG(how);
        struct state s;
        bool begun = read_state(a->run_dir, &s) && is_new(&s, before);
        double most = begun ? patience(a, &s) : 0;
        pass_signals(mpirun, begun, &asked);
        if (!most)
            over = 0;
        else if (!over)
            over = clock_seconds();
        if (over && clock_seconds() - over > most) {
            *cut = true;
            kill(-mpirun, SIGKILL);
        }
        *now = s;
        hear(h, LOOK_MS);
    }
}

/* A pretraining has its own status and checkpoints. */
static void add_pretraining(struct attempt *a, bool own)
{
    char dir[4000];
    struct state first;
    snprintf(dir, sizeof dir, "%s/pretrain", a->run_dir);
    a->pretrain_commit = attempt_commit(dir);
    if (own && a->commit == 0 && read_state(dir, &first))
        a->trained |= first.step > 0 || a->pretrain_commit > 0;
}

/* The job's own word counts (heard: the last error that it printed), then mpirun's code. */
static void conclude(struct attempt *a, const struct state *s, const char *heard,
                     bool own, bool cut)
{
    a->step = own ? s->step : 0;
    uint64_t had = a->commit;
    a->commit = attempt_commit(a->run_dir);
    /* status.json is as old as the last line of the log. */
    if (own && a->step < a->commit && (a->step || had < a->commit)) a->step = a->commit;
    a->trained = a->step > 0;
    add_pretraining(a, own);
    bool failed = own && !strcmp(s->name, "failed");
    a->st = policy_status(a->code);
    if (cut)
        a->st = !strcmp(s->name, "done")      ? ST_OK
                : !strcmp(s->name, "stopped") ? ST_STOPPED
                                              : ST_PEER;
    if (failed && s->code) a->st = policy_status(s->code);
    if (a->st == ST_PEER && stop_requested && !a->trained) {
        a->st = ST_STOPPED;
        snprintf(a->message, sizeof a->message, "stopped before it trained");
        return;
    }
    if (a->st == ST_OK) return;
    const char *word = own && *s->message ? s->message : heard;
    a->said = *word || a->st == ST_BUSY;
    if (a->st == ST_BUSY)
        snprintf(a->message, sizeof a->message, "%s: in use by another job (%s)",
                 a->run_dir, s->owner);
    else if (a->said)
        snprintf(a->message, sizeof a->message, "%s", word);
    else if (a->code > 128 && a->code < 128 + 65)
        snprintf(a->message, sizeof a->message, "a rank was ended by signal %d (%s)",
                 a->code - 128, strsignal(a->code - 128));
    else
        snprintf(a->message, sizeof a->message, "mpirun ended with %d", a->code);
}

/* A message that was cut, or names a file in another encoding, may not be UTF-8. */
static void make_utf8(char *text)
{
    json_t *valid = json_string(text);
    for (; !valid && *text; text++)
        if ((unsigned char)*text >= 0x80) *text = '?';
    json_decref(valid);
}

enum status attempt_run(struct attempt *a, struct error *err)
{
    struct state before = {0}, now = {0};
    bool cut = false;
    double start = clock_seconds();
    read_state(a->run_dir, &before);
    a->commit = attempt_commit(a->run_dir);
    guard_adopt();
    int ends[2] = {-1, -1};
    pid_t pid = pipe2(ends, O_CLOEXEC) ? -1 : fork();
    if (pid < 0) {
        error_set(err, ST_INTERNAL, "mpirun cannot be started: %s", strerror(errno));
        if (ends[0] >= 0) close(ends[0]);
        if (ends[1] >= 0) close(ends[1]);
        return ST_INTERNAL;
    }
    if (!pid) {
        dup2(ends[1], STDERR_FILENO);
        become(a);
    }
    close(ends[1]);
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    struct hearing h = {.from = ends[0], .to = STDERR_FILENO};
    a->code = watch(a, pid, &h, &before, &now, &cut);
    guard_end_all(); /* ranks that it may have left on this host */
    hear(&h, 0);
    if (h.from >= 0) close(h.from);
    bool own = read_state(a->run_dir, &now) && is_new(&now, &before) &&
               a->code != status_exit_code(ST_BUSY);
    a->placed = own;
    snprintf(a->owner, sizeof a->owner, "%s", now.owner);
    conclude(a, &now, h.error, own, cut);
    make_utf8(a->message);
    a->seconds = clock_seconds() - start;
    return ST_OK;
}
