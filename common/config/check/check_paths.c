/* Which of the keys that name files or folders may hold addresses. */
#include <fnmatch.h>
#include <string.h>

#include "common/base/os/address.h"
#include "common/config/settings.h"

static enum status check_path(const char *key, const char *path, struct error *err)
{
    enum status st = address_refuse(path, err);
    return st == ST_OK ? st : error_wrap(err, st, "%s", key);
}

static enum status check_path_or_address(const char *key, const char *text, struct error *err)
{
    enum status st = address_check(text, err);
    return st == ST_OK ? st : error_wrap(err, st, "%s", key);
}

/* Whether `address` is, or lies inside, the data that `files` names. A wildcard pattern in `files` is expanded only
 * for a followed job, where it also covers everything inside the folders that it matches. */
static bool covers(const struct settings *s, const char *files, const char *address)
{
    size_t n = strlen(files);
    while (n && files[n - 1] == '/') n--;
    if (!strncmp(files, address, n) && (!address[n] || address[n] == '/')) return true;
    return s->follow.enabled && !fnmatch(files, address, FNM_PATHNAME | FNM_LEADING_DIR);
}

/* Refuses an output address within the data. The job would read what it writes, and a followed one would never stop
 * doing so. */
static enum status check_outside(const struct settings *s, const char *key, const char *address, const char *files,
                                 struct error *err)
{
    if (!address || !address_is(files) || !covers(s, files, address)) return ST_OK;
    error_set(err, ST_USAGE, "%s: %s lies within %s, so it would be read as data", key, address, files);
    return error_hint(err, ST_USAGE, "give it an address beside the data");
}

static enum status check_source(const struct settings *s, const char *key, const struct source_cfg *source,
                                struct error *err)
{
    for (size_t i = 0; i < source->files.n; i++) {
        const char *files = source->files.v[i];
        TRY(check_path_or_address(key, files, err));
        TRY(check_outside(s, "checkpoint.mirror", s->checkpoint.mirror, files, err));
        TRY(check_outside(s, "follow.publish", s->follow.publish, files, err));
    }
    return ST_OK;
}

static enum status check_mirror(const char *text, struct error *err)
{
    if (!text || address_is(text)) return check_path_or_address("checkpoint.mirror", text, err);
    error_set(err, ST_USAGE, "checkpoint.mirror: expected an address, but got the path %s", text);
    return error_hint(err, ST_USAGE,
                      "give one such as s3://bucket/runs/NAME; for a folder that "
                      "outlives the machine, set run_dir instead");
}

enum status settings_check_paths(const struct settings *s, struct error *err)
{
    TRY(check_source(s, "data.train", &s->data.train, err));
    TRY(check_source(s, "data.valid", &s->data.valid.source, err));
    TRY(check_source(s, "data.eval", &s->data.eval, err));
    for (size_t i = 0; i < s->data.n_joins; i++) TRY(check_source(s, "data.joins", &s->data.joins[i].source, err));
    TRY(check_source(s, "pretrain.data", &s->pretrain.data, err));
    TRY(check_path("data.cache", s->data.cache, err));
    TRY(check_path_or_address("hot_start.from", s->hot_start.from, err));
    TRY(check_mirror(s->checkpoint.mirror, err));
    TRY(check_path_or_address("follow.publish", s->follow.publish, err));
    return check_path("run_dir", s->run_dir, err);
}
