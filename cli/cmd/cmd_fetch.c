/* mtps fetch: versions from an object store, as a local folder that the libraries can open. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "cli/cli.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "serve/versions/bucket_cache.h"
#include "serve/infer/bundle.h"

struct args {
    struct common_args common;
    const char *address, *dir;
    uint64_t versions;
    bool list;
};

static enum status check_options(struct cli_parser *p)
{
    const struct args *a = p->args;
    if (!address_is(a->address))
        return cli_refuse(p, "name the address of the versions, such as s3://bucket/models/my");
    if (!a->dir == !a->list) return cli_refuse(p, "give exactly one of -o and --list");
    return ST_OK;
}

static const struct cli_option options[] = {
    {"output", 'o', "DIR", AS_TEXT(dir),
     .help = "folder of versions to create or update; older versions are removed from it"},
    {"versions", 0, "N", AS_WHOLE(versions, 1, 1000),
     .help = "how many of the newest versions the folder gets (default: 1)"},
    {"list", AS_FLAG(list), .help = "print the versions at the address instead, newest first"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_TEXT(address), .address = true}),
    .common = WITH_JSON,
    .check = check_options,
    .usage = "ADDRESS -o DIR\nADDRESS --list",
    .about = "Copy the newest version of a model from object storage into a folder, for the C "
             "and Python libraries. ADDRESS/N names version N. Only the files that the folder "
             "lacks are downloaded, and programs may open it meanwhile.\v"
             "Example:\n"
             "  mtps fetch s3://bucket/models/my -o models/my"};

static void print_version(const struct bucket_version *v, json_t *list)
{
    char written[32] = "";
    struct tm parts;
    const time_t seconds = (time_t)v->info.modified;
    if (gmtime_r(&seconds, &parts)) strftime(written, sizeof written, "%FT%TZ", &parts);
    if (list)
        json_array_append_new(
            list, json_pack("{s:I, s:s, s:s}", "version", (json_int_t)v->number, "written", written, "file", v->file));
    else
        printf("%8" PRIu64 "  %s  %s\n", v->number, written, v->file);
}

static enum status list_versions(const struct args *a, struct error *err)
{
    struct bucket_index index;
    enum status st = bucket_index_find(a->address, &index, err);
    if (st == ST_OK && !index.n_versions) st = bucket_has_no_version(a->address, err);
    json_t *list = st == ST_OK && a->common.json ? json_array() : NULL;
    for (size_t i = 0; st == ST_OK && i < index.n_versions; i++) print_version(&index.versions[i], list);
    if (list) cli_print_json(json_pack("{s:o}", "versions", list), 0, NULL);
    bucket_index_close(&index);
    return st;
}

/* Checks that the folder holds only fetched versions, because versions will be removed from it. */
static enum status check_folder(const char *dir, struct error *err)
{
    char mark[PATH_MAX];
    const char **names;
    size_t n;
    TRY(bucket_join(mark, dir, BUCKET_FILES_MARK, err));
    if (file_exists(mark)) return ST_OK;
    TRY(presence_list(dir, &names, &n, err));
    mem_free(names);
    if (!n) return ST_OK;
    error_set(err, ST_CANTCREATE, "%s: this folder has files that mtps fetch did not write", dir);
    return error_hint(err, ST_CANTCREATE, "name a new or empty folder with -o");
}

/* Keeps every local version if the address has none, since it may have lost them or be mistyped. */
static bool keeps_all_without_versions(void *cache, uint64_t version)
{
    (void)version;
    return !((const struct bucket_cache *)cache)->newest;
}

static enum status print_result(const struct args *a, uint64_t version, struct error *err)
{
    char name[24], path[PATH_MAX];
    struct bundle *b;
    uint64_t bytes = remote_counts().bytes_read;
    snprintf(name, sizeof name, "%" PRIu64, version);
    TRY(bucket_join(path, a->dir, name, err));
    TRY(bundle_open(path, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &b, err));
    if (a->common.json)
        cli_print_json(json_pack("{s:s, s:s, s:I, s:I}", "path", path, "id", b->id, "version", (json_int_t)version,
                                 "bytes", (json_int_t)bytes),
                       0, NULL);
    else
        printf("%" PRIu64 " bytes fetched: %s\n", bytes, path);
    bundle_close(b);
    return ST_OK;
}

static enum status fetch(const struct args *a, struct error *err)
{
    struct bucket_cache cache;
    const struct bucket_reader reader = {
        .n_versions = a->versions, .wants_erasures = true, .is_in_use = keeps_all_without_versions, .arg = &cache};
    TRY(check_folder(a->dir, err));
    enum status st = bucket_cache_open(&cache, a->address, a->dir, err);
    if (st == ST_OK) st = bucket_cache_update(&cache, &reader, err);
    if (st == ST_OK && !cache.newest) st = bucket_has_no_version(a->address, err);
    if (st == ST_OK) st = print_result(a, cache.newest, err);
    bucket_cache_close(&cache);
    return st;
}

int cmd_fetch(int argc, char **argv)
{
    struct args a = {.versions = 1};
    struct error err;
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    if (st == ST_OK) st = a.list ? list_versions(&a, &err) : fetch(&a, &err);
    return cli_finish(st, &err);
}
