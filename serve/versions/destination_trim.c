/* Removes a job's old versions. The local folder is trimmed first, and then tells which of the parts that the job
 * has uploaded to an address are still needed. */
#include <string.h>

#include "common/base/os/presence.h"
#include "serve/versions/destination.h"

/* The earlier published versions that stay in the object store: their numbers, and the job subfolders (generations)
 * that they lie in. */
struct kept_versions {
    struct key_set numbers, generations;
};

static bool is_in_local_folder(const struct destination *d, const char *object)
{
    char path[PATH_MAX];
    const char *name = strchr(object, '/') + 1;
    return bucket_join(path, d->folder.dir, name, NULL) != ST_OK || presence_may_exist(path);
}

/* Chooses which earlier published versions stay in the object store, so that `keep` remain with the newest. A
 * version of the running job stays only if the job's local folder has it too. Trimming deletes from the store all
 * shared files that the local folder lacks, which would break such a version. The store can have a version that the
 * folder lacks if its upload seemed to fail, but succeeded. */
static bool list_kept(const struct destination *d, size_t keep, struct kept_versions *out)
{
    for (size_t i = 0; i < d->index.n_versions && out->numbers.n + 1 < keep; i++) {
        const struct bucket_version *v = &d->index.versions[i];
        if (!v->generation || v->number >= d->uploaded) continue;
        const char *object = v->file + strlen(d->address) + 1;
        if (v->generation == d->generation && !is_in_local_folder(d, object)) continue;
        if (key_set_add(&out->numbers, v->number) == SET_NONE ||
            key_set_add(&out->generations, v->generation) == SET_NONE)
            return false;
    }
    return true;
}

/* Whether an object must stay in the store when old versions are deleted. Each start of a job writes into its own
 * subfolder, a generation, whose shared files only its own versions use. So all files of an earlier generation stay
 * as long as one of its versions does. */
static bool is_needed(const struct destination *d, const struct kept_versions *kept, const char *object,
                      struct bucket_name name)
{
    bool is_own = name.generation == d->generation;
    if (!name.generation) return true;
    if (is_own && name.version == d->uploaded) return true;
    if (name.version)
        return key_set_find(&kept->numbers, name.version) != SET_NONE &&
               bucket_index_version(&d->index, name.version)->generation == name.generation;
    if (is_own) return !name.part || is_in_local_folder(d, object);
    return key_set_find(&kept->generations, name.generation) != SET_NONE;
}

static enum status remove_objects(const struct destination *d, const struct kept_versions *kept, bool model_files,
                                  struct error *err)
{
    char address[PATH_MAX];
    for (size_t i = 0; i < d->index.objects.n; i++) {
        const char *object = d->index.objects.v[i].name;
        const struct bucket_name name = bucket_name_parse(object);
        if (name.is_model != model_files || is_needed(d, kept, object, name)) continue;
        TRY(bucket_join(address, d->address, object, err));
        TRY(remote_remove(address, err));
    }
    return ST_OK;
}

/* Removes old versions and their parts from the store. The model files go first, so that every version that is
 * listed has all its parts. */
static enum status trim_address(const struct destination *d, size_t keep, struct error *err)
{
    struct kept_versions kept = {0};
    struct remote_patience before = remote_set_patience((struct remote_patience){.seconds = DESTINATION_PATIENCE_S});
    enum status st = list_kept(d, keep, &kept) ? ST_OK : mem_error(err, d->address, keep);
    if (st == ST_OK) st = remove_objects(d, &kept, true, err);
    if (st == ST_OK) st = remove_objects(d, &kept, false, err);
    remote_set_patience(before);
    key_set_close(&kept.numbers);
    key_set_close(&kept.generations);
    return st;
}

enum status destination_trim(struct destination *d, size_t keep, const struct part_ids *in_use, struct error *err)
{
    TRY(version_folder_trim(&d->folder, &d->known, keep, in_use, err));
    if (!*d->address || keep == DESTINATION_KEEP_ALL) return ST_OK;
    return trim_address(d, keep, err);
}
