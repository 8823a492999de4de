/* A bin's bytes lie, in this order, in extents of a temporary file, in full buffers in memory (`filled`), and in the
 * buffer that is being appended to (`tail`). A large tail that is full joins the filled buffers instead of growing,
 * because growing would copy it and leave up to half of its memory unused. */
#include "data/counters/finished/spool.h"

#include <assert.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/base/containers/array.h"
#include "common/base/os/spill_file.h"
#include "common/base/parallel.h"
#include "common/base/smaller.h"
#include "data/counters/finished/packing.h"

enum {
    /* The lowest memory limit of a spool, in bytes. With less, it would spill such small pieces that listing them
     * would take more memory than spilling them saves. */
    LEAST_MEMORY = 8192,
    BYTES_AHEAD = 64,
    LEAST_FILLED = 24 << 10,
    PACKED_AT_ONCE = 256 << 10,
    /* The most temporary files of a spool. The kernel lets only one thread at a time write to a file, so it takes
     * several to keep a disk busy. */
    MOST_FILES = 8
};

struct extent {
    uint64_t at, stored, n; /* the offset and size in the file, and the size after unpacking */
};

struct spool_bin {
    pthread_mutex_t lock; /* guards the bin if threads share the spool */
    struct buffer tail, *filled;
    size_t n_filled, max_filled;
    uint64_t filled_bytes;
    struct extent *extents;
    size_t n_extents, max_extents;
    uint64_t extent_bytes;
};

static void close_buffer(struct spool *s, struct buffer *buffer)
{
    __atomic_fetch_sub(&s->used, buffer->capacity, __ATOMIC_RELAXED);
    buffer_close(buffer);
}

static void close_buffers(struct spool *s, struct spool_bin *b)
{
    while (b->n_filled) close_buffer(s, &b->filled[--b->n_filled]);
    close_buffer(s, &b->tail);
    mem_free(b->filled);
    b->filled = NULL;
    b->max_filled = b->filled_bytes = 0;
}

/* Returns the i-th of a bin's buffers in memory: its n_filled full ones, and then the one being appended to. */
static struct text buffer_at(const struct spool_bin *b, size_t i)
{
    const struct buffer *buffer = i < b->n_filled ? &b->filled[i] : &b->tail;
    return (struct text){buffer->text, buffer->n};
}

void spool_drop(struct spool *s, size_t bin)
{
    if (bin >= s->n_bins) return;
    struct spool_bin *b = &s->bins[bin];
    close_buffers(s, b);
    mem_free(b->extents);
    b->extents = NULL;
    b->n_extents = b->max_extents = b->extent_bytes = 0;
}

/* Closes one file, as a step of a parallel loop: the kernel takes a while to free the pages of a large file. */
static enum status close_file(void *spool, UNUSED size_t thread, size_t i, UNUSED struct error *err)
{
    spill_file_close(&((struct spool *)spool)->files[i]);
    return ST_OK;
}

void spool_close(struct spool *s)
{
    for (size_t i = 0; i < s->n_bins; i++) {
        spool_drop(s, i);
        if (s->is_shared) pthread_mutex_destroy(&s->bins[i].lock);
    }
    const size_t n_threads = s->turn ? s->n_files : 1;
    if (s->n_files && parallel_for(n_threads, s->n_files, close_file, s, NULL) != ST_OK)
        for (size_t i = 0; i < s->n_files; i++) spill_file_close(&s->files[i]);
    mem_free(s->bins);
    mem_free(s->files);
    *s = (struct spool){.memory = s->memory, .dir = s->dir, .has_records = s->has_records};
}

static enum status make_bins(struct spool *s, size_t n, struct error *err)
{
    TRY(ARRAY_NEED(s->bins, s->max_bins, n, "counters", err));
    while (s->n_bins < n) s->bins[s->n_bins++] = (struct spool_bin){0};
    return ST_OK;
}

static enum status make_files(struct spool *s, size_t n, struct error *err)
{
    s->files = mem_array(n, sizeof *s->files);
    if (!s->files) return mem_error(err, "counters", n * sizeof *s->files);
    while (s->n_files < n) spill_file_init(&s->files[s->n_files++], s->dir);
    return ST_OK;
}

enum status spool_share(struct spool *s, size_t n_bins, size_t n_threads, struct error *err)
{
    assert(!s->n_bins && n_bins && n_threads);
    TRY(make_bins(s, n_bins, err));
    s->is_shared = n_threads > 1;
    for (size_t i = 0; s->is_shared && i < n_bins; i++) pthread_mutex_init(&s->bins[i].lock, NULL);
    return make_files(s, smaller(n_threads, MOST_FILES), err);
}

static struct spill_file *file_of(const struct spool *s, const struct spool_bin *b)
{
    return &s->files[(size_t)(b - s->bins) % s->n_files];
}

/* ---- adding ---- */

static enum status write_extent(struct spool *s, struct spool_bin *b, struct text stored, size_t n, struct error *err)
{
    struct extent e = {.stored = stored.n, .n = n};
    TRY(ARRAY_NEED(b->extents, b->max_extents, b->n_extents + 1, "counters", err));
    TRY(spill_file_append(file_of(s, b), stored.s, stored.n, &e.at, err));
    b->extents[b->n_extents++] = e;
    b->extent_bytes += n;
    return ST_OK;
}

static enum status write_packed(struct spool *s, struct spool_bin *b, struct text rest, struct error *err)
{
    struct buffer packed = {0};
    enum status st = ST_OK;
    while (st == ST_OK && rest.n) {
        const size_t n = records_reaching(rest, PACKED_AT_ONCE);
        buffer_clear(&packed);
        records_pack((struct text){rest.s, n}, &packed);
        st = packed.failed ? mem_error(err, "counters", n)
                           : write_extent(s, b, (struct text){packed.text, packed.n}, n, err);
        rest = (struct text){rest.s + n, rest.n - n};
    }
    buffer_close(&packed);
    return st;
}

static enum status write_buffers(struct spool *s, struct spool_bin *b, struct error *err)
{
    for (size_t i = 0; i <= b->n_filled; i++) {
        const struct text bytes = buffer_at(b, i);
        if (!bytes.n) continue;
        TRY(s->has_records ? write_packed(s, b, bytes, err) : write_extent(s, b, bytes, bytes.n, err));
    }
    close_buffers(s, b);
    return ST_OK;
}

static bool is_full(const struct spool *s)
{
    const uint64_t used = __atomic_load_n(&s->used, __ATOMIC_RELAXED);
    return used > s->memory && used > LEAST_MEMORY;
}

/* Writes bins to disk, round robin, until the spool is within its memory limit. The next bin in that order has had
 * the longest time to grow, so the writes are large. */
static enum status make_room(struct spool *s, struct error *err)
{
    enum status st = s->files ? ST_OK : make_files(s, 1, err);
    while (st == ST_OK && is_full(s)) {
        struct spool_bin *b = &s->bins[__atomic_fetch_add(&s->turn, 1, __ATOMIC_RELAXED) % s->n_bins];
        if (s->is_shared) pthread_mutex_lock(&b->lock);
        st = write_buffers(s, b, err);
        if (s->is_shared) pthread_mutex_unlock(&b->lock);
    }
    return st;
}

/* Makes room for n more bytes in the bin's last buffer, by growing it or beginning a new one. False if memory is
 * lacking. */
NEVER_INLINE bool widen_tail(struct spool *s, struct spool_bin *b, size_t n)
{
    size_t wanted = b->tail.n + n;
    if (b->tail.n >= LEAST_FILLED) {
        if (!ARRAY_RESERVE(b->filled, b->max_filled, b->n_filled + 1)) return false;
        b->filled[b->n_filled++] = b->tail;
        b->filled_bytes += b->tail.n;
        b->tail = (struct buffer){0};
        wanted = smaller(b->filled_bytes, PACKED_AT_ONCE);
    } else if (!b->tail.capacity && b->n_extents) {
        /* This bin has been written to disk before, so it will probably grow large again. Its new buffer therefore
         * starts large. */
        wanted = smaller(s->memory / s->n_bins / 2, PACKED_AT_ONCE);
    }
    const size_t before = b->tail.capacity;
    if (!ARRAY_RESERVE(b->tail.text, b->tail.capacity, wanted > n ? wanted : n)) return false;
    __atomic_fetch_add(&s->used, b->tail.capacity - before, __ATOMIC_RELAXED);
    return true;
}

enum status spool_add(struct spool *s, size_t bin, const void *bytes, size_t n, struct error *err)
{
    assert(n > 0 && (bin < s->n_bins || !s->is_shared));
    if (bin >= s->n_bins) TRY(make_bins(s, bin + 1, err));
    struct spool_bin *b = &s->bins[bin];
    if (s->is_shared) pthread_mutex_lock(&b->lock);
    const bool fits = n <= b->tail.capacity - b->tail.n;
    const bool has_room = fits || widen_tail(s, b, n);
    if (has_room) {
        char *to = b->tail.text + b->tail.n;
        b->tail.n += n;
        /* Prefetches the bin's next bytes: many bins are filled in turn, which the processor does not foresee. */
        if (b->tail.n + BYTES_AHEAD < b->tail.capacity) __builtin_prefetch(to + n + BYTES_AHEAD, 1);
        memcpy(to, bytes, n);
    }
    if (s->is_shared) pthread_mutex_unlock(&b->lock);
    if (!has_room) return mem_error(err, "counters", n);
    return !fits && is_full(s) ? make_room(s, err) : ST_OK;
}

/* ---- reading ---- */

static const struct spool_bin *bin_at(const struct spool *s, size_t bin)
{
    static const struct spool_bin empty;
    return bin < s->n_bins ? &s->bins[bin] : &empty;
}

uint64_t spool_bytes(const struct spool *s, size_t bin)
{
    const struct spool_bin *b = bin_at(s, bin);
    return b->extent_bytes + b->filled_bytes + b->tail.n;
}

size_t spool_n_chunks(const struct spool *s, size_t bin)
{
    const struct spool_bin *b = bin_at(s, bin);
    return b->n_extents + b->n_filled + (b->tail.n > 0);
}

uint64_t spool_chunk_bytes(const struct spool *s, size_t bin, size_t chunk)
{
    const struct spool_bin *b = bin_at(s, bin);
    assert(chunk < spool_n_chunks(s, bin));
    return chunk < b->n_extents ? b->extents[chunk].n : buffer_at(b, chunk - b->n_extents).n;
}

/* Appends the bytes of a bin's i-th extent on disk to `room`. Compressed bytes are first read into the space after
 * them. */
static enum status read_extent(const struct spool *s, const struct spool_bin *b, size_t i, struct buffer *room,
                               struct error *err)
{
    const struct extent e = b->extents[i];
    char *to = buffer_extend(room, s->has_records ? e.n + e.stored : e.n);
    if (!to) return mem_error(err, "counters", e.n);
    if (!s->has_records) return spill_file_read(file_of(s, b), e.at, to, e.n, err);
    TRY(spill_file_read(file_of(s, b), e.at, to + e.n, e.stored, err));
    records_unpack(to + e.n, to, e.n);
    room->n -= e.stored;
    return ST_OK;
}

enum status spool_read_chunk(const struct spool *s, size_t bin, size_t chunk, struct buffer *room, struct text *out,
                             struct error *err)
{
    const struct spool_bin *b = bin_at(s, bin);
    assert(chunk < spool_n_chunks(s, bin));
    if (chunk >= b->n_extents) {
        *out = buffer_at(b, chunk - b->n_extents);
        return ST_OK;
    }
    buffer_clear(room);
    TRY(read_extent(s, b, chunk, room, err));
    *out = (struct text){room->text, room->n};
    return ST_OK;
}

enum status spool_read(const struct spool *s, size_t bin, struct buffer *room, struct text *out, struct error *err)
{
    const struct spool_bin *b = bin_at(s, bin);
    *out = (struct text){b->tail.text, b->tail.n};
    if (!b->n_extents && !b->n_filled) return ST_OK;
    uint64_t most_stored = 0;
    for (size_t i = 0; s->has_records && i < b->n_extents; i++)
        if (b->extents[i].stored > most_stored) most_stored = b->extents[i].stored;
    const size_t needed = spool_bytes(s, bin) + most_stored + 1;
    if (needed > room->capacity) buffer_close(room);
    TRY(ARRAY_NEED(room->text, room->capacity, needed, "counters", err));
    buffer_clear(room);
    for (size_t i = 0; i < b->n_extents; i++) TRY(read_extent(s, b, i, room, err));
    for (size_t i = 0; i <= b->n_filled; i++) buffer_add(room, buffer_at(b, i).s, buffer_at(b, i).n);
    *out = (struct text){room->text, room->n};
    return room->failed ? mem_error(err, "counters", spool_bytes(s, bin)) : ST_OK;
}

enum status spool_load(struct spool *s, size_t bin, struct error *err)
{
    if (!bin_at(s, bin)->n_extents && !bin_at(s, bin)->n_filled) return ST_OK;
    struct buffer all = {0};
    struct text bytes;
    const enum status st = spool_read(s, bin, &all, &bytes, err);
    if (st != ST_OK) {
        buffer_close(&all);
        return st;
    }
    spool_drop(s, bin);
    s->bins[bin].tail = all;
    __atomic_fetch_add(&s->used, all.capacity, __ATOMIC_RELAXED);
    return ST_OK;
}
