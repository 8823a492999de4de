#include "serve/infer/recommend/items.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/smaller.h"
#include "data/feature/list_rules.h"
#include "serve/infer/recommend/counted.h"
#include "serve/infer/recommend/item_vectors.h"
#include "serve/infer/scorer.h"

enum { NO_ROW = UINT32_MAX };

/* ---- texts ---- */

static struct text cell_of(const struct item_index *items, size_t item, size_t table,
                           size_t cell)
{
    uint32_t row = items->rows[table][item];
    return side_table_cell(items->model->catalogue.tables[table].table,
                           row == NO_ROW ? SIZE_MAX : row, cell);
}

struct text items_id(const struct item_index *items, size_t item)
{
    const struct loaded_catalogue *c = &items->model->catalogue;
    if (!c->listing_table) return cell_of(items, item, 0, 0);
    return cell_of(items, item, c->listing_table,
                   c->tables[c->listing_table].table->n_cells - 1);
}

struct text items_value(const struct item_index *items, size_t item, size_t column)
{
    const struct item_cell *c = &items->model->catalogue.columns[column];
    if (column == 0) return items_id(items, item);
    struct text t = cell_of(items, item, c->table, c->cell);
    if (t.s && c->source->trim) t = raw_text_trim(t);
    bool is_there =
        t.n && values_present(c->source->values, &c->source->missing, false, &t);
    return is_there ? t : (struct text){NULL, 0};
}

uint32_t items_count(const struct item_index *items, size_t item)
{
    uint32_t row = items->rows[0][item];
    return row == NO_ROW ? 0 : items->model->catalogue.counts[row];
}

void items_prefetch(const struct item_index *items, struct items_ahead next,
                    size_t column)
{
    const struct item_cell *c = &items->model->catalogue.columns[column];
    const struct side_table *t = items->model->catalogue.tables[c->table].table;
    const uint32_t *rows = items->rows[c->table];
    size_t width = t->is_narrow ? sizeof(uint32_t) : sizeof(uint64_t);
    PREFETCH(&rows[next.far]);
    if (rows[next.middle] != NO_ROW)
        PREFETCH((const char *)t->offsets +
                 (rows[next.middle] * t->stride + c->cell) * width);
    PREFETCH(cell_of(items, next.near, c->table, c->cell).s);
}

struct mtps_value items_input(const struct item_index *items, size_t item, size_t cell)
{
    struct text t = cell ? cell_of(items, item, 0, cell) : items_id(items, item);
    if (!t.n) return (struct mtps_value){.kind = MTPS_MISSING};
    return (struct mtps_value){.kind = MTPS_TEXT, .n = t.n, .u.text = t.s};
}

void items_put_inputs(const struct item_index *items, size_t item, struct mtps_value *row)
{
    const struct loaded_catalogue *c = &items->model->catalogue;
    for (size_t cell = 0; cell < c->cells.n_cells; cell++)
        if (c->places[cell] != SIZE_MAX)
            row[c->places[cell]] = items_input(items, item, cell);
}

void items_blame(const struct item_index *items, size_t item, struct error *err)
{
    char shown[160];
    raw_text_print(items_id(items, item), 40, shown, sizeof shown);
    error_wrap(err, ST_DATA, "item %s", shown);
}

static uint64_t key_of(const struct item_index *items, struct text id)
{
    char digits[VALUES_ID];
    return side_table_hash(side_key(&items->model->settings->data.values, id, digits));
}

uint32_t items_find(const struct item_index *items, struct text id)
{
    return key_set_find(&items->keys, key_of(items, id));
}

/* ---- which items there are ---- */

/* Of a dated table, the latest row counts, as it does for a request without a time. */
static uint32_t find_row(const struct item_index *items, size_t table,
                         const struct text *key)
{
    const struct mtps_model *m = items->model;
    const struct item_table *t = &m->catalogue.tables[table];
    for (size_t k = 0; k < t->n_keys; k++)
        if (!key[k].n) return NO_ROW;
    size_t row =
        side_table_find(t->table, &m->settings->data.values, key, t->n_keys, INFINITY)
            .row;
    return row == SIZE_MAX ? NO_ROW : (uint32_t)row;
}

static uint32_t find_item_row(const struct item_index *items, size_t table, size_t item)
{
    const struct item_table *t = &items->model->catalogue.tables[table];
    struct text key[JOIN_MAX_KEYS];
    for (size_t k = 0; k < t->n_keys; k++) key[k] = items_value(items, item, t->keys[k]);
    return find_row(items, table, key);
}

/* Adds an item unless it is there already, or the table of items lacks it. */
static enum status add_item(struct item_index *items, struct text id, uint32_t own_row,
                            struct error *err)
{
    size_t listing = items->model->catalogue.listing_table;
    uint32_t row = listing ? find_row(items, listing, &id) : own_row;
    if (!id.n || row == NO_ROW) return ST_OK;
    uint32_t item = key_set_add(&items->keys, key_of(items, id));
    if (item == SET_NONE) return mem_error(err, "items", items->n * sizeof(uint64_t));
    if (item < items->n) return ST_OK;
    items->rows[0][item] = own_row;
    items->rows[listing][item] = row;
    items->n++;
    return ST_OK;
}

/* Adds the keys of the table of items, but for the erased ones. */
static enum status add_listed(struct item_index *items, const struct side_table *listing,
                              struct error *err)
{
    const struct loaded_catalogue *c = &items->model->catalogue;
    struct key_set erased = {0};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < c->n_erased; i++)
        if (key_set_add(&erased, c->erased[i]) == SET_NONE)
            st = mem_error(err, "items", c->n_erased * sizeof *c->erased);
    for (size_t row = 0; st == ST_OK && row < listing->n_rows; row++) {
        const struct text id = side_table_cell(listing, row, listing->n_cells - 1);
        bool is_erased =
            erased.n && id.n &&
            key_set_find(&erased, side_table_erased_mark(key_of(items, id))) != SET_NONE;
        if (!is_erased) st = add_item(items, id, NO_ROW, err);
    }
    key_set_close(&erased);
    return st;
}

static enum status list_items(struct item_index *items, struct error *err)
{
    const struct loaded_catalogue *c = &items->model->catalogue;
    const struct side_table *listing = c->tables[c->listing_table].table;
    size_t n_listed = c->listing_table ? listing->n_rows : 0;
    size_t most = c->cells.n_rows + n_listed;
    if (most >= NO_ROW)
        return error_set(err, ST_DATA, "the catalogue has too many items");
    if (ARENA_ARRAY(&items->arena, items->rows, c->n_tables))
        for (size_t t = 0; t < c->n_tables; t++)
            ARENA_WITH(mem_array, &items->arena, items->rows[t], most);
    TRY(arena_status(&items->arena, "items", err));
    for (uint32_t row = 0; row < c->cells.n_rows; row++)
        TRY(add_item(items, side_table_cell(&c->cells, row, 0), row, err));
    if (c->listing_table) TRY(add_listed(items, listing, err));
    /* The key of a table is a column of an earlier one. */
    for (size_t t = 1; t < c->n_tables; t++)
        if (t != c->listing_table)
            for (size_t i = 0; i < items->n; i++)
                items->rows[t][i] = find_item_row(items, t, i);
    return ST_OK;
}

/* ---- vectors ---- */

static enum status embed(struct item_index *items, const struct items_work *work,
                         struct error *err)
{
    size_t d = model_retrieval_width(items->model->model);
    TRY(item_vectors_compute(items, work, err));
    const struct scan_items all = {items->n, d, items->vectors, items->biases};
    if (d <= SCAN_MAX_DIM) return scan_index_create(&all, &items->index, err);
    return error_set(err, ST_DATA, "the vectors of items have more than %d numbers",
                     SCAN_MAX_DIM);
}

/* ---- popular items ---- */

struct popular_item {
    uint64_t key;
    uint32_t item;
};

static int most_popular_first(const void *a, const void *b)
{
    const struct popular_item *x = a, *y = b;
    if (x->key != y->key) return x->key > y->key ? -1 : 1;
    return (x->item > y->item) - (x->item < y->item);
}

static uint64_t popularity_of(const struct item_index *items, size_t item)
{
    const struct loaded_catalogue *c = &items->model->catalogue;
    uint32_t row = items->rows[0][item];
    if (row == NO_ROW) return 0;
    return list_popularity(c->lately ? c->lately[row] : 0, c->counts[row]);
}

static enum status sort_by_popularity(struct item_index *items, struct error *err)
{
    size_t n = 0;
    ARENA_WITH(mem_array, &items->arena, items->popular, items->n);
    TRY(arena_status(&items->arena, "popular items", err));
    struct popular_item *order = mem_array(items->n, sizeof *order);
    if (!order) return mem_error(err, "popular items", items->n * sizeof *order);
    for (uint32_t i = 0; i < items->n; i++)
        if (!isnan(items->biases[i]))
            order[n++] = (struct popular_item){popularity_of(items, i), i};
    items->n_unfit = items->n - n;
    qsort(order, n, sizeof *order, most_popular_first);
    for (size_t i = 0; i < n; i++) items->popular[i] = order[i].item;
    mem_free(order);
    return ST_OK;
}

/* ---- the whole ---- */

static enum status create(const struct items_work *work, struct item_index **out,
                          struct error *err)
{
    struct item_index *items = mem_zeroed(1, sizeof *items);
    if (!items) return mem_error(err, "items", sizeof *items);
    items->model = work->scorers[0]->model;
    enum status st = list_items(items, err);
    if (st == ST_OK) st = embed(items, work, err);
    if (st == ST_OK) st = sort_by_popularity(items, err);
    if (st == ST_OK) st = counted_order_items(items, err);
    if (st == ST_OK && *items->unfit.text)
        error_wrap(&items->unfit, ST_DATA,
                   "%zu of the %zu items have an invalid value and are never recommended",
                   items->n_unfit, items->n);
    if (st == ST_OK)
        *out = items;
    else
        items_destroy(items);
    return st;
}

enum status items_make(const struct items_work *work, const struct item_index **out,
                       struct error *err)
{
    struct loaded_catalogue *c = &work->scorers[0]->model->catalogue;
    pthread_mutex_lock(&c->lock);
    enum status st = c->items ? ST_OK : create(work, &c->items, err);
    *out = c->items;
    pthread_mutex_unlock(&c->lock);
    return st;
}

enum status items_get(struct mtps_scorer *s, const struct item_index **out,
                      struct error *err)
{
    return items_make(&(struct items_work){.scorers = &s}, out, err);
}

const char *items_warning(const struct item_index *items)
{
    return *items->unfit.text ? items->unfit.text : NULL;
}

void items_destroy(struct item_index *items)
{
    if (!items) return;
    scan_index_destroy(items->index);
    key_set_close(&items->keys);
    arena_close(&items->arena);
    mem_free(items);
}
