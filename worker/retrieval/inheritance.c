#include "worker/retrieval/inheritance.h"

#include <string.h>

#include "common/config/config.h"
#include "common/config/seen.h"
#include "worker/counters/fates.h"
#include "data/counters/arithmetic/key.h"
#include "data/prepared/items/collect.h"
#include "data/prepared/learnt/overlap.h"
#include "data/upgrade/retrieval.h"
#include "worker/hot/plan/hot_plan.h"
#include "worker/state/part_functions.h"

void inheritance_close(struct inheritance *h)
{
    earlier_rows_close(&h->rows);
    catalogue_destroy(h->rows.catalogue);
    histories_close(&h->histories);
    settings_destroy(h->settings);
}

/* ---- rows without times ---- */

static bool has_times(const struct session *s, const struct inheritance *h)
{
    return seen_clock(&s->spec.settings->data) && catalogue_latest(h->rows.catalogue)->n;
}

static bool has_as_many_rows(const struct session *s)
{
    const struct named_array *a = ckpt_find_state(s->hot, "data_rows");
    return a && a->type == DTYPE_U64 && a->rows == 1 && *(const uint64_t *)a->data == dataset_rows(s->train);
}

static bool select_alike(const struct source_cfg *a, const struct source_cfg *b)
{
    const char *x = a->where.text, *y = b->where.text;
    return x && y ? !strcmp(x, y) : x == y;
}

/* For a log without times, prepares to find the rows that the earlier run has read too. Without times, a user's new
 * row with an item looks just like an old one. So rows are taken for repeats only if the two runs have a file in
 * common. */
static enum status prepare_untimed(struct session *s, struct inheritance *h, struct error *err)
{
    const struct settings *now = s->spec.settings;
    const struct counter_cfg *seen = seen_items(&now->data);
    const struct text histories = state_stored_bytes(s->hot, HISTORIES_ARRAY);
    size_t n_shared = 0;
    if (has_times(s, h)) return ST_OK;
    const struct source_cfg *then = &h->settings->data.train;
    if (then->files.n) TRY(raw_common_files(then, &now->data.train, &n_shared, err));
    if (!n_shared) return ST_OK;
    if (!seen || !histories.n) {
        size_t n_files;
        TRY(raw_common_files(&now->data.train, &now->data.train, &n_files, err));
        h->rows.repeats_all = n_shared == n_files && select_alike(then, &now->data.train) && has_as_many_rows(s);
        return ST_OK;
    }
    TRY(histories_open(now, &h->histories, err));
    h->rows.seen = histories_named(&h->histories, seen->name);
    return histories_merge(&h->histories, histories, HISTORIES_OWN_TURNS, err);
}

/* Finds the rows that the earlier run has read too. It reads the record of learnt rows from the checkpoint, because
 * the session's own copy may have dropped it: with hot_start.mode cold the weights forget those rows, but the
 * inherited catalogue has still counted them. */
enum status inheritance_find_repeats(struct session *s, struct inheritance *h, struct error *err)
{
    struct learnt *record;
    struct learnt_overlap overlap;
    if (!h->rows.catalogue || has_times(s, h)) return ST_OK;
    enum status st = learnt_create(&record, err);
    if (st == ST_OK && !team_self(s->team)) st = learnt_read(record, s->hot, LEARNT_ARRAY, err);
    st = team_agree(s->team, st, err);
    if (st == ST_OK) st = overlap_list(record, s->train, &h->rows.learnt, &overlap, err);
    learnt_destroy(record);
    if (h->rows.learnt) h->rows.repeats_all = false;
    return st;
}

/* ---- taking ---- */

static bool is_new_column(const struct session *s, const struct catalogue *earlier, const char *name)
{
    return catalogue_column(earlier, name) == SIZE_MAX && schema_owner(s->schema->plan, name) < 0;
}

static bool is_any_user(UNUSED void *arg, UNUSED uint64_t user)
{
    return true;
}

/* Drops the inherited users if data.user has changed. `mtps forget` finds the users by that column, so those of
 * another column must not stay. */
static enum status drop_other_users(const struct session *s, struct inheritance *h, struct error *err)
{
    const char *now = s->spec.settings->data.user.text, *then = h->settings->data.user.text;
    if (now && then && !strcmp(now, then)) return ST_OK;
    return catalogue_forget_users(h->rows.catalogue, is_any_user, NULL, err);
}

/* Copies the items of the earlier run's catalogue into the session's, unless the column of the item's id has
 * changed. */
static enum status take_items(struct session *s, struct text bytes, struct inheritance *h, struct error *err)
{
    const struct catalogue_merging how = {.adds_items = true, .keeps_steps = true};
    struct inherited_items *taken = &s->inherited;
    struct catalogue *earlier;
    size_t n_columns;
    const char *const *columns = catalogue_columns(s->catalogue, &n_columns);
    TRY(catalogue_unpack(bytes, &earlier, err));
    if (catalogue_column(earlier, columns[0]) != 0) {
        catalogue_destroy(earlier);
        return ST_OK;
    }
    h->rows.catalogue = earlier;
    TRY(settings_parse(ckpt_meta(s->hot)->config, ckpt_path(s->hot), NULL, 0, &h->settings, err));
    TRY(drop_other_users(s, h, err));
    taken->n_items = catalogue_size(earlier);
    for (size_t k = n_columns; k-- > 1;)
        if (is_new_column(s, earlier, columns[k])) taken->new_column = arena_strdup(s->schema->arena, columns[k]);
    taken->n_lacking = taken->new_column ? taken->n_items : 0;
    TRY(catalogue_merge(s->catalogue, earlier, how, err));
    if (session_follows(s)) return ST_OK;
    /* The earlier run may have dropped items from its catalogue. They are restored in this copy, which serves only
     * to recognise rows that the earlier run has counted. Such an item may occur again in the new run, and its old
     * rows must then not be counted twice. */
    TRY(catalogue_relist(earlier, true, err));
    TRY(prepare_untimed(s, h, err));
    return earlier_rows_open(&h->rows, err);
}

/* Decides for each user history (a list counter) whether it continues one of the earlier run's histories, or starts
 * empty. The list of seen items is skipped here: it continues whenever its own definition is unchanged. */
static enum status continue_lists(struct session *s, struct error *err)
{
    const struct settings *now = s->spec.settings;
    struct counter_fates fates;
    if (!s->histories.n) return ST_OK;
    enum status st = counter_fates_open(now, s->hot, &fates, err);
    for (size_t i = 0; st == ST_OK && i < s->histories.n; i++) {
        struct counter_histories *c = &s->histories.v[i];
        const struct counter_cfg *cfg = counter_named(&now->data, c->cfg->name);
        if (!cfg || counter_is_seen_items(c->cfg)) continue;
        const struct counter_cfg *earlier = fates.v[cfg - now->data.counters].earlier;
        c->is_restarted = !earlier;
        if (earlier) c->earlier_definition = counter_definition(earlier);
    }
    counter_fates_close(&fates);
    return st;
}

static enum status take(struct session *s, struct inheritance *h, struct error *err)
{
    const struct text histories = state_stored_bytes(s->hot, HISTORIES_ARRAY);
    const struct text catalogue = state_stored_bytes(s->hot, CATALOGUE_ARRAY);
    size_t *n_groups = arena_take(s->schema->arena, s->histories.n + 1, sizeof *n_groups);
    TRY(continue_lists(s, err));
    if (histories.n) TRY(histories_merge(&s->histories, histories, HISTORIES_OWN_TURNS, err));
    for (size_t i = 0; i < s->histories.n; i++) s->histories.v[i].is_restarted = false;
    histories_end_holding(&s->histories);
    for (size_t i = 0; n_groups && i < s->histories.n; i++) n_groups[i] = s->histories.v[i].groups.n;
    s->inherited.n_groups = n_groups;
    if (histories.n && upgrade_histories_lack_seen_items(histories)) s->inherited.seen_list = s->histories.longest_list;
    if (catalogue.n && s->catalogue) TRY(take_items(s, catalogue, h, err));
    return arena_status(s->schema->arena, "the earlier catalogue", err);
}

enum status inheritance_take(struct session *s, struct inheritance *out, struct error *err)
{
    *out = (struct inheritance){0};
    enum status st = s->hot ? take(s, out, err) : ST_OK;
    return st == ST_OK ? st : error_wrap(err, st, "%s", ckpt_path(s->hot));
}

/* ---- new columns ---- */

/* Makes a catalogue with only the ids of the earlier run's items. Their column values will then come from the rows
 * that are added to it. */
static enum status list_earlier_items(const struct session *s, const struct catalogue *earlier, struct catalogue **out,
                                      struct error *err)
{
    size_t n_columns;
    const char *const *columns = catalogue_columns(s->catalogue, &n_columns);
    uint32_t place;
    TRY(catalogue_create(columns, n_columns, out, err));
    for (size_t i = 0; i < catalogue_size(earlier); i++)
        TRY(catalogue_list(*out, catalogue_id(earlier, i), &place, err));
    return ST_OK;
}

/* A hot start may give the items columns that the earlier run's catalogue lacks. This fills those columns for the
 * inherited items. The values come from `read`, a catalogue collected from the new rows, which begins with the
 * inherited items in their order. */
static enum status copy_new_cells(struct session *s, const struct catalogue *earlier, const struct catalogue *read,
                                  struct error *err)
{
    size_t n_columns;
    const char *const *columns = catalogue_columns(read, &n_columns);
    s->inherited.n_lacking = 0;
    for (size_t i = 0; i < catalogue_size(earlier); i++) {
        uint32_t place = catalogue_find(s->catalogue, catalogue_id(read, i));
        if (place == SET_NONE) continue;
        s->inherited.n_lacking += !catalogue_has_rows(read, i);
        for (size_t k = 1; k < n_columns; k++)
            if (is_new_column(s, earlier, columns[k]) && !catalogue_cell(s->catalogue, place, k).s)
                TRY(catalogue_set_cell(s->catalogue, place, k, catalogue_cell(read, i, k), err));
    }
    return ST_OK;
}

static enum status fill_new_columns(struct session *s, const struct catalogue *earlier, struct error *err)
{
    struct collection all = {.takes_all = true};
    enum status st = team_agree(s->team, list_earlier_items(s, earlier, &all.catalogue, err), err);
    if (st == ST_OK) st = collect_log(s->train, NULL, NULL, &all, err);
    if (st == ST_OK) st = team_agree(s->team, copy_new_cells(s, earlier, all.catalogue, err), err);
    catalogue_destroy(all.catalogue);
    return st;
}

enum status inheritance_settle(struct session *s, struct inheritance *h, struct error *err)
{
    if (!h->rows.catalogue) return ST_OK;
    TRY(earlier_rows_subtract(&h->rows, s->catalogue, s->team, err));
    return s->inherited.new_column ? fill_new_columns(s, h->rows.catalogue, err) : ST_OK;
}

/* ---- the lines of the plan ---- */

static struct hot_note describe_histories(const struct hot_plan *p, const struct session *s, size_t i)
{
    const struct counter_cfg *cfg = s->histories.v[i].cfg;
    size_t n = s->inherited.n_groups[i];
    const struct counter_cfg *list = s->inherited.seen_list;
    if (!n) return note_restarted("the checkpoint has none with this definition", true);
    if (!counter_is_seen_items(cfg)) return note_loaded(arena_printf(p->arena, "%zu lists", n));
    if (!list) return note_loaded(arena_printf(p->arena, "%zu users", n));
    struct hot_note note = note_loaded(
        arena_printf(p->arena,
                     "%zu users, but an earlier release stored only the seen items that fit into the list %s; "
                     "to restore all of them, add the earlier files to data.train once, "
                     "and leave their rows out with `where`",
                     n, list->name));
    note.warns = true;
    return note;
}

static struct hot_note describe_catalogue(const struct hot_plan *p, const struct session *s)
{
    const struct inherited_items *taken = &s->inherited;
    if (!p->then->retrieve) return note_restarted("the checkpoint has no retrieval task", true);
    if (strcmp(p->then->retrieve->item_column, p->settings->retrieve->item_column) != 0)
        return note_restarted("another column names the items", true);
    if (!taken->n_lacking) return note_loaded(arena_printf(p->arena, "%zu items", taken->n_items));
    struct hot_note note =
        note_loaded(arena_printf(p->arena,
                                 "%zu items, but %zu of them lack the new column %s until they have a row in the "
                                 "training files; put the column into a side table to fill it for all items",
                                 taken->n_items, taken->n_lacking, taken->new_column));
    note.warns = true;
    return note;
}

void describe_items(const struct run_parts *state, struct state_notes *out)
{
    const struct hot_plan *plan = state->plan;
    const struct session *s = state->session;
    for (size_t i = 0; i < s->histories.n; i++) {
        const struct counter_cfg *cfg = s->histories.v[i].cfg;
        if (!counter_is_untimed(cfg)) continue;
        const char *name =
            counter_is_seen_items(cfg) ? "seen items" : arena_printf(plan->arena, "counter/%s", cfg->name);
        state_note(out, name, describe_histories(plan, s, i));
    }
    if (s->catalogue) state_note(out, "catalogue", describe_catalogue(plan, s));
}
