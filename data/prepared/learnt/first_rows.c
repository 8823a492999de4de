/* The values come from the prepared rows, so the file is not read again. */
#include "data/prepared/learnt/first_rows.h"

#include <math.h>

#include "data/prepared/read/cursor.h"

enum { N_ROWS = 512, LEAST_LABEL_CHANGES = 8, LEAST_ID_CHANGES = N_ROWS / 2 };

static uint64_t value_of(const struct first_rows *r, const struct page *p, size_t column,
                         size_t row)
{
    if (column < r->n_ids) return column_key(&p->columns[column], row);
    float label = column_number(&p->columns[p->layout->labels + column - r->n_ids], row);
    uint32_t bits = UINT32_MAX;
    if (!isnan(label)) memcpy(&bits, &label, sizeof bits);
    return bits;
}

static enum status add_slice(void *first_rows, const struct page_slice *s,
                             UNUSED struct error *err)
{
    struct first_rows *r = first_rows;
    for (size_t k = 0; k < r->n; k++)
        for (size_t i = 0; i < s->n; i++) {
            struct column_hash *c = &r->v[k];
            uint64_t value = value_of(r, s->page, k, s->rows[i]);
            c->hash = hash_pair(c->hash, value);
            c->changes += value != c->last_value;
            c->last_value = value;
        }
    return ST_OK;
}

enum status first_rows_read(const struct dataset *d, struct file_place place,
                            struct first_rows *out, struct error *err)
{
    size_t n_ids = d->spec.schema->plan->n_single;
    size_t n = n_ids + d->spec.schema->settings->n_tasks;
    struct cursor *cursor;
    *out = (struct first_rows){0};
    if (d->spec.one_pass || place.n_rows < N_ROWS || !n_ids) return ST_OK;
    *out = (struct first_rows){mem_zeroed(n, sizeof *out->v), n, n_ids};
    if (!out->v) return mem_error(err, "learnt files", n * sizeof *out->v);
    TRY(cursor_open(d, &cursor, err));
    enum status st =
        cursor_walk_all(cursor, place.number, place.number + N_ROWS, add_slice, out, err);
    cursor_close(cursor);
    return st;
}

/* It is `other_than` only if there is no other. */
static const struct column_hash *most_changing(const struct column_hash *v, size_t n,
                                               const struct column_hash *other_than)
{
    const struct column_hash *most = v;
    for (const struct column_hash *c = v + 1; c < v + n; c++) {
        if (c == other_than) continue;
        if (most == other_than || c->changes > most->changes) most = c;
    }
    return most;
}

void first_rows_choose(const struct first_rows *r, uint64_t out[LEARNT_COLUMNS])
{
    if (!r->n) return;
    const struct column_hash *label =
        most_changing(r->v + r->n_ids, r->n - r->n_ids, NULL);
    const struct column_hash *id = most_changing(r->v, r->n_ids, NULL);
    if (label->changes < LEAST_LABEL_CHANGES || id->changes < LEAST_ID_CHANGES) return;
    out[0] = label->hash;
    out[1] = id->hash;
    out[2] = most_changing(r->v, r->n_ids, id)->hash;
}

bool first_rows_have(const struct first_rows *r, const uint64_t hashes[LEARNT_COLUMNS])
{
    for (size_t i = 0; i < LEARNT_COLUMNS; i++) {
        size_t k = 0;
        while (k < r->n && r->v[k].hash != hashes[i]) k++;
        if (!hashes[i] || k == r->n) return false;
    }
    return true;
}
