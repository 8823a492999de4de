#include "worker/erase/old_rows.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "data/prepared/read/cursor.h"
#include "worker/erase/erasure.h"

#define WHAT "the rows of erased ids"

struct marking {
    const struct dataset *d;
    const struct erased_ids *erased;
    bool needs_time; /* it ignores the erasures that have no time yet */
    struct row_expr time;
    struct buffer rows; /* the number of each old row */
};

/* The time until which the rows with this key are old, or NaN. */
static double old_until(const struct marking *m, const struct schema_feature *f,
                        const char *column, uint64_t key)
{
    if (f->cfg->key == KEY_UINT64) {
        char digits[24];
        key = hash_id(digits, (size_t)snprintf(digits, sizeof digits, "%" PRIu64, key));
    }
    const double until = erased_until(m->erased, erased_id_fingerprint(column, key));
    return m->needs_time && isinf(until) ? (double)NAN : until;
}

static enum status mark_slice(void *marking, const struct page_slice *s,
                              UNUSED struct error *err)
{
    struct marking *m = marking;
    const struct schema *schema = dataset_schema(m->d);
    row_expr_begin(&m->time, s->page);
    for (size_t f = 0; f < schema->n_features; f++) {
        const char *column = erasure_key_column(schema, f);
        if (!column || schema->plan->features[f].store != STORE_SINGLE) continue;
        const struct column *ids = &s->page->columns[layout_column(s->page->layout, f)];
        for (const uint32_t *row = s->rows; row < s->rows + s->n; row++) {
            const double until =
                old_until(m, &schema->features[f], column, column_key(ids, *row));
            if (!isnan(until) && !(row_expr_time(&m->time, *row) > until))
                pack_u64(&m->rows, s->first_row + *row);
        }
    }
    return ST_OK;
}

/* Collective. Every worker gets the old rows among all that are selected. */
static enum status find_rows(struct marking *m, struct error *err)
{
    const struct team *team = m->d->spec.team;
    const struct range own =
        partition_part(dataset_rows(m->d), team_self(team), team_size(team));
    struct cursor *cursor = NULL;
    enum status st = row_expr_open_time(&m->d->inputs.layout, &m->time, err);
    if (st == ST_OK) st = cursor_open(m->d, &cursor, err);
    if (st == ST_OK)
        st = cursor_walk(cursor, NULL, own.first, own.end, mark_slice, m, err);
    if (st == ST_OK) st = packed_status(&m->rows, WHAT, err);
    cursor_close(cursor);
    row_expr_close(&m->time);
    TRY(team_agree(team, st, err));
    return team_concatenate(team, &m->rows, err);
}

static enum status exclude_rows(struct dataset *d, const struct buffer *rows,
                                struct error *err)
{
    struct row_overrides *o = &d->overrides;
    const size_t bytes = (dataset_rows_all(d) + 63) / 64 * sizeof *o->excluded;
    if (!o->excluded) o->excluded = mem_zeroed(1, bytes);
    if (!o->excluded) return mem_error(err, WHAT, bytes);
    for (struct unpacker u = unpacker_of(rows); u.left;) {
        const uint64_t row = unpack_u64(&u);
        o->excluded[row / 64] |= UINT64_C(1) << row % 64;
    }
    o->hash = hash_bytes(o->excluded, bytes, o->hash);
    return ST_OK;
}

static enum status skip(struct session *s, bool needs_time, struct error *err)
{
    struct marking m = {s->train, &s->spec.carried->erased, .needs_time = needs_time};
    enum status st = find_rows(&m, err);
    const bool has_any = st == ST_OK && m.rows.n;
    if (has_any) st = team_agree(s->team, exclude_rows(s->train, &m.rows, err), err);
    buffer_close(&m.rows);
    return has_any && st == ST_OK ? dataset_select(s->train, err) : st;
}

static bool began_with(struct ckpt *resumed, uint64_t n_rows)
{
    const struct named_array *a = resumed ? ckpt_find_state(resumed, "data_rows") : NULL;
    return a && a->type == DTYPE_U64 && a->rows == 1 &&
           *(const uint64_t *)a->data == n_rows;
}

/* Releases up to 0.8.0 skipped no such row, and an id that was erased from the resumed run itself has no time
 * yet. Each step leaves out more, so the checkpoint's number of rows tells how far that run went. */
enum status old_rows_skip(struct session *s, struct ckpt *resumed, struct error *err)
{
    const uint64_t n_before = dataset_rows(s->train);
    if (!s->spec.carried || !s->spec.carried->erased.n) return ST_OK;
    if (s->spec.settings->data.one_pass) {
        if (!team_self(s->team) && !resumed)
            log_line(
                LOG_WARN, "data",
                "with data.one_pass, old rows of erased ids give these an embedding again; "
                "delete such rows from the files");
        return ST_OK;
    }
    if (resumed && !began_with(resumed, n_before)) TRY(skip(s, true, err));
    if (!began_with(resumed, dataset_rows(s->train))) TRY(skip(s, false, err));
    const uint64_t n_left = dataset_rows(s->train);
    if (!n_left) {
        error_set(err, ST_DATA,
                  "data.train: all %" PRIu64 " rows to learn are old rows of erased ids",
                  n_before);
        return error_hint(err, ST_DATA, "add newer files");
    }
    if (n_left < n_before && !team_self(s->team))
        log_line(LOG_INFO, "data",
                 "%" PRIu64 " old rows of erased ids are not trained on",
                 n_before - n_left);
    return ST_OK;
}
