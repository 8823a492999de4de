#include "cli/job/job.h"

#include <jansson.h>
#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "build_id.h"
#include "cli/cli.h"
#include "cli/job/binding.h"
#include "cli/job/layout.h"
#include "cli/job/lend.h"
#include "cli/launch/mpirun.h"
#include "cli/launch/rank_variables.h"
#include "cli/launch/rank_watch.h"
#include "common/base/log.h"
#include "common/base/long_wait.h"
#include "common/base/mem.h"
#include "common/base/os/control_group.h"
#include "common/base/os/memory_use.h"
#include "common/base/os/numa.h"
#include "common/base/os/user_environment.h"
#include "common/base/parallel_limit.h"
#include "common/config/shape.h"
#include "common/math/gemm/blas.h"
#include "common/net/end_cause.h"
#include "common/net/open_mpi.h"
#include "common/net/sleepers.h"
#include "common/store/sha256.h"
#include "data/raw/convert/foreign_command.h"
#include "data/raw/listing/private_logs.h"
#include "worker/learnt/held_out.h"
#include "worker/learnt/label_checks.h"
#include "worker/publish/server_files.h"
#include "worker/session/kernels.h"
#include "worker/session/shape_history.h"
#include "worker/session/signals.h"
#include "worker/step/staleness.h"
#include "worker/step/useful_threads.h"

/* ---- ranks and roles ---- */

enum status job_agree(struct job *j, enum status mine, const char *what, struct error *err)
{
    return j->net ? transport_agree(j->net, mine, what, err) : mine;
}

static void name_ranks(struct job *j)
{
    char name[64];
    for (size_t i = 0; i < j->topology.n_servers; i++) {
        snprintf(name, sizeof name, "server %zu", i);
        transport_name(j->net, j->topology.server_rank[i], name);
    }
    for (size_t i = 0; i < j->topology.n_workers; i++) {
        snprintf(name, sizeof name, "worker %zu", i);
        transport_name(j->net, j->topology.worker_rank[i], name);
    }
}

static enum status make_topology(struct job *j, size_t n_servers, struct error *err)
{
    int *host = NULL;
    TRY(layout_hosts(j, &host, err));
    if (!n_servers) n_servers = topology_servers(transport_size(j->net), host);
    enum status st = topology_make(transport_size(j->net), transport_rank(j->net), host, n_servers,
                                   &j->topology, err);
    mem_free(host);
    if (st == ST_OK) name_ranks(j);
    return st;
}

static enum status handshake(struct job *j, struct error *err)
{
    char *config, hash[SHA256_HEX], servers[32];
    TRY(settings_print(j->settings, false, &config, err));
    bytes_sha256(config, strlen(config), hash);
    mem_free(config);
    snprintf(servers, sizeof servers, "%zu", j->topology.n_servers);
    const struct handshake_item items[] = {
        {"build", MTPS_BUILD_ID}, {"configuration", hash}, {"number of servers", servers}};
    return transport_handshake(j->net, items, sizeof items / sizeof *items, err);
}

/* By the transport's thread, while another may hang in writing the log's file. */
static void say_storage(double waited, double patience)
{
    char text[256];
    snprintf(text, sizeof text, "a file read, write or sync has been blocked for %.0f s; the job "
                                "waits up to %.0f s (cluster.storage_deadline)", waited, patience);
    log_apart(LOG_WARN, "job", text);
}

static void take_role(struct job *j)
{
    j->is_server = j->topology.is_server;
    j->crew = (struct crew){j->net, &j->topology, j->topology.index, j->topology.n_workers};
    j->leader = !j->is_server && j->topology.index == 0;
}

static enum status open_ranks(struct job *j, size_t n_servers, struct error *err)
{
    if (!j->net) {
        j->crew = (struct crew){.n_workers = 1};
        j->leader = true;
        return layout_plan_workers(j, n_servers, err);
    }
    transport_deadline(j->net, j->settings->cluster.deadline_s);
    transport_patience(j->net, j->settings->cluster.storage_deadline_s, say_storage);
    enum status st = make_topology(j, n_servers, err);
    if (st == ST_OK) st = layout_plan_workers(j, n_servers, err);
    TRY(job_agree(j, st, "roles", err));
    TRY(handshake(j, err));
    take_role(j);
    return ST_OK;
}

static enum status setup(struct job *j, struct error *err)
{
    const struct cluster_cfg *c = &j->settings->cluster;
    const size_t written = j->is_server ? c->server_threads : c->threads;
    parallel_set_limit(written);
    const struct train_cfg *t = &j->settings->train;
    if (!j->is_server) TRY(blas_select(t->products == PRODUCTS_BLAS && t->device == DEVICE_CPU, err));
    TRY(written ? threads_create(written, &j->threads, err)
                : threads_create_up_to(layout_threads(j), &j->threads, err));
    if (j->leader && !written && usable_cores() < allowed_cores())
        log_line(LOG_INFO, "job",
                 "only %zu of %zu cores are used; for more, raise the limit on processes "
                 "(ulimit -u, pids.max) or on virtual memory (ulimit -v)",
                 usable_cores(), allowed_cores());
    long_wait_watch_files(true);
    return ST_OK;
}

static enum status refuse_srun(long n, struct error *err)
{
    error_set(err, ST_USAGE, "srun started %ld independent processes instead of one MPI job", n);
    error_hint(err, ST_USAGE, "use 'srun --mpi=%s', or 'mtps launch' inside the allocation",
               transport_mpi_launcher() == LAUNCHER_HYDRA ? "pmi2" : "pmix");
    return launcher_refuse_once(ST_USAGE);
}

/* The launcher's own library was not found, and the one that was loaded instead does not work with it. */
static enum status refuse_loaded(struct error *err)
{
    error_set(
        err, ST_USAGE,
        "the environment says that a launcher has started %ld ranks, but %s cannot reach it",
        launcher_size(), open_mpi_path());
    error_hint(
        err, ST_USAGE,
        "put the launcher's own libmpi into LD_LIBRARY_PATH; if these variables were only "
        "inherited, remove OMPI_* and PMI* to run one process");
    return launcher_refuse_once(ST_USAGE);
}

static enum status refuse_mpirun(struct error *err)
{
    if (open_mpi_path()) return refuse_loaded(err);
    struct mpirun own;
    bool found = mpirun_find(transport_mpi_launcher(), &own, NULL) == ST_OK;
    error_set(err, ST_USAGE, "mtps was built with %s, but the mpirun of %s has started it",
              launcher_name(own.kind), launcher_name(launcher_kind()));
    if (found)
        error_hint(err, ST_USAGE, "start it with %.300s, or with 'mtps launch'", own.path);
    else
        error_hint(err, ST_USAGE, "install or load %s, and use its mpirun", launcher_name(own.kind));
    return launcher_refuse_once(ST_USAGE);
}

enum status job_refuse_copies(struct error *err)
{
    const struct launcher_start *start = launcher_start();
    if (start->role != LAUNCHER_COPY) return ST_OK;
    if (start->kind == LAUNCHER_SRUN) return refuse_srun(start->size, err);
    if (start->size > 1)
        error_set(err, ST_USAGE, "%s started independent processes instead of one MPI job, so each would run the whole job",
                  start->name);
    else
        error_set(err, ST_USAGE,
                  "%s has started several ranks without telling them how many there are, "
                  "so each would run the whole job", start->name);
    error_hint(err, ST_USAGE,
               "start mtps with 'mtps launch', or with a plain mpirun or srun; "
               "for separate jobs, remove the variable %s", start->variable);
    return launcher_refuse_once(ST_USAGE);
}

/* MPI crashes if it cannot map its plug-ins, its threads and the shared memory of each rank on the host. */
static enum status check_room_for_mpi(struct error *err)
{
    const size_t bytes = ((size_t)48 << 20) + ((size_t)launcher_host().size * 4 << 20);
    return memory_use_can_map(bytes) ? ST_OK : launcher_refuse_once(mem_error(err, "starting MPI", bytes));
}

/* Under the wrong launcher, MPI would abort or make each process a job of its own. */
static enum status check_launcher(struct error *err)
{
    if (launcher_start()->role != LAUNCHER_RANK) return ST_OK;
    TRY(check_room_for_mpi(err));
    TRY(transport_mpi_require(err));
    TRY(check_room_for_mpi(err)); /* the library may just have been loaded */
    enum launcher_kind kind = launcher_kind(), own = transport_mpi_launcher();
    bool fits = kind == own || kind == LAUNCHER_NONE || kind == LAUNCHER_SRUN ||
                (kind == LAUNCHER_OPEN_MPI_4 && own == LAUNCHER_OPEN_MPI_5);
    return fits ? ST_OK : refuse_mpirun(err);
}

static enum status join_ranks(struct job *j, struct error *err)
{
    /* Ranks inherit from MPICH's proxy that SIGTERM is blocked (cli/launch/daemon_guard.h). */
    sigset_t term;
    sigemptyset(&term);
    sigaddset(&term, SIGTERM);
    pthread_sigmask(SIG_UNBLOCK, &term, NULL);
    if (launcher_size() == 1) return ST_OK;
    double deadline = j->settings ? j->settings->cluster.deadline_s : 0;
    TRY(transport_mpi_open(deadline, &j->net, err));
    j->leader = transport_rank(j->net) == 0; /* speaks until roles are known */
    if (transport_size(j->net) > 1) return ST_OK;
    return launcher_kind() == LAUNCHER_SRUN ? refuse_srun(launcher_size(), err) : refuse_mpirun(err);
}

void job_log_level(const struct job *j, enum log_level level)
{
    int number = j->is_server ? (int)j->topology.index : (int)j->crew.worker;
    log_setup(j->is_server ? "s" : "w", number, level);
}

static enum status drop_surplus_ranks(struct job *j, size_t n_servers, struct error *err)
{
    TRY(lend_cores(j, n_servers, err));
    if (lend_sleeps(j)) {
        const enum status st = lend_sleep(j, &j->verdict_code, err);
        exit(job_close(j, st, err));
    }
    name_ranks(j);
    take_role(j);
    job_log_level(j, (enum log_level)j->settings->log.level);
    return ST_OK;
}

/* A wrapper that has bound any rank has bound them all, even where the result looks like mpirun's. */
static enum status settle_binding(struct job *j, const struct binding *b, struct error *err)
{
    struct error why = {0};
    const enum status vote = b->kind == BINDING_OF_WRAPPER ? ST_USAGE : ST_OK;
    const enum status st = job_agree(j, vote, "CPU binding", &why);
    if (st != ST_OK && st != ST_USAGE) {
        *err = why;
        return st;
    }
    if (b->kind != BINDING_DOUBTFUL) return ST_OK;
    if (st == ST_USAGE)
        binding_move_threads(&b->given);
    else if (j->leader)
        log_line(LOG_INFO, "job",
                 "the ranks' binding to cores looks like mpirun's default, and was removed; "
                 "if your wrapper binds them, add --bind-to none to mpirun");
    return ST_OK;
}

static enum status open_job(struct job *j, struct settings *settings, size_t n_servers, bool trains,
                            enum status mine, struct error *err)
{
    *j = (struct job){.settings = settings, .leader = true};
    if (trains) TRY(job_refuse_copies(err));
    TRY(check_launcher(err));
    /* A copy works by itself, so its command may choose rows by its number. */
    if (launcher_start()->name && launcher_start()->role != LAUNCHER_COPY)
        user_environment_drop(rank_variables_is_of_job);
    const struct binding binding = binding_remove_default();
    TRY(join_ranks(j, err));
    if (mine == ST_OK && trains) mine = foreign_command_adopt(settings, err);
    TRY(job_agree(j, mine, "configuration", err));
    if (n_servers == SIZE_MAX) n_servers = settings->cluster.servers;
    TRY(open_ranks(j, n_servers, err));
    job_log_level(j, (enum log_level)settings->log.level);
    log_quiet_terminal(!j->leader);
    if (!j->is_server) private_logs_guard(settings);
    TRY(settle_binding(j, &binding, err));
    if (trains && j->net) TRY(drop_surplus_ranks(j, n_servers, err));
    TRY(job_agree(j, setup(j, err), "starting", err));
    return layout_gather(j, err);
}

enum status job_open(struct job *j, struct settings *settings, size_t n_servers, enum status mine,
                     struct error *err)
{
    return open_job(j, settings, n_servers, false, mine, err);
}

enum status job_open_training(struct job *j, struct settings *settings, size_t n_servers,
                              enum status mine, struct error *err)
{
    return open_job(j, settings, n_servers, true, mine, err);
}

enum status job_tell(struct job *j, char **text, struct error *err)
{
    if (!j->net) return ST_OK;
    int root = j->topology.worker_rank[0];
    void *data = j->leader && *text ? *text : "";
    size_t bytes = j->leader && *text ? strlen(*text) + 1 : 1;
    TRY(transport_bcast(j->net, root, &data, &bytes, err));
    if (j->leader) return ST_OK;
    mem_free(*text);
    *text = data;
    if (bytes == 1) {
        mem_free(*text);
        *text = NULL;
    }
    return ST_OK;
}

enum status job_tell_flag(struct job *j, bool *flag, struct error *err)
{
    char yes[] = "yes", *text = j->leader && *flag ? yes : NULL;
    TRY(job_tell(j, &text, err));
    *flag = text != NULL;
    if (!j->leader) mem_free(text);
    return ST_OK;
}

/* ---- kernels ---- */

static void warn_of_kernels(const struct job *j, const struct kernels *of_rank)
{
    const int *rank = j->topology.worker_rank;
    for (size_t w = 1; w < j->topology.n_workers; w++) {
        if (!strcmp(of_rank[rank[w]].text, of_rank[rank[0]].text)) continue;
        log_line(LOG_WARN, "job",
                 "the workers have different kernels, so the last bits of the model depend on "
                 "the hosts: worker 0 on %s has %s, and worker %zu on %s has %s; the defaults "
                 "of train.precision and train.products give the same bits everywhere",
                 transport_host(j->net, rank[0]), of_rank[rank[0]].text, w,
                 transport_host(j->net, rank[w]), of_rank[rank[w]].text);
        return;
    }
}

/* Collective. All ranks have the same settings, so either all have kernels to name or none. */
static enum status compare_kernels(struct job *j, struct error *err)
{
    const struct kernels own = kernels_here(&j->settings->train);
    if (!j->net || !*own.text) return ST_OK;
    size_t n = (size_t)transport_size(j->net);
    struct kernels *all = j->leader ? mem_array(n, sizeof *all) : NULL;
    enum status st = j->leader && !all ? mem_error(err, "ranks", n * sizeof *all) : ST_OK;
    st = job_agree(j, st, "comparing kernels", err);
    if (st == ST_OK) st = transport_gather(j->net, &own, sizeof own, all, err);
    if (st == ST_OK && all) warn_of_kernels(j, all);
    mem_free(all);
    return st;
}

/* ---- data ---- */

enum status job_data(struct job *j, const struct session_spec *spec, struct error *err)
{
    enum status st = ST_OK;
    layout_log(j, spec);
    const bool trains_on_cpu = spec->uses & SESSION_TRAIN && j->settings->train.device == DEVICE_CPU;
    if (j->leader && trains_on_cpu && j->settings->train.precision == PRECISION_BF16) cli_say_bf16();
    if (trains_on_cpu) TRY(compare_kernels(j, err));
    struct session_spec own = *spec;
    own.crew = &j->crew;
    own.threads = j->threads ? threads_size(j->threads) : j->settings->cluster.threads;
    if (!j->is_server) st = session_open(&own, &j->session, err);
    return st == ST_PEER ? st : job_agree(j, st, "preparing data", err);
}

/* ---- servers ---- */

static bool has_steps(const struct session *s)
{
    return s->train && s->spec.uses & SESSION_TRAIN;
}

static size_t useful_shards(const struct job *j)
{
    if (!j->net || !has_steps(j->session)) return LEAST_SERVER_THREADS;
    return useful_server_threads(j->session, j->settings->train.batch_size, j->topology.n_senders,
                                 j->topology.n_servers);
}

/* The threads that work in each step of this rank. A server has a shard for each. */
static struct threads *step_threads(const struct job *j, const json_t *plan)
{
    if (j->is_server ? j->settings->cluster.server_threads > 0 : !j->threads || !has_steps(j->session))
        return j->threads;
    if (j->is_server)
        return threads_first(j->threads, (size_t)json_integer_value(json_object_get(plan, "shards")));
    const size_t lanes = (j->settings->train.lanes + j->crew.n_workers - 1) / j->crew.n_workers;
    return threads_first(j->threads, useful_worker_threads(j->session, lanes));
}

/* What servers must know and only workers can tell, as JSON. */
static char *plan_text(const struct job *j, bool only_scores)
{
    const struct session *s = j->session;
    json_t *tables = json_array();
    for (size_t t = 0; t < s->tables->n; t++)
        json_array_append_new(tables, json_pack("{s:s, s:I}", "name", s->tables->name[t], "dim",
                                                (json_int_t)s->tables->dim[t]));
    uint64_t steps = s->train ? session_total_steps(s) : 0;
    /* One pass has no second epoch, though it may take longer than expected. */
    uint64_t epoch_steps = s->train && !j->settings->data.one_pass ? session_epoch_steps(s) : 0;
    struct model_direct direct = model_direct_params(s->model);
    json_t *doc = json_pack("{s:b, s:I, s:f, s:I, s:I, s:I, s:I, s:I, s:I, s:[I, I, I], s:o}",
                            "only_scores", only_scores || !(s->spec.uses & SESSION_TRAIN),
                            "shards", (json_int_t)useful_shards(j), "later_rate",
                            s->later_rate, "later_step",
                            (json_int_t)shape_history_epoch_end(s, 0), "step_shift",
                            (json_int_t)shape_history_shift(s), "first_epoch",
                            (json_int_t)shape_history_first_epoch(s), "n_dense",
                            (json_int_t)model_n_params(s->model), "total_steps",
                            (json_int_t)steps, "epoch_steps", (json_int_t)epoch_steps,
                            "wide", (json_int_t)direct.first,
                            (json_int_t)direct.end, (json_int_t)direct.every, "tables", tables);
    char *dumped = doc ? json_dumps(doc, JSON_COMPACT) : NULL;
    char *text = dumped ? mem_strdup(dumped) : NULL;
    free(dumped);
    json_decref(doc);
    return text;
}

/* First (0) and end (1) of the floats of the wide part in each so many (2). */
static size_t wide_part(const json_t *plan, size_t i)
{
    return (size_t)json_integer_value(json_array_get(json_object_get(plan, "wide"), i));
}

/* A followed job has no last step, so its rates stay constant in place of a cosine decay. */
static struct schedule_cfg schedule_of(const struct settings *s)
{
    struct schedule_cfg schedule = s->train.schedule;
    if (s->follow.enabled && schedule.decay == DECAY_COSINE) schedule.decay = DECAY_NONE;
    /* Its schedule counts actual steps, so that another batch does not make the rates jump.
     * Servers take the warm-up in steps, and the interval of a decay in base batches. */
    const double batches = (double)s->train.batch_size / (double)s->train.base_batch_size;
    if (s->follow.enabled)
        schedule.decay_every = (uint64_t)fmin(ceil((double)schedule.decay_every * batches), 0x1p62);
    else
        schedule.warmup_steps = shape_steps(&s->train, schedule.warmup_steps);
    return schedule;
}

static enum status make_server(struct job *j, const json_t *plan, struct error *err)
{
    const struct settings *s = j->settings;
    const json_t *tables = json_object_get(plan, "tables");
    size_t n = json_array_size(tables);
    uint64_t epoch_steps = (uint64_t)json_integer_value(json_object_get(plan, "epoch_steps"));
    struct table_spec *specs = mem_zeroed(n + 1, sizeof *specs);
    if (!specs) return mem_error(err, "tables", n * sizeof *specs);
    for (size_t t = 0; t < n; t++) {
        const json_t *item = json_array_get(tables, t);
        const char *name = json_string_value(json_object_get(item, "name"));
        struct table_cfg cfg = model_tables_cfg(s, name);
        specs[t] = (struct table_spec){
            .name = name,
            .dim = (size_t)json_integer_value(json_object_get(item, "dim")),
            .bf16 = cfg.dtype == ROWS_BF16,
            .is_given = cfg.vectors.text != NULL,
            .init = cfg.init,
            .optimizer = shape_optimizer(&s->train, cfg.optimizer),
            .l2 = (float)cfg.l2,
            .admit = cfg.admit.min_count,
            .max_rows = cfg.evict.max_rows,
            .empty_every = cfg.evict.each_epoch && !s->follow.enabled ? epoch_steps : 0};
    }
    const struct staleness stale = staleness_of(&s->train);
    struct server_spec spec = {
        .index = j->net ? j->topology.index : 0,
        .n_servers = j->net ? j->topology.n_servers : 1,
        .n_workers = j->crew.n_workers,
        .n_lanes = s->train.lanes,
        .n_shards = j->threads ? threads_size(step_threads(j, plan)) : 1,
        .seed = s->seed,
        .tables = specs,
        .n_tables = n,
        .n_dense = (size_t)json_integer_value(json_object_get(plan, "n_dense")),
        .dense_optimizer = shape_optimizer(&s->train, s->train.optimizer),
        .dense_part = {{wide_part(plan, 0), wide_part(plan, 1)}, wide_part(plan, 2),
                       shape_optimizer(&s->train, s->model.wide_optimizer)},
        .schedule = schedule_of(s),
        .total_steps = (uint64_t)json_integer_value(json_object_get(plan, "total_steps")),
        .step_shift = json_integer_value(json_object_get(plan, "step_shift")),
        .first_epoch = (uint64_t)json_integer_value(json_object_get(plan, "first_epoch")),
        .later_rate = json_number_value(json_object_get(plan, "later_rate")),
        .later_step = (uint64_t)json_integer_value(json_object_get(plan, "later_step")),
        .table_memory = s->train.table_memory,
        .clip_norm = s->train.clip_norm,
        .only_scores = json_is_true(json_object_get(plan, "only_scores")),
        .averages = s->train.average_weights,
        .increments = s->checkpoint.increments > 0,
        .staleness = (size_t)s->train.staleness,
        .kept_answers = j->net || stale.network ? 0 : staleness_depth(&stale),
        .threads = j->threads,
        .version_files = server_files_answer,
        .ahead = s->train.staleness || s->train.network_staleness,
        .bf16 = s->cluster.wire == WIRE_FORMAT_BF16};
    enum status st = server_create(&spec, &j->server, err);
    mem_free(specs);
    return st;
}

static enum status make_client(struct job *j, struct error *err)
{
    const struct session *s = j->session;
    const struct staleness stale = staleness_of(&j->settings->train);
    struct client_spec spec = {.worker = j->crew.worker,
                               .n_tables = s->tables->n,
                               .dim = s->tables->dim,
                               .n_dense = model_n_params(s->model),
                               .max_parts = j->settings->train.lanes,
                               .depth = staleness_depth(&stale),
                               .threads = j->threads,
                               .bf16 = j->settings->cluster.wire == WIRE_FORMAT_BF16};
    if (j->net) return client_create_remote(&spec, j->net, &j->topology, &j->client, err);
    j->port = server_port(j->server);
    return client_create_local(&spec, &j->port, &j->client, err);
}

static enum status make_ends(struct job *j, const char *plan, struct error *err)
{
    json_t *doc = json_loads(plan, 0, NULL);
    if (!doc) return mem_error(err, "plan", strlen(plan));
    if (j->threads) numa_spread(step_threads(j, doc));
    enum status st = j->is_server || !j->net ? make_server(j, doc, err) : ST_OK;
    json_decref(doc);
    if (st == ST_OK && !j->is_server) st = make_client(j, err);
    return st;
}

enum status job_make_model(struct job *j, struct ckpt *ckpt, struct error *err)
{
    enum status st = j->is_server ? ST_OK : held_out_check_start(j->session, err);
    if (st == ST_OK && !j->is_server) st = session_model(j->session, ckpt, err);
    if (st == ST_OK && !j->is_server && !ckpt && j->session->hot) st = label_checks_first_pass(j->session, err);
    if (st == ST_OK && j->leader) held_out_warn(j->session);
    return st == ST_PEER ? st : job_agree(j, st, "building the model", err);
}

static void release_source(void *hot)
{
    hot_start_release(hot);
}

static enum status serve(struct job *j, bool only_scores, struct hot_start *hot, struct error *err)
{
    char *plan = j->leader ? plan_text(j, only_scores) : NULL;
    enum status st = job_tell(j, &plan, err);
    if (st == ST_OK) st = plan ? make_ends(j, plan, err) : mem_error(err, "plan", 1024);
    mem_free(plan);
    TRY(job_agree(j, st, "starting servers", err));
    j->serving = true;
    if (!j->is_server) return ST_OK;
    if (hot) server_notify_loaded(j->server, release_source, hot);
    return server_run(j->server, j->net, &j->topology, j->threads, signals_take, err);
}

/* A stored model is only scored here, even if the rows are those of its training. */
enum status job_model(struct job *j, struct ckpt *ckpt, struct error *err)
{
    TRY(job_make_model(j, ckpt, err));
    return serve(j, ckpt != NULL, NULL, err);
}

enum status job_serve(struct job *j, struct error *err)
{
    return serve(j, false, NULL, err);
}

enum status job_serve_training(struct job *j, struct hot_start *hot, struct error *err)
{
    return serve(j, false, hot, err);
}

/* ---- the end ---- */

static bool orderly(enum status st)
{
    return st == ST_OK || st == ST_STOPPED;
}

bool job_aborts(const struct job *j, enum status st)
{
    return j->net && (st == ST_PEER || (j->serving && !orderly(st)));
}

enum status job_outcome(struct job *j, enum status st, struct error *err)
{
    if (!j->net || st == ST_PEER || !transport_ended(j->net)) return st;
    return error_set(err, ST_PEER, "another rank has ended the job");
}

/* One rank says why. */
NORETURN static void give_up(struct job *j, enum status st, const struct error *err)
{
    transport_set_cause(j->net, st, err);
    transport_take_word(j->net);
    transport_abort(j->net, cli_finish(st, err));
}

static enum status say_bye(struct job *j, enum status st, struct error *err)
{
    if (!j->serving || j->is_server || !orderly(st)) return st;
    struct error why;
    enum status left = client_bye(j->client, &why);
    if (left == ST_OK) return st;
    *err = why;
    return left;
}

static void free_training(struct job *j)
{
    client_destroy(j->client);
    session_close(j->session);
    server_destroy(j->server);
    j->client = NULL;
    j->session = NULL;
    j->server = NULL;
}

enum status job_reset(struct job *j, enum status st, struct error *err)
{
    st = say_bye(j, st, err);
    if (!orderly(st)) return st;
    j->serving = false;
    TRY(job_agree(j, st, "finishing a training run", err));
    free_training(j);
    return ST_OK;
}

static void free_all(struct job *j)
{
    free_training(j);
    long_wait_watch_files(false);
    mem_free(j->resources);
    threads_destroy(j->threads);
    topology_close(&j->topology);
}

/* The exit code that all have agreed on. Servers come with ST_OK: a stop is known
 * to workers only. */
static int leave_together(struct job *j, enum status st, int code)
{
    struct error err;
    if (j->serving) {
        st = transport_agree(j->net, st, "leaving", &err);
        if (st == ST_PEER) give_up(j, st, &err);
        code = status_exit_code(st);
    }
    free_all(j);
    if (!code) code = j->verdict_code;
    rank_watch_leave(code); /* MPI_Finalize waits for mpirun */
    if (sleepers_end(j->net, code, &err) == ST_OK && transport_close(j->net, &err) == ST_OK) return code;
    if (!orderly(st)) transport_abort(j->net, code); /* the reason has been said */
    give_up(j, ST_PEER, &err);
}

int job_close(struct job *j, enum status st, struct error *err)
{
    st = say_bye(j, job_outcome(j, st, err), err);
    if (j->leader) st = cli_flush(st, err);
    if (job_aborts(j, st)) give_up(j, st, err);
    int code = j->leader || !j->net ? cli_finish(st, err) : status_exit_code(st);
    if (j->net) return leave_together(j, st, code);
    free_all(j);
    return code ? code : j->verdict_code;
}
