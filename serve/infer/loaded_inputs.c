/* What a row of an open model holds: inputs, side tables that stand for some, features, tasks. */
#include "data/feature/wrapped_values.h"
#include "serve/infer/loaded_impl.h"

#include <stdio.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/text/raw_text.h"
#include "common/config/config.h"
#include "common/kinds/loss.h"
#include "data/feature/column_kinds.h"
#include "data/feature/feature_uses.h"
#include "data/feature/number_lists.h"
#include "data/feature/ranking/ranking.h"
#include "data/feature/schema_index.h"
#include "data/feature/values/values.h"
#include "serve/infer/loaded_sides.h"
#include "serve/infer/sent_vectors.h"

/* ---- columns ---- */

static size_t input_of(struct mtps_model *m, const char *name)
{
    size_t i = 0;
    while (i < m->inputs.n && strcmp(m->inputs.v[i].name, name) != 0) i++;
    if (i == m->inputs.n) m->inputs.v[m->inputs.n++] = (struct mtps_input){.name = name};
    return i;
}

static size_t first_column(const struct mtps_model *m, const char *name)
{
    return name_index_find(&m->schema->plan->index->columns, name);
}

/* input_of() without a search: columns of one name share their input. */
static size_t input_of_column(struct mtps_model *m, const char *name)
{
    for (size_t c = first_column(m, name); c != SIZE_MAX; c = m->schema->plan->columns[c].next)
        if (m->inputs.columns[c].input != SIZE_MAX) return m->inputs.columns[c].input;
    m->inputs.v[m->inputs.n] = (struct mtps_input){.name = name};
    return m->inputs.n++;
}

static const struct source_cfg *source_of(const struct mtps_model *m, int owner)
{
    const struct data_cfg *d = &m->settings->data;
    if (owner >= 0) return &d->joins[owner].source;
    return &d->train;
}

/* Gives a column the keys of its source that decide whether a text is a value. `own` is a feature's `missing`, or NULL.
 * JSON Lines are not trimmed, and have arrays. */
static void read_as(const struct mtps_model *m, struct loaded_column *l, int owner, const struct list_cfg *own)
{
    const struct source_cfg *source = source_of(m, owner);
    const bool is_stored = m->inputs.joins && owner >= 0 && m->inputs.joins[owner].table.n_cells;
    const bool is_json = source->format == SOURCE_JSONL;
    const bool has_json_requests = is_json && !m->reads_requests_as_csv;
    l->read.values = source->values;
    l->read.alone = own != NULL;
    l->read.missing = own ? own : &source->missing;
    const bool trims_files = source->trim && (!is_json || source->items.given); /* `items` writes csv */
    const bool trims_requests = has_json_requests ? trims_files : source->trim;
    l->trim = is_stored ? trims_files : trims_requests;
    l->trims_sent = trims_requests && !l->trim;
    l->list = source->format == SOURCE_SLOT;
    l->read.joins = !has_json_requests;
}

/* Notes how a column is read, and whether the bundle fills it. It gets no input here. */
static struct loaded_column *describe_column(struct mtps_model *m, size_t column)
{
    const struct schema_column *c = &m->schema->plan->columns[column];
    struct loaded_column *l = &m->inputs.columns[column];
    read_as(m, l, c->owner, c->missing);
    l->form.name = c->name;
    if (m->inputs.joins && c->owner >= 0 && m->inputs.joins[c->owner].table.n_cells) {
        l->join = &m->inputs.joins[c->owner];
        l->join->used = true;
        l->side = c->name;
    }
    return l;
}

static void use_column(struct mtps_model *m, size_t column, bool number)
{
    struct loaded_column *l = describe_column(m, column);
    l->form.is_number |= number;
    if (l->join || l->counter) return;
    l->counter = loaded_history_counter(&m->history, l->form.name);
    for (size_t k = 0; l->counter && k < l->counter->n_of; k++) use_column(m, l->counter->of[k], false);
    if (!l->counter) l->input = l->sent = input_of_column(m, l->form.name);
}

static void use_expr(struct mtps_model *m, const struct schema_expr *e)
{
    for (size_t i = 0; i < e->n; i++) use_column(m, e->inputs[i], !expr_column_is_string(e->expr, i));
}

/* A bare column is a number here, and a text where it is an id. */
static void use_duration(struct mtps_model *m, const struct schema_expr *e)
{
    if (expr_is_column(e->expr))
        use_column(m, e->inputs[0], true);
    else
        use_expr(m, e);
}

/* Notes what a feature needs of its columns, and from that whether the input takes lists and
 * weights. */
static void use_feature(struct mtps_model *m, size_t i)
{
    const struct schema_feature *f = &m->schema->features[i];
    const struct feature_plan *p = &m->schema->plan->features[i];
    if (p->from == FROM_EXPR) use_expr(m, &p->expr);
    if (p->from != FROM_COLUMN) return;
    use_column(m, p->column, p->store == STORE_NUMBER || f->cfg->bucketize);
    struct loaded_column *l = &m->inputs.columns[p->column];
    bool vector = p->store == STORE_NUMBER && p->width > 1, many = f->multi || vector;
    if (f->multi && !f->cfg->split) l->list = true; /* the list of a counter has no separator */
    if (!l->list && f->multi) l->read.split = f->cfg->split;
    if (!l->list && vector && !l->read.split) l->read.split = ",";
    if (f->weighted) l->read.pair = f->cfg->weight_split;
    if (many && (l->list || l->read.split)) l->form.is_list = 1;
    if (f->weighted) l->form.is_weighted = 1;
}

static void use_seen_items(struct mtps_model *m, size_t column)
{
    use_column(m, column, false);
    m->inputs.columns[column].list = true;
    m->inputs.columns[column].form.is_list = 1;
}

/* A column that only n_items() or item() reads as a list takes lists too. */
static enum status use_list_functions(struct mtps_model *m, const struct schema_expr *e, struct error *err)
{
    for (size_t i = 0; i < e->n; i++) {
        struct loaded_column *l = &m->inputs.columns[e->inputs[i]];
        struct text split = expr_column_split(e->expr, i);
        if (split.s) l->form.is_list |= l->list;
        if (!split.s || l->list || l->read.split) continue;
        l->read.split = arena_strndup(m->arena, split.s, split.n);
        if (!l->read.split) return loaded_no_memory(err);
        l->form.is_list = 1;
    }
    return ST_OK;
}

/* A column that one feature reads as a list and another as a plain text takes both. */
static void share_joints(struct mtps_model *m)
{
    const struct schema_plan *p = m->schema->plan;
    for (size_t c = 0; c < p->n_columns; c++)
        for (size_t d = first_column(m, p->columns[c].name); d != SIZE_MAX; d = p->columns[d].next)
            if (!m->inputs.columns[d].read.split && m->inputs.columns[d].form.name) {
                m->inputs.columns[d].read.split = m->inputs.columns[c].read.split;
                m->inputs.columns[d].read.pair = m->inputs.columns[c].read.pair;
            }
}

/* A counter has one field for all its columns, so that is typed only if all of them allow it. */
static void find_counter_uses(struct mtps_model *m, const enum column_use *uses)
{
    for (struct loaded_counter *c = m->history.counters; c < m->history.counters + m->history.n_counters; c++) {
        size_t first = first_column(m, c->cfg->name);
        for (size_t k = first; k != SIZE_MAX; k = m->schema->plan->columns[k].next) {
            enum column_use use = m->named.is_column[k] ? COLUMN_TEXT : uses[k];
            c->use = k == first ? use : feature_uses_merge(c->use, use);
        }
    }
}

static enum status find_numeric(struct mtps_model *m, struct error *err)
{
    const struct schema_plan *p = m->schema->plan;
    const char **names = arena_take(m->arena, p->n_columns + 1, sizeof *names);
    struct column_kind *kinds = arena_take(m->arena, p->n_columns + 1, sizeof *kinds);
    if (!names || !kinds) return loaded_no_memory(err);
    for (size_t c = 0; c < p->n_columns; c++) names[c] = p->columns[c].name;
    TRY(column_kinds(&m->settings->data.train, names, p->n_columns, kinds, err));
    for (size_t c = 0; c < p->n_columns; c++) {
        m->inputs.columns[c].read.is_numeric = column_kind_is_numeric(&kinds[c]);
        if (values_match_by_value(&m->settings->data.values)) m->inputs.columns[c].doubted = kinds[c];
    }
    return ST_OK;
}

static enum status find_typed(struct mtps_model *m, struct error *err)
{
    size_t n = m->schema->plan->n_columns;
    enum column_use *uses = arena_take(m->arena, n + 1, sizeof *uses);
    if (!uses) return loaded_no_memory(err);
    feature_uses(m->schema, uses);
    if (m->history.n_counters) find_counter_uses(m, uses);
    for (size_t c = 0; c < n; c++) {
        struct loaded_column *l = &m->inputs.columns[c];
        l->read.use = m->named.is_column[c] ? COLUMN_TEXT : uses[c];
        l->vector = l->read.use == COLUMN_VECTOR && !l->list;
    }
    return find_numeric(m, err);
}

/* False if the training files had a column of that name, or if the bundle does not say.
 * It says so only where it matters. */
static bool was_computed(const struct mtps_model *m, const char *counter)
{
    const struct node *names = node_get(m->bundle->header, COUNTERS_COMPUTED_MEMBER);
    for (size_t i = 0; names && names->kind == NODE_LIST && i < names->n; i++)
        if (names->items[i]->kind == NODE_SCALAR && !strcmp(names->items[i]->text, counter)) return true;
    return loaded_history_counter(&m->history, counter) != NULL;
}

static bool is_zero(const char *text)
{
    struct value v;
    double x;
    return text_number(raw_text_of(text), &v) && value_number(&v, &x) && x == 0;
}

/* Training does not compare a computed counter with `missing`, so a count of 0 that a request sends is a value too.
 * All other markers stay, such as 9999, and so does 0 seconds: a client may send them for a counter that it lacks. */
static enum status describe_sent_counter(struct mtps_model *m, struct loaded_column *l, struct error *err)
{
    const struct counter_cfg *counter = l->form.name ? counter_named(&m->settings->data, l->form.name) : NULL;
    if (!counter || counter->kind == COUNTER_LIST || !was_computed(m, counter->name)) return ST_OK;
    struct list_cfg *markers = arena_take(m->arena, 1, sizeof *markers);
    const char **texts = arena_take(m->arena, l->read.missing->n + 1, sizeof *texts);
    if (!markers || !texts) return loaded_no_memory(err);
    markers->v = texts;
    for (size_t i = 0; i < l->read.missing->n; i++)
        if (counter->gives == COUNTER_SECONDS || !is_zero(l->read.missing->v[i])) texts[markers->n++] = l->read.missing->v[i];
    l->read.missing = markers;
    l->is_counted = true;
    return ST_OK;
}

/* With data.train.items, training has replaced each missing cell by the source's first marker before a feature's own
 * `missing` applied. If that list has this marker, the source's markers are missing for the feature too. */
static enum status describe_exploded(struct mtps_model *m, size_t column, struct error *err)
{
    const struct source_cfg *train = &m->settings->data.train;
    const struct schema_column *c = &m->schema->plan->columns[column];
    struct loaded_column *l = &m->inputs.columns[column];
    if (!train->items.given || !c->missing || c->owner >= 0 || !l->form.name) return ST_OK;
    if (!values_in_list(c->missing, raw_text_of(train->missing.n ? train->missing.v[0] : ""))) return ST_OK;
    struct list_cfg *both = arena_take(m->arena, 1, sizeof *both);
    const char **texts = arena_take(m->arena, c->missing->n + train->missing.n, sizeof *texts);
    if (!both || !texts) return loaded_no_memory(err);
    both->v = texts;
    for (size_t i = 0; i < c->missing->n; i++) texts[both->n++] = c->missing->v[i];
    for (size_t i = 0; i < train->missing.n; i++) texts[both->n++] = train->missing.v[i];
    l->read.missing = both;
    l->read.alone = false;
    return ST_OK;
}

static void describe_sent_vectors(struct mtps_model *m)
{
    for (size_t f = 0; f < m->schema->n_features; f++) {
        const size_t column = m->inputs.vector_of[f];
        if (column == SIZE_MAX || m->inputs.columns[column].form.name) continue;
        struct loaded_column *l = describe_column(m, column);
        l->is_only_sent = l->vector = true;
        l->form.is_list = l->form.is_number = 1;
        l->list = false;
        l->read.use = COLUMN_VECTOR;
        l->read.split = ",";
    }
}

/* ---- side tables ---- */

/* The owner of a key's only column stands alone, and those of several are in a list. */
static enum status read_owners(struct mtps_model *m, const struct node *e, struct loaded_join *join,
                               struct error *err)
{
    join->n_keys = m->settings->data.joins[join->index].keys.n;
    bool is_list = join->n_keys > 1;
    if (is_list && (e->kind != NODE_LIST || e->n != join->n_keys))
        return loaded_fault(m, err, "header: joins: expected the index of a side table for each column of a key");
    for (size_t k = 0; k < join->n_keys; k++) {
        const struct node *owner = is_list ? e->items[k] : e;
        if (owner->kind != NODE_SCALAR || !loaded_owner(owner, join->index, &join->owners[k]))
            return loaded_fault(m, err, "header: joins: the index of a side table is out of range");
    }
    join->keys = arena_take(m->arena, join->n_keys, sizeof *join->keys);
    return join->keys ? ST_OK : loaded_no_memory(err);
}

/* `joins` of the header: for each side table the owners of its key, and its columns. */
static enum status read_join(struct mtps_model *m, const struct node *e, struct loaded_join *join,
                             struct error *err)
{
    bool is_pair = e->kind == NODE_LIST && e->n == 2;
    bool has_columns = is_pair && e->items[1]->kind == NODE_LIST &&
                       e->items[1]->n <= LOADED_MAX_FEATURES;
    if (!has_columns)
        return loaded_fault(
            m, err,
            "header: joins: each entry must be the index of a side table and a list "
            "of its columns");
    TRY(read_owners(m, e->items[0], join, err));
    join->names = arena_take(m->arena, e->items[1]->n + 1, sizeof *join->names);
    if (!join->names) return loaded_no_memory(err);
    for (; join->table.n_cells < e->items[1]->n; join->table.n_cells++) {
        const struct node *name = e->items[1]->items[join->table.n_cells];
        if (name->kind != NODE_SCALAR) return loaded_fault(m, err, "header: joins: expected a column name");
        join->names[join->table.n_cells] = name->text;
    }
    return ST_OK;
}

static enum status open_joins(struct mtps_model *m, struct error *err)
{
    const struct node *inside = node_get(m->bundle->header, "joins");
    size_t n = m->settings->data.n_joins;
    if (!inside || !n) return ST_OK;
    if (inside->kind != NODE_LIST || inside->n != n)
        return loaded_fault(m, err, "header: joins: expected one entry per side table");
    m->inputs.joins = arena_take(m->arena, n, sizeof *m->inputs.joins);
    if (!m->inputs.joins) return loaded_no_memory(err);
    for (size_t j = 0; j < n; j++) {
        m->inputs.joins[j].index = j;
        TRY(read_join(m, inside->items[j], &m->inputs.joins[j], err));
    }
    return ST_OK;
}

/* Column k of the key of a side table: an input, or of an earlier table. */
static void find_key(struct mtps_model *m, struct loaded_join *join, size_t k)
{
    const char *name = m->settings->data.joins[join->index].keys.v[k];
    const int owner = join->owners[k];
    struct loaded_column *key = &join->keys[k];
    *key = (struct loaded_column){.input = SIZE_MAX, .form.name = name};
    read_as(m, key, owner, NULL);
    if (owner < 0 || !m->inputs.joins[owner].table.n_cells) {
        key->input = key->sent = input_of(m, name);
        return;
    }
    key->join = &m->inputs.joins[owner];
    key->side = name;
    key->join->used = true;
}

static void add_to_chain(struct loaded_join *join, const struct loaded_join *link)
{
    for (size_t i = 0; i < join->n_chain; i++)
        if (join->chain[i] == link) return;
    join->chain[join->n_chain++] = link;
}

/* Several columns of a key may lead to one table, so following them anew each time could take
 * exponentially long. */
static enum status find_chain(struct mtps_model *m, struct loaded_join *join, struct error *err)
{
    join->chain = arena_take(m->arena, join->index + 1, sizeof *join->chain);
    if (!join->chain) return loaded_no_memory(err);
    add_to_chain(join, join);
    for (size_t i = 0; i < join->n_chain; i++)
        for (size_t k = 0; k < join->chain[i]->n_keys; k++)
            if (join->chain[i]->keys[k].join) add_to_chain(join, join->chain[i]->keys[k].join);
    return ST_OK;
}

static enum status find_cell(const struct mtps_model *m, struct loaded_column *c, struct error *err)
{
    if (!c->join) return ST_OK;
    while (c->cell < c->join->table.n_cells && strcmp(c->join->names[c->cell], c->side) != 0) c->cell++;
    if (c->cell < c->join->table.n_cells) return ST_OK;
    return error_set(err, ST_DATA, "%s: header: joins: side table %zu has no column %s", m->bundle->path,
                     c->join->index, c->side);
}

/* A table without columns has been left out of the bundle, and requests send its values. If its rows
 * are there nevertheless, the header is wrong, which opening the table shows. */
static enum status check_left_out(struct mtps_model *m, size_t join, struct error *err)
{
    char hashes[48];
    snprintf(hashes, sizeof hashes, "join/%zu/hashes", join);
    struct side_table *table = &m->inputs.joins[join].table;
    if (table->n_cells || !bundle_find(m->bundle, hashes)) return ST_OK;
    return loaded_side_open(m, join, false, table, err);
}

/* Last tables first: their keys may stand in earlier ones. */
static enum status find_sides(struct mtps_model *m, bool check, struct error *err)
{
    for (size_t j = m->inputs.joins ? m->settings->data.n_joins : 0; j-- > 0;) {
        TRY(check_left_out(m, j, err));
        struct loaded_join *join = &m->inputs.joins[j];
        if (!join->used) continue;
        TRY(loaded_side_open(m, j, check, &join->table, err));
        for (size_t k = 0; k < join->n_keys; k++) {
            find_key(m, join, k);
            TRY(find_cell(m, &join->keys[k], err));
        }
    }
    for (size_t j = 0; m->inputs.joins && j < m->settings->data.n_joins; j++)
        if (m->inputs.joins[j].used) TRY(find_chain(m, &m->inputs.joins[j], err));
    for (size_t c = 0; c < m->schema->plan->n_columns; c++) TRY(find_cell(m, &m->inputs.columns[c], err));
    return ST_OK;
}

/* ---- clocks and events ---- */

static void describe_history(struct mtps_model *m)
{
    const struct loaded_history *h = &m->history;
    for (size_t c = 0; c < m->schema->plan->n_columns; c++)
        if (h->events.columns[c]) describe_column(m, c);
    for (size_t i = 0; i < h->n_clocks; i++)
        for (size_t k = 0; k < h->clocks[i].time.n; k++) describe_column(m, h->clocks[i].time.inputs[k]);
}

/* The columns of the clocks are the last inputs, unless something else reads them too. */
static void add_time_inputs(struct mtps_model *m)
{
    const struct loaded_history *h = &m->history;
    m->inputs.first_time = m->inputs.n;
    for (size_t i = 0; i < h->n_clocks; i++)
        for (size_t k = 0; k < h->clocks[i].time.n; k++) {
            struct loaded_column *l = &m->inputs.columns[h->clocks[i].time.inputs[k]];
            if (!l->join && !l->counter) l->input = input_of(m, l->form.name);
        }
}

/* Completes the columns' forms, once all their readers are known. Clocks, counters, the lists of a user's items and
 * slots read texts. */
static void finish_forms(struct mtps_model *m)
{
    const struct loaded_history *h = &m->history;
    struct loaded_column *columns = m->inputs.columns;
    for (size_t c = 0; c < m->schema->plan->n_columns; c++) {
        struct loaded_column *l = &columns[c];
        if (!l->form.name) continue;
        const bool is_single = l->read.use == COLUMN_FLOAT || l->read.use == COLUMN_NUMBER || l->read.use == COLUMN_KEY;
        if (h->events.columns[c] || (l->list && !is_single)) l->read.use = COLUMN_TEXT;
        l->read.keeps_gaps = l->form.is_number && l->form.is_list && number_list_split(m->schema, l->form.name);
        l->read.has_comma_items = l->read.split && l->read.values->decimal == DECIMAL_COMMA && !l->read.is_numeric &&
                                  strchr(l->read.split, ',');
    }
    for (size_t i = 0; i < h->n_reader_columns; i++) columns[h->reader_columns[i]].read.use = COLUMN_TEXT;
    for (size_t i = 0; i < m->catalogue.n_lists; i++) columns[m->catalogue.lists[i].column].read.use = COLUMN_TEXT;
    for (size_t i = 0; i < h->n_clocks; i++)
        for (size_t k = 0; k < h->clocks[i].time.n; k++) columns[h->clocks[i].time.inputs[k]].read.use = COLUMN_TEXT;
}

/* ---- optional inputs ---- */

/* Gives a column the place of its name in a wide row, which is a new one for the first column
 * of that name. The input there takes what any of its columns takes. */
static enum status place_column(struct mtps_model *m, struct text_set *names, struct loaded_column *c,
                                struct error *err)
{
    if (!c->form.name) return ST_OK;
    uint32_t place = text_set_add(names, raw_text_of(c->form.name));
    if (place == SET_NONE) return loaded_no_memory(err);
    struct mtps_input *in = &m->inputs.v[c->sent = place];
    *in = (struct mtps_input){c->form.name, in->is_list | c->form.is_list, in->is_number | c->form.is_number,
                              in->is_weighted | c->form.is_weighted};
    return ST_OK;
}

static enum status place_columns(struct mtps_model *m, struct text_set *names, struct error *err)
{
    struct loaded_inputs *in = &m->inputs;
    size_t n_columns = m->schema->plan->n_columns;
    for (size_t i = 0; i < in->n; i++)
        if (text_set_add(names, raw_text_of(in->v[i].name)) == SET_NONE) return loaded_no_memory(err);
    for (size_t c = 0; c < n_columns; c++)
        if (in->columns[c].join || in->columns[c].counter || in->columns[c].is_only_sent)
            TRY(place_column(m, names, &in->columns[c], err));
    for (size_t j = 0; in->joins && j < m->settings->data.n_joins; j++)
        for (size_t k = 0; k < in->joins[j].n_keys; k++) TRY(place_column(m, names, &in->joins[j].keys[k], err));
    in->n_wide = names->n;
    for (size_t c = 0; c < n_columns; c++) TRY(place_column(m, names, &in->columns[c], err));
    in->n_places = names->n;
    in->unwraps = arena_take(m->arena, names->n + 1, sizeof *in->unwraps);
    return in->unwraps ? ST_OK : loaded_no_memory(err);
}

/* Few models ever get such a list, and asking for all inputs would slow the opening of wide ones. */
bool loaded_unwraps(const struct mtps_model *m, size_t place)
{
    const struct mtps_input *in = &m->inputs.v[place];
    if (in->is_list) return false;
    if (!m->inputs.unwraps[place])
        m->inputs.unwraps[place] = wrapped_values_unwraps(&m->settings->data.train, in->name) ? 1 : -1;
    return m->inputs.unwraps[place] > 0;
}

static enum status add_optional_inputs(struct mtps_model *m, struct error *err)
{
    struct text_set names = {0};
    enum status st = place_columns(m, &names, err);
    text_set_close(&names);
    return st;
}

static enum status find_left_out(struct mtps_model *m, struct error *err)
{
    const struct node *names = node_get(m->bundle->header, BUNDLE_LEFT_OUT);
    m->inputs.is_left_out = arena_take(m->arena, m->inputs.n + 1, sizeof *m->inputs.is_left_out);
    if (!m->inputs.is_left_out) return loaded_no_memory(err);
    for (size_t i = 0; names && names->kind == NODE_LIST && i < names->n; i++) {
        const size_t c = names->items[i]->kind == NODE_SCALAR ? first_column(m, names->items[i]->text) : SIZE_MAX;
        if (c != SIZE_MAX && m->inputs.columns[c].sent < m->inputs.n) m->inputs.is_left_out[m->inputs.columns[c].sent] = true;
    }
    return ST_OK;
}

/* ---- what is shown ---- */

enum status loaded_open_sources(struct mtps_model *m, struct error *err)
{
    TRY(open_joins(m, err));
    enum status st = loaded_history_open(m, err);
    return st == ST_USAGE ? error_wrap(err, ST_DATA, "%s", m->bundle->path) : st;
}

enum status loaded_list_inputs(struct mtps_model *m, bool check, struct error *err)
{
    const struct schema_plan *p = m->schema->plan;
    m->inputs.columns = arena_take(m->arena, p->n_columns + 1, sizeof *m->inputs.columns);
    m->inputs.v = arena_take(m->arena, p->n_columns + m->settings->data.n_joins * JOIN_MAX_KEYS + 1, sizeof *m->inputs.v);
    if (!m->inputs.columns || !m->inputs.v) return loaded_no_memory(err);
    for (size_t c = 0; c < p->n_columns; c++) m->inputs.columns[c].input = m->inputs.columns[c].sent = SIZE_MAX;
    for (size_t i = 0; i < m->schema->n_features; i++) {
        use_feature(m, i);
        /* Like a side table's other columns, the vector is listed unless the bundle has the joins. */
        if (sent_vectors_takes_numbers(m, i) && !m->inputs.joins)
            m->inputs.columns[m->inputs.vector_of[i]].input = input_of(m, m->schema->features[i].name);
    }
    for (size_t c = 0; c < p->n_columns; c++)
        if (m->inputs.columns[c].counter) loaded_history_counter(&m->history, p->columns[c].name)->is_feature = true;
    for (size_t k = 0; k < m->settings->n_tasks; k++) {
        if (!loss_has_duration(m->settings->tasks[k].loss)) continue;
        if (!p->tasks[k].duration.expr) return loaded_fault(m, err,
                "settings: a task with the loss completion has no duration");
        m->has_durations = true;
        use_duration(m, &p->tasks[k].duration);
    }
    for (size_t t = 0; t < m->named.ranking->n_terms; t++)
        use_expr(m, &m->named.term_exprs[t]);
    for (size_t i = 0; i < m->catalogue.n_lists; i++) {
        struct user_list *list = &m->catalogue.lists[i];
        if (m->named.is_column[list->column]) list->is_unscored = false;
        if (list->is_unscored) use_seen_items(m, list->column);
    }
    share_joints(m);
    TRY(find_typed(m, err));
    describe_sent_vectors(m);
    for (size_t i = 0; i < m->schema->n_features; i++)
        if (p->features[i].from == FROM_EXPR) TRY(use_list_functions(m, &p->features[i].expr, err));
    for (size_t t = 0; t < m->named.ranking->n_terms; t++) TRY(use_list_functions(m, &m->named.term_exprs[t], err));
    TRY(loaded_history_choose_columns(m, err));
    describe_history(m);
    for (size_t c = 0; c < p->n_columns; c++) {
        TRY(describe_exploded(m, c, err));
        TRY(describe_sent_counter(m, &m->inputs.columns[c], err));
    }
    finish_forms(m);
    TRY(find_sides(m, check, err));
    add_time_inputs(m);
    TRY(add_optional_inputs(m, err));
    TRY(find_left_out(m, err));
    loaded_choose_groups(m, m->named.is_column);
    loaded_choose_clocks(m, m->named.is_column);
    return loaded_history_list_events(m, err);
}

static bool has_name(const struct node *list, const char *name)
{
    for (size_t i = 0; list && i < list->n; i++)
        if (list->items[i]->kind == NODE_SCALAR && !strcmp(list->items[i]->text, name)) return true;
    return false;
}

enum status loaded_list_tasks(struct mtps_model *m, bool all, struct error *err)
{
    const struct node *withheld = all ? NULL : node_get(m->bundle->header, "withheld");
    size_t n = m->settings->n_tasks;
    if (withheld && withheld->kind != NODE_LIST)
        return loaded_fault(m, err, "header: withheld: expected a list of task names");
    m->outputs.tasks = arena_take(m->arena, n + 1, sizeof *m->outputs.tasks);
    m->outputs.index = arena_take(m->arena, n + 1, sizeof *m->outputs.index);
    if (!m->outputs.tasks || !m->outputs.index) return loaded_no_memory(err);
    for (size_t k = 0; k < n; k++) {
        const struct task_cfg *task = &m->settings->tasks[k];
        if (has_name(withheld, task->name)) continue;
        m->outputs.tasks[m->outputs.n] = (struct mtps_task){task->name, loss_is_binary(task->loss) ? MTPS_PROBABILITY : MTPS_NUMBER};
        m->outputs.index[m->outputs.n++] = k;
    }
    return m->outputs.n ? ST_OK : loaded_fault(m, err, "header: withheld: no task is left");
}

/* Levels are always texts. */
static enum mtps_key_kind key_kind(const struct schema_feature *f, const struct feature_plan *p)
{
    if (p->from == FROM_CROSS) return MTPS_KEY_CROSS;
    return f->kind == FEATURE_ID && f->cfg->key == KEY_UINT64 ? MTPS_KEY_NUMBER : MTPS_KEY_TEXT;
}

enum status loaded_list_features(struct mtps_model *m, struct error *err)
{
    size_t n = m->schema->n_features;
    m->features = arena_take(m->arena, n + 1, sizeof *m->features);
    if (!m->features) return loaded_no_memory(err);
    for (size_t i = 0; i < n; i++) {
        const struct schema_feature *f = &m->schema->features[i];
        const struct feature_plan *p = &m->schema->plan->features[i];
        m->features[i] = (struct mtps_feature){.name = f->name,
                                               .kind = p->store == STORE_NUMBER    ? MTPS_FEATURE_NUMBERS
                                                       : p->store == STORE_ONE_HOT ? MTPS_FEATURE_LEVELS
                                                                                   : MTPS_FEATURE_KEYS,
                                               .is_list = f->multi,
                                               .width = p->store == STORE_NUMBER ? p->width : 0,
                                               .key = key_kind(f, p),
                                               .is_weighted = f->weighted};
        if (sent_vectors_takes_numbers(m, i))
            m->features[i] = (struct mtps_feature){.name = f->name, .kind = MTPS_FEATURE_NUMBERS, .width = f->width};
    }
    return ST_OK;
}

/* ---- rows of files ---- */

/* The copy lives as long as the model. */
static enum status copy_markers(struct mtps_model *m, const struct list_cfg *from, struct list_cfg *to, struct error *err)
{
    const char **texts = arena_take(m->arena, from->n + 1, sizeof *texts);
    if (!texts) return loaded_no_memory(err);
    for (size_t i = 0; i < from->n; i++)
        if (!(texts[i] = arena_strdup(m->arena, from->v[i]))) return loaded_no_memory(err);
    to->v = texts;
    to->n = from->n;
    return ST_OK;
}

/* No marker applies to a computed counter, and a file's reader has trimmed the texts already. */
static void read_from(struct loaded_column *l, const struct loaded_origin *origin, const struct list_cfg *markers,
                      const struct list_cfg *own)
{
    if (!origin->source && !origin->is_counted) return;
    l->read.missing = origin->source && own ? own : markers;
    l->read.alone = own || origin->is_counted;
    l->list |= origin->source && origin->source->format == SOURCE_SLOT;
    l->is_counted = origin->is_counted;
    l->trim = l->trims_sent = false;
}

enum status loaded_read_files(struct mtps_model *m, const struct loaded_origin *origins, size_t n, struct error *err)
{
    const struct loaded_inputs *in = &m->inputs;
    const struct schema_plan *plan = m->schema->plan;
    struct list_cfg *markers = arena_take(m->arena, n + 1, sizeof *markers);
    if (!markers) return loaded_no_memory(err);
    loaded_trust_spelling(m);
    for (size_t i = 0; i < n; i++)
        if (origins[i].source) TRY(copy_markers(m, &origins[i].source->missing, &markers[i], err));
    for (size_t c = 0; c < plan->n_columns; c++) {
        const size_t place = in->columns[c].sent;
        if (place < n) read_from(&in->columns[c], &origins[place], &markers[place], plan->columns[c].missing);
    }
    for (size_t j = 0; in->joins && j < m->settings->data.n_joins; j++)
        for (size_t k = 0; in->joins[j].used && k < in->joins[j].n_keys; k++) {
            struct loaded_column *key = &in->joins[j].keys[k];
            if (key->sent < n) read_from(key, &origins[key->sent], &markers[key->sent], NULL);
        }
    return ST_OK;
}

void loaded_trust_spelling(struct mtps_model *m)
{
    for (size_t c = 0; c < m->schema->plan->n_columns; c++) m->inputs.columns[c].doubted = (struct column_kind){0};
}

enum status loaded_set_missing(struct mtps_model *m, const struct data_cfg *data, struct error *err)
{
    struct data_cfg *own = &m->settings->data;
    for (size_t j = 0; own->n_joins == data->n_joins && j < own->n_joins; j++)
        TRY(copy_markers(m, &data->joins[j].source.missing, &own->joins[j].source.missing, err));
    return copy_markers(m, &data->train.missing, &own->train.missing, err);
}

/* ---- choices of columns ---- */

void loaded_choose_groups(const struct mtps_model *m, bool *columns)
{
    for (size_t c = 0; c < m->schema->plan->n_columns; c++) {
        const struct loaded_counter *counter = m->inputs.columns[c].counter;
        for (size_t k = 0; columns[c] && counter && k < counter->n_of; k++) columns[counter->of[k]] = true;
    }
}

void loaded_choose_clocks(const struct mtps_model *m, bool *columns)
{
    for (size_t i = 0; i < m->history.n_clocks; i++)
        for (size_t k = 0; k < m->history.clocks[i].time.n; k++) columns[m->history.clocks[i].time.inputs[k]] = true;
}

void loaded_find_places(const struct mtps_model *m, const bool *columns, bool *is_read)
{
    for (size_t i = 0; i < m->schema->plan->n_columns; i++) {
        const struct loaded_column *c = &m->inputs.columns[i];
        if (!columns[i]) continue;
        is_read[c->sent] = true;
        for (size_t t = 0; c->join && t < c->join->n_chain; t++)
            for (size_t k = 0; k < c->join->chain[t]->n_keys; k++) is_read[c->join->chain[t]->keys[k].sent] = true;
    }
}
