/* Fills records column by column: first each distinct value of a page's column is mapped to
 * its word, and then the words are copied to the rows. */
#include "data/prepared/read/store.h"

#include <math.h>

#include "common/base/containers/array.h"
#include "data/feature/batch.h"
#include "data/feature/feature.h"
#include "data/feature/fit_impl.h"
#include "data/prepared/read/key_order.h"

enum { MOST_GROWTH = 8 };

/* ---- records ---- */

static enum status list_singles(struct record *r, struct error *err)
{
    const struct schema *s = r->schema;
    for (size_t i = 0; i < s->n_ids; i++) {
        size_t f = s->plan->ids[i], n = s->features[f].cfg->bucketize;
        if (s->plan->features[f].store == STORE_MULTI) continue;
        r->singles[r->lengths++] = f;
        if (s->plan->features[f].store != STORE_NUMBER) continue;
        uint64_t *keys =
            ARENA_WITH(mem_array, &r->arena, r->bucket_keys[r->lengths - 1], n + 1);
        TRY(arena_status(&r->arena, "buckets", err));
        for (size_t b = 0; b < n; b++) keys[b] = feature_bucket_key(b);
        keys[n] = feature_missing_key();
    }
    return ST_OK;
}

enum status record_open(const struct schema *s, const struct fit *fit, struct record *out,
                        struct error *err)
{
    struct record *r = out;
    size_t n_tasks = s->settings->n_tasks;
    *r = (struct record){.schema = s, .fit = fit};
    ARENA_ARRAY(&r->arena, r->singles, s->n_ids);
    ARENA_ARRAY(&r->arena, r->bucket_keys, s->n_ids);
    ARENA_ARRAY(&r->arena, r->level_keys, s->n_one_hot);
    TRY(arena_status(&r->arena, "rows in memory", err));
    TRY(list_singles(r, err));
    r->levels = r->lengths + s->plan->n_multi;
    r->dense = r->levels + s->n_one_hot;
    r->labels = r->dense + s->n_dense;
    r->weights = r->labels + n_tasks;
    r->durations = r->weights + (s->plan->row_weights ? n_tasks : 0);
    r->group = r->durations + (s->plan->durations ? n_tasks : 0);
    r->row = r->group + (s->plan->group != SIZE_MAX ? 2 : 0);
    r->items = r->row + 2;
    for (size_t o = 0; o < s->n_one_hot; o++)
        for (size_t i = 0; i < fit->n_levels[o]; i++)
            if (key_set_add(&r->level_keys[o], fit->levels[o][i]) == SET_NONE)
                return mem_error(err, "levels", i * sizeof(uint64_t));
    return ST_OK;
}

void record_close(struct record *r)
{
    for (size_t o = 0; r->level_keys && o < r->schema->n_one_hot; o++)
        key_set_close(&r->level_keys[o]);
    arena_close(&r->arena);
}

/* ---- stores ---- */

enum status store_create(const struct record *r, struct store **out, struct error *err)
{
    struct store *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "rows in memory", sizeof *s);
    s->record = r;
    s->tables = mem_zeroed(r->schema->n_tables, sizeof *s->tables);
    s->longest = mem_zeroed(r->schema->plan->n_multi, sizeof *s->longest);
    if (!s->tables || !s->longest) {
        store_destroy(s);
        return mem_error(err, "rows in memory", r->schema->n_tables * sizeof *s->tables);
    }
    *out = s;
    return ST_OK;
}

void store_destroy(struct store *s)
{
    if (!s) return;
    for (size_t t = 0; s->tables && t < s->record->schema->n_tables; t++) {
        key_set_close(&s->tables[t].set);
        mem_free(s->tables[t].keys);
        mem_free(s->tables[t].rank);
    }
    mem_free(s->tables);
    mem_free(s->longest);
    mem_free(s->words);
    mem_free(s->start);
    mem_free(s->mapped);
    mem_free(s);
}

void store_clear(struct store *s, size_t expected)
{
    const struct schema *schema = s->record->schema;
    s->n = s->n_words = 0;
    s->expected = expected;
    for (size_t t = 0; t < schema->n_tables; t++) key_set_clear(&s->tables[t].set);
    memset(s->longest, 0, schema->plan->n_multi * sizeof *s->longest);
}

/* Makes space for n_words, which n_rows take, and for the rows that are still expected. The
 * first rows may have far longer lists than the others, so with lists it grows in steps. */
static bool reserve_words(struct store *s, size_t n_rows, size_t n_words)
{
    if (n_words <= s->max_words) return true;
    double more = s->expected > n_rows ? (double)s->expected / (double)n_rows : 1;
    if (s->start) more = 1.125 * fmin(more, MOST_GROWTH);
    size_t max = (size_t)((double)n_words * more) + 1;
    if (max < n_words) max = n_words;
    uint32_t *words = mem_array(max, sizeof *words);
    if (!words) return false;
    mem_large(words, max * sizeof *words);
    if (s->n_words) memcpy(words, s->words, s->n_words * sizeof *words);
    mem_free(s->words);
    s->words = words;
    s->max_words = max;
    return true;
}

/* ---- adding rows ---- */

struct adding {
    struct store *s;
    const struct page_slice *slice;
    size_t n; /* its rows */
    const struct column *columns;
    const struct layout *layout;
    uint32_t *rows[PAGE_ROWS]; /* the records; for lists, where their next item goes */
};

static bool place_rows(struct adding *a)
{
    struct store *s = a->s;
    const struct page_slice *slice = a->slice;
    const struct schema *schema = s->record->schema;
    size_t n_lists = schema->plan->n_multi, n = s->n + a->n, end = s->n_words;
    if (n_lists &&
        !ARRAY_RESERVE(s->start, s->max_starts, n > s->expected ? n : s->expected))
        return false;
    for (size_t i = 0; i < a->n; i++) {
        if (n_lists) s->start[s->n + i] = end;
        end += s->record->items;
        for (size_t m = 0; m < n_lists; m++) {
            const uint32_t *starts = page_starts(slice->page, m) + slice->rows[i];
            size_t length = starts[1] - starts[0];
            end +=
                schema->features[schema->plan->multi[m]].weighted ? 2 * length : length;
            if (length > s->longest[m]) s->longest[m] = length;
        }
    }
    size_t most_values = PAGE_ROWS;
    for (size_t m = 0; m < n_lists; m++)
        if (a->columns[a->layout->items + m].n_values > most_values)
            most_values = a->columns[a->layout->items + m].n_values;
    if (!reserve_words(s, n, end) ||
        !ARRAY_RESERVE(s->mapped, s->max_mapped, most_values))
        return false;
    for (size_t i = 0; i < a->n; i++) a->rows[i] = store_row(s, s->n + i);
    s->n = n;
    s->n_words = end;
    return true;
}

/* Gives each row, at this word of its record, the word of its value in the column. */
static void spread(const struct adding *a, const struct column *column,
                   const uint32_t *words, size_t at)
{
    const struct column c = *column; /* a copy, which the records cannot alias */
    const uint32_t *rows = a->slice->rows;
    for (size_t i = 0, n = a->n; i < n; i++)
        a->rows[i][at] = words[column_code(&c, rows[i])];
}

/* A filter may select few rows of a page. The store then takes only their keys, so that it
 * never has more keys than cells. */
static bool add_keys_of_rows(const struct adding *a, const struct column *c,
                             const uint64_t *values, struct key_set *set, size_t at)
{
    uint64_t keys[PAGE_ROWS];
    size_t n = a->n;
    for (size_t i = 0; i < n; i++) keys[i] = values[column_code(c, a->slice->rows[i])];
    if (n && !key_set_add_all(set, keys, n, a->s->mapped)) return false;
    for (size_t i = 0; i < n; i++) a->rows[i][at] = a->s->mapped[i];
    return true;
}

static bool add_single(const struct adding *a, size_t k)
{
    const struct record *r = a->s->record;
    size_t f = r->singles[k], buckets = r->schema->features[f].cfg->bucketize;
    const struct column *c = &a->columns[layout_column(a->layout, f)];
    uint64_t keys[PAGE_ROWS];
    for (size_t v = 0; r->bucket_keys[k] && v < c->n_values; v++) {
        float x = c->numbers[v];
        size_t bucket =
            isnan(x) ? buckets : fit_bucket(r->fit->borders[f], buckets - 1, x);
        keys[v] = r->bucket_keys[k][bucket];
    }
    struct key_set *set = &a->s->tables[r->schema->features[f].table].set;
    const uint64_t *values = r->bucket_keys[k] ? keys : c->keys;
    if (a->n < c->n_values) return add_keys_of_rows(a, c, values, set, k);
    if (!key_set_add_all(set, values, c->n_values, a->s->mapped)) return false;
    spread(a, c, a->s->mapped, k);
    return true;
}

static void add_levels_and_numbers(const struct adding *a)
{
    const struct record *r = a->s->record;
    uint32_t *mapped = a->s->mapped;
    _Static_assert((uint32_t)SET_NONE == (uint32_t)ONE_HOT_NONE,
                   "an unknown level is none");
    for (size_t o = 0; o < r->schema->n_one_hot; o++) {
        const struct column *c = &a->columns[a->layout->levels + o];
        for (size_t v = 0; v < c->n_values; v++)
            mapped[v] = key_set_find(&r->level_keys[o], c->keys[v]);
        spread(a, c, mapped, r->levels + o);
    }
    for (size_t k = 0; k < r->schema->n_dense; k++) {
        const struct column *c = &a->columns[a->layout->numbers + k];
        for (size_t v = 0; v < c->n_values; v++) {
            float x = fit_transform(&r->fit->columns[k], c->numbers[v]);
            memcpy(&mapped[v], &x, sizeof x);
        }
        spread(a, c, mapped, r->dense + k);
    }
}

static void add_tasks(const struct adding *a)
{
    const struct record *r = a->s->record;
    const struct sizes_cfg *steps = &r->schema->settings->model.steps;
    /* Labels, weights and durations are in the same order in both. */
    for (size_t k = 0; k < r->group - r->labels; k++) {
        const struct column *c = &a->columns[a->layout->labels + k];
        spread(a, c, c->words, r->labels + k);
    }
    for (size_t i = 0; i < a->n; i++) {
        uint32_t *row = a->rows[i];
        float reached = 1, label;
        for (size_t step = 0; step < steps->n; step++) { /* as funnel_label() does */
            memcpy(&label, row + r->labels + steps->v[step], sizeof label);
            reached *= label;
            memcpy(row + r->labels + steps->v[step], &reached, sizeof reached);
        }
        if (r->group < r->row) {
            uint64_t group = column_key(&a->columns[a->layout->group], a->slice->rows[i]);
            memcpy(row + r->group, &group, sizeof group);
        }
        uint64_t number = a->slice->first_row + a->slice->offsets[i];
        memcpy(row + r->row, &number, sizeof number);
    }
}

/* Appends the words of each row's items of list m. */
static void spread_items(struct adding *a, size_t m, const struct column *column,
                         const uint32_t *words)
{
    const struct column c = *column;
    const uint32_t *starts = page_starts(a->slice->page, m);
    for (size_t i = 0; i < a->n; i++) {
        uint32_t *to = a->rows[i];
        size_t row = a->slice->rows[i];
        for (size_t item = starts[row], end = starts[row + 1]; item < end; item++)
            *to++ = words[column_code(&c, item)];
        a->rows[i] = to;
    }
}

/* Sets the words of the items of list m. As in add_keys_of_rows(), a few rows bring only
 * their own keys. */
static bool map_items(const struct adding *a, size_t m, const struct column *c,
                      struct key_set *set)
{
    const uint32_t *starts = page_starts(a->slice->page, m), *rows = a->slice->rows;
    size_t n_items = 0;
    for (size_t i = 0; i < a->n; i++) n_items += starts[rows[i] + 1] - starts[rows[i]];
    if (n_items >= c->n_values)
        return key_set_add_all(set, c->keys, c->n_values, a->s->mapped);
    for (size_t i = 0; i < a->n; i++)
        for (size_t item = starts[rows[i]]; item < starts[rows[i] + 1]; item++) {
            uint32_t code = column_code(c, item);
            a->s->mapped[code] = key_set_add(set, c->keys[code]);
            if (a->s->mapped[code] == SET_NONE) return false;
        }
    return true;
}

static bool add_lists(struct adding *a)
{
    const struct record *r = a->s->record;
    const struct schema_plan *plan = r->schema->plan;
    for (size_t m = 0; m < plan->n_multi; m++) {
        const struct column *c = &a->columns[a->layout->lengths + m];
        spread(a, c, c->words, r->lengths + m);
    }
    for (size_t i = 0; i < a->n; i++) a->rows[i] += r->items;
    for (size_t m = 0; m < plan->n_multi; m++) {
        const struct column *c = &a->columns[a->layout->items + m];
        struct key_set *set =
            &a->s->tables[r->schema->features[plan->multi[m]].table].set;
        if (!map_items(a, m, c, set)) return false;
        spread_items(a, m, c, a->s->mapped);
    }
    for (size_t m = 0; m < plan->n_multi; m++) {
        const struct column *c = &a->columns[a->layout->item_weights + m];
        if (c->n) spread_items(a, m, c, c->words);
    }
    return true;
}

enum status store_add(void *store, const struct page_slice *rows, struct error *err)
{
    struct adding a = {store, rows, rows->n, rows->page->columns, rows->page->layout,
                       {0}};
    bool ok = place_rows(&a);
    for (size_t k = 0; ok && k < a.s->record->lengths; k++) ok = add_single(&a, k);
    if (ok) {
        add_levels_and_numbers(&a);
        add_tasks(&a);
    }
    if (ok && add_lists(&a)) return ST_OK;
    return mem_error(err, "rows in memory",
                     a.s->expected * a.s->record->items * sizeof *a.s->words);
}

/* ---- sealing ---- */

static enum status rank_keys(struct store_table *t, struct error *err)
{
    if (t->set.n > t->capacity) {
        size_t capacity = t->set.n + t->set.n / 8;
        if (!ARRAY_RESIZE(t->keys, capacity) || !ARRAY_RESIZE(t->rank, capacity))
            return mem_error(err, "keys of rows in memory", capacity * sizeof *t->keys);
        t->capacity = capacity;
    }
    return key_set_rank(&t->set, t->rank, t->keys, err);
}

static void recode(const struct store *s, size_t first, size_t end)
{
    const struct record *r = s->record;
    const struct schema *schema = r->schema;
    for (size_t k = 0; k < r->lengths; k++) {
        const uint32_t *rank = s->tables[schema->features[r->singles[k]].table].rank;
        for (size_t i = first; i < end; i++)
            store_row(s, i)[k] = rank[store_row(s, i)[k]];
    }
    for (size_t i = first; s->start && i < end; i++) {
        uint32_t *row = store_row(s, i), *item = row + r->items;
        for (size_t m = 0; m < schema->plan->n_multi; m++) {
            const uint32_t *rank =
                s->tables[schema->features[schema->plan->multi[m]].table].rank;
            for (uint32_t *stop = item + row[r->lengths + m]; item < stop; item++)
                *item = rank[*item];
        }
    }
}

enum status store_seal(struct store *s, struct error *err)
{
    enum { TILE = 128 }; /* rows that stay in the first-level cache */
    for (size_t t = 0; t < s->record->schema->n_tables; t++)
        TRY(rank_keys(&s->tables[t], err));
    for (size_t first = 0; first < s->n; first += TILE)
        recode(s, first, s->n - first < TILE ? s->n : first + TILE);
    return ST_OK;
}
