/* Holds the files of a checkpoint and of its bases (ckpt_hold.h). */
#include "common/store/ckpt/ckpt_hold.h"

#include <stdio.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/os/held_files.h"
#include "common/store/ckpt/ckpt_arrays.h"
#include "common/store/ckpt/ckpt_internal.h"

struct ckpt_hold {
    char sha256[SHA256_HEX];
    struct buffer paths; /* of the held files, each with its 0 */
};

static void hold_file(struct ckpt_hold *h, const char *folder, const char *name)
{
    char path[CKPT_PATH];
    if (manifest_path(folder, name, path, sizeof path, NULL) != ST_OK || !held_files_add(path)) return;
    buffer_add(&h->paths, path, strlen(path) + 1);
    if (h->paths.failed) held_files_remove(path);
}

static void release_files(struct ckpt_hold *h)
{
    for (size_t at = 0; at < h->paths.n; at += strlen(h->paths.text + at) + 1) held_files_remove(h->paths.text + at);
    buffer_clear(&h->paths);
}

/* The manifest and the state come first, in case descriptors run out. All other files are compared with the manifest
 * while they are read. */
static void hold_files(struct ckpt_hold *h, const struct ckpt *c)
{
    hold_file(h, ckpt_path(c), MANIFEST_NAME);
    hold_file(h, ckpt_path(c), "train_state.h5");
    for (; c; c = ckpt_base(c)) {
        hold_file(h, ckpt_path(c), MANIFEST_NAME);
        for (size_t i = 0; i < ckpt_n_files(c); i++) hold_file(h, ckpt_path(c), ckpt_file(c, i)->name);
    }
}

/* A checkpoint is replaced at once, and before its bases. So all held files belong together if its manifest has stayed
 * the same meanwhile. */
struct ckpt_hold *ckpt_hold(const char *path)
{
    struct ckpt_hold *h = mem_zeroed(1, sizeof *h);
    for (int i = 0; h && i < CKPT_OPEN_ATTEMPTS; i++) {
        struct ckpt *c;
        const uint64_t before = ckpt_identity(path);
        if (ckpt_open_rows(path, &c, NULL) != ST_OK) break;
        hold_files(h, c);
        memcpy(h->sha256, ckpt_sha256(c), sizeof h->sha256);
        ckpt_close(c);
        if (ckpt_identity(path) == before) return h;
        release_files(h);
    }
    ckpt_release(h);
    return NULL;
}

void ckpt_release(struct ckpt_hold *hold)
{
    if (!hold) return;
    release_files(hold);
    buffer_close(&hold->paths);
    mem_free(hold);
}

const char *ckpt_hold_sha256(const struct ckpt_hold *hold)
{
    return hold ? hold->sha256 : NULL;
}

enum status ckpt_hold_check_in_place(const char *path, struct error *err)
{
    char manifest[CKPT_PATH];
    char alias[HELD_ALIAS_BYTES];
    struct stat now;
    snprintf(manifest, sizeof manifest, "%.*s/" MANIFEST_NAME, (int)ckpt_path_length(path), path);
    if (!held_files_differ(manifest, stat(manifest, &now) ? NULL : &now, alias)) return ST_OK;
    error_set(err, ST_BUSY, "%s: the checkpoint was replaced or removed while it was read, as by mtps forget", path);
    return error_hint(err, ST_BUSY, "run the same command again");
}

enum status ckpt_hold_explain(const char *path, enum status st, struct error *err)
{
    if (st == ST_NOINPUT || st == ST_IO) TRY(ckpt_hold_check_in_place(path, err));
    return st;
}
