/* Matches the columns of batches with the wanted names, and makes fields of their values. */
#include "data/raw/parquet/arrow_rows.h"

#include <stdio.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/text/raw_text.h"
#include "data/raw/format/raw_cells.h"
#include "data/raw/parquet/arrow_datum.h"
#include "data/raw/parquet/exact_value.h"

/* One distinct name among the requested columns, and how it is read from the current batch. */
struct cell {
    const struct arrow_column *column; /* the batch's column of this name; NULL if absent or a map's key */
    const struct field_form *form;     /* how values are parsed; set by the first request for this name */
    float *of_half;                    /* [65536] the value of each float16 that has occurred, or 0 */
    uint64_t *keys;                    /* the key of each entry of the batch's dictionary; 0 if it is read as text */
    size_t keys_capacity;
    struct buffer dictionary;  /* the offsets and strings from which `keys` were computed */
    struct arrow_value of_key; /* the current row's value, if the name is a map's key */
};

/* A column that is read on the fast path, with all the pointers that reading a row needs. That path takes the
 * commonest kinds: ASCII strings, ids from a dictionary, and numbers that need no conversion to text. */
struct plain_column {
    const struct arrow_column *column;
    const char *indices; /* 32-bit, into a dictionary; NULL if there is none */
    const char *values;  /* numbers, or the offsets of strings */
    size_t width;        /* bytes of one number or offset */
    const char *data;
    uint64_t base;
    struct raw_field *field;
    struct field_room *room;
    struct cell *cell;
};

struct arrow_rows {
    struct raw_cells cells;
    struct cell *v;         /* [cells.names.n] how each requested column is read */
    struct raw_names outer; /* the structs and maps that may contain a requested column, as "a" does for "a.b" */
    struct arrow_reading reading;
    struct buffer name;  /* the dotted name of the column or member at hand */
    struct buffer exact; /* the result of arrow_rows_exact() */
    /* The batch's nested columns whose members can differ from row to row, such as maps. The requested names must be
     * looked up in each of their rows. */
    struct varying_column {
        const struct arrow_column *column;
        size_t name; /* the index of the column's name in the list `outer` */
    } * varying;
    size_t n_varying, varying_capacity;
    /* The requested columns by their kind in the current batch; each array is [cells.names.n]. */
    struct plain_column *strings, *keys, *integers, *floats;
    size_t *others;
    size_t n_strings, n_keys, n_integers, n_floats, n_others;
    struct values_screen screen;
    struct raw_fault *fault; /* of the current row */
};

static const struct text empty = {"", 0};

/* ---- what is wanted ---- */

static enum status plan(struct arrow_rows *r, struct error *err)
{
    const struct raw_names *names = &r->cells.names;
    struct arena *arena = &r->cells.arena;
    ARENA_ARRAY(arena, r->v, names->n + 1);
    ARENA_ARRAY(arena, r->strings, names->n + 1);
    ARENA_ARRAY(arena, r->integers, names->n + 1);
    ARENA_ARRAY(arena, r->floats, names->n + 1);
    ARENA_ARRAY(arena, r->keys, names->n + 1);
    ARENA_ARRAY(arena, r->others, names->n + 1);
    TRY(arena_status(arena, "columns", err));
    values_screen_init(&r->screen, r->reading.values, &r->cells.want.source->missing);
    for (size_t i = 0; i < names->n; i++) {
        const char *name = names->v[i];
        r->v[i].form = &r->cells.forms[r->cells.first[i]];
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
    r->reading = (struct arrow_reading){.values = want->source->values, .arena = &r->cells.row};
    enum status st = raw_cells_init_typed(&r->cells, want, err);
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
        mem_free(r->v[i].of_half);
        mem_free(r->v[i].keys);
        buffer_close(&r->v[i].dictionary);
    }
    mem_free(r->varying);
    raw_cells_close(&r->cells);
    raw_names_close(&r->outer);
    buffer_close(&r->name);
    buffer_close(&r->exact);
    mem_free(r);
}

/* ---- names ---- */

/* Sets the dotted column name r->name to its first `outer` bytes, such as "user.", followed by `member`. Returns
 * that name. */
static struct text set_name(struct arrow_rows *r, size_t outer, struct text member)
{
    r->name.n = outer;
    buffer_add(&r->name, member.s, member.n);
    return r->name.failed ? empty : (struct text){r->name.text, r->name.n};
}

/* Descends into a struct or a map: appends a dot to the current name, as in "outer.". Returns the new length, at
 * which a member's name begins. */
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
    if (r->exact.failed) return mem_error(err, "a kept value", r->exact.n);
    return r->name.failed ? mem_error(err, "the names of columns", r->name.n) : raw_cells_status(&r->cells, err);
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
        char buf[VALUES_ID];
        const struct arrow_value own = arrow_at(&children->children[0], i);
        const bool is_string = own.column && own.column->type == ARROW_STRING;
        const struct datum typed = arrow_datum(&r->reading, is_string ? (struct arrow_value){0} : own);
        const struct text key = is_string ? arrow_bytes(own) : datum_text(r->reading.values, &typed, buf);
        if (key.s) TRY(visit(r, set_name(r, outer, key), arrow_at(&children->children[1], i), arg, err));
    }
    return ST_OK;
}

/* Whether a feature reads the column with the current name as ids with weights. */
static bool is_weighted(const struct arrow_rows *r)
{
    if (r->name.failed) return false;
    const struct feature_cfg *f = raw_cells_list_feature(r->cells.want.source, r->name.text);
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
    r->reading.from_frame = batch->from_frame;
    raw_cells_next_row(&r->cells);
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
        /* With `data.values: as_written`, do not hash an entry in advance if the features would warn about its
         * spelling. They can only do so if they get its text. */
        plain = plain && (values_normalized(r->reading.values) || !values_differ(t));
        char buf[VALUES_ID];
        if (plain) t = values_id_by(r->reading.values, t, buf);
        cell->keys[i] = plain ? hash_id(t.s, t.n) : 0;
    }
    return true;
}

/* Registers the wanted column with this index for the fast path (struct plain_column). Returns false if it needs the
 * general path. */
static bool add_plain(struct arrow_rows *r, size_t index)
{
    struct cell *cell = &r->v[index];
    const struct arrow_column *c = cell->column;
    const struct field_form *form = cell->form;
    const size_t i = r->cells.first[index];
    if (!c || c->parent->parent || c->parent->valid || r->cells.next[i] != RAW_NO_COLUMN || form->alone ||
        form->has_comma_items)
        return false;
    const bool coded = c->type == ARROW_DICTIONARY && c->width == 4 && !c->children->valid;
    const struct arrow_column *of = coded ? c->children : c;
    const struct plain_column plain = {c,        coded ? c->values : NULL, of->values,         of->width, of->data,
                                       of->base, &r->cells.fields[i],      &r->cells.rooms[i], cell};
    const bool stays_typed = form->use != COLUMN_TEXT && !field_marks_numbers(form);
    const bool is_number = form->use == COLUMN_FLOAT || form->use == COLUMN_NUMBER;
    *plain.field = (struct raw_field){.v = &plain.room->text};
    plain.room->text = empty;
    if (coded && form->use == COLUMN_KEY && of->type == ARROW_STRING && find_keys(r, cell, of))
        r->keys[r->n_keys++] = plain;
    else if (of->type == ARROW_STRING && of->ascii)
        r->strings[r->n_strings++] = plain;
    else if (c->type == ARROW_INT && stays_typed)
        r->integers[r->n_integers++] = plain;
    else if (c->type == ARROW_FLOAT && c->width >= sizeof(float) && stays_typed && is_number)
        r->floats[r->n_floats++] = plain;
    else
        return false;
    return true;
}

enum status arrow_rows_bind(struct arrow_rows *r, const struct arrow_batch *batch, struct error *err)
{
    r->reading.from_frame = batch->from_frame;
    r->n_varying = 0;
    for (size_t i = 0; i < r->cells.names.n; i++) r->v[i].column = NULL;
    TRY(bind_members(r, batch->columns, 0, err));
    r->n_strings = r->n_integers = r->n_floats = r->n_keys = r->n_others = 0;
    for (size_t i = 0; i < r->cells.names.n; i++)
        if (!add_plain(r, i)) r->others[r->n_others++] = i;
    return memory_status(r, err);
}

size_t arrow_rows_absent(const struct arrow_rows *r, const char **out)
{
    size_t n = 0;
    for (size_t i = 0; i < r->cells.names.n; i++) {
        const char *name = r->cells.names.v[i];
        if (!r->v[i].column && !strchr(name, '.')) out[n++] = name;
    }
    return n;
}

/* ---- rows ---- */

static void reject(struct arrow_rows *r, size_t index, const char *why, const struct datum *d)
{
    char name[170];
    struct buffer *shown = &r->cells.rooms[r->cells.first[index]].list;
    raw_text_print(raw_text_of(r->cells.names.v[index]), 40, name, sizeof name);
    snprintf(r->fault->why, sizeof r->fault->why, "%.60s: %s", name, why);
    buffer_clear(shown);
    if (!r->reading.why) datum_put_json(r->reading.values, d, false, shown);
    r->fault->offset = SIZE_MAX;
    r->fault->excerpt = (struct text){shown->n ? shown->text : NULL, shown->n};
}

/* The fast path for a vector: copies a list of float32 or float16 numbers without nulls into *out. Returns false for
 * any other value. A float16 is converted by way of its shortest decimal text, which is slow, so cell->of_half
 * caches the results. */
static bool take_floats(struct arrow_rows *r, struct cell *cell, struct arrow_value v, struct datum *out)
{
    if (cell->form->use != COLUMN_VECTOR || !v.column || !arrow_is_list(v.column)) return false;
    const struct arrow_span items = arrow_items(v);
    const struct arrow_column *c = items.column;
    if (c->type != ARROW_FLOAT || c->valid || c->width > sizeof(float)) return false;
    const bool are_halves = c->width < sizeof(float);
    if (are_halves && !cell->of_half) cell->of_half = mem_zeroed(UINT16_MAX + 1, sizeof(float));
    float *to = arena_take(&r->cells.row, items.end - items.begin, sizeof *to);
    if (!to || (are_halves && !cell->of_half)) return false;
    *out = (struct datum){DATUM_FLOATS, items.end - items.begin, .floats = to};
    for (size_t i = items.begin; i < items.end; i++, to++) {
        float *known = are_halves ? &cell->of_half[arrow_load(c->values + 2 * i, 2)] : NULL;
        memcpy(to, known ? (const char *)known : c->values + i * sizeof *to, sizeof *to);
        if (isfinite(*to) && (!known || *to != 0)) continue;
        const struct datum x = arrow_datum(&r->reading, (struct arrow_value){c, i});
        *to = x.kind == DATUM_MISSING ? NAN : datum_float(&x);
        if (known) *known = *to;
    }
    return true;
}

/* Stores the value `v` in the current row, for each requested column whose name is the index-th of the distinct
 * names. */
static void put(struct arrow_rows *r, size_t index, struct arrow_value v)
{
    struct raw_cells *cells = &r->cells;
    struct cell *cell = &r->v[index];
    struct datum d;
    cell->of_key = v;
    r->reading.has_weights = cell->form->pair != NULL;
    r->reading.bytes = 0;
    r->reading.why = NULL;
    if (!take_floats(r, cell, v, &d)) d = arrow_datum(&r->reading, v);
    const char *why = r->reading.why ? r->reading.why : raw_cells_fit(cells, index, &d);
    const bool wants_flat = values_normalized(r->reading.values) && cell->form->split && !cell->form->pair;
    if (!why && wants_flat && !datum_is_flat(&d, false)) why = RAW_NOT_FLAT;
    if (why)
        reject(r, index, why, &d);
    else if (cell->column || d.kind != DATUM_MISSING)
        raw_cells_put_datum(cells, index, &d, 0);
    else /* the file lacks the column */
        for (uint32_t i = cells->first[index]; i != RAW_NO_COLUMN; i = cells->next[i])
            cells->fields[i] = (struct raw_field){0};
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

/* How far ahead each buffer is prefetched. A row reads too many buffers side by side for the processor to notice
 * their order. */
enum { PREFETCH_BYTES = 128 };

static void put_strings(struct arrow_rows *r, size_t row)
{
    for (const struct plain_column *p = r->strings, *end = p + r->n_strings; p < end; p++) {
        if (UNLIKELY(!arrow_is_valid(p->column, row))) {
            p->field->n = 0;
            continue;
        }
        const char *own = p->indices ? p->indices + 4 * row : p->values + p->width * row;
        const char *offsets = p->indices ? p->values + p->width * arrow_load(own, 4) : own;
        uint64_t begin = arrow_load(offsets, p->width);
        p->room->text = (struct text){p->data + (begin - p->base), arrow_load(offsets + p->width, p->width) - begin};
        __builtin_prefetch(own + PREFETCH_BYTES);
        __builtin_prefetch(p->room->text.s + PREFETCH_BYTES);
        p->field->n = values_screen_present(&r->screen, p->cell->form->is_numeric, &p->room->text);
    }
}

static void put_keys(struct arrow_rows *r, size_t row)
{
    for (const struct plain_column *p = r->keys, *end = p + r->n_keys; p < end; p++) {
        const char *index = p->indices + 4 * row;
        __builtin_prefetch(index + PREFETCH_BYTES);
        p->room->datum.kind = DATUM_KEY;
        p->room->datum.key = arrow_is_valid(p->column, row) ? p->cell->keys[arrow_load(index, 4)] : 0;
        *p->field = (struct raw_field){&empty, 1, &p->room->datum};
        if (!p->room->datum.key) put(r, (size_t)(p->cell - r->v), arrow_at(p->column, row));
    }
}

/* Makes the row's field for a numeric column present or missing, as `is_there` says. It avoids a branch, which would
 * often be mispredicted, because nulls occur at random. */
static void set_number(const struct plain_column *p, enum datum_kind kind, bool is_there)
{
    const struct datum *const typed[] = {NULL, &p->room->datum};
    p->room->datum.kind = kind;
    *p->field = (struct raw_field){&empty, is_there, typed[is_there]};
}

static void put_numbers(struct arrow_rows *r, size_t row)
{
    for (const struct plain_column *p = r->integers, *end = p + r->n_integers; p < end; p++) {
        __builtin_prefetch(p->values + p->width * row + PREFETCH_BYTES);
        p->room->datum.i = arrow_signed(p->column, row);
        set_number(p, DATUM_INT, arrow_is_valid(p->column, row));
    }
    for (const struct plain_column *p = r->floats, *end = p + r->n_floats; p < end; p++) {
        const bool is_double = p->width == sizeof(double);
        const char *at = p->values + p->width * row;
        float single = 0;
        double x = 0;
        __builtin_prefetch(at + PREFETCH_BYTES);
        if (is_double) memcpy(&x, at, sizeof x);
        if (!is_double) memcpy(&single, at, sizeof single);
        p->room->datum.f = is_double ? x : (double)single;
        set_number(p, is_double ? DATUM_REAL : DATUM_FLOAT32, arrow_is_valid(p->column, row));
        if (!(fabs(p->room->datum.f) < 0x1p53)) put(r, (size_t)(p->cell - r->v), arrow_at(p->column, row));
    }
}

enum status arrow_rows_get(struct arrow_rows *r, size_t row, const struct raw_field **fields, struct raw_fault *fault,
                           struct error *err)
{
    r->fault = fault;
    fault->why[0] = '\0';
    raw_cells_next_row(&r->cells);
    put_strings(r, row);
    put_keys(r, row);
    put_numbers(r, row);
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

static bool is_spelt_exactly(const struct raw_field *f, struct arrow_value v)
{
    if (f->n != 1) return false;
    if (v.column->type == ARROW_FLOAT) {
        const double size = fabs(arrow_float(v));
        return size > 0 && size < 0x1p53 && f->v[0].n && !memchr(f->v[0].s, ',', f->v[0].n);
    }
    if (v.column->type != ARROW_STRING) return v.column->type == ARROW_INT;
    const struct text stored = arrow_bytes(v);
    return stored.n && stored.n == f->v[0].n && !memcmp(stored.s, f->v[0].s, stored.n);
}

struct text arrow_rows_exact(struct arrow_rows *r, size_t row, size_t i)
{
    const struct cell *cell = &r->v[raw_names_find(&r->cells.names, raw_text_of(r->cells.want.names[i]))];
    const struct arrow_value v = cell->column ? value_in_row(cell->column, row) : cell->of_key;
    if (!v.column || is_spelt_exactly(&r->cells.fields[i], v)) return (struct text){0};
    r->exact.n = 0;
    exact_value_put(v, raw_field_first(&r->cells.fields[i]), &r->exact);
    return r->exact.failed ? (struct text){0} : (struct text){r->exact.text, r->exact.n};
}
