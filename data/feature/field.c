#include "data/feature/field.h"

void field_room_close(struct field_room *room)
{
    buffer_close(&room->list);
}

/* ---- markers ---- */

/* Whether a missing-value marker begins like a number or a boolean. A typed value must be printed before it can be
 * compared with such a marker. If there is none, that printing is saved. */

static bool may_name_number(const char *marker)
{
    return marker[0] && strchr("0123456789-+.tTfF", marker[0]);
}

bool field_marks_numbers(const struct field_form *form)
{
    for (size_t i = 0; i < form->missing->n; i++)
        if (may_name_number(form->missing->v[i])) return true;
    return false;
}

static bool may_be_marked(const struct field_form *form, const struct datum *d)
{
    const bool is_fraction = (d->kind == DATUM_REAL || d->kind == DATUM_FLOAT32) && d->f != floor(d->f);
    for (size_t i = 0; i < form->missing->n; i++) {
        const char *marker = form->missing->v[i];
        if (!marker[0]) continue;
        if (datum_is_list(d) ? d->n <= 1 || marker[0] == '[' || (form->split && strstr(marker, form->split))
                             : may_name_number(marker) && (!is_fraction || strpbrk(marker, ".,eE")))
            return true;
    }
    return false;
}

/* ---- values that stay typed ---- */

/* Whether a typed number can be handed to the column's features as it is, without being printed as a text first.
 * Some stored models depend on the text: they have hashed a fraction with its decimal comma, or they read a float
 * beyond 2^53 by its printed digits. */
static bool takes_number(const struct field_form *form, const struct datum *d)
{
    const struct values_cfg *cfg = form->values;
    if (form->use == COLUMN_TEXT || !datum_is_number(d)) return false;
    if (d->kind == DATUM_INT) return true;
    const bool is_float = d->kind == DATUM_REAL || d->kind == DATUM_FLOAT32;
    if (is_float ? fabs(d->f) >= 0x1p53 : !values_normalized(cfg)) return false;
    if (form->use == COLUMN_VECTOR) return isfinite(datum_float(d));
    if (form->use == COLUMN_FLOAT || form->use == COLUMN_NUMBER) return true;
    return !values_normalized(cfg) || cfg->decimal != DECIMAL_COMMA || (cfg->typed && !cfg->matches_spelling);
}

bool field_takes_lists(const struct field_form *form)
{
    return form->use == COLUMN_VECTOR || form->use == COLUMN_ITEMS || form->use == COLUMN_WEIGHTED;
}

/* Rounds a list of numbers to float32, into room->list. Any other list is left to the parser of vectors. */
static bool take_vector(const struct datum *d, struct field_room *room)
{
    if (d->kind != DATUM_LIST) return d->kind == DATUM_FLOATS;
    buffer_clear(&room->list);
    float *floats = (void *)buffer_extend(&room->list, d->n * sizeof *floats);
    for (size_t i = 0; floats && i < d->n; i++) {
        const struct datum *item = &d->items[i];
        if (item->kind != DATUM_MISSING && !datum_is_number(item)) return false;
        floats[i] = item->kind == DATUM_MISSING ? NAN : datum_float(item);
        if (isinf(floats[i])) return false;
    }
    room->datum = (struct datum){DATUM_FLOATS, d->n, .floats = floats};
    return floats != NULL;
}

static bool take_typed(const struct field_form *form, const struct datum *d, struct field_room *room)
{
    room->datum = *d;
    if (!datum_is_list(d)) return takes_number(form, d);
    if (form->use == COLUMN_VECTOR) return take_vector(d, room);
    return field_takes_lists(form) && datum_is_flat(d, form->use == COLUMN_WEIGHTED);
}

/* ---- values as texts ---- */

/* Whether joining the list's items with `split` gives a text that splits into the same items again. */
static bool can_be_joined(const struct field_form *form, const struct datum *list)
{
    if (form->keeps_gaps || list->kind == DATUM_MAP) return false;
    for (size_t i = 0; i < list->n; i++) {
        const struct datum item = datum_item(list, i), *id[2] = {&item};
        const bool is_pair = form->pair && datum_as_pair(&item, id);
        if (!is_pair && datum_is_list(&item)) return false;
        char buf[VALUES_ID];
        const struct text t = datum_is_number(id[0]) ? (struct text){0} : datum_text(form->values, id[0], buf);
        if (t.n && (memmem(t.s, t.n, form->split, strlen(form->split)) || strchr("[({\"'", t.s[0]))) return false;
    }
    return true;
}

/* Returns a typed value as a text. A list becomes JSON, or its items joined by `split`. With data.values:
 * as_written, joining is preferred, because features then only split at `split` and do not parse JSON. */
static struct text text_of(const struct field_form *form, const struct datum *d, struct field_room *room)
{
    if (!datum_is_list(d)) return datum_cell(form->values, d, room->digits);
    buffer_clear(&room->list);
    if (form->split &&
        (values_normalized(form->values) ? form->joins && can_be_joined(form, d) : d->kind != DATUM_MAP || form->pair))
        datum_put_joined(form->values, d, form->split, form->pair, form->keeps_gaps, &room->list);
    else
        datum_put_json(form->values, d, form->pair != NULL, &room->list);
    return (struct text){room->list.n ? room->list.text : "", room->list.n};
}

static bool set_text(const struct field_form *form, const struct datum *d, struct field_room *room)
{
    room->text = text_of(form, d, room);
    return room->text.s && field_text_is_present(form, &room->text);
}

bool field_of_datum(const struct field_form *form, const struct datum *d, struct field_room *room,
                    struct raw_field *out)
{
    const bool may_stay = form->use != COLUMN_TEXT && (datum_is_number(d) || datum_is_list(d));
    *out = (struct raw_field){.v = &room->text};
    if (may_stay && may_be_marked(form, d) && !set_text(form, d, room)) return !room->list.failed;
    if (may_stay && take_typed(form, d, room)) {
        room->text = (struct text){"", 0};
        *out = (struct raw_field){&room->text, 1, &room->datum};
    } else {
        out->n = set_text(form, d, room);
    }
    return !room->list.failed;
}
