/* Applies a step's gradients to one shard of a table. Keys go through each stage in groups of
 * some dozens, so that their cache misses overlap and the optimiser runs one loop for all. */
#include <string.h>

#include "ps/server_impl.h"

enum { ROWS_AHEAD = 3 };   /* rows between the prefetch of a wide row and its update */
enum { SLOTS_AHEAD = 12 }; /* keys between the prefetch of a slot and the insertion into it */

/* The state of applying one step's gradients to one shard of an embedding table. */
struct update {
    struct server *server;
    struct shard *shard;
    size_t index; /* the table's index */
    const struct server_table *info;
    struct table *table;
    uint64_t step; /* the value that updated rows get as their last_step */
    struct rate_now rate;
    bool copies_rows;

    struct join_rows in;         /* the group of keys that is being updated */
    struct row *rows[JOIN_KEYS]; /* each key's embedding row; NULL if it has none */
};

/* The keys that have no embedding row, or whose row is not known yet, among those that are updated together. */
struct missing {
    size_t n;
    uint32_t at[JOIN_KEYS]; /* each missing key's index among the keys that are updated together */
};

/* Records that rows[n] have received gradients in this step: sets each one's last step, and adds counts[i] to its
 * number of occurrences. An entry is an embedding row, the record of an id that still waits for admission, or NULL. */
static enum status touch(const struct update *u, struct table *table, size_t n, struct row *const *rows,
                         const uint32_t *counts, struct error *err)
{
    const uint64_t step = u->step, marked = u->server->marked;
    size_t n_first = 0; /* rows updated for the first time since the last checkpoint (table_mark()) */
    for (size_t i = 0; i < n; i++) {
        if (!rows[i]) continue;
        const struct row_usage old = table_usage(table, rows[i]);
        n_first += old.last_step < marked;
        TRY(table_set_usage(table, rows[i], (struct row_usage){step, old.count + counts[i]}, err));
    }
    u->shard->changed_bytes += n_first * server_row_bytes(u->info, table_dim(table));
    return ST_OK;
}

/* ---- finding and making rows ---- */

/* Returns what the server remembers of the pull that fetched key i of the current group of keys, or NULL. */
static const struct pulled_table *pull_of(const struct update *u, size_t i)
{
    return u->shard->recalled[u->in.from[i].part];
}

static void recall_rows(struct update *u, struct missing *m)
{
    const uint64_t moves = table_moves(u->table);
    const struct pulled_table *p = pull_of(u, 0);
    if (u->server->plan.n_parts == 1 && p && p->moves == moves) {
        memcpy(u->rows, p->rows + u->in.from[0].index, u->in.n * sizeof(struct row *));
    } else {
        for (size_t i = 0; i < u->in.n; i++) {
            p = pull_of(u, i);
            u->rows[i] = p && p->moves == moves ? p->rows[u->in.from[i].index] : NULL;
        }
    }
    table_prefetch(u->table, u->in.n, u->rows);
    size_t n = 0;
    for (size_t i = 0; i < u->in.n; i++) {
        m->at[n] = (uint32_t)i;
        n += !u->rows[i];
    }
    m->n = n;
}

/* Whether the keys in m can be inserted without searching for them first. That holds if they had no embedding rows
 * when they were pulled, and need not wait for admission. A search would seldom find a row then, and table_insert()
 * copes with a row that exists. */
static bool are_likely_new(const struct update *u, const struct missing *m)
{
    if (u->shard->waiting[u->index]) return false;
    for (size_t k = 0; k < m->n; k++) {
        const struct pulled_table *p = pull_of(u, m->at[k]);
        if (!p || p->rows[u->in.from[m->at[k]].index]) return false;
    }
    return true;
}

/* Looks up the embedding rows of the keys in m, and keeps in m those without one. A key that had no row when it was
 * pulled may have got one since. */
static void find_rows(struct update *u, struct missing *m)
{
    uint64_t keys[JOIN_KEYS];
    struct row *found[JOIN_KEYS];
    size_t n = 0;
    for (size_t k = 0; k < m->n; k++) keys[k] = u->in.keys[m->at[k]];
    table_find(u->table, m->n, keys, found);
    for (size_t k = 0; k < m->n; k++) {
        u->rows[m->at[k]] = found[k];
        m->at[n] = m->at[k];
        n += !found[k];
    }
    m->n = n;
}

/* Applies admission to the keys in `m`, which have no embedding row. It adds this step's occurrences to each key's
 * count, and leaves in `m` only the keys that have now occurred often enough to get a row. seen[] gets the counts
 * that those had before this step. */
static enum status admit(const struct update *u, struct missing *m, uint64_t *seen, struct error *err)
{
    struct table *waiting = u->shard->waiting[u->index];
    size_t n = 0;
    for (size_t k = 0; k < m->n; k++) table_expect(waiting, u->in.keys[m->at[k]]);
    for (size_t k = 0; k < m->n; k++) {
        uint64_t key = u->in.keys[m->at[k]];
        struct row *r;
        TRY(table_insert(waiting, key, NULL, &r, err));
        table_change(waiting, r, NULL, NULL);
        seen[n] = table_usage(waiting, r).count;
        TRY(touch(u, waiting, 1, &r, &u->in.counts[m->at[k]], err));
        if (table_usage(waiting, r).count < u->info->admit) continue;
        TRY(table_remove(waiting, key, err));
        m->at[n++] = m->at[k];
    }
    m->n = n;
    return ST_OK;
}

/* Points initial[k] at the initial weights for the k-th key in `m`, which is about to get an embedding row. The
 * server has already generated these when a worker pulled the key. They are reused if the server still has them, and
 * generated again otherwise. */
static void initial_weights(const struct update *u, const struct missing *m, const float **initial)
{
    if (!table_starts_at_random(u->table)) {
        table_initial(u->table, 0, u->shard->drawn);
        for (size_t k = 0; k < m->n; k++) initial[k] = u->shard->drawn;
        return;
    }
    uint64_t keys[JOIN_KEYS];
    size_t n = 0;
    for (size_t k = 0; k < m->n; k++) {
        const struct pulled_table *p = pull_of(u, m->at[k]);
        size_t index = u->in.from[m->at[k]].index;
        if (p && !p->rows[index]) {
            initial[k] = p->initial[index];
        } else {
            initial[k] = u->shard->drawn + n * u->info->dim;
            keys[n++] = u->in.keys[m->at[k]];
        }
    }
    if (n) table_initial_many(u->table, n, keys, u->shard->drawn);
}

static enum status make_rows(struct update *u, struct missing *m, struct error *err)
{
    uint64_t seen[JOIN_KEYS];
    const float *initial[JOIN_KEYS];
    bool waits = u->shard->waiting[u->index] != NULL;
    if (waits) TRY(admit(u, m, seen, err));
    for (size_t k = 0; k < m->n && k < SLOTS_AHEAD; k++) table_expect(u->table, u->in.keys[m->at[k]]);
    initial_weights(u, m, initial);
    for (size_t k = 0; k < m->n; k++) {
        if (k + SLOTS_AHEAD < m->n) table_expect(u->table, u->in.keys[m->at[k + SLOTS_AHEAD]]);
        struct row **r = &u->rows[m->at[k]];
        TRY(table_insert(u->table, u->in.keys[m->at[k]], initial[k], r, err));
        if (waits) TRY(table_set_usage(u->table, *r, (struct row_usage){.count = seen[k]}, err));
    }
    return ST_OK;
}

/* ---- learning ---- */

/* Updates one row with all that a table may ask for: bf16 weights, L2, a frozen or scaled rate. */
static void learn_row(const struct update *u, struct row *r, const float *grad, uint32_t count)
{
    const struct server_table *info = u->info;
    const struct shard *h = u->shard;
    float *state, *w = table_values(u->table, r, h->weights, &state);
    const float share = optim_share_with_id(&info->step, count);
    const struct optim step = optim_for_id(&info->step, share);
    if (info->l2 > 0) {
        optim_add_l2(info->l2 * share, info->dim, grad, w, h->grad);
        grad = h->grad;
    }
    if (u->rate.kind == RATE_SCALED) memcpy(h->before, w, info->dim * sizeof *w);
    if (u->rate.kind != RATE_FROZEN) optim_row(&step, info->dim, grad, w, state);
    if (u->rate.kind == RATE_SCALED)
        for (size_t j = 0; j < info->dim; j++) w[j] = rate_applied(u->rate, h->before[j], w[j]);
    table_changed(u->table, r, w);
}

static enum status learn(const struct update *u, struct error *err)
{
    const struct server_table *info = u->info;
    float *values[JOIN_KEYS];
    size_t n = u->in.n;
    bool in_place = table_change_many(u->table, n, u->rows, values);
    TRY(touch(u, u->table, n, u->rows, u->in.counts, err));
    bool plain = in_place && info->l2 <= 0 && u->rate.kind == RATE_PLAIN && !optim_differs_by_id(&info->step);
    bool wide = table_is_wide(u->table);
    if (plain && !wide) {
        optim_rows(&info->step, n, info->dim, u->in.grads, values);
        return ST_OK;
    }
    if (wide)
        for (size_t i = 0; i < n && i < ROWS_AHEAD; i++) table_prefetch_rest(u->table, u->rows[i]);
    for (size_t i = 0; i < n; i++) {
        const float *grad = u->in.grads + i * info->dim;
        if (wide && i + ROWS_AHEAD < n) table_prefetch_rest(u->table, u->rows[i + ROWS_AHEAD]);
        if (plain)
            optim_rows(&info->step, 1, info->dim, grad, values + i);
        else if (u->rows[i])
            learn_row(u, u->rows[i], grad, u->in.counts[i]);
    }
    return ST_OK;
}

static enum status apply_group(struct update *u, struct error *err)
{
    struct missing m;
    recall_rows(u, &m);
    if (!optim_is_finite(u->in.n * u->info->dim, u->in.grads)) return server_not_finite(u->server, u->info->name, err);
    if (m.n && !are_likely_new(u, &m)) find_rows(u, &m);
    if (m.n) TRY(make_rows(u, &m, err));
    if (u->copies_rows) TRY(each_epoch_copy(u->server, u->shard, u->index, &u->in, u->rows, err));
    TRY(learn(u, err));
    u->shard->keys_pushed += u->in.n;
    return ST_OK;
}

/* Switches the update to `table`, whose pushed keys are the same as those of table `first`. Such tables take turns
 * on each group of keys (a chain, in join.h). */
static void turn_to(struct update *u, size_t first, size_t table)
{
    const struct server *s = u->server;
    struct shard *h = u->shard;
    u->index = table;
    u->info = &s->tables[table];
    u->table = h->tables[table];
    u->rate = rates_of_table(s, table);
    u->copies_rows = u->rate.kind != RATE_FROZEN && each_epoch_restores(s, table);
    for (size_t i = 0; i < s->plan.n_parts; i++)
        h->recalled[i] = pulls_recall_later(h->recalled_first[i], table - first);
}

/* Prefetches for all tables that have the same pushed keys as table `first`. These tables are updated in turns, so
 * the hardware prefetcher does not see that each reads its arrays in order. */
ALWAYS_INLINE void prefetch_chain(const struct update *u, size_t first)
{
    enum { LINE = 64 };
    const struct server *s = u->server;
    const struct wire_run *runs = s->plan.parts[0]->runs;
    const size_t at = (size_t)(u->in.keys - runs[first].keys);
    for (size_t t = s->chains[first].next; t; t = s->chains[t].next) {
        const struct pulled_table *p = pulls_recall_later(pull_of(u, 0), t - first);
        const size_t dim = s->tables[t].dim;
        for (size_t i = 0; p && i < u->in.n; i += LINE / sizeof(struct row *))
            PREFETCH_FAR(p->rows + u->in.from[i].index);
        for (size_t i = 0; i < u->in.n * dim; i += LINE / sizeof(float)) PREFETCH_FAR(runs[t].grads + at * dim + i);
    }
}

static enum status apply_to_chain(struct update *u, size_t first, struct error *err)
{
    const struct server *s = u->server;
    if (s->plan.n_parts == 1) prefetch_chain(u, first);
    TRY(apply_group(u, err));
    for (size_t t = s->chains[first].next; t; t = s->chains[t].next) {
        turn_to(u, first, t);
        join_runs_again(&s->plan, &u->shard->work, t, u->info->dim, &u->in);
        TRY(apply_group(u, err));
    }
    if (u->index != first) turn_to(u, first, first);
    return ST_OK;
}

enum status server_apply_rows(struct server *s, struct shard *h, size_t table, struct error *err)
{
    if (!join_runs_begin(&s->plan, &h->work, table, s->buckets, h->buckets)) return ST_OK;
    for (size_t i = 0; i < s->plan.n_parts; i++) {
        struct range r = join_runs_range(&h->work, i);
        const uint64_t *keys = s->plan.parts[i]->runs[table].keys;
        const struct pulls *pulls = &h->pulls[s->sender_of_part[i]];
        h->recalled_first[i] = r.end > r.first ? pulls_recall(pulls, table, r.end - r.first, keys + r.first) : NULL;
    }
    struct update u;
    u.server = s;
    u.shard = h;
    u.step = s->past.steps + s->step;
    turn_to(&u, table, table);
    while (join_runs_next(&s->plan, &h->work, u.info->dim, &u.in)) TRY(apply_to_chain(&u, table, err));
    return ST_OK;
}
