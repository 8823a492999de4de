#include "serve/versions/bucket_cache.h"

#include <math.h>

#include "common/base/os/file.h"
#include "serve/infer/bundle.h"
#include "serve/versions/erasures.h"

enum { MOST_ROUNDS = 32 }; /* attempts of one update, each after a version has vanished */

/* One attempt to bring the folder up to date with a listing. */
struct round {
    struct bucket_cache *cache;
    const struct bucket_reader *reader;
    const struct bucket_index *index;
    size_t n_tried;   /* how many of the listed versions, from the newest on, have been tried */
    bool is_outdated; /* a version has vanished from the store since the listing */
};

enum status bucket_cache_open(struct bucket_cache *c, const char *address, const char *dir, struct error *err)
{
    *c = (struct bucket_cache){.address = address};
    return bucket_files_open(&c->files, dir, err);
}

void bucket_cache_close(struct bucket_cache *c)
{
    bucket_files_close(&c->files);
}

void bucket_cache_forget(struct bucket_cache *c)
{
    c->state = 0;
    key_set_clear(&c->files.damaged);
}

enum status bucket_has_no_version(const char *address, struct error *err)
{
    error_set(err, ST_NOINPUT, "%s: there is no bundle at this address", address);
    return error_hint(err, ST_NOINPUT,
                      "give the address that 'mtps export -o' or --publish writes to, or "
                      "ADDRESS/N for one of its versions");
}

static enum status update_warm_up(struct bucket_cache *c, const struct bucket_index *x, struct error *err)
{
    char path[PATH_MAX], address[PATH_MAX];
    const struct remote_entry *rows = x->is_one_version ? NULL : bucket_index_object(x, BUNDLE_WARM_UP);
    TRY(bucket_join(path, c->files.folder.dir, BUNDLE_WARM_UP, err));
    TRY(bucket_join(address, c->address, BUNDLE_WARM_UP, err));
    if (!rows || !x->n_versions) {
        c->warm_up = 0;
        return file_remove_tree(path, err);
    }
    uint64_t stamp = bucket_version_stamp(&(struct bucket_version){.file = address, .info = rows->info});
    if (stamp != c->warm_up || !file_exists(path)) TRY(remote_download(address, path, err));
    c->warm_up = stamp;
    return ST_OK;
}

/* Copies the list of erased ids from the object store into the local folder. Ids that only the folder lists, because
 * a model was exported into it, are kept. */
static enum status copy_erasures(const struct bucket_cache *c, const struct bucket_index *x, struct error *err)
{
    const char *folder = c->files.folder.dir;
    struct erasures own = {0}, all = {0};
    struct added_erasures further = {.learnt_until = NAN};
    if (x->is_one_version || !bucket_index_object(x, ERASURES_FILE)) return ST_OK;
    enum status st = erasures_read(folder, &own, err);
    if (st == ST_OK) st = erasures_read(c->address, &all, err);
    if (st == ST_OK) st = erasures_lacking(&own.ids, &all.ids, true, &own.arena, &further.ids, err);
    if (st == ST_OK) st = erasures_add(&all, &further, NULL, err);
    if (st == ST_OK) st = erasures_write(folder, &all, err);
    erasures_close(&own);
    erasures_close(&all);
    return st;
}

/* Lists the store again to see whether a version has vanished. A missing object is a fault only if its version is
 * still there. */
static enum status check_presence(struct round *r, const struct bucket_version *v, struct error *err)
{
    struct bucket_index now;
    enum status st = bucket_index_find(r->cache->address, &now, err);
    const struct bucket_version *same = bucket_index_version(&now, v->number);
    r->is_outdated = !same || bucket_version_stamp(same) != bucket_version_stamp(v);
    bucket_index_close(&now);
    return st;
}

/* Whether a local version may be kept: the object store still has it, or it is older than the versions just fetched.
 * The highest local version is the one served, so a newer one that was deleted from the store must be removed. */
static bool is_not_in_the_way(void *round, uint64_t version)
{
    const struct round *r = round;
    return version < r->index->versions[r->n_tried - 1].number || bucket_index_version(r->index, version);
}

static bool is_wanted(void *round, uint64_t version)
{
    const struct round *r = round;
    const struct bucket_version *v = bucket_index_version(r->index, version);
    if (v && v < r->index->versions + r->n_tried) return true;
    if (bucket_index_is_withdrawn(r->index, version)) return false;
    return r->reader->is_in_use && r->reader->is_in_use(r->reader->arg, version);
}

static enum status take_next_version(struct round *r, bool *is_usable, struct error *err)
{
    struct error why;
    struct bucket_files *files = &r->cache->files;
    const struct bucket_reader *reader = r->reader;
    const struct bucket_version *v = &r->index->versions[r->n_tried++];
    enum status st = bucket_files_fetch(files, v, r->index->is_one_version, &why);
    if (st == ST_OK) {
        if (bundle_newest_version(files->folder.dir) > v->number)
            TRY(version_folder_keep(&files->folder, is_not_in_the_way, r, err));
        *is_usable = !reader->can_use || reader->can_use(reader->arg, v->number);
        return ST_OK;
    }
    if (st == ST_NOINPUT) TRY(check_presence(r, v, err));
    if (r->is_outdated) return ST_OK;
    if (reader->refuse && (st == ST_NOINPUT || st == ST_DATA)) {
        reader->refuse(reader->arg, v->number, &why);
        return ST_OK;
    }
    if (err) *err = why;
    return st;
}

static enum status run_round(struct round *r, struct error *err)
{
    struct bucket_cache *c = r->cache;
    if (r->index->state == c->state) return ST_OK;
    TRY(bucket_files_restore(&c->files, err));
    c->state = 0;
    c->newest = r->index->n_versions ? r->index->versions[0].number : 0;
    c->has_listing = true;
    TRY(update_warm_up(c, r->index, err));
    if (r->reader->wants_erasures) TRY(copy_erasures(c, r->index, err));
    size_t n_usable = 0;
    while (n_usable < r->reader->n_versions && r->n_tried < r->index->n_versions) {
        bool is_usable = false;
        TRY(take_next_version(r, &is_usable, err));
        if (r->is_outdated) return ST_OK;
        n_usable += is_usable;
    }
    TRY(version_folder_keep(&c->files.folder, is_wanted, r, err));
    c->state = r->index->state;
    return ST_OK;
}

enum status bucket_cache_update(struct bucket_cache *c, const struct bucket_reader *reader, struct error *err)
{
    for (int i = 0; i < MOST_ROUNDS; i++) {
        struct bucket_index index;
        struct round r = {.cache = c, .reader = reader, .index = &index};
        enum status st = bucket_index_find(c->address, &index, err);
        if (st == ST_OK) st = run_round(&r, err);
        bucket_index_close(&index);
        if (st != ST_OK || !r.is_outdated) return st;
    }
    error_set(err, ST_IO, "%s: versions are removed faster than they can be fetched", c->address);
    return error_hint(err, ST_IO, "raise publish.keep in the job that publishes them");
}

enum status bucket_copy(const char *address, const char *dir, struct error *err)
{
    struct bucket_cache cache;
    enum status st = bucket_cache_open(&cache, address, dir, err);
    if (st == ST_OK) st = bucket_cache_update(&cache, &(struct bucket_reader){.n_versions = 1}, err);
    if (st == ST_OK && !cache.newest) st = bucket_has_no_version(address, err);
    bucket_cache_close(&cache);
    return st;
}
