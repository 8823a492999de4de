/* Keeps the ids that `mtps forget` has erased out of a folder of versions. It checks each new version, and then
 * rewrites, deletes or withdraws the older versions that still have such ids, since a rollback could serve them again. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/base/os/shared_file.h"
#include "common/store/lock.h"
#include "serve/infer/withdrawn.h"
#include "serve/versions/destination.h"
#include "serve/versions/held_ids.h"

static const char *place_of(const struct destination *d)
{
    return *d->address ? d->address : d->folder.dir;
}

/* ---- the record ---- */

/* A value of erasures_stamp that forces the file of erased ids to be read again. No file matches it, because
 * stamp_of_record() gives an odd number or 0. */
enum { UNKNOWN_STAMP = 2 };

/* Returns a number that changes with the folder's file of erased ids, or 0 if there is no such file. */
static uint64_t stamp_of_record(const struct destination *d)
{
    char path[PATH_MAX];
    struct stat s;
    if (*d->address) {
        const struct remote_entry *object = bucket_index_object(&d->index, ERASURES_FILE);
        return object ? hash_pair(object->info.bytes, (uint64_t)object->info.modified) | 1 : 0;
    }
    snprintf(path, sizeof path, "%s/" ERASURES_FILE, d->folder.dir);
    if (shared_file_stat(path, &s) != 0) return presence_may_exist(path);
    const int64_t facts[] = {s.st_size, s.st_mtim.tv_sec, s.st_mtim.tv_nsec, (int64_t)s.st_ino};
    return hash_bytes(facts, sizeof facts, 0) | 1;
}

static enum status read_record(struct destination *d, struct error *err)
{
    const uint64_t stamp = stamp_of_record(d);
    const enum status st = erasures_read(place_of(d), &d->erasures, err);
    d->erasures_stamp = st == ST_OK ? stamp : UNKNOWN_STAMP;
    return st;
}

enum status destination_read_erasures(struct destination *d, struct error *err)
{
    return stamp_of_record(d) == d->erasures_stamp ? ST_OK : read_record(d, err);
}

/* ---- a new version ---- */

static enum status refuse_if_held(const struct destination *d, const char *bundle, const struct erased_ids *ids,
                                  struct error *err)
{
    struct mtps_model *m;
    const char *column = NULL;
    TRY(loaded_open(bundle, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &m, err));
    enum status st = held_ids_find(m, ids, &column, err);
    if (column) {
        error_set(err, ST_MISMATCH, "%s: this model knows ids of %s that were erased from the versions there",
                  place_of(d), column);
        st = error_hint(err, ST_MISMATCH,
                        "erase them from this run too with mtps forget, or train a new run with --publish; "
                        "if its logs have only their later rows, delete the file " ERASURES_FILE " there");
    }
    loaded_release(m);
    return st;
}

/* Refuses a version that still contains ids which the folder lists as erased. Normally the version's run must have
 * erased an id up to the listed time. For a followed job any erasure of the id is enough, because after a rollback
 * the job repeats the erasure at an earlier time of its log. */
enum status destination_check_erasures(struct destination *d, struct new_version *v, struct error *err)
{
    struct arena arena = {0};
    struct erased_ids lacking;
    TRY(destination_read_erasures(d, err));
    if (!d->erasures.ids.n) return ST_OK;
    enum status st = erasures_lacking(&d->erasures.ids, &v->erased.ids, !v->is_followed, &arena, &lacking, err);
    if (st == ST_OK && lacking.n) st = refuse_if_held(d, v->bundle, &lacking, err);
    arena_close(&arena);
    return st;
}

enum status destination_record_erasures(struct destination *d, struct new_version *v, struct error *err)
{
    bool has_changed;
    if (!v->erased.ids.n) return ST_OK;
    TRY(erasures_add(&d->erasures, &v->erased, &has_changed, err));
    const enum status st = has_changed ? erasures_write(place_of(d), &d->erasures, err) : ST_OK;
    if (st != ST_OK) d->erasures_stamp = UNKNOWN_STAMP;
    return st;
}

/* ---- earlier versions ---- */

static bool has_generation(const struct bucket_index *index, uint64_t generation)
{
    for (size_t i = 0; i < index->n_versions; i++)
        if (index->versions[i].generation == generation) return true;
    return false;
}

/* Removes a version from the object store. Each start of a job uploads into a subfolder of its own, and the shared
 * files (parts) there are removed together with that subfolder's last version. The parts of the latest start always
 * stay, since the running job may be about to use them. */
static enum status remove_at_address(struct destination *d, uint64_t number, struct error *err)
{
    struct bucket_index *x = &d->index;
    const struct bucket_version *found = bucket_index_version(x, number);
    char address[PATH_MAX];
    if (!found) return ST_OK;
    const uint64_t generation = found->generation;
    const size_t i = (size_t)(found - x->versions);
    TRY(remote_remove(found->file, err));
    memmove(x->versions + i, x->versions + i + 1, (--x->n_versions - i) * sizeof *x->versions);
    const bool drops_parts = generation && generation < x->generation && !has_generation(x, generation);
    for (const struct remote_entry *o = x->objects.v; o < x->objects.v + x->objects.n; o++) {
        const struct bucket_name name = bucket_name_parse(o->name);
        if (name.generation != generation || (name.version != number && !(name.part && drops_parts))) continue;
        TRY(bucket_join(address, d->address, o->name, err));
        TRY(remote_remove(address, err));
    }
    return ST_OK;
}

enum status destination_remove(struct destination *d, uint64_t version, struct error *err)
{
    TRY(remove_at_address(d, version, err));
    return version_folder_remove(&d->folder, version, err);
}

struct sweep {
    struct destination *destination;
    const struct version_renewer *renewer; /* rewrites versions without the erased ids; or NULL */
};

static enum status withdraw(const struct destination *d, uint64_t number, struct error *err)
{
    static const char why[] = "This version knows ids that were erased, so mtps does not serve it.\n";
    char name[48];
    char path[PATH_MAX];
    snprintf(name, sizeof name, WITHDRAWN_PATH, number);
    TRY(bucket_join(path, place_of(d), name, err));
    TRY((*d->address ? remote_put : file_write_atomic)(path, why, strlen(why), err));
    log_line(LOG_WARN, "publish",
             "%s: version %" PRIu64 " is an export that has erased ids, so it is no longer served; delete it",
             place_of(d), number);
    return ST_OK;
}

static enum status take_back(const struct sweep *s, uint64_t number, const struct mtps_model *m, struct error *err)
{
    struct destination *d = s->destination;
    const bool is_own = s->renewer && s->renewer->owns(s->renewer->arg, d, number);
    if (!is_own && !node_get(m->bundle->header, PARTS_OF_ROWS)) return withdraw(d, number, err);
    TRY(destination_remove(d, number, err));
    if (is_own)
        s->renewer->renew(s->renewer->arg, number, m);
    else
        log_line(LOG_INFO, "publish", "version %" PRIu64 " is deleted, because it has erased ids", number);
    return ST_OK;
}

/* Rewrites, deletes or withdraws one earlier version if it has erased ids. A damaged one, which no server takes, is
 * left alone, and so is an ONNX graph, which is always an export. */
static enum status sweep_version(const struct sweep *s, uint64_t number, struct error *err)
{
    struct destination *d = s->destination;
    const struct bucket_version *object = bucket_index_version(&d->index, number);
    char path[PATH_MAX];
    struct mtps_model *m;
    const char *column = NULL;
    enum status st = object && object->is_onnx ? ST_OK : destination_fetch(d, number, err);
    if (st == ST_DATA || st == ST_NOINPUT) return ST_OK;
    TRY(st);
    if (!presence_may_exist(version_folder_bundle(&d->folder, number, path))) return ST_OK;
    st = loaded_open(path, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &m, err);
    if (st != ST_OK) return st == ST_DATA ? ST_OK : st;
    st = held_ids_find(m, &d->erasures.unswept, &column, err);
    if (column) st = take_back(s, number, m, err);
    loaded_release(m);
    return st;
}

static enum status list_versions(const struct destination *d, struct version_numbers *out, struct error *err)
{
    if (!*d->address) return version_folder_list(d->folder.dir, out, err);
    *out = (struct version_numbers){mem_array(d->index.n_versions + 1, sizeof *out->v), d->index.n_versions};
    if (!out->v) return mem_error(err, d->address, out->n * sizeof *out->v);
    for (size_t i = 0; i < out->n; i++) out->v[i] = d->index.versions[i].number;
    return ST_OK;
}

/* Leaves the files of jobs alone while one holds the folder's lock. That job has removed its predecessors' temporary
 * files, and removes unused parts after its next version. */
enum status destination_remove_leftovers(struct destination *d, struct error *err)
{
    char parts[PATH_MAX];
    struct lock *lock;
    if (*d->address) return ST_OK;
    TRY(version_folder_sweep_dead(&d->folder, "export", err));
    if (d->lock || !file_is_dir(version_folder_parts(&d->folder, parts))) return ST_OK;
    enum status st = lock_take(parts, 0, &lock, err);
    if (st != ST_OK) return st == ST_BUSY ? ST_OK : st;
    st = version_folder_sweep_dead(&d->folder, "publish", err);
    if (st == ST_OK) st = destination_trim(d, DESTINATION_KEEP_ALL, NULL, err);
    lock_release(lock);
    return st;
}

static void warn_of_failure(const struct destination *d, const struct error *why)
{
    log_line(LOG_WARN, "publish", "%s: earlier versions may keep erased ids until the next one is published: %s",
             place_of(d), why->text);
}

static enum status sweep(const struct sweep *s, uint64_t clean, struct error *err)
{
    struct destination *d = s->destination;
    struct version_numbers all;
    bool is_done = true;
    TRY(destination_read_erasures(d, err));
    if (!d->erasures.unswept.n) return ST_OK;
    const uint64_t stamp = d->erasures_stamp;
    TRY(list_versions(d, &all, err));
    for (size_t i = 0; i < all.n; i++) {
        if (all.v[i] < clean && sweep_version(s, all.v[i], err) != ST_OK) {
            warn_of_failure(d, err);
            is_done = false;
        }
        is_done &= all.v[i] <= clean;
    }
    mem_free(all.v);
    TRY(destination_remove_leftovers(d, err));
    /* All older versions are now free of the erased ids, so the list of ids still to be removed from them is
     * emptied. That is skipped if the file of erased ids has changed meanwhile, because somebody may have added
     * more. */
    if (!is_done || stamp_of_record(d) != stamp) return ST_OK;
    d->erasures.unswept.n = 0;
    return erasures_write(place_of(d), &d->erasures, err);
}

void destination_sweep_erased(struct destination *d, uint64_t clean, const struct version_renewer *renewer)
{
    struct error why = {0};
    if (sweep(&(struct sweep){d, renewer}, clean, &why) != ST_OK) warn_of_failure(d, &why);
}
