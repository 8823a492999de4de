/* Stale rows are saved merged over all workers and found by key, so a job can resume with
 * a different number of workers. */
#include "worker/step/stale_state.h"

#include <assert.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/os/memory_use.h"
#include "common/base/partition.h"
#include "common/store/ckpt/ckpt_arrays.h"
#include "worker/session/session.h"
#include "worker/state/part_functions.h"

enum status stale_state_create(const struct stale_state *shape, struct stale_state **out, struct error *err)
{
    const size_t n_lists = shape->n_steps * shape->n_tables;
    struct stale_state *state = mem_alloc(sizeof *state);
    if (!state) return mem_error(err, "stale embedding rows", sizeof *state);
    *state = *shape;
    state->rows = mem_zeroed(n_lists, sizeof *state->rows);
    if (!state->rows) {
        mem_free(state);
        return mem_error(err, "stale embedding rows", n_lists * sizeof(struct stale_rows));
    }
    *out = state;
    return ST_OK;
}

static size_t count_floats(const struct stale_state *state)
{
    size_t floats = 0;
    for (size_t i = 0; i < state->n_steps * state->n_tables; i++)
        floats += state->rows[i].n * state->dim[i % state->n_tables];
    return floats;
}

void stale_state_free_rows(struct stale_state *state)
{
    mem_free(state->all_keys);
    mem_free(state->all_rows);
    if (state->all_rows) memory_use_give_back(count_floats(state) * sizeof(float));
    state->all_keys = NULL;
    state->all_rows = NULL;
    state->n_steps = 0;
}

void stale_state_free_network(struct stale_state *state)
{
    mem_free(state->network);
    memory_use_give_back(state->n_network * state->n_params * sizeof(float));
    state->network = NULL;
    state->n_network = 0;
}

void stale_state_destroy(struct stale_state *state)
{
    if (!state) return;
    stale_state_free_rows(state);
    stale_state_free_network(state);
    mem_free(state->rows);
    mem_free(state);
}

/* ---- checkpoints ---- */

void stale_state_forget(struct ckpt *ckpt)
{
    mem_free(ckpt_take_state(ckpt, "late_network"));
    mem_free(ckpt_take_state(ckpt, "late_keys"));
    mem_free(ckpt_take_state(ckpt, "late_rows"));
}

static const struct named_array *find(struct ckpt *ckpt, const char *name, enum dtype type, size_t cols)
{
    const struct named_array *a = ckpt_find_state(ckpt, name);
    if (!a) return NULL;
    return a->type == type && a->cols == cols ? a : NULL;
}

/* Sets state->rows, the stale embedding rows of each coming step and table, to point into the checkpoint's
 * concatenated `keys` and `rows`. `counts` gives the length of each. ST_NOINPUT if the lengths do not add up. */
static enum status split_rows(struct stale_state *state, const uint64_t *counts, const struct named_array *keys,
                              const struct named_array *rows)
{
    size_t n = 0, floats = 0;
    for (size_t i = 0; i < state->n_steps * state->n_tables; i++) {
        size_t dim = state->dim[i % state->n_tables], count = (size_t)counts[i];
        if (count > keys->rows - n || count * dim > rows->rows - floats) return ST_NOINPUT;
        state->rows[i] = (struct stale_rows){count, (uint64_t *)keys->data + n, (float *)rows->data + floats};
        n += count;
        floats += count * dim;
    }
    return n == keys->rows && floats == rows->rows ? ST_OK : ST_NOINPUT;
}

/* Reads a checkpoint's stale state, and takes over its arrays. *out is NULL if it has none. */
static enum status read_state(struct ckpt *ckpt, const struct stale_state *shape, struct stale_state **out,
                              struct error *err)
{
    *out = NULL;
    if (!ckpt_find_state(ckpt, "late_network")) return ST_OK;
    const struct named_array *network = find(ckpt, "late_network", DTYPE_F32, shape->n_params);
    const struct named_array *counts = find(ckpt, "late_counts", DTYPE_U64, shape->n_tables);
    const struct named_array *keys = find(ckpt, "late_keys", DTYPE_U64, 0);
    const struct named_array *rows = find(ckpt, "late_rows", DTYPE_F32, 0);
    struct stale_state *state = NULL, full_shape = *shape;
    bool has_all = network && counts && keys && rows;
    enum status st = has_all ? ST_OK : ST_NOINPUT;
    if (st == ST_OK) {
        full_shape.n_network = network->rows;
        full_shape.n_steps = counts->rows;
        TRY(stale_state_create(&full_shape, &state, err));
        st = split_rows(state, counts->data, keys, rows);
    }
    if (st == ST_OK) {
        state->network = ckpt_take_state(ckpt, "late_network");
        state->all_keys = ckpt_take_state(ckpt, "late_keys");
        state->all_rows = ckpt_take_state(ckpt, "late_rows");
        *out = state;
        return ST_OK;
    }
    stale_state_destroy(state);
    return error_set(err, st,
                     "train_state.h5: the arrays saved for train.staleness (late_network, "
                     "late_counts, late_keys, late_rows) are missing or have inconsistent shapes");
}

enum status stale_state_find_rows(const struct stale_state *state, size_t step, size_t table,
                                  const struct wire_keys *keys, float *out, struct error *err)
{
    assert(table < state->n_tables);
    const struct stale_rows *r = &state->rows[step * state->n_tables + table];
    size_t dim = state->dim[table], at = 0;
    for (size_t i = 0; i < keys->n; i++) {
        while (at < r->n && partition_before(r->keys[at], keys->keys[i])) at++;
        if (at == r->n || r->keys[at] != keys->keys[i])
            return error_set(err, ST_MISMATCH,
                             "the checkpoint lacks an embedding row that train.staleness needs for the next steps; "
                             "the training data may have changed since it was saved");
        memcpy(out + i * dim, r->rows + at * dim, dim * sizeof *out);
    }
    return ST_OK;
}

/* ---- as a part of the state ---- */

enum status store_stale(const struct run_parts *state, struct state_arrays *out, struct error *err)
{
    const struct stale_state *stale = state->stale;
    if (!stale) return ST_OK;
    assert(stale->all_keys);
    size_t n_lists = stale->n_steps * stale->n_tables, n_keys = 0;
    uint64_t *counts;
    ARENA_ARRAY(&out->arena, counts, n_lists);
    TRY(state_arrays_status(out, err));
    for (size_t i = 0; i < n_lists; i++) {
        counts[i] = stale->rows[i].n;
        n_keys += stale->rows[i].n;
    }
    const struct named_array arrays[] = {
        {"late_network", DTYPE_F32, stale->n_network, stale->n_params, 0, stale->network},
        {"late_counts", DTYPE_U64, stale->n_steps, stale->n_tables, 0, counts},
        {"late_keys", DTYPE_U64, n_keys, 0, 0, stale->all_keys},
        {"late_rows", DTYPE_F32, count_floats(stale), 0, 0, stale->all_rows}};
    state_arrays_lend(out, arrays, sizeof arrays / sizeof *arrays);
    return ST_OK;
}

enum status load_stale(struct run_parts *state, struct ckpt *from, struct error *err)
{
    const struct session *s = state->session;
    const struct stale_state shape = {
        .n_params = model_n_params(s->model), .n_tables = s->tables->n, .dim = s->tables->dim};
    return read_state(from, &shape, &state->stale, err);
}

/* When ids are erased, drops the older parameters that the checkpoint stores for staleness, because they may include
 * those ids' embedding rows. The run then resumes as if train.staleness had just been turned on. */
enum status erase_stale(struct state_erasing *e, UNUSED struct error *err)
{
    state_arrays_drop(&e->arrays, "late_");
    return ST_OK;
}
