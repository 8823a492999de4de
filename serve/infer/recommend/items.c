#include "serve/infer/recommend/items.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/key_set_copy.h"
#include "common/base/os/memory_use.h"
#include "common/base/smaller.h"
#include "data/feature/list_rules.h"
#include "serve/infer/recommend/counted.h"
#include "serve/infer/recommend/item_vectors.h"
#include "serve/infer/scorer.h"

enum { NO_ROW = UINT32_MAX };

/* ---- texts ---- */

static struct text cell_of(const struct item_index *items, size_t item, size_t table, size_t cell)
{
    uint32_t row = items->rows[table][item];
    return side_table_cell(items->model->catalogue.tables[table].table, row == NO_ROW ? SIZE_MAX : row, cell);
}

struct text items_id(const struct item_index *items, size_t item)
{
    const struct loaded_catalogue *c = &items->model->catalogue;
    if (!c->listing_table || items->rows[c->listing_table][item] == NO_ROW) return cell_of(items, item, 0, 0);
    return cell_of(items, item, c->listing_table, c->tables[c->listing_table].table->n_cells - 1);
}

struct text items_value(const struct item_index *items, size_t item, size_t column)
{
    const struct item_cell *c = &items->model->catalogue.columns[column];
    if (column == 0) return items_id(items, item);
    struct text t = cell_of(items, item, c->table, c->cell);
    if (t.s && c->source->trim) t = raw_text_trim(t);
    bool is_there = t.n && values_present(c->source->values, &c->source->missing, false, &t);
    return is_there ? t : (struct text){NULL, 0};
}

uint32_t items_count(const struct item_index *items, size_t item)
{
    uint32_t row = items->rows[0][item];
    return row == NO_ROW ? 0 : items->model->catalogue.counts[row];
}

void items_prefetch(const struct item_index *items, struct items_ahead next, size_t column)
{
    const struct item_cell *c = &items->model->catalogue.columns[column];
    const struct side_table *t = items->model->catalogue.tables[c->table].table;
    const uint32_t *rows = items->rows[c->table];
    size_t width = t->is_narrow ? sizeof(uint32_t) : sizeof(uint64_t);
    PREFETCH(&rows[next.far]);
    if (rows[next.middle] < t->n_rows)
        PREFETCH((const char *)t->offsets + (rows[next.middle] * t->stride + c->cell) * width);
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
        if (c->places[cell] != SIZE_MAX) row[c->places[cell]] = items_input(items, item, cell);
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

/* Returns the row with this key in one of the side tables that describe items, or NO_ROW. If the table has rows for
 * several dates, it returns the latest, as for a request without a time. */
static uint32_t find_row(const struct item_index *items, size_t table, const struct text *key)
{
    const struct mtps_model *m = items->model;
    const struct item_table *t = &m->catalogue.tables[table];
    for (size_t k = 0; k < t->n_keys; k++)
        if (!key[k].n) return NO_ROW;
    size_t row = side_table_find(t->table, &m->settings->data.values, key, t->n_keys, INFINITY).row;
    return row == SIZE_MAX ? NO_ROW : (uint32_t)row;
}

static uint32_t find_item_row(const struct item_index *items, size_t table, size_t item)
{
    const struct item_table *t = &items->model->catalogue.tables[table];
    struct text key[JOIN_MAX_KEYS];
    for (size_t k = 0; k < t->n_keys; k++) key[k] = items_value(items, item, t->keys[k]);
    return find_row(items, table, key);
}

static bool needs_no_listing(const struct mtps_model *m, uint32_t own_row)
{
    return m->settings->retrieve->catalogue == CATALOGUE_BOTH && own_row != NO_ROW && m->catalogue.counts[own_row] > 0;
}

/* Adds an item to the index, unless it is there already, or must be in the side table that lists the items
 * (`catalogue: table`) and is not. */
static enum status add_item(struct item_index *items, struct text id, uint32_t own_row, struct error *err)
{
    size_t listing = items->model->catalogue.listing_table;
    uint32_t row = listing ? find_row(items, listing, &id) : own_row;
    if (!id.n || (row == NO_ROW && !needs_no_listing(items->model, own_row))) return ST_OK;
    uint32_t item = key_set_add(&items->keys, key_of(items, id));
    if (item == SET_NONE) return mem_error(err, "items", items->n * sizeof(uint64_t));
    if (item < items->n) return ST_OK;
    items->rows[0][item] = own_row;
    items->rows[listing][item] = row;
    items->n++;
    return ST_OK;
}

/* The items that only their side table lists, and the training catalogue lacks. */
struct new_items {
    struct key_set erased;
    struct new_item {
        uint64_t order;
        struct text id;
    } * v;
    size_t n, max;
};

static int by_order(const void *a, const void *b)
{
    const struct new_item *x = a, *y = b;
    return (x->order > y->order) - (x->order < y->order);
}

static enum status note_if_new(const struct item_index *items, struct text id, struct new_items *found,
                               struct error *err)
{
    if (!id.n) return ST_OK;
    const uint64_t key = key_of(items, id);
    if (key_set_find(&items->keys, key) != SET_NONE ||
        key_set_find(&found->erased, side_table_erased_mark(key)) != SET_NONE)
        return ST_OK;
    TRY(ARRAY_NEED(found->v, found->max, found->n + 1, "items", err));
    found->v[found->n++] = (struct new_item){hash_mix(key), id};
    return ST_OK;
}

/* Returns how many leading rows of an item side table are the same as in the previous version `earlier`, because
 * both versions read them from the same files. */
static size_t shared_rows(const struct item_index *items, const struct item_index *earlier, size_t table)
{
    if (!earlier) return 0;
    const struct side_table *now = items->model->catalogue.tables[table].table;
    const struct side_table *then = earlier->model->catalogue.tables[table].table;
    size_t n = 0;
    for (; now && then && now->offsets == then->offsets; now = now->newer, then = then->newer) n += now->n_rows;
    return n;
}

/* Adds the new items: those that are in the side table of items, but not in the training catalogue. They are sorted
 * as an export would sort them, so their order does not depend on how the table is divided into files. */
static enum status add_new_items(struct item_index *items, const struct item_index *earlier, struct new_items *found,
                                 struct error *err)
{
    const struct loaded_catalogue *c = &items->model->catalogue;
    const struct side_table *listing = c->tables[c->listing_table].table;
    const size_t n_rows = side_table_all_rows(listing);
    for (size_t i = 0; i < c->n_erased; i++)
        if (key_set_add(&found->erased, c->erased[i]) == SET_NONE)
            return mem_error(err, "items", c->n_erased * sizeof *c->erased);
    for (size_t i = items->n; earlier && i < earlier->n; i++) TRY(note_if_new(items, items_id(earlier, i), found, err));
    for (size_t row = shared_rows(items, earlier, c->listing_table); row < n_rows; row++)
        TRY(note_if_new(items, side_table_cell(listing, row, listing->n_cells - 1), found, err));
    if (found->n) qsort(found->v, found->n, sizeof *found->v, by_order);
    for (size_t i = 0; i < found->n; i++) TRY(add_item(items, found->v[i].id, NO_ROW, err));
    return ST_OK;
}

static enum status add_trained(struct item_index *items, struct error *err)
{
    const struct side_table *cells = &items->model->catalogue.cells;
    for (uint32_t row = 0; row < cells->n_rows; row++) TRY(add_item(items, side_table_cell(cells, row, 0), row, err));
    return ST_OK;
}

static enum status copy_trained(struct item_index *items, const struct item_index *earlier, struct error *err)
{
    items->n = earlier->n_trained;
    memcpy(items->rows[0], earlier->rows[0], items->n * sizeof **items->rows);
    if (key_set_copy(&items->keys, &earlier->keys, items->n)) return ST_OK;
    return mem_error(err, "items", items->n * sizeof(uint64_t));
}

/* Finds the trained items' rows in a side table that has only gained keys since the version `earlier`. */
static void renew_rows(struct item_index *items, const struct item_index *earlier, size_t table)
{
    const struct loaded_catalogue *c = &items->model->catalogue;
    const size_t n_shared = shared_rows(items, earlier, table);
    uint32_t *rows = items->rows[table];
    memcpy(rows, earlier->rows[table], items->n * sizeof *rows);
    for (size_t i = 0; i < items->n; i++) {
        if (rows[i] < n_shared) continue;
        const struct text key[JOIN_MAX_KEYS] = {items_id(earlier, i)};
        rows[i] = table == c->listing_table ? find_row(items, table, key) : find_item_row(items, table, i);
    }
}

/* Lists the items that the model can recommend, with their rows in each side table. `earlier` is NULL, or has the
 * items of a previous version, which are reused. The model must differ from that version only by added keys in its
 * side tables. */
static enum status list_items(struct item_index *items, const struct item_index *earlier, struct error *err)
{
    const struct loaded_catalogue *c = &items->model->catalogue;
    const size_t listing = c->listing_table;
    size_t most = c->cells.n_rows + (listing ? side_table_all_rows(c->tables[listing].table) : 0);
    if (most >= NO_ROW) return error_set(err, ST_DATA, "the catalogue has too many items");
    if (ARENA_ARRAY(&items->arena, items->rows, c->n_tables))
        for (size_t t = 0; t < c->n_tables; t++) ARENA_WITH(mem_array, &items->arena, items->rows[t], most);
    TRY(arena_status(&items->arena, "items", err));
    TRY(earlier ? copy_trained(items, earlier, err) : add_trained(items, err));
    items->n_trained = items->n;
    /* Update the items' row numbers in each side table. The table that lists the items goes first, since it has
     * their ids. The others follow in order, since a table's key may be a column of an earlier one. */
    if (earlier && listing) renew_rows(items, earlier, listing);
    for (size_t t = 1; earlier && t < c->n_tables; t++)
        if (t != listing) renew_rows(items, earlier, t);
    struct new_items found = {0};
    enum status st = listing ? add_new_items(items, earlier, &found, err) : ST_OK;
    key_set_close(&found.erased);
    mem_free(found.v);
    for (size_t t = 1; st == ST_OK && t < c->n_tables; t++)
        if (t != listing)
            for (size_t i = earlier ? items->n_trained : 0; i < items->n; i++)
                items->rows[t][i] = find_item_row(items, t, i);
    return st;
}

/* ---- a version that extends another ---- */

static const char *extended_id(const struct mtps_model *m)
{
    const struct node *id = node_get(m->bundle->header, PARTS_EXTENDS);
    return id && id->kind == NODE_SCALAR ? id->text : m->bundle->id;
}

/* Whether the model `m` differs from the version `earlier` only by added keys in its side tables, so that the
 * earlier items can be reused. The bundle's header claims that, but is untrusted, so the sizes are compared too.
 *
 * It is false if `earlier` left out an item of the catalogue because the side table lacked it. That item might be
 * back now, which would shift the indices of all later items. */
static bool extends(const struct mtps_model *m, const struct item_index *earlier)
{
    if (!earlier || !earlier->inputs || m->tables.projected_width) return false;
    const struct mtps_model *then = earlier->model;
    const struct loaded_catalogue *a = &m->catalogue, *b = &then->catalogue;
    return !strcmp(extended_id(m), extended_id(then)) && m->info.version > then->info.version &&
           !strcmp(m->bundle->settings, then->bundle->settings) &&
           model_retrieval_width(m->model) == model_retrieval_width(then->model) && a->n_tables == b->n_tables &&
           a->listing_table == b->listing_table && a->cells.n_rows == b->cells.n_rows &&
           earlier->n_trained == b->cells.n_rows;
}

/* Lists in x->due the items whose vectors may differ from the previous version's: new items, and those that had no
 * row in a side table, since only these can be affected by a new key. Items with invalid values are listed too, so
 * that their warning is produced again. */
static enum status list_due(const struct item_index *items, struct item_extension *x, struct error *err)
{
    const struct item_index *earlier = x->earlier;
    const size_t n_tables = items->model->catalogue.n_tables;
    for (uint32_t i = 0; i < items->n; i++) {
        bool is_due = i >= items->n_trained || earlier->lacks_row[i] || isnan(earlier->biases[i]);
        for (size_t t = 1; !is_due && t < n_tables; t++)
            is_due = earlier->rows[t][i] == NO_ROW && items->rows[t][i] != NO_ROW;
        if (!is_due) continue;
        TRY(ARRAY_NEED(x->due.v, x->due.max, x->due.n + 1, "items", err));
        x->due.v[x->due.n++] = i;
    }
    return ST_OK;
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
        if (!isnan(items->biases[i])) order[n++] = (struct popular_item){popularity_of(items, i), i};
    items->n_unfit = items->n - n;
    qsort(order, n, sizeof *order, most_popular_first);
    for (size_t i = 0; i < n; i++) items->popular[i] = order[i].item;
    mem_free(order);
    return ST_OK;
}

static bool has_same_fit_items(const struct item_index *items, const struct item_extension *x)
{
    for (size_t k = 0; k < x->due.n && x->due.v[k] < items->n_trained; k++)
        if (!isnan(items->biases[x->due.v[k]]) != !isnan(x->earlier->biases[x->due.v[k]])) return false;
    return true;
}

/* Takes the order of popularity from the previous version. Items outside the catalogue have no training rows, so
 * they come last. */
static enum status extend_popular(struct item_index *items, const struct item_index *earlier, struct error *err)
{
    size_t n = earlier->n - earlier->n_unfit;
    ARENA_WITH(mem_array, &items->arena, items->popular, items->n);
    TRY(arena_status(&items->arena, "popular items", err));
    while (n && earlier->popular[n - 1] >= items->n_trained) n--;
    memcpy(items->popular, earlier->popular, n * sizeof *items->popular);
    for (uint32_t i = (uint32_t)items->n_trained; i < items->n; i++)
        if (!isnan(items->biases[i])) items->popular[n++] = i;
    items->n_unfit = items->n - n;
    return ST_OK;
}

/* ---- the whole ---- */

/* Tells the memory check (memory_use_expect()) how much the items' vectors and their search index will take, before
 * they are allocated. */
static void expect_vectors(const struct item_index *items)
{
    enum { ITEM_BYTES = 64 }; /* an item's memory beside its vector */
    const struct mtps_model *m = items->model;
    const size_t width = model_retrieval_width(m->model);
    const size_t number = 1 + (item_vectors_are_kept(m->schema, m->kinds, items->n, width) ? sizeof(float) : 0);
    memory_use_expect(items->n * (ITEM_BYTES + number * width), "the items' vectors", m->bundle->path);
}

static enum status fill(struct item_index *items, const struct items_work *work, struct item_extension *x,
                        struct error *err)
{
    if (work->has_successors && extends(items->model, work->earlier)) x->earlier = work->earlier;
    TRY(list_items(items, x->earlier, err));
    if (x->earlier) TRY(list_due(items, x, err));
    if (!x->earlier) expect_vectors(items);
    TRY(item_vectors_compute(items, work, x, err));
    const struct item_index *ordered = has_same_fit_items(items, x) ? x->earlier : NULL;
    TRY(ordered ? extend_popular(items, ordered, err) : sort_by_popularity(items, err));
    return counted_order_items(items, ordered, err);
}

static enum status create(const struct items_work *work, struct item_index **out, struct error *err)
{
    struct item_index *items = mem_zeroed(1, sizeof *items);
    if (!items) return mem_error(err, "items", sizeof *items);
    items->model = work->scorers[0]->model;
    struct item_extension extension = {0};
    enum status st = fill(items, work, &extension, err);
    mem_free(extension.due.v);
    if (st == ST_OK && *items->unfit.text)
        error_wrap(&items->unfit, ST_DATA, "%zu of the %zu items have an invalid value and are never recommended",
                   items->n_unfit, items->n);
    if (st == ST_OK)
        *out = items;
    else
        items_destroy(items);
    return st;
}

enum status items_make(const struct items_work *work, const struct item_index **out, struct error *err)
{
    struct loaded_catalogue *c = &work->scorers[0]->model->catalogue;
    pthread_mutex_lock(&c->lock);
    enum status st = c->items ? ST_OK : create(work, &c->items, err);
    *out = c->items;
    pthread_mutex_unlock(&c->lock);
    return st;
}

enum status items_get(struct mtps_scorer *s, const struct item_index **out, struct error *err)
{
    return items_make(&(struct items_work){.scorers = &s}, out, err);
}

const char *items_warning(const struct item_index *items)
{
    return *items->unfit.text ? items->unfit.text : NULL;
}

static void release_store(struct item_store *store)
{
    if (!store || atomic_fetch_sub(&store->holders, 1) != 1) return;
    scan_index_destroy(store->index);
    mem_free(store->vectors);
    mem_free(store);
}

void items_destroy(struct item_index *items)
{
    if (!items) return;
    release_store(items->own);
    release_store(items->shared);
    key_set_close(&items->keys);
    arena_close(&items->arena);
    mem_free(items);
}
