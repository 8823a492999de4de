/* Lines of slot text: plain columns first, then items that carry their name.
 *
 *   name_first   click:0 1:737395 2:210498      the first colon parts them
 *   value_first  0:1 16543128959394097760:29    the last colon parts them */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/order.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "data/raw/format/raw_cells.h"

enum { IGNORED_NAMES_MAX = 1 << 20 };

struct slot_item {
    uint32_t column; /* wanted column */
    uint32_t offset; /* of the value in the record */
    struct text value;
};

struct raw_slot {
    struct raw_cells cells; /* its offsets are those of each column's first value */
    const char *separator;
    size_t n_separator;
    struct slot_item *items; /* of the row, in the order of the line */
    size_t n_items, max_items;
    struct text *texts; /* the same, by column */
    size_t max_texts;
    struct key_set ignored; /* hashes of the names that nobody asked for: only counted */
    uint64_t n_ignored;
};

enum status raw_slot_create(const struct raw_wanted *want, struct raw_slot **out,
                            struct error *err)
{
    struct raw_slot *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "slot reader", sizeof *s);
    s->separator =
        want->slot->separator && want->slot->separator[0] ? want->slot->separator : " ";
    s->n_separator = strlen(s->separator);
    enum status st = raw_cells_init(&s->cells, want, err);
    if (st != ST_OK) {
        raw_slot_destroy(s);
        return st;
    }
    *out = s;
    return ST_OK;
}

void raw_slot_destroy(struct raw_slot *s)
{
    if (!s) return;
    raw_cells_close(&s->cells);
    mem_free(s->items);
    mem_free(s->texts);
    key_set_close(&s->ignored);
    mem_free(s);
}

/* One value of a name: for every wanted column of that name, unless it means
 * missing there. */
static enum status add_value(struct raw_slot *s, size_t place, struct text value,
                             size_t offset, struct error *err)
{
    if (values_normalized(s->cells.want.source->values) && values_may_compose(value))
        value.n = values_compose((char *)value.s, value.n);
    for (uint32_t i = s->cells.first[place]; i != RAW_NO_COLUMN; i = s->cells.next[i]) {
        struct text t = value;
        if (!raw_wanted_present(&s->cells.want, i, &t)) continue;
        TRY(ARRAY_NEED(s->items, s->max_items, s->n_items + 1, "slot items", err));
        s->items[s->n_items++] = (struct slot_item){i, (uint32_t)offset, t};
    }
    return ST_OK;
}

static enum status add_ignored(struct raw_slot *s, uint64_t h, struct error *err)
{
    if (s->ignored.n == IGNORED_NAMES_MAX || key_set_add(&s->ignored, h) != SET_NONE)
        return ST_OK;
    return mem_error(err, "slot names", s->ignored.n * sizeof h);
}

static enum status count_ignored(struct raw_slot *s, struct text name, struct error *err)
{
    s->n_ignored++;
    uint64_t h = hash_bytes(name.s, name.n, 0);
    return add_ignored(s, h ? h : 1, err);
}

enum status raw_slot_ignored(const struct raw_slot *s, uint64_t **hashes, size_t *n,
                             struct error *err)
{
    *n = 0;
    *hashes = mem_array(s->ignored.n + 1, sizeof **hashes);
    if (!*hashes) return mem_error(err, "slot names", s->ignored.n * sizeof **hashes);
    for (; *n < s->ignored.n; ++*n) (*hashes)[*n] = s->ignored.keys[*n];
    qsort(*hashes, *n, sizeof **hashes, order_u64);
    return ST_OK;
}

/* Cut the next item off *rest; *last when nothing is behind it. */
static struct text cut_item(const struct raw_slot *s, struct text *rest, bool *last)
{
    const char *hit = s->n_separator == 1
                          ? memchr(rest->s, s->separator[0], rest->n)
                          : memmem(rest->s, rest->n, s->separator, s->n_separator);
    struct text item = *rest;
    *last = hit == NULL;
    if (hit) item.n = (size_t)(hit - rest->s);
    size_t used = hit ? item.n + s->n_separator : item.n;
    rest->s += used;
    rest->n -= used;
    return item;
}

static bool part_item(const struct raw_slot *s, struct text item, struct text *name,
                      struct text *value)
{
    bool value_first = s->cells.want.slot->order == SLOT_VALUE_FIRST;
    const char *colon =
        value_first ? memrchr(item.s, ':', item.n) : memchr(item.s, ':', item.n);
    if (!colon) return false;
    struct text left = {item.s, (size_t)(colon - item.s)};
    struct text right = {colon + 1, item.n - left.n - 1};
    *name = value_first ? right : left;
    *value = value_first ? left : right;
    if (s->cells.want.source->trim) {
        *name = raw_text_trim(*name);
        *value = raw_text_trim(*value);
    }
    return true;
}

static bool fail(struct raw_fault *fault, const char *why, struct text record,
                 struct text item)
{
    snprintf(fault->why, sizeof fault->why, "%s", why);
    fault->offset = (size_t)(item.s - record.s);
    fault->excerpt = item.n ? item : record;
    return false;
}

/* A name that is not wanted: only its form matters. */
static enum status other_name(struct raw_slot *s, struct text name, struct error *err)
{
    size_t place;
    if (s->cells.want.collect)
        TRY(raw_names_add(s->cells.want.collect, name, &place, err));
    return count_ignored(s, name, err);
}

static enum status parse_item(struct raw_slot *s, struct text record, struct text item,
                              bool *good, struct raw_fault *fault, struct error *err)
{
    struct text name, value;
    *good = true;
    if (item.n == 0) return ST_OK;
    if (!part_item(s, item, &name, &value)) {
        *good = fail(fault, "an item has no ':' between its slot name and its value",
                     record, item);
        return ST_OK;
    }
    size_t place = raw_names_find(&s->cells.names, name);
    if (place != SIZE_MAX)
        return add_value(s, place, value, (size_t)(value.s - record.s), err);
    if (name.n == 0)
        *good = fail(fault, "an item has no slot name", record, item);
    else if (!raw_text_is_utf8(name))
        *good = fail(fault, "invalid UTF-8 in a slot's name", record, item);
    else
        return other_name(s, name, err);
    return ST_OK;
}

/* The leading plain columns, exactly as many as listed. */
static enum status parse_fixed(struct raw_slot *s, struct text record, struct text *rest,
                               bool *last, bool *good, struct raw_fault *fault,
                               struct error *err)
{
    const struct list_cfg *fixed = &s->cells.want.slot->fixed;
    *good = true;
    for (size_t k = 0; k < fixed->n; k++) {
        if (*last) {
            fail(fault, "", record, *rest);
            snprintf(fault->why, sizeof fault->why,
                     "found %zu fixed columns, expected %zu", k, fixed->n);
            *good = false;
            return ST_OK;
        }
        struct text item = cut_item(s, rest, last);
        if (s->cells.want.source->trim) item = raw_text_trim(item);
        size_t place = raw_names_find(&s->cells.names, raw_text_of(fixed->v[k]));
        if (place == SIZE_MAX) continue;
        TRY(add_value(s, place, item, (size_t)(item.s - record.s), err));
    }
    return ST_OK;
}

/* Group the row's items by column, keeping their order. */
static void group_items(struct raw_slot *s)
{
    for (size_t i = 0; i < s->cells.want.n; i++) s->cells.fields[i].n = 0;
    for (size_t k = 0; k < s->n_items; k++) s->cells.fields[s->items[k].column].n++;
    struct text *at = s->texts;
    for (size_t i = 0; i < s->cells.want.n; i++) {
        s->cells.fields[i].v = at;
        if (s->cells.fields[i].n)
            at += s->cells.fields[i].n; /* NULL before the first item of all */
        s->cells.fields[i].n = 0;
    }
    for (size_t k = 0; k < s->n_items; k++) {
        const struct slot_item *item = &s->items[k];
        struct raw_field *field = &s->cells.fields[item->column];
        if (field->n == 0) s->cells.offset[item->column] = item->offset;
        ((struct text *)field->v)[field->n++] = item->value;
    }
}

enum status raw_slot_parse(struct raw_slot *s, struct text record,
                           enum raw_parsed *parsed, struct raw_fault *fault,
                           struct error *err)
{
    *parsed = PARSED_BLANK;
    if (raw_text_trim(record).n == 0) return ST_OK;
    struct text rest = record;
    bool last = false, good;
    s->n_items = 0;
    TRY(parse_fixed(s, record, &rest, &last, &good, fault, err));
    while (good && !last) {
        struct text item = cut_item(s, &rest, &last);
        TRY(parse_item(s, record, item, &good, fault, err));
    }
    *parsed = good ? PARSED_ROW : PARSED_BAD;
    if (!good) return ST_OK;
    TRY(ARRAY_NEED(s->texts, s->max_texts, s->n_items, "slot items", err));
    group_items(s);
    return ST_OK;
}

const struct raw_field *raw_slot_fields(const struct raw_slot *s)
{
    return s->cells.fields;
}

size_t raw_slot_offset(const struct raw_slot *s, size_t column)
{
    return s->cells.offset[column];
}

uint64_t raw_slot_ignored_values(const struct raw_slot *s)
{
    return s->n_ignored;
}
