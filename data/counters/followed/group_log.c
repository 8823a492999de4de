/* The records lie end to end in one block of memory. A record never changes, except for its flag `is_replaced`,
 * which loading computes anew. So a copy of the log stays valid as the log grows, and needs only the new records. */
#include "data/counters/followed/group_log.h"

#include <assert.h>
#include <string.h>

#include "common/base/containers/array.h"

enum { ALIGN = 8, LEAST_TIDIED = 1 << 16, INDEX_BATCH = 256 };

static size_t length_of(size_t size)
{
    return sizeof(struct group_record) + (size + ALIGN - 1) / ALIGN * ALIGN;
}

static struct group_record *record_at(const struct group_log *l, size_t at)
{
    assert(at % ALIGN == 0 && at < l->size);
    return (struct group_record *)(void *)(l->bytes + at);
}

static enum status no_memory(const struct group_log *l, struct error *err)
{
    return mem_error(err, "counters", l->size);
}

void group_log_close(struct group_log *l)
{
    key_set_close(&l->keys);
    mem_free(l->bytes);
    mem_free(l->newest);
    *l = (struct group_log){0};
}

void group_log_clear(struct group_log *l)
{
    if (!l->size) return;
    key_set_clear(&l->keys);
    l->size = l->compacted = l->mirrored = 0;
    l->n_groups = l->live_bytes = 0;
    memset(l->places, 0, sizeof l->places);
}

uint64_t group_log_memory(const struct group_log *l)
{
    /* Only the groups' keys and states count against the memory limit. live_bytes includes each record's whole
     * header, so the headers are subtracted, and the keys in them are added back. */
    uint64_t headers = l->n_groups * sizeof(struct group_record);
    uint64_t keys = l->n_groups * sizeof(uint64_t);
    return l->live_bytes - headers + keys;
}

/* ---- reading ---- */

const struct group_record *group_log_find(const struct group_log *l, uint64_t key)
{
    uint32_t i = key_set_find(&l->keys, key);
    return i == SET_NONE ? NULL : record_at(l, l->newest[i]);
}

const struct group_record *group_log_next(const struct group_log *l, uint64_t *at)
{
    while (*at < l->size) {
        const struct group_record *r = record_at(l, *at);
        *at += length_of(r->size);
        if (!r->is_replaced) return r;
    }
    return NULL;
}

/* ---- the index ---- */

static void replace(struct group_log *l, struct group_record *old)
{
    old->is_replaced = true;
    if (!old->size) return;
    l->n_groups--;
    l->live_bytes -= length_of(old->size);
}

/* Adds the records from `at` on to the hash index, in batches, which hide the cache misses of a large index. */
static enum status index_from(struct group_log *l, size_t at, struct error *err)
{
    while (at < l->size) {
        uint64_t keys[INDEX_BATCH];
        uint32_t codes[INDEX_BATCH];
        size_t n = 0, n_known = l->keys.n;
        for (size_t next = at; n < INDEX_BATCH && next < l->size; n++) {
            keys[n] = record_at(l, next)->key;
            next += length_of(record_at(l, next)->size);
        }
        TRY(ARRAY_NEED(l->newest, l->max_keys, n_known + n, "counters", err));
        if (!key_set_add_all(&l->keys, keys, n, codes)) return no_memory(l, err);
        for (size_t i = 0; i < n; i++) {
            const struct group_record *r = record_at(l, at);
            if (codes[i] < n_known)
                replace(l, record_at(l, l->newest[codes[i]]));
            else
                n_known++;
            l->newest[codes[i]] = at;
            l->n_groups += r->size > 0;
            l->live_bytes += r->size ? length_of(r->size) : 0;
            at += length_of(r->size);
        }
    }
    return ST_OK;
}

/* ---- writing ---- */

/* Appends a record, for which the caller has made room. */
static void append(struct group_log *l, uint64_t key, size_t owner, struct text bytes)
{
    size_t at = l->size, length = length_of(bytes.n);
    assert(owner < GROUP_DROPPED && at + length <= l->capacity);
    l->size += length;
    memset(l->bytes + l->size - ALIGN, 0, ALIGN);
    struct group_record *r = record_at(l, at);
    *r = (struct group_record){key, (uint32_t)bytes.n, (uint16_t)owner, false};
    if (bytes.n) memcpy(r + 1, bytes.s, bytes.n);
}

enum status group_log_put(struct group_log *l, uint64_t key, size_t owner, struct text bytes, struct error *err)
{
    size_t at = l->size;
    if (bytes.n > UINT32_MAX) return mem_error(err, "a group of a counter", bytes.n);
    TRY(ARRAY_NEED(l->bytes, l->capacity, at + length_of(bytes.n), "counters", err));
    append(l, key, owner, bytes);
    return index_from(l, at, err);
}

/* ---- compacting ---- */

/* Moves the bookmarks in l->places that point to a record's old offset to its new one. */
static void move_places(struct group_log *l, const uint64_t old[GROUP_PLACES], size_t from, size_t to)
{
    for (size_t p = 0; p < GROUP_PLACES; p++)
        if (old[p] == from) l->places[p] = to;
}

enum status group_log_compact(struct group_log *l, struct error *err)
{
    uint64_t old[GROUP_PLACES];
    size_t kept = 0;
    memcpy(old, l->places, sizeof old);
    for (size_t at = 0, length; at < l->size; at += length) {
        const struct group_record *r = record_at(l, at);
        bool is_wanted = r->size || (l->keeps_removals && at >= old[PLACE_CHANGES]);
        length = length_of(r->size);
        move_places(l, old, at, kept);
        if (r->is_replaced || !is_wanted) continue;
        memmove(l->bytes + kept, r, length);
        kept += length;
    }
    move_places(l, old, l->size, kept);
    l->size = l->compacted = kept;
    l->n_groups = l->live_bytes = l->mirrored = 0;
    key_set_clear(&l->keys);
    return index_from(l, 0, err);
}

enum status group_log_tidy(struct group_log *l, struct error *err)
{
    size_t waste = l->size - l->live_bytes;
    /* Compacts only if the log has grown by a quarter since the last compaction. Records that mark removed groups
     * may survive a compaction and still count as waste, so otherwise they could trigger one compaction after
     * another. */
    bool has_grown = l->size - l->compacted > l->compacted / 4;
    bool is_due = waste > LEAST_TIDIED && waste > l->size / 3 && has_grown;
    return is_due ? group_log_compact(l, err) : ST_OK;
}

/* ---- saving and loading ---- */

void group_log_mirror(struct group_log *l, struct buffer *copy)
{
    if (copy->failed || !l->mirrored) buffer_clear(copy);
    assert(copy->n <= l->size);
    if (copy->n < l->size) buffer_add(copy, l->bytes + copy->n, l->size - copy->n);
    l->mirrored = l->size;
}

enum status group_log_load(struct group_log *l, struct text copy, const uint16_t *owners, size_t n,
                           const uint64_t places[GROUP_PLACES], struct error *err)
{
    assert(!l->size);
    TRY(ARRAY_NEED(l->bytes, l->capacity, copy.n + 1, "counters", err));
    for (size_t at = 0; at < copy.n;) {
        struct group_record r = {0};
        if (copy.n - at >= sizeof r) memcpy(&r, copy.s + at, sizeof r);
        if (length_of(r.size) > copy.n - at || r.owner >= n)
            return error_set(err, ST_DATA, "the stored groups of the counters are damaged");
        move_places(l, places, at, l->size);
        if (owners[r.owner] != GROUP_DROPPED)
            append(l, r.key, owners[r.owner], (struct text){copy.s + at + sizeof r, r.size});
        at += length_of(r.size);
    }
    move_places(l, places, copy.n, l->size);
    return index_from(l, 0, err);
}
