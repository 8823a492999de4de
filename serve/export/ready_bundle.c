#include "serve/export/ready_bundle.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/os/file.h"
#include "common/store/sha256.h"
#include "serve/infer/loaded.h"
#include "serve/versions/admission.h"

static bool is_version(const struct destination *d, uint64_t number, const char *file)
{
    char path[PATH_MAX], sums[2][SHA256_HEX];
    struct error why;
    return file_sha256(version_folder_bundle(&d->folder, number, path), sums[0], &why) == ST_OK &&
           file_sha256(file, sums[1], &why) == ST_OK && !strcmp(sums[0], sums[1]);
}

static enum status copy_into(const char *temp, const char *file, struct error *err)
{
    char path[PATH_MAX], *data;
    size_t bytes;
    TRY(bucket_join(path, temp, BUNDLE_FILE, err));
    TRY(file_mkdirs(temp, err));
    TRY(file_read_all(file, &data, &bytes, SIZE_MAX / 2, err));
    const enum status st = file_write_atomic(path, data, bytes, err);
    mem_free(data);
    return st;
}

static enum status add(struct destination *d, const char *file, const char *name, uint64_t *number, struct error *err)
{
    char temp[PATH_MAX];
    struct new_version v = {.number = 1, .run = file, .name = name, .bundle = file};
    TRY(admission_check(d, ADMIT_WRITER, &v, err));
    TRY(admission_check(d, ADMIT_PLAN, &v, err));
    const bool is_there = is_version(d, v.number - 1, file);
    *number = v.number - is_there;
    if (is_there) return ST_OK;
    if (strcmp(v.name, name) != 0) {
        error_set(err, ST_CANTCREATE, "%s: serves the model %s, but this one is named %s", d->folder.dir, v.name, name);
        return error_hint(err, ST_CANTCREATE, "train it with the name %s, or name another folder", v.name);
    }
    v.temp = version_folder_temp(&d->folder, temp);
    enum status st = copy_into(temp, file, err);
    if (st == ST_OK) st = destination_commit(d, &v, err);
    version_folder_discard(temp);
    if (st == ST_OK) destination_sweep_erased(d, v.number, NULL);
    return st;
}

enum status ready_bundle_add(const char *file, const char *folder, struct export_result *out, struct error *err)
{
    struct destination d;
    struct mtps_model *m;
    struct buffer path = {0};
    TRY(loaded_open(file, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &m, err));
    enum status st = destination_open(&d, folder, WRITER_EXPORT, err);
    if (st == ST_OK) st = add(&d, file, m->settings->name, &out->version, err);
    destination_close(&d);
    loaded_release(m);
    TRY(st);
    buffer_printf(&path, "%s/%" PRIu64, folder, out->version);
    return buffer_take(&path, &out->path, err);
}
