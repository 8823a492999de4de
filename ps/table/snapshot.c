#include "ps/table/snapshot.h"

#include <assert.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "ps/table/table_impl.h"

enum {
    COPIES = 1024, /* in a block */
    BATCH = 64,    /* copies that change hands under one lock */
    AHEAD = 8      /* rows that are fetched ahead */
};

/* A row's word: number of the cut, who has its values, and for a copy which one. That of an
 * older cut says nothing. TAKEN: read, or not of the cut. */
enum holder { BUSY, TAKEN, COPIED };

struct place {
    uint64_t key;
    uint32_t number;
};

struct cut {
    struct cut_room *room;
    uint64_t number;
    unsigned char **blocks; /* as the table has them now; later ones hold younger rows */
    size_t n, stride, n_floats;
    struct table *table;
    uint64_t since; /* rows last changed before are left out */
    uint64_t *removed;
    size_t n_removed;

    unsigned char **copies; /* blocks of COPIES rows */
    size_t n_copies;        /* blocks */
    uint32_t free;          /* first free copy + 1; each names the next in its key */
    bool done;              /* all rows are read */
    uint32_t ready[BATCH];  /* the owner's */
    size_t n_ready;

    uint32_t *places; /* the reader's: rows by bucket */
    size_t start[N_BUCKETS + 1], bucket, until;
    struct place *sorted; /* rows of the bucket: [at, n_sorted) are left */
    size_t at, n_sorted;
    struct row *row;      /* one on its way */
    uint32_t read[BATCH]; /* copies to give back */
    size_t n_read;
};

void cut_room_make(struct cut_room *r, size_t limit)
{
    *r = (struct cut_room){.limit = limit};
    pthread_mutex_init(&r->lock, NULL);
    pthread_cond_init(&r->freed, NULL);
}

void cut_room_over(struct cut_room *r)
{
    pthread_mutex_lock(&r->lock);
    r->over = true;
    pthread_cond_broadcast(&r->freed);
    pthread_mutex_unlock(&r->lock);
}

void cut_room_close(struct cut_room *r)
{
    pthread_cond_destroy(&r->freed);
    pthread_mutex_destroy(&r->lock);
}

static uint64_t word(const struct cut *c, enum holder holder, uint32_t copy)
{
    return c->number << 34 | (uint64_t)holder << 32 | copy;
}

static bool is_ours(const struct cut *c, uint64_t word)
{
    return word >> 34 == c->number;
}

static enum holder holder_of(uint64_t word)
{
    return (enum holder)(word >> 32 & 3);
}

static struct row *copy_at(const struct cut *c, uint32_t number)
{
    return (struct row *)(void *)(c->copies[number / COPIES] +
                                  number % COPIES * c->stride);
}

/* All but the word. */
static void copy_row(const struct cut *c, const struct row *from, struct row *to)
{
    to->key = from->key;
    to->last_step = from->last_step;
    to->count = from->count;
    memcpy(to->values, from->values, c->n_floats * sizeof *to->values);
}

/* ---- the owner ---- */

static size_t max_copies(const struct cut *c)
{
    return (c->n + (size_t)2 * BATCH) / COPIES + 2; /* blocks: a row is copied once */
}

enum status cut_begin(struct table *t, struct cut_room *room, struct cut **out,
                      struct error *err)
{
    assert(!t->cut && !t->n_removed);
    struct cut *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, t->name, sizeof *c);
    *c = (struct cut){.room = room,
                      .number = ++t->n_cuts & ((1u << 30) - 1),
                      .table = t,
                      .until = N_BUCKETS,
                      .n = t->n_rows,
                      .stride = t->stride,
                      .n_floats = t->n_values};
    t->cut = c;
    c->blocks = mem_array(t->n_blocks, sizeof *c->blocks);
    c->copies = mem_zeroed(max_copies(c), sizeof *c->copies);
    c->row = mem_zeroed(1, t->stride);
    if (!c->blocks || !c->copies || !c->row) {
        size_t bytes = (t->n_blocks + max_copies(c)) * sizeof *c->blocks;
        cut_end(t);
        return mem_error(err, t->name, bytes);
    }
    if (t->n_blocks) memcpy(c->blocks, t->blocks, t->n_blocks * sizeof *c->blocks);
    *out = c;
    return ST_OK;
}

enum status cut_changes(struct cut *c, uint64_t since, struct error *err)
{
    c->since = since;
    return removals_since(&c->table->removals, since, &c->removed, &c->n_removed, err);
}

size_t cut_table_rows(const struct cut *c)
{
    return c->n;
}

const uint64_t *cut_removed(const struct cut *c, size_t *n)
{
    *n = c->n_removed;
    return c->removed;
}

static void free_copies(struct cut *c)
{
    for (size_t i = 0; i < c->n_copies; i++) mem_free(c->copies[i]);
    c->room->used -= c->n_copies * COPIES * c->stride;
    c->n_copies = 0;
    c->free = 0;
}

void cut_end(struct table *t)
{
    struct cut *c = t->cut;
    if (!c) return;
    pthread_mutex_lock(&c->room->lock);
    free_copies(c);
    pthread_mutex_unlock(&c->room->lock);
    mem_free(c->blocks);
    mem_free(c->copies);
    mem_free(c->places);
    mem_free(c->sorted);
    mem_free(c->row);
    mem_free(c->removed);
    mem_free(c);
    t->cut = NULL;
    table_fill_removed(t);
}

/* One more block of free copies, as far as there is room. */
static bool grow(struct cut *c)
{
    size_t bytes = COPIES * c->stride;
    if (c->room->used + bytes > c->room->limit) return false;
    unsigned char *block = mem_zeroed(COPIES, c->stride);
    if (!block) return false;
    assert(c->n_copies < max_copies(c));
    uint32_t first = (uint32_t)(c->n_copies * COPIES);
    c->copies[c->n_copies++] = block;
    for (uint32_t i = first + COPIES; i-- > first; c->free = i + 1)
        copy_at(c, i)->key = c->free;
    c->room->used += bytes;
    if (c->room->used > c->room->most) c->room->most = c->room->used;
    return true;
}

/* Free copies for the owner; false: none are needed any more. */
static bool make_ready(struct cut *c)
{
    struct cut_room *room = c->room;
    pthread_mutex_lock(&room->lock);
    while (!c->done && !room->over && !c->free && !grow(c))
        pthread_cond_wait(&room->freed, &room->lock);
    while (!c->done && !room->over && c->free && c->n_ready < BATCH) {
        c->ready[c->n_ready++] = c->free - 1;
        c->free = (uint32_t)copy_at(c, c->free - 1)->key;
    }
    pthread_mutex_unlock(&room->lock);
    return c->n_ready > 0;
}

void cut_keep(struct cut *c, struct row *r)
{
    for (;;) {
        uint64_t seen = atomic_load_explicit(&r->cut, memory_order_acquire);
        if (is_ours(c, seen)) {
            if (holder_of(seen) != BUSY) return;
            sched_yield(); /* the reader copies this row */
            continue;
        }
        if (r->last_step < c->since) { /* not of the cut, whatever becomes of it now */
            if (atomic_compare_exchange_strong(&r->cut, &seen, word(c, TAKEN, 0))) return;
            continue;
        }
        if (!c->n_ready && !make_ready(c)) return;
        if (!atomic_compare_exchange_strong(&r->cut, &seen, word(c, BUSY, 0))) continue;
        uint32_t copy = c->ready[--c->n_ready];
        copy_row(c, r, copy_at(c, copy));
        atomic_store_explicit(&r->cut, word(c, COPIED, copy), memory_order_release);
        return;
    }
}

void cut_pass(const struct cut *c, struct row *r)
{
    atomic_store_explicit(&r->cut, word(c, TAKEN, 0), memory_order_relaxed);
}

/* ---- the reader ---- */

/* Copies that are read are free; with done all of them. */
static void give_back(struct cut *c, bool done)
{
    pthread_mutex_lock(&c->room->lock);
    for (size_t i = 0; i < c->n_read; i++) {
        copy_at(c, c->read[i])->key = c->free;
        c->free = c->read[i] + 1;
    }
    c->n_read = 0;
    c->done = done;
    if (done) free_copies(c);
    pthread_cond_broadcast(&c->room->freed);
    pthread_mutex_unlock(&c->room->lock);
}

static struct row *row_of(const struct cut *c, size_t number)
{
    return block_row(c->blocks, c->stride, number);
}

/* The row as the cut has it, in c->row; false: it was first changed behind the cut. */
static bool take(struct cut *c, struct row *r)
{
    for (;;) {
        uint64_t seen = atomic_load_explicit(&r->cut, memory_order_acquire);
        if (!is_ours(c, seen)) {
            if (!atomic_compare_exchange_strong(&r->cut, &seen, word(c, BUSY, 0)))
                continue;
            copy_row(c, r, c->row);
            break;
        }
        assert(holder_of(seen) != TAKEN || c->since); /* each row is read once */
        if (holder_of(seen) == TAKEN) return false;
        if (holder_of(seen) == COPIED) {
            if (c->n_read == BATCH) give_back(c, false);
            copy_row(c, copy_at(c, (uint32_t)seen), c->row);
            c->read[c->n_read++] = (uint32_t)seen;
            break;
        }
        sched_yield(); /* the owner copies this row */
    }
    atomic_store_explicit(&r->cut, word(c, TAKEN, 0), memory_order_release);
    return true;
}

/* Numbers of the rows that the cut may have. One that the owner changes meanwhile may be among
 * them: its word says so by then, and take() leaves it out. */
static enum status list_changed(const struct cut *c, uint32_t **out, size_t *n_out,
                                struct error *err)
{
    uint32_t *list = NULL;
    size_t n = 0, max = 0;
    for (size_t i = 0; i < c->n; i++) {
        if (__atomic_load_n(&row_of(c, i)->last_step, __ATOMIC_ACQUIRE) < c->since)
            continue;
        if (!ARRAY_RESERVE(list, max, n + 1)) {
            mem_free(list);
            return mem_error(err, "embedding rows for a checkpoint",
                             n * sizeof(uint32_t));
        }
        list[n++] = (uint32_t)i;
    }
    *out = list;
    *n_out = n;
    return ST_OK;
}

/* Counting sort by bucket of the rows in the list, NULL: of all. Keys do not change while rows keep
 * their places. */
static enum status sort_rows(struct cut *c, const uint32_t *list, size_t n,
                             struct error *err)
{
    size_t next[N_BUCKETS], most = 0;
    c->places = mem_array(n + 1, sizeof *c->places);
    if (!c->places)
        return mem_error(err, "embedding rows for a checkpoint", n * sizeof *c->places);
    for (size_t i = 0; i < n; i++)
        c->start[partition_bucket(row_of(c, list ? list[i] : i)->key) + 1]++;
    for (size_t b = 0; b < N_BUCKETS; b++) {
        if (c->start[b + 1] > most) most = c->start[b + 1];
        c->start[b + 1] += c->start[b];
        next[b] = c->start[b];
    }
    for (size_t i = 0; i < n; i++) {
        uint32_t number = list ? list[i] : (uint32_t)i;
        c->places[next[partition_bucket(row_of(c, number)->key)]++] = number;
    }
    c->sorted = mem_array(most, sizeof *c->sorted);
    return c->sorted ? ST_OK
                     : mem_error(err, "embedding rows for a checkpoint",
                                 most * sizeof *c->sorted);
}

static enum status sort_buckets(struct cut *c, struct error *err)
{
    uint32_t *list = NULL;
    size_t n = c->n;
    if (c->since) TRY(list_changed(c, &list, &n, err));
    enum status st = sort_rows(c, list, n, err);
    mem_free(list);
    return st;
}

static int by_key(const void *a, const void *b)
{
    uint64_t x = ((const struct place *)a)->key, y = ((const struct place *)b)->key;
    return (x > y) - (x < y);
}

void cut_until(struct cut *c, size_t bucket)
{
    c->until = bucket;
}

/* Goes to the next bucket that has rows; false at the end. */
static bool next_bucket(struct cut *c)
{
    while (c->bucket < c->until && c->start[c->bucket] == c->start[c->bucket + 1])
        c->bucket++;
    if (c->bucket >= c->until) return false;
    size_t first = c->start[c->bucket], end = c->start[++c->bucket];
    c->at = 0;
    c->n_sorted = end - first;
    for (size_t i = 0; i < c->n_sorted; i++) {
        uint32_t number = c->places[first + i];
        c->sorted[i] = (struct place){row_of(c, number)->key, number};
    }
    qsort(c->sorted, c->n_sorted, sizeof *c->sorted, by_key);
    return true;
}

enum status cut_next(struct cut *c, size_t n,
                     void (*put)(void *arg, size_t i, const struct row *r), void *arg,
                     size_t *got, struct error *err)
{
    *got = 0;
    if (!c->places) TRY(sort_buckets(c, err));
    while (*got < n) {
        if (c->at == c->n_sorted && !next_bucket(c)) {
            if (!c->done && c->bucket == N_BUCKETS) give_back(c, true);
            return ST_OK;
        }
        if (c->at + AHEAD < c->n_sorted) {
            const char *ahead = (const char *)row_of(c, c->sorted[c->at + AHEAD].number);
            PREFETCH(ahead);
            PREFETCH(ahead + 64);
            PREFETCH(ahead + 128);
        }
        if (take(c, row_of(c, c->sorted[c->at++].number))) put(arg, (*got)++, c->row);
    }
    return ST_OK;
}
