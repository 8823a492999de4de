#include "worker/checks/unread_indexes.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/text/raw_text.h"
#include "data/feature/expr/expr.h"
#include "data/feature/schema_plan.h"
#include "data/raw/raw.h"
#include "data/raw/row_sample.h"

#define ALL_ITEMS "features" /* the column that lists all items of a line (data/raw/format/raw_sparse.c) */
enum { MOST_ROWS = 20000 };

struct search {
    int64_t highest_read;
    int64_t lowest, highest; /* the range of the unread indexes */
    uint64_t first_hash;     /* of the first row's unread items */
    bool has_row, varies;
};

/* Returns the index that a text is, or -1. */
static int64_t index_of(struct text name)
{
    struct value v;
    return text_number(name, &v) && v.kind == VALUE_INT ? v.i : -1;
}

/* Counts the indexes that an expression reads as read. Its whole text may name a column too. */
static void raise_to_columns(const struct text_cfg *text, struct search *s)
{
    struct expr *e;
    if (!text->text || expr_parse(text, NULL, 0, &e, NULL) != ST_OK) return;
    for (size_t i = 0; i <= expr_n_columns(e); i++) {
        const int64_t index = index_of(raw_text_of(i ? expr_column(e, i - 1) : text->text));
        if (index > s->highest_read) s->highest_read = index;
    }
    expr_destroy(e);
}

static enum status search_row(void *search, const struct raw_row *row, UNUSED struct error *err)
{
    struct search *s = search;
    const struct text all = raw_field_first(&row->fields[0]);
    uint64_t hash = 0;
    for (size_t at = 0, n = 0; at < all.n; at += n + 1) {
        const char *item = all.s + at;
        const char *end = memchr(item, ' ', all.n - at);
        n = end ? (size_t)(end - item) : all.n - at;
        const char *colon = memchr(item, ':', n);
        const int64_t index = colon ? index_of((struct text){item, (size_t)(colon - item)}) : -1;
        if (index <= s->highest_read) continue;
        if (index < s->lowest) s->lowest = index;
        if (index > s->highest) s->highest = index;
        hash = hash_bytes(item, n, hash);
    }
    if (!s->has_row) s->first_hash = hash;
    s->has_row = true;
    s->varies |= hash != s->first_hash;
    return ST_OK;
}

bool unread_indexes_warn(const struct schema *schema)
{
    static const char *const columns[] = {ALL_ITEMS};
    const struct data_cfg *data = &schema->settings->data;
    struct search s = {.highest_read = -1, .lowest = INT64_MAX};
    struct error ignored;
    if (data->train.format != SOURCE_LIBSVM) return false;
    for (size_t i = 0; i < schema->plan->n_columns; i++) {
        const char *name = schema->plan->columns[i].name;
        if (!strcmp(name, ALL_ITEMS)) return false;
        if (index_of(raw_text_of(name)) > s.highest_read) s.highest_read = index_of(raw_text_of(name));
    }
    const struct text_cfg *others[] = {&data->time,        &data->group,   &data->train.where,
                                       &data->valid.where, &data->holdout, NULL};
    for (size_t i = 0; s.highest_read >= 0 && others[i]; i++) raise_to_columns(others[i], &s);
    struct row_sample sample = {MOST_ROWS, columns, 1, search_row, &s, .filters = true, .skips_bad_files = true};
    if (s.highest_read < 0 || row_sample_read(data, &sample, &ignored) != ST_OK || !s.varies) return false;
    char range[64];
    snprintf(range, sizeof range, s.lowest == s.highest ? "index %" PRId64 : "indexes %" PRId64 " to %" PRId64,
             s.lowest, s.highest);
    log_line(LOG_WARN, "data",
             "data.train has the %s, but the model reads none above %" PRId64 "; "
             "to learn from them, add them to `features`, or run `mtps init` on these files",
             range, s.highest_read);
    return true;
}
