/* Converts between a page and its form in a file (shared_vectors.h). In a page that is put back,
 * all columns of a vector have the same codes. */
#include "data/prepared/cache/shared_vectors.h"

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/os/full_io.h"
#include "common/math/transpose.h"
#include "data/prepared/rows/page_format.h"

enum { LEAST_WIDTH = 32 }; /* a shorter vector is not worth a read of its own */
enum { RECENT_BYTES = 8 << 20 };

static bool is_shared(const struct feature_plan *p)
{
    return p->store == STORE_NUMBER && p->owner >= 0 && p->width >= LEAST_WIDTH;
}

bool shared_vectors_apply(const struct layout *l)
{
    for (size_t f = 0; f < l->schema->n_features; f++)
        if (is_shared(&l->schema->plan->features[f])) return true;
    return false;
}

void shared_vectors_close(struct shared_vectors *v)
{
    key_set_close(&v->stored);
    key_set_close(&v->of_page);
    mem_free(v->offsets);
    buffer_close(&v->vectors);
    buffer_close(&v->recent);
    buffer_close(&v->page);
    *v = (struct shared_vectors){0};
}

/* ---- writing; the functions return false when memory is short ---- */

static bool find_distinct(struct shared_vectors *v, const struct column *columns,
                          size_t width, uint16_t *codes)
{
    const size_t bytes = width * sizeof(float);
    key_set_clear(&v->of_page);
    buffer_clear(&v->vectors);
    for (size_t r = 0; r < columns->n; r++) {
        float *vector = (void *)buffer_extend(&v->vectors, bytes);
        if (!vector) return false;
        for (size_t j = 0; j < width; j++) vector[j] = column_number(&columns[j], r);
        const uint32_t code = key_set_add(&v->of_page, hash_bytes(vector, bytes, 0));
        if (code == SET_NONE) return false;
        codes[r] = (uint16_t)code;
        v->vectors.n = v->of_page.n * bytes;
    }
    return true;
}

static bool pack_feature(struct shared_vectors *v, const struct column *columns,
                         size_t width, uint64_t page_offset)
{
    uint16_t codes[PAGE_ROWS];
    if (!find_distinct(v, columns, width, codes)) return false;
    const size_t n = v->of_page.n, bytes = width * sizeof(float);
    if (!ARRAY_RESERVE(v->offsets, v->max_offsets, v->stored.n + n + 1)) return false;
    pack_u64(&v->page, n);
    pack(&v->page, v->of_page.keys, n * sizeof *v->of_page.keys);
    pack_text(&v->page, codes, columns->n * sizeof *codes);
    /* The new vectors follow the n offsets, their own offset and their length. */
    const uint64_t first_new = page_offset + v->page.n + (n + 2) * sizeof(uint64_t);
    size_t new_bytes = 0;
    for (size_t i = 0; i < n; i++) {
        const size_t n_before = v->stored.n;
        const uint32_t at = key_set_add(&v->stored, v->of_page.keys[i]);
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

enum status shared_vectors_take_out(struct shared_vectors *v, const struct page *p,
                                    uint64_t offset, struct error *err)
{
    const struct layout *l = p->layout;
    const char *rest = p->bytes.s;
    buffer_clear(&v->page);
    for (size_t f = 0; f < l->schema->n_features; f++) {
        const struct feature_plan *plan = &l->schema->plan->features[f];
        if (!is_shared(plan)) continue;
        const struct column *columns = &p->columns[layout_column(l, f)];
        const char *begin = (const char *)columns->numbers - sizeof(struct column_header);
        pack_text(&v->page, rest, (size_t)(begin - rest));
        if (!pack_feature(v, columns, plan->width, offset))
            return mem_error(err, "vectors of a page", v->vectors.n);
        rest = columns[plan->width - 1]
                   .texts; /* it has none, so the next column begins there */
    }
    pack_text(&v->page, rest, (size_t)(p->bytes.s + p->bytes.n - rest));
    return packed_status(&v->page, "a page of rows", err);
}

/* ---- reading ---- */

/* A page's list of its distinct vectors. */
struct listed {
    const uint64_t *hashes, *offsets;
    size_t bytes;      /* of one vector */
    struct text fresh; /* those that the page stores itself */
    uint64_t fresh_offset;
};

static enum status remember(struct shared_vectors *v, uint64_t hash, const char *vector,
                            size_t bytes, struct error *err)
{
    if (v->recent.n + bytes > RECENT_BYTES) {
        key_set_clear(&v->stored);
        buffer_clear(&v->recent);
    }
    char *copy = buffer_extend(&v->recent, bytes);
    const bool has_room =
        copy && ARRAY_RESERVE(v->offsets, v->max_offsets, v->stored.n + 1);
    const uint32_t at = has_room ? key_set_add(&v->stored, hash) : SET_NONE;
    if (at == SET_NONE) return mem_error(err, "vectors of a page", v->recent.n);
    v->offsets[at] = v->recent.n - bytes;
    memcpy(copy, vector, bytes);
    return ST_OK;
}

static enum status read_vector(struct shared_vectors *v, const struct listed *l, size_t i,
                               int fd, struct error *err)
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

/* A system call costs more than all else that is done with a vector, so the file comes last. */
static enum status gather(struct shared_vectors *v, const struct listed *l, size_t n,
                          int fd, struct error *err)
{
    enum { AHEAD = 8, LINE = 64 };
    const char *known[PAGE_ROWS + AHEAD] = {0};
    for (size_t i = 0; i < n; i++) {
        const uint32_t at = key_set_find(&v->stored, l->hashes[i]);
        if (at != SET_NONE && v->offsets[at] + l->bytes <= v->recent.n)
            known[i] = v->recent.text + v->offsets[at];
    }
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; known[i + AHEAD] && k < l->bytes; k += LINE)
            PREFETCH(known[i + AHEAD] + k);
        if (known[i]) memcpy(v->vectors.text + i * l->bytes, known[i], l->bytes);
    }
    for (size_t i = 0; i < n; i++)
        if (!known[i]) TRY(read_vector(v, l, i, fd, err));
    return ST_OK;
}

/* Sets to[j, i] = from[i, j], for n vectors. */
VECTOR_CLONES
static void transpose(const float *from, size_t n, size_t width, float *to, size_t ld)
{
    const size_t whole_n = n - n % 8, whole_width = width - width % 8;
    for (size_t i = 0; i < whole_n; i += 8)
        for (size_t j = 0; j < whole_width; j += 8)
            transpose_8x8(from + i * width + j, width, to + j * ld + i, ld);
    for (size_t i = 0; i < n; i++)
        for (size_t j = i < whole_n ? whole_width : 0; j < width; j++)
            to[j * ld + i] = from[i * width + j];
}

static void pack_columns(struct buffer *page, const float *vectors, size_t n,
                         size_t width, struct text codes)
{
    const struct column_header header = {.n = (uint32_t)(codes.n / sizeof(uint16_t)),
                                         .n_values = (uint32_t)n,
                                         .code_bytes = sizeof(uint16_t)};
    const size_t begin = page->n;
    for (size_t j = 0; j < width; j++) {
        pack(page, &header, sizeof header);
        pack_space(page, n * sizeof *vectors);
        pack(page, codes.s, codes.n);
    }
    if (page->failed) return;
    const size_t column_bytes =
        sizeof header + packed_size(n * sizeof *vectors) + packed_size(codes.n);
    transpose(vectors, n, width, (void *)(page->text + begin + sizeof header),
              column_bytes / sizeof *vectors);
}

static enum status unpack_feature(struct shared_vectors *v, struct unpacker *u,
                                  size_t width, int fd, struct error *err)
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
    pack_columns(&v->page, read, n, width, codes);
    return ST_OK;
}

static void copy_other_columns(struct shared_vectors *v, struct unpacker *u)
{
    const struct text bytes = unpack_text(u);
    pack(&v->page, bytes.s, bytes.n);
}

enum status shared_vectors_put_back(struct shared_vectors *v, const struct layout *l,
                                    struct text stored, int fd, struct error *err)
{
    struct unpacker u = {stored.s, stored.n, false};
    buffer_clear(&v->page);
    for (size_t f = 0; f < l->schema->n_features; f++) {
        const struct feature_plan *plan = &l->schema->plan->features[f];
        if (!is_shared(plan)) continue;
        copy_other_columns(v, &u);
        TRY(unpack_feature(v, &u, plan->width, fd, err));
    }
    copy_other_columns(v, &u);
    return u.bad || u.left ? ST_DATA : packed_status(&v->page, "a page of rows", err);
}
