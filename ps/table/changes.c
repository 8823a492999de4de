/* Tracks changed keys (changes.h). A row is listed at its first update after changes_take(), which shows in its
 * last_step. The cost for a step is therefore one comparison a row. */
#include "ps/table/changes.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "ps/table/table_impl.h"

enum { SPARE_KEYS = 1 << 16 }; /* keys that the list may have beyond twice the table's rows */

void changes_stop(struct table *t)
{
    mem_free(t->changes.keys);
    t->changes = (struct changed_keys){0};
}

/* Makes room for n more keys, or stops tracking. */
static bool make_room(struct table *t, size_t n)
{
    struct changed_keys *c = &t->changes;
    bool has_room = c->n < 2 * t->n_rows + SPARE_KEYS && ARRAY_RESERVE(c->keys, c->capacity, c->n + n);
    if (!has_room) changes_stop(t);
    return has_room;
}

void changes_add(struct table *t, uint64_t key)
{
    if (make_room(t, 1)) t->changes.keys[t->changes.n++] = key;
}

/* Lists the changed rows without a branch. Whether a row is listed already cannot be predicted, so each key is
 * stored, and only the count depends on that. */
void changes_add_rows(struct table *t, size_t n, struct row *const *rows)
{
    if (!make_room(t, n)) return;
    struct changed_keys c = t->changes;
    for (size_t i = 0; i < n; i++) {
        if (!rows[i]) continue;
        c.keys[c.n] = rows[i]->key;
        c.n += table_usage(t, rows[i]).last_step < c.since;
    }
    t->changes.n = c.n;
}

void changes_set_filter(struct table *t, struct row_filter filter)
{
    const struct row_filter old = t->changes.filter;
    bool rows_have_aged = filter.min_step > old.min_step;
    for (size_t i = 0; rows_have_aged && changes_are_known(t) && i < t->n_rows; i++) {
        const struct row *r = block_row(t->blocks, t->stride, i);
        uint64_t step = table_usage(t, r).last_step;
        if (step >= old.min_step && step < filter.min_step) changes_add(t, r->key);
    }
    t->changes.filter = filter;
}

static bool filter_keeps(const struct table *t, const struct row *r)
{
    const struct row_usage usage = table_usage(t, r);
    return row_filter_keeps(t->changes.filter, usage.count, usage.last_step);
}

void changes_filter_rows(const struct table *t, size_t n, struct row **rows)
{
    for (size_t i = 0; i < n; i++)
        if (rows[i] && !filter_keeps(t, rows[i])) rows[i] = NULL;
}

bool changes_are_known(const struct table *t)
{
    return t->changes.since != 0;
}

size_t changes_count(const struct table *t, bool all)
{
    return all ? t->n_rows : t->changes.n;
}

size_t changes_take(struct table *t, bool all, uint64_t step, uint64_t *out)
{
    struct changed_keys *c = &t->changes;
    if (c->since <= step) c->since = step + 1;
    size_t n = all ? 0 : c->n;
    if (n) memcpy(out, c->keys, n * sizeof *out);
    c->n = 0;
    if (!all) return n;
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct row *r = block_row(t->blocks, t->stride, i);
        if (filter_keeps(t, r)) out[n++] = r->key;
        /* An update lists a row as changed only if the row's last_step is below `since`, so `since` must exceed that
         * of every row. The current step may not be enough: a row loaded from a checkpoint can have a later one. */
        uint64_t last_step = table_usage(t, r).last_step;
        if (c->since <= last_step) c->since = last_step + 1;
    }
    return n;
}
