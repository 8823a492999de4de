/* The models that are served: each a name, a place on disk and the versions that are open.
 *
 * A place is a bundle, or a folder of versions (folders whose names are numbers). The place
 * may be named through symbolic links; nothing inside of it is followed. Of a
 * folder the newest versions are open, as many as the specification says; a look at the
 * folder opens new ones, warm, before anything changes, and lets go of old ones, and of
 * those that were removed from disk. A version that cannot be opened is left out until a
 * file of the folder changes, such as the base of a delta: what was served before stays. If
 * the served version is removed or withdrawn and no other can be used, it stays too, with a warning. A file warm_up.jsonl beside the versions
 * holds rows that every version must be able to score.
 *
 * A mapped version that shows damage is opened again, which succeeds if its file was replaced by a
 * sound one. Otherwise the next older version takes its place. If there is none, it stays open for the
 * requests that it can still answer. */
#ifndef MTPS_SERVE_HTTP_MODELS_H
#define MTPS_SERVE_HTTP_MODELS_H

#include <stdbool.h>

#include "serve/http/served.h"
#include "serve/infer/bundle.h"

enum { MODELS_MAX_VERSIONS = 64 };

struct models_spec {
    size_t n_versions; /* of each model, 1 to MODELS_MAX_VERSIONS */
    size_t n_scorers;
    unsigned open_flags;
    /* A line for people; any thread. failed: somebody should look. */
    void (*say)(void *arg, bool failed, const char *text);
    void *arg;
    size_t rank_cache; /* of served_spec */
    struct served_work work;
};

struct models_item {
    const char *_Atomic name; /* NULL until a bundle says it */
    const char *path;
    _Atomic uint64_t rows, requests;  /* scored */
    _Atomic uint64_t lists, unknown_users, short_lists; /* among the answers to :recommend */
    _Atomic uint64_t opened, refused; /* versions */
    const char *address;              /* from which it is fetched (bucket_watch.h), or NULL; borrowed */
    atomic_bool fetch_fails;          /* the last attempt has */
    /* The newest version is not served, because it cannot be opened, or is damaged in the store. */
    atomic_bool newest_is_broken, newest_is_damaged;
    atomic_bool serves_removed; /* the version that answers is removed or withdrawn */
    uint64_t absent_from;       /* the address has no version of this number or a higher one; 0: unknown */
    /* inside */
    bool has_given_name; /* its name is not taken from a bundle */
    bool was_unreadable; /* its folder, at the last look */
    struct skew_watch *watch; /* NULL until a version is open */
    pthread_mutex_t lock;
    struct served *versions[MODELS_MAX_VERSIONS]; /* newest first; each held */
    size_t n_versions;
    struct models_broken *broken;
    size_t n_broken;
    struct damage_places damage; /* that its versions have shown while they were open */
};

struct models {
    struct models_spec spec;
    struct models_item *items;
    size_t n_items;
};

enum status models_create(const struct models_spec *spec, struct models **out, struct error *err) MUST_USE;
void models_destroy(struct models *m);
/* Before the first request. name: as model_name_is_valid() wants it; NULL is the one
 * in the bundle.
 * Opens at least one version: fails when there is none that can be used. */
enum status models_add(struct models *m, const char *name, const char *path, struct error *err) MUST_USE;

/* Is it a folder that versions may come to? */
bool models_is_folder(const char *path);
/* Adds such a folder as it is; a look opens what comes. */
enum status models_expect(struct models *m, const char *name, const char *path, struct error *err) MUST_USE;

/* For a thread that opens versions: a request that arrives on its core may interrupt it at once, instead of
 * waiting for the end of its time slice. Its share of the processor stays the same. Needs Linux 6.12. */
void models_give_way_to_requests(void);

/* Look at the folders, except those that are fetched. One thread at a time. again: also at what was broken. */
void models_look(struct models *m, bool again);
/* Looks at one folder, while other threads may look at others. ST_NOINPUT if none of its versions can be used, and
 * ST_USAGE if the name in its bundle cannot. */
enum status models_look_at(struct models *m, struct models_item *item, bool again, struct error *err) MUST_USE;

/* NULL when there is none. */
struct models_item *models_find(struct models *m, const char *name, size_t n);
/* version 0: the newest. Held for the caller; NULL when it is not open. */
struct served *models_hold(struct models_item *item, uint64_t version);
/* All open versions, newest first, held; gives their number. */
size_t models_hold_all(struct models_item *item, struct served *out[MODELS_MAX_VERSIONS]);

#endif
