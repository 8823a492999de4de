#include "data/prepared/learnt/file_classes.h"

#include "common/base/hash.h"
#include "common/base/os/address.h"
#include "data/prepared/identity/log_file.h"

#define WHAT "the list of known files"

/* Builds the hash index of the stored list of files. Each key has a list of links, which 0 ends. File i has the link
 * 2i + 1 for a hash of its contents, and 2i + 2 for its name. */
static enum status make_index(struct file_index *x, struct arena *arena, struct error *err)
{
    ARENA_ARRAY(arena, x->first, 2 * x->n + 1);
    ARENA_ARRAY(arena, x->next, 2 * x->n + 1);
    ARENA_ARRAY(arena, x->matches, 2 * x->n + 1);
    TRY(arena_status(arena, WHAT, err));
    for (uint32_t i = 0; i < 2 * x->n; i += x->names ? 1 : 2) {
        const struct learnt_file *e = &x->entries[i / 2];
        const uint32_t key = key_set_add(&x->keys, !x->names ? e->head : i % 2 ? x->names[i / 2] : e->hash);
        if (key == SET_NONE) return mem_error(err, WHAT, x->n * sizeof(uint64_t));
        x->next[i + 1] = x->first[key];
        x->first[key] = i + 1;
    }
    return ST_OK;
}

static void add_matches(struct file_index *x, uint64_t key, uint64_t stamp)
{
    const uint32_t k = key ? key_set_find(&x->keys, key) : SET_NONE;
    for (uint32_t link = k == SET_NONE ? 0 : x->first[k]; link; link = x->next[link]) {
        const struct learnt_file *e = &x->entries[(link - 1) / 2];
        const bool is_hashed_whole = e->hash && e->bytes <= LOG_FILE_HASHED_BYTES;
        x->matches[x->n_matches++] =
            (struct file_match){(link - 1) / 2, FILE_EDITED, is_hashed_whole || e->stamp == stamp};
    }
}

/* Looks a file up in the stored list by its name and by the hash of its contents. If its size and stamp show that it
 * has not been written to, the stored hash is used, and the file is not read. */
static enum status find_by_name(struct file_index *x, const char *path, uint64_t bytes, uint64_t stamp,
                                struct error *err)
{
    add_matches(x, hash_bytes(path, strlen(path), 0), stamp);
    const struct learnt_file *e = x->n_matches ? &x->entries[x->matches->entry] : NULL;
    if (e && e->bytes == bytes && e->stamp == stamp)
        x->hash = e->hash;
    else if (bytes && !address_is(path))
        TRY(log_file_hash_stored(path, bytes, &x->hash, err));
    else
        return ST_OK;
    add_matches(x, x->hash, stamp);
    for (struct file_match *m = x->matches; m < x->matches + x->n_matches; m++)
        if (x->entries[m->entry].hash == x->hash) m->relation = FILE_SAME;
    return ST_OK;
}

/* Finds the entries of the stored list of files that begin with the same bytes as the file at `path`, and decides
 * for each whether the file is unchanged, has grown or was edited. For a large file in object storage, the list has
 * no hash of the further contents, so only the sizes are compared. */
static enum status find_by_head(struct file_index *x, const char *path, uint64_t bytes, uint64_t stamp,
                                struct error *err)
{
    uint64_t heads[LOG_FILE_HEADS];
    size_t n_heads = 0;
    if (bytes && x->n) TRY(log_file_heads(path, heads, &n_heads, err));
    for (size_t i = 0; i < n_heads; i++) add_matches(x, heads[i], stamp);
    for (struct file_match *m = x->matches; m < x->matches + x->n_matches; m++) {
        const struct learnt_file *e = &x->entries[m->entry];
        const struct log_file now = {.path = path, .bytes = bytes};
        const struct log_file then = {
            .bytes = e->bytes, .hash = e->hash, .text_bytes = e->text_bytes, .text_hash = e->text_hash};
        bool continues = bytes == e->bytes;
        if (e->hash) TRY(log_file_continues(&now, &then, &continues, err));
        if (continues) m->relation = bytes == e->bytes ? FILE_SAME : FILE_GROWN;
    }
    return ST_OK;
}

enum status file_index_find(struct file_index *x, const char *path, const struct source_guard *state,
                            struct arena *arena, struct error *err)
{
    if (!x->first) TRY(make_index(x, arena, err));
    x->n_matches = x->hash = 0;
    return (x->names ? find_by_name : find_by_head)(x, path, state->bytes, learnt_stamp(path, state), err);
}

static uint64_t rank_of(struct file_match m, const struct entry_fate *fates)
{
    const uint64_t is_free = m.relation >= FILE_GROWN && !fates[m.entry].n_files;
    return is_free << 40 | (uint64_t)m.relation << 32 | m.entry;
}

static void choose_match(const struct file_index *x, const char *path, struct classified_file *f,
                         struct entry_fate *fates)
{
    const uint64_t name = hash_bytes(path, strlen(path), 0);
    for (const struct file_match *m = x->matches; m < x->matches + x->n_matches; m++) {
        if (m->relation > fates[m->entry].closest) fates[m->entry].closest = m->relation;
        if (x->names ? x->names[m->entry] == name : rank_of(*m, fates) > rank_of(f->match, fates)) f->match = *m;
    }
    fates[f->match.entry].n_files += f->match.relation >= FILE_GROWN;
    f->hash = x->hash;
}

enum status file_classes_make(struct file_index index, const char *const *paths, size_t n, struct arena *arena,
                              struct file_classes *out, struct error *err)
{
    enum status failure = ST_OK;
    ARENA_ARRAY(arena, out->files, n + 1);
    ARENA_ARRAY(arena, out->fates, index.n + 1);
    TRY(arena_status(arena, WHAT, err));
    for (size_t i = 0; failure != ST_NOMEM && i < n; i++) {
        struct classified_file *f = &out->files[i];
        if (source_guard_take(paths[i], &f->state, NULL) != ST_OK) continue;
        const enum status st = file_index_find(&index, paths[i], &f->state, arena, err);
        if (st == ST_OK) choose_match(&index, paths[i], f, out->fates);
        if (st != ST_OK) failure = st;
    }
    key_set_close(&index.keys);
    return failure;
}
