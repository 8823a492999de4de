/* Publishes versions (publisher.h), one at a time. A version's thread alone uses the version writer until it is
 * joined, which the next request does first. */
#include "worker/publish/publisher.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/store/ckpt/manifest.h"
#include "common/store/run_dir.h"
#include "data/counters/followed/followed_counts.h"
#include "common/base/background.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/notice.h"
#include "common/base/os/file.h"
#include "common/store/mirror/mirror.h"
#include "model/assemble/calibration.h"
#include "data/prepared/learnt/record.h"
#include "model/assemble/factors.h"
#include "serve/publish/version_writer.h"
#include "worker/ckpt/dense.h"
#include "worker/publish/row_queue.h"
#include "worker/publish/server_files.h"
#include "worker/session/first_task.h"

enum { PIECE_BYTES = 2 << 20 }; /* the bytes of embedding rows that one reply of a server carries */

/* A version that is being written, with copies of all that its thread needs. */
struct publication {
    struct arena arena;
    struct version_contents contents;
    enum version_rows rows;
    uint64_t *server_counts; /* [n_servers, n_tables] how many rows each server has listed */
    uint64_t *counts;        /* [n_tables] how many embedding rows the leader itself writes */
    uint64_t n_rows;
    char slice_folder[PATH_MAX]; /* a temporary folder for the rows that servers write; empty if there is none */
    struct row_queue queue;
    struct state_lists counters;
    double begun; /* when the publication began, by clock_seconds() */
    struct background thread;
    atomic_bool written; /* the writing thread has ended; its outcome is in the next members */
    enum status status;
    struct error err;
};

struct publisher {
    struct version_writer *writer;
    struct mirror *mirror; /* or NULL */
    uint64_t requested;    /* the highest version number requested so far */
    uint64_t failed;       /* the last version that could not be written */
    _Atomic uint64_t newest;
    uint64_t compared_rows; /* how many embedding rows of the next version publisher_compare() has written */
    bool slices_fail;       /* the servers could not write their own rows of the last version */
    struct publication current;
    enum status status; /* the outcome of writing the last version */
    struct error err;
};

enum status publisher_open(const char *place, const char *run_dir, const char *mirror, const char *build,
                           struct publisher **out, struct error *err)
{
    char local[PATH_MAX];
    run_dir_path(local, run_dir, RUN_PUBLISHED);
    struct publisher *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, place, sizeof *p);
    enum status st = version_writer_open((struct job_place){place, local, mirror}, build, &p->writer, err);
    if (st != ST_OK) {
        mem_free(p);
        return error_wrap(err, st, "--publish");
    }
    atomic_init(&p->newest, version_writer_newest(p->writer));
    row_queue_init(&p->current.queue);
    *out = p;
    return ST_OK;
}

void publisher_await_mirror(struct publisher *p, struct mirror *mirror)
{
    p->mirror = mirror;
}

static void discard_slices(struct publication *v)
{
    if (*v->slice_folder) version_folder_discard(v->slice_folder);
    *v->slice_folder = '\0';
}

/* Waits until the version that is being written, if any, is finished. Then it frees that version's memory and
 * temporary files, and resets `v` for the next one. */
static void end_publication(struct publication *v)
{
    background_join(&v->thread);
    discard_slices(v);
    row_queue_close(&v->queue);
    state_lists_close(&v->counters);
    arena_close(&v->arena);
    *v = (struct publication){0};
    row_queue_init(&v->queue);
}

enum status publisher_wait(struct publisher *p, struct error *err)
{
    end_publication(&p->current);
    if (p->status != ST_OK && err) *err = p->err;
    return p->status;
}

const struct staged_version *publisher_staged(const struct publisher *p)
{
    return version_writer_staged(p->writer);
}

void publisher_discard(struct publisher *p)
{
    version_writer_discard(p->writer);
    p->requested = 0;
}

enum status publisher_commit(struct publisher *p, struct error *err)
{
    TRY(version_writer_commit(p->writer, err));
    atomic_store(&p->newest, version_writer_newest(p->writer));
    return ST_OK;
}

bool publisher_tidy(struct publisher *p)
{
    if (p->current.thread.running && !atomic_load(&p->current.written)) return false;
    end_publication(&p->current);
    version_writer_tidy(p->writer);
    atomic_store(&p->newest, version_writer_newest(p->writer));
    return true;
}

void publisher_close(struct publisher *p)
{
    if (!p) return;
    end_publication(&p->current);
    row_queue_close(&p->current.queue);
    version_writer_close(p->writer);
    mem_free(p);
}

static enum status describe(struct publisher *p, const struct session *session, struct error *err)
{
    const struct raw_columns columns = schema_columns(session->schema);
    end_publication(&p->current);
    return version_writer_describe(p->writer, session->spec.settings, &columns, err);
}

enum status publisher_check(struct publisher *p, const struct session *session, struct error *err)
{
    TRY(describe(p, session, err));
    return version_writer_check(p->writer, session->model, err);
}

uint64_t publisher_next_version(const struct publisher *p)
{
    uint64_t on_disk = version_writer_newest(p->writer);
    return (on_disk > p->requested ? on_disk : p->requested) + 1;
}

uint64_t publisher_newest(const struct publisher *p)
{
    return atomic_load(&p->newest);
}

const struct served_version *publisher_served(struct publisher *p)
{
    end_publication(&p->current);
    return version_writer_served(p->writer);
}

/* ---- the thread ---- */

static void fail(struct publisher *p, uint64_t version, enum status st, const struct error *why)
{
    /* The failure of each version is reported once, however often it is retried. */
    bool is_failing = notice_count(NOTICE_PUBLISH_FAILED).since > 0;
    bool is_further_version = is_failing && version != p->failed;
    (is_further_version ? notice : notice_begin)(NOTICE_PUBLISH_FAILED,
                                                 "version %" PRIu64 " could not be written: %s%s%s", version, why->text,
                                                 *why->hint ? "; " : "", why->hint);
    p->failed = version;
    p->status = st;
    p->err = *why;
}

static void *write_version(void *arg)
{
    struct publisher *p = arg;
    struct publication *v = &p->current;
    const struct version_contents *c = &v->contents;
    uint64_t bytes = 0;
    v->status = c->comparison ? ST_OK : mirror_secure_journal(p->mirror, &v->err);
    if (v->status == ST_OK)
        v->status = version_writer_write(p->writer, c, &bytes, &v->err);
    else
        version_writer_forget_rows(p->writer);
    row_queue_end(&v->queue);
    discard_slices(v);
    if (!c->has_all) v->n_rows += p->compared_rows;
    p->compared_rows = c->comparison ? v->n_rows : 0;
    if (v->status == ST_OK && c->is_staged) {
        log_line(LOG_DETAIL, "publish", "the candidate adds %" PRIu64 " bytes", bytes);
    } else if (v->status == ST_OK && !c->comparison) {
        atomic_store(&p->newest, c->number);
        notice_end(NOTICE_PUBLISH_FAILED);
        char states[48] = "";
        if (v->counters.n)
            snprintf(states, sizeof states, " counter_states=%" PRIu64,
                     (state_lists_groups(&v->counters) + packed_source_states(v->counters.packed)));
        log_line(LOG_PIPED, "publish",
                 "version=%" PRIu64 " step=%" PRIu64 " %s=%" PRIu64 "%s bytes=%" PRIu64 " secs=%.3f", c->number,
                 c->step, c->has_all ? "all_rows" : "changed_rows", v->n_rows, states, bytes,
                 clock_seconds() - v->begun);
    } else if (v->status != ST_STOPPED && !c->comparison) {
        fail(p, c->number, v->status, &v->err);
    }
    atomic_store(&v->written, true);
    return NULL;
}

/* ---- copies of the model ---- */

static void *copy_bytes(struct arena *a, const void *data, size_t bytes)
{
    void *copy = arena_take(a, bytes + 1, 1);
    if (copy && bytes) memcpy(copy, data, bytes);
    return copy;
}

static enum status copy_statistics(struct publication *v, const struct publish_request *r, struct error *err)
{
    const struct session *s = r->session;
    size_t n_fit;
    const struct named_array *fit = fit_arrays(s->fit, &n_fit);
    size_t n_factored = n_fit + s->factors->n_arrays;
    size_t n_scoring = n_factored + (s->calibration ? s->calibration->n_arrays : 0);
    size_t n = n_scoring + (r->skew ? SKEW_ARRAYS : 0);
    struct named_array *copies = arena_take(&v->arena, n + 2, sizeof *copies);
    for (size_t i = 0; copies && i < n; i++) {
        const struct named_array *a = i < n_fit        ? &fit[i]
                                      : i < n_factored ? &s->factors->arrays[i - n_fit]
                                      : i < n_scoring  ? &s->calibration->arrays[i - n_factored]
                                                       : &r->skew->arrays[i - n_scoring];
        copies[i] = *a;
        size_t stride = a->stride ? a->stride : a->cols ? a->cols : 1;
        copies[i].name = arena_strdup(&v->arena, a->name);
        copies[i].data = copy_bytes(&v->arena, a->data, a->rows * stride * dtype_bytes(a->type));
    }
    double times[2];
    if (copies && s->learnt && learnt_times(s->learnt, times))
        copies[n++] =
            (struct named_array){LEARNT_TIMES_ARRAY, DTYPE_F64, 2, 0, 0, copy_bytes(&v->arena, times, sizeof times)};
    if (copies && first_task_array(s->spec.settings, &copies[n])) {
        copies[n].data = copy_bytes(&v->arena, copies[n].data, copies[n].rows);
        n++;
    }
    v->contents.dense.state = copies;
    v->contents.dense.n_state = n;
    return arena_status(&v->arena, "statistics to publish", err);
}

/* Copies the dense parameters from the servers, by a pull without keys. */
static enum status copy_dense(struct publication *v, const struct publish_request *r, struct error *err)
{
    const struct model *model = r->session->model;
    size_t n, n_tables = r->session->tables->n;
    struct named_array *tensors;
    struct wire_keys *no_keys;
    float *params, **no_rows;
    model_tensors(model, &n);
    ARENA_WITH(mem_array, &v->arena, params, model_n_params(model));
    ARENA_ARRAY(&v->arena, tensors, n);
    ARENA_ARRAY(&v->arena, no_keys, n_tables);
    ARENA_ARRAY(&v->arena, no_rows, n_tables);
    TRY(arena_status(&v->arena, "parameters to publish", err));
    TRY(client_pull(r->client, no_keys, no_rows, params, err));
    dense_views(model, params, tensors);
    for (size_t i = 0; i < n; i++) tensors[i].name = arena_strdup(&v->arena, tensors[i].name);
    v->contents.dense.tensors = tensors;
    v->contents.dense.n_tensors = n;
    if (r->withheld) v->contents.withheld = copy_bytes(&v->arena, r->withheld, r->session->spec.settings->n_tasks);
    return arena_status(&v->arena, "parameters to publish", err);
}

/* Has the servers list the embedding rows that the version needs, usually those changed since the last one. After
 * loading a checkpoint or moving buckets, the servers do not know what has changed. They then list all keys, and
 * drop those whose rows equal the published ones. */
static enum status choose_rows(struct publisher *p, const struct publish_request *r, struct error *err)
{
    struct publication *v = &p->current;
    const struct publish_cfg *cfg = &r->session->spec.settings->publish;
    const struct row_chain chain = version_writer_chain(p->writer);
    bool has_counts = r->counts && chain.shape->n_counters;
    bool are_counts_reloaded = has_counts && !followed_counts_know_changes(r->counts);
    bool all = v->rows != VERSION_ROWS_CHANGED || are_counts_reloaded;
    const struct row_limits limits = {cfg->min_count, cfg->max_age, r->session->imported};
    TRY(client_list_changes(r->client, limits, &all, v->server_counts, err));
    if (!all || v->rows == VERSION_ROWS_ALL) return ST_OK;
    enum status st = server_files_subtract(r->client, &chain, r->session->tables->n, v->server_counts, err);
    v->rows = st == ST_OK ? VERSION_ROWS_DIFFERENT : VERSION_ROWS_ALL;
    if (st == ST_OK || st == ST_PEER) return st;
    if (st != ST_STOPPED)
        log_line(LOG_WARN, "publish",
                 "the published embedding rows cannot be read, so this version is a "
                 "full one: %s",
                 err->text);
    return client_list_changes(r->client, limits, &all, v->server_counts, err);
}

static enum status list_rows(struct publisher *p, const struct publish_request *r, struct error *err)
{
    struct publication *v = &p->current;
    size_t n_tables = r->session->tables->n, n_servers = client_n_servers(r->client);
    ARENA_ARRAY(&v->arena, v->server_counts, n_servers * n_tables);
    ARENA_ARRAY(&v->arena, v->counts, n_tables);
    TRY(arena_status(&v->arena, "tables to publish", err));
    TRY(choose_rows(p, r, err));
    for (size_t i = 0; i < n_servers * n_tables; i++) {
        v->counts[i % n_tables] += v->server_counts[i];
        v->n_rows += v->server_counts[i];
    }
    v->contents.has_all = v->rows == VERSION_ROWS_ALL;
    v->contents.counts = v->counts;
    v->contents.n_servers = p->slices_fail ? 1 : n_servers;
    return ST_OK;
}

/* For a large version, has each server write its own embedding rows into a new temporary folder. A server whose host
 * does not share the file system cannot see that folder, and fails. The leader then writes all rows itself. */
static enum status write_slices(struct publisher *p, const struct publish_request *r, struct error *err)
{
    struct publication *v = &p->current;
    const struct row_chain chain = version_writer_chain(p->writer);
    const size_t n_servers = client_n_servers(r->client);
    struct chain_part *slices;
    if (!version_writer_wants_slices(p->writer, v->rows, v->counts, n_servers)) return ST_OK;
    ARENA_ARRAY(&v->arena, slices, n_servers);
    TRY(arena_status(&v->arena, "tables to publish", err));
    TRY(file_mkdirs(version_folder_temp(chain.folder, v->slice_folder), err));
    enum status st = server_files_write(r->client, chain.shape, v->slice_folder, slices, err);
    if (st != ST_OK && st != ST_PEER && !p->slices_fail)
        log_line(LOG_WARN, "publish",
                 "the servers cannot write their own embedding rows, so the leader "
                 "writes all of them: %s",
                 err->text);
    p->slices_fail = st != ST_OK;
    v->contents.n_servers = p->slices_fail ? 1 : n_servers;
    if (st != ST_OK) {
        discard_slices(v);
        return st == ST_PEER ? st : ST_OK;
    }
    v->contents.slice_folder = v->slice_folder;
    v->contents.slices = slices;
    v->contents.n_slices = n_servers;
    memset(v->counts, 0, r->session->tables->n * sizeof *v->counts);
    return ST_OK;
}

static enum status copy_rows(struct publication *v, const struct publish_request *r, size_t server, size_t table,
                             struct error *err)
{
    const struct model_tables *tables = r->session->tables;
    size_t dim = tables->dim[table];
    size_t most = PIECE_BYTES / (dim * sizeof(float) + sizeof(uint64_t)) + 1;
    uint64_t count = v->server_counts[server * tables->n + table];
    for (uint64_t first = 0; first < count; first += most) {
        struct changed_rows got;
        size_t n = count - first < most ? count - first : most;
        TRY(client_changed_rows(r->client, server, table, first, n, &got, err));
        const struct row_piece piece = {n, got.keys, got.removed, got.weights, NULL};
        TRY(row_queue_put(&v->queue, &piece, dim, err));
    }
    return ST_OK;
}

static struct packing_team packers_of(const struct session *s)
{
    const struct settings *settings = s->spec.settings;
    return (struct packing_team){s->team, s->spec.threads, &settings->data, settings->run_dir};
}

enum status publisher_lead(const struct session *session, packing_work *work, void *arg, struct error *err)
{
    const struct packing_team packers = packers_of(session);
    return packing_team_lead(&packers, work, arg, err);
}

/* Copies the version's embedding rows from the servers. These own ascending ranges of the keys' hashes, so their
 * rows follow one another. */
static enum status copy_tables(struct publisher *p, const struct publish_request *r, struct error *err)
{
    struct publication *v = &p->current;
    const struct packing_team packers = packers_of(r->session);
    const struct counter_source counters = {r->counts, &r->session->spec.settings->data, &r->session->histories,
                                            r->has_packers ? &packers : NULL};
    TRY(list_rows(p, r, err));
    TRY(write_slices(p, r, err));
    TRY(version_writer_list_counters(p->writer, counters, v->rows, &v->counters, err));
    TRY(background_start(&v->thread, "publish", "the thread that writes a version", write_version, p, err));
    if (v->contents.n_slices) return ST_OK;
    for (size_t t = 0; t < r->session->tables->n; t++)
        for (size_t i = 0; i < client_n_servers(r->client); i++) TRY(copy_rows(v, r, i, t, err));
    return ST_OK;
}

/* Returns a number that identifies which ids have been erased from the model, or 0 if none has. A version may reuse
 * the files of an earlier one only if this number is equal, or erased ids could come back. Only a followed job keeps
 * track of its erasures. Any other run returns ERASURES_UNNAMED and reuses no files, since more may have been erased
 * since the served version. */
static uint64_t name_erasures(const struct publish_request *r)
{
    const struct carried *carried = r->session->spec.carried;
    uint64_t n_ids = carried ? carried->erased.n : 0;
    if (!n_ids && !r->erasure) return 0;
    if (!r->job) return ERASURES_UNNAMED;
    return hash_bytes(r->job, strlen(r->job), hash_pair(r->erasure, n_ids)) >> 1 | 1;
}

/* Gives the run id that the version's model card records. It must equal the id in an export of this step's
 * checkpoint. A job gets a new id each time it starts, so if that checkpoint exists already, its id is used instead
 * of the current one. */
static void name_run(const struct publish_request *r, char out[SERVED_JOB])
{
    char path[PATH_MAX];
    struct manifest m = {0};
    run_dir_checkpoint(path, r->session->spec.settings->run_dir, r->step);
    const bool is_saved = file_is_dir(path) && manifest_read(path, &m, &(struct error){0}) == ST_OK;
    const char *id = is_saved ? m.meta.run_uuid : r->run_uuid;
    snprintf(out, SERVED_JOB, "%s", id ? id : "");
    manifest_close(&m);
}

/* Begins to write a version. ST_STOPPED if its thread has failed first. */
static enum status begin_publication(struct publisher *p, const struct publish_request *r, uint64_t number,
                                     const struct served_comparison *c, struct error *err)
{
    const struct session *s = r->session;
    struct publication *v = &p->current;
    struct side_source sides = {&s->spec.settings->data, s->lists, .n_lists = s->n_lists};
    if (r->side_tables)
        sides = (struct side_source){.data = r->side_tables,
                                     .is_followed = true,
                                     .takes_uploads = r->takes_uploads,
                                     .has_same_model = r->has_same_model};
    double begun = clock_seconds();
    TRY(describe(p, s, err));
    v->begun = begun;
    v->contents = (struct version_contents){.number = number,
                                            .step = r->step,
                                            .is_tried_again = r->is_tried_again,
                                            .is_staged = r->is_staged,
                                            .comparison = c,
                                            .feed = row_queue_feed,
                                            .arg = &v->queue,
                                            .counters = &v->counters};
    snprintf(v->contents.job, sizeof v->contents.job, "%s", r->job ? r->job : "");
    name_run(r, v->contents.run);
    TRY(version_writer_take_erased(p->writer, s->spec.carried ? &s->spec.carried->erased : &(struct erased_ids){0},
                                   err));
    TRY(version_writer_prepare(p->writer, &sides, name_erasures(r), &v->rows, err));
    TRY(version_writer_take_catalogue(p->writer, s->catalogue, err));
    TRY(copy_statistics(v, r, err));
    TRY(copy_dense(v, r, err));
    enum status st = copy_tables(p, r, err);
    if (st == ST_OK) return ST_OK;
    row_queue_end(&v->queue);
    background_join(&v->thread);
    version_writer_forget_rows(p->writer);
    return st;
}

/* If the folder already has a version with this number or a higher one, nothing is written. Only the loss of a
 * server is returned as an error. Other failures are logged, and training goes on. */
enum status publisher_publish(struct publisher *p, const struct publish_request *r, struct error *err)
{
    struct error why;
    end_publication(&p->current);
    uint64_t number = r->version ? r->version : publisher_next_version(p);
    if (number > p->requested) p->requested = number;
    p->status = ST_OK;
    if (number <= version_writer_newest(p->writer)) return ST_OK;
    enum status st = begin_publication(p, r, number, NULL, &why);
    if (st != ST_OK && st != ST_STOPPED) fail(p, number, st, &why);
    return st == ST_PEER ? publisher_wait(p, err) : ST_OK;
}

enum status publisher_compare(struct publisher *p, const struct publish_request *r, const struct served_comparison *c,
                              struct error *err)
{
    struct publication *v = &p->current;
    enum status st = begin_publication(p, r, publisher_next_version(p), c, err);
    if (st != ST_OK && st != ST_STOPPED) return st;
    background_join(&v->thread);
    if (v->status != ST_OK && err) *err = v->err;
    return v->status;
}
