/* Finds the columns of shown and chosen items. The values show which column holds a part of another's items. A name
 * or --label must agree, because an item is also among a user's history, and a film's main genre among its genres. */
#include "cli/init/impressions/shown_lists.h"

#include <assert.h>
#include <string.h>

#include "cli/init/columns/dropped_columns.h"
#include "cli/init/columns/guess_vocabulary.h"
#include "cli/init/guess_impl.h"
#include "cli/init/write/guess_text.h"
#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

enum { SAMPLE_ROWS = 3000, MOST_COLUMNS = 500, FEWEST_ITEMS = 5 };

struct list_column {
    const char *name;
    size_t separators[LIST_SEPARATORS]; /* the cells that contain each separator */
    size_t bracketed;                   /* the number of cells in brackets */
    /* Counts of the elements in this column's lists. `items` counts all, and `shown` those that also occur in the
     * column that was last tested for holding the shown items. `flags` counts the elements 0 and 1, and `marked`
     * those that end in a label, such as N1-0 (item N1, label 0). */
    size_t items, shown, flags, marked; /* list elements: all; also shown; 0 or 1; ending in a label */
};

struct list_sample {
    struct guess *g;
    struct guess_request *q;
    struct arena arena; /* owns the columns and the texts of the cells */
    struct list_column *columns;
    size_t n_columns;
    struct text *cells; /* row by row; a missing one is empty */
    size_t n_cells, capacity;
    char *room; /* scratch for values_next(), as long as the longest cell */
    size_t n_room;
};

#define SAMPLE_COLUMNS(c, s) for (struct list_column *c = (s)->columns; c < (s)->columns + (s)->n_columns; c++)

/* ---- the first rows ---- */

static enum status add_row(void *arg, const struct raw_row *row, struct error *err)
{
    struct list_sample *s = arg;
    TRY(ARRAY_NEED(s->cells, s->capacity, s->n_cells + s->n_columns, "lists", err));
    for (size_t i = 0; i < s->n_columns; i++) {
        struct text t = row->fields[i].n ? row->fields[i].v[0] : raw_text_of("");
        TRY(ARRAY_NEED(s->room, s->n_room, t.n + 1, "lists", err));
        s->cells[s->n_cells++] = (struct text){arena_strndup(&s->arena, t.s, t.n), t.n};
        s->columns[i].bracketed += t.n && t.s[0] == '[';
        for (size_t k = 0; k < LIST_SEPARATORS; k++)
            s->columns[i].separators[k] += memchr(t.s, list_separators[k], t.n) != NULL;
    }
    return arena_status(&s->arena, "lists", err);
}

static enum status read_sample(struct list_sample *s, const struct data_cfg *data, const struct raw_columns *known,
                               struct error *err)
{
    ARENA_ARRAY(&s->arena, s->columns, known->n);
    TRY(arena_status(&s->arena, "lists", err));
    s->n_columns = known->n;
    for (size_t i = 0; i < known->n; i++)
        s->columns[i] = (struct list_column){.name = guess_copy(s->g, known->names[i])};
    struct row_sample sample = {.most_rows = SAMPLE_ROWS,
                                .columns = known->names,
                                .n_columns = known->n,
                                .visit = add_row,
                                .arg = s,
                                .takes_first_rows = true};
    return row_sample_read(data, &sample, err);
}

/* Returns the column's list separator, or NULL if few cells hold several items. The blank is tried late, because it
 * may follow a comma. */
static const char *separator_of(const struct list_sample *s, const struct list_column *c)
{
    for (size_t k = 0; k < LIST_SEPARATORS; k++)
        if (3 * c->separators[k] > s->n_cells / s->n_columns) return guess_print(s->g, "%c", list_separators[k]);
    return NULL;
}

/* ---- one list against the other columns ---- */

static uint64_t key_of(const struct list_sample *s, struct text item)
{
    char room[VALUES_ID];
    item = values_id_by(&s->g->data.values, item, room);
    return hash_id(item.s, item.n);
}

static bool is_flag(struct text item)
{
    struct value v;
    double x;
    return text_number(item, &v) && value_number(&v, &x) ? x == 0 || x == 1 : values_truth(item) >= 0;
}

static bool ends_in_label(struct text item)
{
    return item.n > 2 && strchr("-:", item.s[item.n - 2]) && strchr("01", item.s[item.n - 1]);
}

static enum status compare_row(struct list_sample *s, const struct text *cells, size_t list, const char *split,
                               struct error *err)
{
    struct key_set shown = {0};
    struct text item;
    bool fits = true;
    struct values_items items = values_items(cells[list], split);
    while (values_next(&items, s->room, &item)) fits &= key_set_add(&shown, key_of(s, item)) != SET_NONE;
    SAMPLE_COLUMNS (c, s) {
        items = values_items(cells[c - s->columns], split);
        while (values_next(&items, s->room, &item)) {
            c->items++;
            c->shown += key_set_find(&shown, key_of(s, item)) != SET_NONE;
            c->flags += is_flag(item);
            c->marked += ends_in_label(item);
        }
    }
    key_set_close(&shown);
    return fits ? ST_OK : guess_no_memory(err);
}

static enum status compare(struct list_sample *s, const struct list_column *list, struct error *err)
{
    const char *split = separator_of(s, list);
    assert(split);
    SAMPLE_COLUMNS (c, s) c->items = c->shown = c->flags = c->marked = 0;
    for (size_t at = 0; at < s->n_cells; at += s->n_columns)
        TRY(compare_row(s, s->cells + at, (size_t)(list - s->columns), split, err));
    return ST_OK;
}

/* Whether --label names the column, alone or as NAME=COLUMN. */
static bool is_asked(const struct guess_request *q, const struct list_column *c)
{
    for (size_t k = 0; k < q->labels.n; k++) {
        const char *sign = strchr(q->labels.v[k], '=');
        if (!strcmp(sign ? sign + 1 : q->labels.v[k], c->name)) return true;
    }
    return false;
}

static bool is_part_of(const struct list_column *c, const struct list_column *list)
{
    return c->items < list->items && c->flags < c->items && 10 * c->shown >= 8 * c->items;
}

/* Whether column c clearly holds the items chosen from those in `list`, which is reason enough to read the log as
 * one row for each item. */
static bool is_label_of(const struct list_sample *s, const struct list_column *c, const struct list_column *list)
{
    if (c->items < FEWEST_ITEMS || !is_part_of(c, list)) return false;
    bool is_shown = name_tells_shown(list->name), is_chosen = name_tells_chosen(c->name);
    if (s->q->labels.n) return is_asked(s->q, c) && (is_shown || is_chosen || c->bracketed || s->q->item);
    return is_chosen || (is_shown && c->bracketed);
}

static bool has_label_of_row(const struct list_sample *s)
{
    SAMPLE_COLUMNS (c, s)
        if (guess_hints(c->name) & HINT_OUTCOME && c->items && c->flags == c->items && !separator_of(s, c)) return true;
    return false;
}

static enum status refuse(const struct list_column *c, const char *form, struct error *err)
{
    error_set(err, ST_USAGE, "column '%s' holds %s, but data.train.items needs a list of the chosen items", c->name,
              form);
    return error_hint(
        err, ST_USAGE,
        "write one row for each shown item, or two lists such as 'a b c' and 'b'; --command can convert the rows as they are read");
}

static enum status check_form(const struct list_sample *s, const struct list_column *list, struct error *err)
{
    bool picks = !s->q->labels.n, asked = is_asked(s->q, list);
    if (list->items < FEWEST_ITEMS) return ST_OK;
    if (list->marked == list->items && (asked || (picks && name_tells_shown(list->name))))
        return refuse(list, "items that end in their labels", err);
    if (list->flags == list->items && (asked || (picks && guess_hints(list->name) & HINT_OUTCOME)))
        return refuse(list, "a 0 or 1 for each item", err);
    return ST_OK;
}

/* Finds the column that lists the shown items: one whose items include those of a label column. Several may qualify,
 * since the clicked items also include the bought ones. A telling name then decides, and else the longer list. */
static enum status find_shown(struct list_sample *s, const struct list_column **best, struct error *err)
{
    size_t most = 0;
    SAMPLE_COLUMNS (list, s) {
        if (!separator_of(s, list)) continue;
        TRY(compare(s, list, err));
        if (!s->q->labels.n && has_label_of_row(s)) continue;
        TRY(check_form(s, list, err));
        size_t merit = name_tells_shown(list->name) ? SIZE_MAX - list->items : list->items;
        if (s->q->item && !strcmp(s->q->item, list->name)) merit = SIZE_MAX;
        SAMPLE_COLUMNS (c, s) {
            if (merit <= most || !is_label_of(s, c, list)) continue;
            *best = list;
            most = merit;
        }
    }
    return ST_OK;
}

/* ---- `items` ---- */

static bool has_column(const struct list_sample *s, const char *name)
{
    SAMPLE_COLUMNS (c, s)
        if (!strcmp(c->name, name)) return true;
    return guess_is_dropped(s->g, name);
}

/* Returns a name for the column that gets each shown item. A side table whose key is no column of the log describes
 * the items, so that key is a candidate. */
static const char *name_of_item(const struct list_sample *s, const struct list_column *list)
{
    const struct data_cfg *data = &s->g->data;
    if (s->q->item && strcmp(s->q->item, list->name) != 0) return guess_copy(s->g, s->q->item);
    for (size_t j = 0; j < data->n_joins; j++)
        if (!has_column(s, data->joins[j].key.text)) return data->joins[j].key.text;
    if (!has_column(s, "item_id")) return "item_id";
    return has_column(s, "shown_item_id") ? list->name : "shown_item_id";
}

static enum status take_lists(struct list_sample *s, const struct list_column *list, struct error *err)
{
    struct guess *g = s->g;
    const char **chosen = arena_take(g->arena, s->n_columns, sizeof *chosen);
    struct list_cfg labels = {.v = arena_take(g->arena, s->n_columns, sizeof *labels.v)};
    if (!chosen || !labels.v) return guess_no_memory(err);
    struct items_cfg items = {.given = true,
                              .of = list->name,
                              .split = separator_of(s, list),
                              .name = name_of_item(s, list),
                              .in = {.key = chosen, .value = chosen}};
    TRY(compare(s, list, err));
    SAMPLE_COLUMNS (c, s) {
        if (c == list || !strcmp(c->name, items.name)) continue;
        /* A label column such as the bought items may be empty in all sampled rows, so --label or a telling name
         * suffices for an empty one. */
        bool is_rare = !c->items && (is_asked(s->q, c) || name_tells_chosen(c->name));
        if (is_rare || is_part_of(c, list)) chosen[items.in.n++] = c->name;
        if (is_label_of(s, c, list)) labels.v[labels.n++] = c->name;
    }
    g->data.train.items = items;
    if (g->data.eval.files.n) g->data.eval.items = items;
    s->q->item = items.name;
    if (s->q->labels.n) return ST_OK;
    s->q->labels = labels;
    g->picked = "a list of the shown items that were chosen";
    return ST_OK;
}

enum status shown_lists_find(struct guess *g, struct guess_request *q, struct error *err)
{
    if (!q->may_retrieve || q->each_class || guess_asks_for_retrieval(q)) return ST_OK;
    if (source_is_sparse(g->data.train.format)) return ST_OK;
    struct list_sample s = {.g = g, .q = q};
    const struct list_column *list = NULL;
    struct raw_columns known;
    struct data_cfg own = g->data;
    own.n_joins = 0;
    TRY(raw_columns_read(&own, &own.train, &known, err));
    dropped_columns_hide(g, &known);
    enum status st = known.n && known.n <= MOST_COLUMNS ? read_sample(&s, &own, &known, err) : ST_OK;
    if (st == ST_OK && s.n_cells) st = find_shown(&s, &list, err);
    if (st == ST_OK && list) st = take_lists(&s, list, err);
    raw_columns_close(&known);
    mem_free(s.cells);
    mem_free(s.room);
    arena_close(&s.arena);
    return st;
}

void shown_lists_drop_unused(struct guess *g)
{
    const struct pairs_cfg *in = &g->data.train.items.in;
    for (size_t i = 0; i < in->n; i++) {
        struct guess_column *c = guess_find(g, in->key[i]);
        assert(c);
        if (c->kind != GUESS_LABEL) guess_leave_out(c, "the shown items that were chosen; --label makes it a task");
    }
}

void shown_lists_write(const struct items_cfg *items, struct buffer *b)
{
    if (!items->given) return;
    text_entry(b, ",\n    items: {of: ", items->of, "");
    if (strcmp(items->split, " ") != 0) text_entry(b, ", split: ", items->split, "");
    text_entry(b, ", name: ", items->name, ",\n            in: {");
    for (size_t i = 0; i < items->in.n; i++) {
        text_entry(b, i ? ", " : "", items->in.key[i], "");
        text_entry(b, ": ", items->in.value[i], "");
    }
    buffer_puts(b, "}}");
}
