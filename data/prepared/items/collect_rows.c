/* A worker makes a small catalogue and small histories of each *share* of consecutive rows. All
 * workers then merge all shares in the order of the rows, which gives what one reader would. */
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/partition.h"
#include "data/feature/values/values.h"
#include "data/prepared/items/collect.h"
#include "data/prepared/pass/feed.h"
#include "data/prepared/read/cursor.h"
#include "data/prepared/rows/kept_counter.h"

#define WHAT "collecting the catalogue"

enum { MOST_CODES = 2 * PAGE_ROWS + 1 };

struct collector {
    const struct dataset *d;
    const struct layout *layout;
    const struct collection *into;
    const char **names;            /* [n_columns] of the catalogue, that the rows have */
    size_t *columns, n_columns;    /* of a page */
    struct kept_counter *counters; /* [into->histories->n] */
    uint64_t turn;                 /* of these rows in the histories */
    /* The share at work. */
    struct catalogue *catalogue;
    struct histories histories;
    /* By the code of an id in the page at work. */
    uint32_t places[MOST_CODES], last_rows[MOST_CODES];
    struct buffer shares; /* each as its position, its catalogue and its histories */
    struct arena arena;
};

static size_t n_counters(const struct collector *c)
{
    return c->into->histories ? c->into->histories->n : 0;
}

static enum status find_columns(struct collector *c, struct error *err)
{
    size_t n;
    const char *const *names = catalogue_columns(c->into->catalogue, &n);
    ARENA_ARRAY(&c->arena, c->names, n);
    ARENA_ARRAY(&c->arena, c->columns, n);
    TRY(arena_status(&c->arena, WHAT, err));
    for (size_t k = 0; k < n; k++) {
        size_t kept = layout_kept(c->layout, names[k]);
        if (kept == SIZE_MAX && !k)
            return error_set(err, ST_USAGE,
                             "retrieve.item: column \"%s\" is not in the data", names[k]);
        if (kept == SIZE_MAX || !c->layout->kept[kept].stays) continue;
        c->names[c->n_columns] = names[k];
        c->columns[c->n_columns++] = c->layout->texts + kept;
    }
    return ST_OK;
}

static enum status open_collector(struct collector *c, struct error *err)
{
    if (c->into->catalogue) TRY(find_columns(c, err));
    if (c->into->histories) c->turn = histories_next_turn(c->into->histories);
    ARENA_ARRAY(&c->arena, c->counters, n_counters(c));
    TRY(arena_status(&c->arena, WHAT, err));
    for (size_t i = 0; i < n_counters(c); i++)
        TRY(kept_counter_open(c->layout, c->into->histories->v[i].cfg, true,
                              &c->counters[i], err));
    return ST_OK;
}

static void drop_share(struct collector *c)
{
    catalogue_destroy(c->catalogue);
    c->catalogue = NULL;
    histories_close(&c->histories);
}

static void close_collector(struct collector *c)
{
    drop_share(c);
    for (size_t i = 0; c->counters && i < n_counters(c); i++)
        kept_counter_close(&c->counters[i]);
    buffer_close(&c->shares);
    arena_close(&c->arena);
}

/* ---- the rows of a share ---- */

/* Notes the item of each id in the slice, and counts its positive rows. */
static enum status count_items(struct collector *c, const struct page_slice *s,
                               struct error *err)
{
    const struct settings *settings = c->layout->schema->settings;
    const struct column *ids = &s->page->columns[c->columns[0]];
    const struct column *labels =
        &s->page->columns[c->layout->labels + settings->n_ranking_tasks];
    memset(c->places, 0xff, ids->n_values * sizeof *c->places);
    for (const uint32_t *row = s->rows; row < s->rows + s->n; row++) {
        char room[VALUES_ID];
        uint32_t code = column_code(ids, *row);
        const struct text id = column_text(ids, code);
        if (!id.n) continue;
        if (c->places[code] == SET_NONE)
            TRY(catalogue_add(c->catalogue,
                              values_id_by(&settings->data.values, id, room),
                              &c->places[code], err));
        catalogue_add_count(c->catalogue, c->places[code],
                            column_number(labels, *row) > 0);
        c->last_rows[code] = *row;
    }
    return ST_OK;
}

static enum status add_items(struct collector *c, const struct page_slice *s,
                             struct error *err)
{
    const struct column *ids = &s->page->columns[c->columns[0]];
    TRY(count_items(c, s, err));
    for (const uint32_t *row = s->rows; c->n_columns > 1 && row < s->rows + s->n; row++) {
        uint32_t code = column_code(ids, *row);
        if (c->places[code] == SET_NONE || c->last_rows[code] != *row) continue;
        for (size_t k = 1; k < c->n_columns; k++) {
            const struct column *cells = &s->page->columns[c->columns[k]];
            TRY(catalogue_set_cell(c->catalogue, c->places[code], k,
                                   column_text(cells, column_code(cells, *row)), err));
        }
    }
    return ST_OK;
}

static enum status add_slice(void *collector, const struct page_slice *s,
                             struct error *err)
{
    struct collector *c = collector;
    TRY(dataset_check_stop(&c->d->spec, err));
    if (c->catalogue) TRY(add_items(c, s, err));
    for (size_t i = 0; i < n_counters(c); i++)
        for (size_t r = 0; r < s->n; r++) {
            struct counter_row row;
            TRY(kept_counter_read(&c->counters[i], s->page, s->rows[r], &row, err));
            if (row.event.id.n) TRY(histories_add(&c->histories.v[i], &row, err));
        }
    return ST_OK;
}

static enum status begin_share(struct collector *c, struct error *err)
{
    drop_share(c);
    if (c->into->catalogue)
        TRY(catalogue_create(c->names, c->n_columns, &c->catalogue, err));
    return histories_open(c->layout->schema->settings, &c->histories, err);
}

static enum status end_share(struct collector *c, uint64_t position, struct error *err)
{
    struct buffer items = {0}, lists = {0};
    if (c->catalogue) catalogue_pack(c->catalogue, &items);
    histories_pack(&c->histories, &lists);
    drop_share(c);
    pack_u64(&c->shares, position);
    pack_text(&c->shares, items.text, items.n);
    pack_text(&c->shares, lists.text, lists.n);
    c->shares.failed |= items.failed || lists.failed;
    buffer_close(&items);
    buffer_close(&lists);
    return packed_status(&c->shares, WHAT, err);
}

/* ---- merging the shares ---- */

struct packed_share {
    uint64_t position;
    struct text catalogue, histories;
};

static int compare_positions(const void *a, const void *b)
{
    const struct packed_share *x = a, *y = b;
    return (x->position > y->position) - (x->position < y->position);
}

static enum status merge_share(const struct collector *c, const struct packed_share *s,
                               struct error *err)
{
    const struct collection *into = c->into;
    if (into->histories)
        TRY(histories_merge(into->histories, s->histories, c->turn, err));
    if (!into->catalogue) return ST_OK;
    const struct catalogue_merging how = {
        .adds_items = c->layout->schema->settings->retrieve->catalogue == CATALOGUE_LOG,
        .step = into->step};
    struct catalogue *share;
    TRY(catalogue_unpack(s->catalogue, &share, err));
    enum status st = catalogue_merge(into->catalogue, share, how, err);
    catalogue_destroy(share);
    return st;
}

static enum status merge_in_order(const struct collector *c, struct error *err)
{
    struct packed_share *v = NULL;
    size_t n = 0, capacity = 0;
    enum status st = ST_OK;
    for (struct unpacker u = unpacker_of(&c->shares); u.left; n++) {
        st = ARRAY_NEED(v, capacity, n + 1, WHAT, err);
        if (st != ST_OK) break;
        v[n].position = unpack_u64(&u);
        v[n].catalogue = unpack_text(&u);
        v[n].histories = unpack_text(&u);
    }
    if (n) qsort(v, n, sizeof *v, compare_positions);
    for (size_t i = 0; st == ST_OK && i < n; i++) st = merge_share(c, &v[i], err);
    mem_free(v);
    return st;
}

/* Collective. `st` is the outcome of reading this worker's shares. */
static enum status merge_shares(struct collector *c, enum status st, struct error *err)
{
    const struct team *team = c->d->spec.team;
    TRY(team_agree(team, st, err));
    TRY(team_concatenate(team, &c->shares, err));
    st = merge_in_order(c, err);
    buffer_clear(&c->shares);
    return team_agree(team, st, err);
}

/* ---- where the rows come from ---- */

static enum status read_prepared(struct collector *c, struct error *err)
{
    const struct team *team = c->d->spec.team;
    const struct range own =
        partition_part(dataset_rows(c->d), team_self(team), team_size(team));
    struct cursor *cursor;
    if (own.first == own.end) return ST_OK;
    TRY(begin_share(c, err));
    TRY(cursor_open(c->d, &cursor, err));
    enum status st = cursor_walk(cursor, NULL, own.first, own.end, add_slice, c, err);
    cursor_close(cursor);
    return st == ST_OK ? end_share(c, own.first, err) : st;
}

static enum status read_parts(struct collector *c, const struct pass *pass,
                              struct page *page, struct error *err)
{
    for (const struct pass_part *p = pass->parts; p < pass->parts + pass->n_parts; p++) {
        if (!p->slices.n) continue;
        TRY(begin_share(c, err));
        for (struct unpacker u = unpacker_of(&p->slices); u.left;) {
            struct page_slice slice = {.page = page};
            if (!page_view(page, slice_unpack(&u, &slice)))
                return error_set(err, ST_INTERNAL,
                                 "a new page of rows cannot be read back");
            TRY(add_slice(c, &slice, err));
        }
        TRY(end_share(c, p->position, err));
    }
    return ST_OK;
}

/* The rows come as they will in training, so the same ones are held out. */
static enum status collect_one_pass(struct collector *c, struct error *err)
{
    const struct settings *s = c->layout->schema->settings;
    const struct team *team = c->d->spec.team;
    const struct feed_spec spec = {c->d, s->seed, s->train.lanes, s->train.batch_size,
                                   .is_quiet = true};
    struct feed *feed = NULL;
    struct page page = {0};
    enum status st = page_open(c->layout, &page, err);
    if (st == ST_OK) st = feed_one_pass(&spec, &(struct pass_position){0}, &feed, err);
    st = team_agree(team, st, err);
    for (struct pass pass = {0}; st == ST_OK && feed && !pass.is_last;) {
        st = team_agree(team, feed->read(feed, err), err);
        if (st == ST_OK) st = feed->finish(feed, &pass, err);
        if (st == ST_OK) st = merge_shares(c, read_parts(c, &pass, &page, err), err);
    }
    if (feed) feed->close(feed);
    page_close(&page);
    return st;
}

enum status collect_rows(const struct dataset *train, const struct collection *into,
                         struct error *err)
{
    struct collector c = {.d = train, .layout = &train->inputs.layout, .into = into};
    enum status st = team_agree(train->spec.team, open_collector(&c, err), err);
    if (st == ST_OK && train->spec.one_pass)
        st = collect_one_pass(&c, err);
    else if (st == ST_OK)
        st = merge_shares(&c, read_prepared(&c, err), err);
    close_collector(&c);
    return st;
}
