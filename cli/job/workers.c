#include "cli/job/workers.h"

#include <string.h>
#include <sys/stat.h>

#include "cli/launch/local_job.h"
#include "cli/launch/rank_watch.h"
#include "common/base/mem.h"
#include "common/base/os/user_environment.h"
#include "common/config/settings.h"
#include "common/net/transport.h"
#include "worker/session/signals.h"

enum status workers_refuse_launcher(struct error *err)
{
    const enum launcher_kind kind = launcher_kind();
    if ((kind == LAUNCHER_NONE || kind == LAUNCHER_SRUN) && launcher_start()->role == LAUNCHER_ALONE) return ST_OK;
    error_set(err, ST_USAGE, "--workers starts its own ranks, but a launcher has started this command");
    return error_hint(err, ST_USAGE,
                      "leave out --workers, or run the command without mpirun, srun "
                      "and 'mtps launch'");
}

/* Refuses an input from a pipe. The ranks get neither the standard input nor the other open files of this process. */
static enum status refuse_pipe(const char *what, struct error *err)
{
    error_set(err, ST_USAGE, "--workers: %s comes from a pipe, which ranks cannot read", what);
    return error_hint(err, ST_USAGE, "save it to a file, or leave out --workers");
}

static enum status check_source(const struct source_cfg *source, struct error *err)
{
    for (size_t i = 0; i < source->files.n && !source_is_command(source); i++) {
        const char *path = source->files.v[i];
        if (!strcmp(path, SOURCE_STREAM) || !strcmp(path, "/dev/stdin") ||
            !strncmp(path, "/dev/fd/", strlen("/dev/fd/")))
            return refuse_pipe(source->key, err);
    }
    return ST_OK;
}

static enum status check_sources(const struct data_cfg *data, struct error *err)
{
    TRY(check_source(&data->train, err));
    TRY(check_source(&data->eval, err));
    return check_source(&data->valid.source, err);
}

/* The configuration's parameter servers: how many there are, and whether it names hosts for them. */
struct servers {
    size_t n; /* the number of servers; at least 1 */
    bool names_hosts;
};

static enum status read_config(const struct common_args *c, struct servers *out, struct error *err)
{
    struct stat file;
    struct settings *s;
    *out = (struct servers){.n = 1};
    if (!c->config) return ST_OK; /* the ranks report the missing configuration */
    if (!stat(c->config, &file) && S_ISFIFO(file.st_mode)) return refuse_pipe("the configuration", err);
    TRY(settings_load(c->config, c->sets, c->n_sets, &s, err));
    if (s->cluster.servers) out->n = s->cluster.servers;
    out->names_hosts = s->cluster.servers_on.n > 0;
    const enum status st = check_sources(&s->data, err);
    settings_destroy(s);
    return st;
}

/* The prefix that hides a word from mpirun, which takes ":" for the start of another program. Open MPI 5 also looks
 * for its "--mca" among all words. */
#define ESCAPE "\\"

static char *escape(char *word, struct arena *arena)
{
    const bool is_plain = *word && *word != *ESCAPE && strcmp(word, ":") != 0 && !(*word == '-' && strstr(word, "mca"));
    return is_plain ? word : arena_printf(arena, ESCAPE "%s", word);
}

void workers_enter_rank(int argc, char **argv)
{
    if (argc < 2 || strcmp(argv[1], "--" WORKERS_RANK_OPTION) != 0) return;
    for (int i = 2; i < argc; i++) argv[i] += *argv[i] == *ESCAPE;
    user_environment_take_from(rank_watch_join());
}

enum status workers_run(const struct workers_spec *spec, int *code, struct error *err)
{
    static char train[] = "train", is_rank[] = "--" WORKERS_RANK_OPTION, any_host[] = "--set=cluster.servers_on=[]";
    struct servers servers;
    struct mpirun mpirun;
    TRY(read_config(spec->config, &servers, err));
    TRY(mpirun_find(transport_mpi_launcher(), &mpirun, err));
    if (signals_stopping()) return error_set(err, ST_STOPPED, "stopped before training began");

    struct arena arena = {0};
    char **command;
    ARENA_ARRAY(&arena, command, (size_t)spec->typed.argc + 4);
    if (!command) return arena_status(&arena, "command line", err);
    size_t n = 0;
    command[n++] = mpirun.self;
    command[n++] = train;
    command[n++] = is_rank;
    /* Clears cluster.servers_on, which may name the hosts of a cluster, because --workers runs all servers on this
     * host. */
    if (servers.names_hosts) command[n++] = any_host;
    for (int i = 1; i < spec->typed.argc; i++) command[n++] = escape(spec->typed.argv[i], &arena);
    command[n] = NULL;
    const size_t n_ranks = spec->workers + (spec->servers == SIZE_MAX ? servers.n : spec->servers);
    enum status st = arena_status(&arena, "command line", err);
    if (st == ST_OK) st = local_job_run(&mpirun, n_ranks, command, code, err);
    arena_close(&arena);
    return st;
}
