#include "worker/hot/hot_coverage.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/sets.h"
#include "common/base/mem.h"

enum { SCAN_ROWS = 4096, SAMPLE_PARTS = 64, PART_ROWS = 65536 };

/* Keys have numbers: first those of loaded rows, then what the data adds. */
struct table_keys {
    struct key_set set;
    size_t n_loaded;
};

/* Numbers that a feature (or a table, over its features) has met. */
struct met {
    uint8_t *seen;
    size_t n;
};

struct covering {
    const struct hot_start *h;
    const struct session *s;
    struct transport *net;
    struct hot_coverage *out;
    struct table_keys *tables;  /* [n_tables] */
    struct met *by_feature, *by_table;
    uint64_t progress;
    size_t table; /* being read */
    struct arena arena;
};

static enum status no_memory(struct error *err)
{
    return mem_error(err, "id coverage statistics of the hot start", 0);
}

static void tell(struct covering *c, uint64_t n)
{
    c->progress += n;
    if (c->net) transport_progress(c->net, c->progress);
}

/* ---- loaded keys ---- */

static enum status take_rows(struct covering *c, const struct ckpt_rows *rows, struct error *err)
{
    struct table_keys *t = &c->tables[c->table];
    const struct hot_plan *p = c->h->plan;
    for (size_t i = 0; i < rows->n; i++) {
        if (rows->count[i] < p->settings->hot_start.rows.min_count ||
            rows->last_step[i] < p->targets[c->table].min_step)
            continue;
        if (key_set_add(&t->set, rows->keys[i]) == SET_NONE) return no_memory(err);
    }
    tell(c, rows->n);
    return ST_OK;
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

static enum status read_keys(struct covering *c, size_t place, struct error *err)
{
    struct ckpt_walk *w;
    struct ckpt_rows rows;
    TRY(ckpt_walk_uses(c->h->ckpt, place, (struct range){0, N_BUCKETS}, &w, err));
    enum status st = ckpt_walk_next(w, &rows, err);
    while (st == ST_OK && rows.n) {
        st = take_rows(c, &rows, err);
        if (st == ST_OK) st = ckpt_walk_next(w, &rows, err);
    }
    ckpt_walk_close(w);
    return st;
}

static enum status read_tables(struct covering *c, struct error *err)
{
    for (c->table = 0; c->table < c->out->n_tables; c->table++) {
        const struct hot_target *t = &c->h->plan->targets[c->table];
        struct table_keys *keys = &c->tables[c->table];
        if (t->action != HOT_LOADED) continue;
        TRY(read_keys(c, t->place, err));
        keys->n_loaded = keys->set.n;
        c->out->rows[c->table] = keys->set.n;
    }
    return check_some(c, err);
}

/* ---- the data ---- */

static bool count(struct hot_share *s, struct met *m, uint32_t number, bool found, uint64_t times)
{
    size_t before = m->n;
    if (!ARRAY_RESERVE(m->seen, m->n, (size_t)number + 1)) return false;
    if (m->n > before) memset(m->seen + before, 0, m->n - before);
    bool first = !m->seen[number];
    m->seen[number] = 1;
    s->distinct += first;
    s->distinct_found += first && found;
    s->lookups += times;
    s->lookups_found += found ? times : 0;
    return true;
}

/* What a feature looks up in one of its tables. */
static enum status take_lookups(struct covering *c, const struct batch *b,
                                const struct schema_feature *f, size_t table, struct error *err)
{
    struct table_keys *t = &c->tables[table];
    struct hot_share *share = &c->out->features[f->place];
    const struct batch_id *id = &b->ids[f->place];
    for (size_t u = 0; u < id->n_distinct; u++) {
        uint64_t times = id->t_off[u + 1] - id->t_off[u];
        uint32_t number = key_set_add(&t->set, b->tables[f->table].keys[id->row[u]]);
        if (number == SET_NONE) return no_memory(err);
        bool found = number < t->n_loaded;
        if (!count(&c->out->tables[table], &c->by_table[table], number, found, times) ||
            (share->table == table &&
             !count(share, &c->by_feature[f->place], number, found, times)))
            return no_memory(err);
    }
    return ST_OK;
}

static enum status take_feature(struct covering *c, const struct batch *b, size_t i,
                                struct error *err)
{
    const struct schema_feature *f = &c->s->schema->features[i];
    const struct model_tables *m = c->s->tables;
    if (f->kind != FEATURE_ID) return ST_OK;
    if (m->deep[i]) TRY(take_lookups(c, b, f, m->deep_table[f->table], err));
    return m->wide[i] ? take_lookups(c, b, f, m->wide_table[f->table], err) : ST_OK;
}

static enum status scan_rows(struct covering *c, struct scan *scan, struct error *err)
{
    const struct batch *b;
    for (;;) {
        TRY(scan_next(scan, &b, err));
        if (!b) return ST_OK;
        for (size_t i = 0; i < c->s->schema->n_features; i++) TRY(take_feature(c, b, i, err));
        tell(c, b->n_rows);
    }
}

static enum status read_part(struct covering *c, uint64_t first, uint64_t end, struct error *err)
{
    struct scan *scan;
    TRY(scan_open(c->s->train, c->s->fit, first, end, SCAN_ROWS, &scan, err));
    enum status st = scan_rows(c, scan, err);
    scan_close(scan);
    return st;
}

static enum status read_data(struct covering *c, struct error *err)
{
    uint64_t rows = dataset_rows(c->s->train);
    if (rows <= SAMPLE_PARTS * PART_ROWS) return read_part(c, 0, rows, err);
    c->out->sampled = SAMPLE_PARTS * PART_ROWS;
    for (size_t i = 0; i < SAMPLE_PARTS; i++) {
        uint64_t first = partition_part(rows, i, SAMPLE_PARTS).first;
        TRY(read_part(c, first, first + PART_ROWS, err));
    }
    return ST_OK;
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

static void close(struct covering *c)
{
    for (size_t t = 0; c->tables && t < c->out->n_tables; t++) key_set_close(&c->tables[t].set);
    for (size_t t = 0; c->by_table && t < c->out->n_tables; t++) mem_free(c->by_table[t].seen);
    for (size_t f = 0; c->by_feature && f < c->out->n_features; f++)
        mem_free(c->by_feature[f].seen);
    arena_close(&c->arena);
}

static enum status cover(struct covering *c, struct error *err)
{
    ARENA_ARRAY(&c->arena, c->tables, c->out->n_tables);
    ARENA_ARRAY(&c->arena, c->by_table, c->out->n_tables);
    ARENA_ARRAY(&c->arena, c->by_feature, c->out->n_features);
    if (c->arena.failed_bytes) return no_memory(err);
    TRY(read_tables(c, err));
    return read_data(c, err);
}

enum status hot_coverage_make(const struct hot_start *h, const struct session *s,
                              struct transport *net, struct hot_coverage **out, struct error *err)
{
    struct covering c = {.h = h, .s = s, .net = net};
    enum status st = create(s, &c.out, err);
    if (st == ST_OK) st = cover(&c, err);
    if (c.out) close(&c);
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
