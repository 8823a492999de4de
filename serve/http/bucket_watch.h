/* Serves a model from an object store. Its versions are fetched into a folder of the server's cache,
 * and opened from there. Requests never wait for the store.
 *
 * Each address has a thread of its own, so a store that hangs delays no other model. */
#ifndef MTPS_SERVE_HTTP_BUCKET_WATCH_H
#define MTPS_SERVE_HTTP_BUCKET_WATCH_H

#include "serve/http/models.h"

struct bucket_watch_spec {
    const char *address; /* borrowed */
    const char *cache;   /* the local folder for downloads; NULL: mtps/bundles in the user's cache folder */
    size_t n_versions;
    uint64_t poll_s; /* seconds between polls; 0: only on request */
    void (*say)(void *arg, bool failed, const char *text);
    void *arg;
};

struct bucket_watch;
/* Claims a local cache folder that no other server uses, and fetches the newest versions from the object store. If
 * the folder has a version from an earlier start, this takes at most seconds, and a store that fails is no error. */
enum status bucket_watch_open(const struct bucket_watch_spec *spec, struct bucket_watch **out,
                              struct error *err) MUST_USE;
const char *bucket_watch_folder(const struct bucket_watch *w);
void bucket_watch_close(struct bucket_watch *w); /* NULL is fine */

/* Serves the fetched versions as the model `item`, whose path is the watch's cache folder, and keeps it up to date.
 * The model may stay without a version. Call it before any other thread looks at the models. */
enum status bucket_watch_start(struct bucket_watch *w, struct models *models, struct models_item *item,
                               struct error *err) MUST_USE;
/* Asks the thread to poll the store now, and to retry versions that could not be used. */
void bucket_watch_look(struct bucket_watch *w);
/* Abandons a download, and ends the thread. */
void bucket_watch_stop(struct bucket_watch *w);

#endif
