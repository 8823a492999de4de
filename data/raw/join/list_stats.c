/* Counts rows by key, and formats the smoothed rates as the cells of a side table. */
#include "data/raw/join/list_stats.h"

#include <assert.h>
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
    uint64_t *counts; /* [keys, 1 + n] for each key, all its rows, and then those with a 1 in each column */
    uint64_t *totals; /* [1 + n] the sums of `counts` over all keys */
    size_t capacity;
    char (*digits)[NUMBER_TEXT]; /* [n] the numbers of the last row returned, as texts */
    struct text *texts;          /* [1 + n] the cells of the last row returned */
    struct raw_field *fields;
};

void list_stats_destroy(struct list_stats *t)
{
    if (!t) return;
    text_set_close(&t->keys);
    mem_free(t->counts);
    arena_close(&t->arena);
    mem_free(t);
}

static enum status allocate(struct list_stats *t, struct error *err)
{
    ARENA_ARRAY(&t->arena, t->totals, 1 + t->n);
    ARENA_ARRAY(&t->arena, t->digits, 1 + t->n);
    ARENA_ARRAY(&t->arena, t->texts, 1 + t->n);
    ARENA_ARRAY(&t->arena, t->fields, 1 + t->n);
    TRY(arena_status(&t->arena, "side table", err));
    for (size_t i = 0; i <= t->n; i++) t->fields[i] = (struct raw_field){.v = &t->texts[i], .n = 1};
    return ST_OK;
}

enum status list_stats_create(const struct source_cfg *source, const char *const *names, size_t n,
                              struct list_stats **out, struct error *err)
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

enum status list_stats_add(struct list_stats *t, const struct raw_field *fields, struct error *err)
{
    char buf[VALUES_ID];
    size_t width = 1 + t->n, known = t->keys.n;
    struct text text = values_id_by(t->source->values, raw_text_trim(fields[0].v[0]), buf);
    TRY(ARRAY_NEED(t->counts, t->capacity, (known + 1) * width, "side table", err));
    uint32_t key = text_set_add(&t->keys, text);
    if (key == SET_NONE) return mem_error(err, "side table", t->keys.n_bytes + text.n);
    uint64_t *counts = t->counts + key * width;
    if (key == known) memset(counts, 0, width * sizeof *counts);
    for (size_t i = 0; i <= t->n; i++) {
        bool one = !i || (fields[i].n && raw_text_equal(fields[i].v[0], raw_text_of("1")));
        counts[i] += one;
        t->totals[i] += one;
    }
    return ST_OK;
}

size_t list_stats_rows(const struct list_stats *t)
{
    return t->keys.n;
}

const struct raw_field *list_stats_row(struct list_stats *t, size_t row)
{
    assert(row < t->keys.n);
    const struct items_cfg *items = &t->source->items;
    const uint64_t *counts = t->counts + row * (1 + t->n);
    t->texts[0] = text_set_get(&t->keys, row);
    for (size_t i = 1; i <= t->n; i++) {
        double overall = (double)t->totals[i] / (double)t->totals[0];
        double rate = ((double)counts[i] + items->smooth * overall) / ((double)counts[0] + items->smooth);
        bool is_count = items->count && !strcmp(t->names[i - 1], items->count);
        const struct value v = {.kind = VALUE_FLOAT, .f = is_count ? (double)counts[0] : rate};
        t->texts[i] = value_id_text(&v, t->digits[i - 1]);
    }
    return t->fields;
}
