/* Which of the keys that name files or folders may hold addresses. */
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

static enum status check_source(const char *key, const struct source_cfg *source,
                                struct error *err)
{
    for (size_t i = 0; i < source->files.n; i++)
        TRY(check_path_or_address(key, source->files.v[i], err));
    return ST_OK;
}

static enum status check_mirror(const char *text, struct error *err)
{
    if (!text || address_is(text)) return check_path_or_address("checkpoint.mirror", text, err);
    error_set(err, ST_USAGE, "checkpoint.mirror: expected an address, but got the path %s", text);
    return error_hint(err, ST_USAGE, "give one such as s3://bucket/runs/NAME; for a folder that "
                                     "outlives the machine, set run_dir instead");
}

enum status settings_check_paths(const struct settings *s, struct error *err)
{
    TRY(check_source("data.train", &s->data.train, err));
    TRY(check_source("data.valid", &s->data.valid.source, err));
    TRY(check_source("data.eval", &s->data.eval, err));
    for (size_t i = 0; i < s->data.n_joins; i++)
        TRY(check_source("data.joins", &s->data.joins[i].source, err));
    TRY(check_source("pretrain.data", &s->pretrain.data, err));
    TRY(check_path("data.cache", s->data.cache, err));
    TRY(check_path_or_address("hot_start.from", s->hot_start.from, err));
    TRY(check_mirror(s->checkpoint.mirror, err));
    TRY(check_path_or_address("follow.publish", s->follow.publish, err));
    return check_path("run_dir", s->run_dir, err);
}
