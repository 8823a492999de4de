/* Weighs each user's past items by how often and how recently the user has had them. Instead of letting old rows
 * decay, it gives later rows exponentially larger weights. These are stored as logarithms, so no time can make them
 * overflow or underflow. */
#include "serve/score/own_items.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/order.h"
#include "common/base/smaller.h"
#include "common/math/fmath.h"
#include "serve/infer/recommend/items.h"
#include "serve/infer/scorer.h"
#include "serve/score/past_rows.h"

#define WHAT "the users' own items"

static const double HALF_LIVES_OF_SPAN = 4;
/* Special values for the log-weight of a user's past item, both below any real one: ONLY_LISTED for an item that is
 * known only from the bundle's histories, and UNWANTED for one that the user had without a positive label. */
static const double ONLY_LISTED = -DBL_MAX, UNWANTED = -(double)INFINITY;

enum entry_kind { ENTRY_POSITIVE, ENTRY_OTHER, ENTRY_LISTED };

/* A row of a user, and after weigh_entries() all of the user's rows with that item. */
struct entry {
    uint32_t user, item;
    enum entry_kind kind;
    double time, weight; /* the row's time, or -INFINITY; the logarithm of the item's weight */
};

struct weighed_item {
    double weight;
    uint32_t item;
};

struct own_items {
    const struct user_pasts *pasts;
    struct weighed_item *v; /* [n] the user's past items by falling weight, and then those of the request's events */
    size_t n;
    uint32_t *places; /* [items.n] each item's index in `v`, plus 1; 0 if the user has not had it */
    struct weighed_item *best;
    struct mtps_value *ids;
};

struct user_pasts {
    const struct list_queries *queries;
    /* The users of the test requests, and all items that they may be recommended or tested on. The first n_listable
     * items are the catalogue's, the most popular first. After them come the items that occur only in the test rows. */
    struct key_set users, items;
    size_t n_listable;
    struct mtps_value *ids; /* [n_listable] the ids of the catalogue's items */
    struct entry *entries;
    size_t n_entries, max_entries;
    size_t *first_entry; /* [users.n + 1] where each user's `entries` begin */
    double growth;       /* how much the logarithm of a row's weight grows for each second that the row is later */
    struct own_items *of_thread;
    struct arena arena;
};

/* ---- gathering ---- */

static enum status add_key(struct key_set *set, uint64_t key, struct error *err)
{
    if (key_set_add(set, key) != SET_NONE) return ST_OK;
    return mem_error(err, WHAT, set->n * sizeof key);
}

static enum status number_users_and_items(struct user_pasts *p, struct error *err)
{
    const struct list_queries *q = p->queries;
    const struct item_index *catalogue = q->items;
    p->n_listable = catalogue->n - catalogue->n_unfit;
    ARENA_ARRAY(&p->arena, p->ids, p->n_listable);
    TRY(arena_status(&p->arena, WHAT, err));
    for (size_t i = 0; i < p->n_listable; i++) {
        p->ids[i] = items_input(catalogue, catalogue->popular[i], 0);
        TRY(add_key(&p->items, catalogue->keys.keys[catalogue->popular[i]], err));
    }
    assert(p->items.n == p->n_listable);
    for (size_t i = 0; i < q->rows.n; i++)
        if (q->rows.v[i].item) TRY(add_key(&p->items, q->rows.v[i].item, err));
    for (size_t i = 0; i < q->n; i++) TRY(add_key(&p->users, q->v[i].user, err));
    return ST_OK;
}

static enum status add_entry(struct user_pasts *p, struct entry entry, struct text id, struct error *err)
{
    entry.item = key_set_find(&p->items, list_item_key(p->queries->spec->model, id));
    if (entry.item == SET_NONE) return ST_OK;
    TRY(ARRAY_NEED(p->entries, p->max_entries, p->n_entries + 1, WHAT, err));
    p->entries[p->n_entries++] = entry;
    return ST_OK;
}

static enum status add_row(void *pasts, const struct past_row *row, struct error *err)
{
    const struct entry entry = {.user = row->user,
                                .kind = row->is_positive ? ENTRY_POSITIVE : ENTRY_OTHER,
                                .time = isfinite(row->time) ? row->time : -(double)INFINITY};
    return add_entry(pasts, entry, row->item, err);
}

static enum status add_lists_of_user(struct user_pasts *p, uint32_t user, const struct raw_field *fields,
                                     struct error *err)
{
    const struct mtps_model *m = p->queries->spec->model;
    const struct entry entry = {.user = user, .kind = ENTRY_LISTED, .time = -(double)INFINITY};
    for (size_t i = 0; i < m->catalogue.n_lists; i++) {
        const struct raw_field *list = &fields[m->catalogue.lists[i].column];
        for (size_t j = 0; j < list->n; j++) TRY(add_entry(p, entry, list->v[j], err));
    }
    return ST_OK;
}

/* Adds the items of each user's histories in the bundle. These may have items that the files lack: after a hot
 * start, or if a followed log has lost its old files. */
static enum status add_lists(struct user_pasts *p, struct error *err)
{
    const struct list_queries *q = p->queries;
    struct row_parser *parser = &list_queries_scorer(q)->parser;
    size_t n_columns = q->spec->model->schema->plan->n_columns;
    bool *is_read;
    ARENA_ARRAY(&p->arena, is_read, n_columns);
    TRY(arena_status(&p->arena, WHAT, err));
    for (size_t i = 0; i < n_columns; i++) is_read[i] = true;
    for (size_t i = 0; i < q->n; i++) {
        if (i && q->v[i].user == q->v[i - 1].user) continue;
        TRY(row_parser_read(parser, q->v[i].request, is_read, err));
        TRY(add_lists_of_user(p, key_set_find(&p->users, q->v[i].user), parser->fields, err));
    }
    return ST_OK;
}

/* ---- weighing ---- */

static int by_user_and_item(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;
    if (x->user != y->user) return x->user < y->user ? -1 : 1;
    if (x->item != y->item) return x->item < y->item ? -1 : 1;
    if (x->kind != y->kind) return x->kind < y->kind ? -1 : 1;
    return order_doubles(&x->time, &y->time);
}

static int by_user_and_weight(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;
    if (x->user != y->user) return x->user < y->user ? -1 : 1;
    return order_doubles(&y->weight, &x->weight);
}

/* Sets p->growth, the rate at which later rows weigh more, from the time between a user's first and last row. It
 * takes the median over users, so that neither a bot nor a few wrong times decide. */
static enum status choose_growth(struct user_pasts *p, struct error *err)
{
    double *spans, first = INFINITY, last = -(double)INFINITY;
    size_t n = 0;
    ARENA_ARRAY(&p->arena, spans, p->users.n);
    TRY(arena_status(&p->arena, WHAT, err));
    for (size_t i = 0; i < p->n_entries; i++) {
        const struct entry *e = &p->entries[i];
        if (isfinite(e->time)) first = fmin(first, e->time);
        last = fmax(last, e->time);
        if (i + 1 < p->n_entries && e[1].user == e->user) continue;
        if (last > first) spans[n++] = last - first;
        first = INFINITY;
        last = -(double)INFINITY;
    }
    if (!n) return ST_OK;
    qsort(spans, n, sizeof *spans, order_doubles);
    p->growth = M_LN2 * HALF_LIVES_OF_SPAN / spans[n / 2];
    return ST_OK;
}

/* Returns the logarithm of an item's weight after one more positive row at this time. */
static double with_row(const struct user_pasts *p, double weight, double time)
{
    double more = isfinite(time) ? p->growth * time : 0;
    if (weight <= ONLY_LISTED) return more;
    return fmax(weight, more) + fmath_softplus(-fabs(weight - more));
}

static enum status weigh_entries(struct user_pasts *p, struct error *err)
{
    size_t n = 0;
    qsort(p->entries, p->n_entries, sizeof *p->entries, by_user_and_item);
    TRY(choose_growth(p, err));
    for (size_t i = 0; i < p->n_entries; i++) {
        struct entry e = p->entries[i];
        e.weight = e.kind == ENTRY_LISTED ? ONLY_LISTED : UNWANTED;
        if (!n || p->entries[n - 1].user != e.user || p->entries[n - 1].item != e.item) p->entries[n++] = e;
        if (e.kind == ENTRY_POSITIVE) p->entries[n - 1].weight = with_row(p, p->entries[n - 1].weight, e.time);
    }
    p->n_entries = n;
    qsort(p->entries, n, sizeof *p->entries, by_user_and_weight);
    return ST_OK;
}

static enum status make_room(struct user_pasts *p, struct error *err)
{
    ARENA_ARRAY(&p->arena, p->first_entry, p->users.n + 1);
    ARENA_ARRAY(&p->arena, p->of_thread, p->queries->n_threads);
    TRY(arena_status(&p->arena, WHAT, err));
    for (size_t i = 0; i < p->n_entries; i++) p->first_entry[p->entries[i].user + 1]++;
    for (size_t i = 0; i < p->users.n; i++) p->first_entry[i + 1] += p->first_entry[i];
    for (size_t i = 0; i < p->queries->n_threads; i++) {
        struct own_items *own = &p->of_thread[i];
        own->pasts = p;
        ARENA_ARRAY(&p->arena, own->places, p->items.n);
        ARENA_WITH(mem_array, &p->arena, own->v, p->items.n);
        ARENA_WITH(mem_array, &p->arena, own->best, p->n_listable);
        ARENA_WITH(mem_array, &p->arena, own->ids, p->n_listable);
    }
    return arena_status(&p->arena, WHAT, err);
}

enum status user_pasts_create(const struct list_queries *queries, struct user_pasts **out, struct error *err)
{
    struct user_pasts *p = *out = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, WHAT, sizeof *p);
    p->queries = queries;
    TRY(number_users_and_items(p, err));
    TRY(past_rows_read(&(struct past_rows_spec){queries->spec, &p->users, add_row, p}, err));
    TRY(add_lists(p, err));
    if (p->n_entries) TRY(weigh_entries(p, err));
    return make_room(p, err);
}

void user_pasts_destroy(struct user_pasts *p)
{
    if (!p) return;
    key_set_close(&p->users);
    key_set_close(&p->items);
    mem_free(p->entries);
    arena_close(&p->arena);
    mem_free(p);
}

/* ---- one query ---- */

static struct weighed_item *note_item(struct own_items *own, uint32_t item)
{
    if (!own->places[item]) {
        own->v[own->n++] = (struct weighed_item){UNWANTED, item};
        own->places[item] = (uint32_t)own->n;
    }
    return &own->v[own->places[item] - 1];
}

struct own_items *own_items_of(struct user_pasts *p, size_t thread, const struct list_query *query)
{
    struct own_items *own = &p->of_thread[thread];
    uint32_t user = key_set_find(&p->users, query->user);
    assert(thread < p->queries->n_threads && user != SET_NONE);
    while (own->n) own->places[own->v[--own->n].item] = 0;
    for (size_t i = p->first_entry[user]; i < p->first_entry[user + 1]; i++)
        note_item(own, p->entries[i].item)->weight = p->entries[i].weight;
    for (size_t i = query->first_event; i < query->end_event; i++) {
        const struct logged_row *row = &p->queries->rows.v[i];
        if (!row->item) continue;
        struct weighed_item *item = note_item(own, key_set_find(&p->items, row->item));
        if (row->is_positive) item->weight = with_row(p, item->weight, row->time);
    }
    return own;
}

bool own_items_have(const struct own_items *own, uint64_t item)
{
    return item && own->places[key_set_find(&own->pasts->items, item)];
}

struct id_list own_items_all(struct own_items *own)
{
    size_t n = 0;
    for (size_t i = 0; i < own->n; i++)
        if (own->v[i].item < own->pasts->n_listable) own->ids[n++] = own->pasts->ids[own->v[i].item];
    return (struct id_list){own->ids, n};
}

static int heaviest_first(const void *a, const void *b)
{
    const struct weighed_item *x = a, *y = b;
    int order = order_doubles(&y->weight, &x->weight);
    return order ? order : (x->item > y->item) - (x->item < y->item);
}

struct id_list own_items_best(struct own_items *own, size_t k)
{
    const struct user_pasts *p = own->pasts;
    /* Preselects the candidates for the best k, so that fewer need sorting. It takes the lowest weight among the
     * first k items, and keeps only the items with at least that weight. Those are few, because own->v is already
     * nearly sorted by falling weight. */
    double least = INFINITY;
    size_t n = 0;
    for (const struct weighed_item *w = own->v; w < own->v + own->n; w++) {
        if (w->item >= p->n_listable || w->weight == UNWANTED) continue;
        if (n < k) least = fmin(least, w->weight);
        if (w->weight >= least) own->best[n++] = *w;
    }
    if (n) qsort(own->best, n, sizeof *own->best, heaviest_first);
    n = smaller(n, k);
    for (size_t i = 0; i < n; i++) own->ids[i] = p->ids[own->best[i].item];
    for (size_t item = 0; item < p->n_listable && n < k; item++) {
        uint32_t place = own->places[item];
        if (!place || own->v[place - 1].weight == UNWANTED) own->ids[n++] = p->ids[item];
    }
    return (struct id_list){own->ids, n};
}

struct id_list own_items_popular_others(struct own_items *own, size_t k)
{
    size_t n = 0;
    for (size_t item = 0; item < own->pasts->n_listable && n < k; item++)
        if (!own->places[item]) own->ids[n++] = own->pasts->ids[item];
    return (struct id_list){own->ids, n};
}
