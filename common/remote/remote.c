/* The requests of remote.h, as calls of rclone's remote control (https://rclone.org/rc/). */
#include "common/remote/remote.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <math.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/hash.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "common/base/os/unique.h"
#include "common/base/text/json_quote.h"
#include "common/remote/attempts.h"
#include "common/remote/client.h"
#include "common/remote/entries.h"
#include "common/remote/failures.h"

enum {
    COPY_BLOCK = 32 << 20, /* bytes of one request of a download */
    COPY_TRIES = 5         /* tries to copy an object that keeps being replaced */
};

/* The kinds of checksums that a stat asks for, as JSON. */
#define ONE_CHECKSUM "[\"md5\"]"
#define ALL_CHECKSUMS "[]"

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

/* Whether a call of rclone answers quickly. A stat that asks for a checksum does not, since the store reads the
 * whole file. */
static bool is_quick(const char *function, const char *options)
{
    if (strstr(function, "/stat")) return !strstr(options, ONE_CHECKSUM);
    return strstr(function, "/deletefile");
}

/* Makes the request for a call of rclone from the JSON object in *json, to which it adds the members in `more`. It
 * frees the buffer. */
static struct rclone_request make_call(const char *function, struct buffer *json, const char *more)
{
    struct rclone_request request = {.may_take_long = !is_quick(function, more)};
    buffer_printf(json, "%s%s}", *more ? "," : "", more);
    rclone_request_call(&request, function, json);
    buffer_close(json);
    return request;
}

/* Makes a call of rclone, and closes the request. *answer may be NULL. */
static enum status call(const struct remote_location *l, struct rclone_request request, struct buffer *answer,
                        struct error *err)
{
    struct rclone_reply reply = {0};
    enum status st = remote_attempt(l, &request, &reply, err);
    buffer_close(&request.text);
    if (st == ST_OK && answer)
        *answer = reply.body;
    else
        buffer_close(&reply.body);
    return st;
}

static enum status call_on(const struct remote_location *l, const char *function, const char *more,
                           struct buffer *answer, struct error *err)
{
    struct buffer json = {0};
    add_member(&json, "fs", l->fs);
    add_member(&json, "remote", l->path);
    return call(l, make_call(function, &json, more), answer, err);
}

/* ---- kinds of stores ---- */

enum {
    HAS_BUCKETS = 1,        /* an object store with buckets; other stores have real folders, and show partial files */
    COMPUTES_CHECKSUMS = 2, /* the store reads a whole file for each checksum, as a disk or SFTP does */
    IS_ALL_OF_S3 = 4,       /* the remote is the root of an S3 store, so each path begins with a bucket */
    ALL_TRAITS = 7
};

struct place {
    struct remote_location l;
    unsigned traits;
};

static unsigned traits_in(const char *info)
{
    unsigned traits = 0;
    if (strstr(info, "\"BucketBased\": true")) traits |= HAS_BUCKETS;
    if (strstr(info, "\"SlowHash\": true")) traits |= COMPUTES_CHECKSUMS;
    if (strstr(info, "\"String\": \"S3 root\"")) traits |= IS_ALL_OF_S3;
    return traits;
}

/* Asks rclone for a store's properties, such as HAS_BUCKETS, and caches them. A cache slot has the hash of the
 * remote's name, with those properties in the lowest bits. A collision or a race costs one call. */
static enum status ask_traits(struct place *p, struct error *err)
{
    static _Atomic uint64_t known[64];
    const uint64_t hash = hash_id(p->l.fs, strlen(p->l.fs));
    _Atomic uint64_t *slot = &known[hash % (sizeof known / sizeof *known)];
    uint64_t found = *slot;
    if ((found | ALL_TRAITS) != (hash | ALL_TRAITS)) {
        struct buffer answer = {0};
        TRY(call_on(&p->l, "operations/fsinfo", "", &answer, err));
        found = (hash & ~(uint64_t)ALL_TRAITS) | traits_in(answer.text ? answer.text : "");
        *slot = found;
        buffer_close(&answer);
    }
    p->traits = found & ALL_TRAITS;
    return ST_OK;
}

static enum status find_place(const char *address, struct place *out, struct error *err)
{
    static const unsigned traits[] = {[ADDRESS_S3] = HAS_BUCKETS | IS_ALL_OF_S3,
                                      [ADDRESS_OSS] = HAS_BUCKETS | IS_ALL_OF_S3,
                                      [ADDRESS_GCS] = HAS_BUCKETS,
                                      [ADDRESS_AZURE] = HAS_BUCKETS,
                                      [ADDRESS_HDFS] = 0};
    TRY(remote_locate(address, &out->l, err));
    if (out->l.parts.store == ADDRESS_RCLONE)
        TRY(ask_traits(out, err));
    else
        out->traits = traits[out->l.parts.store];
    if (out->traits & IS_ALL_OF_S3) remote_enter_bucket(&out->l);
    return ST_OK;
}

bool remote_has_buckets(const char *address)
{
    struct place p;
    return find_place(address, &p, NULL) == ST_OK && p.traits & HAS_BUCKETS;
}

static enum remote_tags tags_of(const struct place *p)
{
    return p->traits & COMPUTES_CHECKSUMS ? TAGS_OF_TIMES : TAGS_OF_CHECKSUMS;
}

static enum status ask_entries(const struct remote_location *l, const char *function, const char *options,
                               const char *folder, enum remote_tags tags, struct remote_listing *out, struct error *err)
{
    struct buffer answer = {0};
    TRY(call_on(l, function, options, &answer, err));
    enum status st = remote_parse_entries(&answer, folder, tags, out, err);
    buffer_close(&answer);
    return st == ST_OK ? st : error_wrap(err, st, "%s", l->address);
}

/* ---- listing ---- */

/* Returns a bucket's slot in the cache of buckets that have answered, which holds hashes. A collision or a race
 * costs one request. */
static _Atomic uint64_t *bucket_slot(const struct remote_location *l, uint64_t *hash)
{
    static _Atomic uint64_t known[64];
    *hash = hash_bytes(l->bucket, strlen(l->bucket), hash_id(l->fs, strlen(l->fs)));
    return &known[*hash % (sizeof known / sizeof *known)];
}

static void remember_bucket(const struct remote_location *l)
{
    uint64_t hash;
    _Atomic uint64_t *slot = bucket_slot(l, &hash);
    *slot = hash;
}

static enum status list(const struct place *p, unsigned how, struct remote_listing *out, struct error *err)
{
    const struct remote_location *l = &p->l;
    const char *deep = how & REMOTE_DESCENDANTS ? "true" : "false";
    const bool wants_checksums = !(how & REMOTE_WITHOUT_TAGS) && tags_of(p) == TAGS_OF_CHECKSUMS;
    char options[192];
    snprintf(options, sizeof options, "\"opt\":{\"noMimeType\":true,\"recurse\":%s,\"filesOnly\":%s,\"showHash\":%s}",
             deep, deep, wants_checksums ? "true" : "false");
    enum status st = ask_entries(l, "operations/list", options, l->path, tags_of(p), out, err);
    if (st == ST_OK) remember_bucket(l);
    if (st != ST_NOINPUT) return st;
    if (!(p->traits & HAS_BUCKETS)) return ST_OK;
    /* Any prefix in an existing bucket can be listed, so a listing that finds no such place means that the bucket is
     * missing. */
    remote_count_failure();
    return remote_no_bucket(l, err);
}

enum status remote_list(const char *folder, unsigned how, struct remote_listing *out, struct error *err)
{
    struct place p;
    *out = (struct remote_listing){0};
    TRY(find_place(folder, &p, err));
    return list(&p, how, out, err);
}

void remote_listing_close(struct remote_listing *l)
{
    mem_free(l->v);
    arena_close(&l->arena);
    *l = (struct remote_listing){0};
}

/* Tells a missing object from a missing bucket by a listing, since the answer to a stat does not. */
static enum status explain_absence(const struct place *p, struct error *err)
{
    uint64_t hash;
    const _Atomic uint64_t *slot = bucket_slot(&p->l, &hash);
    if (*slot != hash && p->traits & HAS_BUCKETS) {
        struct place empty = *p;
        struct remote_listing none = {0};
        snprintf(empty.l.path, sizeof empty.l.path, "%s%s.mtps-probe", p->l.is_in_bucket ? "" : p->l.bucket,
                 p->l.is_in_bucket ? "" : "/");
        enum status st = list(&empty, REMOTE_WITHOUT_TAGS, &none, err);
        remote_listing_close(&none);
        /* Some access keys may list only below a prefix, so a refusal is tried again at the object's own path. */
        if (st == ST_USAGE && list(p, REMOTE_WITHOUT_TAGS, &none, err) == ST_OK) st = ST_OK;
        remote_listing_close(&none);
        TRY(st);
    }
    return error_set(err, ST_NOINPUT, "%s: there is no such object", p->l.address);
}

/* ---- reading ---- */

/* Stats an object. `kinds` names the checksums from which out->tag is made. With NULL, it is made from the object's
 * time. */
static enum status stat_at(const struct place *p, const char *kinds, struct remote_info *out, struct error *err)
{
    struct remote_listing one = {0};
    char options[192];
    *out = (struct remote_info){0};
    snprintf(options, sizeof options, "\"opt\":{\"filesOnly\":true,\"noMimeType\":true%s%s}",
             kinds ? ",\"showHash\":true,\"hashTypes\":" : "", kinds ? kinds : "");
    enum status st =
        ask_entries(&p->l, "operations/stat", options, "", kinds ? TAGS_OF_CHECKSUMS : TAGS_OF_TIMES, &one, err);
    if (st == ST_OK && (!one.n || one.v->is_folder)) st = ST_NOINPUT;
    if (st == ST_OK) {
        *out = one.v->info;
        remember_bucket(&p->l);
    }
    remote_listing_close(&one);
    return st == ST_NOINPUT ? explain_absence(p, err) : st;
}

enum status remote_stat(const char *address, struct remote_info *out, struct error *err)
{
    struct place p;
    TRY(find_place(address, &p, err));
    return stat_at(&p, tags_of(&p) == TAGS_OF_CHECKSUMS ? ALL_CHECKSUMS : NULL, out, err);
}

bool remote_times_are_arrivals(const char *address)
{
    struct address_parts parts;
    if (address_parse(address, &parts, NULL) != ST_OK) return false;
    return parts.store != ADDRESS_GCS && parts.store != ADDRESS_RCLONE;
}

bool remote_info_equal(const struct remote_info *a, const struct remote_info *b)
{
    return a->bytes == b->bytes && a->modified == b->modified && a->tag == b->tag;
}

static enum status changed(const char *address, struct error *err)
{
    return error_set(err, ST_NOINPUT, "%s: the object changed while it was being read", address);
}

/* A hash table that caches the checksums for which a store has had to read a whole file. A collision only causes the
 * file to be read again. */
static struct {
    pthread_mutex_t lock;
    struct computed_checksum {
        uint64_t version, checksum; /* `version` is the cache key, a hash that identifies the object's version */
    } known[4096];
    atomic_bool uses_all_kinds;
} computed = {.lock = PTHREAD_MUTEX_INITIALIZER};

void remote_use_all_checksums(void)
{
    computed.uses_all_kinds = true;
}

static enum status compute_checksum(const struct place *p, const struct remote_info *version, uint64_t *out,
                                    struct error *err)
{
    const bool all_kinds = computed.uses_all_kinds;
    const char *address = p->l.address;
    const uint64_t numbers[] = {version->bytes, (uint64_t)version->modified, version->tag, all_kinds};
    const uint64_t key = hash_bytes(numbers, sizeof numbers, hash_id(address, strlen(address)));
    struct computed_checksum *slot = &computed.known[key % (sizeof computed.known / sizeof *computed.known)];
    pthread_mutex_lock(&computed.lock);
    const struct computed_checksum known = *slot;
    pthread_mutex_unlock(&computed.lock);
    *out = known.checksum;
    if (known.version == key) return ST_OK;
    struct remote_info now;
    TRY(stat_at(p, all_kinds ? ALL_CHECKSUMS : ONE_CHECKSUM, &now, err));
    if (now.bytes != version->bytes || now.modified != version->modified) return changed(address, err);
    *out = now.tag;
    /* The checksum of a file written in the last two seconds is not cached if the store gives no version tag. The
     * file could change again within the same second, and its time would not show that. */
    if (!version->tag && fabs(clock_unix_seconds() - (double)now.modified) < 2) return ST_OK;
    pthread_mutex_lock(&computed.lock);
    *slot = (struct computed_checksum){key, now.tag};
    pthread_mutex_unlock(&computed.lock);
    return ST_OK;
}

enum status remote_checksum(const char *address, const struct remote_info *version, uint64_t *out, struct error *err)
{
    struct place p;
    TRY(find_place(address, &p, err));
    if (p.traits & COMPUTES_CHECKSUMS) return compute_checksum(&p, version, out, err);
    *out = version->tag;
    return ST_OK;
}

/* Reads at least one of the n bytes. */
static enum status read_some(const struct remote_location *l, const struct remote_info *version, uint64_t offset,
                             void *into, size_t *n, struct error *err)
{
    struct rclone_request request = {0};
    struct rclone_reply reply = {0};
    rclone_request_range(&request, l->fs, l->path, offset, into, *n);
    enum status st = remote_attempt(l, &request, &reply, err);
    buffer_close(&request.text);
    buffer_close(&reply.body);
    TRY(st);
    if (reply.code != 206 || reply.object_bytes != version->bytes || reply.modified != version->modified)
        return changed(l->address, err);
    if (reply.n_received < *n) remote_count_retry();
    *n = reply.n_received;
    remote_count_bytes(*n, 0);
    return ST_OK;
}

/* A read that breaks off goes on where it stopped, with a new time limit for retries. */
enum status remote_read(const char *address, const struct remote_info *version, uint64_t offset, void *into, size_t n,
                        struct error *err)
{
    struct place p;
    TRY(find_place(address, &p, err));
    for (size_t done = 0, more; done < n; done += more) {
        more = n - done;
        TRY(read_some(&p.l, version, offset + done, (char *)into + done, &more, err));
    }
    return ST_OK;
}

/* A callback that reads one version of an object into a destination that `arg` describes. */
typedef enum status copy_fn(const char *address, const struct remote_info *version, void *arg, struct error *err);

/* Copies an object, and accepts the copy only if the object is the same before and after it. */
static enum status copy_whole(const char *address, copy_fn *copy, void *arg, struct error *err)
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

static enum status copy_to_memory(const char *address, const struct remote_info *version, void *arg, struct error *err)
{
    struct memory_copy *m = arg;
    if (version->bytes > m->limit)
        return error_set(err, ST_DATA, "%s: the object is larger than %zu bytes", address, m->limit);
    mem_free(m->data);
    m->bytes = (size_t)version->bytes;
    m->data = mem_alloc(m->bytes + 1);
    if (!m->data) return mem_error(err, address, m->bytes + 1);
    m->data[m->bytes] = '\0';
    return remote_read(address, version, 0, m->data, m->bytes, err);
}

enum status remote_get(const char *address, char **data, size_t *bytes, size_t limit, struct error *err)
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

static enum status copy_to_file(const char *address, const struct remote_info *version, void *arg, struct error *err)
{
    const struct atomic_file *f = arg;
    const size_t capacity = version->bytes < COPY_BLOCK ? (size_t)version->bytes : COPY_BLOCK;
    if (ftruncate(f->fd, 0) || lseek(f->fd, 0, SEEK_SET)) return file_error(ST_IO, err, "cannot write", f->path);
    char *block = mem_alloc(capacity);
    if (!block) return mem_error(err, address, capacity);
    enum status st = ST_OK;
    for (uint64_t at = 0; st == ST_OK && at < version->bytes; at += capacity) {
        const size_t n = version->bytes - at < capacity ? (size_t)(version->bytes - at) : capacity;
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
    return atomic_file_close(&f, copy_whole(address, copy_to_file, &f, err), ATOMIC_SYNC_CONTENTS, err);
}

/* ---- writing ---- */

/* Builds the request that makes rclone copy a file. It turns off rclone's checks of the target. Before the copy,
 * those would skip one that seems needless. After it, they would delete a target that differs, even if another
 * writer has just replaced it. The stores verify each request's checksum themselves. The copy is counted in rclone's
 * global statistics, because rclone logs the progress only of those. */
static struct rclone_request make_transfer(const struct remote_location *l, const char *function, const char *from_fs,
                                           const char *from, const char *to)
{
    struct buffer json = {0};
    add_member(&json, "srcFs", from_fs);
    add_member(&json, "srcRemote", from);
    add_member(&json, "dstFs", l->fs);
    add_member(&json, "dstRemote", to);
    add_member(&json, "_group", "global_stats");
    return make_call(function, &json, "\"_config\":{\"NoCheckDest\":true,\"IgnoreChecksum\":true,\"IgnoreSize\":true}");
}

static enum status copy_up(const char *absolute, uint64_t bytes, const struct remote_location *l, const char *to,
                           struct error *err)
{
    /* With this encoding rclone takes the path as it is. */
    struct rclone_request request = make_transfer(l, RCLONE_COPY, ":local,encoding=Slash:/", absolute + 1, to);
    request.upload_bytes = bytes;
    return call(l, request, NULL, err);
}

static enum status upload(const char *absolute, uint64_t bytes, const struct place *p, struct error *err)
{
    char hidden[PATH_MAX + 32];
    const struct remote_location *l = &p->l;
    if (p->traits & HAS_BUCKETS) return copy_up(absolute, bytes, l, l->path, err);
    const char *slash = strrchr(l->path, '/');
    snprintf(hidden, sizeof hidden, "%.*s.%08" PRIx32 ".tmp", slash ? (int)(slash + 1 - l->path) : 0, l->path,
             unique_number());
    TRY(copy_up(absolute, bytes, l, hidden, err));
    return call(l, make_transfer(l, "operations/movefile", l->fs, hidden, l->path), NULL, err);
}

enum status remote_upload(const char *path, const char *address, struct error *err)
{
    struct place p;
    char absolute[PATH_MAX];
    struct stat info;
    TRY(find_place(address, &p, err));
    if (!realpath(path, absolute) || stat(absolute, &info) || access(absolute, R_OK))
        return file_error(errno == ENOENT ? ST_NOINPUT : ST_IO, err, "cannot read", path);
    TRY(upload(absolute, (uint64_t)info.st_size, &p, err));
    remote_count_bytes(0, (uint64_t)info.st_size);
    return ST_OK;
}

/* Uploads the bytes from a temporary file. If they came over the connection, rclone would store a truncated object
 * when this process is killed. A later process removes the file that a killed one has left. */
enum status remote_put(const char *address, const void *data, size_t bytes, struct error *err)
{
    static atomic_bool has_swept;
    char path[PATH_MAX];
    struct atomic_file file;
    snprintf(path, sizeof path, "%s/mtps-put", rclone_temp_folder());
    if (!atomic_exchange(&has_swept, true)) atomic_file_sweep_beside(path);
    if (atomic_file_open(path, 0600, &file, err) != ST_OK) return ST_IO;
    enum status st = file_write_all(file.fd, file.temp, data, bytes, err);
    if (st == ST_OK) st = remote_upload(file.temp, address, err);
    atomic_file_discard(&file);
    return st;
}

enum status remote_remove(const char *address, struct error *err)
{
    struct place p;
    TRY(find_place(address, &p, err));
    enum status st = call_on(&p.l, "operations/deletefile", "", NULL, err);
    if (st == ST_NOINPUT) st = explain_absence(&p, err);
    return st == ST_NOINPUT ? ST_OK : st;
}
