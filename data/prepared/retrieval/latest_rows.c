#include "data/prepared/retrieval/latest_rows.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#include "common/base/containers/array.h"

void latest_rows_close(struct latest_rows *l)
{
    mem_free(l->v);
    mem_free(l->users.v);
    *l = (struct latest_rows){0};
}

static int newest_first(const void *a, const void *b)
{
    const struct latest_entry *x = a, *y = b;
    if (x->time != y->time) return x->time > y->time ? -1 : 1;
    return (x->place > y->place) - (x->place < y->place);
}

static uint32_t sum_of(uint32_t a, uint32_t b)
{
    return a < UINT32_MAX - b ? a + b : UINT32_MAX;
}

static uint32_t larger_of(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* Sorts the entries, newest first, and drops the oldest beyond about LATEST_ENTRIES. Two entries with the same item
 * and time become one, whose number of rows `join` computes from theirs. */
static void sort_with(struct latest_rows *l, uint32_t (*join)(uint32_t, uint32_t))
{
    size_t n = 0;
    if (l->n) qsort(l->v, l->n, sizeof *l->v, newest_first);
    for (const struct latest_entry *e = l->v; e < l->v + l->n; e++) {
        if (n >= LATEST_ENTRIES && e->time < l->v[n - 1].time) break;
        if (n && !newest_first(&l->v[n - 1], e))
            l->v[n - 1].rows = join(l->v[n - 1].rows, e->rows);
        else
            l->v[n++] = *e;
    }
    l->n = l->n_sorted = n;
}

void latest_rows_sort(struct latest_rows *l)
{
    if (l->n_sorted < l->n) sort_with(l, sum_of);
    latest_users_sort(&l->users);
}

enum status latest_rows_add(struct latest_rows *l, struct latest_entry entry, struct error *err)
{
    bool is_full = l->n_sorted >= LATEST_ENTRIES;
    if (!isfinite(entry.time) || (is_full && entry.time < l->v[l->n_sorted - 1].time)) return ST_OK;
    TRY(ARRAY_NEED(l->v, l->capacity, l->n + 1, "the latest rows", err));
    l->v[l->n++] = entry;
    if (l->n >= 2 * l->n_sorted + LATEST_ENTRIES) sort_with(l, sum_of);
    return ST_OK;
}

bool latest_rows_have(const struct latest_rows *l, double time, uint32_t place)
{
    const struct latest_entry key = {.time = time, .place = place};
    return l->n && bsearch(&key, l->v, l->n, sizeof key, newest_first);
}

bool latest_rows_reach(const struct latest_rows *l, double time)
{
    return l->n < LATEST_ENTRIES || time >= l->v[l->n - 1].time;
}

enum status latest_rows_unite(struct latest_rows *l, const struct latest_rows *other, struct error *err)
{
    assert(l->n_sorted == l->n && other->n_sorted == other->n);
    TRY(ARRAY_NEED(l->v, l->capacity, l->n + other->n, "the latest rows", err));
    for (size_t i = 0; i < other->n; i++) l->v[l->n++] = other->v[i];
    sort_with(l, larger_of);
    return latest_users_unite(&l->users, &other->users, err);
}

void latest_rows_limit_time(struct latest_rows *l, double time)
{
    assert(l->n_sorted == l->n);
    latest_users_limit_time(&l->users, time);
    if (time == -(double)INFINITY) l->n = l->n_sorted = 0;
    if (!l->n || l->v[0].time <= time) return;
    for (size_t i = 0; i < l->n && l->v[i].time > time; i++) l->v[i].time = time;
    sort_with(l, sum_of);
}

void latest_rows_subtract(struct latest_rows *l, struct latest_entry entry)
{
    assert(l->n_sorted == l->n);
    if (!l->n) return;
    struct latest_entry *e = bsearch(&entry, l->v, l->n, sizeof entry, newest_first);
    if (e) e->rows = e->rows > entry.rows ? e->rows - entry.rows : 0;
}
