#include "serve/infer/recommend/item_counts.h"

#include <assert.h>
#include <string.h>

#include "common/base/smaller.h"
#include "data/counters/arithmetic/key.h"
#include "serve/infer/scorer.h"

/* The cache has one slot for each item, up to this number. With the counters that `mtps init` writes, a slot takes
 * 60 bytes. */
enum { MOST_SLOTS = 1 << 16 };

/* One expression in the counters' `of`, which several counters may share. Its value is a part of their keys. */
struct key_part {
    struct counter_part_place place;
    const char *text;
    bool is_of_item;
    /* The value of this expression of `of` for the current user. Here and in the arrays below, 0 stands for a
     * missing value. */
    uint64_t of_user;
    uint64_t *of_slots;            /* [n_slots] the expression's value for the item in each cache slot */
    uint64_t of_items[CHUNK_ROWS]; /* the expression's value for each item of the current call */
};

struct counted_column {
    const struct loaded_counter *counter;
    uint64_t seed;
    struct key_part **parts; /* [of.n] the expressions of the counter's `of` */
    size_t total;            /* the index of this counter's total in an item's cache slot; SIZE_MAX: it is not cached */
    struct fading_total totals[CHUNK_ROWS]; /* the counter's totals for the current items */
};

struct item_counts {
    struct row_parser *parser;
    const struct item_index *items;
    struct counted_column *columns;
    size_t n_columns;
    struct key_part *parts;
    size_t n_parts;
    struct row_part user_part, item_part;
    struct mtps_value *item_row; /* [n_wide] the inputs of the item that is being parsed */
    /* The cache of the items' key values and counter totals. An item's slot is its catalogue index modulo
     * MOST_SLOTS. */
    uint32_t *owners;            /* [n_slots] 1 + the catalogue index of the item in each slot; 0: empty */
    struct fading_total *totals; /* [n_slots, n_totals] each cached item's totals of decaying counters */
    size_t n_slots, n_totals;
};

/* ---- the plan ---- */

enum { READS_USER = 1, READS_ITEM = 2 };

struct planner {
    struct item_counts *x;
    const struct mtps_model *model;
    struct arena *arena;
    /* [columns of the schema] The columns to parse for the user, those for an item, and those that assign_chosen()
     * has yet to put into one of the two. */
    bool *of_user, *of_item, *chosen;
    bool *is_read; /* [n_places] scratch: marks the request inputs that the columns in `chosen` depend on */
    bool is_possible;
};

/* Decides whether the columns marked in p->chosen are parsed for each item or once for the user. They move to
 * p->of_item if all their inputs are the item's, and otherwise to p->of_user. Returns the flags READS_ITEM and
 * READS_USER, for the kinds of inputs that they depend on. */
static unsigned assign_chosen(struct planner *p)
{
    const struct mtps_model *m = p->model;
    unsigned reads = 0;
    memset(p->is_read, 0, m->inputs.n_places * sizeof *p->is_read);
    loaded_find_places(m, p->chosen, p->is_read);
    for (size_t i = 0; i < m->inputs.n_wide; i++)
        if (p->is_read[i]) reads |= m->catalogue.is_item_input[i] ? READS_ITEM : READS_USER;
    bool *side = reads == READS_ITEM ? p->of_item : p->of_user;
    for (size_t c = 0; c < m->schema->plan->n_columns; c++) {
        side[c] |= p->chosen[c];
        p->chosen[c] = false;
    }
    return reads;
}

static struct key_part *plan_part(struct planner *p, struct counter_part_place place)
{
    const struct loaded_history *h = &p->model->history;
    const char *text = h->counters[place.counter].cfg->of.v[place.index];
    struct item_counts *x = p->x;
    for (size_t i = 0; i < x->n_parts; i++)
        if (!strcmp(x->parts[i].text, text)) return &x->parts[i];
    for (size_t c = 0; c < h->n_reader_columns; c++)
        p->chosen[h->reader_columns[c]] = counter_reader_part_reads(h->reader, place, c);
    unsigned reads = assign_chosen(p);
    if (reads == (READS_USER | READS_ITEM)) p->is_possible = false;
    struct key_part *part = &x->parts[x->n_parts++];
    *part = (struct key_part){place, text, .is_of_item = reads == READS_ITEM};
    if (part->is_of_item) ARENA_ARRAY(p->arena, part->of_slots, x->n_slots);
    return part;
}

static void plan_column(struct planner *p, size_t index)
{
    const struct loaded_counter *counter = named_counter(p->model, index);
    struct counted_column *column = &p->x->columns[index];
    struct counter_part_place place = {(size_t)(counter - p->model->history.counters), 0};
    bool is_cached = counter_fades(counter->cfg) && !counter->takes_events;
    column->counter = counter;
    column->seed = counter_states_seed(counter->states);
    column->parts = arena_take(p->arena, counter->cfg->of.n + 1, sizeof(struct key_part *));
    for (; column->parts && place.index < counter->cfg->of.n; place.index++) {
        column->parts[place.index] = plan_part(p, place);
        is_cached &= column->parts[place.index]->is_of_item;
    }
    column->total = is_cached ? p->x->n_totals++ : SIZE_MAX;
}

static struct row_part part_of_columns(const struct planner *p, const bool *is_chosen)
{
    size_t n_columns = p->model->schema->plan->n_columns, n = 0, *list;
    ARENA_ARRAY(p->arena, list, n_columns);
    for (size_t c = 0; list && c < n_columns; c++)
        if (is_chosen[c]) list[n++] = c;
    return (struct row_part){.columns = list, .n_columns = n};
}

static enum status plan(struct planner *p, struct error *err)
{
    const struct mtps_model *m = p->model;
    struct item_counts *x = p->x;
    size_t most_parts = 1;
    for (size_t i = 0; i < x->n_columns; i++) most_parts += named_counter(m, i)->cfg->of.n;
    ARENA_ARRAY(p->arena, x->parts, most_parts);
    ARENA_ARRAY(p->arena, x->columns, x->n_columns + 1);
    ARENA_ARRAY(p->arena, x->item_row, m->inputs.n_wide);
    ARENA_ARRAY(p->arena, x->owners, x->n_slots);
    TRY(arena_status(p->arena, "the counters of items", err));
    loaded_choose_clocks(m, p->chosen);
    p->is_possible = !(assign_chosen(p) & READS_ITEM);
    for (size_t i = 0; i < x->n_columns; i++) plan_column(p, i);
    x->user_part = part_of_columns(p, p->of_user);
    x->item_part = part_of_columns(p, p->of_item);
    x->item_part.keeps_times = true;
    ARENA_ARRAY(p->arena, x->totals, x->n_slots * x->n_totals + 1);
    return arena_status(p->arena, "the counters of items", err);
}

enum status item_counts_create(struct mtps_scorer *s, const struct item_index *items, struct arena *arena,
                               struct item_counts **out, struct error *err)
{
    const struct mtps_model *m = s->model;
    assert(m->named.of_counters && !m->history.has_dated_table);
    struct planner p = {.model = m, .arena = arena};
    ARENA_ARRAY(arena, p.x, 1);
    ARENA_ARRAY(arena, p.of_user, m->schema->plan->n_columns);
    ARENA_ARRAY(arena, p.of_item, m->schema->plan->n_columns);
    ARENA_ARRAY(arena, p.chosen, m->schema->plan->n_columns);
    ARENA_ARRAY(arena, p.is_read, m->inputs.n_places);
    TRY(arena_status(arena, "the counters of items", err));
    *p.x = (struct item_counts){.parser = &s->parser,
                                .items = items,
                                .n_columns = m->named.of_counters->n_columns,
                                .n_slots = smaller(items->n, MOST_SLOTS)};
    TRY(plan(&p, err));
    *out = p.is_possible ? p.x : NULL;
    return ST_OK;
}

/* ---- keys ---- */

/* Mixes `part`, the value of expression k in a counter's `of`, into the key computed so far. Returns 0 if this or an
 * earlier value is missing, which 0 stands for. For k = 0, `key` is the hash seed, which may be 0 without meaning
 * that. */
ALWAYS_INLINE uint64_t add_part(uint64_t key, size_t k, uint64_t part)
{
    uint64_t longer = counter_key_add_part(key, part);
    return (key || !k) && part ? longer : 0;
}

/* Computes keys[n], by which one counter's states are looked up for the current user with each of n items. These are
 * the items [first, first + n) of those passed to item_counts_fill(). */
static void make_keys(const struct counted_column *column, size_t first, size_t n, uint64_t *keys)
{
    size_t k = 0, n_parts = column->counter->cfg->of.n;
    uint64_t shared = column->seed;
    for (; k < n_parts && !column->parts[k]->is_of_item; k++) shared = add_part(shared, k, column->parts[k]->of_user);
    for (size_t i = 0; i < n; i++)
        keys[i] = k < n_parts ? add_part(shared, k, column->parts[k]->of_items[first + i]) : shared;
    while (++k < n_parts) {
        const struct key_part *part = column->parts[k];
        for (size_t i = 0; i < n; i++)
            keys[i] = add_part(keys[i], k, part->is_of_item ? part->of_items[first + i] : part->of_user);
    }
}

enum status item_counts_read_user(struct item_counts *x, const struct mtps_value *row, struct error *err)
{
    struct row_parser *parser = x->parser;
    TRY(row_parser_read_part(parser, row, &x->user_part, err));
    for (struct key_part *part = x->parts; part < x->parts + x->n_parts; part++)
        if (!part->is_of_item)
            TRY(row_history_read_part(&parser->history, part->place, parser->fields, &part->of_user, err));
    return ST_OK;
}

/* ---- the cache ---- */

/* Parses items[index], and stores in its cache slot what counters need of it: the item's values by which they are
 * grouped, and the totals of the decaying counters that are grouped by the item alone. */
static enum status fill_slot(struct item_counts *x, const uint32_t *items, size_t index, struct error *err)
{
    struct row_parser *parser = x->parser;
    size_t slot = items[index] % MOST_SLOTS;
    items_put_inputs(x->items, items[index], x->item_row);
    TRY(row_parser_read_part(parser, x->item_row, &x->item_part, err));
    for (struct key_part *part = x->parts; part < x->parts + x->n_parts; part++) {
        if (!part->is_of_item) continue;
        TRY(row_history_read_part(&parser->history, part->place, parser->fields, &part->of_items[index], err));
        part->of_slots[slot] = part->of_items[index];
    }
    for (const struct counted_column *c = x->columns; c < x->columns + x->n_columns; c++) {
        if (c->total == SIZE_MAX) continue;
        uint64_t key;
        make_keys(c, index, 1, &key);
        TRY(row_history_stored_total(&parser->history, c->counter, key, &x->totals[slot * x->n_totals + c->total],
                                     err));
    }
    return ST_OK;
}

/* Computes an item's values for the counters, and stores them in its cache slot. This does not count against the
 * request's limit of work, so that a request is accepted or refused alike whatever is cached. */
static enum status cache_item(struct item_counts *x, const uint32_t *items, size_t index, struct error *err)
{
    uint32_t item = items[index];
    uint64_t limit = x->parser->meter.limit;
    x->parser->meter.limit = 0;
    enum status st = fill_slot(x, items, index, err);
    x->parser->meter.limit = limit;
    x->owners[item % MOST_SLOTS] = st == ST_OK ? item + 1 : 0;
    if (st != ST_OK) items_blame(x->items, item, err);
    return st;
}

/* Copies from the cache slots of items[first, end) to the working arrays: each item's values by which counters are
 * grouped, and its counters' totals. A slot may hold another item. That is not checked here, and the caller
 * recomputes such items afterwards. */
static void copy_slots(struct item_counts *x, const uint32_t *items, size_t first, size_t end)
{
    for (struct key_part *part = x->parts; part < x->parts + x->n_parts; part++)
        if (part->is_of_item)
            for (size_t i = first; i < end; i++) part->of_items[i] = part->of_slots[items[i] % MOST_SLOTS];
    for (struct counted_column *c = x->columns; c < x->columns + x->n_columns; c++)
        if (c->total != SIZE_MAX)
            for (size_t i = first; i < end; i++)
                c->totals[i] = x->totals[items[i] % MOST_SLOTS * x->n_totals + c->total];
}

/* Gathers from the cache n items' values of `of` and their counters' totals, and computes those that it lacks. Two
 * of the items may share a slot, so all slots are read before any is refilled. */
static enum status gather_items(struct item_counts *x, const uint32_t *items, size_t n, struct error *err)
{
    bool is_cached[CHUNK_ROWS];
    for (size_t i = 0; i < n; i++) is_cached[i] = x->owners[items[i] % MOST_SLOTS] == items[i] + 1;
    copy_slots(x, items, 0, n);
    for (size_t i = 0; i < n; i++) {
        if (is_cached[i]) continue;
        TRY(cache_item(x, items, i, err));
        copy_slots(x, items, i, i + 1);
    }
    return ST_OK;
}

enum status item_counts_fill(struct item_counts *x, const uint32_t *items, size_t n, double *columns, struct error *err)
{
    assert(n <= CHUNK_ROWS);
    struct row_history *history = &x->parser->history;
    TRY(gather_items(x, items, n, err));
    for (size_t k = 0; k < x->n_columns; k++) {
        const struct counted_column *c = &x->columns[k];
        double *values = columns + k * n;
        if (c->total != SIZE_MAX && row_history_fade_totals(history, c->counter, c->totals, n, values)) continue;
        uint64_t keys[CHUNK_ROWS];
        make_keys(c, 0, n, keys);
        TRY(row_history_count_groups(history, c->counter, keys, n, values, err));
    }
    return ST_OK;
}
