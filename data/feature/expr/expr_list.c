/* Tests of membership: among the constants of `in`, and among the items of a list. */
#include <stdlib.h>
#include <string.h>

#include "data/feature/expr/expr_code.h"
#include "data/feature/values/values.h"

enum {
    FEW_IDS = 8,    /* up to so many ids are searched for in a list's raw text */
    LOOK_STEPS = 40 /* the steps of work counted for searching a list's text for one id, or for comparing an item */
};

/* ---- constants ---- */

static int compare_cells(const void *a, const void *b)
{
    return expr_cell_compare(a, b);
}

/* Converts a text or a number to the canonical text of its id, so that two spellings of one id compare equal. The
 * result may point into `room`. */
static struct expr_cell as_id(const struct expr *e, const struct expr_cell *c, char room[2 * VALUES_ID])
{
    struct text t = {c->u.s, c->n};
    if (c->kind != VALUE_STRING) {
        const struct value v = expr_cell_value(c);
        t = value_id_text(&v, room);
    }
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

/* The state of testing whether a value, or an item of a list, is among the wanted numbers or ids in sorted[n]. */
struct search {
    const struct expr *e;
    struct expr_scratch *scratch;
    struct expr_steps *steps; /* counts the work; may be NULL */
    const struct expr_cell *sorted;
    size_t n;
};

static bool is_wanted(const struct search *s, const struct expr_cell *c)
{
    return bsearch(c, s->sorted, s->n, sizeof *c, compare_cells) != NULL;
}

static bool is_wanted_id(const struct search *s, struct expr_cell c)
{
    char room[2 * VALUES_ID];
    c = as_id(s->e, &c, room);
    return is_wanted(s, &c);
}

/* ---- items ---- */

/* Counts n steps of work. Returns false once the evaluation has taken too many, after which its result does not
 * count. */
static bool take_steps(const struct search *s, uint64_t n)
{
    return !s->steps || (s->steps->taken += n) <= s->steps->most;
}

static bool has_any(struct text t, const char *bytes)
{
    for (; *bytes; bytes++)
        if (memchr(t.s, *bytes, t.n)) return true;
    return false;
}

/* Whether the list's text may hold a wanted id: a quick test, which spares splitting most lists. An item has the
 * bytes of its id, unless it has an escape or a doubled quote, or is another spelling of a number or a time. */
static bool may_have(const struct search *s, struct text list)
{
    if (s->n > FEW_IDS || !take_steps(s, s->n * (LOOK_STEPS + list.n))) return true;
    if (has_any(list, "\\")) return true;
    for (const struct expr_cell *c = s->sorted; c < s->sorted + s->n; c++) {
        const struct text id = {c->u.s, c->n};
        if (!id.n || memmem(list.s, list.n, id.s, id.n) || has_any(id, "'\"")) return true;
        if (strchr("-0123456789", id.s[0]) && has_any(list, ".eE-")) return true;
    }
    return false;
}

static struct text without_weight(struct text item, const char *pair)
{
    size_t width = strlen(pair);
    for (size_t end = item.n; end >= width; end--)
        if (!memcmp(item.s + end - width, pair, width)) return values_trim((struct text){item.s, end - width});
    return item;
}

/* Replaces *list by 1 if it has one of the items searched for, and otherwise by 0. False when out of memory. */
static bool find_item(const struct search *s, struct expr_list_form form, struct expr_cell *list)
{
    if (list->kind != VALUE_STRING) {
        *list = expr_cell_int(list->kind != VALUE_MISSING && is_wanted_id(s, *list));
        return true;
    }
    const struct text t = {list->u.s, list->n};
    *list = expr_cell_int(0);
    if (!may_have(s, t)) return true;
    if (s->steps && !take_steps(s, expr_steps_to_split(t, form.split[0]))) return true;
    char *room = expr_text_take(s->scratch, t.n * (form.pair ? strlen(form.pair) : 1) + 1);
    if (!room) return false;
    struct values_items items = form.pair ? values_pairs(t, form.split, form.pair) : values_items(t, form.split);
    for (struct text item; !list->u.i && values_next(&items, room, &item);) {
        if (form.pair) item = without_weight(item, form.pair);
        list->u.i = is_wanted_id(s, expr_cell_string(item.s, item.n));
        if (!take_steps(s, s->n > FEW_IDS ? 2 * LOOK_STEPS : LOOK_STEPS)) break;
    }
    return true;
}

/* Works as find_item(), but also matches if the list's whole text is one of the ids searched for. */
static bool find_item_or_whole(const struct search *s, size_t column, struct expr_cell *list)
{
    if (list->kind != VALUE_STRING || !is_wanted_id(s, *list)) return find_item(s, s->e->columns[column].form, list);
    *list = expr_cell_int(1);
    return true;
}

/* ---- operations ---- */

static bool test_in(struct search s, const struct expr_list *list, struct expr_cell *a)
{
    s.sorted = list->sorted;
    s.n = list->n;
    if (list->items_of) return find_item_or_whole(&s, list->items_of - 1, a);
    if (a->kind == VALUE_MISSING) return true;
    const bool is_string = a->kind == VALUE_STRING;
    const bool is_listed = is_string ? is_wanted_id(&s, *a) : is_wanted(&s, a);
    if (is_string && !is_listed)
        expr_watch_unequal(s.scratch, s.e, list->site, (struct text){a->u.s, a->n}, s.sorted, s.n);
    *a = expr_cell_int(is_listed);
    return true;
}

static bool test_equal(struct search s, const struct expr_instr *at, struct expr_cell *args)
{
    char room[2 * VALUES_ID];
    size_t side = at->op == OP_ITEM_EQUALS ? 0 : 1;
    const struct expr_cell value = args[1 - side];
    args[0] = value.kind == VALUE_MISSING ? value : args[side];
    if (value.kind == VALUE_MISSING) return true;
    const struct expr_cell id = as_id(s.e, &value, room);
    s.sorted = &id;
    return find_item_or_whole(&s, at->arg, args);
}

static bool test_has_item(struct search s, struct expr_cell *args)
{
    char room[2 * VALUES_ID];
    if (args[1].kind == VALUE_MISSING || args[2].kind == VALUE_MISSING) {
        args[0] = expr_cell_missing();
        return true;
    }
    char *split = expr_text_take(s.scratch, args[1].n + 1);
    if (!split) return false;
    memcpy(split, args[1].u.s, args[1].n);
    split[args[1].n] = '\0';
    const struct expr_cell id = as_id(s.e, &args[2], room);
    s.sorted = &id;
    if (*split || args[0].kind == VALUE_MISSING) return find_item(&s, (struct expr_list_form){split, NULL}, args);
    args[0] = expr_cell_int(is_wanted_id(&s, args[0])); /* without a separator, the cell is one item */
    return true;
}

bool expr_list_test(const struct expr *e, const struct expr_instr *at, struct expr_scratch *scratch,
                    struct expr_steps *steps, struct expr_cell *args)
{
    const struct search s = {e, scratch, steps, .n = 1};
    if (at->op == OP_HAS_ITEM) return test_has_item(s, args);
    if (at->op != OP_IN && at->op != OP_NOT_IN) return test_equal(s, at, args);
    if (!test_in(s, &e->lists[at->arg], args)) return false;
    if (at->op == OP_NOT_IN && args->kind != VALUE_MISSING) args->u.i = !args->u.i;
    return true;
}
