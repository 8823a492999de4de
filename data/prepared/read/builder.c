#include "data/prepared/read/builder.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "data/feature/item_weights.h"

/* Distinct codes without sorting or hashing: a bit per code of a dictionary and
 * a bit per word of bits. Walking the bits gives the codes in order, which is
 * the order of keys, and clears them for the next batch. The cost depends on the
 * batch, not on the dictionary.
 *
 *   occurrences --set--> bits, summary --walk--> codes, place[code] --look up--> idx */

/* LIST_AHEAD: values of a row's lists that are asked for before their number is known. */
enum { TILE = 16, CACHE_LINE = 64, LIST_AHEAD = 32 };

struct bit_set {
    uint64_t *bits, *summary;
    size_t n; /* codes */
};

struct builder {
    struct arena arena; /* owns the arrays that never grow */
    const struct schema *schema;
    const struct record *record;
    size_t n_singles;
    bool has_weights; /* items of some list */
    struct bit_set *sets;    /* [n_tables] */
    uint32_t **place;        /* [n_tables][codes] place among the batch's keys */
    struct bit_set ranks;    /* of places, for features that share a table */
    uint32_t *feature_place; /* [max keys of a table] place in a feature's rows */
    size_t *single_id;  /* [S'] id feature of each column of the store */
    size_t *multi_id;   /* [M] */
    size_t *table_ids;  /* [n_ids] the id features, table by table */
    size_t *first_id;   /* [n_tables + 1] where each table's begin */
};

/* Memory of one id feature, the caller may write. */
struct id_memory {
    uint32_t *row, *off, *idx, *t_off, *t_row;
    float *factor, *t_factor; /* NULL: items have no weights */
    size_t max; /* occurrences */
    size_t n_identity; /* row[i] is i for so many, if the feature has its table alone */
};

struct table_memory {
    uint64_t *keys;
    uint32_t *codes, *count;
    size_t max;
};

struct batch_buffer {
    struct arena arena; /* owns the arrays */
    struct batch batch;
    const struct schema *schema;
    size_t max_rows;
    struct id_memory *id;       /* [n_ids] */
    struct table_memory *table; /* [n_tables] */
    struct batch_id *ids;
    struct batch_table *tables;
    uint32_t **one_hot;
    float *dense, *labels, *weights, *durations;
    uint64_t *group, *row;
};

/* ---- sets of bits ---- */

static bool bit_set_grow(struct bit_set *s, size_t n)
{
    if (n <= s->n) return true;
    size_t words = (n + 63) / 64, tops = (words + 63) / 64;
    uint64_t *bits = mem_zeroed(words, sizeof *bits);
    uint64_t *summary = mem_zeroed(tops, sizeof *summary);
    if (!bits || !summary) {
        mem_free(bits);
        mem_free(summary);
        return false;
    }
    mem_free(s->bits);
    mem_free(s->summary);
    *s = (struct bit_set){bits, summary, n};
    return true;
}

static void bit_set_close(struct bit_set *s)
{
    mem_free(s->bits);
    mem_free(s->summary);
}

static void bit_set_add(struct bit_set *s, const uint32_t *v, size_t n)
{
    uint64_t *bits = s->bits, *summary = s->summary;
    if (s->n <= 64) {
        uint64_t all = 0;
        for (size_t i = 0; i < n; i++) all |= UINT64_C(1) << v[i];
        bits[0] |= all;
        summary[0] |= n > 0;
        return;
    }
    for (size_t i = 0; i < n; i++) {
        bits[v[i] >> 6] |= UINT64_C(1) << (v[i] & 63);
        summary[v[i] >> 12] |= UINT64_C(1) << (v[i] >> 6 & 63);
    }
}

/* Members in ascending order into out; place[member] = its number. The set is
 * empty afterwards. */
static size_t bit_set_take(struct bit_set *s, uint32_t *out, uint32_t *place)
{
    size_t n = 0, tops = ((s->n + 63) / 64 + 63) / 64;
    for (size_t t = 0; t < tops; t++) {
        for (uint64_t top = s->summary[t]; top; top &= top - 1) {
            size_t w = 64 * t + (size_t)__builtin_ctzll(top);
            for (uint64_t word = s->bits[w]; word; word &= word - 1) {
                uint32_t v = (uint32_t)(64 * w + (size_t)__builtin_ctzll(word));
                place[v] = (uint32_t)n;
                out[n++] = v;
            }
            s->bits[w] = 0;
        }
        s->summary[t] = 0;
    }
    return n;
}

/* ---- making ---- */

static bool builder_fill(struct builder *b)
{
    const struct schema *s = b->schema;
    ARENA_ARRAY(&b->arena, b->sets, s->n_tables);
    ARENA_ARRAY(&b->arena, b->place, s->n_tables);
    ARENA_ARRAY(&b->arena, b->single_id, s->n_ids);
    ARENA_ARRAY(&b->arena, b->multi_id, s->n_ids);
    ARENA_ARRAY(&b->arena, b->table_ids, s->n_ids);
    ARENA_ARRAY(&b->arena, b->first_id, s->n_tables + 2);
    if (b->arena.failed_bytes) return false;
    size_t n_multi = 0, *next = b->first_id + 1;
    for (size_t i = 0; i < s->n_ids; i++) {
        const struct schema_feature *f = &s->features[s->plan->ids[i]];
        next[f->table + 1]++;
        b->has_weights |= f->weighted;
        if (f->multi)
            b->multi_id[n_multi++] = i;
        else
            b->single_id[b->n_singles++] = i;
    }
    for (size_t t = 0; t < s->n_tables; t++) next[t + 1] += next[t];
    for (size_t i = 0; i < s->n_ids; i++)
        b->table_ids[next[s->features[s->plan->ids[i]].table]++] = i;
    return true;
}

enum status builder_create(const struct record *r, struct builder **out,
                           struct error *err)
{
    struct builder *b = mem_zeroed(1, sizeof *b);
    if (!b) return mem_error(err, "batch builder", sizeof *b);
    b->schema = r->schema;
    b->record = r;
    if (!builder_fill(b)) {
        builder_destroy(b);
        return mem_error(err, "batch builder", r->schema->n_ids * sizeof(size_t));
    }
    *out = b;
    return ST_OK;
}

void builder_destroy(struct builder *b)
{
    if (!b) return;
    for (size_t t = 0; t < b->schema->n_tables; t++) {
        if (b->sets) bit_set_close(&b->sets[t]);
        if (b->place) mem_free(b->place[t]);
    }
    bit_set_close(&b->ranks);
    mem_free(b->feature_place);
    arena_close(&b->arena);
    mem_free(b);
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
    if (s->plan->group != SIZE_MAX) ARENA_ARRAY(&b->arena, b->group, rows);
    if (b->arena.failed_bytes) return false;
    for (size_t i = 0; i < rows * tasks; i++) b->weights[i] = 1;
    for (size_t m = 0; m < s->plan->n_multi; m++)
        ARENA_ARRAY(&b->arena, b->id[s->features[s->plan->multi[m]].place].off, rows + 1);
    for (size_t i = 0; i < s->n_one_hot; i++) ARENA_ARRAY(&b->arena, b->one_hot[i], rows);
    return !b->arena.failed_bytes;
}

enum status batch_buffer_create(const struct record *r, size_t max_rows,
                                struct batch_buffer **out, struct error *err)
{
    struct batch_buffer *b = mem_zeroed(1, sizeof *b);
    if (!b) return mem_error(err, "batch", sizeof *b);
    const struct schema *s = b->schema = r->schema;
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

void batch_buffer_destroy(struct batch_buffer *b)
{
    if (!b) return;
    for (struct id_memory *m = b->id; m && m < b->id + b->schema->n_ids; m++) {
        void *arrays[] = {m->row, m->idx, m->t_off, m->t_row, m->factor, m->t_factor};
        for (size_t i = 0; i < sizeof arrays / sizeof *arrays; i++) mem_free(arrays[i]);
    }
    for (size_t t = 0; b->table && t < b->schema->n_tables; t++) {
        mem_free(b->table[t].keys);
        mem_free(b->table[t].codes);
        mem_free(b->table[t].count);
    }
    arena_close(&b->arena);
    mem_free(b);
}

/* ---- growing ---- */

/* Arrays are sized for the store's longest lists. They are not initialised, so what no
 * batch reaches takes no memory. */
static bool reserve_id(struct batch_buffer *to, const struct store *s, size_t id)
{
    const struct schema_plan *plan = to->schema->plan;
    const struct schema_feature *f = &to->schema->features[plan->ids[id]];
    struct id_memory *m = &to->id[id];
    size_t n = to->max_rows * (f->multi ? s->longest[plan->features[plan->ids[id]].at] : 1);
    if (n <= m->max && m->idx) return true;
    if (n < 2 * m->max) n = 2 * m->max;
    m->n_identity = 0;
    uint32_t **arrays[] = {&m->row, &m->idx, &m->t_off, &m->t_row};
    for (size_t i = 0; i < sizeof arrays / sizeof *arrays; i++) {
        mem_free(*arrays[i]);
        *arrays[i] = mem_array(n + 2, sizeof(uint32_t));
    }
    bool ok = m->row && m->idx && m->t_off && m->t_row &&
              (!f->weighted || (ARRAY_RESIZE(m->factor, n) && ARRAY_RESIZE(m->t_factor, n)));
    m->max = ok ? n : 0;
    return ok;
}

/* codes: the table's keys in the store; keys: those of one batch, at most. */
static bool reserve_table(struct builder *b, struct table_memory *m, size_t t, size_t codes,
                          size_t keys)
{
    if (keys > m->max || !m->keys) {
        size_t n = keys + keys / 4 + 1;
        if (!ARRAY_RESIZE(m->keys, n) || !ARRAY_RESIZE(m->codes, n) ||
            !ARRAY_RESIZE(m->count, n))
            return false;
        m->max = n;
    }
    if (keys >= b->ranks.n) {
        size_t n = keys + keys / 4 + 1;
        if (!ARRAY_RESIZE(b->feature_place, n) || !bit_set_grow(&b->ranks, n)) return false;
    }
    if (codes < b->sets[t].n) return true;
    size_t n = codes < 64 ? 64 : codes + codes / 4;
    return ARRAY_RESIZE(b->place[t], n) && bit_set_grow(&b->sets[t], n);
}

static bool reserve(struct builder *b, const struct store *s, struct batch_buffer *to)
{
    for (size_t t = 0; t < b->schema->n_tables; t++) {
        size_t codes = s->tables[t].set.n, keys = 0;
        for (size_t i = b->first_id[t]; i < b->first_id[t + 1]; i++) {
            if (!reserve_id(to, s, b->table_ids[i])) return false;
            keys += to->id[b->table_ids[i]].max;
        }
        if (!reserve_table(b, &to->table[t], t, codes, keys < codes ? keys : codes))
            return false;
    }
    return true;
}

/* ---- gathering ---- */

/* Rows of a batch lie anywhere in the store. They are gathered some at a time;
 * memory is asked for some tiles ahead. */

static void prefetch_tile(const struct store *s, const struct record *r,
                          const uint32_t *order, size_t first, size_t n)
{
    for (size_t i = first; i < first + TILE && i < n; i++) {
        const char *from = (const char *)store_row(s, order[i]);
        size_t bytes = (r->items + (s->start ? LIST_AHEAD : 0)) * sizeof(uint32_t);
        for (size_t at = 0; at < bytes; at += CACHE_LINE) PREFETCH(from + at);
        PREFETCH(from + bytes - 1);
    }
    if (!s->start) return;
    for (size_t i = first + TILE; i < first + 2 * TILE && i < n; i++)
        PREFETCH(s->start + order[i]);
}

/* Codes of single-valued features, from rows to columns. */
static void gather_singles(const struct builder *b, const uint32_t *const *from,
                           size_t first, size_t rows, struct batch_buffer *to)
{
    for (size_t k = 0; k < b->n_singles; k++) {
        uint32_t *column = to->id[b->single_id[k]].idx + first;
        for (size_t r = 0; r < rows; r++) column[r] = from[r][k];
    }
}

/* Where the weights of a row's items begin, behind the values of all its lists. */
static const uint32_t *item_weights(const struct builder *b, const uint32_t *from)
{
    const uint32_t *lengths = from + b->record->lengths, *v = from + b->record->items;
    for (size_t m = 0; m < b->schema->plan->n_multi; m++) v += lengths[m];
    return v;
}

/* The factors of a list's n items at factor[], from their weights. */
static void gather_factors(const struct builder *b, size_t id, const uint32_t *weights, size_t n,
                           float *factor)
{
    if (n) memcpy(factor, weights, n * sizeof *factor);
    item_weights_pool(b->schema->features[b->schema->plan->ids[id]].pool, n, factor);
}

static void gather_lists(const struct builder *b, const uint32_t *from, size_t r,
                         struct batch_buffer *to)
{
    const uint32_t *lengths = from + b->record->lengths, *v = from + b->record->items;
    const uint32_t *weights = b->has_weights ? item_weights(b, from) : NULL;
    for (size_t m = 0; m < b->schema->plan->n_multi; m++) {
        struct id_memory *f = &to->id[b->multi_id[m]];
        uint32_t at = f->off[r], n = lengths[m];
        uint32_t *idx = f->idx + at;
        for (size_t j = 0; j < n; j++) idx[j] = v[j];
        f->off[r + 1] = at + n;
        v += n;
        if (!f->factor) continue;
        gather_factors(b, b->multi_id[m], weights, n, f->factor + at);
        weights += n;
    }
}

static void gather_rest(const struct builder *b, const uint32_t *from, size_t r,
                        struct batch_buffer *to)
{
    const struct schema *schema = b->schema;
    const struct record *w = b->record;
    size_t tasks = schema->settings->n_tasks, dense = schema->n_dense;
    memcpy(to->labels + r * tasks, from + w->labels, tasks * sizeof(float));
    if (to->schema->plan->row_weights)
        memcpy(to->weights + r * tasks, from + w->weights, tasks * sizeof(float));
    if (to->durations)
        memcpy(to->durations + r * tasks, from + w->durations, tasks * sizeof(float));
    memcpy(to->dense + r * dense, from + w->dense, dense * sizeof(float));
    for (size_t k = 0; k < schema->n_one_hot; k++)
        to->one_hot[k][r] = from[w->levels + k];
    if (to->group) memcpy(to->group + r, from + w->group, sizeof(uint64_t));
    memcpy(to->row + r, from + w->row, sizeof(uint64_t));
}

static void gather(const struct builder *b, const struct store *s, const uint32_t *order,
                   size_t n, struct batch_buffer *to)
{
    size_t n_multi = b->schema->plan->n_multi;
    const uint32_t *from[TILE];
    for (size_t m = 0; m < n_multi; m++) to->id[b->multi_id[m]].off[0] = 0;
    prefetch_tile(s, b->record, order, 0, n);
    prefetch_tile(s, b->record, order, TILE, n);
    for (size_t first = 0; first < n; first += TILE) {
        size_t rows = n - first < TILE ? n - first : TILE;
        prefetch_tile(s, b->record, order, first + 2 * TILE, n);
        for (size_t r = 0; r < rows; r++)
            from[r] = store_row(s, order[first + r]);
        gather_singles(b, from, first, rows, to);
        for (size_t r = 0; r < rows; r++) {
            if (n_multi) gather_lists(b, from[r], first + r, to);
            gather_rest(b, from[r], first + r, to);
        }
    }
}

/* ---- values of other rows ---- */

static size_t index_of(const size_t *v, size_t id)
{
    size_t i = 0;
    while (v[i] != id) i++;
    return i;
}

static void exchange_list(const struct builder *b, const struct store *s, size_t id,
                          const uint32_t *donor, size_t n, struct batch_buffer *to)
{
    size_t m = index_of(b->multi_id, id);
    struct id_memory *f = &to->id[id];
    for (size_t r = 0; r < n; r++) {
        const uint32_t *from = store_row(s, donor[r]);
        const uint32_t *lengths = from + b->record->lengths;
        const uint32_t *v = from + b->record->items;
        const uint32_t *weights = f->factor ? item_weights(b, from) : NULL;
        for (size_t i = 0; i < m; i++) {
            v += lengths[i];
            if (weights && to->id[b->multi_id[i]].factor) weights += lengths[i];
        }
        for (size_t j = 0; j < lengths[m]; j++) f->idx[f->off[r] + j] = v[j];
        if (weights) gather_factors(b, id, weights, lengths[m], f->factor + f->off[r]);
        f->off[r + 1] = f->off[r] + lengths[m];
    }
}

/* A feature's values from rows donor[] instead of the batch's own. */
static void exchange(const struct builder *b, const struct store *s, size_t feature,
                     const uint32_t *donor, size_t n, struct batch_buffer *to)
{
    const struct schema_feature *f = &b->schema->features[feature];
    const struct record *w = b->record;
    if (f->kind == FEATURE_ID && f->multi) {
        exchange_list(b, s, f->place, donor, n, to);
        return;
    }
    size_t single = f->kind == FEATURE_ID ? index_of(b->single_id, f->place) : 0;
    for (size_t r = 0; r < n; r++) {
        const uint32_t *from = store_row(s, donor[r]);
        if (f->kind == FEATURE_ID)
            to->id[f->place].idx[r] = from[single];
        else if (f->kind == FEATURE_ONE_HOT)
            to->one_hot[f->place][r] = from[w->levels + f->place];
        else
            memcpy(to->dense + r * b->schema->n_dense + f->place,
                   from + w->dense + f->place, f->width * sizeof(float));
    }
}

/* ---- distinct ids ---- */

static size_t occurrences(const struct builder *b, const struct batch_buffer *to,
                          size_t id, size_t rows)
{
    bool multi = b->schema->features[b->schema->plan->ids[id]].multi;
    return multi ? to->id[id].off[rows] : rows;
}

/* With few distinct ids each count would wait for the one before. So the quarters of the
 * rows go through side by side, with counters of their own. */
enum { FEW = 32, QUARTERS = 4 };

static void transpose_few(struct id_memory *m, size_t quarter, size_t n_distinct)
{
    uint32_t at[QUARTERS][FEW] = {{0}}, next = 0;
    const uint32_t *idx = m->idx;
    for (size_t r = 0; r < quarter; r++)
        for (size_t q = 0; q < QUARTERS; q++) at[q][idx[q * quarter + r]]++;
    m->t_off[0] = 0;
    for (size_t u = 0; u < n_distinct; m->t_off[++u] = next)
        for (size_t q = 0; q < QUARTERS; q++) {
            uint32_t count = at[q][u];
            at[q][u] = next;
            next += count;
        }
    for (size_t r = 0; r < quarter; r++)
        for (size_t q = 0; q < QUARTERS; q++)
            m->t_row[at[q][idx[q * quarter + r]]++] = (uint32_t)(q * quarter + r);
}

/* idx[] holds places; t_off[], t_row[] and t_factor[] follow from it. n_distinct places. */
static void transpose(struct id_memory *m, bool multi, size_t rows, size_t n,
                      size_t n_distinct)
{
    if (!multi && n_distinct <= FEW && n % QUARTERS == 0) {
        transpose_few(m, n / QUARTERS, n_distinct);
        return;
    }
    uint32_t *end = m->t_off + 1; /* end[u]: where the next occurrence of u goes */
    const uint32_t *idx = m->idx;
    memset(m->t_off, 0, (n_distinct + 2) * sizeof *m->t_off);
    for (size_t i = 0; i < n; i++) end[idx[i] + 1]++;
    for (size_t u = 1; u <= n_distinct; u++) end[u] += end[u - 1];
    if (!multi) {
        for (size_t r = 0; r < n; r++) m->t_row[end[idx[r]]++] = (uint32_t)r;
        return;
    }
    for (size_t r = 0; r < rows; r++)
        for (size_t i = m->off[r]; i < m->off[r + 1]; i++) {
            if (m->factor) m->t_factor[end[idx[i]]] = m->factor[i];
            m->t_row[end[idx[i]]++] = (uint32_t)r;
        }
}

static void set_id(struct batch_buffer *to, size_t id, const uint32_t *row,
                   size_t n_distinct, size_t n)
{
    const struct id_memory *m = &to->id[id];
    bool multi = to->schema->features[to->schema->plan->ids[id]].multi;
    to->ids[id] = (struct batch_id){.n_distinct = n_distinct,
                                    .row = row,
                                    .n = n,
                                    .off = multi ? m->off : NULL,
                                    .idx = m->idx,
                                    .t_off = m->t_off,
                                    .t_row = m->t_row,
                                    .factor = m->factor,
                                    .t_factor = m->t_factor};
}

/* The only feature of its table: its rows are the table's keys. */
static void index_alone(struct builder *b, struct batch_buffer *to, size_t id,
                        size_t rows, const uint32_t *place, size_t n_keys,
                        struct table_memory *table)
{
    struct id_memory *m = &to->id[id];
    bool multi = b->schema->features[b->schema->plan->ids[id]].multi;
    size_t n = occurrences(b, to, id, rows);
    for (size_t i = 0; i < n; i++) m->idx[i] = place[m->idx[i]];
    transpose(m, multi, rows, n, n_keys);
    for (size_t u = 0; u < n_keys; u++) table->count[u] = m->t_off[u + 1] - m->t_off[u];
    for (; m->n_identity < n_keys; m->n_identity++)
        m->row[m->n_identity] = (uint32_t)m->n_identity;
    set_id(to, id, m->row, n_keys, n);
}

/* One of several: its rows are some of the table's keys. */
static void index_shared(struct builder *b, struct batch_buffer *to, size_t id,
                         size_t rows, const uint32_t *place, struct table_memory *table)
{
    struct id_memory *m = &to->id[id];
    bool multi = b->schema->features[b->schema->plan->ids[id]].multi;
    size_t n = occurrences(b, to, id, rows);
    for (size_t i = 0; i < n; i++) m->idx[i] = place[m->idx[i]];
    bit_set_add(&b->ranks, m->idx, n);
    size_t n_distinct = bit_set_take(&b->ranks, m->row, b->feature_place);
    for (size_t i = 0; i < n; i++) m->idx[i] = b->feature_place[m->idx[i]];
    transpose(m, multi, rows, n, n_distinct);
    for (size_t u = 0; u < n_distinct; u++)
        table->count[m->row[u]] += m->t_off[u + 1] - m->t_off[u];
    set_id(to, id, m->row, n_distinct, n);
}

static void build_table(struct builder *b, const struct store *s, size_t t, size_t rows,
                        struct batch_buffer *to)
{
    const size_t *first = b->table_ids + b->first_id[t],
                 *end = b->table_ids + b->first_id[t + 1];
    struct table_memory *m = &to->table[t];
    for (const size_t *id = first; id < end; id++)
        bit_set_add(&b->sets[t], to->id[*id].idx, occurrences(b, to, *id, rows));
    size_t n = bit_set_take(&b->sets[t], m->codes, b->place[t]);
    for (size_t u = 0; u < n; u++) m->keys[u] = s->tables[t].keys[m->codes[u]];
    bool alone = end - first == 1;
    if (!alone) memset(m->count, 0, n * sizeof *m->count);
    for (const size_t *id = first; id < end; id++) {
        if (alone)
            index_alone(b, to, *id, rows, b->place[t], n, m);
        else
            index_shared(b, to, *id, rows, b->place[t], m);
    }
    to->tables[t] = (struct batch_table){n, m->keys, m->codes, m->count};
}

enum status builder_build(struct builder *b, const struct batch_rows *rows,
                          struct batch_buffer *to, const struct batch **out,
                          struct error *err)
{
    const struct store *s = rows->store;
    if (!reserve(b, s, to)) return mem_error(err, "batch", rows->n * sizeof(uint64_t));
    gather(b, s, rows->order, rows->n, to);
    for (size_t i = 0; i < rows->n_exchanged; i++)
        exchange(b, s, rows->exchanged[i], rows->donor, rows->n, to);
    for (size_t t = 0; t < b->schema->n_tables; t++) build_table(b, s, t, rows->n, to);
    to->batch.n_rows = rows->n;
    to->batch.step = rows->step;
    *out = &to->batch;
    return ST_OK;
}
