#include "serve/versions/bucket_index.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/os/unique.h"
#include "common/base/text/raw_text.h"
#include "serve/infer/version_parts.h"
#include "serve/infer/withdrawn.h"

#define GENERATION_PREFIX "generation-"

/* ---- names ---- */

void bucket_generation_name(uint64_t generation, char out[BUCKET_GENERATION_NAME])
{
    snprintf(out, BUCKET_GENERATION_NAME, GENERATION_PREFIX "%06" PRIu32 "-%08" PRIx32, (uint32_t)(generation >> 32),
             (uint32_t)generation);
}

uint64_t bucket_generation_after(uint64_t generation)
{
    return ((generation >> 32) + 1) << 32 | unique_number();
}

/* Returns the number of the job's subfolder generation-G-R in which an object's name lies, or 0. Only the spelling
 * that mtps writes counts. */
static uint64_t parse_generation(const char *name)
{
    char own[BUCKET_GENERATION_NAME], *end;
    if (strncmp(name, GENERATION_PREFIX, strlen(GENERATION_PREFIX)) != 0) return 0;
    uint64_t count = strtoull(name + strlen(GENERATION_PREFIX), &end, 10);
    if (*end != '-' || !count || count >= UINT32_MAX) return 0;
    uint64_t generation = count << 32 | (uint32_t)strtoull(end + 1, NULL, 16);
    bucket_generation_name(generation, own);
    size_t n = strlen(own);
    return !strncmp(name, own, n) && name[n] == '/' ? generation : 0;
}

struct bucket_name bucket_name_parse(const char *name)
{
    char folder[24];
    struct bucket_name out = {.generation = parse_generation(name)};
    if (out.generation) name = strchr(name, '/') + 1;
    size_t n = strcspn(name, "/");
    if (!name[n] || n >= sizeof folder) return out;
    memcpy(folder, name, n);
    folder[n] = '\0';
    const char *file = name + n + 1;
    if (!strcmp(folder, PARTS_FOLDER)) out.part = file;
    out.version = bundle_version_of(folder);
    out.is_model = out.version && (!strcmp(file, BUNDLE_FILE) || !strcmp(file, BUCKET_ONNX_FILE));
    return out;
}

static size_t length_without_slashes(const char *folder)
{
    size_t n = strlen(folder);
    while (n && folder[n - 1] == '/') n--;
    return n;
}

enum status bucket_join(char out[PATH_MAX], const char *folder, const char *name, struct error *err)
{
    int n = snprintf(out, PATH_MAX, "%.*s/%s", (int)length_without_slashes(folder), folder, name);
    if (n > 0 && n < PATH_MAX) return ST_OK;
    return error_set(err, ST_USAGE, "%.200s: the name is too long", folder);
}

static uint64_t hash_object(const char *name, struct remote_info info, uint64_t seed)
{
    const uint64_t numbers[] = {info.bytes, (uint64_t)info.modified, info.tag};
    return hash_bytes(name, strlen(name), hash_bytes(numbers, sizeof numbers, seed));
}

uint64_t bucket_version_stamp(const struct bucket_version *v)
{
    return hash_object(v->file, v->info, 0);
}

/* ---- a folder of versions ---- */

static enum status add_version(struct bucket_index *x, struct bucket_version v, struct error *err)
{
    if (!v.file || !v.folder) return mem_error(err, "versions", PATH_MAX);
    TRY(ARRAY_NEED(x->versions, x->capacity, x->n_versions + 1, "versions", err));
    v.is_onnx = raw_text_ends_with(v.file, "/" BUCKET_ONNX_FILE);
    x->versions[x->n_versions++] = v;
    return ST_OK;
}

static enum status add_object(struct bucket_index *x, const char *address, const struct remote_entry *object,
                              struct error *err)
{
    const struct bucket_name name = bucket_name_parse(object->name);
    const bool is_lease = name.generation && raw_text_ends_with(object->name, "/" BUCKET_LEASE_FILE);
    x->state = hash_object(object->name, is_lease ? (struct remote_info){0} : object->info, x->state) | 1;
    if (name.generation > x->generation) x->generation = name.generation;
    if (!name.is_model) return ST_OK;
    if (!name.generation && bucket_index_is_withdrawn(x, name.version)) {
        if (name.version > x->withdrawn) x->withdrawn = name.version;
        return ST_OK;
    }
    int n = (int)length_without_slashes(address);
    int n_folder = name.generation ? n + 1 + (int)strcspn(object->name, "/") : n;
    char *file = arena_printf(&x->arena, "%.*s/%s", n, address, object->name);
    char *folder = file ? arena_strndup(&x->arena, file, (size_t)n_folder) : NULL;
    const struct bucket_version v = {
        .number = name.version, .generation = name.generation, .file = file, .folder = folder, .info = object->info};
    return add_version(x, v, err);
}

static int descending(uint64_t a, uint64_t b)
{
    return (a < b) - (a > b);
}

static int by_generation(const void *a, const void *b)
{
    const struct bucket_version *x = a, *y = b;
    int order = descending(x->generation, y->generation);
    return order ? order : descending(x->number, y->number);
}

/* Orders versions by number. Among equal numbers, a published version precedes an exported one, and a bundle
 * precedes ONNX. */
static int by_number(const void *a, const void *b)
{
    const struct bucket_version *x = a, *y = b;
    int order = descending(x->number, y->number);
    if (!order) order = descending(x->generation, y->generation);
    return order ? order : x->is_onnx - y->is_onnx;
}

/* Drops the published versions that a restarted job has replaced. Each start of a job writes into its own subfolder,
 * a *generation*. A version is dropped if a later generation has one with the same or a lower number. Exported
 * versions belong to no generation, and are ordered by their numbers alone. */
static void drop_hidden(struct bucket_index *x)
{
    size_t n = 0;
    uint64_t lowest = UINT64_MAX;
    if (!x->n_versions) return;
    qsort(x->versions, x->n_versions, sizeof *x->versions, by_generation);
    for (size_t i = 0; i < x->n_versions; i++) {
        const struct bucket_version v = x->versions[i];
        if (v.generation && v.number >= lowest) continue;
        if (v.generation) lowest = v.number;
        x->versions[n++] = v;
    }
    qsort(x->versions, n, sizeof *x->versions, by_number);
    x->n_versions = 0;
    for (size_t i = 0; i < n; i++)
        if (!i || x->versions[i].number != x->versions[x->n_versions - 1].number)
            x->versions[x->n_versions++] = x->versions[i];
}

enum status bucket_index_read(const char *address, struct bucket_index *out, struct error *err)
{
    *out = (struct bucket_index){.state = 1};
    TRY(remote_list(address, REMOTE_DESCENDANTS, &out->objects, err));
    for (size_t i = 0; i < out->objects.n; i++) TRY(add_object(out, address, &out->objects.v[i], err));
    drop_hidden(out);
    out->is_one_version = bucket_index_object(out, BUNDLE_FILE) != NULL;
    return ST_OK;
}

void bucket_index_close(struct bucket_index *x)
{
    remote_listing_close(&x->objects);
    mem_free(x->versions);
    arena_close(&x->arena);
    *x = (struct bucket_index){0};
}

const struct bucket_version *bucket_index_version(const struct bucket_index *x, uint64_t number)
{
    for (size_t i = 0; i < x->n_versions; i++)
        if (x->versions[i].number == number) return &x->versions[i];
    return NULL;
}

static int by_name(const void *name, const void *object)
{
    return strcmp(name, ((const struct remote_entry *)object)->name);
}

const struct remote_entry *bucket_index_object(const struct bucket_index *x, const char *name)
{
    const struct remote_listing *l = &x->objects;
    return l->n ? bsearch(name, l->v, l->n, sizeof *l->v, by_name) : NULL;
}

bool bucket_index_is_withdrawn(const struct bucket_index *x, uint64_t number)
{
    char name[48];
    snprintf(name, sizeof name, WITHDRAWN_PATH, number);
    return bucket_index_object(x, name) != NULL;
}

/* ---- one version ---- */

/* Removes the last name from an address, and gives it. A bucket's own name stays; that gives "". */
static const char *cut_last_name(char *address)
{
    const char *bucket = strstr(address, "//");
    char *slash = strrchr(address, '/');
    if (!slash || (bucket && slash <= bucket + 1)) return "";
    *slash = '\0';
    return slash + 1;
}

/* Makes the index list only one version, whose model file is `file`. The version's parts are looked for in the
 * parent of that file's folder, as on a local disk. */
static enum status keep_file(struct bucket_index *x, const char *file, struct remote_info info, struct error *err)
{
    char *folder = arena_strdup(&x->arena, file);
    if (!folder) return mem_error(err, file, strlen(file));
    bool is_model_file = !strcmp(cut_last_name(folder), BUNDLE_FILE);
    uint64_t number = bundle_version_of(cut_last_name(folder));
    const struct bucket_version v = {.number = is_model_file && number ? number : 1,
                                     .file = arena_strdup(&x->arena, file),
                                     .folder = folder,
                                     .info = info};
    x->n_versions = 0;
    x->is_one_version = true;
    x->state = hash_object(file, info, 0) | 1;
    return add_version(x, v, err);
}

/* Finds the version FOLDER/N by listing FOLDER, since a published version has no objects under FOLDER/N. */
static enum status find_in_parent(char *address, struct bucket_index *x, struct error *err)
{
    uint64_t number = bundle_version_of(cut_last_name(address));
    if (!number) return ST_OK;
    bucket_index_close(x);
    TRY(bucket_index_read(address, x, err));
    const struct bucket_version *v = bucket_index_version(x, number);
    if (v) x->versions[0] = *v;
    x->n_versions = v != NULL;
    x->is_one_version = v != NULL;
    return ST_OK;
}

enum status bucket_index_find(const char *address, struct bucket_index *out, struct error *err)
{
    char place[PATH_MAX], file[PATH_MAX];
    struct remote_info info;
    *out = (struct bucket_index){0};
    TRY(bucket_join(place, address, "", err));
    place[strlen(place) - 1] = '\0';
    if (raw_text_ends_with(place, "/" BUNDLE_FILE)) {
        cut_last_name(place);
    } else if (raw_text_ends_with(place, PARTS_SUFFIX)) {
        enum status st = remote_stat(place, &info, err);
        if (st == ST_OK) return keep_file(out, place, info, err);
        if (st != ST_NOINPUT) return st;
    }
    TRY(bucket_index_read(place, out, err));
    if (!out->is_one_version) return out->objects.n ? ST_OK : find_in_parent(place, out, err);
    TRY(bucket_join(file, place, BUNDLE_FILE, err));
    return keep_file(out, file, bucket_index_object(out, BUNDLE_FILE)->info, err);
}
