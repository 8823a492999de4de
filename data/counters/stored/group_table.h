/* A table in memory of groups, such as users, with a state for each of the counters that share these groups.
 *
 * A group's *name* is the hashes of its `of` values, and its *hash* follows from the name alone. So it is the same
 * for all counters with that `of`, in any run. The upper half of the hash is the group's *position*. Groups are
 * divided among file blocks, workers and threads by ranges of positions. */
#ifndef MTPS_DATA_COUNTERS_STORED_GROUP_TABLE_H
#define MTPS_DATA_COUNTERS_STORED_GROUP_TABLE_H

#include "common/base/containers/sets.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/rows.h"
#include "data/counters/stored/marks.h"
#include "data/counters/stored/state_files.h"

static inline uint32_t group_position(uint64_t hash)
{
    return (uint32_t)(hash >> 32);
}

struct positions {
    uint64_t first, end;
};
#define ALL_POSITIONS ((struct positions){0, UINT64_C(1) << 32})

/* Divide a range of group hashes into n parts of equal width. positions_part() gives part i, and positions_part_of()
 * the part that has a group. */
static inline struct positions positions_part(struct positions p, size_t i, size_t n)
{
    const uint64_t width = p.end - p.first;
    return (struct positions){p.first + (width * i + n - 1) / n, p.first + (width * (i + 1) + n - 1) / n};
}
static inline size_t positions_part_of(struct positions p, uint64_t hash, size_t n)
{
    return (group_position(hash) - p.first) * n / (p.end - p.first);
}

struct group_cell {
    uint64_t at; /* 1 + the offset of the counter state in group_table.words; 0: no state */
    uint32_t n_words, n_marks;
};

struct sorted_group {
    uint64_t hash;
    size_t index;
};

/* Groups with a state for each of several counters, numbered in the order of adding. A zeroed struct is ready for
 * group_table_begin(). */
struct group_table {
    struct counter_family family;
    /* Whether groups are looked up by their 64-bit key, instead of the hashes of their `of` values. That is for
     * states converted from an older format, which may lack those hashes. A group's key differs from counter to
     * counter, so such a table holds only one counter. */
    bool is_by_key;
    size_t n_name;
    struct key_set hashes;
    uint64_t *names;          /* [hashes.n][n_name] the hashes of each group's `of` values, or its key */
    struct group_cell *cells; /* [hashes.n][family.n] where each group's state for each counter lies */
    uint64_t *words;
    struct sorted_group *sorted; /* [hashes.n] the groups in the order of their hashes, after group_table_sort() */
    size_t n_words, max_words, max_names, max_cells, max_sorted;
};
/* Empties the table, and keeps its memory. */
void group_table_begin(struct group_table *t, struct counter_family family, bool is_by_key);
void group_table_close(struct group_table *t);

static inline const uint64_t *group_table_name(const struct group_table *t, size_t group)
{
    return t->names + group * t->n_name;
}
/* Returns the 64-bit key under which one counter stores this group, such as a user. `seed` selects the counter, and
 * is its counter_key_begin(). */
static inline uint64_t group_table_key(const struct group_table *t, size_t group, uint64_t seed)
{
    return t->is_by_key ? t->names[group] : group_hash(seed, group_table_name(t, group), t->n_name);
}
/* Returns the index of a group in the table, or SET_NONE. It is looked up by `parts`, the hashes of its `of` values,
 * or by `key` if the table is_by_key. */
static inline size_t group_table_find(const struct group_table *t, uint64_t key, const uint64_t *parts)
{
    return key_set_find(&t->hashes, group_hash(0, t->is_by_key ? &key : parts, t->n_name));
}
/* Whether group_table_put() has given the group a state for this counter, even an empty one. */
static inline bool group_table_has(const struct group_table *t, size_t group, size_t counter)
{
    return group < t->hashes.n && t->cells[group * t->family.n + counter].at;
}
/* Returns a group's state for one counter. It is empty if there is none, and valid until the table changes. */
static inline struct marked_state group_table_get(const struct group_table *t, size_t group, size_t counter)
{
    if (!group_table_has(t, group, counter)) return (struct marked_state){0};
    const struct group_cell c = t->cells[group * t->family.n + counter];
    const uint64_t *words = t->words + c.at - 1;
    return (struct marked_state){{(const char *)words, c.n_words * sizeof *words}, words + c.n_words, c.n_marks};
}

/* Gives the index of a group, which is added if it is new. */
enum status group_table_add(struct group_table *t, const uint64_t *name, size_t *group, struct error *err) MUST_USE;
enum status group_table_put(struct group_table *t, size_t group, size_t counter, struct marked_state state,
                            struct error *err) MUST_USE;
/* Lists the groups in t->sorted, in the order of their hashes. */
enum status group_table_sort(struct group_table *t, struct error *err) MUST_USE;

/* Whether a counter state that was decoded from a file is well-formed, and so safe to compute with. */
bool group_state_is_valid(const struct counter_cfg *cfg, struct marked_state s);

struct group_loading {
    const struct state_files *files;
    const struct counter_snapshot *snapshots; /* [family.n] each counter's snapshot, which may be empty */
    struct positions range;
    bool adds_groups; /* if false, stored groups that the table lacks are not loaded */
    /* NULL, or a buffer that gets the stored groups which are not loaded into the table. They stay encoded, in the
     * order of their hashes. With a buffer, the states of all counters must be stored in the same file blocks. */
    struct buffer *others;
};
/* Loads the stored states of the groups whose hashes lie in from->range. It reads only the file blocks of that
 * range, and checks each state. ST_NOINPUT names a damaged file. */
enum status group_table_load(struct group_table *t, const struct group_loading *from, struct error *err) MUST_USE;

#endif
