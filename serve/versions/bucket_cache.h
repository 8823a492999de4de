/* Keeps a local folder up to date with the newest versions at an address. An update costs one
 * listing if nothing has changed, and otherwise also the files that the folder lacks. While the
 * store fails, the folder stays as it is.
 *
 * One thread at a time uses a cache. Its patience (common/remote/remote.h) applies. */
#ifndef MTPS_SERVE_VERSIONS_BUCKET_CACHE_H
#define MTPS_SERVE_VERSIONS_BUCKET_CACHE_H

#include "serve/versions/bucket_files.h"

struct bucket_cache {
    const char *address; /* borrowed */
    struct bucket_files files;
    uint64_t state;   /* the hash of the listing that the folder is up to date with, or 0 */
    uint64_t newest;  /* the highest version in the last listing, usable or not */
    bool has_listing; /* the store has been listed, so `newest` is known */
    uint64_t warm_up; /* identifies the fetched file of sample rows that warm up `mtps serve`; or 0 */
};

/* Opens `dir` as the cache of an address that bucket_index_find() takes. No request is made yet. ST_BUSY if another
 * process holds the folder. Close *c also after a failure. */
enum status bucket_cache_open(struct bucket_cache *c, const char *address, const char *dir, struct error *err) MUST_USE;
void bucket_cache_close(struct bucket_cache *c);

/* What the user of the cached folder wants fetched, with its callbacks. Each callback may be NULL. */
struct bucket_reader {
    size_t n_versions;   /* how many usable versions to fetch, from the newest on */
    bool wants_erasures; /* also copies the erased ids (erasures.h), for a folder that others may write to */
    /* Judges a version that has arrived. If it gives false, an older one is fetched in its place. */
    bool (*can_use)(void *arg, uint64_t version);
    /* Is asked about a local version that the update would remove. If it returns true, the version is kept. */
    version_filter *is_in_use;
    /* Is told of a version that is damaged or incomplete in the store, so that an older one is fetched. Without this
     * function, the update fails instead. */
    void (*refuse)(void *arg, uint64_t version, const struct error *why);
    void *arg;
};

/* Fetches the wanted versions, and removes all others from the folder. A version that vanishes
 * during its download is no failure: the update goes on with its successor. */
enum status bucket_cache_update(struct bucket_cache *c, const struct bucket_reader *reader, struct error *err) MUST_USE;
/* Makes the next update try everything again, including damaged objects. */
void bucket_cache_forget(struct bucket_cache *c);

/* For a command that opens a bundle once: fills an empty folder so that its newest version is the one
 * that the address names, or the newest there. */
enum status bucket_copy(const char *address, const char *dir, struct error *err) MUST_USE;

/* ST_NOINPUT with the message for an address without versions. */
enum status bucket_has_no_version(const char *address, struct error *err);

#endif
