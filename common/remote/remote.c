/* The requests of remote.h, as calls of rclone's remote control (https://rclone.org/rc/). */
#include "common/remote/remote.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "common/base/os/unique.h"
#include "common/base/text/json_quote.h"
#include "common/remote/attempts.h"
#include "common/remote/client.h"
#include "common/remote/entries.h"

enum {
    COPY_BLOCK = 32 << 20, /* bytes of one request of a download */
    COPY_TRIES = 5         /* of an object that is replaced while it is copied */
};

/* ---- calls ---- */

static void put_bytes(void *json, const char *bytes, size_t n)
{
    buffer_add(json, bytes, n);
}

static void add_member(struct buffer *json, const char *name, const char *value)
{
    buffer_printf(json, "%s\"%s\":", json->n ? "," : "{", name);
    json_quote((struct text){value, strlen(value)}, JSON_QUOTE_LOSSLESS, put_bytes, json);
}

/* Completes the object in *json with the members in `more`, and closes it. *answer may be NULL. */
static enum status call(const struct remote_location *l, const char *function,
                        struct buffer *json, const char *more, struct buffer *answer,
                        struct error *err)
{
    const bool is_quick = strstr(function, "/stat") || strstr(function, "/deletefile");
    struct rclone_request request = {.may_take_long = !is_quick};
    struct rclone_reply reply = {0};
    buffer_printf(json, "%s%s}", *more ? "," : "", more);
    rclone_request_call(&request, function, json);
    buffer_close(json);
    enum status st = remote_attempt(l, &request, &reply, err);
    buffer_close(&request.text);
    if (st == ST_OK && answer)
        *answer = reply.body;
    else
        buffer_close(&reply.body);
    return st;
}

static enum status call_on(const struct remote_location *l, const char *function,
                           const char *more, struct buffer *answer, struct error *err)
{
    struct buffer json = {0};
    add_member(&json, "fs", l->fs);
    add_member(&json, "remote", l->path);
    return call(l, function, &json, more, answer, err);
}

/* Other stores have real folders, and files that are seen while they are written. */
static enum status has_buckets(const struct remote_location *l, bool *out,
                               struct error *err)
{
    struct buffer answer = {0};
    *out = l->parts.store != ADDRESS_HDFS;
    if (l->parts.store != ADDRESS_RCLONE) return ST_OK;
    TRY(call_on(l, "operations/fsinfo", "", &answer, err));
    *out = answer.text && strstr(answer.text, "\"BucketBased\": true");
    buffer_close(&answer);
    return ST_OK;
}

static enum status ask_entries(const struct remote_location *l, const char *function,
                               const char *options, const char *folder,
                               struct remote_listing *out, struct error *err)
{
    struct buffer answer = {0};
    TRY(call_on(l, function, options, &answer, err));
    enum status st = remote_parse_entries(&answer, folder, out, err);
    buffer_close(&answer);
    return st == ST_OK ? st : error_wrap(err, st, "%s", l->address);
}

/* ---- listing ---- */

/* The buckets that have answered, as hashes. A collision or a race costs one request. */
static _Atomic uint64_t *bucket_slot(const struct remote_location *l, uint64_t *hash)
{
    static _Atomic uint64_t known[64];
    *hash = hash_bytes(l->path, strcspn(l->path, "/"), hash_id(l->fs, strlen(l->fs)));
    return &known[*hash % (sizeof known / sizeof *known)];
}

static void remember_bucket(const struct remote_location *l)
{
    uint64_t hash;
    _Atomic uint64_t *slot = bucket_slot(l, &hash);
    *slot = hash;
}

static enum status list(const struct remote_location *l, unsigned how,
                        struct remote_listing *out, struct error *err)
{
    char options[192];
    const char *deep = how & REMOTE_DESCENDANTS ? "true" : "false";
    snprintf(
        options, sizeof options,
        "\"opt\":{\"noMimeType\":true,\"recurse\":%s,\"filesOnly\":%s,\"showHash\":%s}",
        deep, deep, how & REMOTE_WITHOUT_TAGS ? "false" : "true");
    enum status st = ask_entries(l, "operations/list", options, l->path, out, err);
    if (st == ST_OK) remember_bucket(l);
    if (st != ST_NOINPUT) return st;
    /* In a bucket every prefix can be listed. */
    bool is_bucket;
    TRY(has_buckets(l, &is_bucket, err));
    return is_bucket ? remote_no_bucket(l, err) : ST_OK;
}

enum status remote_list(const char *folder, unsigned how, struct remote_listing *out,
                        struct error *err)
{
    struct remote_location l;
    *out = (struct remote_listing){0};
    TRY(remote_locate(folder, &l, err));
    return list(&l, how, out, err);
}

void remote_listing_close(struct remote_listing *l)
{
    mem_free(l->v);
    arena_close(&l->arena);
    *l = (struct remote_listing){0};
}

/* The answer to a stat does not tell a missing object from a missing bucket, but a listing does. */
static enum status explain_absence(const struct remote_location *l, struct error *err)
{
    uint64_t hash;
    const _Atomic uint64_t *slot = bucket_slot(l, &hash);
    if (*slot != hash) {
        struct remote_location empty = *l;
        struct remote_listing none = {0};
        snprintf(empty.path, sizeof empty.path, "%.*s/.mtps-probe",
                 (int)strcspn(l->path, "/"), l->path);
        enum status st = list(&empty, REMOTE_WITHOUT_TAGS, &none, err);
        remote_listing_close(&none);
        /* The rights of some keys end at a prefix. */
        if (st == ST_USAGE && list(l, REMOTE_WITHOUT_TAGS, &none, err) == ST_OK)
            st = ST_OK;
        remote_listing_close(&none);
        TRY(st);
    }
    return error_set(err, ST_NOINPUT, "%s: there is no such object", l->address);
}

/* ---- reading ---- */

static enum status stat_at(const struct remote_location *l, struct remote_info *out,
                           struct error *err)
{
    struct remote_listing one = {0};
    *out = (struct remote_info){0};
    enum status st =
        ask_entries(l, "operations/stat",
                    "\"opt\":{\"filesOnly\":true,\"noMimeType\":true,\"showHash\":true}",
                    "", &one, err);
    if (st == ST_OK && (!one.n || one.v->is_folder)) st = ST_NOINPUT;
    if (st == ST_OK) {
        *out = one.v->info;
        remember_bucket(l);
    }
    remote_listing_close(&one);
    return st == ST_NOINPUT ? explain_absence(l, err) : st;
}

enum status remote_stat(const char *address, struct remote_info *out, struct error *err)
{
    struct remote_location l;
    TRY(remote_locate(address, &l, err));
    return stat_at(&l, out, err);
}

bool remote_info_equal(const struct remote_info *a, const struct remote_info *b)
{
    return a->bytes == b->bytes && a->modified == b->modified && a->tag == b->tag;
}

static enum status changed(const char *address, struct error *err)
{
    return error_set(err, ST_NOINPUT, "%s: the object changed while it was being read",
                     address);
}

enum status remote_read(const char *address, const struct remote_info *version,
                        uint64_t offset, void *into, size_t n, struct error *err)
{
    struct remote_location l;
    struct rclone_request request = {0};
    struct rclone_reply reply = {0};
    TRY(remote_locate(address, &l, err));
    if (!n) return ST_OK;
    rclone_request_range(&request, l.fs, l.path, offset, into, n);
    enum status st = remote_attempt(&l, &request, &reply, err);
    buffer_close(&request.text);
    buffer_close(&reply.body);
    TRY(st);
    if (reply.code != 206 || reply.object_bytes != version->bytes ||
        reply.modified != version->modified)
        return changed(address, err);
    remote_count_bytes(n, 0);
    return ST_OK;
}

/* Reads one version of an object, somewhere. */
typedef enum status copy_fn(const char *address, const struct remote_info *version,
                            void *arg, struct error *err);

/* A copy counts only if the object is the same before and after it. */
static enum status copy_whole(const char *address, copy_fn *copy, void *arg,
                              struct error *err)
{
    struct remote_info before, after;
    TRY(remote_stat(address, &before, err));
    for (int i = 0; i < COPY_TRIES; i++, before = after) {
        enum status st = copy(address, &before, arg, err);
        if (st != ST_OK && st != ST_NOINPUT) return st;
        TRY(remote_stat(address, &after, err));
        if (st == ST_OK && remote_info_equal(&before, &after)) return ST_OK;
    }
    changed(address, err);
    return ST_IO;
}

struct memory_copy {
    char *data;
    size_t bytes, limit;
};

static enum status copy_to_memory(const char *address, const struct remote_info *version,
                                  void *arg, struct error *err)
{
    struct memory_copy *m = arg;
    if (version->bytes > m->limit)
        return error_set(err, ST_DATA, "%s: the object is larger than %zu bytes", address,
                         m->limit);
    mem_free(m->data);
    m->bytes = (size_t)version->bytes;
    m->data = mem_alloc(m->bytes + 1);
    if (!m->data) return mem_error(err, address, m->bytes + 1);
    m->data[m->bytes] = '\0';
    return remote_read(address, version, 0, m->data, m->bytes, err);
}

enum status remote_get(const char *address, char **data, size_t *bytes, size_t limit,
                       struct error *err)
{
    struct memory_copy m = {.limit = limit};
    enum status st = copy_whole(address, copy_to_memory, &m, err);
    if (st != ST_OK) {
        mem_free(m.data);
        return st;
    }
    *data = m.data;
    if (bytes) *bytes = m.bytes;
    return ST_OK;
}

static enum status copy_to_file(const char *address, const struct remote_info *version,
                                void *arg, struct error *err)
{
    const struct atomic_file *f = arg;
    const size_t capacity =
        version->bytes < COPY_BLOCK ? (size_t)version->bytes : COPY_BLOCK;
    if (ftruncate(f->fd, 0) || lseek(f->fd, 0, SEEK_SET))
        return file_error(ST_IO, err, "cannot write", f->path);
    char *block = mem_alloc(capacity);
    if (!block) return mem_error(err, address, capacity);
    enum status st = ST_OK;
    for (uint64_t at = 0; st == ST_OK && at < version->bytes; at += capacity) {
        const size_t n =
            version->bytes - at < capacity ? (size_t)(version->bytes - at) : capacity;
        st = remote_read(address, version, at, block, n, err);
        if (st == ST_OK) st = file_write_all(f->fd, f->path, block, n, err);
    }
    mem_free(block);
    return st;
}

enum status remote_download(const char *address, const char *path, struct error *err)
{
    struct atomic_file f;
    TRY(atomic_file_open(path, 0666, &f, err));
    return atomic_file_close(&f, copy_whole(address, copy_to_file, &f, err),
                             ATOMIC_SYNC_CONTENTS, err);
}

/* ---- writing ---- */

/* rclone must not look at the target: it would skip a copy that seems needless, and after the
 * copy it would delete what another writer has put there since. The stores check the checksum of
 * each request themselves. */
static enum status transfer(const struct remote_location *l, const char *function,
                            const char *from_fs, const char *from, const char *to,
                            struct error *err)
{
    struct buffer json = {0};
    add_member(&json, "srcFs", from_fs);
    add_member(&json, "srcRemote", from);
    add_member(&json, "dstFs", l->fs);
    add_member(&json, "dstRemote", to);
    return call(
        l, function, &json,
        "\"_config\":{\"NoCheckDest\":true,\"IgnoreChecksum\":true,\"IgnoreSize\":true}",
        NULL, err);
}

static enum status upload(const char *absolute, const struct remote_location *l,
                          struct error *err)
{
    /* With this encoding rclone takes the path as it is. */
    static const char local[] = ":local,encoding=Slash:/";
    char hidden[PATH_MAX + 32];
    bool is_atomic;
    TRY(has_buckets(l, &is_atomic, err));
    if (is_atomic)
        return transfer(l, "operations/copyfile", local, absolute + 1, l->path, err);
    const char *slash = strrchr(l->path, '/');
    snprintf(hidden, sizeof hidden, "%.*s.%08" PRIx32 ".tmp",
             slash ? (int)(slash + 1 - l->path) : 0, l->path, unique_number());
    TRY(transfer(l, "operations/copyfile", local, absolute + 1, hidden, err));
    return transfer(l, "operations/movefile", l->fs, hidden, l->path, err);
}

enum status remote_upload(const char *path, const char *address, struct error *err)
{
    struct remote_location l;
    char absolute[PATH_MAX];
    struct stat info;
    TRY(remote_locate(address, &l, err));
    if (!realpath(path, absolute) || stat(absolute, &info) || access(absolute, R_OK))
        return file_error(errno == ENOENT ? ST_NOINPUT : ST_IO, err, "cannot read", path);
    TRY(upload(absolute, &l, err));
    remote_count_bytes(0, (uint64_t)info.st_size);
    return ST_OK;
}

/* The bytes go through a file. From a connection, rclone would store what it had received when
 * this process was killed. */
enum status remote_put(const char *address, const void *data, size_t bytes,
                       struct error *err)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/mtps-put-XXXXXX", rclone_temp_folder());
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0) return file_error(ST_IO, err, "cannot create", path);
    enum status st = file_write_all(fd, path, data, bytes, err);
    close(fd);
    if (st == ST_OK) st = remote_upload(path, address, err);
    unlink(path);
    return st;
}

enum status remote_remove(const char *address, struct error *err)
{
    struct remote_location l;
    TRY(remote_locate(address, &l, err));
    enum status st = call_on(&l, "operations/deletefile", "", NULL, err);
    if (st == ST_NOINPUT) st = explain_absence(&l, err);
    return st == ST_NOINPUT ? ST_OK : st;
}
