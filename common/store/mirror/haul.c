/* Deletes a mirror's unused objects and uploads a checkpoint, on a background thread.
 *
 * Deleting is safe even if this job was suspended, and a later job has taken the mirror over meanwhile. Objects that
 * the later job has written are never deleted. Nor does that job need an older object that is deleted here, because
 * it began from this job's list of files or from a newer list. */
#include "common/store/mirror/haul.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/remote/remote.h"
#include "common/store/ckpt/ckpt_recheck.h"

/* Whether an object of the mirror, named "FOLDER/NAME", is unused and may be deleted. mtps begins each NAME with the
 * id of the job that wrote it, its generation (generation.h). Objects without one, and those of later jobs, are
 * never deleted. */
static bool is_garbage(const struct sweep *s, const char *folder, const char *name, const char *object)
{
    const struct generation own = generation_of(s->index.text), its = generation_of(name);
    if (!*its.name || generation_is_older(own, its)) return false;
    bool is_own = !generation_is_older(its, own);
    if (!strcmp(folder, GENERATION_FOLDER)) return !is_own;
    if (!strcmp(folder, INDEX_FOLDER)) return strcmp(name, s->index.text) < 0;
    if (name[GENERATION_LENGTH] != '/') return false;
    bool is_later = is_own && strtoull(name + GENERATION_LENGTH + 1, NULL, 10) >= s->next_object;
    return !is_later && text_set_find(&s->needed, (struct text){object, strlen(object)}) == SET_NONE;
}

static uint64_t hash_object(const char *object, uint64_t bytes)
{
    return hash_pair(hash_bytes(object, strlen(object), 0), bytes);
}

bool haul_has_missed(const struct haul *h, const struct mirror_file *f)
{
    if (!h->has_listed || !f->object) return false;
    /* A file counts as missing only if it had been uploaded before the clean-up began, and so is in `needed`. Any
     * other file may be absent from the store's listing just because it was uploaded afterwards. */
    const struct text name = {f->object, strlen(f->object)};
    if (text_set_find(&h->sweep.needed, name) == SET_NONE) return false;
    return key_set_find(&h->listed, hash_object(f->object, f->bytes)) == SET_NONE;
}

static enum status sweep_folder(struct haul *h, const char *folder, struct error *err)
{
    char text[PATH_MAX];
    struct remote_listing all = {0};
    struct mirror_files garbage = {0};
    snprintf(text, sizeof text, "%s/%s", h->transfer.address, folder);
    enum status st = remote_list(text, REMOTE_DESCENDANTS | REMOTE_WITHOUT_TAGS, &all, err);
    for (size_t i = 0; st == ST_OK && i < all.n; i++) {
        snprintf(text, sizeof text, "%s/%s", folder, all.v[i].name);
        if (is_garbage(&h->sweep, folder, all.v[i].name, text))
            st = mirror_files_add(&garbage, (struct mirror_file){.path = "", .object = text}, err);
        else if (key_set_add(&h->listed, hash_object(text, all.v[i].info.bytes)) == SET_NONE)
            st = mem_error(err, "the mirror", all.n);
    }
    if (!strcmp(folder, OBJECT_FOLDER)) h->has_listed = st == ST_OK;
    if (st == ST_OK) st = transfer_remove(&h->transfer, &garbage, err);
    mirror_files_close(&garbage);
    remote_listing_close(&all);
    return st;
}

static enum status sweep(struct haul *h, struct error *err)
{
    if (!*h->sweep.index.text) return ST_OK;
    TRY(sweep_folder(h, INDEX_FOLDER, err));
    TRY(sweep_folder(h, OBJECT_FOLDER, err));
    TRY(sweep_folder(h, GENERATION_FOLDER, err));
    h->has_swept = true;
    return ST_OK;
}

/* Verifies a checkpoint before its upload, since a damaged one would displace a sound one. The check marks it as
 * damaged, so it is not listed for upload again. */
static enum status verify_upload(struct haul *h, struct error *err)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" MIRROR_CHECKPOINTS "%s", h->transfer.run_dir,
             mirror_file_checkpoint(h->upload.v).text);
    bool has_counters = false;
    for (size_t i = 0; i < h->upload.n; i++) has_counters |= mirror_file_has_counters(&h->upload.v[i]);
    const struct ckpt_recheck how = {
        .depth = RECHECK_UNVERIFIED, .skips_counters = !has_counters, .stop = h->transfer.stop};
    const uint64_t stamp = ckpt_stamp(path, false);
    const enum status st = ckpt_recheck(path, how, err);
    if (st == ST_OK) return ST_OK;
    for (size_t i = 0; i < h->upload.n; i++) h->upload.v[i].object = NULL;
    /* A damaged checkpoint is normally marked, and then no longer offered for upload. If marking it failed, as on a
     * full disk, this returns ST_IO so that the caller pauses. Otherwise the same upload would be retried at once,
     * for ever. */
    if (st == ST_NOINPUT && stamp && stamp == ckpt_stamp(path, false)) return ST_IO;
    if (st == ST_NOINPUT && file_exists(path))
        log_line(LOG_WARN, "mirror", "a checkpoint is not mirrored: %s", err->text);
    return st;
}

static enum status upload(struct haul *h, struct error *err)
{
    double begun = clock_seconds();
    uint64_t bytes = 0;
    if (!h->upload.n) return ST_OK;
    TRY(verify_upload(h, err));
    TRY(transfer_upload(&h->transfer, &h->upload, err));
    for (size_t i = 0; i < h->upload.n; i++) bytes += h->upload.v[i].bytes;
    log_line(LOG_PIPED, "mirror", "uploaded %s bytes=%" PRIu64 " secs=%.2f", mirror_file_checkpoint(h->upload.v).text,
             bytes, clock_seconds() - begun);
    return ST_OK;
}

/* The upload runs even if deleting old objects fails, since the access keys may not allow deleting. */
static void *run(void *haul)
{
    struct haul *h = haul;
    struct error why;
    remote_set_patience((struct remote_patience){.stop = h->transfer.stop});
    h->status = sweep(h, &h->err);
    enum status uploaded = upload(h, &why);
    if (uploaded != ST_OK) {
        h->status = uploaded;
        h->err = why;
    }
    atomic_store(&h->is_over, true);
    h->ended(h->arg);
    return NULL;
}

enum status haul_start(struct haul *h, struct error *err)
{
    return background_start(&h->thread, "mirror haul", "the thread that uploads a checkpoint", run, h, err);
}

void haul_close(struct haul *h)
{
    background_join(&h->thread);
    mirror_files_close(&h->upload);
    text_set_close(&h->sweep.needed);
    key_set_close(&h->listed);
    *h = (struct haul){0};
}
