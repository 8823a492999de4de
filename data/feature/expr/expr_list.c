/* Tests of membership: among the constants of `in`, and among the items of a list. */
#include <stdlib.h>
#include <string.h>

#include "data/feature/expr/expr_code.h"
#include "data/feature/values/values.h"

/* ---- constants ---- */

static int compare_cells(const void *a, const void *b)
{
    return expr_cell_compare(a, b);
}

/* The one spelling of all texts and numbers that are the same id. It may lie in `room`. */
static struct expr_cell as_id(const struct expr *e, const struct expr_cell *c,
                              char room[2 * VALUES_ID])
{
    const struct value v = expr_cell_value(c);
    struct text t = value_id_text(&v, room);
    if (values_normalized(e->values)) t = values_id_by(e->values, t, room + VALUES_ID);
    return expr_cell_string(t.s, t.n);
}

static bool sort_list(struct expr *e, struct expr_list *list)
{
    struct expr_cell *sorted = arena_take(e->arena, list->n, sizeof *sorted);
    if (!sorted) return false;
    for (size_t i = 0; i < list->n; i++) {
        char room[2 * VALUES_ID];
        sorted[i] = e->constants[list->first + i];
        if (sorted[i].kind != VALUE_STRING && !list->items_of) continue;
        sorted[i] = as_id(e, &sorted[i], room);
        sorted[i].u.s = arena_strndup(e->arena, sorted[i].u.s, sorted[i].n);
        if (!sorted[i].u.s) return false;
    }
    qsort(sorted, list->n, sizeof *sorted, compare_cells);
    list->sorted = sorted;
    return true;
}

bool expr_list_sort_all(struct expr *e, size_t n_lists)
{
    for (size_t i = 0; i < n_lists; i++)
        if (!sort_list(e, &e->lists[i])) return false;
    return true;
}

/* Numbers and ids, of which one is looked for. */
struct wanted {
    const struct expr_cell *sorted;
    size_t n;
};

static bool is_wanted(struct wanted w, const struct expr_cell *c)
{
    return bsearch(c, w.sorted, w.n, sizeof *c, compare_cells) != NULL;
}

/* ---- items ---- */

static bool is_wanted_id(const struct expr *e, struct wanted w, struct expr_cell c)
{
    char room[2 * VALUES_ID];
    c = as_id(e, &c, room);
    return is_wanted(w, &c);
}

static struct text without_weight(struct text item, const char *pair)
{
    size_t width = strlen(pair);
    for (size_t end = item.n; end >= width; end--)
        if (!memcmp(item.s + end - width, pair, width))
            return values_trim((struct text){item.s, end - width});
    return item;
}

/* *list becomes 1 if it has a wanted item, and otherwise 0. False when out of memory. */
static bool find_item(const struct expr *e, struct expr_list_form form, struct wanted w,
                      struct expr_scratch *scratch, struct expr_cell *list)
{
    const struct text t = {list->u.s, list->n};
    if (list->kind != VALUE_STRING) {
        *list = expr_cell_int(list->kind != VALUE_MISSING && is_wanted_id(e, w, *list));
        return true;
    }
    char *room = expr_text_take(scratch, t.n * (form.pair ? strlen(form.pair) : 1) + 1);
    if (!room) return false;
    struct values_items items =
        form.pair ? values_pairs(t, form.split, form.pair) : values_items(t, form.split);
    bool is_found = false;
    for (struct text item; !is_found && values_next(&items, room, &item);) {
        if (form.pair) item = without_weight(item, form.pair);
        is_found = is_wanted_id(e, w, expr_cell_string(item.s, item.n));
    }
    *list = expr_cell_int(is_found);
    return true;
}

/* A list also equals its own text. */
static bool find_item_or_whole(const struct expr *e, size_t column, struct wanted w,
                               struct expr_scratch *scratch, struct expr_cell *list)
{
    if (list->kind != VALUE_STRING || !is_wanted_id(e, w, *list))
        return find_item(e, e->columns[column].form, w, scratch, list);
    *list = expr_cell_int(1);
    return true;
}

/* ---- operations ---- */

bool expr_list_in(const struct expr *e, const struct expr_list *list,
                  struct expr_scratch *scratch, struct expr_cell *a)
{
    const struct wanted w = {list->sorted, list->n};
    if (list->items_of) return find_item_or_whole(e, list->items_of - 1, w, scratch, a);
    if (a->kind == VALUE_MISSING) return true;
    *a =
        expr_cell_int(a->kind == VALUE_STRING ? is_wanted_id(e, w, *a) : is_wanted(w, a));
    return true;
}

bool expr_list_equal(const struct expr *e, const struct expr_instr *at,
                     struct expr_scratch *scratch, struct expr_cell *args)
{
    char room[2 * VALUES_ID];
    size_t side = at->op == OP_ITEM_EQUALS ? 0 : 1;
    const struct expr_cell value = args[1 - side];
    args[0] = value.kind == VALUE_MISSING ? value : args[side];
    if (value.kind == VALUE_MISSING) return true;
    const struct expr_cell id = as_id(e, &value, room);
    return find_item_or_whole(e, at->arg, (struct wanted){&id, 1}, scratch, args);
}

bool expr_list_has_item(const struct expr *e, struct expr_scratch *scratch,
                        struct expr_cell *args)
{
    char room[2 * VALUES_ID];
    if (args[1].kind == VALUE_MISSING || args[2].kind == VALUE_MISSING) {
        args[0] = expr_cell_missing();
        return true;
    }
    char *split = expr_text_take(scratch, args[1].n + 1);
    if (!split) return false;
    memcpy(split, args[1].u.s, args[1].n);
    split[args[1].n] = '\0';
    const struct expr_cell id = as_id(e, &args[2], room);
    const struct wanted w = {&id, 1};
    if (*split || args[0].kind == VALUE_MISSING)
        return find_item(e, (struct expr_list_form){split, NULL}, w, scratch, args);
    args[0] = expr_cell_int(is_wanted_id(e, w, args[0])); /* nothing splits it */
    return true;
}
