/* Maps the names in a row to the requested columns. */
#include "data/raw/format/raw_cells.h"

#include <fnmatch.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "data/feature/wrapped_values.h"

enum status raw_cells_init(struct raw_cells *c, const struct raw_wanted *want, struct error *err)
{
    size_t n = want->n + 1;
    *c = (struct raw_cells){.want = *want};
    ARENA_ARRAY(&c->arena, c->first, n);
    ARENA_ARRAY(&c->arena, c->next, n);
    ARENA_ARRAY(&c->arena, c->texts, n);
    ARENA_ARRAY(&c->arena, c->fields, n);
    ARENA_ARRAY(&c->arena, c->offset, n);
    ARENA_ARRAY(&c->arena, c->readers, n);
    TRY(arena_status(&c->arena, "columns", err));
    for (size_t i = want->n; i-- > 0;) {
        size_t known = c->names.n, index;
        TRY(raw_names_add(&c->names, raw_text_of(want->names[i]), &index, err));
        c->next[i] = index < known ? c->first[index] : RAW_NO_COLUMN;
        c->first[index] = (uint32_t)i;
    }
    return ST_OK;
}

void raw_cells_close(struct raw_cells *c)
{
    for (size_t i = 0; c->rooms && i < c->want.n; i++) field_room_close(&c->rooms[i]);
    raw_names_close(&c->names);
    arena_close(&c->row);
    arena_close(&c->arena);
}

void raw_cells_clear(struct raw_cells *c)
{
    for (size_t i = 0; i < c->want.n; i++) c->fields[i] = (struct raw_field){0};
}

enum status raw_cells_find(struct raw_cells *c, struct text name, size_t *index, struct error *err)
{
    if (c->want.collect) TRY(raw_names_add(c->want.collect, name, index, err));
    *index = raw_names_find(&c->names, name);
    return ST_OK;
}

void raw_cells_put(struct raw_cells *c, size_t index, struct text value, size_t offset)
{
    const struct source_cfg *source = c->want.source;
    if (values_normalized(source->values) && values_may_compose(value))
        value.n = values_compose((char *)value.s, value.n);
    for (uint32_t i = c->first[index]; i != RAW_NO_COLUMN; i = c->next[i]) {
        c->texts[i] = value;
        bool present = raw_wanted_present(&c->want, i, &c->texts[i]);
        c->fields[i] = (struct raw_field){.v = &c->texts[i], .n = present};
        c->offset[i] = offset;
    }
}

/* ---- who reads a column ---- */

enum match { MATCH_NONE, MATCH_PATTERN, MATCH_NAME };

static enum match match_column(const struct feature_cfg *f, const char *column)
{
    enum match match = MATCH_NONE;
    if (f->column) return strcmp(f->column, column) ? MATCH_NONE : MATCH_NAME;
    if (f->expr.text || f->cross.n) return match;
    for (size_t k = 0; k < f->names.n; k++) {
        if (!strcmp(f->names.v[k], column)) return MATCH_NAME;
        if (!fnmatch(f->names.v[k], column, 0)) match = MATCH_PATTERN;
    }
    return match;
}

static unsigned find_readers(const struct source_cfg *source, const char *column)
{
    bool ids = false, named = false, list = false, weighted = false;
    bool several = source->items.given;
    for (size_t i = 0; i < source->n_features; i++) {
        const struct feature_cfg *f = &source->features[i];
        bool numbers = f->kind == FEATURE_DENSE || f->bucketize;
        several |=
            f->expr.text && strstr(f->expr.text, column); /* an expression may read the column as a list, with item() */
        enum match match = numbers && f->width <= 1 && !f->split ? MATCH_NONE : match_column(f, column);
        if (match == MATCH_NONE) continue;
        ids |= !numbers;
        named |= match == MATCH_NAME;
        list |= f->split != NULL;
        weighted |= f->weight_split != NULL;
        several |= numbers || list || weighted;
    }
    return (ids ? READ_AS_IDS : 0) | (named && !several ? READ_AS_SINGLE : 0) |
           (list && !weighted ? READ_AS_FLAT_LIST : 0) | (wrapped_values_unwraps(source, column) ? READ_UNWRAPPED : 0);
}

const struct feature_cfg *raw_cells_list_feature(const struct source_cfg *source, const char *column)
{
    for (const struct feature_cfg *f = source->features; f < source->features + source->n_features; f++)
        if ((f->split || f->weight_split) && match_column(f, column) != MATCH_NONE) return f;
    return NULL;
}

static bool is_list_of_numbers(const struct source_cfg *source, const char *column)
{
    for (const struct feature_cfg *f = source->features; f < source->features + source->n_features; f++)
        if (f->bucketize && f->split && match_column(f, column) != MATCH_NONE &&
            !settings_names_fit(&f->except, column))
            return true;
    return false;
}

unsigned raw_cells_readers(struct raw_cells *c, size_t index)
{
    const struct source_cfg *source = c->want.source;
    if (c->readers[index]) return c->readers[index];
    bool typed = values_normalized(source->values) && source->values->typed;
    unsigned readers = READ_KNOWN | (typed ? find_readers(source, c->names.v[index]) : 0);
    c->readers[index] = (uint8_t)readers;
    return readers;
}

/* ---- typed values ---- */

enum status raw_cells_init_typed(struct raw_cells *c, const struct raw_wanted *want, struct error *err)
{
    TRY(raw_cells_init(c, want, err));
    ARENA_ARRAY(&c->arena, c->forms, want->n + 1);
    ARENA_ARRAY(&c->arena, c->rooms, want->n + 1);
    TRY(arena_status(&c->arena, "columns", err));
    for (size_t i = 0; i < want->n; i++) {
        const struct feature_cfg *f = raw_cells_list_feature(want->source, want->names[i]);
        c->forms[i] = raw_wanted_form(want, i);
        if (!f) continue;
        c->forms[i].split = f->split;
        c->forms[i].pair = f->weight_split;
        c->forms[i].keeps_gaps = is_list_of_numbers(want->source, want->names[i]);
    }
    return ST_OK;
}

const char *raw_cells_fit(struct raw_cells *c, size_t index, struct datum *d)
{
    const unsigned readers = datum_is_list(d) ? raw_cells_readers(c, index) : 0;
    if ((readers & READ_UNWRAPPED) && d->n <= 1 && datum_is_flat(d, false)) {
        *d = d->n ? datum_item(d, 0) : (struct datum){DATUM_MISSING};
        return NULL;
    }
    if ((readers & READ_AS_SINGLE) && d->kind != DATUM_MAP) return RAW_NOT_SINGLE;
    return (readers & READ_AS_FLAT_LIST) && !datum_is_flat(d, false) ? RAW_NOT_FLAT : NULL;
}

void raw_cells_put_datum(struct raw_cells *c, size_t index, const struct datum *d, size_t offset)
{
    for (uint32_t i = c->first[index]; i != RAW_NO_COLUMN; i = c->next[i]) {
        c->no_memory |= !field_of_datum(&c->forms[i], d, &c->rooms[i], &c->fields[i]);
        c->offset[i] = offset;
    }
}

enum status raw_cells_status(const struct raw_cells *c, struct error *err)
{
    return c->no_memory || c->row.failed_bytes ? mem_error(err, "the values of a row", c->row.failed_bytes) : ST_OK;
}
