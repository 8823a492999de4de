/* The counters' snapshots and the erased ids in checkpoints (data/prepared/fit/carried.h). */
#include <math.h>

#include "common/store/history.h"
#include "data/prepared/fit/carried.h"
#include "data/prepared/learnt/record.h"
#include "data/counters/stored/rewrite.h"
#include "worker/erase/erasure.h"
#include "worker/counters/fates.h"
#include "worker/state/part_functions.h"

static enum status lend_arrays(struct carried *c, struct state_arrays *out, struct error *err)
{
    struct named_array arrays[CARRIED_ARRAYS];
    size_t n = carried_arrays(c, arrays);
    state_arrays_lend(out, arrays, n);
    return carried_attachments(c, &out->arena, &out->attached, &out->n_attached, err);
}

enum status store_counters(const struct run_parts *state, struct state_arrays *out, struct error *err)
{
    return state->carried ? lend_arrays(state->carried, out, err) : ST_OK;
}

/* Drops the counter states that were inherited from a hot start, except for the counters that the present
 * configuration still continues. This is needed when a followed job changes its configuration while its counts still
 * build on those inherited states. */
static enum status keep_continued(struct run_parts *state, struct ckpt *from, struct error *err)
{
    const struct data_cfg *data = &state->settings->data;
    struct carried *c = state->carried;
    struct counter_fates fates;
    struct buffer kept = {0};
    enum status st = counter_fates_open(state->settings, from, &fates, err);
    for (size_t i = 0; st == ST_OK && i < data->n_counters; i++) {
        if (!fates.v[i].earlier) continue;
        const struct counter_snapshots found = counter_past_find(c->before.snapshots, fates.v[i].earlier);
        for (size_t k = 0; k < found.n; k++) counter_past_hand_on(&found.v[k], &data->counters[i], &kept);
    }
    if (kept.failed) st = mem_error(err, "the states of counters", kept.n);
    if (st == ST_OK) st = carried_set_states(c, &c->before, (struct text){kept.text, kept.n}, err);
    buffer_close(&kept);
    counter_fates_close(&fates);
    return st;
}

enum status load_counters(struct run_parts *state, struct ckpt *from, struct error *err)
{
    struct carried *c = state->carried;
    TRY(carried_read(c, from, err));
    return c->is_followed && c->before.snapshots.n ? keep_continued(state, from, err) : ST_OK;
}

/* ---- erasing ---- */

/* Returns the time up to which the rows of an id that is being erased count as old, and so are left out from now on.
 * For a followed job, that is the time of its last pass. For any other run it is INFINITY, because exporting that
 * run may count any row of its files again. */
static double old_until(const struct state_erasing *g)
{
    size_t n;
    const struct named_array *state = ckpt_state(g->ckpt, &n);
    struct journal_position at;
    const double last = learnt_last_time(state, n);
    return journal_position_of(g->ckpt, &at) && isfinite(last) ? last : (double)INFINITY;
}

/* Copies the list that identifies the erased ids' rows from before their erasure to `into`. It omits the entries for
 * the ids in `own`: those ids are now erased a second time, so their entries are out of date. `own` is overwritten. */
static enum status unlist(struct carried *c, uint64_t *own, size_t n_own, struct erased_ids *into, struct error *err)
{
    const struct erased_ids *before = &c->erased;
    uint64_t *rows;
    into->rows = ARENA_ARRAY(c->arena, rows, before->n_rows + 1);
    TRY(arena_status(c->arena, "erased ids", err));
    for (size_t i = 0; i < n_own; i++) own[i] = erased_listing(own[i]);
    for (size_t i = 0; i < before->n_rows; i++)
        if (!i || !erased_has(own, n_own, erased_listing(before->rows[i]))) rows[into->n_rows++] = before->rows[i];
    return ST_OK;
}

static enum status list_erased_ids(struct state_erasing *g, struct carried *c, struct error *err)
{
    const struct erasure *e = g->ids;
    const struct erased_ids before = c->erased;
    uint64_t *own, *all;
    double *until;
    ARENA_ARRAY(c->arena, own, e->n + 1);
    ARENA_ARRAY(c->arena, all, before.n + e->n + 1);
    ARENA_ARRAY(c->arena, until, before.n + e->n + 1);
    TRY(arena_status(c->arena, "erased ids", err));
    for (size_t i = 0; i < e->n; i++) own[i] = all[i] = erased_id_fingerprint(e->column, e->hashes[i]);
    for (size_t i = 0; i < before.n; i++) all[e->n + i] = before.fingerprints[i];
    size_t n_own = erased_sort(own, e->n), n = erased_sort(all, before.n + e->n);
    const double now = old_until(g);
    for (size_t i = 0; i < n; i++) until[i] = erased_has(own, n_own, all[i]) ? now : erased_until(&before, all[i]);
    struct erased_ids after = {all, n, .until = until};
    TRY(unlist(c, own, n_own, &after, err));
    return carried_set_erased(c, after, err);
}

static enum status erase_snapshots(const struct state_erasing *g, struct carried *c, struct carried_states *states,
                                   struct error *err)
{
    const struct erasure *e = g->ids;
    const struct past_erasure erasure = {c->data, states->snapshots, &c->files, {e->column, e->hashes, e->n}};
    struct state_writer writer;
    struct buffer kept = {0};
    if (!states->snapshots.n) return ST_OK;
    TRY(state_writer_open(g->settings->run_dir, false, &writer, err));
    enum status st = counter_past_erase(&erasure, &writer, &kept, err);
    st = state_writer_close(&writer, st, &kept, &c->files, err);
    if (st == ST_OK) st = carried_set_states(c, states, (struct text){kept.text, kept.n}, err);
    buffer_close(&kept);
    return st;
}

enum status erase_counters(struct state_erasing *e, struct error *err)
{
    struct carried *c;
    TRY(carried_create(&e->settings->data, &e->arrays.arena, &c, err));
    TRY(carried_read(c, e->ckpt, err));
    TRY(erase_snapshots(e, c, &c->before, err));
    TRY(erase_snapshots(e, c, &c->after, err));
    TRY(list_erased_ids(e, c, err));
    return lend_arrays(c, &e->arrays, err);
}
