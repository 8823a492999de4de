/* Builds a session's catalogue and histories. Only the leader reads side tables, and then tells the others the
 * catalogue. */
#include "worker/retrieval/session_retrieval.h"

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/config/seen.h"
#include "data/feature/user_side.h"
#include "data/feature/values/side_table.h"
#include "data/prepared/items/collect.h"
#include "data/prepared/items/item_rows.h"
#include "worker/retrieval/inheritance.h"
#include "worker/retrieval/session_trends.h"
#include "worker/state/part_functions.h"

static enum status lacks(struct ckpt *ckpt, const char *array, struct error *err)
{
    return error_set(err, ST_MISMATCH, "%s: the array '%s' is missing", ckpt_path(ckpt), array);
}

/* ---- of a checkpoint ---- */

static enum status load(struct session *s, struct ckpt *ckpt, struct error *err)
{
    const struct text histories = state_stored_bytes(ckpt, HISTORIES_ARRAY);
    const struct text catalogue = state_stored_bytes(ckpt, CATALOGUE_ARRAY);
    bool retrieves = s->spec.settings->retrieve != NULL;
    if (s->histories.n && !histories.n) return lacks(ckpt, HISTORIES_ARRAY, err);
    if (retrieves && !catalogue.n) return lacks(ckpt, CATALOGUE_ARRAY, err);
    enum status st = ST_OK;
    if (s->histories.n) st = histories_merge(&s->histories, histories, HISTORIES_OWN_TURNS, err);
    if (st == ST_OK && retrieves) st = catalogue_unpack(catalogue, &s->catalogue, err);
    return st == ST_OK ? st : error_wrap(err, st, "%s", ckpt_path(ckpt));
}

/* ---- of a new model ---- */

static enum status begin(struct session *s, struct inheritance *earlier, struct error *err)
{
    if (!s->spec.settings->retrieve) return inheritance_take(s, earlier, err);
    struct item_columns columns;
    enum status st = item_columns_find(s->schema, &columns, err);
    if (st == ST_OK) st = item_columns_check(&columns, s->schema, s->tables->side[SIDE_ITEM], err);
    if (st == ST_OK) st = user_side_check(&columns, s->schema, s->tables->side[SIDE_USER], err);
    if (st == ST_OK) st = catalogue_create(columns.names, columns.n, &s->catalogue, err);
    item_columns_close(&columns);
    return st == ST_OK ? inheritance_take(s, earlier, err) : st;
}

static enum status read_tables(struct session *s, const struct data_cfg *data, struct error *err)
{
    struct item_columns columns;
    enum status st = item_columns_find(s->schema, &columns, err);
    if (st == ST_OK) st = collect_tables(s->catalogue, &columns, data, err);
    item_columns_close(&columns);
    return st;
}

enum status session_join_items(struct session *s, const struct data_cfg *data, struct error *err)
{
    bool leads = !team_self(s->team);
    struct buffer packed = {0};
    if (!s->catalogue || !s->spec.settings->data.n_joins) return ST_OK;
    TRY(team_agree(s->team, leads ? read_tables(s, data, err) : ST_OK, err));
    if (team_size(s->team) == 1) return ST_OK;
    if (leads) catalogue_pack(s->catalogue, &packed);
    enum status st = team_tell(s->team, &packed, err);
    if (st != ST_OK) {
        buffer_close(&packed);
        return st;
    }
    if (!leads) {
        catalogue_destroy(s->catalogue);
        s->catalogue = NULL;
        st = catalogue_unpack((struct text){packed.text, packed.n}, &s->catalogue, err);
    }
    buffer_close(&packed);
    return team_agree(s->team, st, err);
}

static enum status check_catalogue(const struct session *s, struct error *err)
{
    const struct retrieve_cfg *r = s->spec.settings->retrieve;
    size_t n = catalogue_size(s->catalogue), n_positive = 0;
    for (size_t i = 0; i < n; i++) n_positive += catalogue_count(s->catalogue, i) > 0;
    if (n_positive && !team_self(s->team))
        log_line(LOG_DETAIL, "data", "the catalogue has %zu items, %zu of them with positive rows", n, n_positive);
    if (n_positive) return ST_OK;
    error_set(err, ST_DATA, "retrieve: no positive training row has an item %s",
              r->catalogue == CATALOGUE_TABLE ? "of the side table" : "at all");
    return error_hint(err, ST_DATA, "check the task's label and the column %s", r->item_column);
}

/* Collects the catalogue and the users' histories from the log. It reads data.valid and data.eval too, but only if
 * the record of seen items needs their rows. Otherwise it leaves data.eval unopened, because with data.one_pass that
 * is normally opened only after training. */
static enum status read_log(struct session *s, struct inheritance *earlier, struct error *err)
{
    const struct data_cfg *data = &s->spec.settings->data;
    const struct collection into = {
        .catalogue = s->catalogue, .histories = &s->histories, .earlier = inheritance_rows(earlier)};
    bool reads_held_out = s->catalogue && (seen_items(data) || seen_clock(data));
    if (s->catalogue && !seen_clock(data)) catalogue_limit_time(s->catalogue, -INFINITY);
    if (!reads_held_out) return collect_log(s->train, NULL, NULL, &into, err);
    TRY(session_open_eval(s, err));
    return collect_log(s->train, s->valid, s->eval, &into, err);
}

static uint64_t hash_item(const struct catalogue *c, size_t place)
{
    const struct text id = catalogue_id(c, place);
    return hash_id(id.s, id.n);
}

static bool is_erased_item(void *erased_ids, const struct catalogue *c, size_t place)
{
    size_t n;
    return erased_lists_id(erased_ids, catalogue_columns(c, &n)[0], hash_item(c, place));
}

/* Removes the erased items from the catalogue, even if they have rows from after the erasure: views go on arriving
 * for a while after an item was taken down. */
static enum status drop_erased_items(struct session *s, struct error *err)
{
    struct catalogue *c = s->catalogue;
    struct carried *carried = s->spec.carried;
    if (!c || !carried || !carried->erased.n) return ST_OK;
    for (size_t i = 0; i < catalogue_size(c); i++)
        if (is_erased_item(&carried->erased, c, i))
            TRY(catalogue_add_erased(c, side_table_erased_mark(hash_item(c, i)), err));
    return catalogue_remove(c, is_erased_item, &carried->erased, err);
}

/* Collects the catalogue from side tables and the log. With `catalogue: table`, rows count only for items that a
 * side table has named before. Items that come from the log are joined with the side tables once they are known. */
static enum status collect(struct session *s, struct inheritance *earlier, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    bool is_table = s->catalogue && settings->retrieve->catalogue == CATALOGUE_TABLE;
    if (is_table) TRY(session_join_items(s, &settings->data, err));
    TRY(inheritance_find_repeats(s, earlier, err));
    TRY(read_log(s, earlier, err));
    TRY(inheritance_settle(s, earlier, err));
    if (!is_table) TRY(session_join_items(s, &settings->data, err));
    TRY(team_agree(s->team, drop_erased_items(s, err), err));
    return s->catalogue ? check_catalogue(s, err) : ST_OK;
}

/* ---- any session ---- */

enum status session_renew_items(struct session *s, struct error *err)
{
    size_t n_bad = s->items ? s->items->n_bad_cells : 0;
    item_rows_destroy(s->items);
    s->items = NULL;
    if (!s->catalogue) return ST_OK;
    TRY(item_rows_create(s->catalogue, s->schema, s->fit, s->tables->side[SIDE_ITEM], &s->items, err));
    if (s->items->n_bad_cells > n_bad && !team_self(s->team))
        log_line(LOG_WARN, "data", "%zu values in the catalogue cannot be parsed and count as missing; the first: %s",
                 s->items->n_bad_cells, s->items->first_bad.text);
    return ST_OK;
}

/* Collective. Opens the catalogue and the histories. A followed job adds its rows and side tables itself. */
static enum status open_items(struct session *s, struct ckpt *ckpt, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    bool has_any = settings->retrieve != NULL;
    for (size_t i = 0; i < settings->data.n_counters; i++) has_any |= counter_is_untimed(&settings->data.counters[i]);
    if (!has_any) return ST_OK;
    enum status st = histories_open(settings, &s->histories, err);
    fit_set_histories(s->fit, &s->histories);
    struct inheritance earlier = {0};
    if (st == ST_OK) st = ckpt ? load(s, ckpt, err) : begin(s, &earlier, err);
    st = team_agree(s->team, st, err);
    if (st == ST_OK && !ckpt && !session_follows(s)) st = collect(s, &earlier, err);
    inheritance_close(&earlier);
    TRY(st);
    /* An evaluation updates the checkpoint's catalogue from today's side tables, as an export would, so that it
     * measures what would be served. */
    if (ckpt && s->spec.uses == SESSION_EVAL) TRY(session_join_items(s, &settings->data, err));
    TRY(team_agree(s->team, session_renew_items(s, err), err));
    bool trains = s->spec.uses & SESSION_TRAIN && !session_follows(s);
    return trains ? session_trends_of_log(s, err) : ST_OK;
}

enum status load_items(struct run_parts *state, struct ckpt *from, struct error *err)
{
    return open_items(state->session, from, err);
}

enum status inherit_items(struct run_parts *state, UNUSED struct ckpt *from, struct error *err)
{
    return open_items(state->session, NULL, err);
}

enum status store_items(const struct run_parts *state, struct state_arrays *out, UNUSED struct error *err)
{
    const struct session *s = state->session;
    struct buffer packed = {0};
    if (s->catalogue) {
        catalogue_pack(s->catalogue, &packed);
        state_arrays_take(out, CATALOGUE_ARRAY, &packed);
    }
    if (s->histories.n) {
        histories_pack(&s->histories, &packed);
        state_arrays_take(out, HISTORIES_ARRAY, &packed);
    }
    return ST_OK;
}
