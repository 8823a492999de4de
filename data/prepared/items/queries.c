/* Builds the queries for evaluating retrieval. It reads the held-out rows three times: to group them into queries,
 * to store each query's first row, and to collect the items that the queries' users have seen within the held-out
 * rows. */
#include "data/prepared/items/queries.h"

#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "data/feature/values/values.h"
#include "data/prepared/read/cursor.h"
#include "data/prepared/rows/kept_counter.h"
#include "data/prepared/rows/page_labels.h"

#define WHAT "the queries of the evaluation"

struct target {
    uint64_t key;
    uint32_t query, place;
};

struct finder {
    const struct queries_spec *spec;
    const struct layout *layout;
    struct queries *out;
    const struct counter_histories *seen; /* the histories of retrieve.seen, or NULL */
    bool drops_seen;                      /* seen items are never recommended; false with retrieve.keep_seen */
    struct kept_counter seen_reader;
    size_t user_column; /* the index of the column data.user in a page of rows, or SIZE_MAX */
    size_t list;        /* the feature that reads retrieve.seen as a list with times, or SIZE_MAX */
    /* Computes a row's time. It is set up only if the counter of seen items has no times of its own. The items of a
     * user's earlier held-out rows then count as seen. */
    struct row_expr time;
    struct filter filter;
    struct key_set identities, groups;
    struct target *targets;
    size_t max_queries, max_targets, n_listed, max_listed;
    size_t n_stored;
};

/* ---- what a row asks ---- */

static uint64_t hash_number(uint64_t h, float number)
{
    uint32_t bits;
    memcpy(&bits, &number, sizeof bits);
    return hash_pair(h, bits);
}

static uint64_t hash_list(uint64_t h, const struct page *p, size_t row, size_t feature)
{
    const struct layout *l = p->layout;
    size_t m = l->schema->plan->features[feature].at;
    size_t first = page_starts(p, m)[row], end = page_starts(p, m)[row + 1];
    /* For a user history without times, a row stores two keys in place of the items (struct list_reference): the key
     * by which the history is looked up, and the row's own item. Only training needs the second. It is left out of
     * the hash, so that a user's rows with different items fall into one query. */
    if (schema_untimed_list(l->schema, feature) && end > first) end = first + 1;
    for (size_t i = first; i < end; i++) {
        h = hash_pair(h, column_key(&p->columns[l->items + m], i));
        if (l->schema->features[feature].weighted)
            h = hash_number(h, column_number(&p->columns[l->item_weights + m], i));
    }
    return hash_pair(h, end - first);
}

static uint64_t hash_feature(uint64_t h, const struct page *p, size_t row, size_t feature)
{
    const struct feature_plan *plan = &p->layout->schema->plan->features[feature];
    const struct column *c = &p->columns[layout_column(p->layout, feature)];
    if (plan->store == STORE_MULTI) return hash_list(h, p, row, feature);
    if (plan->store != STORE_NUMBER) return hash_pair(h, column_key(c, row));
    for (size_t k = 0; k < plan->width; k++) h = hash_number(h, column_number(c + k, row));
    return h;
}

static uint64_t hash_user_side(const struct finder *f, const struct page *p, size_t row)
{
    uint64_t h = 0;
    for (size_t i = 0; i < f->layout->schema->n_features; i++)
        if (f->spec->user_side[i] || i == f->list) h = hash_feature(h, p, row, i);
    return h;
}

/* The hash of the row's data.user, or 0 if it has none. */
static uint64_t hash_user(const struct finder *f, const struct page *p, size_t row)
{
    char room[VALUES_ID];
    if (f->user_column == SIZE_MAX) return 0;
    const struct column *c = &p->columns[f->user_column];
    struct text id = column_text(c, column_code(c, row));
    if (!id.s) return 0;
    id = values_id_by(&f->layout->schema->settings->data.values, id, room);
    return hash_id(id.s, id.n);
}

/* ---- finding the queries ---- */

static enum status list_seen(struct finder *f, const struct page *p, size_t row, struct query *query, struct error *err)
{
    size_t m = f->layout->schema->plan->features[f->list].at;
    size_t first = page_starts(p, m)[row], end = page_starts(p, m)[row + 1];
    TRY(ARRAY_NEED(f->out->listed, f->max_listed, f->n_listed + end - first, WHAT, err));
    for (size_t i = first; i < end; i++) {
        uint64_t key = column_key(&p->columns[f->layout->items + m], i);
        uint32_t place = pool_source_place(&f->spec->items->pool, key);
        if (place != SET_NONE) f->out->listed[f->n_listed++] = place;
    }
    query->n_listed = f->n_listed - query->listed;
    return ST_OK;
}

struct asking {
    uint64_t user, group, identity;
    double moment;
};

static enum status add_query(struct finder *f, const struct page_slice *s, size_t i, const struct asking *a,
                             struct error *err)
{
    struct queries *q = f->out;
    uint32_t user = key_set_add(&q->users, a->user);
    struct query *query = ARRAY_PUSH(q->v, q->n, f->max_queries);
    if (!query || user == SET_NONE) return mem_error(err, WHAT, q->n * sizeof *q->v);
    *query = (struct query){.user = user,
                            .listed = f->n_listed,
                            .group = a->group,
                            .moment = a->moment,
                            .row = s->first_row + s->offsets[i]};
    if (key_set_add(&f->groups, a->group) == SET_NONE) return mem_error(err, WHAT, f->groups.n * sizeof a->group);
    if (!f->drops_seen || f->list == SIZE_MAX) return ST_OK;
    return list_seen(f, s->page, s->rows[i], query, err);
}

static double moment_of(struct finder *f, size_t row)
{
    double time = row_expr_time(&f->time, row);
    if (!isnan(time)) return time;
    return f->spec->data->spec.use == USE_VALID ? MOMENT_VALID : MOMENT_EVAL;
}

static enum status read_asking(struct finder *f, const struct page *p, size_t row, struct asking *out,
                               struct error *err)
{
    struct counter_row seen = {0};
    if (f->seen) TRY(kept_counter_read(&f->seen_reader, p, row, &seen, err));
    uint64_t user = hash_user(f, p, row), inputs = hash_user_side(f, p, row);
    if (!user) user = seen.key ? seen.key : inputs;
    double moment = moment_of(f, row);
    uint64_t identity = hash_pair(hash_pair(user, seen.key), inputs);
    if (seen.key) identity = hash_bytes(&moment, sizeof moment, identity);
    *out = (struct asking){user, seen.key, identity, moment};
    return ST_OK;
}

static enum status find_in_slice(void *finder, const struct page_slice *s, struct error *err)
{
    struct finder *f = finder;
    const struct schema *schema = f->layout->schema;
    const struct pool_source *pool = &f->spec->items->pool;
    const struct column *columns = s->page->columns;
    const struct column *items = &columns[layout_column(f->layout, schema->plan->ids[pool->id])];
    const struct row_choice *choice = f->spec->choice;
    row_expr_begin(&f->time, s->page);
    for (size_t i = 0; i < s->n; i++) {
        struct asking a;
        bool counts = page_label(s->page, f->spec->task, s->rows[i]) > 0;
        if (counts && choice) TRY(choice->chooses(choice->arg, s->first_row + s->offsets[i], &counts, err));
        if (!counts) continue;
        TRY(read_asking(f, s->page, s->rows[i], &a, err));
        if (hash_mix(a.user) % f->spec->n_parts != f->spec->part) continue;
        uint32_t query = key_set_add(&f->identities, a.identity);
        if (query == SET_NONE) return mem_error(err, WHAT, f->out->n * sizeof a.identity);
        if (query == f->out->n) TRY(add_query(f, s, i, &a, err));
        TRY(ARRAY_NEED(f->targets, f->max_targets, f->out->n_rows + 1, WHAT, err));
        uint64_t key = column_key(items, s->rows[i]);
        f->targets[f->out->n_rows++] = (struct target){key, query, pool_source_place(pool, key)};
    }
    return ST_OK;
}

static int compare_targets(const void *a, const void *b)
{
    const struct target *x = a, *y = b;
    if (x->query != y->query) return x->query < y->query ? -1 : 1;
    if (x->place != y->place) return x->place < y->place ? -1 : 1;
    return (x->key > y->key) - (x->key < y->key);
}

static enum status group_targets(struct finder *f, struct error *err)
{
    struct queries *q = f->out;
    size_t n = 0;
    q->places = mem_array(q->n_rows, sizeof *q->places);
    if (!q->places) return mem_error(err, WHAT, q->n_rows * sizeof *q->places);
    if (q->n_rows) qsort(f->targets, q->n_rows, sizeof *f->targets, compare_targets);
    for (size_t i = 0; i < q->n_rows; i++) {
        const struct target *t = &f->targets[i];
        struct query *query = &q->v[t->query];
        if (i && !compare_targets(t - 1, t)) continue;
        if (!query->n_targets++) query->first = n;
        if (t->place == SET_NONE) continue;
        q->places[n++] = t->place;
        query->n_known++;
    }
    return ST_OK;
}

/* ---- storing their rows ---- */

static enum status store_slice(void *finder, const struct page_slice *s, struct error *err)
{
    struct finder *f = finder;
    const struct queries *q = f->out;
    uint32_t rows[PAGE_ROWS], offsets[PAGE_ROWS];
    struct page_slice first = {s->page, rows, 0, s->first_row, offsets};
    struct store_writer *writer = store_writer_at(q->store, 0, f->n_stored);
    for (size_t i = 0; i < s->n && f->n_stored < q->n; i++) {
        if (s->first_row + s->offsets[i] != q->v[f->n_stored].row) continue;
        rows[first.n] = s->rows[i];
        offsets[first.n++] = s->offsets[i];
        f->n_stored++;
    }
    return first.n ? store_add(writer, &first, err) : ST_OK;
}

static enum status walk(struct finder *f, take_slice *take, struct error *err)
{
    struct cursor *cursor;
    TRY(cursor_open(f->spec->data, &cursor, err));
    enum status st = cursor_walk(cursor, NULL, 0, dataset_rows(f->spec->data), take, f, err);
    cursor_close(cursor);
    return st;
}

/* ---- what they have seen ---- */

static enum status sight_slice(void *finder, const struct page_slice *s, struct error *err)
{
    struct finder *f = finder;
    struct page_slice selected;
    TRY(filter_page(&f->filter, s->page, s->first_row, &selected, err));
    row_expr_begin(&f->time, s->page);
    for (size_t i = 0, next = 0; i < s->n; i++) {
        struct counter_row row;
        bool is_selected = next < selected.n && selected.rows[next] == s->rows[i];
        next += is_selected;
        TRY(kept_counter_read(&f->seen_reader, s->page, s->rows[i], &row, err));
        if (!row.event.id.n || key_set_find(&f->groups, row.key) == SET_NONE) continue;
        const struct sighting sighting = {row.key, row_expr_time(&f->time, s->rows[i]),
                                          catalogue_find(f->spec->catalogue, row.event.id)};
        TRY(seen_places_add(&f->out->seen, sighting, is_selected, err));
    }
    return ST_OK;
}

/* Reads the data set's rows, and records which items the queries' users have seen in them. With data.one_pass the
 * data set's row filter is not applied, because the data set is then a sample of rows that have already passed that
 * filter. */
static enum status sight_rows(struct finder *f, struct error *err)
{
    const struct dataset *d = f->spec->data;
    struct cursor *cursor;
    TRY(filter_open(f->layout, d->spec.one_pass ? NULL : d->spec.source, d->spec.use, &f->filter, err));
    if (!d->spec.one_pass) filter_override(&f->filter, d->overrides);
    TRY(cursor_open(d, &cursor, err));
    enum status st = cursor_walk_all(cursor, 0, dataset_rows_all(d), sight_slice, f, err);
    cursor_close(cursor);
    seen_places_sort(&f->out->seen);
    return st;
}

static enum status find_seen(struct finder *f, struct error *err)
{
    struct queries *q = f->out;
    if (f->drops_seen && counter_is_untimed(f->seen->cfg)) TRY(sight_rows(f, err));
    for (const struct query *query = q->v; query < q->v + q->n; query++) {
        size_t n = query->n_listed + seen_places_most(&q->seen, query->group, query->moment);
        if (n > q->most_seen) q->most_seen = n;
    }
    return ST_OK;
}

/* ---- the whole ---- */

/* Finds the feature with the largest max_len among those that read the counter `seen`, a list with times; or
 * SIZE_MAX. */
static size_t find_list(const struct schema *s, const struct counter_cfg *seen)
{
    size_t best = SIZE_MAX, longest = 0;
    for (size_t i = 0; !counter_is_untimed(seen) && i < s->n_features; i++) {
        const struct feature_plan *p = &s->plan->features[i];
        size_t length = s->features[i].cfg->max_len ? s->features[i].cfg->max_len : SIZE_MAX;
        if (p->from != FROM_COLUMN || p->store != STORE_MULTI || length <= longest) continue;
        if (strcmp(s->plan->columns[p->column].name, seen->name) != 0) continue;
        best = i;
        longest = length;
    }
    return best;
}

static enum status open_seen(struct finder *f, struct error *err)
{
    f->drops_seen = !f->layout->schema->settings->retrieve->keep_seen;
    if (f->drops_seen) TRY(seen_places_open(f->seen, f->spec->catalogue, &f->out->seen, err));
    if (counter_is_untimed(f->seen->cfg)) TRY(row_expr_open_time(f->layout, &f->time, err));
    f->list = find_list(f->layout->schema, f->seen->cfg);
    return kept_counter_open(f->layout, f->seen->cfg, false, &f->seen_reader, err);
}

static enum status find(struct finder *f, struct error *err)
{
    const struct schema *schema = f->layout->schema;
    const char *user = schema->settings->data.user.text;
    size_t kept = user ? layout_kept(f->layout, user) : SIZE_MAX;
    struct queries *q = f->out;
    f->user_column = kept == SIZE_MAX ? kept : f->layout->texts + kept;
    f->seen = histories_named(f->spec->histories, schema->settings->retrieve->seen.text);
    if (f->seen) TRY(open_seen(f, err));
    TRY(walk(f, find_in_slice, err));
    TRY(group_targets(f, err));
    TRY(record_open(schema, f->spec->fit, 1, &q->record, err));
    TRY(store_create(&q->record, 1, &q->store, err));
    TRY(store_begin(q->store, q->n, err));
    TRY(walk(f, store_slice, err));
    return find_seen(f, err);
}

enum status queries_open(const struct queries_spec *spec, struct queries *out, struct error *err)
{
    struct finder f = {.spec = spec, .layout = &spec->data->inputs.layout, .out = out, .list = SIZE_MAX};
    *out = (struct queries){0};
    enum status st = find(&f, err);
    kept_counter_close(&f.seen_reader);
    row_expr_close(&f.time);
    filter_close(&f.filter);
    key_set_close(&f.identities);
    key_set_close(&f.groups);
    mem_free(f.targets);
    return st;
}

void queries_close(struct queries *q)
{
    store_destroy(q->store);
    record_close(&q->record);
    key_set_close(&q->users);
    mem_free(q->v);
    mem_free(q->places);
    mem_free(q->listed);
    seen_places_close(&q->seen);
    *q = (struct queries){0};
}

size_t queries_seen(const struct queries *q, size_t i, uint32_t *out)
{
    const struct query *query = &q->v[i];
    size_t n = query->n_listed;
    if (n) memcpy(out, q->listed + query->listed, n * sizeof *out);
    return n + seen_places_of(&q->seen, query->group, query->moment, out + n);
}
