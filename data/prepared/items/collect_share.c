#include "data/prepared/items/collect_share.h"

#include "common/base/hash.h"
#include "data/prepared/fit/carried.h"
#include "data/prepared/rows/erased_rows.h"
#include "common/config/seen.h"
#include "data/feature/values/values.h"
#include "data/counters/snapshots.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/rows/page_labels.h"

#define WHAT "collecting the catalogue"

enum { MOST_CODES = 2 * PAGE_ROWS + 1 };

static size_t n_counters(const struct share_maker *m)
{
    return m->into->histories ? m->into->histories->n : 0;
}

static enum status find_columns(struct share_maker *m, struct error *err)
{
    size_t n;
    const char *const *names = catalogue_columns(m->into->catalogue, &n);
    ARENA_ARRAY(&m->arena, m->names, n);
    ARENA_ARRAY(&m->arena, m->columns, n);
    TRY(arena_status(&m->arena, WHAT, err));
    for (size_t k = 0; k < n; k++) {
        size_t kept = layout_kept(m->layout, names[k]);
        if (kept == SIZE_MAX && !k) return layout_absent_column("retrieve.item", names[k], err);
        if (kept == SIZE_MAX || !m->layout->kept[kept].stays) continue;
        m->names[m->n_columns] = names[k];
        m->columns[m->n_columns++] = m->layout->texts + kept;
    }
    return ST_OK;
}

static size_t find_user_column(const struct layout *l)
{
    const char *name = l->schema->settings->data.user.text;
    size_t kept = name ? layout_kept(l, name) : SIZE_MAX;
    return kept != SIZE_MAX && l->kept[kept].stays ? l->texts + kept : SIZE_MAX;
}

enum status share_maker_open(struct share_maker *m, const struct dataset *d, const struct collection *into,
                             double eval_time, struct error *err)
{
    const struct layout *l = &d->inputs.layout;
    *m = (struct share_maker){.layout = l, .into = into, .eval_time = eval_time};
    m->user_column = find_user_column(l);
    if (into->catalogue) TRY(find_columns(m, err));
    if (l->schema->settings->retrieve) TRY(row_expr_open_time(l, &m->time, err));
    m->collects_rests = d->spec.source && into->catalogue && m->time.expr;
    ARENA_ARRAY(&m->arena, m->counters, n_counters(m));
    TRY(arena_status(&m->arena, WHAT, err));
    for (size_t i = 0; i < n_counters(m); i++) {
        const struct counter_cfg *cfg = into->histories->v[i].cfg;
        if (d->spec.use != USE_TRAIN && !counter_is_seen_items(cfg)) continue;
        TRY(kept_counter_open(l, cfg, true, &m->counters[i], err));
    }
    return ST_OK;
}

static void drop_share(struct share_maker *m)
{
    for (size_t k = 0; k <= SHARE_CATALOGUE; k++) {
        catalogue_destroy(m->catalogues[k]);
        m->catalogues[k] = NULL;
    }
    histories_close(&m->histories);
}

void share_maker_close(struct share_maker *m)
{
    drop_share(m);
    for (size_t i = 0; m->counters && i < n_counters(m); i++) kept_counter_close(&m->counters[i]);
    row_expr_close(&m->time);
    arena_close(&m->arena);
}

enum status share_begin(struct share_maker *m, struct error *err)
{
    drop_share(m);
    if (m->into->catalogue)
        for (size_t k = 0; k <= SHARE_CATALOGUE; k++)
            if (k == SHARE_CATALOGUE || m->collects_rests)
                TRY(catalogue_create(m->names, m->n_columns, &m->catalogues[k], err));
    return histories_open(m->layout->schema->settings, &m->histories, err);
}

/* ---- erased ids ---- */

static const struct data_cfg *data_of(const struct share_maker *m)
{
    return &m->layout->schema->settings->data;
}

/* Whether `mtps forget` has erased this value of the column, for a row of this time. */
static bool is_erased(const struct share_maker *m, const char *column, struct text value, double time)
{
    const struct counter_past *past = data_of(m)->counter_past;
    char room[VALUES_ID];
    if (!past || !past->skips || !value.n) return false;
    const struct text id = values_id_by(&data_of(m)->values, value, room);
    return past->skips(past->arg, column, hash_id(id.s, id.n), time);
}

/* Whether this is a new row of an id that `mtps forget` has erased, as when an erased user has come back. In a log
 * without times, a row is new if it is not among those that the id had when it was erased. */
static bool is_of_returner(const struct share_maker *m, const struct page *p, size_t row, double time)
{
    const struct erased_ids *e = carried_erased(data_of(m));
    return e && e->n_rows && erased_row_find(e, p, row, time) == ERASED_NEW;
}

/* ---- the items ---- */

/* Some rows of one page, while they are added to a catalogue. */
struct item_slice {
    struct share_maker *maker;
    const struct page *page;
    uint64_t first_row; /* the number of the page's first row */
    struct catalogue *to;
    size_t part;         /* which catalogue `to` is: of training rows, or of held-out ones (enum share_part) */
    const double *times; /* [PAGE_ROWS] each row's own time, or NaN */
    /* Whether each item of the page has been looked up in the catalogue yet. This and the next arrays are indexed by
     * the dictionary code of the item's id in the page. */
    bool is_met[MOST_CODES];
    uint32_t places[MOST_CODES];      /* each item's index in the catalogue; SET_NONE: the id is no item */
    uint32_t latest_rows[MOST_CODES]; /* the row whose column values the item gets; or SET_NONE */
};

/* Looks up in the catalogue s->to the item whose id has the dictionary code `code` in this page of rows, and adds it
 * if it is new. With `catalogue: table`, only the items of the side table count, and other ids are ignored. */
static enum status meet_item(struct item_slice *s, uint32_t code, struct error *err)
{
    const struct share_maker *m = s->maker;
    const struct settings *settings = m->layout->schema->settings;
    const struct text spelling = column_text(&s->page->columns[m->columns[0]], code);
    char room[VALUES_ID];
    s->is_met[code] = true;
    s->places[code] = s->latest_rows[code] = SET_NONE;
    if (!spelling.n) return ST_OK;
    const struct text id = values_id_by(&settings->data.values, spelling, room);
    bool is_table = settings->retrieve->catalogue == CATALOGUE_TABLE;
    if (is_table && catalogue_find(m->into->catalogue, id) == SET_NONE) return ST_OK;
    size_t n = catalogue_size(s->to);
    TRY(catalogue_add(s->to, id, &s->places[code], err));
    return s->places[code] < n ? ST_OK : catalogue_set_cell(s->to, n, 0, spelling, err);
}

static enum status tell_earlier(const struct item_slice *s, uint32_t row, uint32_t place, struct error *err)
{
    struct share_maker *m = s->maker;
    struct earlier_rows *earlier = m->into->earlier;
    struct counter_row event = {0};
    if (earlier->seen)
        for (size_t i = 0; i < n_counters(m); i++)
            if (counter_is_seen_items(m->into->histories->v[i].cfg))
                TRY(kept_counter_read(&m->counters[i], s->page, row, &event, err));
    const struct positive_row positive = {catalogue_id(s->to, place), s->first_row + row, s->times[row], event.key,
                                          s->part};
    earlier_rows_note(earlier, &positive);
    return ST_OK;
}

static struct text user_of(const struct item_slice *s, uint32_t row)
{
    if (s->maker->user_column == SIZE_MAX) return (struct text){NULL, 0};
    const struct column *users = &s->page->columns[s->maker->user_column];
    return column_text(users, column_code(users, row));
}

static enum status count_positive(const struct item_slice *s, uint32_t row, struct latest_entry entry,
                                  struct error *err)
{
    const struct data_cfg *data = data_of(s->maker);
    const struct text user = user_of(s, row);
    if (is_erased(s->maker, data->user.text, user, s->times[row]) &&
        !is_of_returner(s->maker, s->page, row, s->times[row]))
        return ST_OK;
    catalogue_add_count(s->to, entry.place, 1);
    if (s->maker->into->earlier) TRY(tell_earlier(s, row, entry.place, err));
    TRY(latest_rows_add(catalogue_latest(s->to), entry, err));
    if (!user.n) return ST_OK;
    char room[VALUES_ID];
    const struct text id = values_id_by(&data->values, user, room);
    const struct user_entry of_user = {entry.time, hash_id(id.s, id.n), entry.place, 1};
    return latest_users_add(&catalogue_latest(s->to)->users, of_user, err);
}

static enum status count_row(struct item_slice *s, uint32_t row, double time, struct error *err)
{
    const size_t task = s->maker->layout->schema->settings->n_ranking_tasks;
    const struct column *ids = &s->page->columns[s->maker->columns[0]];
    uint32_t code = column_code(ids, row);
    if (is_erased(s->maker, s->maker->names[0], column_text(ids, code), s->times[row])) return ST_OK;
    if (!s->is_met[code]) TRY(meet_item(s, code, err));
    uint32_t place = s->places[code];
    if (place == SET_NONE) return ST_OK;
    if (catalogue_take_time(s->to, place, time)) s->latest_rows[code] = row;
    if (!(page_label(s->page, task, row) > 0)) return ST_OK;
    return count_positive(s, row, (struct latest_entry){time, place, 1}, err);
}

/* Copies this row's column values to its item in the catalogue, if this is the item's latest row. Call it for the
 * rows in their order: an id that is spelt in two ways has two dictionary codes, each with its own latest row, and
 * the later of those must win. */
static enum status take_cells(const struct item_slice *s, uint32_t row, double time, struct error *err)
{
    const struct share_maker *m = s->maker;
    uint32_t code = column_code(&s->page->columns[m->columns[0]], row);
    if (!s->is_met[code] || s->latest_rows[code] != row) return ST_OK;
    if (!catalogue_take_time(s->to, s->places[code], time)) return ST_OK;
    for (size_t k = 1; k < m->n_columns; k++) {
        const struct column *cells = &s->page->columns[m->columns[k]];
        struct text cell = column_text(cells, column_code(cells, row));
        if (is_erased(m, m->names[k], cell, s->times[row])) cell = (struct text){NULL, 0};
        TRY(catalogue_set_cell(s->to, s->places[code], k, cell, err));
    }
    return ST_OK;
}

/* Some rows of a page, with the use (enum row_role) and the time of each row of that page. */
struct timed_slice {
    const struct page_slice *slice;
    const enum row_role *roles;
    double times[PAGE_ROWS]; /* NaN: the row has no time */
};

static double item_time(const struct share_maker *m, double time)
{
    if (m->into->times_by_step) return (double)m->into->step;
    return isnan(time) ? -(double)INFINITY : time;
}

/* Returns the catalogue (enum share_part) to which a row's item is added. Training rows fill the main one. The other
 * rows fill one of two more, depending on whether they precede the test period. SHARE_HISTORIES means that the item
 * is added to none. */
static size_t part_of(const struct share_maker *m, enum row_role role, double time)
{
    if (role == ROW_SEEN_ONLY) return SHARE_HISTORIES;
    if (role == ROW_LEARNT) return SHARE_CATALOGUE;
    if (role == ROW_EVAL || role == ROW_OF_EVAL_FILES) return REST_FROM_EVAL;
    return role == ROW_VALID || time < m->eval_time ? REST_BEFORE_EVAL : REST_FROM_EVAL;
}

static enum status add_items(struct share_maker *m, const struct timed_slice *t, size_t part, struct error *err)
{
    const struct page_slice *rows = t->slice;
    struct item_slice s = {.maker = m,
                           .page = rows->page,
                           .first_row = rows->first_row,
                           .to = m->catalogues[part],
                           .part = part,
                           .times = t->times};
    for (const uint32_t *row = rows->rows; row < rows->rows + rows->n; row++)
        if (part_of(m, t->roles[*row], t->times[*row]) == part)
            TRY(count_row(&s, *row, item_time(m, t->times[*row]), err));
    if (m->n_columns <= 1) return ST_OK;
    for (size_t i = 0; i < rows->n; i++) TRY(take_cells(&s, rows->rows[i], item_time(m, t->times[rows->rows[i]]), err));
    return ST_OK;
}

/* ---- the histories ---- */

static double moment_of(enum row_role role, double time)
{
    static const double without_time[] = {[ROW_VALID] = MOMENT_VALID,
                                          [ROW_EVAL] = MOMENT_EVAL,
                                          [ROW_LEFT_OUT] = MOMENT_LEFT_OUT,
                                          [ROW_UNUSED] = MOMENT_UNUSED,
                                          [ROW_OF_EVAL_FILES] = MOMENT_EVAL};
    if (role == ROW_LEARNT || role == ROW_SEEN_ONLY) return MOMENT_LEARNT;
    return isnan(time) ? without_time[role] : time;
}

static enum status add_events(struct share_maker *m, const struct timed_slice *t, size_t counter, struct error *err)
{
    const struct page_slice *s = t->slice;
    struct counter_histories *to = &m->histories.v[counter];
    for (const uint32_t *row = s->rows; row < s->rows + s->n; row++) {
        enum row_role role = t->roles[*row];
        struct counter_row event;
        if (role != ROW_LEARNT && !counter_is_seen_items(to->cfg)) continue;
        TRY(kept_counter_read(&m->counters[counter], s->page, *row, &event, err));
        if (!event.event.id.n) continue;
        double time = t->times[*row];
        if (counter_past_skips(data_of(m)->counter_past, to->cfg, event.parts, time) &&
            !is_of_returner(m, s->page, *row, time))
            continue;
        if (is_erased(m, to->cfg->value.text, event.event.id, time)) continue;
        TRY(histories_add_seen(to, &event, moment_of(role, t->times[*row]), role == ROW_EVAL, err));
    }
    return ST_OK;
}

/* ---- a share ---- */

enum status share_add(struct share_maker *m, const struct page_slice *s, const enum row_role *roles, struct error *err)
{
    struct timed_slice t = {.slice = s, .roles = roles};
    row_expr_begin(&m->time, s->page);
    for (size_t i = 0; i < s->n; i++) t.times[s->rows[i]] = row_expr_time(&m->time, s->rows[i]);
    for (size_t k = 0; k <= SHARE_CATALOGUE; k++)
        if (m->catalogues[k]) TRY(add_items(m, &t, k, err));
    for (size_t i = 0; i < n_counters(m); i++) TRY(add_events(m, &t, i, err));
    return ST_OK;
}

static void pack_items(struct catalogue *c, struct buffer *out)
{
    if (!c) return;
    latest_rows_sort(catalogue_latest(c));
    catalogue_pack(c, out);
}

enum status share_end(struct share_maker *m, uint64_t position, struct buffer *out, struct error *err)
{
    struct buffer parts[SHARE_PARTS] = {0};
    for (size_t k = 0; k <= SHARE_CATALOGUE; k++) pack_items(m->catalogues[k], &parts[k]);
    histories_pack(&m->histories, &parts[SHARE_HISTORIES]);
    drop_share(m);
    pack_u64(out, position);
    for (struct buffer *part = parts; part < parts + SHARE_PARTS; part++) {
        pack_text(out, part->text, part->n);
        out->failed |= part->failed;
        buffer_close(part);
    }
    return packed_status(out, WHAT, err);
}
