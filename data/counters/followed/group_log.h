/* A map from the keys of counter groups to their states, kept as a log to which every change is appended.
 *
 * The order of the log answers three questions without a search through all groups: which groups have changed since
 * a published version, which was seen least recently, and what a checkpoint must copy. The order of the current
 * records depends only on the order of the calls. It does not depend on when the log was compacted, or on whether it
 * was saved and loaded.
 *
 * Any number of threads may read a log that nobody changes. */
#ifndef MTPS_DATA_COUNTERS_FOLLOWED_GROUP_LOG_H
#define MTPS_DATA_COUNTERS_FOLLOWED_GROUP_LOG_H

#include "common/base/containers/buffer.h"
#include "common/base/containers/sets.h"
#include "common/base/status.h"

/* The head of a group's record. Its bytes follow it, padded to a multiple of 8. A record without bytes removes its
 * key. */
struct group_record {
    uint64_t key;
    uint32_t size;
    uint16_t owner;       /* a tag that the caller chooses, such as the counter's number */
    uint16_t is_replaced; /* the record is obsolete, since a later one has the same key */
};

static inline struct text group_record_bytes(const struct group_record *r)
{
    return (struct text){(const char *)(r + 1), r->size};
}

/* Bookmarks in the log. Each is the offset of a record. The caller advances them, and compaction adjusts them when
 * it moves records. */
enum group_place {
    PLACE_OLDEST,  /* no live record lies before this offset */
    PLACE_SWEEP,   /* where the incremental search for expired groups continues */
    PLACE_CHANGES, /* start of unpublished changes; with `keeps_removals`, compaction keeps their removals */
    GROUP_PLACES
};

/* A map from the keys of groups to their bytes, as a log of changes. A zeroed struct is empty. */
struct group_log {
    char *bytes;
    size_t size, capacity;
    struct key_set keys;
    size_t *newest; /* [keys.n] the offset of each key's last record */
    size_t max_keys;
    uint64_t n_groups, live_bytes; /* the number and size of the records that hold a group's current state */
    uint64_t places[GROUP_PLACES];
    bool keeps_removals;
    size_t compacted; /* the size after the last compaction */
    size_t mirrored;  /* the log's leading bytes that group_log_mirror() has copied, and that are unchanged since */
};
void group_log_close(struct group_log *l);
/* Forgets all groups and keeps the memory. */
void group_log_clear(struct group_log *l);

/* Returns the bytes that the groups count against the limit data.join_memory: their keys and their states, without
 * the records' headers. That is 48 bytes for each group of a plain count, the same in every release. */
uint64_t group_log_memory(const struct group_log *l);

/* Returns the last record with this key, or NULL. It has no bytes if the group was removed. It is valid until the
 * log changes. */
const struct group_record *group_log_find(const struct group_log *l, uint64_t key);
/* Returns the first record from *at on that has not been replaced, and moves *at behind it. It may be one that
 * removes its group. NULL at the end of the log. */
const struct group_record *group_log_next(const struct group_log *l, uint64_t *at);

/* Replaces a group, or removes it if `bytes` is empty. The bytes must lie outside the log. */
enum status group_log_put(struct group_log *l, uint64_t key, size_t owner, struct text bytes,
                          struct error *err) MUST_USE;

/* Compacts the log: drops each record that a later one with the same key has replaced. */
enum status group_log_compact(struct group_log *l, struct error *err) MUST_USE;
/* Compacts the log once replaced records take a third of it. The cost for each change is then constant. */
enum status group_log_tidy(struct group_log *l, struct error *err) MUST_USE;

/* Updates `copy` to the log's current bytes. It must be the same buffer in all calls. Only the new records are
 * copied, unless the log has been compacted since the last call. */
void group_log_mirror(struct group_log *l, struct buffer *copy);

enum { GROUP_DROPPED = UINT16_MAX };
/* Fills an empty log from a copy that group_log_mirror() has made, and restores its saved offsets (enum group_place)
 * from `places`. owners[n] renumbers the records' counters: `owner` i becomes owners[i], and GROUP_DROPPED leaves
 * the record out. ST_DATA if the copy is damaged. */
enum status group_log_load(struct group_log *l, struct text copy, const uint16_t *owners, size_t n,
                           const uint64_t places[GROUP_PLACES], struct error *err) MUST_USE;

#endif
