/* Opens a bundle's catalogue. It checks the shapes of the catalogue's arrays, but not their contents: a lookup stays
 * within the arrays whatever they hold (data/feature/values/side_table.h). */
#include "serve/infer/recommend/loaded_catalogue.h"

#include <string.h>

#include "common/config/seen.h"
#include "data/feature/schema_index.h"
#include "serve/infer/loaded_impl.h"
#include "serve/infer/loaded_sides.h"
#include "serve/infer/recommend/catalogue_rows.h"
#include "serve/infer/recommend/items.h"

size_t loaded_catalogue_find(const struct loaded_catalogue *c, const char *name)
{
    for (size_t i = 0; i < c->n_columns; i++)
        if (!strcmp(c->names[i], name)) return i;
    return SIZE_MAX;
}

static size_t schema_column_of(const struct mtps_model *m, const char *name)
{
    return name_index_find(&m->schema->plan->index->columns, name);
}

/* ---- the catalogue's own table ---- */

static void add_table(struct loaded_catalogue *c, struct item_table table, const char *const *names,
                      const struct source_cfg *source)
{
    for (size_t cell = 0; cell < table.table->n_cells; cell++) {
        if (loaded_catalogue_find(c, names[cell]) != SIZE_MAX) continue;
        c->names[c->n_columns] = names[cell];
        c->columns[c->n_columns++] = (struct item_cell){c->n_tables, cell, source};
    }
    c->tables[c->n_tables++] = table;
}

static enum status open_cells(struct mtps_model *m, struct error *err)
{
    struct loaded_catalogue *c = &m->catalogue;
    const struct data_cfg *data = &m->settings->data;
    struct raw_columns own;
    TRY(loaded_columns(m, CATALOGUE_MEMBER, &own, err));
    if (!own.n || strcmp(own.names[0], m->settings->retrieve->item_column) != 0)
        return loaded_fault(m, err, "header: catalogue: the first column must be the id");
    size_t most = own.n;
    for (size_t j = 0; m->inputs.joins && j < data->n_joins; j++) most += m->inputs.joins[j].table.n_cells;
    c->tables = arena_take(m->arena, data->n_joins + 1, sizeof *c->tables);
    c->places = arena_take(m->arena, own.n, sizeof *c->places);
    c->columns = arena_take(m->arena, most, sizeof *c->columns);
    c->names = arena_take(m->arena, most, sizeof *c->names);
    if (!c->tables || !c->places || !c->columns || !c->names) return loaded_no_memory(err);
    TRY(catalogue_rows_open(loaded_part_with(m, CATALOGUE_COUNTS), own.n, c, err));
    TRY(catalogue_rows_change(loaded_part_with(m, CATALOGUE_PLACES), m->arena, c, err));
    add_table(c, (struct item_table){.table = &c->cells, .join = SIZE_MAX}, own.names, &data->train);
    if (c->n_columns == own.n) return ST_OK;
    return loaded_fault(m, err, "header: catalogue: a column is named twice");
}

/* ---- side tables ---- */

/* Finds each column of a side table's key among the columns that describe an item. Returns false if one is not among
 * them, since the table's row then does not follow from the item alone. */
static bool find_keys(const struct loaded_catalogue *c, const struct list_cfg *names, struct item_table *table)
{
    for (; table->n_keys < names->n; table->n_keys++) {
        table->keys[table->n_keys] = loaded_catalogue_find(c, names->v[table->n_keys]);
        if (table->keys[table->n_keys] == SIZE_MAX) return false;
    }
    return true;
}

static enum status find_tables(struct mtps_model *m, struct error *err)
{
    struct loaded_catalogue *c = &m->catalogue;
    const struct data_cfg *data = &m->settings->data;
    bool needs_listing = m->settings->retrieve->catalogue != CATALOGUE_LOG;
    for (size_t j = 0; m->inputs.joins && j < data->n_joins; j++) {
        struct loaded_join *join = &m->inputs.joins[j];
        struct item_table table = {.table = &join->table, .join = j};
        size_t n_cells = join->table.n_cells;
        if (!n_cells || !find_keys(c, &data->joins[j].keys, &table)) continue;
        bool lists_items = table.n_keys == 1 && table.keys[0] == 0 && !strcmp(join->names[n_cells - 1], c->names[0]);
        if (needs_listing && !c->listing_table && lists_items) c->listing_table = c->n_tables;
        join->used = true;
        add_table(c, table, join->names, &data->joins[j].source);
    }
    if (!needs_listing || c->listing_table) return ST_OK;
    return loaded_fault(m, err, "header: joins: the side table of the items is missing");
}

/* ---- the user's items ---- */

static bool is_named_seen(const struct settings *s, const struct counter_cfg *cfg)
{
    return s->retrieve->seen.text && !strcmp(s->retrieve->seen.text, cfg->name);
}

/* Whether the items in this list counter are added to the candidates for ranking. They are if retrieve.candidates
 * names the counter. They also are if retrieve.candidates names the seen items, and this counter is the one that
 * lists those. */
static bool gives_candidates(const struct settings *s, const struct counter_cfg *cfg)
{
    if (counter_adds_candidates(s, cfg->name)) return true;
    return is_named_seen(s, cfg) && counter_adds_candidates(s, SEEN_ITEMS_NAME);
}

static enum status add_list(struct mtps_model *m, const struct counter_cfg *cfg, struct error *err)
{
    struct loaded_catalogue *c = &m->catalogue;
    const struct settings *s = m->settings;
    bool has_states = loaded_history_counter(&m->history, cfg->name) != NULL;
    struct user_list list = {.column = schema_column_of(m, cfg->name)};
    list.is_seen = is_named_seen(s, cfg) || cfg == seen_longest_list(&s->data);
    list.adds_candidates = has_states && gives_candidates(s, cfg);
    if (list.column == SIZE_MAX) {
        if (!has_states) return ST_OK;
        list.is_unscored = true;
        list.column = schema_column_add(m->schema, cfg->name, NULL, err);
        if (list.column == SIZE_MAX) return ST_NOMEM;
    }
    if (is_named_seen(s, cfg)) c->seen_column = list.column;
    c->lists[c->n_lists++] = list;
    return ST_OK;
}

static enum status find_lists(struct mtps_model *m, struct error *err)
{
    struct loaded_catalogue *c = &m->catalogue;
    const struct settings *s = m->settings;
    c->adds_candidates = s->retrieve->candidates.n && m->history.n_counters;
    c->lists = arena_take(m->arena, s->data.n_counters + 1, sizeof *c->lists);
    if (!c->lists) return loaded_no_memory(err);
    for (size_t i = 0; i < s->data.n_counters; i++) {
        const struct counter_cfg *cfg = &s->data.counters[i];
        if (is_named_seen(s, cfg) || counter_lists_own_items(s, cfg)) TRY(add_list(m, cfg, err));
    }
    return ST_OK;
}

/* Drops the user histories that are no input of a request. The schema may have such columns for training only. */
static void keep_readable_lists(struct mtps_model *m)
{
    struct loaded_catalogue *c = &m->catalogue;
    size_t n = 0;
    for (size_t i = 0; i < c->n_lists; i++) {
        if (m->inputs.columns[c->lists[i].column].sent != SIZE_MAX)
            c->lists[n++] = c->lists[i];
        else if (c->lists[i].column == c->seen_column)
            c->seen_column = SIZE_MAX;
    }
    c->n_lists = n;
}

bool loaded_catalogue_is_unscored(const struct loaded_catalogue *c, size_t column)
{
    for (size_t i = 0; i < c->n_lists; i++)
        if (c->lists[i].column == column) return c->lists[i].is_unscored;
    return false;
}

/* ---- the whole ---- */

enum status loaded_catalogue_open(struct mtps_model *m, struct error *err)
{
    struct loaded_catalogue *c = &m->catalogue;
    c->seen_column = SIZE_MAX;
    if (!node_get(m->bundle->header, CATALOGUE_MEMBER)) return ST_OK;
    if (!m->settings->retrieve) return loaded_fault(m, err, "header: catalogue: the model has no retrieval task");
    pthread_mutex_init(&c->lock, NULL);
    c->is_there = true;
    TRY(open_cells(m, err));
    TRY(find_tables(m, err));
    return find_lists(m, err);
}

/* Returns the index of the request input with this name, or SIZE_MAX. Optional inputs are searched too, because a
 * column that no feature reads may still be the key of a side table. */
static size_t place_of(const struct mtps_model *m, const char *name)
{
    for (size_t i = 0; i < m->inputs.n_wide; i++)
        if (!strcmp(m->inputs.v[i].name, name)) return i;
    return SIZE_MAX;
}

enum status loaded_catalogue_link(struct mtps_model *m, struct error *err)
{
    struct loaded_catalogue *c = &m->catalogue;
    if (!c->is_there) return ST_OK;
    c->is_item_input = arena_take(m->arena, m->inputs.n_wide + 1, sizeof *c->is_item_input);
    if (!c->is_item_input) return loaded_no_memory(err);
    for (size_t i = 0; i < m->inputs.n_wide; i++)
        c->is_item_input[i] = loaded_catalogue_find(c, m->inputs.v[i].name) != SIZE_MAX;
    for (size_t i = 0; i < c->cells.n_cells; i++) c->places[i] = place_of(m, c->names[i]);
    c->id_column = schema_column_of(m, c->names[0]);
    keep_readable_lists(m);
    if (c->id_column != SIZE_MAX && c->places[0] != SIZE_MAX) return ST_OK;
    return loaded_fault(m, err, "header: catalogue: the model does not read the item's id");
}

void loaded_catalogue_close(struct loaded_catalogue *c)
{
    if (!c->is_there) return;
    items_destroy(c->items);
    pthread_mutex_destroy(&c->lock);
}

enum status loaded_catalogue_check(const struct mtps_model *m, struct error *err)
{
    const struct settings *s = m->settings;
    if (!s->retrieve) {
        error_set(err, ST_USAGE, "the model cannot recommend, because it has no retrieval task");
        return error_hint(err, ST_USAGE, "add a task with `retrieve`, or send candidates to be ranked");
    }
    if (!m->catalogue.is_there) {
        error_set(err, ST_USAGE, "the model cannot recommend, because it has no catalogue");
        return error_hint(err, ST_USAGE, "export it from a checkpoint that mtps train has written");
    }
    for (size_t i = 0; i < m->outputs.n; i++)
        if (m->outputs.index[i] == s->n_ranking_tasks) return ST_OK;
    return error_set(err, ST_USAGE,
                     "this version cannot recommend, because the new task %s is not fit to "
                     "be served yet",
                     s->tasks[s->n_ranking_tasks].name);
}
