#include "worker/hot/hot_coverage.h"

#include <assert.h>
#include <stdatomic.h>

#include "common/base/cpu_account.h"
#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/base/mem.h"
#include "common/base/parallel.h"
#include "common/store/ckpt/ckpt_imported.h"
#include "worker/ckpt/data_keys.h"

enum {
    COUNTED_PARTS = 16 /* a table is cut into these, so that threads can count its rows */
};

struct covering {
    const struct hot_start *h;
    const struct session *s;
    struct transport *net;
    struct hot_coverage *out;
    struct data_keys *keys;
    _Atomic uint64_t progress;
    uint64_t *counted; /* [n_tables, COUNTED_PARTS] rows that pass the filters */
};

static enum status no_memory(struct error *err)
{
    return mem_error(err, "id coverage statistics of the hot start", 0);
}

static void tell(struct covering *c, uint64_t n)
{
    if (c->net) transport_progress(c->net, atomic_fetch_add(&c->progress, n) + n);
}

/* ---- loaded rows ---- */

static bool is_filtered(const struct hot_plan *p, size_t table)
{
    return p->settings->hot_start.rows.min_count || p->targets[table].min_step;
}

/* The rows have last_step and count only if the table is filtered. */
static bool is_loaded(const struct hot_plan *p, size_t table, const struct ckpt_rows *rows, size_t i)
{
    return !rows->count || (rows->count[i] >= p->settings->hot_start.rows.min_count &&
                            rows->last_step[i] >= p->targets[table].min_step);
}

/* Only a filter makes it necessary to look at every row. */
static enum status count_part(void *arg, UNUSED size_t thread, size_t item, struct error *err)
{
    struct covering *c = arg;
    const struct hot_plan *p = c->h->plan;
    size_t table = item / COUNTED_PARTS, part = item % COUNTED_PARTS, place = p->targets[table].place;
    struct ckpt_walk *w;
    struct ckpt_rows rows;
    uint64_t n = 0;
    if (p->targets[table].action != HOT_LOADED) return ST_OK;
    if (!is_filtered(p, table)) {
        if (!part) c->counted[item] = ckpt_table_rows(c->h->ckpt, place);
        return ST_OK;
    }
    TRY(ckpt_walk_uses(c->h->ckpt, place, partition_buckets(part, COUNTED_PARTS), &w, err));
    enum status st = ckpt_walk_next(w, &rows, err);
    for (; st == ST_OK && rows.n; st = ckpt_walk_next(w, &rows, err)) {
        for (size_t i = 0; i < rows.n; i++) n += is_loaded(p, table, &rows, i);
        tell(c, rows.n);
    }
    ckpt_walk_close(w);
    c->counted[item] = n;
    return st;
}

/* A plan of tables alone whose filters leave no row, and no id that waits for one. */
static enum status check_some(const struct covering *c, struct error *err)
{
    const struct hot_plan *p = c->h->plan;
    bool any = !p->n_loaded;
    for (size_t i = 0; i < p->n_tables; i++) any |= c->out->rows[i] > 0;
    for (size_t i = p->n_tables; i < p->n; i++) any |= p->targets[i].action == HOT_LOADED;
    for (size_t i = 0; p->n_loaded && i < ckpt_n_tables(c->h->ckpt); i++)
        any |= !ckpt_table(c->h->ckpt, i)->dim && ckpt_table_rows(c->h->ckpt, i);
    if (any) return ST_OK;
    error_set(err, ST_MISMATCH,
              "hot_start: the row filters exclude every embedding row of %s", p->path);
    return error_hint(err, ST_MISMATCH, "lower hot_start.rows.min_count, or raise "
                      "hot_start.rows.max_age and evict.unseen_days");
}

static enum status count_rows(struct covering *c, struct error *err)
{
    size_t n = c->out->n_tables * COUNTED_PARTS;
    c->counted = mem_zeroed(n, sizeof *c->counted);
    if (!c->counted) return no_memory(err);
    TRY(parallel_for(c->s->spec.threads, n, count_part, c, err));
    for (size_t i = 0; i < n; i++) c->out->rows[i / COUNTED_PARTS] += c->counted[i];
    return check_some(c, err);
}

/* ---- the data ---- */

static enum status read_data(struct covering *c, struct error *err)
{
    struct dataset *train = c->s->train;
    uint64_t rows = dataset_rows(train);
    TRY(data_keys_create(c->s, &c->keys, err));
    if (rows <= HOT_COVERAGE_ROWS) {
        const enum cpu_growth before = cpu_account_mark(CPU_CAPPED);
        const enum status st = data_keys_add(c->keys, train, (struct range){0, rows}, err);
        cpu_account_mark(before);
        return st;
    }
    c->out->sampled = HOT_COVERAGE_ROWS;
    return data_keys_add_sample(c->keys, train, HOT_COVERAGE_ROWS, err);
}

/* Sets found[i] if the hot start loads a row for key i. */
static enum status find_keys(struct covering *c, size_t table, const struct table_keys *t, bool *found,
                             struct error *err)
{
    const struct hot_plan *p = c->h->plan;
    struct ckpt_walk *w;
    struct ckpt_rows rows;
    size_t at = 0;
    if (p->targets[table].action != HOT_LOADED) return ST_OK;
    TRY(ckpt_walk_keys(c->h->ckpt, p->targets[table].place, t->keys, t->n_keys,
                       is_filtered(p, table) ? CKPT_USES : CKPT_KEYS, &w, err));
    enum status st = ckpt_walk_next(w, &rows, err);
    for (; st == ST_OK && rows.n; st = ckpt_walk_next(w, &rows, err)) {
        for (size_t i = 0; i < rows.n; i++) {
            while (t->keys[at] != rows.keys[i]) at++;
            assert(at < t->n_keys);
            found[at] = is_loaded(p, table, &rows, i);
        }
        tell(c, rows.n);
    }
    ckpt_walk_close(w);
    return st;
}

static void count(struct hot_share *s, bool is_new, bool found, uint64_t times)
{
    s->distinct += is_new;
    s->distinct_found += is_new && found;
    s->lookups += times;
    s->lookups_found += found ? times : 0;
}

static bool reads_table(const struct session *s, size_t feature, size_t table)
{
    const struct model_tables *m = s->tables;
    size_t source = m->source[table];
    /* A task's own table gets a row for each id of the shared one. */
    if (model_tables_is_of_task(m->name[table])) return m->deep[feature];
    return (m->deep[feature] && m->deep_table[source] == table) ||
           (m->wide[feature] && m->wide_table[source] == table);
}

/* A feature's share belongs to one table, so no two threads write the same. */
static void count_uses(struct covering *c, size_t table, const struct table_keys *t, const bool *found)
{
    struct hot_share all = c->out->tables[table];
    size_t at = 0, counted = SIZE_MAX;
    for (const struct key_use *use = t->uses; use < t->uses + t->n_uses; use++) {
        struct hot_share *own = &c->out->features[c->s->schema->features[use->feature].place];
        at += use->key != t->keys[at];
        if (!reads_table(c->s, use->feature, table)) continue;
        count(&all, at != counted, found[at], use->times);
        counted = at;
        if (own->table == table) count(own, true, found[at], use->times);
    }
    c->out->tables[table] = all;
}

static enum status cover_table(void *arg, UNUSED size_t thread, size_t table, struct error *err)
{
    struct covering *c = arg;
    struct table_keys t;
    enum status st = data_keys_of_table(c->keys, c->s->tables->source[table], &t, err);
    bool *found = st == ST_OK ? mem_zeroed(t.n_keys, sizeof *found) : NULL;
    if (st == ST_OK) st = found ? find_keys(c, table, &t, found, err) : no_memory(err);
    if (found && st == ST_OK) count_uses(c, table, &t, found);
    mem_free(found);
    table_keys_close(&t);
    return st;
}

/* ---- warnings ---- */

static bool is_imported(const struct hot_plan *p, const struct hot_target *t)
{
    if (!t->is_table || !t->source) return false;
    return hot_is_imported(p->ckpt) || ckpt_table_is_imported(p->ckpt, ckpt_table(p->ckpt, t->place)->name);
}

/* A trained table may well have none of the new ids, as one of sessions or dates does. That is
 * suspect only if all tables have none. */
static void warn_of_unused_rows(const struct hot_plan *p, const struct hot_coverage *c)
{
    bool finds_any = false;
    for (size_t i = 0; i < p->n_tables; i++) finds_any |= c->tables[i].distinct_found > 0;
    for (size_t i = 0; i < p->n_tables; i++) {
        const struct hot_share *share = &c->tables[i];
        if (model_tables_is_of_task(share->name)) continue;
        if (!c->rows[i] || !share->distinct || share->distinct_found) continue;
        if (finds_any && !is_imported(p, &p->targets[i])) continue;
        log_line(LOG_WARN, "hot", "hot start: none of the %llu ids of the training data has a loaded row in table "
                 "%s; check that they are spelt alike%s",
                 (unsigned long long)share->distinct, share->name,
                 log_remedy("SEE_ROWS", " (`mtps data head` shows the data's)"));
        finds_any = true;
    }
}

static void warn_of_lost_imports(const struct hot_plan *p, const struct hot_coverage *c)
{
    for (size_t i = 0; i < p->n; i++) {
        const struct hot_target *t = &p->targets[i];
        if (!is_imported(p, t)) continue;
        /* A dump has the further tables of its model, such as wide/NAME, which another model need not have. */
        const char *name = t->name + strlen("table/");
        if (t->action == HOT_SKIPPED && !t->is_excluded && model_tables_source(name) == name)
            log_line(LOG_WARN, "hot", "hot start: the imported vectors of %s are not loaded, because the model has "
                     "no such table; import them under its name, or list them in hot_start.exclude", t->name);
        else if (t->action == HOT_LOADED && c->rows[i] < t->source_rows)
            log_line(LOG_WARN, "hot", "hot start: %s has imported vectors, and hot_start.rows or evict.unseen_days "
                     "leaves out %llu of its %zu rows", t->name, (unsigned long long)(t->source_rows - c->rows[i]),
                     t->source_rows);
    }
}

/* ---- the whole ---- */

static enum status create(const struct session *s, struct hot_coverage **out, struct error *err)
{
    const struct schema *schema = s->schema;
    struct hot_coverage *c = *out = mem_zeroed(1, sizeof *c);
    if (!c) return no_memory(err);
    c->n_features = schema->n_ids;
    c->n_tables = s->tables->n;
    ARENA_ARRAY(&c->arena, c->features, c->n_features);
    ARENA_ARRAY(&c->arena, c->tables, c->n_tables);
    ARENA_ARRAY(&c->arena, c->rows, c->n_tables);
    if (c->arena.failed_bytes) return no_memory(err);
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        if (f->kind != FEATURE_ID) continue;
        c->features[f->place].name = f->name;
        c->features[f->place].table = model_tables_of(s->tables, schema, i);
    }
    for (size_t t = 0; t < c->n_tables; t++) c->tables[t].name = s->tables->name[t];
    return ST_OK;
}

static enum status cover(struct covering *c, struct error *err)
{
    TRY(count_rows(c, err));
    TRY(read_data(c, err));
    TRY(parallel_for(c->s->spec.threads, c->out->n_tables, cover_table, c, err));
    warn_of_unused_rows(c->h->plan, c->out);
    if (c->h->plan->n_loaded) warn_of_lost_imports(c->h->plan, c->out);
    return ST_OK;
}

enum status hot_coverage_make(const struct hot_start *h, const struct session *s,
                              struct transport *net, struct hot_coverage **out, struct error *err)
{
    struct covering c = {.h = h, .s = s, .net = net};
    enum status st = create(s, &c.out, err);
    if (st == ST_OK) st = cover(&c, err);
    data_keys_destroy(c.keys);
    mem_free(c.counted);
    if (st == ST_OK)
        *out = c.out;
    else
        hot_coverage_destroy(c.out);
    return st;
}

void hot_coverage_destroy(struct hot_coverage *c)
{
    if (!c) return;
    arena_close(&c->arena);
    mem_free(c);
}
