/* Each worker builds small catalogues and histories from some *shares*, stretches of consecutive rows
 * (collect_share.h). All workers then merge all of these in the order of the rows, which gives what one reader
 * would. */
#include <assert.h>
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/partition.h"
#include "common/config/seen.h"
#include "data/prepared/items/collect.h"
#include "data/prepared/items/collect_share.h"
#include "data/prepared/pass/feed.h"
#include "data/prepared/read/cursor.h"
#include "data/prepared/read/times.h"
#include "data/raw/raw.h"
#include "data/raw/same_stream.h"

#define WHAT "collecting the catalogue"

/* How the test data (data.eval) relates to the training data whose rows are being collected. */
struct eval_rows {
    const struct source_cfg *source; /* data.eval if it has exactly the same files as data.train; else NULL */
    bool is_apart;                   /* data.eval shares no file with data.train */
    double first_time;               /* the time of data.eval's first row; INFINITY if it has none */
};

struct collector {
    const struct dataset *d;
    const struct collection *into;
    struct share_maker maker;
    /* The filters that assign each row to training, validation or testing. They are applied in this order, and each
     * gives its `role` to the rows that it selects. */
    struct giver {
        struct filter filter;
        enum row_role role;
    } givers[3];
    size_t n_givers;
    enum row_role unselected, roles[PAGE_ROWS];
    uint64_t turn;        /* the number of this update of the histories; each changed one stores it */
    struct buffer shares; /* this worker's partial catalogues and histories, packed by share_end() */
    struct page page;
    struct filter shown; /* the source's `where`, if that is a flag of shown rows, such as `displayed` */
    bool has_unshown;
};

static enum status add_giver(struct collector *c, const struct source_cfg *source, enum use use, struct error *err)
{
    static const enum row_role roles[] = {[USE_TRAIN] = ROW_LEARNT, [USE_VALID] = ROW_VALID, [USE_EVAL] = ROW_EVAL};
    assert(use != USE_INPUT);
    struct giver *g = &c->givers[c->n_givers++];
    g->role = roles[use];
    struct row_overrides overrides = c->d->overrides;
    if (!c->into->skips_learnt) overrides.excluded = NULL;
    if (!c->into->skips_learnt) overrides.ranges = NULL;
    if (use == USE_EVAL) overrides.tested = NULL;
    /* Turns off the filter's dropping of rows with an erased id. If a row's user was erased, for example, its item
     * must still be collected. */
    overrides.erased = NULL;
    TRY(filter_open(&c->d->inputs.layout, source, use, &g->filter, err));
    filter_override(&g->filter, overrides);
    return ST_OK;
}

/* Opens the filters that tell whether a row is for training, validation or testing. A followed job's pass has no
 * source, so its filter selects all rows. */
static enum status open_givers(struct collector *c, const struct eval_rows *eval, struct error *err)
{
    const struct dataset_spec *spec = &c->d->spec;
    const struct valid_cfg *valid = &spec->schema->settings->data.valid;
    bool is_training = spec->source && spec->use == USE_TRAIN;
    c->unselected = eval->source || eval->is_apart ? ROW_LEFT_OUT : ROW_UNUSED;
    if (spec->use == USE_EVAL) c->unselected = ROW_OF_EVAL_FILES;
    if (spec->use == USE_VALID) c->unselected = ROW_UNUSED;
    if (c->into->takes_all) c->unselected = ROW_LEARNT;
    if (is_training && eval->source) TRY(add_giver(c, eval->source, USE_EVAL, err));
    if (is_training && valid->given && !valid->source.files.n) TRY(add_giver(c, spec->source, USE_VALID, err));
    return add_giver(c, spec->source, spec->use, err);
}

static enum status open_collector(struct collector *c, const struct eval_rows *eval, struct error *err)
{
    if (c->into->histories) c->turn = histories_next_turn(c->into->histories);
    TRY(open_givers(c, eval, err));
    const struct source_cfg *source = c->d->spec.source;
    c->has_unshown = source && seen_needs_event(&c->d->spec.schema->settings->data, source);
    if (c->has_unshown) TRY(filter_open(&c->d->inputs.layout, source, USE_EVAL, &c->shown, err));
    TRY(page_open(&c->d->inputs.layout, &c->page, err));
    TRY(share_maker_open(&c->maker, c->d, c->into, eval->first_time, err));
    return c->maker.collects_rests ? catalogue_make_rests(c->into->catalogue, err) : ST_OK;
}

static void close_collector(struct collector *c)
{
    share_maker_close(&c->maker);
    for (size_t i = 0; i < c->n_givers; i++) filter_close(&c->givers[i].filter);
    filter_close(&c->shown);
    page_close(&c->page);
    buffer_close(&c->shares);
}

/* ---- the roles of rows ---- */

static void give_all(struct collector *c, enum row_role role)
{
    for (size_t row = 0; row < PAGE_ROWS; row++) c->roles[row] = role;
}

/* Adds some rows of a page to the catalogue and the users' histories. It skips a row if the user was never shown its
 * item (c->shown), because that item must not count as seen. But it never skips a row that is selected for training,
 * validation or testing. */
static enum status add_shown(struct collector *c, const struct page_slice *s, struct error *err)
{
    bool is_shown[PAGE_ROWS] = {0};
    uint32_t rows[PAGE_ROWS];
    struct page_slice shown, kept = {s->page, rows, 0, s->first_row, rows};
    TRY(filter_page(&c->shown, s->page, s->first_row, &shown, err));
    for (size_t i = 0; i < shown.n; i++) is_shown[shown.rows[i]] = true;
    for (const uint32_t *row = s->rows; row < s->rows + s->n; row++)
        if (is_shown[*row] || c->roles[*row] != c->unselected) rows[kept.n++] = *row;
    return share_add(&c->maker, &kept, c->roles, err);
}

static enum status add_slice(void *collector, const struct page_slice *s, struct error *err)
{
    struct collector *c = collector;
    TRY(dataset_check_stop(&c->d->spec, err));
    give_all(c, c->unselected);
    for (struct giver *g = c->givers; g < c->givers + c->n_givers; g++) {
        struct page_slice selected;
        TRY(filter_page(&g->filter, s->page, s->first_row, &selected, err));
        for (size_t i = 0; i < selected.n; i++) c->roles[selected.rows[i]] = g->role;
    }
    return c->has_unshown ? add_shown(c, s, err) : share_add(&c->maker, s, c->roles, err);
}

static enum status add_seen_only(void *collector, const struct page_slice *s, struct error *err)
{
    struct collector *c = collector;
    give_all(c, ROW_SEEN_ONLY);
    return share_add(&c->maker, s, c->roles, err);
}

/* ---- merging the shares ---- */

struct packed_share {
    uint64_t position;
    struct text parts[SHARE_PARTS];
};

static int compare_positions(const void *a, const void *b)
{
    const struct packed_share *x = a, *y = b;
    return (x->position > y->position) - (x->position < y->position);
}

static enum status merge_items(struct catalogue *to, struct text bytes, uint64_t step, struct error *err)
{
    const struct catalogue_merging how = {.adds_items = true, .step = step};
    struct catalogue *share;
    TRY(catalogue_unpack(bytes, &share, err));
    enum status st = catalogue_merge(to, share, how, err);
    catalogue_destroy(share);
    return st;
}

/* The catalogue into which this kind of partial result (enum share_part) is merged, or NULL if there is none. */
static struct catalogue *catalogue_of(const struct collector *c, size_t part)
{
    struct catalogue *whole = c->into->catalogue;
    return !whole || part == SHARE_CATALOGUE ? whole : catalogue_rest(whole, (enum rest_kind)part);
}

static enum status merge_share(const struct collector *c, const struct packed_share *s, struct error *err)
{
    const struct collection *into = c->into;
    if (into->histories) TRY(histories_merge(into->histories, s->parts[SHARE_HISTORIES], c->turn, err));
    for (size_t k = 0; k <= SHARE_CATALOGUE; k++)
        if (s->parts[k].n) TRY(merge_items(catalogue_of(c, k), s->parts[k], into->step, err));
    return ST_OK;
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
        for (size_t k = 0; k < SHARE_PARTS; k++) v[n].parts[k] = unpack_text(&u);
    }
    if (n) qsort(v, n, sizeof *v, compare_positions);
    for (size_t i = 0; st == ST_OK && i < n; i++) st = merge_share(c, &v[i], err);
    mem_free(v);
    return st;
}

/* Collective. Merges the partial catalogues and histories of all workers, in the order of the rows. `st` is the
 * outcome of reading this worker's rows. */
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

/* Builds a partial catalogue and partial user histories from a stretch of rows that slice_pack() has packed. They
 * are merged with those of the other stretches later. */
static enum status read_packed(struct collector *c, struct text slices, uint64_t position, take_slice *take,
                               struct error *err)
{
    if (!slices.n) return ST_OK;
    TRY(share_begin(&c->maker, err));
    for (struct unpacker u = {slices.s, slices.n, false}; u.left;) {
        struct page_slice slice = {.page = &c->page};
        if (!page_view(&c->page, slice_unpack(&u, &slice)))
            return error_set(err, ST_INTERNAL, "a new page of rows cannot be read back");
        TRY(take(c, &slice, err));
    }
    return share_end(&c->maker, position, &c->shares, err);
}

static enum status read_prepared(struct collector *c, struct error *err)
{
    const struct team *team = c->d->spec.team;
    uint64_t n = dataset_rows_all(c->d);
    const struct range own = partition_part(n, team_self(team), team_size(team));
    struct cursor *cursor;
    if (!team_self(team) && c->into->histories) TRY(read_packed(c, c->d->left_out, n, add_seen_only, err));
    if (own.first == own.end) return ST_OK;
    TRY(share_begin(&c->maker, err));
    TRY(cursor_open(c->d, &cursor, err));
    enum status st = cursor_walk_all(cursor, own.first, own.end, add_slice, c, err);
    cursor_close(cursor);
    return st == ST_OK ? share_end(&c->maker, own.first, &c->shares, err) : st;
}

static enum status read_parts(struct collector *c, const struct pass *pass, struct error *err)
{
    for (const struct pass_part *p = pass->parts; p < pass->parts + pass->n_parts; p++)
        TRY(read_packed(c, (struct text){p->slices.text, p->slices.n}, p->position, add_slice, err));
    return ST_OK;
}

/* Collects the rows of data.one_pass by parsing its source. The rows have the numbers that they will have in
 * training, so the same ones are held out for validation. */
static enum status collect_one_pass(struct collector *c, struct error *err)
{
    const struct settings *s = c->d->spec.schema->settings;
    const struct team *team = c->d->spec.team;
    const struct feed_spec spec = {c->d, s->seed, feed_shapes(c->d, s->train.batch_size, s->train.lanes),
                                   .is_quiet = true, .has_all = true};
    struct feed *feed = NULL;
    enum status st = feed_one_pass(&spec, &(struct pass_position){0}, &feed, err);
    st = team_agree(team, st, err);
    for (struct pass pass = {0}; st == ST_OK && feed && !pass.is_last;) {
        st = team_agree(team, feed->read(feed, err), err);
        if (st == ST_OK) st = feed->finish(feed, &pass, err);
        if (st == ST_OK) st = merge_shares(c, read_parts(c, &pass, err), err);
    }
    if (feed) feed->close(feed);
    return st;
}

/* ---- one data set ---- */

static enum status read_all(struct collector *c, struct error *err)
{
    if (c->d->spec.one_pass) return collect_one_pass(c, err);
    return merge_shares(c, read_prepared(c, err), err);
}

/* Whether these rows certainly are not counted in the catalogue yet, so that duplicates need not be looked for. In a
 * log without times, that holds unless this run shares a file with the run that it starts from: rows of other files
 * are new even if they look the same. */
static bool are_rows_new(const struct collector *c)
{
    const struct earlier_rows *earlier = c->into->earlier;
    if (!c->d->spec.source) return true; /* no source: a followed job's pass, which is always new */
    if (!earlier || c->maker.time.expr) return false;
    return !earlier->learnt && !earlier->seen && !earlier->repeats_all;
}

/* Reads the rows into the catalogues, without duplicates in each catalogue's list of recent positive rows. A hot
 * start or another data source may have put some of the same rows into that list already. So the list is set aside,
 * the rows are read into an empty one, and the two are then united. */
static enum status read_once(struct collector *c, struct error *err)
{
    struct latest_rows earlier[SHARE_CATALOGUE + 1] = {0};
    for (size_t k = 0; k <= SHARE_CATALOGUE; k++) {
        if (!catalogue_of(c, k)) continue;
        earlier[k] = *catalogue_latest(catalogue_of(c, k));
        *catalogue_latest(catalogue_of(c, k)) = (struct latest_rows){0};
    }
    enum status st = read_all(c, err), united = ST_OK;
    for (size_t k = 0; k <= SHARE_CATALOGUE; k++) {
        if (st == ST_OK && united == ST_OK && catalogue_of(c, k))
            united = latest_rows_unite(catalogue_latest(catalogue_of(c, k)), &earlier[k], err);
        latest_rows_close(&earlier[k]);
    }
    return st == ST_OK ? team_agree(c->d->spec.team, united, err) : st;
}

static enum status collect(const struct dataset *d, const struct eval_rows *eval, const struct collection *into,
                           struct error *err)
{
    struct collector c = {.d = d, .into = into};
    enum status st = team_agree(d->spec.team, open_collector(&c, eval, err), err);
    if (st == ST_OK) st = are_rows_new(&c) ? read_all(&c, err) : read_once(&c, err);
    close_collector(&c);
    return st;
}

enum status collect_pass(const struct dataset *pass, const struct collection *into, struct error *err)
{
    return collect(pass, &(struct eval_rows){.first_time = INFINITY}, into, err);
}

/* ---- a finished log ---- */

/* Collective. Finds whether the training and test data have no file in common. Only the leader lists files. */
static enum status find_apart(const struct dataset *train, const struct dataset *eval, bool *out, struct error *err)
{
    const struct team *team = train->spec.team;
    struct buffer message = {0};
    size_t n_common = 0;
    enum status st = ST_OK;
    if (!team_self(team)) st = raw_common_files(train->spec.source, eval->spec.source, &n_common, err);
    TRY(team_agree(team, st, err));
    pack_u64(&message, n_common);
    st = team_tell(team, &message, err);
    struct unpacker u = unpacker_of(&message);
    *out = !unpack_u64(&u) && !raw_is_same_stream(train->spec.source, eval->spec.source);
    buffer_close(&message);
    return st;
}

static enum status describe_eval(const struct dataset *train, const struct dataset *eval, struct eval_rows *out,
                                 struct error *err)
{
    *out = (struct eval_rows){.first_time = INFINITY};
    if (!eval) return ST_OK;
    if (layout_shares_filters(train->spec.source, eval->spec.source))
        out->source = eval->spec.source;
    else
        TRY(find_apart(train, eval, &out->is_apart, err));
    struct row_times times;
    TRY(times_of_rows(eval, &times, err));
    out->first_time = times.first;
    return ST_OK;
}

enum status collect_test(const struct dataset *test, const struct collection *into, struct error *err)
{
    return collect(test, &(struct eval_rows){.first_time = INFINITY}, into, err);
}

enum status collect_log(const struct dataset *train, const struct dataset *valid, const struct dataset *eval,
                        const struct collection *into, struct error *err)
{
    struct eval_rows rows;
    TRY(describe_eval(train, eval, &rows, err));
    TRY(collect(train, &rows, into, err));
    if (into->catalogue) catalogue_set_eval_time(into->catalogue, rows.first_time);
    if (valid && valid->spec.source != train->spec.source) TRY(collect(valid, &rows, into, err));
    return eval && !rows.source ? collect(eval, &rows, into, err) : ST_OK;
}
