/* Fetched bytes are kept as extents, which never overlap within an object. One lock guards all.
 * It is released for requests and for copying, while `users` keeps the extent in place. */
#include "data/raw/objects/object_reader.h"

#include <assert.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#include "common/base/background.h"
#include "common/base/clock.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/objects/object_patience.h"

enum {
    FETCHERS = 16,
    LARGEST_FETCH = 4 << 20,
    LONGEST_WINDOW = 8 << 20, /* the most bytes that are prefetched for one reader */
    WINDOW_GROWTH = 8,        /* a reader prefetches so many times what it has read in order */
    MOST_AWAITED_BYTES = 256 << 20,
    MOST_AWAITED = 1024,
    /* The most bytes and byte ranges that stay cached after they have been read. They are kept for a while, because
     * the readers of neighbouring parts of a file need the same header and the same bytes at their boundary. The
     * limits must leave room for all ranges that a followed job's pass prefetches, or readers stall. */
    MOST_SPENT_BYTES = 96 << 20,
    MOST_SPENT = 512,
    FORGOTTEN_SECONDS = 120 /* prefetched bytes that stay unread so long are given up */
};

struct object {
    struct object *next;
    char *address;
    struct object_version version;
    size_t refs;         /* the readers and cached byte ranges that refer to the object */
    double confirmed_at; /* the start of the latest request that showed this version to be current */
    bool is_confirming, has_changed;
};

struct extent {
    struct extent *next; /* in the order of creation */
    struct object *object;
    uint64_t begin, end;
    enum { QUEUED, FETCHING, FETCHED, FAILED } state;
    char *bytes;
    double fetched_at, used_at;
    const struct object_reader *owner; /* the last reader to read or prefetch these bytes; or NULL */
    bool is_spent;                     /* nobody is expected to read more of the extent */
    size_t users;
};

struct object_reader {
    struct object *object;
    uint64_t run_begin, run_end; /* the bytes read in order since the last seek; they decide the prefetching */
    uint64_t limit;
};

static struct {
    pthread_mutex_t lock;
    pthread_cond_t queued, changed;
    struct object *objects;
    struct extent *extents;
    struct background fetchers[FETCHERS]; /* the fetching threads, which last as long as the process */
    size_t n_fetchers;
} all = {.lock = PTHREAD_MUTEX_INITIALIZER, .queued = PTHREAD_COND_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- objects ---- */

/* Finds or adds the record of an object's version, and takes a reference. NULL when memory is short. */
static struct object *hold_object(const char *address, const struct object_version *version)
{
    struct object *o = all.objects;
    while (o && (o->has_changed || !object_version_equal(&o->version, version) || strcmp(o->address, address) != 0))
        o = o->next;
    if (!o) {
        char *own = mem_strdup(address);
        if (!own || !(o = mem_alloc(sizeof *o))) {
            mem_free(own);
            return NULL;
        }
        *o = (struct object){.next = all.objects, .address = own, .version = *version};
        all.objects = o;
    }
    o->refs++;
    return o;
}

static void release_object(struct object *o)
{
    if (--o->refs) return;
    struct object **at = &all.objects;
    while (*at != o) at = &(*at)->next;
    *at = o->next;
    mem_free(o->address);
    mem_free(o);
}

static enum status ask_version(struct object *o, struct error *err)
{
    struct object_version now;
    enum object_kind kind = OBJECT_FILE;
    bool changed = false;
    const double began = clock_seconds();
    o->is_confirming = true;
    pthread_mutex_unlock(&all.lock);
    enum status st = object_tree_stat(o->address, &now, &changed, err);
    if (st == ST_NOINPUT && object_tree_find(o->address, &kind, &now, NULL) != ST_OK) kind = OBJECT_FILE;
    pthread_mutex_lock(&all.lock);
    o->is_confirming = false;
    pthread_cond_broadcast(&all.changed);
    o->has_changed = kind != OBJECT_FILE || (st == ST_OK && !object_version_equal(&now, &o->version));
    if (st == ST_OK && !o->has_changed) {
        o->version = now;
        o->confirmed_at = began;
    }
    return o->has_changed ? ST_OK : st;
}

/* Makes sure that the object still had this version at some time after `since`, and asks the store if that is not
 * known yet. One such request confirms all bytes that were fetched before it. */
static enum status confirm(struct object *o, double since, struct error *err)
{
    while (o->confirmed_at <= since) {
        if (o->has_changed) return source_guard_error(o->address, err);
        if (o->is_confirming)
            pthread_cond_wait(&all.changed, &all.lock);
        else
            TRY(ask_version(o, err));
    }
    return ST_OK;
}

/* ---- fetching ---- */

struct range_request {
    const struct extent *extent;
    struct remote_info info;
};

static enum status request_range(void *arg, struct error *err)
{
    const struct range_request *r = arg;
    const struct extent *e = r->extent;
    /* If the store gives no version tag, only the time of modification, in whole seconds, tells versions apart. A
     * rewrite within the same second would go unnoticed, so the read waits until that second is over. */
    const double left = (double)r->info.modified + 2 - clock_unix_seconds();
    if (!r->info.tag && left > 0 && left <= 2) usleep((useconds_t)(1e6 * left));
    return remote_read(e->object->address, &r->info, e->begin, e->bytes, e->end - e->begin, err);
}

static enum status fill(struct extent *e, struct error *err)
{
    struct object *o = e->object;
    if (!o->version.has_tag) TRY(confirm(o, 0, err));
    if (e->begin == e->end) return ST_OK;
    struct range_request request = {e, o->version.info};
    pthread_mutex_unlock(&all.lock);
    e->bytes = mem_alloc(e->end - e->begin);
    enum status st =
        e->bytes ? object_request(request_range, &request, err) : mem_error(err, o->address, e->end - e->begin);
    pthread_mutex_lock(&all.lock);
    /* If the object has changed, confirm() updates what is known of it (object_tree.h), and its error is the better
     * explanation. */
    if (st == ST_NOINPUT) TRY(confirm(o, clock_seconds(), err));
    return st;
}

static enum status fetch(struct extent *e, struct error *err)
{
    assert(e->state == QUEUED && e->users);
    e->state = FETCHING;
    enum status st = fill(e, err);
    e->state = st == ST_OK ? FETCHED : FAILED;
    e->fetched_at = clock_seconds();
    pthread_cond_broadcast(&all.changed);
    return st;
}

static bool is_being_fetched(const struct object *o)
{
    const struct extent *e = all.extents;
    while (e && (e->object != o || e->state != FETCHING)) e = e->next;
    return e;
}

/* The thread that fetches queued extents. A reader that needs the bytes of a failed fetch asks for them again, and
 * gets the error. */
static void *fetcher_main(void *unused)
{
    pthread_mutex_lock(&all.lock);
    for (;;) {
        struct extent *e = all.extents;
        while (e && e->state != QUEUED) e = e->next;
        if (!e) {
            pthread_cond_wait(&all.queued, &all.lock);
            continue;
        }
        e->users++;
        const bool has_bytes = fetch(e, NULL) == ST_OK && e->begin < e->end;
        if (has_bytes && !is_being_fetched(e->object) && confirm(e->object, e->fetched_at, NULL) != ST_OK)
            e->state = FAILED;
        e->is_spent |= !has_bytes;
        e->users--;
    }
    return unused;
}

/* Wakes a thread for a queued extent. Without a thread, the reader fetches its bytes itself. */
static void wake_fetcher(void)
{
    if (all.n_fetchers < FETCHERS)
        all.n_fetchers += background_start(&all.fetchers[all.n_fetchers], "fetch", "a thread for the store",
                                           fetcher_main, NULL, NULL) == ST_OK;
    pthread_cond_signal(&all.queued);
}

/* ---- extents ---- */

struct load {
    uint64_t bytes;
    size_t n;
};

static void remove_extent(struct extent **at)
{
    struct extent *e = *at;
    *at = e->next;
    release_object(e->object);
    mem_free(e->bytes);
    mem_free(e);
}

/* Frees cached byte ranges that have failed or are no longer wanted, and the least recently used of those already
 * read if they are too many. Returns whether there is room to prefetch more. */
static bool make_room(void)
{
    const double now = clock_seconds();
    for (;;) {
        struct load awaited = {0}, spent = {0};
        struct extent **oldest = NULL;
        for (struct extent **at = &all.extents, *e; (e = *at);) {
            e->is_spent |= !e->owner && now - e->used_at > FORGOTTEN_SECONDS;
            if (!e->users && (e->state == FAILED || (e->is_spent && e->state == QUEUED))) {
                remove_extent(at);
                continue;
            }
            struct load *load = e->is_spent ? &spent : &awaited;
            *load = (struct load){load->bytes + e->end - e->begin, load->n + 1};
            if (e->is_spent && !e->users && (!oldest || e->used_at < (*oldest)->used_at)) oldest = at;
            at = &e->next;
        }
        if (!oldest || (spent.bytes <= MOST_SPENT_BYTES && spent.n <= MOST_SPENT))
            return awaited.bytes < MOST_AWAITED_BYTES && awaited.n < MOST_AWAITED;
        remove_extent(oldest);
    }
}

/* Returns the cached byte range (extent) that has the byte at `offset`. If there is none, it returns NULL and lowers
 * *gap_end to where the next cached range begins. */
static struct extent *extent_at(const struct object *o, uint64_t offset, uint64_t *gap_end)
{
    for (struct extent *e = all.extents; e; e = e->next) {
        if (e->object != o || e->state == FAILED || e->end <= offset) continue;
        if (e->begin <= offset) return e;
        *gap_end = least(*gap_end, e->begin);
    }
    return NULL;
}

/* Adds an extent for the bytes from begin to end. NULL when memory is short. */
static struct extent *add_extent(struct object *o, uint64_t begin, uint64_t end, const struct object_reader *owner)
{
    struct extent **at = &all.extents, *e = mem_alloc(sizeof *e);
    if (!e) return NULL;
    *e = (struct extent){.object = o,
                         .begin = begin,
                         .end = least(end, begin + LARGEST_FETCH),
                         .used_at = clock_seconds(),
                         .owner = owner};
    o->refs++;
    while (*at) at = &(*at)->next;
    return *at = e;
}

/* Queues the uncached gaps in the bytes [begin, end) for prefetching. A gap that begins at or after the offset
 * `urgent` is not needed yet, so it is left for a later call, which can fetch it together with more bytes in one
 * request. */
static void queue_missing(struct object *o, uint64_t begin, uint64_t urgent, uint64_t end,
                          const struct object_reader *owner)
{
    for (end = least(end, o->version.info.bytes); begin < end;) {
        uint64_t gap_end = end;
        struct extent *e = extent_at(o, begin, &gap_end);
        if (!e) {
            if (begin >= urgent || !make_room() || !(e = add_extent(o, begin, gap_end, owner))) return;
            wake_fetcher();
        } else if (e->is_spent) {
            e->is_spent = false;
            e->owner = owner;
            e->used_at = clock_seconds();
        }
        begin = e->end;
    }
}

/* ---- readers ---- */

enum status object_reader_open(const char *address, struct object_reader **out, struct object_version *version,
                               struct error *err)
{
    TRY(object_tree_file(address, version, err));
    struct object_reader *r = mem_alloc(sizeof *r);
    if (!r) return mem_error(err, address, sizeof *r);
    pthread_mutex_lock(&all.lock);
    *r = (struct object_reader){.object = hold_object(address, version), .limit = UINT64_MAX};
    pthread_mutex_unlock(&all.lock);
    if (!r->object) {
        mem_free(r);
        return mem_error(err, address, sizeof *r->object);
    }
    *out = r;
    return ST_OK;
}

void object_reader_close(struct object_reader *r)
{
    if (!r) return;
    pthread_mutex_lock(&all.lock);
    for (struct extent *e = all.extents; e; e = e->next) {
        if (e->owner != r) continue;
        e->owner = NULL;
        e->is_spent = true;
    }
    release_object(r->object);
    make_room();
    pthread_mutex_unlock(&all.lock);
    mem_free(r);
}

void object_reader_limit(struct object_reader *r, uint64_t end)
{
    r->limit = end;
}

/* Prefetches for a reader that reads in order. A read of a header, or of the lines around an offset, is too short to
 * begin this. */
static void read_ahead(struct object_reader *r, uint64_t offset, uint64_t end)
{
    if (offset != r->run_end) r->run_begin = offset;
    r->run_end = end;
    if (offset - r->run_begin < OBJECT_LEAST_FETCH) return;
    const uint64_t window = least(WINDOW_GROWTH * (offset - r->run_begin), LONGEST_WINDOW);
    queue_missing(r->object, offset, end + window / 2, least(end + window, r->limit), r);
}

/* Fetches a byte range or waits for it. Afterwards its version has been confirmed by the store, or it has failed on
 * another thread. */
static enum status await_extent(struct extent *e, struct error *err)
{
    if (e->state == QUEUED) TRY(fetch(e, err));
    while (e->state == FETCHING) pthread_cond_wait(&all.changed, &all.lock);
    return e->state == FETCHED ? confirm(e->object, e->fetched_at, err) : ST_OK;
}

/* Reads some or none of the bytes from *offset to `end`, and moves *offset past them. */
static enum status read_some(struct object_reader *r, uint64_t *offset, uint64_t end, char *to, struct error *err)
{
    struct object *o = r->object;
    uint64_t gap_end = least(*offset + OBJECT_LEAST_FETCH, o->version.info.bytes);
    if (gap_end < end) gap_end = end;
    struct extent *e = extent_at(o, *offset, &gap_end);
    if (!e) make_room();
    if (!e && !(e = add_extent(o, *offset, gap_end, r))) return mem_error(err, o->address, sizeof *e);
    e->users++;
    enum status st = await_extent(e, err);
    if (st == ST_OK && e->state == FETCHED) {
        const size_t n = least(end, e->end) - *offset;
        pthread_mutex_unlock(&all.lock);
        memcpy(to, e->bytes + (*offset - e->begin), n);
        pthread_mutex_lock(&all.lock);
        *offset += n;
    }
    e->owner = r;
    e->is_spent = *offset == e->end;
    e->used_at = clock_seconds();
    e->users--;
    return st;
}

enum status object_reader_read(struct object_reader *r, uint64_t offset, void *to, size_t n, size_t *got,
                               struct error *err)
{
    enum status st = ST_OK;
    uint64_t at = offset;
    pthread_mutex_lock(&all.lock);
    const uint64_t end = least(offset + n, r->object->version.info.bytes);
    read_ahead(r, offset, end);
    while (st == ST_OK && at < end) st = read_some(r, &at, end, (char *)to + (at - offset), err);
    pthread_mutex_unlock(&all.lock);
    *got = at - offset;
    return st;
}

void object_expect(const char *address, uint64_t offset, uint64_t n)
{
    struct object_version version;
    if (object_tree_file(address, &version, NULL) != ST_OK) return;
    pthread_mutex_lock(&all.lock);
    struct object *o = hold_object(address, &version);
    if (o && n) queue_missing(o, offset, UINT64_MAX, offset + least(n, version.info.bytes), NULL);
    if (o && !n && !version.has_tag && make_room() && add_extent(o, 0, 0, NULL)) wake_fetcher();
    if (o) release_object(o);
    pthread_mutex_unlock(&all.lock);
}
