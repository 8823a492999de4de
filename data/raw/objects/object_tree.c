/* Caches what is known of object stores in a tree of folders and objects. The root's children are the buckets, each
 * named by its address. The tree's lock is not held during requests, so answers may arrive out of order. A node
 * therefore ignores the answer to a request that began before its `seen_at`. */
#include "data/raw/objects/object_tree.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/containers/array.h"
#include "common/base/log.h"
#include "common/base/notice.h"
#include "data/raw/objects/object_patience.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct object_node top;

bool object_version_equal(const struct object_version *a, const struct object_version *b)
{
    return a->info.bytes == b->info.bytes && a->info.modified == b->info.modified && a->rewrites == b->rewrites;
}

/* ---- nodes ---- */

static int compare_name(struct text a, const char *b)
{
    int order = strncmp(a.s, b, a.n);
    return order ? order : -(b[a.n] != '\0');
}

/* Finds a name among the first n children. Without a match *place is where it would be. */
static struct object_node *child_of(const struct object_folder *f, size_t n, struct text name, size_t *place)
{
    for (*place = 0; *place < n;) {
        const size_t middle = (*place + n) / 2;
        const int order = compare_name(name, f->v[middle].name);
        if (!order) return &f->v[middle];
        if (order < 0)
            n = middle;
        else
            *place = middle + 1;
    }
    return NULL;
}

/* Returns a node's list of children, and makes it if need be. NULL when memory is short. */
static struct object_folder *folder_of(struct object_node *node)
{
    if (!node->folder) node->folder = mem_zeroed(1, sizeof *node->folder);
    return node->folder;
}

static struct object_node *insert(struct object_folder *f, size_t place, struct text name)
{
    char *own = mem_strndup(name.s, name.n);
    if (!own || !ARRAY_RESERVE(f->v, f->capacity, f->n + 1)) {
        mem_free(own);
        return NULL;
    }
    assert(f->v && place <= f->n);
    memmove(f->v + place + 1, f->v + place, (f->n++ - place) * sizeof *f->v);
    f->v[place] = (struct object_node){.name = own};
    return &f->v[place];
}

static void free_node(struct object_node *node)
{
    for (size_t i = 0; node->folder && i < node->folder->n; i++) free_node(&node->folder->v[i]);
    if (node->folder) mem_free(node->folder->v);
    mem_free(node->folder);
    mem_free(node->name);
}

/* ---- paths ---- */

static struct text first_part(const char *address)
{
    const char *slashes = strchr(address, '/');
    const char *end = slashes[1] == '/' ? strchrnul(slashes + 2, '/') : slashes;
    return (struct text){address, (size_t)(end - address)};
}

/* Returns the next name in an address, or an empty text after the last one. */
static struct text next_part(struct text part)
{
    do {
        part.s += part.n + strspn(part.s + part.n, "/");
        part.n = strcspn(part.s, "/");
    } while (part.n == 1 && *part.s == '.');
    return part;
}

/* Returns the node of an address, or NULL. Sets *is_settled if the listing of a folder above it has shown whether
 * there is such a node. */
static struct object_node *look_up(const char *address, bool *is_settled)
{
    struct object_node *node = &top;
    size_t place;
    for (struct text part = first_part(address); node && part.n; part = next_part(part)) {
        const struct object_folder *f = node->folder;
        *is_settled = f && f->listed_at > 0;
        node = f ? child_of(f, f->n, part, &place) : NULL;
    }
    return node;
}

/* Returns the node of an address, creating it and its ancestors if need be. With `exists`, the ancestors are marked
 * as existing folders. */
static struct object_node *make_path(const char *address, bool exists)
{
    struct object_node *node = &top;
    size_t place;
    for (struct text part = first_part(address); node && part.n; part = next_part(part)) {
        struct object_folder *f = folder_of(node);
        if (!f) return NULL;
        node->is_folder |= exists;
        node = child_of(f, f->n, part, &place);
        if (!node) node = insert(f, place, part);
    }
    return node;
}

const struct object_node *object_tree_lock(const char *address)
{
    bool is_settled;
    pthread_mutex_lock(&lock);
    return look_up(address, &is_settled);
}

void object_tree_unlock(void)
{
    pthread_mutex_unlock(&lock);
}

/* ---- taking answers ---- */

struct answer {
    const char *address;
    bool deep;
    double began, ended;
    struct remote_info info;
    struct remote_listing listing;
    bool changed;
};

static void take_version(struct object_node *node, struct remote_info info, bool has_tag, struct answer *a)
{
    struct object_version *v = &node->version;
    const bool is_same = node->is_file && v->info.bytes == info.bytes && v->info.modified == info.modified;
    const bool is_rewritten = is_same && has_tag && v->has_tag && v->info.tag != info.tag;
    if (!is_same || has_tag) *v = (struct object_version){info, is_same ? v->rewrites + is_rewritten : 0, has_tag};
    a->changed |= !is_same || is_rewritten;
    node->is_file = true;
}

static int by_name(const void *a, const void *b)
{
    const struct object_node *x = a, *y = b;
    int order = strcmp(x->name, y->name);
    return order ? order : y->is_folder - x->is_folder;
}

/* Puts a folder's cached children in order after the folder has been listed again. New children were appended after
 * the first n_old, so it sorts them all, and it drops those that the listing no longer has. If two children have the
 * same name, only the first stays: one is a subfolder, and the other is just the object that marks it. */
static void tidy_folder(struct object_folder *f, size_t n_old, struct answer *a)
{
    size_t n = 0;
    if (f->n > n_old) qsort(f->v, f->n, sizeof *f->v, by_name);
    for (struct object_node *node = f->v; node < f->v + f->n; node++) {
        if (node->seen_at >= a->began && !(n && !strcmp(f->v[n - 1].name, node->name))) {
            f->v[n++] = *node;
            continue;
        }
        a->changed |= node->is_file || node->is_folder;
        free_node(node);
    }
    f->n = n;
    f->listed_at = a->ended;
}

/* The number of entries from e on that lie in the same subfolder as e, or 1. */
static size_t group_size(const struct remote_entry *e, const struct remote_entry *end, size_t length)
{
    size_t n = 1;
    while (e->name[length] && e + n < end && !strncmp(e[n].name, e->name, length + 1)) n++;
    return n;
}

/* Warns that an object is left out because a folder has the same name. That loses data unless the object is empty. */
static void warn_of_hidden_object(struct object_node *node, const struct answer *a, struct text path)
{
    const size_t n = strlen(a->address) - (a->address[strlen(a->address) - 1] == '/');
    if (!node->is_reported)
        notice(NOTICE_FILE_SKIPPED, "%.*s/%.*s is left out, because a folder has the same name; rename the object",
               (int)n, a->address, (int)path.n, path.s);
    node->is_reported = true;
}

/* Whether the listing has an object with contents at this path. */
static bool lists_object(const struct remote_listing *l, struct text path)
{
    size_t low = 0, high = l->n;
    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (compare_name(path, l->v[middle].name) > 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < l->n && !compare_name(path, l->v[low].name) && l->v[low].info.bytes;
}

/* Adds a listing's entries, whose first `skip` bytes name this folder, to the tree. False when memory is short. */
static bool take_entries(struct object_node *parent, const struct remote_entry *e, const struct remote_entry *end,
                         size_t skip, struct answer *a)
{
    struct object_folder *f = folder_of(parent);
    if (!f) return false;
    const size_t n_old = f->n;
    bool ok = true;
    for (size_t n, place; ok && e < end; e += n) {
        const struct text name = {e->name + skip, strcspn(e->name + skip, "/")};
        const bool is_deeper = name.s[name.n] != '\0';
        n = group_size(e, end, skip + name.n);
        if (!name.n) {
            log_line(LOG_WARN, "data", "%s: %s is left out, because of its double slash", a->address, e->name);
            continue;
        }
        struct object_node *node = child_of(f, n_old, name, &place);
        if (!node) node = insert(f, f->n, name);
        if (!node) ok = false;
        if (!node || node->seen_at > a->began) continue;
        if (is_deeper || e->is_folder) {
            a->changed |= !node->is_folder;
            node->is_folder = true;
            const struct text path = {e->name, skip + name.n};
            if (lists_object(&a->listing, path)) warn_of_hidden_object(node, a, path);
        } else {
            take_version(node, e->info, false, a);
        }
        node->seen_at = a->began;
        if (is_deeper) ok = take_entries(node, e, e + n, skip + name.n + 1, a);
    }
    tidy_folder(f, n_old, a);
    if (!ok) f->listed_at = 0;
    return ok;
}

/* ---- requests ---- */

static enum status request_list(void *answer, struct error *err)
{
    struct answer *a = answer;
    remote_listing_close(&a->listing);
    a->began = clock_seconds();
    return remote_list(a->address, (a->deep ? REMOTE_DESCENDANTS : REMOTE_CHILDREN) | REMOTE_WITHOUT_TAGS, &a->listing,
                       err);
}

static bool take_listing(struct answer *a)
{
    const struct remote_listing *l = &a->listing;
    struct object_node *node = make_path(a->address, l->n > 0);
    if (!node) return false;
    a->ended = clock_seconds();
    node->is_folder = l->n > 0;
    return take_entries(node, l->v, l->n ? l->v + l->n : l->v, 0, a);
}

enum status object_tree_list(const char *folder, bool deep, bool *changed, struct error *err)
{
    struct answer a = {.address = folder, .deep = deep};
    enum status st = object_request(request_list, &a, err);
    pthread_mutex_lock(&lock);
    if (st == ST_OK && !take_listing(&a)) st = mem_error(err, folder, a.listing.n * sizeof(struct object_node));
    pthread_mutex_unlock(&lock);
    remote_listing_close(&a.listing);
    *changed |= a.changed;
    return st;
}

/* Asks the store about one object. A missing object gives ST_OK, so that the caller can tell this answer from a
 * failed request, for which object_request() may return ST_NOINPUT. */
static enum status request_stat(void *answer, struct error *err)
{
    struct answer *a = answer;
    a->began = clock_seconds();
    enum status st = remote_stat(a->address, &a->info, err);
    if (st == ST_OK) a->ended = clock_seconds();
    return st == ST_NOINPUT ? ST_OK : st;
}

/* Asks the store about an object, and updates its node. *out is a copy, which is no file if the object is missing. */
static enum status stat_node(const char *address, struct object_node *out, bool *changed, struct error *err)
{
    struct answer a = {.address = address};
    bool is_settled;
    TRY(object_request(request_stat, &a, err));
    const bool exists = a.ended > 0;
    pthread_mutex_lock(&lock);
    struct object_node *node = exists ? make_path(address, true) : look_up(address, &is_settled);
    if (node && node->seen_at <= a.began) {
        if (exists) take_version(node, a.info, true, &a);
        a.changed |= node->is_file && !exists;
        node->is_file = exists;
        node->seen_at = a.began;
    }
    *out = node ? *node : (struct object_node){0};
    pthread_mutex_unlock(&lock);
    *changed |= a.changed;
    if (exists && !node) return mem_error(err, address, sizeof *node);
    /* Asks the store again if the node still has no version tag. A newer listing of its folder has then overwritten
     * the answer to this request in the cache, and listings do not include tags. */
    if (exists && out->is_file && !out->version.has_tag) return stat_node(address, out, changed, err);
    return ST_OK;
}

enum status object_tree_stat(const char *address, struct object_version *out, bool *changed, struct error *err)
{
    struct object_node node;
    TRY(stat_node(address, &node, changed, err));
    *out = node.version;
    return node.is_file ? ST_OK : error_set(err, ST_NOINPUT, "%s: there is no such object", address);
}

/* Warns if the store has both an object and a folder at this address, which a file system could not. The address
 * then means the object, unless that is empty, so the folder's files are not read. A failure to list the folder is
 * ignored, since the credentials may not allow listing. */
static void warn_of_hidden_folder(const char *address)
{
    static const double PATIENCE_SECONDS = 1;
    struct remote_listing below = {0};
    struct remote_patience outer = remote_set_patience((struct remote_patience){0});
    remote_set_patience((struct remote_patience){PATIENCE_SECONDS, outer.stop});
    if (remote_has_buckets(address) &&
        remote_list(address, REMOTE_CHILDREN | REMOTE_WITHOUT_TAGS, &below, NULL) == ST_OK && below.n)
        notice(NOTICE_FILE_SKIPPED,
               "%s is an object, so the folder with the same name is left out; "
               "a final slash names the folder",
               address);
    remote_set_patience(outer);
    remote_listing_close(&below);
}

enum status object_tree_refresh(const char *address, bool deep, double since, struct error *err)
{
    const struct object_node *known = object_tree_lock(address);
    struct object_node node = known ? *known : (struct object_node){0};
    const double listed_at = node.folder ? node.folder->listed_at : 0;
    object_tree_unlock();
    const bool is_file = node.is_file && !node.is_folder;
    if (is_file ? node.seen_at >= since : listed_at > 0 && listed_at >= since) return ST_OK;
    const bool may_be_file = !node.is_folder && address[strlen(address) - 1] != '/' && next_part(first_part(address)).n;
    bool changed = false;
    if (may_be_file) TRY(stat_node(address, &node, &changed, err));
    /* An empty object does not count as a file here, since tools create such objects to mark folders. */
    const bool is_object = may_be_file && node.is_file && node.version.info.bytes;
    if (!is_object) return object_tree_list(address, deep, &changed, err);
    if (deep && !is_file) warn_of_hidden_folder(address);
    return ST_OK;
}

/* Gives what the tree knows of an address, without a request. False if it is not known. */
static bool recall(const char *address, enum object_kind *kind, struct object_version *version)
{
    bool is_settled = false;
    pthread_mutex_lock(&lock);
    const struct object_node *node = look_up(address, &is_settled);
    *kind = node && node->is_folder ? OBJECT_FOLDER : node && node->is_file ? OBJECT_FILE : OBJECT_MISSING;
    if (*kind == OBJECT_FILE) *version = node->version;
    is_settled |= node && node->folder && node->folder->listed_at > 0;
    pthread_mutex_unlock(&lock);
    return *kind != OBJECT_MISSING || is_settled;
}

bool object_tree_knows(const char *address)
{
    enum object_kind kind;
    struct object_version version;
    return recall(address, &kind, &version);
}

void object_tree_rule_out(const char *folder)
{
    struct answer a = {.address = folder, .began = clock_seconds()};
    pthread_mutex_lock(&lock);
    take_listing(&a);
    pthread_mutex_unlock(&lock);
}

enum status object_tree_find(const char *address, enum object_kind *kind, struct object_version *version,
                             struct error *err)
{
    if (recall(address, kind, version)) return ST_OK;
    TRY(object_tree_refresh(address, false, 0, err));
    recall(address, kind, version);
    return ST_OK;
}

enum status object_tree_file(const char *address, struct object_version *out, struct error *err)
{
    enum object_kind kind;
    bool changed = false;
    TRY(object_tree_find(address, &kind, out, err));
    if (kind == OBJECT_FOLDER) return error_set(err, ST_NOINPUT, "%s: is a folder", address);
    return kind == OBJECT_FILE ? ST_OK : object_tree_stat(address, out, &changed, err);
}

struct checksum_request {
    const char *address;
    const struct remote_info *version;
    uint64_t checksum;
};

static enum status request_checksum(void *request, struct error *err)
{
    struct checksum_request *r = request;
    return remote_checksum(r->address, r->version, &r->checksum, err);
}

enum status object_tree_checksum(const char *address, struct object_version *version, uint64_t *checksum,
                                 struct error *err)
{
    struct checksum_request request = {address, &version->info, 0};
    bool changed = false;
    TRY(object_tree_file(address, version, err));
    if (!version->has_tag) TRY(object_tree_stat(address, version, &changed, err));
    enum status st = object_request(request_checksum, &request, err);
    if (st == ST_NOINPUT) { /* the cached version may be outdated, so refresh it and retry */
        TRY(object_tree_stat(address, version, &changed, err));
        st = object_request(request_checksum, &request, err);
    }
    *checksum = request.checksum;
    return st;
}
