/* Matches the columns of batches with the wanted names, and converts their values. */
#include "data/raw/parquet/arrow_rows.h"

#include <fnmatch.h>
#include <math.h>
#include <stdio.h>

#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"
#include "data/feature/feature_uses.h"
#include "data/feature/values/values.h"
#include "data/raw/format/raw_cells.h"
#include "data/raw/parquet/arrow_text.h"
#include "common/base/text/shortest.h"

/* A distinct wanted name, and the memory of its value in the current row. */
struct cell {
    const struct arrow_column *column; /* NULL if it is absent, or the key of a map */
    enum column_use use;
    bool is_numeric; /* as in values_present_as() */
    struct raw_typed typed;
    const char *split, *pair, *gap; /* of the features that read it as a list */
    struct buffer text;
    float *vector;
    float *of_half; /* [65536] the value of each float16 that has occurred, or 0 */
    struct text *items;
    uint64_t *keys;           /* of the batch's dictionary; 0 for an entry that is read as text */
    struct buffer dictionary; /* the offsets and strings that the keys are of */
    size_t vector_capacity, items_capacity, keys_capacity;
};

/* A column of the commonest kinds, with all that a row needs of it in one place: ASCII
 * strings, ids from a dictionary, and integers that stay typed. */
struct plain_column {
    const struct arrow_column *column;
    const char *indices; /* 32-bit, into a dictionary; NULL if there is none */
    const char *values;  /* numbers, or the 32-bit offsets of strings */
    const char *data;
    uint64_t base;
    struct raw_field *field;
    struct text *text;
    struct cell *cell;
};

struct arrow_rows {
    struct raw_cells cells;
    struct cell *v;         /* [cells.names.n] */
    struct raw_names outer; /* the structs and maps that wanted names may be inside of */
    const struct values_cfg *values;
    struct arrow_writer writer;
    struct buffer name; /* the dotted name of the column or member at hand */
    /* The batch's columns whose members differ from row to row. */
    struct varying_column {
        const struct arrow_column *column;
        size_t name; /* index into outer */
    } * varying;
    size_t n_varying, varying_capacity;
    /* The cells by their kind in the current batch; each array is [cells.names.n]. */
    struct plain_column *strings, *integers, *keys;
    size_t *others;
    size_t n_strings, n_integers, n_keys, n_others;
    struct values_screen screen;
    struct raw_fault *fault; /* of the current row */
    bool no_memory;
};

static const struct text empty = {"", 0};

/* ---- what is wanted ---- */

static const struct feature_cfg *list_feature(const struct source_cfg *source, const char *column)
{
    for (size_t i = 0; i < source->n_features; i++) {
        const struct feature_cfg *f = &source->features[i];
        if (f->split || f->weight_split)
            for (size_t k = 0; k < (f->column ? 1 : f->names.n); k++) {
                const char *pattern = f->column ? f->column : f->names.v[k];
                if (!strcmp(pattern, column) || !fnmatch(pattern, column, 0)) return f;
            }
    }
    return NULL;
}

/* Whether the text of a typed value could be in the list of missing values. */
static bool may_be_listed(const struct list_cfg *missing)
{
    for (size_t i = 0; i < missing->n; i++) {
        struct value number;
        struct text t = raw_text_of(missing->v[i]);
        char id[VALUES_ID];
        if (text_number(values_id(t, id), &number) || t.s[0] == '[' || strchr(t.s, ',')) return true;
    }
    return false;
}

static const struct list_cfg *own_missing(const struct raw_wanted *want, size_t i)
{
    return want->missing ? want->missing[i] : NULL;
}

static enum column_use use_of(const struct raw_cells *cells, size_t index)
{
    const struct raw_wanted *want = &cells->want;
    enum column_use use = want->uses ? want->uses[cells->first[index]] : COLUMN_TEXT;
    for (uint32_t i = cells->first[index]; use && i != RAW_NO_COLUMN; i = cells->next[i]) {
        const struct list_cfg *own = own_missing(want, i);
        if (use != COLUMN_KEY && may_be_listed(own ? own : &want->source->missing)) return COLUMN_TEXT;
        use = feature_uses_merge(use, want->uses[i]);
    }
    return use;
}

static enum status plan(struct arrow_rows *r, struct error *err)
{
    const struct raw_names *names = &r->cells.names;
    struct arena *arena = &r->cells.arena;
    ARENA_ARRAY(arena, r->v, names->n + 1);
    ARENA_ARRAY(arena, r->strings, names->n + 1);
    ARENA_ARRAY(arena, r->integers, names->n + 1);
    ARENA_ARRAY(arena, r->keys, names->n + 1);
    ARENA_ARRAY(arena, r->others, names->n + 1);
    TRY(arena_status(arena, "columns", err));
    values_screen_init(&r->screen, r->values, &r->cells.want.source->missing);
    for (size_t i = 0; i < names->n; i++) {
        const char *name = names->v[i];
        const struct feature_cfg *f = list_feature(r->cells.want.source, name);
        r->v[i].use = use_of(&r->cells, i);
        r->v[i].is_numeric = raw_wanted_is_numeric(&r->cells.want, r->cells.first[i]);
        r->v[i].split = f ? f->split : NULL;
        r->v[i].pair = f ? f->weight_split : NULL;
        r->v[i].gap = f ? raw_cells_gap(r->cells.want.source, name) : NULL;
        size_t index;
        for (const char *dot = name; (dot = strchr(dot, '.')); dot++)
            TRY(raw_names_add(&r->outer, (struct text){name, (size_t)(dot - name)}, &index, err));
    }
    return ST_OK;
}

enum status arrow_rows_create(const struct raw_wanted *want, struct arrow_rows **out, struct error *err)
{
    struct arrow_rows *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "columns", sizeof *r);
    r->values = r->writer.values = want->source->values;
    enum status st = raw_cells_init(&r->cells, want, err);
    if (st == ST_OK) st = plan(r, err);
    if (st == ST_OK)
        *out = r;
    else
        arrow_rows_destroy(r);
    return st;
}

void arrow_rows_destroy(struct arrow_rows *r)
{
    if (!r) return;
    for (size_t i = 0; r->v && i < r->cells.names.n; i++) {
        buffer_close(&r->v[i].text);
        mem_free(r->v[i].vector);
        mem_free(r->v[i].of_half);
        mem_free(r->v[i].items);
        mem_free(r->v[i].keys);
        buffer_close(&r->v[i].dictionary);
    }
    mem_free(r->varying);
    raw_cells_close(&r->cells);
    raw_names_close(&r->outer);
    buffer_close(&r->writer.scalar);
    buffer_close(&r->name);
    mem_free(r);
}

/* ---- names ---- */

/* Replaces what follows the first `outer` bytes of the current name. */
static struct text set_name(struct arrow_rows *r, size_t outer, struct text member)
{
    r->name.n = outer;
    buffer_add(&r->name, member.s, member.n);
    return r->name.failed ? empty : (struct text){r->name.text, r->name.n};
}

/* Returns the length after which the names of the current column's members follow. */
static size_t enter(struct arrow_rows *r)
{
    buffer_puts(&r->name, ".");
    return r->name.n;
}

static bool has_members(const struct arrow_column *c)
{
    return c->type == ARROW_STRUCT || c->type == ARROW_MAP;
}

static bool may_have_members(const struct arrow_column *c)
{
    if (c->type == ARROW_UNION)
        for (size_t i = 0; i < c->n_children; i++)
            if (has_members(&c->children[i])) return true;
    return has_members(c);
}

static enum status memory_status(const struct arrow_rows *r, struct error *err)
{
    bool failed = r->no_memory || r->name.failed || r->writer.scalar.failed;
    return failed ? mem_error(err, "the values of a row", r->writer.scalar.n) : ST_OK;
}

typedef enum status member_visitor(struct arrow_rows *r, struct text name, struct arrow_value v, void *arg,
                                   struct error *err);

/* Visits the members of a struct or a map whose own name is the current one. */
static enum status visit_members(struct arrow_rows *r, struct arrow_value v, member_visitor *visit, void *arg,
                                 struct error *err)
{
    if (!v.column || !has_members(v.column)) return ST_OK;
    size_t outer = enter(r);
    const struct arrow_column *children = v.column->children;
    if (v.column->type == ARROW_STRUCT) {
        for (size_t k = 0; k < v.column->n_children; k++)
            TRY(visit(r, set_name(r, outer, children[k].name), arrow_at(&children[k], v.i), arg, err));
        return ST_OK;
    }
    struct arrow_span entries = arrow_items(v);
    for (size_t i = entries.begin; i < entries.end; i++) {
        struct text key = arrow_text(&r->writer, arrow_at(&children->children[0], i));
        if (key.s) TRY(visit(r, set_name(r, outer, key), arrow_at(&children->children[1], i), arg, err));
    }
    return ST_OK;
}

/* Whether a feature reads the column with the current name as ids with weights. */
static bool is_weighted(const struct arrow_rows *r)
{
    if (r->name.failed) return false;
    const struct feature_cfg *f = list_feature(r->cells.want.source, r->name.text);
    return f && f->weight_split;
}

static enum status add_name(struct arrow_rows *r, struct text name, struct arrow_value v, void *names,
                            struct error *err)
{
    size_t index;
    if (v.column && has_members(v.column) && !is_weighted(r)) return visit_members(r, v, add_name, names, err);
    return raw_names_add(names, name, &index, err);
}

static enum status add_names(struct arrow_rows *r, const struct arrow_column *parent, size_t outer,
                             struct raw_names *out, struct error *err)
{
    for (size_t k = 0, index; k < parent->n_children; k++) {
        const struct arrow_column *c = &parent->children[k];
        struct text name = set_name(r, outer, c->name);
        if (!may_have_members(c) || is_weighted(r)) {
            TRY(raw_names_add(out, name, &index, err));
        } else if (c->type == ARROW_STRUCT) {
            TRY(add_names(r, c, enter(r), out, err));
        } else {
            for (size_t i = 0; i < c->n; i++)
                if (arrow_at(c, i).column) TRY(add_name(r, set_name(r, outer, c->name), arrow_at(c, i), out, err));
        }
    }
    return ST_OK;
}

enum status arrow_rows_names(struct arrow_rows *r, const struct arrow_batch *batch, struct raw_names *out,
                             struct error *err)
{
    r->writer.from_frame = batch->from_frame;
    TRY(add_names(r, batch->columns, 0, out, err));
    return memory_status(r, err);
}

/* ---- binding ---- */

static const struct arrow_column *find_unsupported(const struct arrow_column *c)
{
    const struct arrow_column *found = c->type == ARROW_UNSUPPORTED ? c : NULL;
    for (size_t i = 0; !found && i < c->n_children; i++) found = find_unsupported(&c->children[i]);
    return found;
}

static enum status bind_cell(struct cell *cell, const struct arrow_column *c, struct text name, struct error *err)
{
    char shown[200], format[64];
    const struct arrow_column *unsupported = find_unsupported(c);
    if (!cell->column && !unsupported) {
        cell->column = c;
        return ST_OK;
    }
    raw_text_print(name, 48, shown, sizeof shown);
    if (!unsupported) {
        error_set(err, ST_DATA, "the file has two columns named '%s'", shown);
        return error_hint(err, ST_DATA, "rename one of them");
    }
    raw_text_print(unsupported->format, 12, format, sizeof format);
    error_set(err, ST_DATA, "column '%s' has the Arrow format '%s', which is not supported", shown, format);
    return error_hint(err, ST_DATA, "cast it to a number, a string or a plain list");
}

static enum status bind_members(struct arrow_rows *r, const struct arrow_column *parent, size_t outer,
                                struct error *err)
{
    for (size_t k = 0; k < parent->n_children; k++) {
        const struct arrow_column *c = &parent->children[k];
        struct text name = set_name(r, outer, c->name);
        size_t index = raw_names_find(&r->cells.names, name);
        if (index != SIZE_MAX) TRY(bind_cell(&r->v[index], c, name, err));
        index = may_have_members(c) ? raw_names_find(&r->outer, name) : SIZE_MAX;
        if (index == SIZE_MAX) continue;
        if (c->type == ARROW_STRUCT) {
            TRY(bind_members(r, c, enter(r), err));
            continue;
        }
        TRY(ARRAY_NEED(r->varying, r->varying_capacity, r->n_varying + 1, "columns", err));
        r->varying[r->n_varying++] = (struct varying_column){c, index};
    }
    return ST_OK;
}

/* Whether the dictionary is that of the previous batch, as it is within a row group. */
static bool is_known_dictionary(struct buffer *known, const struct arrow_column *entries)
{
    size_t offsets = (entries->n + 1) * entries->width;
    size_t strings = arrow_unsigned(entries, entries->n) - entries->base;
    if (!known->failed && known->n == offsets + strings && !memcmp(known->text, entries->values, offsets) &&
        !memcmp(known->text + offsets, entries->data, strings))
        return true;
    buffer_clear(known);
    buffer_add(known, entries->values, offsets);
    buffer_add(known, entries->data, strings);
    return false;
}

/* Hashes the entries of a dictionary, so that its rows need not be. */
static bool find_keys(struct arrow_rows *r, struct cell *cell, const struct arrow_column *entries)
{
    if (!ARRAY_RESERVE(cell->keys, cell->keys_capacity, entries->n)) return false;
    if (is_known_dictionary(&cell->dictionary, entries)) return true;
    for (size_t i = 0; i < entries->n; i++) {
        struct text t = arrow_bytes((struct arrow_value){entries, i});
        bool plain = (entries->ascii || raw_text_is_ascii(t)) && values_screen_present(&r->screen, false, &t);
        cell->keys[i] = plain ? feature_uses_key(r->values, t) : 0;
    }
    return true;
}

/* Returns false if the cell needs the general path. */
static bool add_plain(struct arrow_rows *r, size_t index)
{
    struct cell *cell = &r->v[index];
    const struct arrow_column *c = cell->column;
    size_t i = r->cells.first[index];
    if (!c || c->parent->parent || c->parent->valid || r->cells.next[i] != RAW_NO_COLUMN ||
        own_missing(&r->cells.want, i) || raw_wanted_has_comma_items(&r->cells.want, i))
        return false;
    bool coded = c->type == ARROW_DICTIONARY && c->width == 4 && !c->children->valid;
    const struct arrow_column *of = coded ? c->children : c;
    const struct plain_column plain = {c,        coded ? c->values : NULL, of->values,         of->data,
                                       of->base, &r->cells.fields[i],      &r->cells.texts[i], cell};
    if (coded && cell->use == COLUMN_KEY && of->type == ARROW_STRING && find_keys(r, cell, of)) {
        r->keys[r->n_keys++] = plain;
        return true;
    }
    if (of->type == ARROW_STRING && of->width == 4 && of->ascii) {
        *plain.field = (struct raw_field){.v = plain.text};
        r->strings[r->n_strings++] = plain;
        return true;
    }
    if (c->type != ARROW_INT || (cell->use != COLUMN_FLOAT && cell->use != COLUMN_NUMBER)) return false;
    plain.field->v = &empty;
    cell->typed.number.kind = VALUE_INT;
    r->integers[r->n_integers++] = plain;
    return true;
}

enum status arrow_rows_bind(struct arrow_rows *r, const struct arrow_batch *batch, struct error *err)
{
    r->writer.from_frame = batch->from_frame;
    r->n_varying = 0;
    for (size_t i = 0; i < r->cells.names.n; i++) r->v[i].column = NULL;
    TRY(bind_members(r, batch->columns, 0, err));
    r->n_strings = r->n_integers = r->n_keys = r->n_others = 0;
    for (size_t i = 0; i < r->cells.names.n; i++)
        if (!add_plain(r, i)) r->others[r->n_others++] = i;
    return memory_status(r, err);
}

const char *arrow_rows_absent(const struct arrow_rows *r)
{
    for (size_t i = 0; i < r->cells.names.n; i++) {
        const char *name = r->cells.names.v[i];
        if (!r->v[i].column && !strchr(name, '.')) return name;
    }
    return NULL;
}

/* ---- values as text ---- */

static void reject(struct arrow_rows *r, const struct cell *cell, const char *why, struct text excerpt)
{
    char name[170];
    raw_text_print(raw_text_of(r->cells.names.v[cell - r->v]), 40, name, sizeof name);
    snprintf(r->fault->why, sizeof r->fault->why, "%.60s: %s", name, why);
    r->fault->offset = SIZE_MAX;
    r->fault->excerpt = excerpt;
}

static struct text cell_text(struct arrow_rows *r, const struct cell *cell)
{
    r->no_memory |= cell->text.failed;
    return cell->text.n && !cell->text.failed ? (struct text){cell->text.text, cell->text.n} : empty;
}

/* Checks and composes the text that begins at `from` in the cell's buffer. */
static void normalize(struct arrow_rows *r, struct cell *cell, size_t from)
{
    if (cell->text.failed || cell->text.n == from) return;
    struct text t = {cell->text.text + from, cell->text.n - from};
    if (!values_normalized(r->values) || raw_text_is_ascii(t)) return;
    if (!raw_text_is_utf8(t))
        reject(r, cell, "the string is not valid UTF-8", (struct text){0});
    else if (values_may_compose(t))
        cell->text.n = from + values_compose(cell->text.text + from, t.n);
}

static bool has_nested_item(struct arrow_value list)
{
    struct arrow_span items = arrow_items(list);
    if (items.column->type < ARROW_LIST) return false;
    for (size_t i = items.begin; i < items.end; i++) {
        struct arrow_value item = arrow_at(items.column, i);
        if (item.column && arrow_is_nested(item.column)) return true;
    }
    return false;
}

static void write_nested(struct arrow_rows *r, struct cell *cell, struct arrow_value v)
{
    bool normalized = values_normalized(r->values), list = arrow_is_list(v.column);
    if (!normalized && cell->split && (list || cell->pair))
        arrow_text_joined(&r->writer, v, cell->split, cell->pair, cell->gap, &cell->text);
    else
        arrow_text_json(&r->writer, v, cell->pair != NULL, &cell->text);
    if (normalized && cell->split && !cell->pair && (!list || has_nested_item(v)))
        reject(r, cell,
               "expected a list of single values: flatten it, or set weight_split for ids "
               "with weights",
               cell_text(r, cell));
    if (list && (raw_cells_readers(&r->cells, (size_t)(cell - r->v)) & READ_AS_SINGLE))
        reject(r, cell, RAW_NOT_SINGLE, cell_text(r, cell));
    if (cell->text.n > ARROW_TEXT_LIMIT) reject(r, cell, "the value is longer than 16 MiB as text", (struct text){0});
}

/* The result's `s` is NULL if the value is missing. */
static struct text text_of(struct arrow_rows *r, struct cell *cell, struct arrow_value v)
{
    const struct arrow_column *c = v.column;
    if (c->type == ARROW_STRING) {
        struct text t = arrow_bytes(v);
        if (c->ascii || raw_text_is_ascii(t)) return t;
    }
    cell->text.n = 0;
    if (arrow_is_nested(c)) {
        write_nested(r, cell, v);
    } else {
        struct text t = arrow_text(&r->writer, v);
        if (!t.s) return t;
        buffer_add(&cell->text, t.s, t.n);
        if (!cell->text.failed && arrow_text_may_have_fraction(c)) values_use_decimal(r->values, cell->text.text, t.n);
    }
    normalize(r, cell, 0);
    return cell_text(r, cell);
}

/* ---- typed values; each function returns false if the text is needed after all ---- */

static bool take_number(const struct arrow_rows *r, enum column_use use, struct arrow_value v, struct value *out)
{
    const struct arrow_column *c = v.column;
    out->kind = VALUE_INT;
    if (c->type == ARROW_INT || c->type == ARROW_UINT) {
        out->i = c->type == ARROW_INT ? arrow_signed(c, v.i) : (int64_t)arrow_unsigned(c, v.i);
        return c->type == ARROW_INT || out->i >= 0;
    }
    bool plain = r->writer.from_frame || values_normalized(r->values);
    if (c->type == ARROW_BOOL) out->i = arrow_bit(c, c->values, v.i);
    if (c->type != ARROW_FLOAT) return c->type == ARROW_BOOL && plain;
    double x = arrow_float(v);
    if (!(fabs(x) < 0x1p53)) return false;
    /* The shortest decimal of a float32 rounds to that float32 again. */
    if (c->width == 2 || (c->width == 4 && use == COLUMN_NUMBER)) x = shortest_of(x, c->width).value;
    out->i = (int64_t)x;
    out->f = x;
    if (!plain || (double)out->i != x) out->kind = VALUE_FLOAT;
    return true;
}

/* The usual vector, of float32 or float16 numbers without nulls. Zeros and extreme values have rules
 * of their own, and the shortest decimal of a float16 is too slow to find each time. */
static bool take_floats(struct arrow_rows *r, struct cell *cell, struct arrow_span items)
{
    const struct arrow_column *c = items.column;
    if (c->type != ARROW_FLOAT || c->valid || c->width > sizeof(float)) return false;
    const bool are_halves = c->width < sizeof(float);
    if (are_halves && !cell->of_half) cell->of_half = mem_zeroed(UINT16_MAX + 1, sizeof(float));
    if (are_halves && !cell->of_half) return false;
    float *to = cell->vector;
    for (size_t i = items.begin; i < items.end; i++, to++) {
        float *known = are_halves ? &cell->of_half[arrow_load(c->values + 2 * i, 2)] : NULL;
        memcpy(to, known ? (const char *)known : c->values + i * sizeof *to, sizeof *to);
        if (fabsf(*to) > 0 && fabsf(*to) < 0x1p53f) continue;
        struct value x;
        if (!take_number(r, COLUMN_FLOAT, (struct arrow_value){c, i}, &x)) return false;
        *to = (float)(x.kind == VALUE_INT ? (double)x.i : x.f);
        if (known) *known = *to;
    }
    return true;
}

static bool take_vector(struct arrow_rows *r, struct cell *cell, struct arrow_span items)
{
    size_t n = items.end - items.begin;
    if (!ARRAY_RESERVE(cell->vector, cell->vector_capacity, n)) return false;
    cell->typed = (struct raw_typed){.vector = cell->vector, .n = n};
    if (take_floats(r, cell, items)) return true;
    for (size_t i = 0; i < n; i++) {
        struct arrow_value item = arrow_at(items.column, items.begin + i);
        struct value x = {.kind = VALUE_FLOAT, .f = (double)NAN};
        if (item.column && !take_number(r, COLUMN_FLOAT, item, &x)) return false;
        cell->vector[i] = (float)(x.kind == VALUE_INT ? (double)x.i : x.f);
    }
    return true;
}

static bool take_items(struct arrow_rows *r, struct cell *cell, struct arrow_span items)
{
    size_t n = items.end - items.begin, kept = 0;
    if (!ARRAY_RESERVE(cell->items, cell->items_capacity, n)) return false;
    cell->text.n = 0;
    for (size_t i = 0; i < n; i++) {
        struct arrow_value item = arrow_at(items.column, items.begin + i);
        if (item.column && arrow_is_nested(item.column)) return false;
        struct text t = arrow_text(&r->writer, item);
        size_t from = cell->text.n;
        if (t.s) buffer_add(&cell->text, t.s, t.n);
        if (cell->text.n > ARROW_TEXT_LIMIT) return false;
        normalize(r, cell, from);
        cell->items[i].n = cell->text.n - from;
    }
    /* Only now has the buffer its final address. */
    const char *at = cell_text(r, cell).s;
    for (size_t i = 0; i < n && !r->no_memory; i++) {
        struct text item = {at, cell->items[i].n};
        at += item.n;
        item = values_trim(item);
        if (!values_missing(item)) cell->items[kept++] = item;
    }
    cell->typed = (struct raw_typed){.items = cell->items, .n = kept};
    return true;
}

static bool take_typed(struct arrow_rows *r, struct cell *cell, struct arrow_value v)
{
    if (cell->use == COLUMN_FLOAT || cell->use == COLUMN_NUMBER)
        return take_number(r, cell->use, v, &cell->typed.number);
    if (cell->use == COLUMN_KEY || !arrow_is_list(v.column)) return false;
    const struct arrow_span items = arrow_items(v);
    if (cell->use == COLUMN_VECTOR) return take_vector(r, cell, items);
    /* A list whose only item is a marker may be missing as a whole. */
    return take_items(r, cell, items) &&
           (cell->typed.n != 1 || !values_in_list(&r->cells.want.source->missing, cell->items[0]));
}

/* ---- rows ---- */

/* The value that a list stands for, which is often the list itself. */
static struct arrow_value unwrapped(struct arrow_rows *r, size_t index, struct arrow_value list)
{
    if (!(raw_cells_readers(&r->cells, index) & READ_UNWRAPPED)) return list;
    const struct arrow_span items = arrow_items(list);
    if (items.end - items.begin > 1 || has_nested_item(list)) return list;
    return items.end > items.begin ? arrow_at(items.column, items.begin) : (struct arrow_value){0};
}

/* Sets all wanted columns that have the name with this index. */
static void put(struct arrow_rows *r, size_t index, struct arrow_value v)
{
    struct raw_cells *cells = &r->cells;
    struct cell *cell = &r->v[index];
    if (v.column && arrow_is_list(v.column)) v = unwrapped(r, index, v);
    bool typed = v.column && cell->use != COLUMN_TEXT && take_typed(r, cell, v);
    struct text t = v.column && !typed ? text_of(r, cell, v) : (struct text){0};
    for (uint32_t i = cells->first[index]; i != RAW_NO_COLUMN; i = cells->next[i]) {
        if (!t.s) {
            cells->fields[i] =
                (struct raw_field){cell->column || typed ? &empty : NULL, typed, typed ? &cell->typed : NULL};
            continue;
        }
        cells->texts[i] = t;
        bool present = own_missing(&cells->want, i) ? raw_wanted_present(&cells->want, i, &cells->texts[i])
                                                    : raw_wanted_screen(&cells->want, i, &r->screen, &cells->texts[i]);
        cells->fields[i] = (struct raw_field){.v = &cells->texts[i], .n = present};
    }
}

static enum status put_member(struct arrow_rows *r, struct text name, struct arrow_value v, void *arg,
                              struct error *err)
{
    size_t index = raw_names_find(&r->cells.names, name);
    if (index != SIZE_MAX && !r->v[index].column) put(r, index, v);
    return visit_members(r, v, put_member, arg, err);
}

/* The value of a column, which is null inside a null struct. */
static struct arrow_value value_in_row(const struct arrow_column *c, size_t row)
{
    for (const struct arrow_column *outer = c->parent; outer; outer = outer->parent)
        if (!arrow_is_valid(outer, row)) return (struct arrow_value){0};
    return arrow_at(c, row);
}

/* A row reads too many buffers side by side for the processor to notice their order. */
enum { PREFETCH_BYTES = 128 };

static void put_strings(struct arrow_rows *r, size_t row)
{
    for (const struct plain_column *p = r->strings, *end = p + r->n_strings; p < end; p++) {
        if (UNLIKELY(!arrow_is_valid(p->column, row))) {
            p->field->n = 0;
            continue;
        }
        const char *own = (p->indices ? p->indices : p->values) + 4 * row;
        const char *offsets = p->indices ? p->values + 4 * arrow_load(own, 4) : own;
        uint64_t begin = arrow_load(offsets, 4);
        *p->text = (struct text){p->data + (begin - p->base), arrow_load(offsets + 4, 4) - begin};
        __builtin_prefetch(own + PREFETCH_BYTES);
        __builtin_prefetch(p->text->s + PREFETCH_BYTES);
        p->field->n = values_screen_present(&r->screen, p->cell->is_numeric, p->text);
    }
}

static void put_keys(struct arrow_rows *r, size_t row)
{
    for (const struct plain_column *p = r->keys, *end = p + r->n_keys; p < end; p++) {
        struct cell *cell = p->cell;
        const char *index = p->indices + 4 * row;
        __builtin_prefetch(index + PREFETCH_BYTES);
        cell->typed.key = arrow_is_valid(p->column, row) ? cell->keys[arrow_load(index, 4)] : 0;
        *p->field = (struct raw_field){&empty, 1, &cell->typed};
        if (!cell->typed.key) put(r, (size_t)(cell - r->v), arrow_at(p->column, row));
    }
}

static void put_integers(struct arrow_rows *r, size_t row)
{
    for (const struct plain_column *p = r->integers, *end = p + r->n_integers; p < end; p++) {
        const struct raw_typed *const typed[] = {NULL, &p->cell->typed};
        __builtin_prefetch(p->values + p->column->width * row + PREFETCH_BYTES);
        p->cell->typed.number.i = arrow_signed(p->column, row);
        p->field->n = arrow_is_valid(p->column, row);
        p->field->typed = typed[p->field->n]; /* nulls follow no pattern, so no branch */
    }
}

enum status arrow_rows_get(struct arrow_rows *r, size_t row, const struct raw_field **fields, struct raw_fault *fault,
                           struct error *err)
{
    r->fault = fault;
    fault->why[0] = '\0';
    put_strings(r, row);
    put_keys(r, row);
    put_integers(r, row);
    for (size_t i = 0; i < r->n_others; i++) {
        const struct arrow_column *c = r->v[r->others[i]].column;
        put(r, r->others[i], c ? value_in_row(c, row) : (struct arrow_value){0});
    }
    for (size_t i = 0; i < r->n_varying; i++) {
        set_name(r, 0, raw_text_of(r->outer.v[r->varying[i].name]));
        TRY(visit_members(r, value_in_row(r->varying[i].column, row), put_member, NULL, err));
    }
    *fields = fault->why[0] ? NULL : r->cells.fields;
    return memory_status(r, err);
}
