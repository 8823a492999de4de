/* An export to an address is an ordinary one into a temporary folder, which is then uploaded. That
 * folder stands in for the address: it has an empty subfolder for each version there, and the files
 * of only those versions that the export must read. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/file.h"
#include "serve/bucket/bucket_cache.h"
#include "serve/bucket/bucket_copy.h"
#include "serve/bucket/bucket_upload.h"
#include "serve/export/export.h"

#define TRITON_FILE "config.pbtxt"

struct stand_in {
    char address[PATH_MAX]; /* without a final slash */
    struct bucket_index index;
    struct bucket_copy copy;
    struct bucket_files files;
    char base[PATH_MAX]; /* the folder of a delta's base */
};

static enum status version_path(const char *folder, uint64_t version, char out[PATH_MAX],
                                struct error *err)
{
    char name[24];
    snprintf(name, sizeof name, "%" PRIu64, version);
    return bucket_join(out, folder, name, err);
}

static enum status open_stand_in(struct stand_in *s, const struct export_spec *spec,
                                 struct error *err)
{
    char path[PATH_MAX], config[PATH_MAX];
    TRY(bucket_join(s->address, spec->dir, "", err));
    s->address[strlen(s->address) - 1] = '\0';
    TRY(bucket_index_read(s->address, &s->index, err));
    TRY(bucket_check_writable(&s->index, s->address, err));
    TRY(bucket_copy_create(&s->copy, err));
    /* Triton's configuration takes the model's name from the folder. */
    const char *name = strrchr(s->address, '/') + 1;
    TRY(bucket_join(path, s->copy.temp, name[strspn(name, ".")] ? name : "model", err));
    TRY(bucket_files_open(&s->files, path, err));
    for (size_t i = 0; i < s->index.n_versions; i++) {
        TRY(version_path(s->files.dir, s->index.versions[i].number, path, err));
        TRY(file_mkdirs(path, err));
    }
    if (!spec->triton || !bucket_index_object(&s->index, TRITON_FILE)) return ST_OK;
    TRY(bucket_join(config, s->address, TRITON_FILE, err));
    TRY(bucket_join(path, s->files.dir, TRITON_FILE, err));
    return remote_download(config, path, err);
}

/* A version that cannot be read stays an empty folder, and counts as a different one. */
static enum status fetch_version(void *stand_in, uint64_t number, struct error *err)
{
    struct stand_in *s = stand_in;
    const struct bucket_version *v = bucket_index_version(&s->index, number);
    enum status st = v ? bucket_files_fetch(&s->files, v, false, err) : ST_OK;
    return st == ST_DATA || st == ST_NOINPUT ? ST_OK : st;
}

/* ---- the base of a delta ---- */

static enum status take_base(struct stand_in *s, const struct bucket_version *v,
                             bool *is_full, struct error *err)
{
    struct bundle *b;
    TRY(bucket_files_fetch(&s->files, v, false, err));
    TRY(version_path(s->files.dir, v->number, s->base, err));
    TRY(bundle_open(s->base, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &b, err));
    *is_full = b->format == BUNDLE_VERSION;
    bundle_close(b);
    return ST_OK;
}

static enum status take_newest_full(struct stand_in *s, struct error *err)
{
    bool is_full = false;
    for (size_t i = 0; !is_full && i < s->index.n_versions; i++) {
        const struct bucket_version *v = &s->index.versions[i];
        if (!v->generation && !v->is_onnx) TRY(take_base(s, v, &is_full, err));
    }
    if (is_full) return ST_OK;
    error_set(err, ST_MISMATCH, "--delta-from %s: this address has no full version",
              s->address);
    return error_hint(err, ST_MISMATCH, "export one first, without --delta-from");
}

static enum status find_base(struct stand_in *s, const char *from, struct error *err)
{
    char folder[PATH_MAX], own[PATH_MAX];
    bool is_full;
    TRY(bucket_join(folder, from, "", err));
    TRY(bucket_join(own, s->address, "", err));
    if (!strcmp(folder, own)) return take_newest_full(s, err);
    bool is_inside = !strncmp(folder, own, strlen(own));
    uint64_t number = is_inside ? bucket_name_parse(folder + strlen(own)).version : 0;
    if (!number) {
        error_set(err, ST_USAGE,
                  "--delta-from %s: the base of a delta must be at the "
                  "address that the delta is exported to",
                  from);
        return error_hint(err, ST_USAGE,
                          "give %s/N for version N, or %s for its newest "
                          "full version",
                          s->address, s->address);
    }
    const struct bucket_version *v = bucket_index_version(&s->index, number);
    if (v) return take_base(s, v, &is_full, err);
    return error_wrap(err, bucket_has_no_version(from, err), "--delta-from");
}

/* ---- the whole ---- */

/* The export may have taken long, and the store cannot refuse to overwrite a version. */
static enum status check_number(const struct stand_in *s, uint64_t version,
                                struct error *err)
{
    struct bucket_index now;
    enum status st = bucket_index_read(s->address, &now, err);
    if (st == ST_OK && bucket_index_version(&now, version)) {
        error_set(err, ST_CANTCREATE, "%s/%" PRIu64 ": this version already exists",
                  s->address, version);
        st = error_hint(err, ST_CANTCREATE,
                        "choose another version number with --version N");
    }
    bucket_index_close(&now);
    return st;
}

static enum status export_through(struct stand_in *s, struct export_spec spec,
                                  struct export_result *out, struct error *err)
{
    char address[PATH_MAX];
    TRY(open_stand_in(s, &spec, err));
    if (spec.delta_from) TRY(find_base(s, spec.delta_from, err));
    if (spec.delta_from) spec.delta_from = s->base;
    spec.dir = s->files.dir;
    spec.fetch_version = fetch_version;
    spec.fetch_arg = s;
    TRY(export_bundle(&spec, out, err));
    TRY(check_number(s, out->version, err));
    if (spec.triton && !bucket_index_object(&s->index, TRITON_FILE))
        TRY(bucket_upload_file(spec.dir, s->address, TRITON_FILE, err));
    TRY(bucket_upload_version(out->path, s->address, out->version, err));
    TRY(version_path(s->address, out->version, address, err));
    mem_free(out->path);
    out->path = mem_strdup(address);
    return out->path ? ST_OK : mem_error(err, address, strlen(address));
}

enum status export_to_bucket(const struct export_spec *spec, struct export_result *out,
                             struct error *err)
{
    struct stand_in s = {.files = {.lock = -1}};
    enum status st = export_through(&s, *spec, out, err);
    bucket_name_original(err, st, s.files.dir, s.address);
    bucket_files_close(&s.files);
    bucket_copy_close(&s.copy);
    bucket_index_close(&s.index);
    return st;
}
