#include "common/store/mirror/index.h"

#include <assert.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/remote/remote.h"
#include "common/store/run_dir.h"
#include "common/store/sha256.h"

enum {
    INDEX_VERSION = 1,
    MOST_INDEX_BYTES = 1 << 30,
    MOST_MARKER_BYTES = 1 << 16,
    MOST_PATH_BYTES = 2048,
    READ_ATTEMPTS = 5
};

// clang-format off
static const struct codec FILE_CODEC = CODEC(struct mirror_file,
    FIELD(struct mirror_file, path, REQUIRED),
    FIELD(struct mirror_file, offset, OPTIONAL),
    FIELD(struct mirror_file, bytes, REQUIRED),
    FIELD(struct mirror_file, sha256, REQUIRED),
    FIELD(struct mirror_file, object, REQUIRED));
static const struct codec INDEX_CODEC = CODEC(struct mirror_index,
    FIELD(struct mirror_index, version, REQUIRED),
    FIELD(struct mirror_index, checksum, OPTIONAL),
    FIELD(struct mirror_index, run, REQUIRED),
    FIELD(struct mirror_index, config, REQUIRED),
    FIELD(struct mirror_index, unfinished, OPTIONAL),
    FIELD_LIST(struct mirror_index, files, FILE_CODEC, OPTIONAL));
static const struct codec MARKER_CODEC = CODEC(struct mirror_marker,
    FIELD(struct mirror_marker, address, REQUIRED),
    FIELD(struct mirror_marker, run, REQUIRED),
    FIELD(struct mirror_marker, generation, REQUIRED),
    FIELD(struct mirror_marker, index, REQUIRED),
    FIELD(struct mirror_marker, restoring, OPTIONAL));
// clang-format on

struct index_name index_name(struct generation g, uint64_t number)
{
    struct index_name name;
    snprintf(name.text, sizeof name.text, "%s-%012" PRIu64 ".json", g.name, number);
    return name;
}

/* The checksum of an index is the SHA-256 of its text, with these zeros in place of the checksum. */
static const char BLANK_CHECKSUM[SHA256_HEX] = "0000000000000000000000000000000000000000000000000000000000000000";

enum status index_print(struct mirror_index index, struct buffer *out, struct error *err)
{
    const size_t start = out->n;
    char checksum[SHA256_HEX];
    index.version = INDEX_VERSION;
    index.checksum = BLANK_CHECKSUM;
    TRY(codec_print(&INDEX_CODEC, &index, out, err));
    bytes_sha256(out->text + start, out->n - start, checksum);
    char *blank = strstr(out->text + start, BLANK_CHECKSUM);
    assert(blank);
    memcpy(blank, checksum, SHA256_HEX - 1);
    return ST_OK;
}

static enum status verify_checksum(struct text json, const char *stated, struct error *err)
{
    const size_t n = SHA256_HEX - 1;
    char found[SHA256_HEX] = "", *copy = mem_alloc(json.n);
    if (!copy) return mem_error(err, "the mirror's index", json.n);
    memcpy(copy, json.s, json.n);
    char *place = strlen(stated) == n ? memmem(copy, json.n, stated, n) : NULL;
    if (place) {
        memcpy(place, BLANK_CHECKSUM, n);
        bytes_sha256(copy, json.n, found);
    }
    mem_free(copy);
    if (place && !strcmp(found, stated)) return ST_OK;
    return error_set(err, ST_DATA, "its checksum does not match");
}

/* Whether the path leads to something below the folder, and nowhere else. */
static bool lies_in(const char *path, const char *folder)
{
    size_t n = strlen(folder);
    if (strlen(path) > MOST_PATH_BYTES || strncmp(path, folder, n) != 0 || path[n] != '/') return false;
    for (const char *part = path + n; *part; part += n) {
        n = strcspn(++part, "/");
        bool is_special = n <= 2 && strspn(part, ".") >= n; /* "", "." or ".." */
        if (is_special) return false;
    }
    return true;
}

static enum status check_file(const struct mirror_file *f, struct error *err)
{
    const char *const *folder = MIRROR_FOLDERS;
    while (*folder && !lies_in(f->path, *folder)) folder++;
    bool is_valid = *folder && lies_in(f->object, OBJECT_FOLDER) && strlen(f->sha256) == SHA256_HEX - 1 &&
                    (!f->offset || mirror_file_is_piece(f));
    if (is_valid) return ST_OK;
    return error_set(err, ST_DATA, "the entry of %.200s is not valid", f->path);
}

enum status index_parse(struct text json, struct mirror_index **out, struct error *err)
{
    struct mirror_index *index;
    TRY(codec_parse(&INDEX_CODEC, json, &index, err));
    enum status st = index->checksum ? verify_checksum(json, index->checksum, err) : ST_OK;
    if (st == ST_OK && index->version != INDEX_VERSION)
        st = error_set(err, ST_DATA, "its version is %" PRIu64 ", but %d was expected", index->version, INDEX_VERSION);
    for (size_t i = 0; st == ST_OK && i < index->files.n; i++) st = check_file(&index->files.v[i], err);
    if (st != ST_OK) {
        mem_free(index);
        return st;
    }
    mirror_files_sort(&index->files);
    *out = index;
    return ST_OK;
}

static enum status find_newest(const char *address, struct index_name *out, struct error *err)
{
    char folder[PATH_MAX];
    struct remote_listing all = {0};
    snprintf(folder, sizeof folder, "%s/" INDEX_FOLDER, address);
    enum status st = remote_list(folder, REMOTE_CHILDREN, &all, err);
    *out = (struct index_name){""};
    for (size_t i = 0; st == ST_OK && i < all.n; i++) {
        const char *text = all.v[i].name;
        const struct generation g = generation_of(text);
        if (!*g.name || text[GENERATION_LENGTH] != '-') continue;
        const struct index_name name = index_name(g, strtoull(text + GENERATION_LENGTH + 1, NULL, 10));
        if (!strcmp(name.text, text)) *out = name;
    }
    remote_listing_close(&all);
    return st;
}

static enum status read_named(const char *address, const struct index_name *name, struct mirror_index **out,
                              struct error *err)
{
    char object[PATH_MAX], *text;
    size_t n;
    snprintf(object, sizeof object, "%s/" INDEX_FOLDER "/%s", address, name->text);
    TRY(remote_get(object, &text, &n, MOST_INDEX_BYTES, err));
    enum status st = index_parse((struct text){text, n}, out, err);
    mem_free(text);
    if (st != ST_DATA) return st;
    error_wrap(err, st, "%s: the mirror's index is damaged, or of a later release", object);
    return error_hint(err, ST_NOINPUT, "restore that object, or use the release that wrote it");
}

/* May have to try again, since a running job may delete an index between the listing and the reading. */
enum status index_read(const char *address, struct index_name *name, struct mirror_index **out, struct error *err)
{
    enum status st = ST_NOINPUT;
    *out = NULL;
    for (int i = 0; st == ST_NOINPUT && i < READ_ATTEMPTS; i++) {
        TRY(find_newest(address, name, err));
        st = *name->text ? read_named(address, name, out, err) : ST_OK;
    }
    return st;
}

enum status marker_read(const char *run_dir, struct mirror_marker **out, struct error *err)
{
    char path[PATH_MAX], *text;
    size_t n;
    run_dir_path(path, run_dir, RUN_MIRROR);
    *out = NULL;
    if (!presence_may_exist(path)) return ST_OK;
    TRY(file_read_all(path, &text, &n, MOST_MARKER_BYTES, err));
    enum status st = codec_parse(&MARKER_CODEC, (struct text){text, n}, out, err);
    mem_free(text);
    if (st != ST_DATA) return st;
    error_wrap(err, st, "%s: the file is damaged", path);
    return error_hint(err, ST_NOINPUT, "use an empty run directory, to which the job fetches its mirror");
}

enum status marker_write(const char *run_dir, const struct mirror_marker *marker, struct error *err)
{
    char path[PATH_MAX];
    struct buffer text = {0};
    run_dir_path(path, run_dir, RUN_MIRROR);
    enum status st = codec_print(&MARKER_CODEC, marker, &text, err);
    if (st == ST_OK) st = file_write_atomic(path, text.text, text.n, err);
    buffer_close(&text);
    return st;
}
