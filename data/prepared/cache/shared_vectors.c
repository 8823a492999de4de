/* Converts between a page and its form in a file (shared_vectors.h). */
#include "data/prepared/cache/shared_vectors.h"

#include <assert.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/os/full_io.h"
#include "data/prepared/rows/page_vectors.h"

enum { RECENT_BYTES = 8 << 20 };

bool shared_vectors_apply(const struct layout *l)
{
    for (size_t f = 0; f < l->schema->n_features; f++)
        if (page_vectors_apply(&l->schema->plan->features[f])) return true;
    return false;
}

void shared_vectors_close(struct shared_vectors *v)
{
    key_set_close(&v->stored);
    mem_free(v->offsets);
    buffer_close(&v->vectors);
    buffer_close(&v->recent);
    buffer_close(&v->page);
    *v = (struct shared_vectors){0};
}

/* ---- writing ---- */

/* Appends the stored form of one feature's vectors to v->page. Returns false when memory is short. */
static bool pack_feature(struct shared_vectors *v, const struct column *columns, size_t width, uint64_t page_offset)
{
    const size_t n = columns->n_values, bytes = width * sizeof(float);
    uint64_t hashes[PAGE_ROWS];
    buffer_clear(&v->vectors);
    char *vectors = buffer_extend(&v->vectors, n * bytes);
    if (v->vectors.failed) return false;
    if (!ARRAY_RESERVE(v->offsets, v->max_offsets, v->stored.n + n + 1)) return false;
    page_vectors_transpose(columns->numbers, width, n, vectors);
    for (size_t i = 0; i < n; i++) hashes[i] = hash_bytes(vectors + i * bytes, bytes, 0);
    pack_u64(&v->page, n);
    pack(&v->page, hashes, n * sizeof *hashes);
    pack_text(&v->page, columns->codes, columns->n * columns->code_bytes);
    /* The position in the file at which this page's new vectors will begin. Before them come n + 2 words: the
     * offsets of the page's n distinct vectors, and the offset and the length of the new ones. */
    const uint64_t first_new = page_offset + v->page.n + (n + 2) * sizeof(uint64_t);
    size_t new_bytes = 0;
    for (size_t i = 0; i < n; i++) {
        const size_t n_before = v->stored.n;
        const uint32_t at = key_set_add(&v->stored, hashes[i]);
        if (at == SET_NONE) return false;
        if (at == n_before) {
            v->offsets[at] = first_new + new_bytes;
            memmove(v->vectors.text + new_bytes, v->vectors.text + i * bytes, bytes);
            new_bytes += bytes;
        }
        pack_u64(&v->page, v->offsets[at]);
    }
    pack_u64(&v->page, first_new);
    pack_text(&v->page, v->vectors.text, new_bytes);
    return true;
}

enum status shared_vectors_take_out(struct shared_vectors *v, const struct page *p, uint64_t offset, struct error *err)
{
    const struct layout *l = p->layout;
    const char *rest = p->bytes.s;
    buffer_clear(&v->page);
    for (size_t f = 0; f < l->schema->n_features; f++) {
        const struct feature_plan *plan = &l->schema->plan->features[f];
        if (!page_vectors_apply(plan)) continue;
        const struct column *columns = &p->columns[layout_column(l, f)];
        assert(page_vectors_width(columns, plan->width) == plan->width);
        const struct text own = page_vectors_bytes(columns, plan->width);
        pack_text(&v->page, rest, (size_t)(own.s - rest));
        if (!pack_feature(v, columns, plan->width, offset)) return mem_error(err, "vectors of a page", v->vectors.n);
        rest = own.s + own.n;
    }
    pack_text(&v->page, rest, (size_t)(p->bytes.s + p->bytes.n - rest));
    return packed_status(&v->page, "a page of rows", err);
}

/* ---- reading ---- */

/* A page's list of its distinct vectors. */
struct listed {
    const uint64_t *hashes, *offsets;
    size_t bytes;      /* of one vector */
    struct text fresh; /* the vectors that no earlier page of the file has */
    uint64_t fresh_offset;
};

static enum status remember(struct shared_vectors *v, uint64_t hash, const char *vector, size_t bytes,
                            struct error *err)
{
    if (v->recent.n + bytes > RECENT_BYTES) {
        key_set_clear(&v->stored);
        buffer_clear(&v->recent);
    }
    char *copy = buffer_extend(&v->recent, bytes);
    const bool has_room = copy && ARRAY_RESERVE(v->offsets, v->max_offsets, v->stored.n + 1);
    const uint32_t at = has_room ? key_set_add(&v->stored, hash) : SET_NONE;
    if (at == SET_NONE) return mem_error(err, "vectors of a page", v->recent.n);
    v->offsets[at] = v->recent.n - bytes;
    memcpy(copy, vector, bytes);
    return ST_OK;
}

static enum status read_vector(struct shared_vectors *v, const struct listed *l, size_t i, int fd, struct error *err)
{
    char *to = v->vectors.text + i * l->bytes;
    const uint64_t in_page = l->offsets[i] - l->fresh_offset;
    if (in_page < l->fresh.n && l->bytes <= l->fresh.n - in_page)
        memcpy(to, l->fresh.s + in_page, l->bytes);
    else if (full_read(fd, to, l->bytes, l->offsets[i]) != (ssize_t)l->bytes)
        return ST_DATA;
    if (hash_bytes(to, l->bytes, 0) != l->hashes[i]) return ST_DATA;
    return remember(v, l->hashes[i], to, l->bytes, err);
}

/* Collects a page's distinct vectors in v->vectors. It looks among the recently read vectors before it reads the
 * file, since a system call costs more than all else that is done with a vector. */
static enum status gather(struct shared_vectors *v, const struct listed *l, size_t n, int fd, struct error *err)
{
    enum { AHEAD = 8, LINE = 64 };
    const char *known[PAGE_ROWS + AHEAD] = {0};
    for (size_t i = 0; i < n; i++) {
        const uint32_t at = key_set_find(&v->stored, l->hashes[i]);
        if (at != SET_NONE && v->offsets[at] + l->bytes <= v->recent.n) known[i] = v->recent.text + v->offsets[at];
    }
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; known[i + AHEAD] && k < l->bytes; k += LINE) PREFETCH(known[i + AHEAD] + k);
        if (known[i]) memcpy(v->vectors.text + i * l->bytes, known[i], l->bytes);
    }
    for (size_t i = 0; i < n; i++)
        if (!known[i]) TRY(read_vector(v, l, i, fd, err));
    return ST_OK;
}

static enum status unpack_feature(struct shared_vectors *v, struct unpacker *u, size_t width, int fd, struct error *err)
{
    const uint64_t n = unpack_u64(u);
    const size_t bytes = width * sizeof(float);
    struct listed l = {.hashes = unpack(u, n, sizeof *l.hashes), .bytes = bytes};
    const struct text codes = unpack_text(u);
    l.offsets = unpack(u, n, sizeof *l.offsets);
    l.fresh_offset = unpack_u64(u);
    l.fresh = unpack_text(u);
    if (u->bad || n > PAGE_ROWS || codes.n > PAGE_ROWS * sizeof(uint16_t)) return ST_DATA;
    buffer_clear(&v->vectors);
    void *read = buffer_extend(&v->vectors, n * bytes);
    TRY(packed_status(&v->vectors, "vectors of a page", err));
    TRY(gather(v, &l, n, fd, err));
    page_vectors_pack(&(struct page_vectors){read, n, width, (const void *)codes.s, codes.n / sizeof(uint16_t)},
                      &v->page);
    return ST_OK;
}

static void copy_other_columns(struct shared_vectors *v, struct unpacker *u)
{
    const struct text bytes = unpack_text(u);
    pack(&v->page, bytes.s, bytes.n);
}

enum status shared_vectors_put_back(struct shared_vectors *v, const struct layout *l, struct text stored, int fd,
                                    struct error *err)
{
    struct unpacker u = {stored.s, stored.n, false};
    buffer_clear(&v->page);
    for (size_t f = 0; f < l->schema->n_features; f++) {
        const struct feature_plan *plan = &l->schema->plan->features[f];
        if (!page_vectors_apply(plan)) continue;
        copy_other_columns(v, &u);
        TRY(unpack_feature(v, &u, plan->width, fd, err));
    }
    copy_other_columns(v, &u);
    return u.bad || u.left ? ST_DATA : packed_status(&v->page, "a page of rows", err);
}
