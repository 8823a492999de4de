/* Reads the item's side tables one at a time, in the order of data.joins, since the key of one may be a column of an
 * earlier one. */
#include <math.h>

#include "common/base/mem.h"
#include "data/prepared/items/collect.h"
#include "data/raw/join/raw_join.h"

/* One side table, with the columns that the catalogue takes from it. */
struct item_table {
    const struct join_cfg *cfg;
    const struct values_cfg *values;
    struct raw_join *rows;
    bool keeps_logged;
    size_t n;
    const char **names;
    const struct list_cfg **missing;
    size_t *cells; /* the catalogue's columns that it fills */
    struct text *texts;
    struct raw_field *fields;
    struct arena arena;
};

static enum status choose_columns(struct item_table *t, const struct catalogue *c, const struct item_columns *columns,
                                  size_t join, struct error *err)
{
    ARENA_ARRAY(&t->arena, t->names, columns->n);
    ARENA_ARRAY(&t->arena, t->missing, columns->n);
    ARENA_ARRAY(&t->arena, t->cells, columns->n);
    ARENA_ARRAY(&t->arena, t->texts, columns->n);
    ARENA_ARRAY(&t->arena, t->fields, columns->n);
    TRY(arena_status(&t->arena, "the catalogue's side tables", err));
    for (size_t k = 1; k < columns->n; k++) {
        if (columns->owner[k] != (int)join) continue;
        t->names[t->n] = columns->names[k];
        t->cells[t->n] = catalogue_column(c, columns->names[k]);
        t->fields[t->n].v = &t->texts[t->n];
        t->n++;
    }
    return ST_OK;
}

static bool is_unlisted(void *item_table, const struct catalogue *c, size_t place)
{
    const struct item_table *t = item_table;
    const struct text id = catalogue_id(c, place);
    if (t->keeps_logged && catalogue_count(c, place)) return false;
    return raw_join_find(t->rows, &id, INFINITY) == RAW_NO_MATCH;
}

static enum status take_items(struct item_table *t, struct catalogue *c, struct error *err)
{
    TRY(catalogue_unlist(c, is_unlisted, t, err));
    for (uint32_t row = 0; row < raw_join_rows(t->rows); row++) {
        char room[VALUES_ID];
        uint32_t place;
        const struct text id = side_key(t->values, raw_join_key(t->rows, row), room);
        if (!id.n) continue;
        uint64_t mark = side_table_erased_mark(side_table_hash(id));
        if (key_set_find(catalogue_erased(c), mark) == SET_NONE) TRY(catalogue_list(c, id, &place, err));
    }
    return catalogue_relist(c, false, err);
}

/* Finds an item's row in the side table. key_columns[t->cfg->keys.n] are the catalogue's columns with the key. */
static uint32_t find_row(const struct item_table *t, const struct catalogue *c, size_t place, const size_t *key_columns)
{
    struct text key[JOIN_MAX_KEYS];
    for (size_t k = 0; k < t->cfg->keys.n; k++) {
        key[k] = catalogue_cell(c, place, key_columns[k]);
        if (!key[k].s) return RAW_NO_MATCH;
    }
    return raw_join_find(t->rows, key, INFINITY);
}

static enum status take_cells(struct item_table *t, struct catalogue *c, struct error *err)
{
    size_t key_columns[JOIN_MAX_KEYS];
    for (size_t k = 0; k < t->cfg->keys.n; k++) key_columns[k] = catalogue_column(c, t->cfg->keys.v[k]);
    if (!t->n) return ST_OK;
    for (size_t place = 0; place < catalogue_size(c); place++) {
        uint32_t row = find_row(t, c, place, key_columns);
        if (row != RAW_NO_MATCH) raw_join_get(t->rows, row, t->texts, t->fields);
        for (size_t k = 0; k < t->n; k++) {
            bool is_there = row != RAW_NO_MATCH && t->fields[k].n;
            TRY(catalogue_set_cell(c, place, t->cells[k], is_there ? t->texts[k] : (struct text){NULL, 0}, err));
        }
    }
    return ST_OK;
}

static enum status take_table(struct item_table *t, struct catalogue *c, const struct item_columns *columns,
                              const struct data_cfg *data, size_t join, struct error *err)
{
    /* Bad rows of the side table are ignored here, since preparing the training data reports them. */
    struct bad_rows unheeded = {.max = INFINITY};
    uint64_t used = 0;
    TRY(choose_columns(t, c, columns, join, err));
    if (!t->n && join != columns->table) return ST_OK;
    const struct raw_join_spec spec = {t->cfg, t->names, t->missing, t->n, data->join_memory, &used, NULL};
    TRY(raw_join_create(&spec, &unheeded, &t->rows, err));
    if (join == columns->table) TRY(take_items(t, c, err));
    return take_cells(t, c, err);
}

enum status collect_tables(struct catalogue *c, const struct item_columns *columns, const struct data_cfg *data,
                           struct error *err)
{
    for (size_t j = 0; j < data->n_joins; j++) {
        if (!item_columns_join(columns, &data->joins[j])) continue;
        struct item_table t = {.cfg = &data->joins[j], .values = &data->values, .keeps_logged = columns->keeps_logged};
        enum status st = take_table(&t, c, columns, data, j, err);
        raw_join_destroy(t.rows);
        arena_close(&t.arena);
        TRY(st);
    }
    return ST_OK;
}
