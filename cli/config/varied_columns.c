#include "cli/config/varied_columns.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "data/feature/values/values.h"

/* Limits of the sample from which the columns to hash are chosen. Changing them, or any other rule in this file,
 * would give existing configurations other test rows. */
enum { MOST_ROWS = 20000, MOST_CELLS = 4000000 };
enum { FEWEST_KEYS = 100, ENOUGH_KEYS = 1000000000 };

struct candidate {
    struct key_set distinct; /* hashes of the column's values */
    bool is_out;             /* it holds arrays or vectors, or is already chosen */
};

static bool is_vector(const struct values_cfg *values, struct text t)
{
    float first;
    if (!memchr(t.s, '.', t.n)) return false;
    const struct values_vector vector = values_vector(values, t, 1, &first);
    return vector.result == VALUES_OK && vector.n >= 2;
}

static enum status add_value(struct candidate *c, const struct values_cfg *values, struct text t, struct error *err)
{
    struct value unused;
    if (c->is_out || !t.n) return ST_OK;
    const enum values_result as_number = values_number(values, t, &unused);
    if (as_number == VALUES_NONE) return ST_OK;
    c->is_out = (t.s[0] == '[' && t.s[t.n - 1] == ']') || (as_number != VALUES_OK && is_vector(values, t));
    if (key_set_add(&c->distinct, hash_id(t.s, t.n)) != SET_NONE) return ST_OK;
    return mem_error(err, "sampled values", c->distinct.n * sizeof *c->distinct.keys);
}

static enum status add_first_rows(struct candidate *all, size_t n, const struct values_cfg *values, struct raw *rows,
                                  struct error *err)
{
    for (size_t done = 0; done < MOST_ROWS && done * n < MOST_CELLS; done++) {
        const struct raw_row *row;
        TRY(raw_next(rows, &row, err));
        if (!row) break;
        for (size_t i = 0; i < n; i++) TRY(add_value(&all[i], values, raw_field_first(&row->fields[i]), err));
    }
    return ST_OK;
}

/* Chooses the columns to hash, until they tell most rows apart. One with two values may be a label, which must not
 * decide whether a row is a test row. */
static struct varied_columns choose(struct candidate *all, size_t n, const char *const *names)
{
    struct varied_columns taken = {0};
    double keys = 1;
    while (taken.n < VARIED_MOST_COLUMNS && keys < ENOUGH_KEYS) {
        struct candidate *best = NULL;
        for (struct candidate *c = all; c < all + n; c++)
            if (!c->is_out && c->distinct.n > (best ? best->distinct.n : 2)) best = c;
        if (!best) break;
        best->is_out = true;
        keys *= (double)best->distinct.n;
        taken.names[taken.n++] = names[best - all];
    }
    if (keys < FEWEST_KEYS) taken.n = 0;
    return taken;
}

enum status varied_columns_find(const struct data_cfg *data, const struct raw_columns *columns,
                                struct varied_columns *out, struct error *err)
{
    struct bad_rows skipped = {.max = INFINITY};
    struct raw *rows = NULL;
    size_t n = 0;
    *out = (struct varied_columns){0};
    while (n < columns->n && columns->owner[n] == -1) n++;
    if (!n) return ST_OK;
    struct candidate *all = mem_zeroed(n, sizeof *all);
    if (!all) return mem_error(err, "sampled columns", n * sizeof *all);
    enum status st = raw_open(data, &data->train, columns->names, NULL, n, &skipped, &rows, err);
    if (st == ST_OK) st = add_first_rows(all, n, &data->values, rows, err);
    if (st == ST_OK) *out = choose(all, n, columns->names);
    raw_close(rows);
    for (size_t i = 0; i < n; i++) key_set_close(&all[i].distinct);
    mem_free(all);
    return st;
}
