/* Verifies the rest of a checkpoint of which only some rows were read, and falls back to another checkpoint if one
 * is damaged. */
#include "common/store/ckpt/ckpt_hold.h"
#include "common/store/ckpt/ckpt_internal.h"

#include "common/base/parallel.h"
#include "common/store/ckpt/indexed_file.h"

static enum status check_unread_pieces(struct ckpt *c, size_t file, struct error *err)
{
    struct indexed_file *indexed;
    TRY(ckpt_file_take_indexed(c, file, &indexed, err));
    enum status st = indexed_file_check_rest(indexed, err);
    ckpt_file_give(c, file);
    ckpt_manifest(c)->files[file].hashed = st == ST_OK;
    return st;
}

static enum status hash_unread(void *arg, UNUSED size_t thread, size_t file, struct error *err)
{
    struct manifest_file *f = &ckpt_manifest(arg)->files[file];
    if (!f->hashed && f->indexed) return check_unread_pieces(arg, file, err);
    return manifest_check_file(ckpt_path(arg), f, true, err);
}

enum status ckpt_check_rest(struct ckpt *c, struct error *err)
{
    for (; c; c = ckpt_below(c)) TRY(parallel_for(0, ckpt_manifest(c)->n_sparse, hash_unread, c, err));
    return ST_OK;
}

static enum status hash_unindexed(void *arg, UNUSED size_t thread, size_t file, struct error *err)
{
    struct manifest_file *f = &ckpt_manifest(arg)->files[file];
    return f->indexed ? ST_OK : manifest_check_file(ckpt_path(arg), f, true, err);
}

enum status ckpt_check_unindexed(struct ckpt *c, struct error *err)
{
    for (; c; c = ckpt_below(c)) TRY(parallel_for(0, ckpt_manifest(c)->n_sparse, hash_unindexed, c, err));
    return ST_OK;
}

/* ---- in one process ---- */

/* *is_damaged tells whether the checkpoint's files are to blame for a failure. */
static enum status open_and_use(const char *path, enum status (*use)(void *, struct ckpt *, struct error *), void *arg,
                                bool *is_damaged, struct error *err)
{
    struct ckpt *c = NULL;
    struct ckpt_hold *hold = ckpt_hold(path);
    enum status st = ckpt_open_to_load(path, &c, err);
    if (st == ST_OK) st = use(arg, c, err);
    ckpt_close(c);
    st = ckpt_hold_explain(path, st, err);
    *is_damaged = st != ST_OK && st != ST_USAGE && ckpt_is_damaged(path);
    ckpt_release(hold);
    return st;
}

bool ckpt_is_damaged(const char *path)
{
    struct ckpt *c = NULL;
    enum status st = ckpt_open(path, true, &c, NULL);
    ckpt_close(c);
    return st == ST_NOINPUT || st == ST_IO;
}

enum status ckpt_use(const char *path, void (*warn)(void *, const char *),
                     enum status (*use)(void *arg, struct ckpt *c, struct error *err), void *arg, struct error *err)
{
    char *found;
    bool is_damaged;
    TRY(ckpt_resolve_to_load(path, warn, NULL, &found, err));
    enum status st = open_and_use(found, use, arg, &is_damaged, err);
    mem_free(found);
    if (!is_damaged) return st;
    TRY(ckpt_resolve(path, warn, NULL, &found, err));
    struct ckpt *valid = NULL;
    struct ckpt_hold *hold = ckpt_hold(found);
    st = ckpt_open(found, true, &valid, err);
    if (st == ST_OK) st = use(arg, valid, err);
    ckpt_close(valid);
    ckpt_release(hold);
    mem_free(found);
    return st;
}
