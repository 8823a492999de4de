#include "worker/erase/old_rows.h"

#include <inttypes.h>
#include <math.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/config/seen.h"
#include "data/prepared/read/cursor.h"
#include "data/prepared/rows/erased_rows.h"

#define WHAT "the rows of erased ids"

/* ---- listing the rows of a log without times ---- */

struct listing {
    const struct erased_ids *erased;
    struct buffer entries;
};

static enum status list_slice(void *listing, const struct page_slice *s, UNUSED struct error *err)
{
    struct listing *l = listing;
    for (size_t i = 0; i < s->n; i++) erased_row_list(l->erased, s->page, s->rows[i], &l->entries);
    return ST_OK;
}

/* Collective. Lists the rows of the erased ids in l->entries. Rows that this run skips count too, since a later one
 * may learn them. */
static enum status find_entries(const struct dataset *d, struct listing *l, struct error *err)
{
    const struct team *team = d->spec.team;
    const struct range own = partition_part(dataset_rows_all(d), team_self(team), team_size(team));
    struct cursor *cursor = NULL;
    enum status st = cursor_open(d, &cursor, err);
    if (st == ST_OK) st = cursor_walk_all(cursor, own.first, own.end, list_slice, l, err);
    if (st == ST_OK) st = packed_status(&l->entries, WHAT, err);
    cursor_close(cursor);
    TRY(team_agree(team, st, err));
    return team_concatenate(team, &l->entries, err);
}

static enum status keep_entries(struct carried *c, uint64_t kind, struct buffer *entries, struct error *err)
{
    struct erased_ids e = c->erased;
    for (size_t i = 1; i < e.n_rows && e.rows[0] == kind; i++) pack_u64(entries, e.rows[i]);
    for (size_t i = 0; i < e.n; i++)
        if (isinf(e.until[i])) pack_u64(entries, erased_listing(e.fingerprints[i]));
    pack_u64(entries, 0); /* one more entry, since `kind` is put in front below */
    TRY(packed_status(entries, WHAT, err));
    uint64_t *v = (uint64_t *)(void *)entries->text;
    const size_t n = entries->n / sizeof *v - 1;
    v[n] = v[0];
    v[0] = kind;
    e.rows = v;
    e.n_rows = 1 + erased_sort(v + 1, n);
    return carried_set_erased(c, e, err);
}

/* Collective. In a log without times, the rows that an erased id had before its erasure cannot be told from later
 * ones by their time. So this records which rows the ids have now, and later rows can still be learnt. With
 * data.one_pass that is impossible, since a run sees only a sample of its rows in advance. */
static enum status list_rows(struct session *s, struct error *err)
{
    struct carried *c = s->spec.carried;
    const uint64_t kind = erased_rows_kind(s->schema);
    struct listing l = {.erased = &c->erased};
    bool is_due = false;
    for (size_t i = 0; i < c->erased.n && !is_due; i++)
        is_due = isinf(c->erased.until[i]) && !erased_is_listed(&c->erased, kind, c->erased.fingerprints[i]);
    if (!is_due || seen_clock(c->data) || c->awaits_old_rows) return ST_OK;
    if (c->data->one_pass) {
        if (!team_self(s->team))
            log_line(LOG_WARN, "data",
                     "with data.one_pass, the new rows of erased ids cannot be told from "
                     "the old ones, so none is trained on; set data.time");
        return ST_OK;
    }
    enum status st = find_entries(s->train, &l, err);
    if (st == ST_OK) st = team_agree(s->team, keep_entries(c, kind, &l.entries, err), err);
    buffer_close(&l.entries);
    return st;
}

/* ---- skipping ---- */

/* Collective. Selects the data set's rows again, and leaves out those that the ids in `erased` had before their
 * erasure. `erased` may be NULL. If spares_unsettled is set, rows are left out only for ids that were erased from an
 * earlier run, and not for those erased from this run's own checkpoint. */
static enum status skip(struct dataset *d, const struct erased_ids *erased, bool spares_unsettled, struct error *err)
{
    struct row_overrides *o = &d->overrides;
    o->erased = erased;
    o->spares_unsettled = spares_unsettled;
    return d->spec.one_pass ? dataset_sample_again(d, err) : dataset_select(d, err);
}

static bool began_otherwise(struct ckpt *resumed, uint64_t n_rows)
{
    const struct named_array *a = ckpt_find_state(resumed, "data_rows");
    return a && a->type == DTYPE_U64 && a->rows == 1 && *(const uint64_t *)a->data != n_rows;
}

/* Chooses which rows of erased ids a resumed run leaves out. A run with steps left omits all of them. A finished run
 * must keep the rows that it has learnt, or its number of steps would change.
 *
 * The checkpoint's number of rows tells which rows those were. If the data has another number, the rows of the ids
 * that were erased from this run itself are put back. If it still differs, those of all erased ids are. */
static enum status skip_in_resume(struct session *s, struct ckpt *resumed, struct error *err)
{
    struct dataset *d = s->train;
    const struct erased_ids *erased = &s->spec.carried->erased;
    if (d->spec.one_pass || !began_otherwise(resumed, dataset_rows(d))) return ST_OK;
    TRY(skip(d, erased, true, err));
    if (began_otherwise(resumed, dataset_rows(d))) TRY(skip(d, NULL, false, err));
    return session_total_steps(s) > ckpt_meta(resumed)->step ? skip(d, erased, false, err) : ST_OK;
}

enum status old_rows_skip(struct session *s, struct ckpt *resumed, struct error *err)
{
    struct dataset *d = s->train;
    const uint64_t n_before = dataset_rows(d);
    if (!s->spec.carried || !s->spec.carried->erased.n) return ST_OK;
    if (!resumed) TRY(list_rows(s, err));
    TRY(skip(d, &s->spec.carried->erased, false, err));
    if (resumed) TRY(skip_in_resume(s, resumed, err));
    const uint64_t n_left = dataset_rows(d);
    if (!n_left) {
        error_set(err, ST_DATA, "data.train: all %" PRIu64 " rows to learn are old rows of erased ids", n_before);
        return error_hint(err, ST_DATA, "add newer files");
    }
    if (n_left < n_before && !d->spec.one_pass && !team_self(s->team))
        log_line(LOG_INFO, "data", "%" PRIu64 " old rows of erased ids are not trained on", n_before - n_left);
    return ST_OK;
}

/* ---- rows that were prepared before an erasure ---- */

struct counting {
    struct erased_ids erased;
    uint64_t n;
};

static enum status count_slice(void *counting, const struct page_slice *s, UNUSED struct error *err)
{
    struct counting *c = counting;
    for (size_t i = 0; i < s->n; i++) c->n += erased_row_find(&c->erased, s->page, s->rows[i], NAN) != ERASED_NOT;
    return ST_OK;
}

enum status old_rows_count(const struct dataset *d, const struct erasure *e, uint64_t *n, struct error *err)
{
    struct cursor *cursor = NULL;
    uint64_t *ids = mem_array(e->n + 1, sizeof *ids);
    if (!ids) return mem_error(err, WHAT, e->n * sizeof *ids);
    for (size_t i = 0; i < e->n; i++) ids[i] = erased_id_fingerprint(e->column, e->hashes[i]);
    struct counting c = {.erased = {ids, .n = erased_sort(ids, e->n)}};
    enum status st = cursor_open(d, &cursor, err);
    if (st == ST_OK) st = cursor_walk_all(cursor, 0, dataset_rows_all(d), count_slice, &c, err);
    cursor_close(cursor);
    mem_free(ids);
    *n = c.n;
    return st;
}
