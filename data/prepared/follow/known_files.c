/* Remembers the files that a followed job has read, with hashes of their contents at that time. A hash index finds
 * them by path, id, folder or first bytes, the newest first. The index only gives candidates: whether a new file
 * really begins with the text of a known one is decided by reading it. */
#include "data/prepared/follow/known_files.h"

#include <assert.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "data/raw/listing/listing.h"
#include "data/upgrade/follow_files.h"

enum {
    GONE_KEPT = 256, /* deleted files remembered; one may be on its way to another name */
    SUBFOLDER_KEPT_S = 90 * 24 * 3600
};

/* The kinds of keys by which a known file is found. */
enum found_by { BY_PATH, BY_ID, BY_HEAD, BY_FOLDER, BY_LINES, BY_STAND_IN };

static uint64_t path_hash(const char *path)
{
    return hash_id(path, strlen(path));
}

static uint64_t folder_hash(const char *path)
{
    const char *slash = strrchr(path, '/');
    return hash_id(path, slash ? (size_t)(slash - path) : 0);
}

void known_files_close(struct known_files *k)
{
    mem_free(k->v);
    mem_free(k->first);
    mem_free(k->links);
    key_set_close(&k->keys);
    arena_close(&k->paths);
}

/* Puts the file that was added last at the front of the list of files with this key. */
static bool link_last(struct known_files *k, enum found_by kind, uint64_t value)
{
    assert(k->n > 0);
    size_t n_keys = k->keys.n;
    if (!ARRAY_RESERVE(k->first, k->max_keys, n_keys + 1) || !ARRAY_RESERVE(k->links, k->max_links, k->n_links + 1))
        return false;
    uint32_t i = key_set_add(&k->keys, hash_pair(kind, value));
    if (i == SET_NONE) return false;
    k->links[k->n_links] = (struct known_link){(uint32_t)k->n - 1, i < n_keys ? k->first[i] : SET_NONE};
    k->first[i] = (uint32_t)k->n_links++;
    return true;
}

static uint32_t first_link(const struct known_files *k, enum found_by kind, uint64_t value)
{
    uint32_t i = key_set_find(&k->keys, hash_pair(kind, value));
    return i == SET_NONE ? SET_NONE : k->first[i];
}

static const struct file_entry *newest(const struct known_files *k, enum found_by kind, uint64_t value)
{
    uint32_t link = first_link(k, kind, value);
    return link == SET_NONE ? NULL : &k->v[k->links[link].entry];
}

const struct file_entry *known_files_at(const struct known_files *k, const char *path)
{
    return newest(k, BY_PATH, path_hash(path));
}

const struct file_entry *known_files_first_beside(const struct known_files *k, const char *path)
{
    return newest(k, BY_FOLDER, folder_hash(path));
}

enum status known_files_add(struct known_files *k, const struct log_file *f, struct error *err)
{
    struct file_entry e = log_file_entry(f, 0);
    uint64_t path = path_hash(f->path);
    e.path = arena_strdup(&k->paths, f->path);
    bool ok = e.path && ARRAY_RESERVE(k->v, k->capacity, k->n + 1);
    if (ok) k->v[k->n++] = e;
    ok = ok && link_last(k, BY_PATH, path) && link_last(k, BY_ID, f->id);
    /* Only the first file that was read in a folder can be found by that folder. */
    if (!known_files_first_beside(k, f->path)) ok = ok && link_last(k, BY_FOLDER, folder_hash(f->path));
    if (f->lines) ok = ok && link_last(k, BY_LINES, f->lines);
    if (f->head) ok = ok && link_last(k, BY_HEAD, f->head);
    uint64_t stand_ins[UPGRADE_FILE_KEYS];
    for (size_t i = 0, n = upgrade_file_keys(f, stand_ins); i < n; i++)
        ok = ok && link_last(k, BY_STAND_IN, stand_ins[i]);
    return ok ? ST_OK : mem_error(err, "followed files", k->n * sizeof e);
}

/* ---- matching ---- */

/* A hash of the path's folders of the form key=value; 0 if it has none. */
static uint64_t partitions_hash(const char *path)
{
    uint64_t hash = 0;
    for (const char *end; (end = strchr(path, '/')); path = end + 1)
        if (memchr(path, '=', (size_t)(end - path))) hash = hash_bytes(path, (size_t)(end - path), hash);
    return hash;
}

/* Whether two files lie in different partitions, such as day=1/ and day=2/. Such folder names become columns, so the
 * files have different rows even if their texts are equal. It is false if their modification times are equal, since
 * that means that one file was moved. */
static bool is_in_other_partition(const struct log_file *a, const struct log_file *b)
{
    uint64_t of_a = partitions_hash(a->path), of_b = partitions_hash(b->path);
    bool partitions_differ = of_a && of_b && of_a != of_b;
    bool was_moved = a->modified_ns == b->modified_ns;
    return partitions_differ && !was_moved;
}

static bool is_further(const struct log_file *a, const struct log_file *b)
{
    if (a->next.row != b->next.row) return a->next.row > b->next.row;
    return log_file_text_bytes(a) > log_file_text_bytes(b);
}

/* Among the known files with this key whose text `f` begins with, finds the one that was read furthest. It replaces
 * *best if it was read further than that. */
static enum status try_key(const struct known_files *k, enum found_by kind, uint64_t value, const struct log_file *f,
                           struct log_file *best, struct error *err)
{
    for (uint32_t i = first_link(k, kind, value); i != SET_NONE; i = k->links[i].next) {
        const struct log_file known = log_file_of_entry(&k->v[k->links[i].entry]);
        bool continues;
        if (!is_further(&known, best) || is_in_other_partition(&known, f)) continue;
        TRY(log_file_continues(f, &known, &continues, err));
        if (continues) *best = known;
    }
    return ST_OK;
}

enum status known_files_match(const struct known_files *k, struct log_file *f, struct log_file *out, struct error *err)
{
    uint64_t heads[LOG_FILE_HEADS];
    size_t n;
    *out = (struct log_file){0};
    TRY(log_file_heads(f->path, heads, &n, err));
    assert(n > 0);
    /* `heads` has hashes of ever longer prefixes of the file. All are looked up, because the file may have been
     * shorter when the job read it. */
    f->head = heads[n - 1];
    while (n--) TRY(try_key(k, BY_HEAD, heads[n], f, out, err));
    uint64_t key;
    for (size_t at = 0; upgrade_next_file_key(f, &at, &key);) TRY(try_key(k, BY_STAND_IN, key, f, out, err));
    if (!out->path) return ST_OK;
    /* `f` begins with the text that the known file had at some time. If the known file was later read with more
     * text, which `f` lacks, they are two different files, so `f` does not get its id. */
    const struct log_file last = log_file_of_entry(newest(k, BY_ID, out->id));
    if (log_file_text_bytes(&last) > log_file_text_bytes(out)) out->id = 0;
    return ST_OK;
}

static const struct file_entry *find_lines(const struct known_files *k, const struct log_file *f)
{
    for (uint32_t i = first_link(k, BY_LINES, f->lines); i != SET_NONE; i = k->links[i].next) {
        const struct file_entry *e = &k->v[k->links[i].entry];
        const struct log_file known = log_file_of_entry(e);
        if (known.complete && !is_in_other_partition(&known, f)) return e;
    }
    return NULL;
}

/* Whether `f`, which begins with the text of `known`, has no more text than that, though it may be compressed in
 * another way. */
static bool is_same_text(const struct log_file *f, const struct log_file *known)
{
    return f->hash == known->hash || log_file_text_bytes(f) == log_file_text_bytes(known);
}

enum status known_files_recognise(const struct known_files *k, bool in_any_order, struct log_file *f,
                                  struct log_file *known, bool *is_copy, struct error *err)
{
    TRY(known_files_match(k, f, known, err));
    TRY(log_file_describe(f, err));
    *is_copy = known->path && is_same_text(f, known);
    if (*is_copy) f->lines = known->lines;
    if (*is_copy || !in_any_order) return ST_OK;
    TRY(log_file_hash_lines(f, err));
    const struct file_entry *original = find_lines(k, f);
    *is_copy = original != NULL;
    if (original) *known = log_file_of_entry(original);
    return ST_OK;
}

/* ---- forgetting ---- */

/* Whether a file that was read counts as deleted. If its whole subfolder is missing, that may be a deleted old
 * partition, or a folder that is only unavailable for a while. The file then counts as deleted only if it is older
 * than SUBFOLDER_KEPT_S. */
static bool is_gone(const struct log_file *f, const struct list_cfg *patterns)
{
    enum absence absence = listing_absence(patterns, f->path);
    double age = clock_unix_seconds() - 1e-9 * (double)f->modified_ns;
    return absence == ABSENCE_DELETED || (absence == ABSENCE_SUBFOLDER_AWAY && age > SUBFOLDER_KEPT_S);
}

/* Adds the key to the set, and returns whether it was there already. */
static bool was_seen(struct key_set *seen, uint64_t key, bool *failed)
{
    size_t before = seen->n;
    uint32_t i = key_set_add(seen, key);
    *failed |= i == SET_NONE;
    return i < before;
}

enum status log_files_compact(struct file_entry *v, size_t *n, const struct list_cfg *patterns, struct error *err)
{
    struct key_set seen = {0};
    size_t first_kept = *n, n_gone = 0;
    bool failed = false;
    for (size_t i = *n; i-- > 0;) {
        const struct log_file f = log_file_of_entry(&v[i]);
        uint64_t path = path_hash(f.path);
        /* The loop goes from the newest entry to the oldest. So if this path and id have occurred already, the file
         * has a newer entry, and this one is dropped. */
        bool has_newer_state = was_seen(&seen, hash_pair(path, f.id), &failed);
        if (has_newer_state) continue;
        bool is_replaced = was_seen(&seen, path, &failed);
        bool has_left = is_replaced || is_gone(&f, patterns);
        if (has_left && ++n_gone > GONE_KEPT) continue;
        assert(first_kept > i);
        v[--first_kept] = v[i];
    }
    *n -= first_kept;
    if (first_kept) memmove(v, v + first_kept, *n * sizeof *v);
    key_set_close(&seen);
    return failed ? mem_error(err, "followed files", *n * sizeof(uint64_t)) : ST_OK;
}

enum status known_files_trim(struct known_files *k, const struct list_cfg *patterns, struct error *err)
{
    /* Compacting is slow, since it checks whether each file still exists. So it is done only when the number of
     * entries has doubled. */
    if (k->n < 2 * k->n_compacted + GONE_KEPT) return ST_OK;
    struct known_files old = *k;
    enum status st = log_files_compact(old.v, &old.n, patterns, err);
    k->n_compacted = old.n;
    if (old.n == k->n) return st;
    *k = (struct known_files){.n_compacted = old.n};
    for (size_t i = 0; st == ST_OK && i < old.n; i++) {
        const struct log_file f = log_file_of_entry(&old.v[i]);
        st = known_files_add(k, &f, err);
    }
    known_files_close(&old);
    return st;
}
