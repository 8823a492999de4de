/* A model that is hot-started from the sample of hot_sample.h, on a server of its own. */
#ifndef MTPS_TESTS_UNIT_WORKER_HOT_STARTED_H
#define MTPS_TESTS_UNIT_WORKER_HOT_STARTED_H

#include <assert.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "ps/server.h"
#include "tests/unit/worker/hot_sample.h"
#include "worker/ckpt/dense.h"

static struct tmpdir dir;
static char *path; /* a checkpoint of the plain sample */

/* A new model, started, with what its server holds. */
struct started {
    struct hot_side_sample side;
    struct hot_start hot;
    struct server *server;
    struct server_port port;
    struct client *client;
    struct train_state state;
    struct dense now, fresh; /* as loaded; as a start from nothing has it */
};

static inline void make_server(struct started *s)
{
    struct error err;
    const struct session *session = s->side.session;
    struct table_spec tables[8];
    for (size_t t = 0; t < session->tables->n; t++) {
        struct table_cfg cfg = model_tables_cfg(s->side.settings, session->tables->name[t]);
        tables[t] = (struct table_spec){.name = session->tables->name[t],
                                        .dim = session->tables->dim[t],
                                        .init = cfg.init,
                                        .optimizer = cfg.optimizer};
    }
    struct server_spec spec = {.n_servers = 1,
                               .n_workers = 1,
                               .n_lanes = 4,
                               .n_shards = 3,
                               .seed = s->side.settings->seed,
                               .tables = tables,
                               .n_tables = session->tables->n,
                               .n_dense = model_n_params(session->model),
                               .dense_optimizer = s->side.settings->train.optimizer};
    hot_sample_check(server_create(&spec, &s->server, &err), &err);
    s->port = server_port(s->server);
    struct client_spec client = {
        .n_tables = spec.n_tables, .dim = session->tables->dim, .n_dense = spec.n_dense, .max_parts = 4};
    hot_sample_check(client_create_local(&client, &s->port, &s->client, &err), &err);
}

static inline void plan_start(struct started *s, const char *const *sets)
{
    struct error err;
    *s = (struct started){0};
    hot_sample_check(hot_start_open(path, &s->hot, &err), &err);
    hot_sample_open(&dir, sets, s->hot.ckpt, &s->side);
    hot_sample_check(hot_start_plan(&s->hot, s->side.session, &err), &err);
    hot_sample_check(session_after_model(s->side.session, NULL, s->hot.plan, &err), &err);
    make_server(s);
}

static inline void start(struct started *s, const char *const *sets)
{
    struct error err;
    uint64_t step, updates;
    plan_start(s, sets);
    hot_sample_check(hot_start_load(&s->hot, s->side.session, s->client, &s->state, &err), &err);
    hot_sample_check(dense_make(s->side.session, &s->now, &err), &err);
    hot_sample_check(dense_make(s->side.session, &s->fresh, &err), &err);
    hot_sample_check(client_dense_get(s->client, s->now.params, s->now.slots, &step, &updates, &err), &err);
    assert_true(step == 0 && updates == 0);
    model_init_params(s->side.session->model, s->side.settings->seed, s->fresh.params);
}

static inline void release(struct started *s)
{
    dense_close(&s->now);
    dense_close(&s->fresh);
    client_destroy(s->client);
    server_destroy(s->server);
    hot_start_close(&s->hot);
    hot_sample_close(&s->side);
}

/* A tensor of the new model as the server, or a fresh model, has it; and of the checkpoint. */
static inline struct named_array view(const struct started *s, float *flat, const char *name)
{
    struct named_array views[256], found = {0};
    size_t n;
    model_tensors(s->side.session->model, &n);
    assert_true(n <= 256);
    dense_views(s->side.session->model, flat, views);
    for (size_t i = 0; i < n; i++)
        if (!strcmp(views[i].name, name)) found = views[i];
    if (!found.name) fail_msg("no tensor %s", name);
    return found;
}

static inline float at(const struct named_array *a, size_t r, size_t j)
{
    assert(a->data);
    return ((const float *)a->data)[r * (a->stride ? a->stride : a->cols) + j];
}

static inline const struct named_array *saved(const struct started *s, const char *name)
{
    struct error err;
    hot_sample_check(ckpt_read_dense(s->hot.ckpt, NULL, NULL, &err), &err);
    const struct named_array *a = ckpt_find_tensor(s->hot.ckpt, name);
    if (!a) fail_msg("the checkpoint has no %s", name);
    return a;
}

static inline void equal(const struct named_array *a, const struct named_array *b, double factor)
{
    assert_true(a->rows == b->rows && a->cols == b->cols);
    for (size_t r = 0; r < a->rows; r++)
        for (size_t j = 0; j < a->cols; j++) assert_true(at(a, r, j) == (float)factor * at(b, r, j));
}

static inline bool is_saved(const struct started *s, const char *name)
{
    struct named_array now = view(s, s->now.params, name);
    const struct named_array *old = saved(s, name);
    for (size_t r = 0; r < now.rows; r++)
        for (size_t j = 0; j < now.cols; j++)
            if (at(&now, r, j) != at(old, r, j)) return false;
    return true;
}

static inline bool is_saved_state(const struct started *s, size_t slot, const char *name)
{
    struct named_array now = view(s, s->now.slots[slot], name);
    const struct named_array *old = saved(s, name);
    for (size_t r = 0; r < now.rows; r++)
        for (size_t j = 0; j < now.cols; j++)
            if (at(&now, r, j) != (float)(2 + slot) * fabsf(at(old, r, j))) return false;
    return true;
}

static inline void row(const struct started *s, size_t table, uint64_t key, float *out)
{
    struct wire_keys keys[8] = {0};
    float *rows[8] = {out, out, out, out};
    struct error err;
    keys[table] = (struct wire_keys){1, &key};
    hot_sample_check(client_pull(s->client, keys, rows, NULL, &err), &err);
}

static inline uint64_t n_rows(const struct started *s)
{
    struct wire_stats stats;
    struct error err;
    hot_sample_check(client_stats(s->client, &stats, &err), &err);
    return stats.rows;
}

#define FROM "hot_start.from=x"
#define ALL FROM, "hot_start.mode=all"
#define SPARSE FROM, "hot_start.mode=sparse"
enum { TABLES = 2 };

static inline int set_up(void **state)
{
    (void)state;
    struct hot_side_sample plain;
    hot_sample_data(&dir);
    hot_sample_open(&dir, NULL, NULL, &plain);
    hot_sample_save(&dir, "plain", &plain, &path);
    hot_sample_close(&plain);
    return 0;
}

static inline int tear_down(void **state)
{
    (void)state;
    mem_free(path);
    tmpdir_remove(&dir);
    return 0;
}

#endif
