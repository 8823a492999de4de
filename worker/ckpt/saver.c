#include "worker/ckpt/saver.h"

#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/background.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/store/ckpt/ckpt_attach.h"
#include "common/store/ckpt/ckpt_copies.h"
#include "common/store/ckpt/ckpt_dense.h"
#include "common/store/ckpt/ckpt_recheck.h"
#include "common/store/ckpt/ckpt_spares.h"
#include "common/store/ckpt/manifest.h"
#include "common/store/lock.h"
#include "worker/ckpt/base_check.h"
#include "worker/ckpt/dense.h"
#include "worker/hot/plan/rates.h"
#include "worker/session/kernels.h"
#include "worker/session/shape_history.h"

enum {
    TENSOR_BYTES = 500,     /* in a file, beside its numbers */
    FILE_BYTES = 256 << 20, /* of rows in a file, at most about: one thread writes it */
    MOST_FILES = 64         /* of a server */
};

enum status saver_init(const struct session *session, struct client *client, struct error *err)
{
    const struct train_state fresh = {0};
    struct dense d;
    TRY(dense_make_weights(session, &d, err));
    dense_init(session, &d);
    enum status st = dense_put(session, client, &d, &fresh, err);
    dense_close(&d);
    return st;
}

/* ---- writing ---- */

struct saving {
    struct saver_spec spec;
    struct saver_base base, next; /* that it builds on, if it does; that it makes */
    bool changes;                 /* it holds those since the base alone */
    struct train_state state;
    struct state_arrays arrays;
    struct ckpt_save *save;
    struct dense dense;
    struct ckpt_file_info *files; /* the servers', dense, state */
    size_t n_sparse;              /* files of all servers */
    struct wire_save how;
    double begun, paused_s; /* clock_seconds; how long training waited */
    bool asked;             /* the servers, for their files */

    struct background thread;
    pthread_mutex_t lock;
    pthread_cond_t told;
    bool servers_done;          /* with these: */
    enum status servers_status;
    struct error servers_err;
    atomic_bool over, is_awaited;
    char *path; /* once committed */
    enum status status;
    struct error err;
};

/* Sparse files of the links, and of the full one at their end. */
static void describe_base(const struct ckpt *ckpt, struct saver_base *out)
{
    const char *slash = strrchr(ckpt_path(ckpt), '/');
    *out = (struct saver_base){.step = ckpt_meta(ckpt)->step, .read_at = clock_seconds()};
    snprintf(out->name, sizeof out->name, "%s", slash ? slash + 1 : ckpt_path(ckpt));
    snprintf(out->sha256, sizeof out->sha256, "%s", ckpt_sha256(ckpt));
    for (const struct ckpt *c = ckpt; c; c = ckpt_base(c)) {
        uint64_t bytes = 0;
        for (size_t i = 0; manifest_role(ckpt_file(c, i)->name) == ROLE_SPARSE; i++) bytes += ckpt_file(c, i)->bytes;
        for (size_t i = 0; i < ckpt_n_files(c); i++) out->all_bytes += ckpt_file(c, i)->bytes;
        if (ckpt_base(c)) {
            out->increments++;
            out->bytes += bytes;
        } else {
            out->full_bytes = bytes;
        }
    }
}

void saver_base_make(const struct ckpt *ckpt, struct saver_base *out)
{
    describe_base(ckpt, out);
    out->stamp = ckpt_stamp(ckpt_path(ckpt), true);
    out->is_only_loaded = true;
}

/* The best checkpoint is the run's result and stays for long: it is full, and holds no chain. */
static bool is_best(const struct train_state *s)
{
    return s->has_best && s->best_step == s->step;
}

/* Bounds what has to be read to go on from the checkpoint. changed: bytes that it would have. */
static bool may_build(const struct saver_spec *s, uint64_t changed)
{
    const struct checkpoint_cfg *cfg = &s->session->spec.settings->checkpoint;
    const struct saver_base *b = s->base;
    return !s->full && b && b->name[0] && b->increments < cfg->increments &&
           (double)(b->bytes + changed) <= cfg->increments_share * (double)b->full_bytes;
}

/* A followed job may save the step that it resumed from again, with a later position in its journal. That checkpoint
 * takes the place of the earlier one, and so cannot build on it. */
static bool replaces_base(const struct saving *g)
{
    const struct saver_base *b = g->spec.base;
    return session_follows(g->spec.session) && b && b->name[0] && b->step == g->state.step;
}

static enum status write_dense(struct saving *g, struct ckpt_file_info *info, struct error *err)
{
    const struct model *model = g->spec.session->model;
    size_t n;
    model_tensors(model, &n);
    struct named_array *views = mem_array(n * (1 + DENSE_MAX_SLOTS), sizeof *views);
    if (!views) return mem_error(err, "tensor list", n * sizeof *views);
    struct ckpt_slot slots[DENSE_MAX_SLOTS];
    dense_views(model, g->dense.mean ? g->dense.mean : g->dense.params, views);
    size_t n_slots = dense_slots(model, &g->dense, views + n, slots);
    enum status st = ckpt_save_dense(g->save, views, n, slots, n_slots, info, err);
    mem_free(views);
    return st;
}

static bool still_ours(void *lock)
{
    return lock_is_ours(lock);
}

/* Tables in order, then the waiting ids and the copies of each, as the servers write them. */
static enum status describe_tables(const struct session *s, struct arena *a, struct ckpt_table **out,
                                   size_t *n_out, struct error *err)
{
    size_t n = s->tables->n;
    struct ckpt_table *tables = arena_take(a, 3 * n + 1, sizeof *tables);
    if (!tables) return mem_error(err, "table list", 3 * n * sizeof *tables);
    *n_out = n;
    for (size_t t = 0; t < n; t++) {
        struct table_cfg cfg = model_tables_cfg(s->spec.settings, s->tables->name[t]);
        struct optim_layout layout = optim_layout(cfg.optimizer.kind, s->tables->dim[t]);
        tables[t] = (struct ckpt_table){.name = s->tables->name[t],
                                        .dim = s->tables->dim[t],
                                        .n_slots = layout.n_slots};
        for (size_t i = 0; i < layout.n_slots; i++) {
            tables[t].slot_name[i] = layout.name[i];
            tables[t].slot_width[i] = layout.width[i];
        }
        if (cfg.admit.min_count > 1)
            tables[(*n_out)++] =
                (struct ckpt_table){.name = arena_printf(a, "%s" CKPT_WAITING, tables[t].name)};
        if (!s->rates || s->rates->v[s->rates->tables[t]].epoch_start == EPOCH_EMPTIES) continue;
        tables[*n_out] = tables[t];
        tables[(*n_out)++].name = arena_printf(a, "%s" CKPT_COPIES, tables[t].name);
    }
    TRY(arena_status(a, "table list", err));
    *out = tables;
    return ST_OK;
}

/* The next one may build on what is there now, which may be an older one of the same state. One that
 * cannot be read is no base. */
static void note_base(struct saving *g)
{
    struct ckpt *c;
    if (!g->spec.session->spec.settings->checkpoint.increments) return;
    uint64_t own_stamp = ckpt_stamp(g->path, false);
    if (ckpt_open(g->path, false, &c, NULL) != ST_OK) return;
    describe_base(c, &g->next);
    /* The bases keep their stamp from before this save, so that a change during it shows next time. */
    g->next.stamp = own_stamp + g->base.stamp;
    if (g->changes) g->next.read_at = g->base.read_at;
    ckpt_close(c);
}

static enum status commit(const struct saving *g, char **path, struct error *err)
{
    const struct saver_spec *s = &g->spec;
    const struct train_state *state = &g->state;
    const struct settings *settings = s->session->spec.settings;
    struct ckpt_table *tables = NULL;
    size_t n_tables = 0;
    char *config = NULL;
    struct arena arena = {0};
    enum status st = describe_tables(s->session, &arena, &tables, &n_tables, err);
    if (st == ST_OK) st = settings_print(settings, false, &config, err);
    if (st == ST_OK) {
        const struct kernels kernels = kernels_here(&settings->train);
        const struct step_shapes shapes = shape_history(s->session);
        struct ckpt_meta meta = {.step = state->step,
                                 .updates = state->updates,
                                 .seed = settings->seed,
                                 .lanes = settings->train.lanes,
                                 .batch_size = settings->train.batch_size,
                                 .attempt = lock_attempt(s->lock),
                                 .epoch = state->epoch,
                                 .config = config,
                                 .run_uuid = s->run_uuid,
                                 .data_digest = s->session->data_digest,
                                 .build = s->build,
                                 .kernels = *kernels.text ? kernels.text : NULL,
                                 .shapes = shape_history_is_stored(s->session) ? &shapes : NULL,
                                 .base = g->changes ? g->base.name : NULL,
                                 .base_sha256 = g->base.sha256};
        st = ckpt_commit(g->save, &meta, tables, n_tables, g->files, g->n_sparse + 2, still_ours,
                         s->lock, path, err);
    }
    mem_free(config);
    arena_close(&arena);
    return st;
}

static void checkpoints_dir(const struct saver_spec *s, char *out, size_t size)
{
    snprintf(out, size, "%s/checkpoints", s->run_dir);
}

static enum status expect_bytes(struct saving *g, const char *dir, uint64_t *out, struct error *err)
{
    const struct saver_spec *s = &g->spec;
    struct wire_stats stats;
    TRY(client_stats(s->client, &stats, err));
    g->state.evicted += stats.evicted;
    size_t n;
    model_tensors(s->session->model, &n);
    g->changes = !is_best(&g->state) && !replaces_base(g) && may_build(s, stats.changed_bytes) &&
                 base_check_before_save(dir, s->base);
    if (g->changes) g->base = *s->base;
    uint64_t rows = g->changes ? stats.changed_bytes : stats.file_bytes;
    /* A power of two divides evenly among the usual numbers of threads. */
    g->how.files = 1;
    while (g->how.files * FILE_BYTES <= rows / client_n_servers(s->client)) g->how.files *= 2;
    const size_t copies = s->session->spec.settings->train.average_weights ? 4 : 3;
    *out = rows + copies * (sizeof(float) * model_n_params(s->session->model) + TENSOR_BYTES * n);
    return ST_OK;
}

/* What the leader writes while the servers write theirs, which it hears of last. */
static enum status write_files(struct saving *g, struct error *err)
{
    size_t n = g->n_sparse;
    enum status st = write_dense(g, &g->files[n], err);
    dense_close(&g->dense); /* the servers' files may take much longer */
    if (st == ST_OK)
        st = ckpt_state_write(ckpt_save_path(g->save), g->arrays.v, g->arrays.n, &g->files[n + 1], err);
    if (st == ST_OK) st = ckpt_attach(g->save, g->arrays.attached, g->arrays.n_attached, err);
    pthread_mutex_lock(&g->lock);
    while (!g->servers_done) pthread_cond_wait(&g->told, &g->lock);
    pthread_mutex_unlock(&g->lock);
    if (st == ST_OK && g->servers_status != ST_OK) {
        *err = g->servers_err;
        return g->servers_status;
    }
    return st;
}

/* The best checkpoint and the newest ones stay, and those that the mirror still needs. */
static enum status retire(const struct saving *g, struct error *err)
{
    const struct train_state *s = &g->state;
    char dir[4096], best[32];
    checkpoints_dir(&g->spec, dir, sizeof dir);
    snprintf(best, sizeof best, "step-%012llu", (unsigned long long)s->best_step);
    if (is_best(s)) TRY(saver_mark_best(&g->spec, s, err));
    const struct mirror_pins pins = mirror_pins(g->spec.mirror);
    const char *spared[1 + MIRROR_PINS] = {s->has_best ? best : NULL};
    for (size_t i = 0; i < MIRROR_PINS; i++) spared[1 + i] = pins.v[i].text;
    return ckpt_retire_except(dir, g->spec.session->spec.settings->checkpoint.keep, spared,
                              1 + MIRROR_PINS, err);
}

static void *write_checkpoint(void *arg)
{
    struct saving *g = arg;
    char dir[4096];
    checkpoints_dir(&g->spec, dir, sizeof dir);
    g->status = write_files(g, &g->err);
    if (g->status == ST_OK) g->status = commit(g, &g->path, &g->err);
    if (g->status == ST_OK) {
        note_base(g);
        base_check_after_save(dir, &g->next, &g->is_awaited);
        g->status = retire(g, &g->err);
    } else {
        ckpt_abandon(g->save);
    }
    atomic_store(&g->over, true);
    return NULL;
}

static void saving_free(struct saving *g)
{
    pthread_cond_destroy(&g->told);
    pthread_mutex_destroy(&g->lock);
    dense_close(&g->dense);
    state_arrays_close(&g->arrays);
    stale_state_destroy(g->spec.parts.stale);
    mem_free(g->files);
    mem_free(g);
}

/* The checkpoint's contents are those of this moment. */
static enum status take_snapshot(struct saving *g, struct error *err)
{
    g->spec.parts.progress = &g->state;
    TRY(state_store(&g->spec.parts, &g->arrays, err));
    TRY(dense_get(g->spec.session, g->spec.client, &g->dense, err));
    return client_save_as(g->spec.client, ckpt_save_path(g->save), &g->how, err);
}

static enum status plan_files(struct saving *g, struct error *err)
{
    size_t n = client_n_servers(g->spec.client), most = N_BUCKETS / n < MOST_FILES ? N_BUCKETS / n : MOST_FILES;
    if (g->how.files > most) g->how.files = most ? most : 1;
    g->how.changes = g->changes;
    g->how.base = g->base.step;
    g->n_sparse = client_save_files(g->spec.client, &g->how);
    g->files = mem_zeroed(g->n_sparse + 2, sizeof *g->files);
    return g->files ? ST_OK : mem_error(err, "file list", g->n_sparse * sizeof *g->files);
}

static enum status add_padding(const struct saving *g, uint64_t *bytes, struct error *err)
{
    struct ckpt_table *tables = NULL;
    size_t n = 0;
    struct arena arena = {0};
    enum status st = describe_tables(g->spec.session, &arena, &tables, &n, err);
    if (st == ST_OK) *bytes += ckpt_padding_bytes(tables, n, g->n_sparse, *bytes);
    arena_close(&arena);
    return st;
}

static enum status begin_in(struct saving *g, const char *dir, struct error *err)
{
    uint64_t bytes;
    TRY(file_mkdirs(dir, err));
    TRY(expect_bytes(g, dir, &bytes, err));
    TRY(plan_files(g, err));
    TRY(add_padding(g, &bytes, err));
    TRY(ckpt_begin(dir, g->state.step, lock_attempt(g->spec.lock), bytes, &g->save, err));
    if (replaces_base(g)) ckpt_save_replaces(g->save);
    enum status st = take_snapshot(g, err);
    if (st == ST_OK && g->spec.spares)
        ckpt_spares_take(g->save, g->spec.spares, g->arrays.attached, g->arrays.n_attached);
    if (st == ST_OK)
        st = background_start(&g->thread, "checkpoint", "the thread that writes the checkpoint",
                              write_checkpoint, g, err);
    if (st != ST_OK) ckpt_abandon(g->save);
    return st;
}

enum status saver_begin(const struct saver_spec *s, const struct train_state *state,
                        struct saving **out, struct error *err)
{
    char dir[4096];
    checkpoints_dir(s, dir, sizeof dir);
    struct saving *g = mem_zeroed(1, sizeof *g);
    if (!g) {
        stale_state_destroy(s->parts.stale);
        return mem_error(err, "checkpoint", sizeof *g);
    }
    g->spec = *s;
    g->state = *state;
    g->begun = clock_seconds();
    pthread_mutex_init(&g->lock, NULL);
    pthread_cond_init(&g->told, NULL);
    enum status st = begin_in(g, dir, err);
    if (st != ST_OK) {
        saving_free(g);
        return st;
    }
    g->paused_s = clock_seconds() - g->begun;
    *out = g;
    return ST_OK;
}

static void tell(struct saving *g, enum status st)
{
    g->asked = true;
    pthread_mutex_lock(&g->lock);
    g->servers_status = st;
    g->servers_done = true;
    pthread_cond_signal(&g->told);
    pthread_mutex_unlock(&g->lock);
}

static void ask_servers(struct saving *g)
{
    if (!g->asked) tell(g, client_save_end(g->spec.client, g->files, &g->servers_err));
}

bool saver_is_over(struct saving *g, bool servers_write)
{
    if (!servers_write) ask_servers(g);
    return atomic_load(&g->over);
}

enum status saver_end(struct saving *g, char **path, struct error *err)
{
    uint64_t bytes = 0;
    double start = clock_seconds();
    ask_servers(g);
    atomic_store(&g->is_awaited, true);
    background_join(&g->thread);
    double now = clock_seconds();
    enum status st = g->status;
    *path = g->path;
    for (size_t i = 0; i < g->n_sparse + 2; i++) bytes += g->files[i].bytes;
    for (size_t i = 0; i < g->arrays.n_attached; i++) bytes += g->arrays.attached[i].bytes;
    if (g->path)
        log_line(LOG_PIPED, "ckpt", "committed step=%llu bytes=%llu secs=%.2f paused=%.3f %s%s%s",
                 (unsigned long long)g->state.step, (unsigned long long)bytes, now - g->begun,
                 g->paused_s + now - start, g->path, g->changes ? " since " : "",
                 g->changes ? g->base.name : "");
    if (g->path && g->spec.base) *g->spec.base = g->next;
    if (st != ST_OK && err) *err = g->err;
    saving_free(g);
    return st;
}

void saver_drop(struct saving *g)
{
    if (!g->asked) {
        error_set(&g->servers_err, ST_PEER, "the connection to a server was lost");
        tell(g, ST_PEER);
    }
    atomic_store(&g->is_awaited, true);
    background_join(&g->thread);
    mem_free(g->path);
    saving_free(g);
}

enum status saver_mark_best(const struct saver_spec *s, const struct train_state *state,
                            struct error *err)
{
    char dir[4096], path[4200], text[256];
    checkpoints_dir(s, dir, sizeof dir);
    snprintf(path, sizeof path, "%s/best.json", dir);
    snprintf(text, sizeof text, "{\"checkpoint\": \"step-%012llu\", \"value\": %.17g}\n",
             (unsigned long long)state->best_step, state->best);
    return file_write_atomic(path, text, strlen(text), err);
}

/* ---- reading ---- */

static enum status check_tables(const struct session *s, struct ckpt *ckpt, struct error *err)
{
    for (size_t t = 0; t < s->tables->n; t++) {
        const char *name = s->tables->name[t];
        const size_t i = ckpt_find_table(ckpt, name);
        if (i == SIZE_MAX)
            return error_set(err, ST_MISMATCH, "checkpoint: table %s is missing", name);
        if (ckpt_table(ckpt, i)->dim != s->tables->dim[t])
            return error_set(err, ST_MISMATCH,
                             "checkpoint: table %s has dim %zu, but the model expects %zu", name,
                             ckpt_table(ckpt, i)->dim, s->tables->dim[t]);
    }
    return ST_OK;
}

/* Loads the dense vectors that d has, and the rows of these keys or all. Closes d. */
static enum status load(const struct session *session, struct client *client, const char *path,
                        struct ckpt *ckpt, const struct wire_keys *keys, struct dense *d,
                        struct train_state *state, struct error *err)
{
    struct train_state read;
    struct run_parts parts = {.progress = &read};
    enum status st = check_tables(session, ckpt, err);
    if (st == ST_OK) st = state_start(STATE_WITH_WEIGHTS, &parts, (struct state_origin){.resumed = ckpt}, err);
    if (st == ST_OK) st = dense_load(session->model, ckpt, d, err);
    if (st == ST_OK) st = client_load_keys(client, path, keys, err);
    if (st == ST_OK) st = dense_put(session, client, d, &read, err);
    dense_close(d);
    if (st == ST_OK && session->rates) st = rates_put(session->rates, client, err);
    if (st == ST_OK && state) *state = read;
    return st;
}

enum status saver_load(const struct session *session, struct client *client, const char *path,
                       struct ckpt *ckpt, struct train_state *state, struct error *err)
{
    struct dense d;
    TRY(dense_make(session, &d, err));
    return load(session, client, path, ckpt, NULL, &d, state, err);
}

enum status saver_load_keys(const struct session *session, struct client *client, struct ckpt *ckpt,
                            const struct wire_keys *keys, struct error *err)
{
    struct dense d;
    TRY(dense_make_weights(session, &d, err));
    return load(session, client, ckpt_path(ckpt), ckpt, keys, &d, NULL, err);
}
