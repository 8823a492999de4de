/* Turns counters' values into the fields of a row. It formats no text where a typed number will do. */
#include "data/counters/arithmetic/cell.h"

#include <math.h>

#include "common/base/containers/array.h"

void counter_cell_close(struct counter_cell *cell)
{
    mem_free(cell->items);
    *cell = (struct counter_cell){0};
}

static enum status set_list(struct counter_cell *cell, const struct counter_value *value, struct raw_field *out,
                            struct error *err)
{
    struct text rest = value->items;
    TRY(ARRAY_NEED(cell->items, cell->max_items, value->n_items, "a counter's list", err));
    for (size_t i = 0; i < value->n_items; i++) cell->items[i] = counter_items_next(&rest);
    cell->typed = (struct datum){DATUM_IDS, value->n_items, .ids = cell->items};
    *out = (struct raw_field){.v = cell->items, .n = value->n_items, .typed = &cell->typed};
    return ST_OK;
}

enum status counter_cell_set(struct counter_cell *cell, const struct counter_value *value, enum column_use use,
                             struct raw_field *out, struct error *err)
{
    if (value->n_items) return set_list(cell, value, out, err);
    *out = (struct raw_field){.v = &cell->text, .n = isfinite(value->number) ? 1 : 0};
    if (!out->n) return ST_OK;
    cell->typed = (struct datum){DATUM_REAL, .f = value->number};
    const bool needs_text = use != COLUMN_FLOAT && (use != COLUMN_NUMBER || fabs(value->number) >= 0x1p53);
    cell->text = needs_text ? datum_text(NULL, &cell->typed, cell->digits) : (struct text){"", 0};
    if (!needs_text || value->number != floor(value->number)) out->typed = &cell->typed;
    return ST_OK;
}

void counter_cell_set_keys(struct counter_cell *cell, const uint64_t *keys, size_t n, struct raw_field *out)
{
    cell->text = (struct text){"", 0};
    cell->typed = (struct datum){DATUM_KEYS, n, .keys = keys};
    *out = (struct raw_field){.v = &cell->text, .n = 1, .typed = &cell->typed};
}

struct text counter_field_digits(const struct raw_field *field, const struct values_cfg *values, char *digits)
{
    if (!field->n || !field->typed || counter_field_is_list(field)) return raw_field_first(field);
    const struct text t = field->v[0].n ? field->v[0] : datum_text(NULL, field->typed, digits);
    return values_ungrouped(values, t, digits);
}

struct text counter_field_text(const struct raw_field *field, const struct values_cfg *values, struct buffer *room)
{
    char digits[COUNTER_DIGITS];
    if (!field->n || !field->typed) return raw_field_first(field);
    buffer_clear(room);
    if (counter_field_is_list(field)) {
        datum_put_json(values, field->typed, false, room);
    } else {
        const struct text t = counter_field_digits(field, values, digits);
        buffer_add(room, t.s, t.n);
    }
    return (struct text){room->text, room->n};
}
