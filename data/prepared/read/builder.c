/* The part of a table:
 *
 *   records --gather--> its features' keys, end to end --distinct_find()--> the table's keys
 *                                                                       \-> idx[], t_row[]
 *
 * The keys of a pool of negatives follow those of the rows. */
#include "data/prepared/read/builder.h"

#include <math.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/log.h"
#include "common/math/fmath.h"
#include "data/prepared/read/distinct.h"
#include "data/prepared/read/gathering.h"
#include "data/prepared/read/label_uses.h"

/* A subset of a table's keys: a bit for each key, and a bit for each word of those. Its cost
 * depends on the members, not on the table. */
struct subset {
    uint64_t *bits, *summary;
    uint32_t *index; /* of each member among the members */
    size_t capacity;
    struct arena arena;
};

struct table_memory {
    uint64_t *keys;
    uint32_t *count;
    size_t capacity;
};

struct builder {
    struct arena arena; /* owns the arrays */
    const struct schema *schema;
    size_t *table_ids; /* [n_ids] the id features, table by table */
    size_t *first_id;  /* [n_tables + 1] where each table's begin */
    struct gathering rows, pool;
    struct distinct distinct;
    struct table_memory found; /* has room for a key in every cell */
    struct subset subset;
};

/* The arrays of a struct batch_id. */
struct id_memory {
    struct arena arena; /* owns those that grow with the occurrences */
    uint32_t *row, *off, *idx, *t_off, *t_row;
    float *factor, *t_factor; /* NULL: items have no weights */
    size_t capacity;          /* occurrences */
    size_t max_distinct;      /* of row and t_off, which are one allocation */
    size_t n_identity; /* row[i] is i for so many, if the feature has its table alone */
};

struct batch_buffer {
    struct arena arena; /* owns the arrays that never grow */
    struct batch batch;
    const struct schema *schema;
    size_t max_rows;
    struct id_memory *id;       /* [n_ids] */
    struct table_memory *table; /* [n_tables] */
    struct batch_id *ids;
    struct batch_table *tables;
    uint32_t **one_hot;
    float *dense, *labels, *weights, *durations;
    uint64_t *group, *row, *taught;
    struct batch_buffer *items; /* of the pool, or NULL; its own tables stay empty */
    struct batch_pool pool;
    uint32_t *row_item;
    float *row_trend, *log_q, *log_count, *stands_for;
};

static const struct schema_feature *id_feature(const struct schema *s, size_t id)
{
    return &s->features[s->plan->ids[id]];
}

/* ---- making ---- */

static bool builder_fill(struct builder *b, size_t max_rows)
{
    const struct schema *s = b->schema;
    ARENA_ARRAY(&b->arena, b->table_ids, s->n_ids);
    ARENA_ARRAY(&b->arena, b->first_id, s->n_tables + 2);
    if (b->arena.failed_bytes || !gathering_reserve(&b->rows, max_rows)) return false;
    size_t *next = b->first_id + 1;
    for (size_t id = 0; id < s->n_ids; id++) next[id_feature(s, id)->table + 1]++;
    for (size_t t = 0; t < s->n_tables; t++) next[t + 1] += next[t];
    for (size_t id = 0; id < s->n_ids; id++)
        b->table_ids[next[id_feature(s, id)->table]++] = id;
    return true;
}

enum status builder_create(const struct record *r, size_t max_rows, struct builder **out,
                           struct error *err)
{
    struct builder *b = mem_zeroed(1, sizeof *b);
    if (!b) return mem_error(err, "batch builder", sizeof *b);
    b->schema = r->schema;
    if (!builder_fill(b, max_rows)) {
        builder_destroy(b);
        return mem_error(err, "batch builder", max_rows * sizeof(void *));
    }
    *out = b;
    return ST_OK;
}

void builder_destroy(struct builder *b)
{
    if (!b) return;
    gathering_close(&b->rows);
    gathering_close(&b->pool);
    distinct_close(&b->distinct);
    mem_free(b->found.keys);
    mem_free(b->found.count);
    arena_close(&b->subset.arena);
    arena_close(&b->arena);
    mem_free(b);
}

/* The unit is the time of one occurrence of a key. */
void builder_costs(const struct record *r, double *costs)
{
    const double of_feature = 0.25, of_distinct_key = 2, of_word = 0.1;
    const struct schema *s = r->schema;
    for (size_t t = 0; t < s->n_tables; t++) costs[t] = of_feature;
    for (size_t id = 0; id < s->n_ids; id++)
        costs[id_feature(s, id)->table] +=
            fit_mean_per_row(r->fit, id) +
            of_distinct_key * fit_distinct_share(r->fit, id);
    costs[s->n_tables] = 1 + of_word * (double)(r->bounds - r->levels);
}

static bool buffer_fill(struct batch_buffer *b, size_t rows)
{
    const struct schema *s = b->schema;
    size_t tasks = s->settings->n_tasks;
    ARENA_ARRAY(&b->arena, b->id, s->n_ids);
    ARENA_ARRAY(&b->arena, b->table, s->n_tables);
    ARENA_ARRAY(&b->arena, b->ids, s->n_ids);
    ARENA_ARRAY(&b->arena, b->tables, s->n_tables);
    ARENA_ARRAY(&b->arena, b->one_hot, s->n_one_hot);
    ARENA_ARRAY(&b->arena, b->dense, rows * s->n_dense);
    ARENA_ARRAY(&b->arena, b->labels, rows * tasks);
    ARENA_ARRAY(&b->arena, b->weights, rows * tasks);
    if (s->plan->durations) ARENA_ARRAY(&b->arena, b->durations, rows * tasks);
    ARENA_ARRAY(&b->arena, b->row, rows);
    if (s->plan->group.expr) ARENA_ARRAY(&b->arena, b->group, rows);
    for (size_t k = 0; k < tasks && !b->taught; k++)
        if (s->settings->tasks[k].loss_expression.text) ARENA_ARRAY(&b->arena, b->taught, rows);
    if (b->arena.failed_bytes) return false;
    for (size_t i = 0; i < rows * tasks; i++) b->weights[i] = 1;
    for (size_t m = 0; m < s->plan->n_multi; m++)
        ARENA_ARRAY(&b->arena, b->id[s->features[s->plan->multi[m]].place].off, rows + 1);
    for (size_t i = 0; i < s->n_one_hot; i++) ARENA_ARRAY(&b->arena, b->one_hot[i], rows);
    return !b->arena.failed_bytes;
}

static enum status create_buffer(const struct schema *s, size_t max_rows,
                                 struct batch_buffer **out, struct error *err)
{
    struct batch_buffer *b = mem_zeroed(1, sizeof *b);
    if (!b) return mem_error(err, "batch", sizeof *b);
    b->schema = s;
    b->max_rows = max_rows;
    if (!buffer_fill(b, max_rows)) {
        batch_buffer_destroy(b);
        return mem_error(err, "batch", max_rows * sizeof(uint32_t));
    }
    b->batch = (struct batch){.n_tables = s->n_tables,
                              .n_ids = s->n_ids,
                              .n_one_hot = s->n_one_hot,
                              .n_dense = s->n_dense,
                              .n_tasks = s->settings->n_tasks,
                              .tables = b->tables,
                              .ids = b->ids,
                              .one_hot = (const uint32_t *const *)b->one_hot,
                              .dense = b->dense,
                              .labels = b->labels,
                              .weights = b->weights,
                              .durations = b->durations,
                              .group = b->group,
                              .row = b->row};
    *out = b;
    return ST_OK;
}

enum status batch_buffer_create(const struct record *r, size_t max_rows,
                                struct batch_buffer **out, struct error *err)
{
    return create_buffer(r->schema, max_rows, out, err);
}

enum status batch_buffer_add_pool(struct batch_buffer *b, size_t n, struct error *err)
{
    TRY(create_buffer(b->schema, n, &b->items, err));
    b->items->batch.tables = b->tables;
    b->pool.row_item = ARENA_ARRAY(&b->arena, b->row_item, b->max_rows);
    b->pool.row_trend = ARENA_ARRAY(&b->arena, b->row_trend, b->max_rows);
    b->pool.log_q = ARENA_ARRAY(&b->arena, b->log_q, n);
    b->pool.log_count = ARENA_ARRAY(&b->arena, b->log_count, n);
    b->pool.stands_for = ARENA_ARRAY(&b->arena, b->stands_for, n);
    b->batch.pool = &b->pool;
    return arena_status(&b->arena, "batch", err);
}

void batch_buffer_destroy(struct batch_buffer *b)
{
    if (!b) return;
    batch_buffer_destroy(b->items);
    for (size_t id = 0; b->id && id < b->schema->n_ids; id++) {
        arena_close(&b->id[id].arena);
        mem_free(b->id[id].row);
    }
    for (size_t t = 0; b->table && t < b->schema->n_tables; t++) {
        mem_free(b->table[t].keys);
        mem_free(b->table[t].count);
    }
    arena_close(&b->arena);
    mem_free(b);
}

const struct batch *batch_buffer_batch(const struct batch_buffer *b)
{
    return &b->batch;
}

/* ---- growing ---- */

/* Arrays are not initialised, so the part that no batch reaches takes no memory. */
static bool reserve_id(struct batch_buffer *to, size_t id, size_t n)
{
    const struct schema_feature *f = id_feature(to->schema, id);
    struct id_memory *m = &to->id[id];
    if (n < m->capacity) return true;
    size_t capacity = to->max_rows + 1 + (f->multi ? n + n / 2 : 0);
    arena_close(&m->arena);
    mem_free(m->row);
    *m = (struct id_memory){.off = m->off};
    ARENA_WITH(mem_array, &m->arena, m->idx, capacity);
    ARENA_WITH(mem_array, &m->arena, m->t_row, capacity);
    if (f->weighted) {
        ARENA_WITH(mem_array, &m->arena, m->factor, capacity);
        ARENA_WITH(mem_array, &m->arena, m->t_factor, capacity);
    }
    if (m->arena.failed_bytes) return false;
    m->capacity = capacity;
    return true;
}

static bool reserve_table(struct table_memory *m, size_t capacity)
{
    if (capacity <= m->capacity) return true;
    mem_free(m->keys);
    mem_free(m->count);
    m->keys = mem_array(capacity, sizeof *m->keys);
    m->count = mem_array(capacity, sizeof *m->count);
    m->capacity = m->keys && m->count ? capacity : 0;
    return m->capacity > 0;
}

static bool reserve_subset(struct subset *s, size_t n)
{
    if (n < s->capacity) return true;
    size_t capacity = n + n / 2 + 1;
    arena_close(&s->arena);
    *s = (struct subset){0};
    ARENA_ARRAY(&s->arena, s->bits, capacity / 64 + 1);
    ARENA_ARRAY(&s->arena, s->summary, capacity / 64 / 64 + 1);
    ARENA_WITH(mem_array, &s->arena, s->index, capacity);
    if (s->arena.failed_bytes) return false;
    s->capacity = capacity;
    return true;
}

/* ---- all but the ids ---- */

/* Multiplies the row weights by the factors of sampled negatives. */
static void weigh_negatives(const struct gathering *g, float *weights)
{
    const size_t tasks = g->record->schema->settings->n_tasks;
    const bool given = g->record->schema->plan->row_weights;
    for (size_t r = 0; r < g->rows->n; r++, weights += tasks) {
        float factor;
        memcpy(&factor, g->own[r] + g->record->factor, sizeof factor);
        for (size_t k = 0; k < tasks; k++)
            weights[k] = given ? weights[k] * factor : factor;
    }
}

/* The statistics of one pass or of a followed log have not seen all rows. */
static void warn_of_extreme(const char *task, float label, float weight)
{
    static atomic_flag said = ATOMIC_FLAG_INIT;
    if (atomic_flag_test_and_set(&said)) return;
    log_line(
        LOG_WARN, "data",
        "task %s: a training row has the label %.9g and the weight %.9g, which is extreme beside "
        "the other rows, so the task does not learn from such rows",
        task, (double)label, (double)weight);
}

static void drop_extremes(const struct gathering *g, size_t task, struct batch_buffer *to)
{
    const struct schema *s = g->record->schema;
    const struct fit_limits *limits = fit_limits(g->record->fit, task);
    const size_t tasks = s->settings->n_tasks;
    if (isinf(limits->label) && isinf(limits->weight)) return;
    for (size_t at = task; at < g->rows->n * tasks; at += tasks) {
        const float weight = s->plan->row_weights ? to->weights[at] : 1;
        if (!fit_is_extreme(limits, to->labels[at], weight)) continue;
        if (g->rows->trains && !limits->were_reached)
            warn_of_extreme(s->settings->tasks[task].name, to->labels[at], weight);
        to->labels[at] = NAN;
    }
}

static void build_rest(const struct gathering *g, struct batch_buffer *to)
{
    const struct schema *s = g->record->schema;
    const struct record *w = g->record;
    const size_t n = g->rows->n, tasks = s->settings->n_tasks, dense = s->n_dense;
    gather_keys(g->own, n, w->row, to->row);
    if (to->group) gather_keys(g->own, n, w->group, to->group);
    gather_words(g->own, n, w->labels, tasks, to->labels, tasks);
    if (s->plan->row_weights)
        gather_words(g->own, n, w->weights, tasks, to->weights, tasks);
    for (size_t k = 0; k < tasks; k++) drop_extremes(g, k, to);
    to->batch.taught = to->taught && label_uses_n_taught(w->uses) ? to->taught : NULL;
    for (size_t i = 0; to->batch.taught && i < n; i++) to->taught[i] = label_uses_taught_in(w->uses, to->row[i]);
    bool has_factor = w->factor < w->bounds; /* only if negatives were sampled */
    if (has_factor) weigh_negatives(g, to->weights);
    if (to->durations) gather_words(g->own, n, w->durations, tasks, to->durations, tasks);
    if (dense) gather_words(g->own, n, w->dense, dense, to->dense, dense);
    for (size_t k = 0; k < s->n_one_hot; k++)
        gather_words(g->own, n, w->levels + k, 1, to->one_hot[k], 1);
    for (size_t i = 0; i < g->rows->n_exchanged; i++) {
        const struct schema_feature *f = &s->features[g->rows->exchanged[i]];
        if (f->kind == FEATURE_ONE_HOT)
            gather_words(g->donors, n, w->levels + f->place, 1, to->one_hot[f->place], 1);
        else if (f->kind != FEATURE_ID)
            gather_words(g->donors, n, w->dense + f->place, f->width,
                         to->dense + f->place, dense);
    }
    to->batch.n_rows = n;
    to->batch.step = g->rows->step;
}

static void describe_pool(const struct builder *b, struct batch_buffer *to)
{
    const struct batch_rows *rows = b->rows.rows;
    const struct pool_source *source = rows->pool;
    build_rest(&b->pool, to->items);
    to->pool.items = to->items->batch;
    to->pool.item = rows->drawn;
    for (size_t j = 0; j < to->items->max_rows; j++)
        to->log_q[j] = source->log_q[rows->drawn[j]] + source->trend[rows->drawn[j]];
    for (size_t j = 0; source->log_count && j < to->items->max_rows; j++) {
        to->log_count[j] = source->log_count[rows->drawn[j]];
        to->stands_for[j] = (float)fmath_exp(-(double)source->log_q[rows->drawn[j]]);
    }
    for (size_t r = 0; r < rows->n; r++) {
        uint64_t key;
        memcpy(&key, b->rows.own[r] + b->rows.record->id_word[source->id], sizeof key);
        uint32_t place = to->row_item[r] = pool_source_place(source, key);
        to->row_trend[r] = place == SET_NONE ? 0 : source->trend[place];
    }
}

/* ---- indexes ---- */

/* Lists the distinct values of v[n], all below `limit`, in ascending order, and returns their
 * number. The subset is empty before and afterwards. */
static size_t subset_list(struct subset *s, const uint32_t *v, size_t n, size_t limit,
                          uint32_t *members)
{
    uint64_t *restrict bits = s->bits, *restrict summary = s->summary;
    uint32_t n_members = 0;
    for (size_t i = 0; i < n; i++) {
        bits[v[i] / 64] |= UINT64_C(1) << v[i] % 64;
        summary[v[i] / 64 / 64] |= UINT64_C(1) << v[i] / 64 % 64;
    }
    for (size_t t = 0; t <= limit / 64 / 64; summary[t++] = 0)
        for (uint64_t top = summary[t]; top; top &= top - 1) {
            size_t w = 64 * t + (size_t)__builtin_ctzll(top);
            for (uint64_t word = bits[w]; word; word &= word - 1) {
                members[n_members] = (uint32_t)(64 * w) + (uint32_t)__builtin_ctzll(word);
                s->index[members[n_members]] = n_members;
                n_members++;
            }
            bits[w] = 0;
        }
    return n_members;
}

/* Fills t_off[], t_row[] and t_factor[] from idx[]. Occurrence i is the nth[i] of its key,
 * which has counts[idx[i]] of them. counts may be t_off itself. */
static void transpose(struct id_memory *m, size_t n_rows, const uint32_t *nth,
                      const uint32_t *counts, size_t n_distinct)
{
    const uint32_t *idx = m->idx, *off = m->off;
    uint32_t *t_off = m->t_off, *t_row = m->t_row, next = 0;
    for (size_t u = 0; u < n_distinct; u++) {
        uint32_t count = counts[u];
        t_off[u] = next;
        next += count;
    }
    t_off[n_distinct] = next;
    if (!off) {
        for (uint32_t r = 0; r < n_rows; r++) t_row[t_off[idx[r]] + nth[r]] = r;
        return;
    }
    for (uint32_t r = 0; r < n_rows; r++)
        for (size_t i = off[r], end = off[r + 1]; i < end; i++)
            t_row[t_off[idx[i]] + nth[i]] = r;
    for (size_t i = 0; m->factor && i < next; i++)
        m->t_factor[t_off[idx[i]] + nth[i]] = m->factor[i];
}

/* The only feature of a table has all of its keys. Returns their number. */
static size_t index_alone(const struct builder *b, const struct batch_table *table,
                          size_t n, struct id_memory *m)
{
    memcpy(m->idx, b->distinct.index, n * sizeof *m->idx);
    transpose(m, b->rows.rows->n, b->distinct.nth, table->count, table->n);
    for (; m->n_identity < table->n; m->n_identity++)
        m->row[m->n_identity] = (uint32_t)m->n_identity;
    return table->n;
}

/* One of several features has the table's cells [first, first + n). */
static size_t index_shared(struct builder *b, const struct batch_table *table,
                           size_t first, size_t n, size_t n_rows, struct id_memory *m)
{
    const uint32_t *in_table = b->distinct.index + first, *in_feature = b->subset.index;
    uint32_t *nth = b->distinct.nth + first, *counts = m->t_off, *idx = m->idx;
    size_t n_distinct = subset_list(&b->subset, in_table, n, table->n, m->row);
    m->n_identity = 0;
    memset(counts, 0, n_distinct * sizeof *counts);
    for (size_t i = 0; i < n; i++) {
        uint32_t u = idx[i] = in_feature[in_table[i]];
        nth[i] = counts[u]++;
    }
    transpose(m, n_rows, nth, counts, n_distinct);
    return n_distinct;
}

/* ---- parts ---- */

/* Sets the numbers of occurrences of the table's features, and adds them to *n. *capacity grows by
 * what their memory holds. */
static bool count_cells(const struct builder *b, struct gathering *g, size_t t,
                        struct batch_buffer *to, size_t *n, size_t *capacity)
{
    for (size_t i = b->first_id[t]; i < b->first_id[t + 1]; i++) {
        size_t id = b->table_ids[i];
        *n += to->ids[id].n = gathering_count(g, id, to->id[id].off);
        if (!reserve_id(to, id, to->ids[id].n)) return false;
        *capacity += to->id[id].capacity;
    }
    return true;
}

static void gather_cells(const struct builder *b, struct gathering *g, size_t t,
                         const struct batch_buffer *to, uint64_t *cells)
{
    for (size_t i = b->first_id[t]; i < b->first_id[t + 1]; i++) {
        size_t id = b->table_ids[i];
        if (to->ids[id].n)
            gathering_write(g, id, to->id[id].off, cells, to->id[id].factor);
        cells += to->ids[id].n;
    }
}

/* The table's features have its cells from `first` on. */
static void index_features(struct builder *b, size_t t, size_t first, bool alone,
                           size_t n_rows, struct batch_buffer *to)
{
    const struct batch_table *table = &to->batch.tables[t];
    for (size_t i = b->first_id[t]; i < b->first_id[t + 1]; i++) {
        struct id_memory *m = &to->id[b->table_ids[i]];
        struct batch_id *id = &to->ids[b->table_ids[i]];
        size_t n = id->n;
        size_t n_distinct = alone ? index_alone(b, table, n, m)
                                  : index_shared(b, table, first, n, n ? n_rows : 0, m);
        *id = (struct batch_id){.n_distinct = n_distinct,
                                .row = m->row,
                                .n = n,
                                .off = m->off,
                                .idx = m->idx,
                                .t_off = m->t_off,
                                .t_row = m->t_row,
                                .factor = m->factor,
                                .t_factor = m->t_factor};
        first += n;
    }
}

/* A feature has no more distinct keys than its table, nor than occurrences. */
static bool reserve_distinct(const struct builder *b, size_t t, size_t n_keys,
                             struct batch_buffer *to)
{
    for (size_t i = b->first_id[t]; i < b->first_id[t + 1]; i++) {
        struct id_memory *m = &to->id[b->table_ids[i]];
        size_t n = n_keys < m->capacity ? n_keys : m->capacity;
        if (n <= m->max_distinct) continue;
        mem_free(m->row);
        m->n_identity = m->max_distinct = 0;
        m->row = mem_array(2 * n + 1, sizeof *m->row);
        if (!m->row) return false;
        m->t_off = m->row + n;
        m->max_distinct = n;
    }
    return true;
}

/* Copies the n keys that were found. A worker may hold hundreds of batches, so each has room only for a
 * little more than its distinct keys. */
static bool keep_keys(const struct builder *b, size_t t, size_t n,
                      struct batch_buffer *to)
{
    enum { SPARE_KEYS = 64 };
    struct table_memory *m = &to->table[t];
    if (n >= m->capacity && !reserve_table(m, n + n / 8 + SPARE_KEYS)) return false;
    memcpy(m->keys, b->found.keys, n * sizeof *m->keys);
    memcpy(m->count, b->found.count, n * sizeof *m->count);
    to->tables[t] = (struct batch_table){.n = n, .keys = m->keys, .count = m->count};
    return reserve_distinct(b, t, m->capacity, to) &&
           (!to->items || reserve_distinct(b, t, m->capacity, to->items));
}

static enum status build_table(struct builder *b, size_t t, struct batch_buffer *to,
                               struct error *err)
{
    struct table_memory *memory = &b->found;
    size_t n_own = 0, n_drawn = 0, capacity = 1;
    bool ok = count_cells(b, &b->rows, t, to, &n_own, &capacity) &&
              (!to->items || count_cells(b, &b->pool, t, to->items, &n_drawn, &capacity));
    size_t n = n_own + n_drawn;
    bool alone = b->first_id[t + 1] - b->first_id[t] == 1 && n_own && !n_drawn;
    if (!ok || !reserve_table(memory, capacity) || !distinct_reserve(&b->distinct, n) ||
        ((!alone || to->items) && !reserve_subset(&b->subset, n)))
        return mem_error(err, "batch", n * sizeof(uint64_t));
    gather_cells(b, &b->rows, t, to, b->distinct.cells);
    if (n_drawn) gather_cells(b, &b->pool, t, to->items, b->distinct.cells + n_own);
    size_t n_keys = distinct_find(&b->distinct, n, memory->keys, memory->count);
    for (size_t i = n_own; i < n; i++) memory->count[b->distinct.index[i]]--;
    if (!keep_keys(b, t, n_keys, to))
        return mem_error(err, "batch", n_keys * sizeof(uint64_t));
    index_features(b, t, 0, alone, b->rows.rows->n, to);
    if (to->items) index_features(b, t, n_own, false, to->items->max_rows, to->items);
    return ST_OK;
}

enum status builder_build(struct builder *b, const struct batch_rows *rows,
                          struct range parts, struct batch_buffer *to, struct error *err)
{
    struct batch_rows negatives = {.order = rows->drawn, .step = rows->step};
    gathering_begin(&b->rows, rows);
    if (to->items) {
        negatives.store = rows->pool->store;
        negatives.only = rows->pool->features;
        negatives.n = to->items->max_rows;
        if (!gathering_reserve(&b->pool, negatives.n))
            return mem_error(err, "batch", negatives.n * sizeof(void *));
        gathering_begin(&b->pool, &negatives);
    }
    for (size_t part = parts.first; part < parts.end; part++) {
        if (part < b->schema->n_tables) {
            TRY(build_table(b, part, to, err));
            continue;
        }
        build_rest(&b->rows, to);
        if (to->items) describe_pool(b, to);
    }
    return ST_OK;
}
