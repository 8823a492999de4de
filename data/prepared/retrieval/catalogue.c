/* Items often share a cell, such as their category, so each distinct text is kept once. */
#include "data/prepared/retrieval/catalogue.h"

#include <assert.h>

#include "common/base/containers/array.h"
#include "data/prepared/rows/packed.h"

#define WHAT "the catalogue"

enum { FORMAT = 1 };

struct item {
    uint64_t count, step;
};
static const uint64_t NO_ROW_YET = UINT64_MAX; /* as a step */

struct catalogue {
    struct arena arena; /* owns the names */
    const char **columns;
    size_t n_columns;
    struct text_set ids, texts;
    struct item *items;
    uint32_t *cells; /* [ids.n, n_columns] index in `texts`, or TEXT_MISSING */
    size_t max_items, max_cells;
};

enum status catalogue_create(const char *const *columns, size_t n, struct catalogue **out,
                             struct error *err)
{
    assert(n > 0);
    struct catalogue *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, WHAT, sizeof *c);
    c->n_columns = n;
    ARENA_ARRAY(&c->arena, c->columns, n);
    for (size_t k = 0; c->columns && k < n; k++)
        c->columns[k] = arena_strdup(&c->arena, columns[k]);
    enum status st = arena_status(&c->arena, WHAT, err);
    if (st == ST_OK)
        *out = c;
    else
        catalogue_destroy(c);
    return st;
}

void catalogue_destroy(struct catalogue *c)
{
    if (!c) return;
    text_set_close(&c->ids);
    text_set_close(&c->texts);
    mem_free(c->items);
    mem_free(c->cells);
    arena_close(&c->arena);
    mem_free(c);
}

/* ---- reading ---- */

size_t catalogue_size(const struct catalogue *c)
{
    return c->ids.n;
}

const char *const *catalogue_columns(const struct catalogue *c, size_t *n)
{
    *n = c->n_columns;
    return c->columns;
}

size_t catalogue_column(const struct catalogue *c, const char *name)
{
    for (size_t k = 0; k < c->n_columns; k++)
        if (!strcmp(c->columns[k], name)) return k;
    return SIZE_MAX;
}

uint32_t catalogue_find(const struct catalogue *c, struct text id)
{
    return text_set_find(&c->ids, id);
}

struct text catalogue_id(const struct catalogue *c, size_t place)
{
    return text_set_get(&c->ids, place);
}

struct text catalogue_cell(const struct catalogue *c, size_t place, size_t column)
{
    if (!column) return catalogue_id(c, place);
    uint32_t code = c->cells[place * c->n_columns + column];
    if (code == TEXT_MISSING) return (struct text){NULL, 0};
    const struct text cell = text_set_get(&c->texts, code);
    return cell.n ? cell : (struct text){"", 0};
}

uint64_t catalogue_count(const struct catalogue *c, size_t place)
{
    return c->items[place].count;
}

bool catalogue_has_rows(const struct catalogue *c, size_t place)
{
    return c->items[place].step != NO_ROW_YET;
}

uint64_t catalogue_step(const struct catalogue *c, size_t place)
{
    return catalogue_has_rows(c, place) ? c->items[place].step : 0;
}

/* ---- changing ---- */

enum status catalogue_add(struct catalogue *c, struct text id, uint32_t *place,
                          struct error *err)
{
    assert(id.n > 0);
    size_t n = c->ids.n;
    TRY(ARRAY_NEED(c->items, c->max_items, n + 1, WHAT, err));
    TRY(ARRAY_NEED(c->cells, c->max_cells, (n + 1) * c->n_columns, WHAT, err));
    *place = text_set_add(&c->ids, id);
    if (*place == SET_NONE) return mem_error(err, WHAT, c->ids.n_bytes);
    if (*place < n) return ST_OK;
    c->items[n] = (struct item){0};
    for (size_t k = 0; k < c->n_columns; k++)
        c->cells[n * c->n_columns + k] = TEXT_MISSING;
    return ST_OK;
}

enum status catalogue_list(struct catalogue *c, struct text id, uint32_t *place,
                           struct error *err)
{
    size_t n = catalogue_size(c);
    TRY(catalogue_add(c, id, place, err));
    if (*place == n) c->items[n].step = NO_ROW_YET;
    return ST_OK;
}

void catalogue_add_count(struct catalogue *c, size_t place, uint64_t n)
{
    c->items[place].count += n;
}

enum status catalogue_set_cell(struct catalogue *c, size_t place, size_t column,
                               struct text cell, struct error *err)
{
    assert(column > 0 && column < c->n_columns);
    uint32_t code = cell.s ? text_set_add(&c->texts, cell) : TEXT_MISSING;
    if (cell.s && code == SET_NONE) return mem_error(err, WHAT, c->texts.n_bytes);
    c->cells[place * c->n_columns + column] = code;
    return ST_OK;
}

/* columns[to->n_columns] are those of `from`, or SIZE_MAX. */
static enum status merge_item(struct catalogue *to, const struct catalogue *from,
                              size_t i, const size_t *columns,
                              struct catalogue_merging how, struct error *err)
{
    uint32_t place = catalogue_find(to, catalogue_id(from, i));
    if (place == SET_NONE && !how.adds_items) return ST_OK;
    if (place == SET_NONE) TRY(catalogue_add(to, catalogue_id(from, i), &place, err));
    to->items[place].count += from->items[i].count;
    to->items[place].step = how.keeps_steps ? from->items[i].step : how.step;
    for (size_t k = 1; k < to->n_columns; k++)
        if (columns[k] != SIZE_MAX)
            TRY(catalogue_set_cell(to, place, k, catalogue_cell(from, i, columns[k]),
                                   err));
    return ST_OK;
}

static enum status merge_except(struct catalogue *to, const struct catalogue *from,
                                struct catalogue_merging how, catalogue_leaves *leaves,
                                void *arg, struct error *err)
{
    size_t *columns = mem_array(to->n_columns, sizeof *columns);
    if (!columns) return mem_error(err, WHAT, to->n_columns * sizeof *columns);
    for (size_t k = 0; k < to->n_columns; k++)
        columns[k] = catalogue_column(from, to->columns[k]);
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < catalogue_size(from); i++)
        if (!leaves || !leaves(arg, from, i))
            st = merge_item(to, from, i, columns, how, err);
    mem_free(columns);
    return st;
}

enum status catalogue_merge(struct catalogue *to, const struct catalogue *from,
                            struct catalogue_merging how, struct error *err)
{
    return merge_except(to, from, how, NULL, NULL, err);
}

/* A copy also frees the texts that no item has any more. */
enum status catalogue_remove(struct catalogue *c, catalogue_leaves *leaves, void *arg,
                             struct error *err)
{
    size_t first = 0;
    while (first < catalogue_size(c) && !leaves(arg, c, first)) first++;
    bool has_dead_texts = c->texts.n > 2 * catalogue_size(c) * c->n_columns;
    if (first == catalogue_size(c) && !has_dead_texts) return ST_OK;
    struct catalogue *kept;
    TRY(catalogue_create(c->columns, c->n_columns, &kept, err));
    const struct catalogue_merging how = {.adds_items = true, .keeps_steps = true};
    enum status st = merge_except(kept, c, how, leaves, arg, err);
    if (st == ST_OK) {
        const struct catalogue old = *c;
        *c = *kept;
        *kept = old;
    }
    catalogue_destroy(kept);
    return st;
}

/* ---- as bytes ----
 *
 * FORMAT, the number of columns and their names, the number of items, struct item[items], the
 * lengths of all cells item by item (TEXT_MISSING for a missing one), and their texts. */

void catalogue_pack(const struct catalogue *c, struct buffer *out)
{
    size_t n = catalogue_size(c), bytes = 0;
    pack_u64(out, FORMAT);
    pack_u64(out, c->n_columns);
    for (size_t k = 0; k < c->n_columns; k++) pack_string(out, c->columns[k]);
    pack_u64(out, n);
    pack(out, c->items, n * sizeof *c->items);
    uint32_t *lengths = pack_space(out, n * c->n_columns * sizeof *lengths);
    for (size_t i = 0; lengths && i < n * c->n_columns; i++) {
        const struct text cell = catalogue_cell(c, i / c->n_columns, i % c->n_columns);
        lengths[i] = cell.s ? (uint32_t)cell.n : TEXT_MISSING;
        bytes += cell.n;
    }
    pack_u64(out, bytes);
    char *to = pack_space(out, bytes);
    for (size_t i = 0; lengths && to && i < n * c->n_columns; i++) {
        const struct text cell = catalogue_cell(c, i / c->n_columns, i % c->n_columns);
        if (cell.s) to = mempcpy(to, cell.s, cell.n);
    }
}

static enum status damaged(struct error *err)
{
    return error_set(err, ST_DATA, "the array '" CATALOGUE_ARRAY "' is damaged");
}

static enum status unpack_columns(struct unpacker *u, struct catalogue **out,
                                  struct error *err)
{
    uint64_t format = unpack_u64(u), n = unpack_u64(u);
    if (format != FORMAT || !n || n > u->left / sizeof(uint64_t)) return damaged(err);
    const char **names = mem_array(n, sizeof *names);
    if (!names) return mem_error(err, WHAT, n * sizeof *names);
    for (size_t k = 0; k < n; k++) names[k] = unpack_string(u);
    enum status st = u->bad ? damaged(err) : catalogue_create(names, n, out, err);
    mem_free(names);
    return st;
}

/* Appends an item, and takes its cells off the texts. */
static enum status unpack_item(struct catalogue *c, const uint32_t *lengths,
                               struct text *texts, struct error *err)
{
    size_t expected = catalogue_size(c);
    uint32_t place = 0;
    for (size_t k = 0; k < c->n_columns; k++) {
        if (k && lengths[k] == TEXT_MISSING) continue;
        if (lengths[k] > texts->n || (!k && !lengths[k])) return damaged(err);
        const struct text cell = {texts->s, lengths[k]};
        *texts = (struct text){texts->s + cell.n, texts->n - cell.n};
        TRY(k ? catalogue_set_cell(c, place, k, cell, err)
              : catalogue_add(c, cell, &place, err));
        if (place != expected) return damaged(err);
    }
    return ST_OK;
}

static enum status unpack_items(struct unpacker *u, struct catalogue *c,
                                struct error *err)
{
    uint64_t n = unpack_u64(u);
    const struct item *items = unpack(u, n, sizeof *items);
    const uint32_t *lengths = unpack(u, n, c->n_columns * sizeof *lengths);
    struct text texts = unpack_text(u);
    if (u->bad || u->left) return damaged(err);
    for (size_t i = 0; i < n; i++) {
        TRY(unpack_item(c, lengths + i * c->n_columns, &texts, err));
        c->items[i] = items[i];
    }
    return texts.n ? damaged(err) : ST_OK;
}

enum status catalogue_unpack(struct text bytes, struct catalogue **out, struct error *err)
{
    struct unpacker u = {bytes.s, bytes.n, false};
    struct catalogue *c = NULL;
    TRY(unpack_columns(&u, &c, err));
    assert(c);
    enum status st = unpack_items(&u, c, err);
    if (st == ST_OK)
        *out = c;
    else
        catalogue_destroy(c);
    return st;
}
