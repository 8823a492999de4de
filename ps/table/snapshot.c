/* Copy-on-write snapshots (snapshot.h). The thread that updates the table (the owner) and the one that saves it (the
 * reader) agree on each row through its atomic tag, without a lock. They take the budget's lock only to exchange a
 * batch of free slots for copies. */
#include "ps/table/snapshot.h"

#include <assert.h>
#include <sched.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/key_sort.h"
#include "common/base/mem.h"
#include "common/base/smaller.h"
#include "ps/table/table_impl.h"

enum {
    COPIES_PER_BLOCK = 1024,
    BATCH = 64,         /* free slots for row copies that are exchanged under one lock */
    PREFETCH_AHEAD = 8, /* how many rows ahead of the one being saved are prefetched */
    SCAN_AHEAD = 64     /* the prefetch distance in rows, where only their keys are read */
};

/* The values of a row's atomic tag, by which the thread that updates the table and the one that saves it agree:
 *
 *   UNTOUCHED  neither thread has come to the row
 *   BUSY       one of the threads is copying the row
 *   DONE       the row has been saved, or is not part of the snapshot
 *   COPIED     the updating thread has kept its old values in a copy, which is on its bucket's list */
enum row_state { UNTOUCHED, BUSY, DONE, COPIED };

struct keyed_row {
    uint64_t key;
    uint32_t number;
    uint32_t copy; /* 1 + the index of the row's copy-on-write copy, once take_copies() has found it; else 0 */
};

struct snapshot {
    struct snapshot_budget *budget;
    _Atomic uint8_t *tags;     /* [n] each row's state, by row number; later rows are not in the snapshot */
    struct row_usage *spilled; /* the table's overflowed counts and steps (spill.h) when the snapshot began */
    unsigned char **blocks;    /* pointers to the table's row blocks, copied since its own list may grow */
    size_t n, stride;
    struct table *table;
    uint64_t since; /* rows last changed before this step are left out */
    uint64_t *removed;
    size_t n_removed;

    unsigned char **copies;   /* blocks of COPIES_PER_BLOCK rows */
    size_t n_copies;          /* the number of blocks in `copies` */
    uint32_t free;            /* the list of free slots for row copies: 1 + the first; `key` links them */
    bool done;                /* all rows are read */
    uint32_t reserved[BATCH]; /* free slots for row copies, held by the updating thread */
    size_t n_reserved;
    /* For each bucket (hash range of keys), a linked list of the copy-on-write copies of its rows. An entry is 1 +
     * the index of the newest copy. A copy's key field is reused: its lower half links to the next copy, and its
     * upper half has the number of the original row. */
    _Atomic uint32_t copied[N_BUCKETS];
    _Atomic size_t finished; /* the saving thread needs no row of the buckets before this one */

    bool listed;
    uint32_t *by_bucket; /* the numbers of the rows to save, sorted by bucket */
    size_t start[N_BUCKETS + 1], bucket, until;
    size_t n_taken;           /* the number of rows in all buckets whose saving has begun */
    bool is_ahead;            /* buckets are saved out of order now, so `finished` must not advance */
    struct keyed_row *sorted; /* the current bucket; [at, n_sorted) remain */
    size_t at, n_sorted;
    struct row *row;      /* the row that is being handed to put() */
    uint32_t read[BATCH]; /* the slots of row copies that have been saved, and are to be freed */
    size_t n_read;
};

void snapshot_budget_init(struct snapshot_budget *r, size_t limit)
{
    *r = (struct snapshot_budget){.limit = limit};
    pthread_mutex_init(&r->lock, NULL);
    pthread_cond_init(&r->freed, NULL);
}

void snapshot_budget_cancel(struct snapshot_budget *r)
{
    pthread_mutex_lock(&r->lock);
    r->cancelled = true;
    pthread_cond_broadcast(&r->freed);
    pthread_mutex_unlock(&r->lock);
}

void snapshot_budget_close(struct snapshot_budget *r)
{
    pthread_cond_destroy(&r->freed);
    pthread_mutex_destroy(&r->lock);
}

/* Sets a row's tag to `state` if it is still UNTOUCHED, and returns whether it was. */
static bool claim(struct snapshot *s, size_t number, enum row_state state)
{
    uint8_t untouched = UNTOUCHED;
    return atomic_compare_exchange_strong(&s->tags[number], &untouched, (uint8_t)state);
}

/* Returns a row's state, after waiting while the other thread copies the row. */
static enum row_state settled_state(const struct snapshot *s, size_t number)
{
    for (;; sched_yield()) {
        uint8_t tag = atomic_load_explicit(&s->tags[number], memory_order_acquire);
        if (tag != BUSY) return (enum row_state)tag;
    }
}

static void settle(struct snapshot *s, size_t number, enum row_state state)
{
    atomic_store_explicit(&s->tags[number], (uint8_t)state, memory_order_release);
}

static struct row *copy_at(const struct snapshot *s, uint32_t number)
{
    return (struct row *)(void *)(s->copies[number / COPIES_PER_BLOCK] + number % COPIES_PER_BLOCK * s->stride);
}

/* ---- the owner ---- */

static size_t max_copies(const struct snapshot *s)
{
    /* Counts in blocks of COPIES_PER_BLOCK copies. No row is copied more than once, so there is room for one copy of
     * each row, plus the free slots that the two threads may hold in reserve. */
    return (s->n + (size_t)2 * BATCH) / COPIES_PER_BLOCK + 2;
}

enum status snapshot_begin(struct table *t, struct snapshot_budget *budget, struct snapshot **out, struct error *err)
{
    assert(!t->snapshot && !t->n_removed);
    struct snapshot *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, t->name, sizeof *s);
    *s = (struct snapshot){.budget = budget, .table = t, .until = N_BUCKETS, .n = t->n_rows, .stride = t->stride};
    t->snapshot = s;
    s->blocks = mem_array(t->n_blocks, sizeof *s->blocks);
    s->copies = mem_zeroed(max_copies(s), sizeof *s->copies);
    s->row = mem_zeroed(1, t->stride);
    s->tags = mem_hot(s->n, sizeof *s->tags);
    s->spilled = mem_array(t->spill.n, sizeof *s->spilled);
    if (!s->blocks || !s->copies || !s->row || !s->tags || !s->spilled) {
        size_t bytes = (t->n_blocks + max_copies(s)) * sizeof *s->blocks + s->n;
        snapshot_end(t);
        return mem_error(err, t->name, bytes);
    }
    if (t->n_blocks) memcpy(s->blocks, t->blocks, t->n_blocks * sizeof *s->blocks);
    if (t->spill.n) memcpy(s->spilled, t->spill.usages, t->spill.n * sizeof *s->spilled);
    *out = s;
    return ST_OK;
}

enum status snapshot_only_changes(struct snapshot *s, uint64_t since, struct error *err)
{
    assert(!s->listed);
    s->since = since;
    return removals_since(&s->table->removals, since, &s->removed, &s->n_removed, err);
}

size_t snapshot_table_rows(const struct snapshot *s)
{
    return s->n;
}

const uint64_t *snapshot_removed(const struct snapshot *s, size_t *n)
{
    *n = s->n_removed;
    return s->removed;
}

static void free_copies(struct snapshot *s)
{
    for (size_t i = 0; i < s->n_copies; i++) mem_free(s->copies[i]);
    s->budget->used -= s->n_copies * COPIES_PER_BLOCK * s->stride;
    s->n_copies = 0;
    s->free = 0;
}

void snapshot_end(struct table *t)
{
    struct snapshot *s = t->snapshot;
    if (!s) return;
    pthread_mutex_lock(&s->budget->lock);
    free_copies(s);
    pthread_mutex_unlock(&s->budget->lock);
    mem_free(s->blocks);
    mem_free((void *)s->tags);
    mem_free(s->spilled);
    mem_free(s->copies);
    mem_free(s->by_bucket);
    mem_free(s->sorted);
    mem_free(s->row);
    mem_free(s->removed);
    mem_free(s);
    t->snapshot = NULL;
    table_fill_removed(t);
}

/* Adds a block of free slots for row copies, if the budget allows. */
static bool add_copy_block(struct snapshot *s)
{
    size_t bytes = COPIES_PER_BLOCK * s->stride;
    if (s->budget->used + bytes > s->budget->limit) return false;
    unsigned char *block = mem_zeroed(COPIES_PER_BLOCK, s->stride);
    if (!block) return false;
    assert(s->n_copies < max_copies(s));
    uint32_t first = (uint32_t)(s->n_copies * COPIES_PER_BLOCK);
    s->copies[s->n_copies++] = block;
    for (uint32_t i = first + COPIES_PER_BLOCK; i-- > first; s->free = i + 1) copy_at(s, i)->key = s->free;
    s->budget->used += bytes;
    if (s->budget->used > s->budget->peak) s->budget->peak = s->budget->used;
    return true;
}

/* Reserves slots for row copies for the updating thread, waiting for them if need be. False when the saving thread
 * needs no more copies. */
static bool reserve_copies(struct snapshot *s)
{
    struct snapshot_budget *budget = s->budget;
    pthread_mutex_lock(&budget->lock);
    while (!s->done && !budget->cancelled && !s->free && !add_copy_block(s))
        pthread_cond_wait(&budget->freed, &budget->lock);
    while (!s->done && !budget->cancelled && s->free && s->n_reserved < BATCH) {
        s->reserved[s->n_reserved++] = s->free - 1;
        s->free = (uint32_t)copy_at(s, s->free - 1)->key;
    }
    pthread_mutex_unlock(&budget->lock);
    return s->n_reserved > 0;
}

/* Copies a row into a reserved slot before its update, and puts the copy on its bucket's list for the saving thread.
 * The caller has claimed the row's tag. */
static void copy_for_reader(struct snapshot *s, const struct row *r, uint32_t number)
{
    uint32_t index = s->reserved[--s->n_reserved];
    struct row *copy = memcpy(copy_at(s, index), r, s->stride);
    _Atomic uint32_t *newest = &s->copied[partition_bucket(r->key)];
    uint32_t next = atomic_load_explicit(newest, memory_order_relaxed);
    do copy->key = (uint64_t)number << 32 | next;
    while (!atomic_compare_exchange_weak(newest, &next, index + 1));
    settle(s, number, COPIED);
}

static void preserve_row(struct snapshot *s, const struct row *r, uint32_t number)
{
    while (settled_state(s, number) == UNTOUCHED) {
        if (table_usage(s->table, r).last_step < s->since) {
            /* An incremental snapshot has only the rows that changed since the previous checkpoint. This row has
             * not, so it needs no copy. It is marked DONE, because after the coming update it would look changed,
             * and be saved by mistake. */
            if (claim(s, number, DONE)) return;
        } else if (!s->n_reserved && !reserve_copies(s)) {
            return;
        } else if (claim(s, number, BUSY)) {
            copy_for_reader(s, r, number);
        }
    }
}

/* Copies, before their update, those of a batch of rows that have yet to be saved. Their atomic tags are prefetched
 * together, since each costs a cache miss. */
static void preserve_batch(struct snapshot *s, size_t n, struct row *const *rows)
{
    const size_t finished = atomic_load_explicit(&s->finished, memory_order_acquire);
    uint32_t numbers[BATCH];
    for (size_t i = 0; i < n; i++) {
        bool is_needed = rows[i] && partition_bucket(rows[i]->key) >= finished;
        numbers[i] = is_needed ? table_row_number(s->table, rows[i]) : UINT32_MAX;
        if (numbers[i] < s->n) PREFETCH((const void *)&s->tags[numbers[i]]);
    }
    for (size_t i = 0; i < n; i++)
        if (rows[i] && numbers[i] < s->n) preserve_row(s, rows[i], numbers[i]);
}

void snapshot_preserve(struct snapshot *s, size_t n, struct row *const *rows)
{
    for (size_t first = 0; first < n; first += BATCH) preserve_batch(s, smaller(n - first, BATCH), rows + first);
}

/* ---- the reader ---- */

/* Frees the row copies that have been saved, or all of them with `done`. */
static void release_copies(struct snapshot *s, bool done)
{
    pthread_mutex_lock(&s->budget->lock);
    for (size_t i = 0; i < s->n_read; i++) {
        copy_at(s, s->read[i])->key = s->free;
        s->free = s->read[i] + 1;
    }
    s->n_read = 0;
    s->done = done;
    if (done) free_copies(s);
    pthread_cond_broadcast(&s->budget->freed);
    pthread_mutex_unlock(&s->budget->lock);
}

static struct row *row_of(const struct snapshot *s, size_t number)
{
    return block_row(s->blocks, s->stride, number);
}

/* Finds the row with this key among the unsaved rows of the current bucket (hash range of keys). */
static struct keyed_row *find_remaining(const struct snapshot *s, uint64_t key)
{
    size_t low = s->at, high = s->n_sorted;
    while (high - low > 1) {
        size_t middle = low + (high - low) / 2;
        if (s->sorted[middle].key <= key)
            low = middle;
        else
            high = middle;
    }
    assert(s->sorted[low].key == key);
    return &s->sorted[low];
}

/* Empties the list of copy-on-write copies of the bucket that is being saved, and links each row to its copy. */
static void take_copies(struct snapshot *s)
{
    for (uint32_t next = atomic_exchange(&s->copied[s->bucket - 1], 0); next;) {
        uint64_t link = copy_at(s, next - 1)->key;
        find_remaining(s, row_of(s, link >> 32)->key)->copy = next;
        next = (uint32_t)link;
    }
}

/* Copies the current row, as it was at the snapshot, into s->row. False when the updating thread has found that the
 * row is not part of an incremental snapshot. */
static bool read_row(struct snapshot *s)
{
    const struct keyed_row *row = &s->sorted[s->at];
    if (claim(s, row->number, BUSY)) {
        memcpy(s->row, row_of(s, row->number), s->stride);
        settle(s, row->number, DONE);
        return true;
    }
    if (settled_state(s, row->number) == DONE) {
        assert(s->since); /* only an incremental snapshot skips rows, and none is read twice */
        return false;
    }
    if (!row->copy) take_copies(s);
    if (s->n_read == BATCH) release_copies(s, false);
    memcpy(s->row, copy_at(s, row->copy - 1), s->stride);
    s->row->key = row->key;
    s->read[s->n_read++] = row->copy - 1;
    return true;
}

static struct row_usage usage_then(const struct snapshot *s, const struct row *r)
{
    if (r->short_step == ROW_SPILLED) return s->spilled[r->short_count];
    return (struct row_usage){r->short_step, r->short_count};
}

/* Lists the rows that an incremental snapshot may contain. The list may include a row that is updated meanwhile; its
 * tag is DONE by then, so read_row() skips it. It also includes all rows whose last step is kept outside their
 * header (spill.h). */
static enum status list_changed(const struct snapshot *s, uint32_t **out, size_t *n_out, struct error *err)
{
    uint32_t *list = NULL;
    size_t n = 0, max = 0;
    for (size_t i = 0; i < s->n; i++) {
        uint32_t step = __atomic_load_n(&row_of(s, i)->short_step, __ATOMIC_ACQUIRE);
        if (step < s->since && step != ROW_SPILLED) continue;
        if (!ARRAY_RESERVE(list, max, n + 1)) {
            mem_free(list);
            return mem_error(err, "embedding rows for a checkpoint", n * sizeof(uint32_t));
        }
        list[n++] = (uint32_t)i;
    }
    *out = list;
    *n_out = n;
    return ST_OK;
}

/* Sorts the rows by bucket (hash range of keys) into by_bucket[] and start[], and returns the number of rows in the
 * largest bucket. It reads their keys without claiming the rows, which is safe because rows do not move during a
 * snapshot. Reading a key costs a cache miss, so each row's bucket is computed once and kept in buckets[n]. */
static size_t list_by_bucket(struct snapshot *s, const uint32_t *list, size_t n, uint16_t *buckets)
{
    size_t next[N_BUCKETS], peak = 0;
    for (size_t i = 0; i < n; i++) {
        if (i + SCAN_AHEAD < n) PREFETCH_FAR(row_of(s, list ? list[i + SCAN_AHEAD] : i + SCAN_AHEAD));
        buckets[i] = (uint16_t)partition_bucket(row_of(s, list ? list[i] : i)->key);
    }
    for (size_t i = 0; i < n; i++) s->start[buckets[i] + 1]++;
    for (size_t b = 0; b < N_BUCKETS; b++) {
        if (s->start[b + 1] > peak) peak = s->start[b + 1];
        s->start[b + 1] += s->start[b];
        next[b] = s->start[b];
    }
    for (size_t i = 0; i < n; i++) s->by_bucket[next[buckets[i]]++] = list ? list[i] : (uint32_t)i;
    return peak;
}

/* Sorts the listed rows by bucket, or all rows if the list is NULL. */
static enum status sort_rows(struct snapshot *s, const uint32_t *list, size_t n, struct error *err)
{
    uint16_t *buckets = mem_array(n + 1, sizeof *buckets);
    s->by_bucket = buckets ? mem_array(n + 1, sizeof *s->by_bucket) : NULL;
    size_t peak = s->by_bucket ? list_by_bucket(s, list, n, buckets) : 0;
    mem_free(buckets);
    if (!s->by_bucket) return mem_error(err, "embedding rows for a checkpoint", n * sizeof *s->by_bucket);
    s->sorted = mem_array(2 * peak, sizeof *s->sorted); /* one bucket's rows, and scratch for sorting them */
    return s->sorted ? ST_OK : mem_error(err, "embedding rows for a checkpoint", peak * sizeof *s->sorted);
}

static enum status sort_buckets(struct snapshot *s, struct error *err)
{
    uint32_t *list = NULL;
    size_t n = s->n;
    if (s->since) TRY(list_changed(s, &list, &n, err));
    enum status st = sort_rows(s, list, n, err);
    mem_free(list);
    s->listed = st == ST_OK;
    return st;
}

static uint64_t key_of(const struct keyed_row *row)
{
    return row->key;
}
KEY_SORT_DEFINE(sort_by_key, struct keyed_row, key_of)

enum status snapshot_select(struct snapshot *s, struct range buckets, size_t *most, struct error *err)
{
    assert(s->at == s->n_sorted);
    if (!s->listed) TRY(sort_buckets(s, err));
    s->bucket = buckets.first;
    s->until = buckets.end;
    s->is_ahead = s->start[buckets.first] != s->start[atomic_load(&s->finished)];
    *most = s->start[buckets.end] - s->start[buckets.first];
    return ST_OK;
}

/* Advances to the next bucket that has rows and sorts it by key. False at the end. */
static bool next_bucket(struct snapshot *s)
{
    while (s->bucket < s->until && s->start[s->bucket] == s->start[s->bucket + 1]) s->bucket++;
    if (!s->is_ahead) atomic_store_explicit(&s->finished, s->bucket, memory_order_release);
    if (s->bucket >= s->until) return false;
    size_t first = s->start[s->bucket], end = s->start[++s->bucket];
    s->at = 0;
    s->n_sorted = end - first;
    s->n_taken += s->n_sorted;
    for (size_t i = 0; i < s->n_sorted; i++) {
        uint32_t number = s->by_bucket[first + i];
        if (first + i + SCAN_AHEAD < s->start[N_BUCKETS]) PREFETCH_FAR(row_of(s, s->by_bucket[first + i + SCAN_AHEAD]));
        s->sorted[i] = (struct keyed_row){row_of(s, number)->key, number, 0};
    }
    sort_by_key(s->sorted, s->sorted + s->n_sorted, s->n_sorted);
    return true;
}

/* Prefetches a row that is read soon, and its tag. */
ALWAYS_INLINE void prefetch_row(const struct snapshot *s)
{
    enum { LINE = 64 };
    if (s->at + PREFETCH_AHEAD >= s->n_sorted) return;
    uint32_t number = s->sorted[s->at + PREFETCH_AHEAD].number;
    const char *soon = (const char *)row_of(s, number);
    PREFETCH((const void *)&s->tags[number]);
    PREFETCH(soon);
    if (s->stride > LINE) PREFETCH(soon + LINE);
    PREFETCH(soon + smaller(s->stride, (size_t)3 * LINE) - 1);
}

/* Frees the memory for reading this snapshot now, since the snapshots of other tables may take long. */
static void finish_reading(struct snapshot *s)
{
    release_copies(s, true);
    mem_free(s->by_bucket);
    mem_free(s->sorted);
    s->by_bucket = NULL;
    s->sorted = NULL;
}

enum status snapshot_read(struct snapshot *s, size_t n, snapshot_put *put, void *arg, size_t *got, struct error *err)
{
    *got = 0;
    if (!s->listed) TRY(sort_buckets(s, err));
    for (; *got < n; s->at++) {
        if (s->at == s->n_sorted && !next_bucket(s)) {
            if (!s->done && s->n_taken == s->start[N_BUCKETS]) finish_reading(s);
            return ST_OK;
        }
        prefetch_row(s);
        if (!read_row(s)) continue;
        const struct row_usage usage = usage_then(s, s->row);
        if (usage.last_step >= s->since) put(arg, (*got)++, s->row, usage);
    }
    return ST_OK;
}
