/* Items are parsed and transformed by the same code as the log's rows. So a negative has the same feature values as
 * a training row of that item. */
#include "data/prepared/items/item_rows.h"

#include <math.h>
#include <string.h>

#include "common/base/rng.h"
#include "common/base/smaller.h"
#include "common/base/text/raw_text.h"
#include "common/math/fmath.h"
#include "data/feature/item_columns.h"
#include "data/prepared/rows/parser.h"

#define WHAT "the rows of the catalogue"

/* ---- from cells to records ---- */

struct conversion {
    const struct catalogue *catalogue;
    const struct schema *schema;
    struct item_rows *to;
    size_t *cells;            /* [n_columns] each schema column's index in the catalogue, or SIZE_MAX */
    struct text *texts;       /* [n_columns] the current item's cells */
    struct raw_field *fields; /* [n_columns] the current item's fields, for the parser */
    struct raw_field *none;   /* [n_columns] a row in which every field is missing */
    struct layout layout;
    struct page_writer writer;
    struct page page;
    struct feature_scratch *scratch;
    struct feature_keys list;
    struct buffer bytes;
    uint32_t rows[PAGE_ROWS]; /* rows[i] is i, so that a page_slice can list a whole page */
    struct arena arena;
};

static enum status open_conversion(struct conversion *v, struct error *err)
{
    static const uint64_t no_kept_columns = 0;
    const struct schema_plan *plan = v->schema->plan;
    struct unpacker kept = {(const char *)&no_kept_columns, sizeof no_kept_columns, false};
    ARENA_ARRAY(&v->arena, v->cells, plan->n_columns);
    ARENA_ARRAY(&v->arena, v->texts, plan->n_columns);
    ARENA_ARRAY(&v->arena, v->fields, plan->n_columns);
    ARENA_ARRAY(&v->arena, v->none, plan->n_columns);
    TRY(arena_status(&v->arena, WHAT, err));
    for (size_t i = 0; i < plan->n_columns; i++) v->cells[i] = catalogue_column(v->catalogue, plan->columns[i].name);
    for (uint32_t i = 0; i < PAGE_ROWS; i++) v->rows[i] = i;
    TRY(layout_open(v->schema, &kept, &v->layout, err));
    TRY(page_writer_open(&v->layout, &v->writer, err));
    TRY(page_open(&v->layout, &v->page, err));
    return feature_scratch_create(v->schema, &v->scratch, err);
}

static void close_conversion(struct conversion *v)
{
    feature_scratch_destroy(v->scratch);
    page_close(&v->page);
    page_writer_close(&v->writer);
    layout_close(&v->layout);
    mem_free(v->list.v);
    buffer_close(&v->bytes);
    arena_close(&v->arena);
}

static bool is_listed(const struct list_cfg *texts, struct text cell)
{
    for (size_t i = 0; texts && i < texts->n; i++)
        if (raw_text_equal(raw_text_of(texts->v[i]), cell)) return true;
    return false;
}

static void set_fields(struct conversion *v, size_t place)
{
    const struct schema_plan *plan = v->schema->plan;
    for (size_t i = 0; i < plan->n_columns; i++) {
        if (v->cells[i] == SIZE_MAX) continue;
        const struct text cell = catalogue_cell(v->catalogue, place, v->cells[i]);
        bool is_there = cell.s && !is_listed(plan->columns[i].missing, cell);
        v->texts[i] = cell;
        v->fields[i] = (struct raw_field){.v = &v->texts[i], .n = is_there};
    }
}

static enum status set_feature(struct conversion *v, size_t place, size_t f, struct error *err)
{
    struct error why;
    enum status st = parser_set_feature(&v->writer, f, v->fields, v->scratch, &v->list, &why);
    if (st != ST_DATA) return st == ST_OK ? st : error_set(err, st, "%s", why.text);
    if (!v->to->n_bad_cells++) {
        char id[160];
        raw_text_print(catalogue_id(v->catalogue, place), 40, id, sizeof id);
        error_set(&v->to->first_bad, ST_DATA, "item %s: %s", id, why.text);
    }
    return parser_set_feature(&v->writer, f, v->none, v->scratch, &v->list, err);
}

/* Notes which item an id's key stands for. Two ids may have one key, such as 7 and 07 with `key: uint64`. The first
 * stands for both. */
static enum status note_key(struct conversion *v, size_t place, struct error *err)
{
    struct pool_source *pool = &v->to->pool;
    size_t feature = v->schema->plan->ids[pool->id], n = pool->keys.n;
    uint64_t key = page_next_keys(&v->writer)[layout_column(&v->layout, feature)];
    uint32_t index = key_set_add(&pool->keys, key);
    if (index == SET_NONE) return mem_error(err, WHAT, n * sizeof key);
    if (index == n) pool->places[index] = (uint32_t)place;
    return ST_OK;
}

static enum status add_item(struct conversion *v, size_t place, struct error *err)
{
    const struct pool_source *pool = &v->to->pool;
    const struct layout *l = &v->layout;
    size_t id_feature = v->schema->plan->ids[pool->id];
    memset(page_next_keys(&v->writer), 0, l->numbers * sizeof(uint64_t));
    memset(page_next_words(&v->writer), 0, (l->lengths - l->numbers) * sizeof(uint32_t));
    set_fields(v, place);
    for (size_t f = 0; f < v->schema->n_features; f++)
        if (pool->features[f] || f == id_feature) TRY(set_feature(v, place, f, err));
    TRY(note_key(v, place, err));
    page_add_row(&v->writer);
    return ST_OK;
}

/* Moves the rows in the page writer to the in-memory store. They are the catalogue's items before index `end`. */
static enum status flush(struct conversion *v, size_t end, struct error *err)
{
    size_t n = v->writer.n_rows;
    buffer_clear(&v->bytes);
    page_write(&v->writer, &v->bytes);
    TRY(packed_status(&v->bytes, WHAT, err));
    if (!page_view(&v->page, (struct text){v->bytes.text, v->bytes.n}))
        return error_set(err, ST_INTERNAL, "a new page of rows cannot be read back");
    const struct page_slice all = {&v->page, v->rows, n, end - n, v->rows};
    return store_add(store_writer_at(v->to->store, 0, end - n), &all, err);
}

static enum status convert(struct conversion *v, struct error *err)
{
    size_t n = catalogue_size(v->catalogue);
    TRY(open_conversion(v, err));
    TRY(store_begin(v->to->store, n, err));
    for (size_t place = 0; place < n; place++) {
        TRY(add_item(v, place, err));
        if (page_is_full(&v->writer) || place + 1 == n) TRY(flush(v, place + 1, err));
    }
    return ST_OK;
}

/* ---- sampling ---- */

static const struct retrieve_cfg *cfg_of(const struct item_rows *r)
{
    return r->record.schema->settings->retrieve;
}

size_t item_rows_pool_size(const struct item_rows *r)
{
    return cfg_of(r)->all_negatives || !r->n_drawable ? r->n_drawable : cfg_of(r)->negatives;
}

static double log_weight(const struct item_rows *r, const struct catalogue *c, size_t i)
{
    return cfg_of(r)->sampling * fmath_log((double)catalogue_count(c, i) + 1);
}

static bool reads_only_ids(const struct item_rows *r)
{
    const struct schema *s = r->record.schema;
    for (size_t f = 0; f < s->n_features; f++)
        if (r->pool.features[f] && f != item_feature(s) && !s->features[f].cfg->is_item_bias) return false;
    return true;
}

static void find_drawable(struct item_rows *r, const struct catalogue *c)
{
    bool takes_all = reads_only_ids(r);
    for (uint32_t place = 0; place < catalogue_size(c); place++)
        if (takes_all || catalogue_has_rows(c, place)) r->drawable[r->n_drawable++] = place;
}

static void weigh_items(struct item_rows *r, const struct catalogue *c)
{
    find_drawable(r, c);
    size_t n = r->n_drawable;
    double total = 0;
    for (size_t i = 0; r->pool.log_count && i < n; i++)
        r->pool.log_count[r->drawable[i]] = (float)fmath_log((double)catalogue_count(c, r->drawable[i]) + 1);
    if (cfg_of(r)->all_negatives || !n) return;
    for (size_t i = 0; i < n; i++) r->cumulative[i] = total += fmath_exp(log_weight(r, c, r->drawable[i]));
    double log_scale = fmath_log((double)item_rows_pool_size(r) / total);
    for (size_t i = 0; i < n; i++)
        r->pool.log_q[r->drawable[i]] = (float)(log_weight(r, c, r->drawable[i]) + log_scale);
}

enum { DRAWN_TOGETHER = 64 };

/* Turns m random positions in the items' cumulative weights into the drawn items, by binary search. The m searches
 * advance together, so that their cache misses overlap. */
static void find_weights(const struct item_rows *r, size_t m, const double *weights, uint32_t *items)
{
    memset(items, 0, m * sizeof *items);
    for (uint32_t left = (uint32_t)r->n_drawable; left > 1; left -= left / 2)
        for (size_t j = 0; j < m; j++) items[j] += left / 2 * (r->cumulative[items[j] + left / 2 - 1] <= weights[j]);
    for (size_t j = 0; j < m; j++) items[j] = r->drawable[items[j]];
}

/* Draws a stratified sample: the j-th of M negatives comes from the j-th M-th of the weights. Each item is expected
 * as often as with independent draws, but fewer are repeated. */
void item_rows_draw(const struct item_rows *r, uint64_t seed, uint64_t step, uint32_t *drawn)
{
    const struct rng rng = rng_make(seed, RNG_POOL, step);
    size_t m = item_rows_pool_size(r);
    if (cfg_of(r)->all_negatives) {
        for (size_t j = 0; j < m; j++) drawn[j] = r->drawable[j];
        return;
    }
    for (size_t first = 0; first < m; first += DRAWN_TOGETHER) {
        size_t end = smaller(first + DRAWN_TOGETHER, m);
        double weights[DRAWN_TOGETHER];
        for (size_t j = first; j < end; j++) {
            double share = ((double)j + rng_uniform(&rng, j, 0)) / (double)m;
            weights[j - first] = share * r->cumulative[r->n_drawable - 1];
        }
        find_weights(r, end - first, weights, drawn + first);
    }
}

/* ---- the whole ---- */

static enum status fill(struct item_rows *r, const struct catalogue *c, const struct schema *s, const struct fit *fit,
                        struct error *err)
{
    size_t n = catalogue_size(c);
    ARENA_ARRAY(&r->arena, r->drawable, n);
    ARENA_ARRAY(&r->arena, r->cumulative, n);
    ARENA_ARRAY(&r->arena, r->pool.log_q, n);
    ARENA_ARRAY(&r->arena, r->pool.trend, n);
    if (s->settings->retrieve->popularity.given) ARENA_ARRAY(&r->arena, r->pool.log_count, n);
    ARENA_ARRAY(&r->arena, r->pool.places, n);
    TRY(arena_status(&r->arena, WHAT, err));
    TRY(record_open(s, fit, 1, &r->record, err));
    TRY(store_create(&r->record, 1, &r->store, err));
    r->pool.store = r->store;
    r->pool.id = s->features[item_feature(s)].place;
    struct conversion v = {.catalogue = c, .schema = s, .to = r};
    enum status st = convert(&v, err);
    close_conversion(&v);
    if (st == ST_OK) weigh_items(r, c);
    return st;
}

enum status item_rows_create(const struct catalogue *c, const struct schema *s, const struct fit *fit,
                             const bool *item_side, struct item_rows **out, struct error *err)
{
    struct item_rows *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, WHAT, sizeof *r);
    r->pool.features = item_side;
    enum status st = fill(r, c, s, fit, err);
    if (st == ST_OK)
        *out = r;
    else
        item_rows_destroy(r);
    return st;
}

void item_rows_destroy(struct item_rows *r)
{
    if (!r) return;
    store_destroy(r->store);
    record_close(&r->record);
    key_set_close(&r->pool.keys);
    arena_close(&r->arena);
    mem_free(r);
}
