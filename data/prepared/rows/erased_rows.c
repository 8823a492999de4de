#include "data/prepared/rows/erased_rows.h"

#include <math.h>
#include <string.h>

#include "common/base/hash.h"
#include "data/feature/column_sources.h"
#include "data/feature/schema_plan.h"
#include "data/feature/values/values.h"
#include "data/prepared/rows/packed.h"

/* ---- lists ---- */

/* Whether a feature helps to recognise a row: a single id from the log itself. Labels, numbers, and joined or
 * counted values may differ when a row comes again. */
static bool identifies_rows(const struct schema *s, size_t feature)
{
    const char *column = column_of_keys(s, feature);
    return column && s->plan->features[feature].store == STORE_SINGLE && column_is_of_log(s, column);
}

uint64_t erased_rows_kind(const struct schema *s)
{
    uint64_t kind = 0;
    for (size_t f = 0; f < s->n_features; f++) {
        const char *column = column_of_keys(s, f);
        if (identifies_rows(s, f)) kind += hash_bytes(column, strlen(column), s->features[f].cfg->key);
    }
    return kind;
}

static uint64_t entry_of(const struct page *p, size_t row, uint64_t id)
{
    const struct schema *s = p->layout->schema;
    uint64_t sum = 0;
    for (size_t f = 0; f < s->n_features; f++)
        if (identifies_rows(s, f)) sum += hash_pair(id, column_key(&p->columns[layout_column(p->layout, f)], row));
    return erased_listing(id) + 1 + sum % ERASED_ROW_CODES;
}

/* ---- the ids of a row ---- */

struct asking {
    const struct erased_ids *erased;
    const struct page *page;
    size_t row;
    double time;
    struct buffer *entries; /* or NULL */
    enum erased_row found;
};

static enum erased_row judge_id(const struct asking *a, uint64_t id)
{
    const struct erased_ids *e = a->erased;
    const double until = erased_until(e, id);
    if (isnan(until)) return ERASED_NOT;
    if (isfinite(until)) return a->time > until ? ERASED_NEW : ERASED_OLD;
    if (!erased_is_listed(e, erased_rows_kind(a->page->layout->schema), id)) return ERASED_UNSETTLED;
    const uint64_t entry = entry_of(a->page, a->row, id);
    return erased_has(e->rows + 1, e->n_rows - 1, entry) ? ERASED_OLD : ERASED_NEW;
}

static void ask(struct asking *a, const char *column, uint64_t hash)
{
    const uint64_t id = erased_id_fingerprint(column, hash);
    const enum erased_row found = judge_id(a, id);
    if (found > a->found) a->found = found;
    if (found == ERASED_UNSETTLED && a->entries) pack_u64(a->entries, entry_of(a->page, a->row, id));
}

static void ask_of_feature(struct asking *a, size_t feature, const char *column)
{
    const struct layout *l = a->page->layout;
    const struct column *keys = &a->page->columns[layout_column(l, feature)];
    ask(a, column, column_id_hash(l->schema, feature, column_key(keys, a->row)));
}

/* Checks whether the row's value of data.user is an erased id. Checking the features is not enough, since a
 * retrieval model may represent users only by their histories, without a user id feature. */
static void ask_of_user(struct asking *a)
{
    const struct layout *l = a->page->layout;
    const struct settings *s = l->schema->settings;
    const char *column = s->data.user.text;
    const size_t kept = s->retrieve && column ? layout_kept(l, column) : SIZE_MAX;
    char room[VALUES_ID];
    if (kept == SIZE_MAX) return;
    const struct column *users = &a->page->columns[l->texts + kept];
    const struct text user = column_text(users, column_code(users, a->row));
    if (!user.n) return;
    const struct text id = values_id_by(&s->data.values, user, room);
    ask(a, column, hash_id(id.s, id.n));
}

static enum erased_row ask_of_row(struct asking *a)
{
    const struct schema *s = a->page->layout->schema;
    for (size_t f = 0; f < s->n_features; f++) {
        const char *column = column_of_keys(s, f);
        if (column && s->plan->features[f].store == STORE_SINGLE) ask_of_feature(a, f, column);
    }
    ask_of_user(a);
    return a->found;
}

enum erased_row erased_row_find(const struct erased_ids *e, const struct page *p, size_t row, double time)
{
    return ask_of_row(&(struct asking){e, p, row, .time = time});
}

void erased_row_list(const struct erased_ids *e, const struct page *p, size_t row, struct buffer *entries)
{
    ask_of_row(&(struct asking){e, p, row, NAN, .entries = entries});
}
