#include "serve/bucket/bucket_copy.h"

#include <stdlib.h>

#include "common/base/os/file.h"
#include "serve/bucket/bucket_cache.h"

enum status bucket_copy_create(struct bucket_copy *c, struct error *err)
{
    const char *dir = getenv("TMPDIR");
    if (!dir || !*dir) dir = "/tmp";
    enum status st = bucket_join(c->temp, dir, "mtps-bundle-XXXXXX", err);
    if (st == ST_OK && mkdtemp(c->temp)) return ST_OK;
    *c->temp = '\0';
    if (st == ST_OK)
        st = file_error(ST_CANTCREATE, err, "cannot create a subfolder", dir);
    return error_hint(err, st, "set TMPDIR to a folder with room for the bundle");
}

enum status bucket_copy_fetch(struct bucket_copy *c, const char *address,
                              struct error *err)
{
    struct bucket_cache cache;
    TRY(bucket_copy_create(c, err));
    enum status st = bucket_cache_open(&cache, address, c->temp, err);
    if (st == ST_OK)
        st = bucket_cache_update(&cache, &(struct bucket_reader){.n_versions = 1}, err);
    if (st == ST_OK && !cache.newest) st = bucket_has_no_version(address, err);
    bucket_cache_close(&cache);
    return st;
}

void bucket_copy_close(struct bucket_copy *c)
{
    enum status ignored = *c->temp ? file_remove_tree(c->temp, NULL) : ST_OK;
    (void)ignored; /* the command has done its work, or has an error to report */
    *c->temp = '\0';
}
