/* Tables from a checkpoint. Every server takes the rows of its own buckets from
 * whatever files there are, so any number of servers loads any checkpoint. */
#include <stdatomic.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/os/numa.h"
#include "common/base/rng.h"
#include "common/kinds/optimizer.h"
#include "common/math/optim_convert.h"
#include "common/math/perturb.h"
#include "common/base/smaller.h"
#include "common/math/tiny.h"
#include "common/store/ckpt/ckpt.h"
#include "common/store/ckpt/ckpt_arrays.h"
#include "common/store/ckpt/ckpt_hold.h"
#include "ps/server_impl.h"

/* A shard's tables on their way from a checkpoint, each shard by a thread of its own. */
struct sink {
    struct server *server;
    struct shard *shard;
    size_t table;
    struct table *into; /* the table, or its copies */
    const struct ckpt_table *saved;
    const struct wire_load *how; /* NULL: as it is */
    bool carries_sums;           /* the saved state is of another optimiser */
    bool copies_state;           /* the saved state is taken as it is */
    struct rng noise;
    float *row;                 /* [dim] a row on its way */
    float *flushed;             /* [dim] its weights without tiny values; they follow `row` */
    float *slot;                /* [saved->dim] a converted slot; it follows `flushed` */
    atomic_uint_fast64_t *rows; /* of all shards so far */
};

/* Columns of n floats of a row from those of `old` saved ones; others stay as they are. */
static void copy_columns(const struct wire_load *how, size_t n, size_t old,
                         const float *saved, float *w)
{
    if (!how || how->n_columns != n) {
        memcpy(w, saved, smaller(n, old) * sizeof *w);
        return;
    }
    for (size_t j = 0; j < n; j++)
        if (how->from[j] < old) w[j] = saved[how->from[j]];
}

/* The members that a row and the saved one both have, and the floats of each in these. */
struct parts {
    size_t n, dim, old;
};

/* Whether each member gets the one saved vector. */
static bool is_repeated(const struct wire_load *how)
{
    return how && !how->resize && how->source_members == 1 && how->members > 1;
}

static struct parts parts_of(const struct sink *sink)
{
    const struct wire_load *how = sink->how;
    size_t dim = sink->server->tables[sink->table].dim, old = sink->saved->dim;
    if (!how || !how->members || !how->source_members || how->members > dim)
        return (struct parts){1, dim, old};
    if (is_repeated(how)) return (struct parts){how->members, dim / how->members, old};
    return (struct parts){smaller(how->members, how->source_members), dim / how->members,
                          old / how->source_members};
}

static void copy_members(const struct sink *sink, const float *saved, float *w)
{
    struct parts p = parts_of(sink);
    for (size_t m = 0; m < p.n; m++)
        copy_columns(sink->how, p.dim, p.old, saved + (is_repeated(sink->how) ? 0 : m * p.old), w + m * p.dim);
}

/* The n saved values as this slot of the table's optimiser needs them. */
static const float *converted(const struct sink *sink, size_t slot, size_t n, const float *saved)
{
    const struct wire_load *how = sink->how;
    if (!how || !how->converts_state) return saved;
    const struct optimizer_cfg *cfg = &sink->server->tables[sink->table].optimizer;
    const struct optim_conversion c = {{how->state_factor[0], how->state_factor[1]},
                                       how->old_initial_state};
    for (size_t j = 0; j < smaller(n, sink->saved->dim); j++)
        sink->slot[j] = optim_convert(cfg, &c, slot, saved[j]);
    return sink->slot;
}

static void anchor(const struct sink *sink, const float *w, float *state)
{
    const struct server_table *table = &sink->server->tables[sink->table];
    for (size_t j = 0; optimizer_entry(&table->optimizer)->anchor && j < table->dim; j++)
        state[j] = optim_anchor(&table->optimizer, w[j], state[j], state[table->dim + j]);
}

/* What is beyond the saved width stays fresh. */
static void fill_state(const struct sink *sink, const struct ckpt_rows *rows, size_t i,
                       float *state)
{
    const struct server_table *table = &sink->server->tables[sink->table];
    for (size_t k = 0; k < table->layout.n_slots; k++) {
        size_t width = table->layout.width[k], old = sink->saved->slot_width[k];
        const float *saved = converted(sink, k, old, rows->slots[k] + i * old);
        if (width == table->dim && old == sink->saved->dim)
            copy_members(sink, saved, state);
        else /* one value for the whole row */
            copy_columns(sink->how, width, old, saved, state);
        state += width;
    }
}

/* Whether the saved state fits the table's rows without any change. */
static bool copies_state(const struct sink *sink)
{
    const struct wire_load *how = sink->how;
    if (sink->saved->dim != sink->server->tables[sink->table].dim || sink->carries_sums) return false;
    return !how || (how->keep_state && !how->converts_state && !how->anchors && !how->n_columns && !how->resize &&
                    how->members == how->source_members);
}

static void copy_state(const struct sink *sink, const struct ckpt_rows *rows, size_t i, float *state)
{
    const struct optim_layout *layout = &sink->server->tables[sink->table].layout;
    for (size_t k = 0; k < layout->n_slots; state += layout->width[k++])
        tiny_flush_states(layout->width[k], rows->slots[k] + i * layout->width[k], state);
}

/* Sets *mean to the mean of the saved sums over the columns that are loaded, if there are any. */
static void average_loaded(const struct sink *sink, const float *sums, float *mean)
{
    const size_t dim = sink->server->tables[sink->table].dim;
    float *loaded = sink->flushed; /* the table has the weights by now */
    double total = 0;
    size_t n = 0;
    for (size_t j = 0; j < dim; j++) loaded[j] = -1;
    copy_members(sink, sums, loaded);
    for (size_t j = 0; j < dim; j++) {
        if (loaded[j] < 0) continue;
        total += (double)loaded[j];
        n++;
    }
    if (n) *mean = (float)(total / (double)n);
}

/* Moves the sums of squared gradients from the last slot of the checkpoint's optimiser to that of the table's.
 * A single sum for a whole row is the mean over its columns. */
static void carry_sums(const struct sink *sink, const struct ckpt_rows *rows, size_t i, float *state)
{
    const struct server_table *table = &sink->server->tables[sink->table];
    const size_t from = sink->saved->n_slots - 1, to = table->layout.n_slots - 1;
    const size_t old = sink->saved->slot_width[from], width = table->layout.width[to];
    const float *sums = converted(sink, to, old, rows->slots[from] + i * old);
    for (size_t j = old; j < sink->saved->dim; j++) sink->slot[j] = sums[0];
    float *last_slot = state + table->layout.floats - width;
    if (width == table->dim)
        copy_members(sink, sink->slot, last_slot);
    else
        average_loaded(sink, sink->slot, last_slot);
}

/* Whether the plan converts a state whose slots are not those of the table's optimiser. */
static bool carries_sums(const struct server_table *table, const struct ckpt_table *saved,
                         const struct wire_load *how)
{
    const struct optim_layout own = optim_layout(table->optimizer.kind, saved->dim);
    if (!how || !how->keep_state || !how->converts_state || !own.n_slots || !saved->n_slots) return false;
    return own.n_slots != saved->n_slots || own.width[0] != saved->slot_width[0];
}

/* w = shrink w + noise z, z a normal number that depends on seed, table, key and place. */
static void perturb_row(const struct sink *sink, uint64_t key, float *w)
{
    const struct wire_load *how = sink->how;
    struct parts p = parts_of(sink);
    for (size_t j = 0; j < p.n * p.dim; j++) {
        size_t column = j % p.dim;
        if ((how->n_columns == p.dim ? how->from[column] : column) < p.old)
            w[j] = (float)(how->shrink * (double)w[j] +
                           how->noise * perturb_noise(&sink->noise, key, (uint32_t)j));
    }
}

static void scale_padding(const struct sink *sink, float *w)
{
    struct parts p = parts_of(sink);
    for (size_t m = 0; m < p.n; m++)
        for (size_t j = p.old; j < p.dim; j++) w[m * p.dim + j] *= (float)sink->how->padding;
}

static const float *make_weights(const struct sink *sink, const struct table *table,
                                 const struct ckpt_rows *rows, size_t i)
{
    size_t dim = table_dim(table), old = sink->saved->dim;
    const float *saved = rows->weights + i * old;
    const struct wire_load *how = sink->how;
    bool perturbed = how && (how->shrink != 1 || how->noise != 0);
    bool mapped = how && how->n_columns;
    if (dim == old && !perturbed && !mapped) return saved;
    if (dim > old || mapped) table_initial(table, rows->keys[i], sink->row);
    if (dim > old && how && how->resize) scale_padding(sink, sink->row);
    copy_members(sink, saved, sink->row);
    if (perturbed) perturb_row(sink, rows->keys[i], sink->row);
    return sink->row;
}

static bool is_left_out(const struct sink *sink, const struct ckpt_rows *rows, size_t i)
{
    const struct wire_load *how = sink->how;
    return how && (rows->count[i] < how->min_count || rows->last_step[i] < how->min_step);
}

static void tell(void *arg, const struct ckpt_rows *rows)
{
    struct sink *sink = arg;
    struct server *s = sink->server;
    uint64_t done = atomic_fetch_add(sink->rows, rows->n) + rows->n;
    if (s->progress) s->progress(s->progress_arg, done);
}

/* older: the row as a base of the checkpoint has it, or NULL. */
static enum status put_row(const struct sink *sink, const struct ckpt_rows *rows,
                           size_t i, struct row *older, struct error *err)
{
    struct table *table = sink->into;
    const struct server_table *info = &sink->server->tables[sink->table];
    const float *weights = make_weights(sink, table, rows, i);
    if (!info->is_given) {
        tiny_flush_values(info->dim, weights, sink->flushed);
        weights = sink->flushed;
    }
    struct row *r = older;
    if (!older) TRY(table_insert(table, rows->keys[i], weights, &r, err));
    TRY(table_set_usage(table, r, (struct row_usage){rows->last_step[i], rows->count[i]}, err));
    float *state, *w = table_change(table, r, sink->row, &state);
    if (older) {
        memcpy(w, weights, table_dim(table) * sizeof *w);
        table_changed(table, r, w);
    }
    if (sink->server->spec.only_scores) return ST_OK;
    if (sink->copies_state) {
        copy_state(sink, rows, i, state);
        return ST_OK;
    }
    if (sink->carries_sums)
        carry_sums(sink, rows, i, state);
    else if (!sink->how || sink->how->keep_state)
        fill_state(sink, rows, i, state);
    if (sink->how && sink->how->anchors) anchor(sink, w, state);
    tiny_flush_states(info->layout.floats, state, state);
    return ST_OK;
}

static enum status sink_rows(void *arg, const struct ckpt_rows *rows, struct error *err)
{
    enum { AHEAD = 16 };
    struct sink *sink = arg;
    const struct table *table = sink->into;
    for (size_t i = 0; i < rows->n; i++) {
        if (i + AHEAD < rows->n) table_expect(table, rows->keys[i + AHEAD]);
        if (!is_left_out(sink, rows, i)) TRY(put_row(sink, rows, i, NULL, err));
    }
    tell(sink, rows);
    return ST_OK;
}

static enum status change_rows(void *arg, const struct ckpt_rows *rows, struct error *err)
{
    enum { GROUP = 64 };
    struct sink *sink = arg;
    struct row *older[GROUP];
    for (size_t first = 0; first < rows->n; first += GROUP) {
        size_t n = smaller(GROUP, rows->n - first);
        table_find(sink->into, n, rows->keys + first, older);
        for (size_t i = 0; i < n; i++) TRY(put_row(sink, rows, first + i, older[i], err));
    }
    tell(sink, rows);
    return ST_OK;
}

static enum status drop_rows(void *arg, const struct ckpt_rows *rows, struct error *err)
{
    const struct sink *sink = arg;
    for (size_t i = 0; i < rows->n; i++)
        TRY(table_remove(sink->into, rows->keys[i], err));
    return ST_OK;
}

/* Rows may have come for some of them otherwise (mtps ckpt import). */
static enum status sink_waiting(void *arg, const struct ckpt_rows *rows,
                                struct error *err)
{
    struct sink *sink = arg;
    for (size_t i = 0; i < rows->n; i++) {
        if (is_left_out(sink, rows, i)) continue;
        struct row *r;
        table_find(sink->shard->tables[sink->table], 1, &rows->keys[i], &r);
        if (r) continue;
        struct table *waiting = sink->shard->waiting[sink->table];
        const struct row_usage usage = {rows->last_step[i], rows->count[i]};
        TRY(table_insert(waiting, rows->keys[i], NULL, &r, err));
        TRY(table_set_usage(waiting, r, usage, err));
    }
    tell(sink, rows);
    return ST_OK;
}

/* The slots are those of the table's optimiser. */
static enum status check_slots(const struct server_table *table,
                               const struct ckpt_table *saved, bool resize,
                               struct error *err)
{
    bool same = saved->n_slots == table->layout.n_slots;
    for (size_t k = 0; same && k < saved->n_slots; k++)
        same = (resize || saved->slot_width[k] == table->layout.width[k]) &&
               strcmp(saved->slot_name[k], table->layout.name[k]) == 0;
    if (same) return ST_OK;
    return error_set(
        err, ST_MISMATCH,
        "table %s: the checkpoint was trained with a different optimiser (%zu state arrays; the "
        "configured one has %zu)",
        table->name, saved->n_slots, table->layout.n_slots);
}

static enum status find_table(const struct server_table *table, const struct ckpt *c,
                              const struct wire_load *how, size_t *out, struct error *err)
{
    const char *name = how ? how->source : table->name;
    *out = ckpt_find_table(c, name);
    if (*out == SIZE_MAX) return error_set(err, ST_MISMATCH, "table %s is not in the checkpoint", name);
    const struct ckpt_table *saved = ckpt_table(c, *out);
    bool resize = how && (how->resize || how->n_columns || is_repeated(how));
    bool takes_any_slots = how && (!how->keep_state || carries_sums(table, saved, how));
    if (resize || saved->dim == table->dim) return takes_any_slots ? ST_OK : check_slots(table, saved, resize, err);
    return error_set(err, ST_MISMATCH, "table %s: dim is %zu in the checkpoint, %zu in the configuration", table->name,
                     saved->dim, table->dim);
}

/* Behind the rows. A checkpoint of a table that admitted all at once has none. */
static enum status load_waiting(struct sink *sink, struct ckpt *c, struct error *err)
{
    struct server *s = sink->server;
    if (!s->tables[sink->table].waiting) return ST_OK;
    char *name = ckpt_waiting_name(sink->saved->name);
    if (!name) return mem_error(err, "table name", strlen(sink->saved->name));
    const size_t i = ckpt_find_table(c, name);
    mem_free(name);
    return i == SIZE_MAX ? ST_OK : ckpt_read_rows(c, i, sink->shard->buckets, sink_waiting, sink, err);
}

/* Keys are spread evenly over buckets, up to chance. With rows that may be left out the table grows as it must. */
static enum status reserve(const struct sink *sink, uint64_t saved, struct error *err)
{
    const struct range *b = &sink->shard->buckets;
    if (sink->how && (sink->how->min_count || sink->how->min_step)) return ST_OK;
    uint64_t rows = saved / N_BUCKETS * (b->end - b->first);
    rows += rows / 50;
    return table_reserve(sink->shard->tables[sink->table], rows, err);
}

/* Only a resumed run needs them. A hot start makes its own from the rows that it loads. */
static enum status load_copies(struct sink sink, struct ckpt *c, struct error *err)
{
    struct server_table copies = sink.server->tables[sink.table];
    copies.name = copies.copies;
    size_t i;
    if (!copies.name || ckpt_find_table(c, copies.name) == SIZE_MAX) return ST_OK;
    TRY(find_table(&copies, c, NULL, &i, err)); /* checks the shape */
    sink.saved = ckpt_table(c, i);
    sink.into = sink.shard->copies[sink.table];
    const struct ckpt_replay replay = {sink_rows, drop_rows, change_rows, &sink};
    return ckpt_replay(c, i, sink.shard->buckets, &replay, err);
}

static enum status load_table(struct sink *sink, struct ckpt *c, struct error *err)
{
    struct server *s = sink->server;
    size_t from = 0;
    if (sink->how && !sink->how->source[0]) return ST_OK;
    TRY(find_table(&s->tables[sink->table], c, sink->how, &from, err));
    sink->saved = ckpt_table(c, from);
    sink->carries_sums = carries_sums(&s->tables[sink->table], sink->saved, sink->how);
    sink->copies_state = copies_state(sink);
    sink->into = sink->shard->tables[sink->table];
    sink->noise = rng_named(s->spec.seed, RNG_HOT_NOISE, s->tables[sink->table].name);
    TRY(reserve(sink, ckpt_table_rows(c, from), err));
    const size_t dim = s->tables[sink->table].dim;
    sink->row = mem_array(2 * dim + sink->saved->dim, sizeof *sink->row);
    if (!sink->row) return mem_error(err, "a row", dim * sizeof(float));
    sink->flushed = sink->row + dim;
    sink->slot = sink->flushed + dim;
    /* Rules for rows look at their newest version alone. */
    const struct ckpt_replay replay = {sink_rows, drop_rows, change_rows, sink};
    enum status st =
        sink->how ? ckpt_read_rows(c, from, sink->shard->buckets, sink_rows, sink, err)
                  : ckpt_replay(c, from, sink->shard->buckets, &replay, err);
    if (st == ST_OK && !sink->how) st = load_copies(*sink, c, err);
    mem_free(sink->row);
    return st == ST_OK ? load_waiting(sink, c, err) : st;
}

static enum status insert_weights(struct sink *sink, const struct ckpt_rows *rows,
                                  struct error *err)
{
    struct table *table = sink->shard->tables[sink->table];
    struct row *r;
    for (size_t i = 0; i < rows->n; i++)
        TRY(table_insert(table, rows->keys[i], rows->weights + i * table_dim(table), &r, err));
    tell(sink, rows);
    return ST_OK;
}

static enum status load_weights(struct sink *sink, struct ckpt *c, const struct wire_keys *only,
                                struct error *err)
{
    size_t from = 0, first = partition_lower(only->keys, only->n, sink->shard->buckets.first);
    size_t n = partition_lower(only->keys, only->n, sink->shard->buckets.end) - first;
    struct ckpt_walk *w;
    struct ckpt_rows rows;
    TRY(find_table(&sink->server->tables[sink->table], c, NULL, &from, err));
    if (!n) return ST_OK;
    TRY(ckpt_walk_keys(c, from, only->keys + first, n, CKPT_WEIGHTS, &w, err));
    enum status st = ckpt_walk_next(w, &rows, err);
    while (st == ST_OK && rows.n) {
        st = insert_weights(sink, &rows, err);
        if (st == ST_OK) st = ckpt_walk_next(w, &rows, err);
    }
    ckpt_walk_close(w);
    return st;
}

struct loading {
    struct server *server;
    struct ckpt *ckpt;
    const struct wire_load *loads;
    const struct wire_keys *only;
    atomic_uint_fast64_t rows;
    size_t n_threads;
};

static enum status load_tables(struct loading *l, struct shard *shard, struct error *err)
{
    struct sink sink = {.server = l->server, .shard = shard, .rows = &l->rows};
    for (sink.table = 0; sink.table < l->server->spec.n_tables; sink.table++) {
        sink.how = l->loads ? &l->loads[sink.table] : NULL;
        TRY(l->only ? load_weights(&sink, l->ckpt, &l->only[sink.table], err)
                    : load_table(&sink, l->ckpt, err));
    }
    return ST_OK;
}

static void load_shards(void *arg, size_t thread)
{
    struct loading *l = arg;
    for (size_t i = thread; i < l->server->spec.n_shards; i += l->n_threads) {
        struct shard *h = &l->server->shards[i];
        h->status = load_tables(l, h, &h->err);
    }
}

static enum status load_all(struct loading *l, struct error *err)
{
    const struct server *s = l->server;
    struct threads *threads;
    TRY(threads_create_up_to(s->spec.n_shards, &threads, err));
    l->n_threads = threads_size(threads);
    numa_spread(threads); /* like the threads that will use the rows */
    threads_run(threads, "load", load_shards, l);
    threads_destroy(threads);
    for (size_t i = 0; i < s->spec.n_shards; i++) {
        if (s->shards[i].status == ST_OK) continue;
        if (err) *err = s->shards[i].err;
        return s->shards[i].status;
    }
    return ST_OK;
}

enum status server_load(struct server *s, const char *path, const struct wire_load *loads,
                        const struct wire_keys *only, struct buffer *reply, struct error *err)
{
    struct loading l = {.server = s, .loads = loads, .only = only};
    TRY(ckpt_open_rows(path, &l.ckpt, err));
    server_clear(s);
    enum status st = load_all(&l, err);
    if (st == ST_OK) wire_begin_reply(reply, ST_OK, NULL);
    if (st != ST_OK) server_clear(s);
    ckpt_close(l.ckpt);
    return st == ST_OK ? st : ckpt_hold_explain(path, error_wrap(err, st, "%s", path), err);
}
