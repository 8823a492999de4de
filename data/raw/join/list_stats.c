#include "data/raw/join/list_stats.h"

#include <string.h>

#include "common/base/mem.h"
#include "data/feature/expr/expr.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "data/raw/raw_names.h"

enum { NUMBER_TEXT = 48, FIRST_KEYS = 1024 };

struct list_stats {
    const struct source_cfg *source;
    const char *const *names;
    size_t n;
    struct raw_names keys;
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
    raw_names_close(&t->keys);
    mem_free(t->rows);
    mem_free(t->all);
    mem_free(t->room);
    mem_free(t->texts);
    mem_free(t->fields);
    mem_free(t);
}

static enum status allocate(struct list_stats *t, struct error *err)
{
    TRY(raw_names_init(&t->keys, err));
    t->all = mem_zeroed(1 + t->n, sizeof *t->all);
    t->room = mem_zeroed(1 + t->n, sizeof *t->room);
    t->texts = mem_zeroed(1 + t->n, sizeof *t->texts);
    t->fields = mem_zeroed(1 + t->n, sizeof *t->fields);
    if (!t->all || !t->room || !t->texts || !t->fields)
        return mem_error(err, "side table", t->n * sizeof *t->room);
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

static enum status grow(struct list_stats *t, struct error *err)
{
    size_t max = t->capacity ? 2 * t->capacity : FIRST_KEYS, width = 1 + t->n;
    uint64_t *rows = mem_resize(t->rows, max * width, sizeof *rows);
    if (!rows) return mem_error(err, "side table", max * width * sizeof *rows);
    memset(rows + t->capacity * width, 0, (max - t->capacity) * width * sizeof *rows);
    t->rows = rows;
    t->capacity = max;
    return ST_OK;
}

enum status list_stats_add(struct list_stats *t, const struct raw_field *fields,
                           struct error *err)
{
    char buf[VALUES_ID];
    size_t key;
    struct text text =
        values_id_by(t->source->values, raw_text_trim(fields[0].v[0]), buf);
    TRY(raw_names_add(&t->keys, text, &key, err));
    if (key >= t->capacity) TRY(grow(t, err));
    uint64_t *rows = t->rows + key * (1 + t->n);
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
    t->texts[0] = raw_text_of(t->keys.v[row]);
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
