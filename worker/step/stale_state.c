#include "worker/step/stale_state.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/base/partition.h"

enum status late_create(const struct late *shape, struct late **out, struct error *err)
{
    struct arena *arena;
    size_t floats = shape->n_network * shape->n_params,
           n = shape->n_steps * shape->n_tables;
    TRY(arena_create(&arena, err));
    struct late *l = arena_take(arena, 1, sizeof *l);
    if (l) {
        *l = *shape;
        l->arena = arena;
        l->network = arena_take(arena, floats + 1, sizeof *l->network);
        l->rows = arena_take(arena, n + 1, sizeof *l->rows);
    }
    if (l && l->network && l->rows) {
        *out = l;
        return ST_OK;
    }
    arena_destroy(arena);
    return mem_error(err, "stale dense parameters", floats * sizeof(float));
}

void late_destroy(struct late *l)
{
    if (l) arena_destroy(l->arena);
}

/* ---- over the workers ---- */

static enum status make_rows(struct late *l, struct late_rows *out, size_t n, size_t dim,
                             struct error *err)
{
    *out = (struct late_rows){n, arena_take(l->arena, n + 1, sizeof *out->keys),
                              arena_take(l->arena, n * dim + 1, sizeof *out->rows)};
    return out->keys && out->rows
               ? ST_OK
               : mem_error(err, "stale embedding rows", n * dim * sizeof(float));
}

/* Keys of both, each once: rows of one key are the same wherever they were asked for. */
static enum status merge(struct late *l, struct late_rows *a,
                         const struct wire_keys *keys, const float *rows, size_t dim,
                         struct error *err)
{
    struct late_rows all;
    TRY(make_rows(l, &all, a->n + keys->n, dim, err));
    size_t n = 0;
    for (size_t i = 0, j = 0; i < a->n || j < keys->n; n++) {
        bool both = i < a->n && j < keys->n && a->keys[i] == keys->keys[j];
        bool first = j == keys->n ||
                     (i < a->n && (both || partition_before(a->keys[i], keys->keys[j])));
        all.keys[n] = first ? a->keys[i] : keys->keys[j];
        memcpy(all.rows + n * dim, first ? a->rows + i * dim : rows + j * dim,
               dim * sizeof *rows);
        i += first;
        j += !first || both;
    }
    all.n = n;
    *a = all;
    return ST_OK;
}

static enum status take_rows(void *arg, size_t worker, const struct message *m,
                             struct error *err)
{
    struct late *l = arg;
    struct wire_reader r;
    TRY(wire_open_reply(m, &r, err));
    for (size_t i = 0; i < l->n_steps * l->n_tables && !r.bad; i++) {
        size_t dim = l->dim[i % l->n_tables];
        uint64_t n = wire_get(&r);
        const uint64_t *keys = wire_get_array(&r, n, sizeof *keys);
        const float *rows = wire_get_array(&r, n, dim * sizeof *rows);
        const struct wire_keys their = {(size_t)n, keys};
        if (worker && !r.bad && n) TRY(merge(l, &l->rows[i], &their, rows, dim, err));
    }
    enum status st = wire_close(&r, err);
    return st == ST_OK
               ? st
               : error_wrap(err, st, "stale embedding rows of worker %zu", worker);
}

enum status late_gather(struct late *l, const struct crew *crew, struct error *err)
{
    struct wire_buffer b = {0};
    wire_begin_reply(&b, ST_OK, NULL);
    for (size_t i = 0; i < l->n_steps * l->n_tables; i++) {
        const struct late_rows *own = &l->rows[i];
        wire_put(&b, own->n);
        wire_put_bytes(&b, own->keys, own->n * sizeof *own->keys);
        wire_put_bytes(&b, own->rows,
                       own->n * l->dim[i % l->n_tables] * sizeof *own->rows);
    }
    enum status st = wire_finish(&b, err);
    if (st == ST_OK)
        st =
            crew_gather(crew, b.data, b.bytes, "stale embedding rows", take_rows, l, err);
    wire_buffer_close(&b);
    return st;
}

/* ---- checkpoints ---- */

enum status late_list(struct late *l, struct named_array out[LATE_ARRAYS],
                      struct error *err)
{
    size_t n_runs = l->n_steps * l->n_tables, n = 0, floats = 0;
    for (size_t i = 0; i < n_runs; i++) {
        n += l->rows[i].n;
        floats += l->rows[i].n * l->dim[i % l->n_tables];
    }
    uint64_t *counts = arena_take(l->arena, n_runs + 1, sizeof *counts);
    uint64_t *keys = arena_take(l->arena, n + 1, sizeof *keys);
    float *rows = arena_take(l->arena, floats + 1, sizeof *rows);
    if (!counts || !keys || !rows)
        return mem_error(err, "stale embedding rows", floats * sizeof *rows);
    out[0] = (struct named_array){"late_network", DTYPE_F32, l->n_network,
                                  l->n_params,    0,         l->network};
    out[1] = (struct named_array){"late_counts", DTYPE_U64, l->n_steps,
                                  l->n_tables,   0,         counts};
    out[2] = (struct named_array){"late_keys", DTYPE_U64, n, 0, 0, keys};
    out[3] = (struct named_array){"late_rows", DTYPE_F32, floats, 0, 0, rows};
    for (size_t i = 0; i < n_runs; i++) {
        const struct late_rows *r = &l->rows[i];
        size_t wide = r->n * l->dim[i % l->n_tables];
        counts[i] = r->n;
        if (!r->n) continue;
        memcpy(keys, r->keys, r->n * sizeof *keys);
        memcpy(rows, r->rows, wide * sizeof *rows);
        keys += r->n;
        rows += wide;
    }
    return ST_OK;
}

static const struct named_array *find(struct ckpt *ckpt, const char *name,
                                      enum dtype type, size_t cols)
{
    const struct named_array *a = ckpt_find_state(ckpt, name);
    return a && a->type == type && a->cols == cols ? a : NULL;
}

/* Views into the checkpoint's arrays. */
static enum status cut_rows(struct late *l, const uint64_t *counts,
                            const struct named_array *keys,
                            const struct named_array *rows)
{
    size_t n = 0, floats = 0;
    for (size_t i = 0; i < l->n_steps * l->n_tables; i++) {
        size_t dim = l->dim[i % l->n_tables], some = (size_t)counts[i];
        if (some > keys->rows - n || some * dim > rows->rows - floats) return ST_NOINPUT;
        l->rows[i] = (struct late_rows){some, (uint64_t *)keys->data + n,
                                        (float *)rows->data + floats};
        n += some;
        floats += some * dim;
    }
    return n == keys->rows && floats == rows->rows ? ST_OK : ST_NOINPUT;
}

enum status late_read(struct ckpt *ckpt, const struct late *shape, struct late **out,
                      struct error *err)
{
    *out = NULL;
    if (!ckpt_find_state(ckpt, "late_network")) return ST_OK;
    const struct named_array *network =
        find(ckpt, "late_network", DTYPE_F32, shape->n_params);
    const struct named_array *counts =
        find(ckpt, "late_counts", DTYPE_U64, shape->n_tables);
    const struct named_array *keys = find(ckpt, "late_keys", DTYPE_U64, 0);
    const struct named_array *rows = find(ckpt, "late_rows", DTYPE_F32, 0);
    struct late *l = NULL, made = *shape;
    enum status st = network && counts && keys && rows ? ST_OK : ST_NOINPUT;
    if (st == ST_OK) {
        made.n_network = network->rows;
        made.n_steps = counts->rows;
        TRY(late_create(&made, &l, err));
        memcpy(l->network, network->data,
               network->rows * l->n_params * sizeof *l->network);
        st = cut_rows(l, counts->data, keys, rows);
    }
    if (st == ST_OK) {
        *out = l;
        return ST_OK;
    }
    late_destroy(l);
    return error_set(
        err, st,
        "train_state.h5: the arrays saved for train.staleness (late_network, "
        "late_counts, late_keys, late_rows) are missing or have inconsistent shapes");
}

enum status late_find(const struct late *l, size_t step, size_t table,
                      const struct wire_keys *keys, float *out, struct error *err)
{
    const struct late_rows *r = &l->rows[step * l->n_tables + table];
    size_t dim = l->dim[table], at = 0;
    for (size_t i = 0; i < keys->n; i++) {
        while (at < r->n && partition_before(r->keys[at], keys->keys[i])) at++;
        if (at == r->n || r->keys[at] != keys->keys[i])
            return error_set(
                err, ST_MISMATCH,
                "checkpoint: a stale embedding row that the next steps need "
                "(train.staleness) is missing from late_rows; the training data may "
                "have changed");
        memcpy(out + i * dim, r->rows + at * dim, dim * sizeof *out);
    }
    return ST_OK;
}
