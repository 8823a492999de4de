/* Implements evict.each_epoch, which resets an embedding table at the start of each epoch. A table that was trained
 * from scratch is emptied. One that a hot start has loaded returns to its loaded rows, for which it copies each row
 * before its first update. */
#include <assert.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/smaller.h"
#include "common/base/step_shapes.h"
#include "ps/server_impl.h"

static enum wire_epoch_start epoch_start_of(const struct server *s, size_t table)
{
    return s->n_rates ? s->rates[s->tables[table].rate].epoch_start : EPOCH_EMPTIES;
}

bool each_epoch_restores(const struct server *s, size_t table)
{
    return s->tables[table].copies && epoch_start_of(s, table) != EPOCH_EMPTIES;
}

/* Sets a row's last step, by which an incremental checkpoint finds changed rows. */
static enum status stamp(const struct server *s, struct shard *h, size_t table, struct table *store, struct row *row,
                         uint64_t last_step, struct error *err)
{
    struct row_usage usage = table_usage(store, row);
    if (usage.last_step < s->marked) h->changed_bytes += server_row_bytes(&s->tables[table], table_dim(store));
    usage.last_step = last_step;
    return table_set_usage(store, row, usage, err);
}

static enum status copy_row(const struct server *s, struct shard *h, size_t table, struct row *row, uint64_t last_step,
                            struct error *err)
{
    const float *state, *weights = table_read(h->tables[table], row, h->before, &state);
    float *copied_state;
    struct row *copy;
    TRY(table_insert(h->copies[table], row->key, weights, &copy, err));
    table_change(h->copies[table], copy, h->weights, &copied_state);
    memcpy(copied_state, state, s->tables[table].layout.floats * sizeof *state);
    return stamp(s, h, table, h->copies[table], copy, last_step, err);
}

enum status each_epoch_copy_once(const struct server *s, struct shard *h, size_t table, struct row *row,
                                 uint64_t last_step, struct error *err)
{
    const uint64_t key = row->key;
    struct row *copy;
    table_find(h->copies[table], 1, &key, &copy);
    return copy ? ST_OK : copy_row(s, h, table, row, last_step, err);
}

enum status each_epoch_copy(const struct server *s, struct shard *h, size_t table, const struct join_rows *in,
                            struct row *const *rows, struct error *err)
{
    struct row *copies[JOIN_KEYS];
    assert(each_epoch_restores(s, table) && in->n <= JOIN_KEYS);
    table_find(h->copies[table], in->n, in->keys, copies);
    for (size_t i = 0; i < in->n; i++)
        if (rows[i] && !copies[i]) TRY(copy_row(s, h, table, rows[i], s->past.steps + s->step, err));
    return ST_OK;
}

static enum status restore_row(const struct server *s, struct shard *h, size_t table, struct row *row, struct row *copy,
                               struct error *err)
{
    const struct server_table *info = &s->tables[table];
    struct table *rows = h->tables[table];
    assert(copy);
    const float *old_state;
    const float *old = table_read(h->copies[table], copy, h->before, &old_state);
    float *state, *weights = table_change(rows, row, h->weights, &state);
    TRY(stamp(s, h, table, rows, row, s->past.steps + s->step, err));
    memcpy(weights, old, info->dim * sizeof *weights);
    memcpy(state, old_state, info->layout.floats * sizeof *state);
    table_changed(rows, row, weights);
    return ST_OK;
}

/* Resets the embedding rows of these keys to the values that the hot start loaded, from the copies made before the
 * rows' first update. If a row has been deleted since, its copy is deleted too. All keys are looked up together, so
 * that their cache misses overlap. */
static enum status restore_keys(const struct server *s, struct shard *h, size_t table, const uint64_t *keys, size_t n,
                                struct error *err)
{
    struct row *rows[TABLE_SEARCH_KEYS], *copies[TABLE_SEARCH_KEYS];
    table_find(h->tables[table], n, keys, rows);
    table_find(h->copies[table], n, keys, copies);
    for (size_t i = 0; i < n; i++)
        if (rows[i]) TRY(restore_row(s, h, table, rows[i], copies[i], err));
    for (size_t i = 0; i < n; i++)
        if (!rows[i]) TRY(table_remove(h->copies[table], keys[i], err));
    return ST_OK;
}

static enum status restore(const struct server *s, struct shard *h, size_t table, struct error *err)
{
    uint64_t *keys;
    size_t n;
    TRY(table_list_keys(h->copies[table], &keys, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i += TABLE_SEARCH_KEYS)
        st = restore_keys(s, h, table, keys + i, smaller(n - i, TABLE_SEARCH_KEYS), err);
    mem_free(keys);
    return st;
}

static enum status empty(struct shard *h, size_t table, struct error *err)
{
    if (h->waiting[table]) TRY(table_evict_all(h->waiting[table], err));
    return table_evict_all(h->tables[table], err);
}

/* The first step from this one on that begins an epoch of the table, or UINT64_MAX. */
static uint64_t next_epoch(const struct server *s, size_t table, uint64_t step)
{
    const uint64_t every = s->tables[table].empty_every;
    if (every == 0) return UINT64_MAX;
    if (step < s->spec.first_epoch) step = s->spec.first_epoch;
    if (step == 0) step = 1;
    return step + (every - step_shifted(step, s->spec.step_shift) % every) % every;
}

uint64_t each_epoch_next(const struct server *s, uint64_t step)
{
    uint64_t first = UINT64_MAX;
    for (size_t t = 0; t < s->spec.n_tables; t++) first = smaller(first, next_epoch(s, t, step));
    return first;
}

/* Resets the shard's tables that have evict.each_epoch, if this step begins an epoch. That is done with the new
 * epoch's first step, even a skipped one, and not at the old epoch's end. So evaluations and checkpoints between two
 * epochs still see the learnt rows. */
enum status each_epoch_begin(const struct server *s, struct shard *h, struct error *err)
{
    if (s->workers[0].view.flags & WIRE_NO_PUSH) return ST_OK;
    for (size_t t = 0; t < s->spec.n_tables; t++) {
        if (next_epoch(s, t, s->step) != s->step) continue;
        if (rates_of_table(s, t).kind == RATE_FROZEN) continue;
        TRY(each_epoch_restores(s, t) ? restore(s, h, t, err) : empty(h, t, err));
    }
    return ST_OK;
}
