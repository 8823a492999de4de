#include "data/raw/join/list_stats.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/sets.h"
#include "common/base/mem.h"
#include "data/feature/expr/expr.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

enum { NUMBER_TEXT = 48 };

struct list_stats {
    struct arena arena; /* owns the arrays */
    const struct source_cfg *source;
    const char *const *names;
    size_t n;
    struct text_set keys;
    uint64_t *rows; /* [keys, 1 + n] of a key: all, then those with a 1 */
    uint64_t *all;  /* [1 + n] the same of all keys */
    size_t capacity;
    char (*room)[NUMBER_TEXT]; /* [n] of the row asked for, as are these */
    struct text *texts;        /* [1 + n] */
    struct raw_field *fields;
};

void list_stats_destroy(struct list_stats *t)
{
    if (!t) return;
    text_set_close(&t->keys);
    mem_free(t->rows);
    arena_close(&t->arena);
    mem_free(t);
}

static enum status allocate(struct list_stats *t, struct error *err)
{
    ARENA_ARRAY(&t->arena, t->all, 1 + t->n);
    ARENA_ARRAY(&t->arena, t->room, 1 + t->n);
    ARENA_ARRAY(&t->arena, t->texts, 1 + t->n);
    ARENA_ARRAY(&t->arena, t->fields, 1 + t->n);
    TRY(arena_status(&t->arena, "side table", err));
    for (size_t i = 0; i <= t->n; i++) t->fields[i] = (struct raw_field){&t->texts[i], 1};
    return ST_OK;
}

enum status list_stats_create(const struct source_cfg *source, const char *const *names,
                              size_t n, struct list_stats **out, struct error *err)
{
    struct list_stats *t = mem_zeroed(1, sizeof *t);
    if (!t) return mem_error(err, "side table", sizeof *t);
    t->source = source;
    t->names = names;
    t->n = n;
    enum status st = allocate(t, err);
    if (st == ST_OK)
        *out = t;
    else
        list_stats_destroy(t);
    return st;
}

enum status list_stats_add(struct list_stats *t, const struct raw_field *fields,
                           struct error *err)
{
    char buf[VALUES_ID];
    size_t width = 1 + t->n, known = t->keys.n;
    struct text text =
        values_id_by(t->source->values, raw_text_trim(fields[0].v[0]), buf);
    TRY(ARRAY_NEED(t->rows, t->capacity, (known + 1) * width, "side table", err));
    uint32_t key = text_set_add(&t->keys, text);
    if (key == SET_NONE) return mem_error(err, "side table", t->keys.n_bytes + text.n);
    uint64_t *rows = t->rows + key * width;
    if (key == known) memset(rows, 0, width * sizeof *rows);
    for (size_t i = 0; i <= t->n; i++) {
        bool one =
            !i || (fields[i].n && raw_text_equal(fields[i].v[0], raw_text_of("1")));
        rows[i] += one;
        t->all[i] += one;
    }
    return ST_OK;
}

size_t list_stats_rows(const struct list_stats *t)
{
    return t->keys.n;
}

const struct raw_field *list_stats_row(struct list_stats *t, size_t row)
{
    const struct items_cfg *items = &t->source->items;
    const uint64_t *rows = t->rows + row * (1 + t->n);
    t->texts[0] = text_set_get(&t->keys, row);
    for (size_t i = 1; i <= t->n; i++) {
        double of_all = (double)t->all[i] / (double)t->all[0];
        double share = ((double)rows[i] + items->smooth * of_all) /
                       ((double)rows[0] + items->smooth);
        bool counts = items->count && !strcmp(t->names[i - 1], items->count);
        const struct value v = {.kind = VALUE_FLOAT,
                                .f = counts ? (double)rows[0] : share};
        t->texts[i] = value_id_text(&v, t->room[i - 1]);
    }
    return t->fields;
}
