#include "serve/bucket/bucket_upload.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/file.h"
#include "serve/infer/bundle.h"

enum status bucket_upload_file(const char *local, const char *folder, const char *name,
                               struct error *err)
{
    char path[PATH_MAX], address[PATH_MAX];
    TRY(bucket_join(path, local, name, err));
    TRY(bucket_join(address, folder, name, err));
    return remote_upload(path, address, err);
}

static bool is_model_file(const char *name)
{
    return !strcmp(name, BUNDLE_FILE) || !strcmp(name, BUCKET_ONNX_FILE);
}

enum status bucket_upload_version(const char *local, const char *folder, uint64_t number,
                                  struct error *err)
{
    char name[24], address[PATH_MAX];
    const char **files;
    size_t n;
    snprintf(name, sizeof name, "%" PRIu64, number);
    TRY(bucket_join(address, folder, name, err));
    TRY(file_list(local, &files, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++)
        if (!is_model_file(files[i]))
            st = bucket_upload_file(local, address, files[i], err);
    for (size_t i = 0; st == ST_OK && i < n; i++)
        if (is_model_file(files[i]))
            st = bucket_upload_file(local, address, files[i], err);
    mem_free(files);
    return st;
}

enum status bucket_check_writable(const struct bucket_index *x, const char *address,
                                  struct error *err)
{
    if (!x->is_one_version) return ST_OK;
    error_set(err, ST_CANTCREATE, "%s: this address is a single version", address);
    return error_hint(err, ST_CANTCREATE, "name the address above the numbered versions");
}
