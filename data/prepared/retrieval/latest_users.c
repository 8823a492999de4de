#include "data/prepared/retrieval/latest_users.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/math/busy_users.h"

#define WHAT "the users of the latest rows"

enum {
    /* A user counts as a crawler with more than CRAWLER_ITEMS items, and CRAWLER_FACTOR times those of an ordinary
     * user. */
    CRAWLER_ITEMS = 50,
    CRAWLER_FACTOR = 4
};

/* ---- keeping entries ---- */

/* Orders entries by time, the newest first, and then by user. This order decides which entries are dropped when
 * there are too many. It ignores the item, whose index may differ from worker to worker. */
static int compare_visits(const struct user_entry *a, const struct user_entry *b)
{
    if (a->time != b->time) return a->time > b->time ? -1 : 1;
    return (a->user > b->user) - (a->user < b->user);
}

static int newest_first(const void *a, const void *b)
{
    const struct user_entry *x = a, *y = b;
    int order = compare_visits(x, y);
    return order ? order : (x->place > y->place) - (x->place < y->place);
}

enum equal_entries { ARE_OTHER_ROWS, ARE_SAME_ROWS };

static uint32_t joined_rows(uint32_t a, uint32_t b, enum equal_entries equal)
{
    if (equal == ARE_SAME_ROWS) return a > b ? a : b;
    return a < UINT32_MAX - b ? a + b : UINT32_MAX;
}

static void sort_entries(struct latest_users *l, enum equal_entries equal)
{
    size_t n = 0;
    if (l->n) qsort(l->v, l->n, sizeof *l->v, newest_first);
    for (size_t i = 0; i < l->n; i++) {
        const struct user_entry *e = &l->v[i];
        if (n >= LATEST_USER_ENTRIES && compare_visits(&l->v[n - 1], e)) break;
        if (n && !newest_first(&l->v[n - 1], e))
            l->v[n - 1].rows = joined_rows(l->v[n - 1].rows, e->rows, equal);
        else
            l->v[n++] = *e;
    }
    l->n = l->n_sorted = n;
}

void latest_users_sort(struct latest_users *l)
{
    if (l->n_sorted < l->n) sort_entries(l, ARE_OTHER_ROWS);
}

enum status latest_users_add(struct latest_users *l, struct user_entry entry, struct error *err)
{
    assert(entry.rows > 0 && !isnan(entry.time));
    bool is_full = l->n_sorted >= LATEST_USER_ENTRIES;
    if (is_full && compare_visits(&l->v[l->n_sorted - 1], &entry) < 0) return ST_OK;
    TRY(ARRAY_NEED(l->v, l->capacity, l->n + 1, WHAT, err));
    /* Extends the sorted prefix while entries arrive newest first, as they do from a checkpoint. Those then need no
     * sorting. */
    bool is_in_order = !l->n || newest_first(&l->v[l->n - 1], &entry) < 0;
    if (l->n_sorted == l->n && is_in_order) l->n_sorted++;
    l->v[l->n++] = entry;
    if (l->n >= 2 * l->n_sorted + LATEST_USER_ENTRIES) latest_users_sort(l);
    return ST_OK;
}

enum status latest_users_unite(struct latest_users *l, const struct latest_users *other, struct error *err)
{
    assert(l->n_sorted == l->n && other->n_sorted == other->n);
    if (!other->n) return ST_OK;
    TRY(ARRAY_NEED(l->v, l->capacity, l->n + other->n, WHAT, err));
    for (size_t i = 0; i < other->n; i++) l->v[l->n++] = other->v[i];
    sort_entries(l, ARE_SAME_ROWS);
    return ST_OK;
}

void latest_users_limit_time(struct latest_users *l, double time)
{
    assert(l->n_sorted == l->n);
    if (!l->n || l->v[0].time <= time) return;
    for (size_t i = 0; i < l->n && l->v[i].time > time; i++) l->v[i].time = time;
    sort_entries(l, ARE_OTHER_ROWS);
}

/* ---- surplus rows ---- */

struct user_items {
    struct key_set users, pairs;
    uint32_t *n_items; /* [users.n] */
};

/* A user counts only once for an item's popularity, with the latest row. This writes the number of each entry's
 * other rows to `surplus`, and counts each user's distinct items. Returns false if memory is short. */
static bool find_repeats(const struct latest_users *l, struct user_items *u, uint32_t *surplus)
{
    for (size_t i = 0; i < l->n; i++) {
        const struct user_entry *e = &l->v[i];
        size_t n_pairs = u->pairs.n;
        uint32_t user = key_set_add(&u->users, e->user);
        uint32_t pair = key_set_add(&u->pairs, hash_mix((uint64_t)user << 32 | e->place));
        if (user == SET_NONE || pair == SET_NONE) return false;
        bool is_latest = pair == n_pairs;
        u->n_items[user] += is_latest;
        surplus[i] = e->rows - is_latest;
    }
    return true;
}

static void find_crawlers(const struct latest_users *l, const struct user_items *u, uint32_t *surplus)
{
    double ordinary = busy_users_ordinary(u->n_items, u->users.n);
    double most = fmax(CRAWLER_FACTOR * ordinary, CRAWLER_ITEMS);
    for (size_t i = 0; i < l->n; i++)
        if (u->n_items[key_set_find(&u->users, l->v[i].user)] > most) surplus[i] = l->v[i].rows;
}

enum status latest_users_surplus(const struct latest_users *l, uint32_t *surplus, struct error *err)
{
    assert(l->n_sorted == l->n);
    struct user_items u = {.n_items = mem_zeroed(l->n + 1, sizeof *u.n_items)};
    bool has_memory = u.n_items && find_repeats(l, &u, surplus);
    if (has_memory) find_crawlers(l, &u, surplus);
    key_set_close(&u.users);
    key_set_close(&u.pairs);
    mem_free(u.n_items);
    return has_memory ? ST_OK : mem_error(err, WHAT, l->n * sizeof *l->v);
}
