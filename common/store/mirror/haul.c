/* A sweep may be arbitrarily late, as in a job that was frozen. It still does no harm, because it
 * touches nothing of a later generation, and every later generation has begun with its index or a
 * newer one. */
#include "common/store/mirror/haul.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/remote/remote.h"

/* `object` is "FOLDER/NAME". Whatever does not begin with a generation is not ours. */
static bool is_garbage(const struct sweep *s, const char *folder, const char *name,
                       const char *object)
{
    const struct generation own = generation_of(s->index.text), its = generation_of(name);
    if (!*its.name || generation_is_older(own, its)) return false;
    bool is_own = !generation_is_older(its, own);
    if (!strcmp(folder, GENERATION_FOLDER)) return !is_own;
    if (!strcmp(folder, INDEX_FOLDER)) return strcmp(name, s->index.text) < 0;
    if (name[GENERATION_LENGTH] != '/') return false;
    bool is_later =
        is_own && strtoull(name + GENERATION_LENGTH + 1, NULL, 10) >= s->next_object;
    return !is_later &&
           text_set_find(&s->needed, (struct text){object, strlen(object)}) == SET_NONE;
}

static enum status sweep_folder(struct haul *h, const char *folder, struct error *err)
{
    char text[PATH_MAX];
    struct remote_listing all = {0};
    struct mirror_files garbage = {0};
    snprintf(text, sizeof text, "%s/%s", h->transfer.address, folder);
    enum status st =
        remote_list(text, REMOTE_DESCENDANTS | REMOTE_WITHOUT_TAGS, &all, err);
    for (size_t i = 0; st == ST_OK && i < all.n; i++) {
        snprintf(text, sizeof text, "%s/%s", folder, all.v[i].name);
        if (is_garbage(&h->sweep, folder, all.v[i].name, text))
            st = mirror_files_add(&garbage,
                                  (struct mirror_file){.path = "", .object = text}, err);
    }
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

static enum status upload(struct haul *h, struct error *err)
{
    double begun = clock_seconds();
    uint64_t bytes = 0;
    if (!h->upload.n) return ST_OK;
    TRY(transfer_upload(&h->transfer, &h->upload, err));
    for (size_t i = 0; i < h->upload.n; i++) bytes += h->upload.v[i].bytes;
    log_line(LOG_INFO, "mirror", "uploaded %s bytes=%" PRIu64 " secs=%.2f",
             mirror_file_checkpoint(h->upload.v).text, bytes, clock_seconds() - begun);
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
    return background_start(&h->thread, "mirror haul",
                            "the thread that uploads a checkpoint", run, h, err);
}

void haul_close(struct haul *h)
{
    background_join(&h->thread);
    mirror_files_close(&h->upload);
    text_set_close(&h->sweep.needed);
    *h = (struct haul){0};
}
