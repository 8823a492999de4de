/* A table's lookup index is built while its keys go by. */
#include "serve/publish/row_part.h"

#include <stdio.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "serve/export/bundle_write.h"
#include "serve/infer/lookup.h"

enum { DIRECTORY_PIECE = 1 << 16 }; /* entries */

struct row_part {
    char path[PATH_MAX];
    const struct row_shape *shape;
    const uint64_t *counts;
    bool has_removed;
    struct bundle_plan plan;
    struct bundle_writer *writer;
    uint64_t n_rows, n_entries; /* of the current table, so far */
    uint32_t directory[DIRECTORY_PIECE];
    size_t n_directory;
    unsigned char *packed; /* converted rows and their scales */
    float *scales;
    size_t max_packed, max_scales;
};

struct section_name {
    char text[BUNDLE_MAX_NAME + 64];
};

static struct section_name name_of(const struct row_part *p, size_t table,
                                   const char *part)
{
    struct section_name name;
    snprintf(name.text, sizeof name.text, "table/%s/%s", p->shape->name[table], part);
    return name;
}

static enum status plan(struct row_part *p, size_t table, const char *part,
                        enum section_type type, size_t rows, size_t cols,
                        struct error *err)
{
    const struct section_name name = name_of(p, table, part);
    return bundle_plan_add(&p->plan, name.text, type, rows, cols, err);
}

static enum status put(struct row_part *p, size_t table, const char *part,
                       const void *data, size_t bytes, struct error *err)
{
    const struct section_name name = name_of(p, table, part);
    return bundle_writer_add(p->writer, name.text, data, bytes, err);
}

static enum status plan_table(struct row_part *p, size_t t, struct error *err)
{
    uint64_t n = p->counts[t];
    if (n >= UINT32_MAX)
        return error_set(err, ST_CANTCREATE,
                         "table %s has %llu rows, but a table in a bundle can hold at "
                         "most %u",
                         p->shape->name[t], (unsigned long long)n, UINT32_MAX - 1);
    TRY(plan(p, t, "directory", SECTION_U32, ((size_t)1 << lookup_bits(n)) + 1, 0, err));
    TRY(plan(p, t, "keys", SECTION_U64, n, 0, err));
    if (p->has_removed) TRY(plan(p, t, "removed", SECTION_U8, n, 0, err));
    if (p->shape->type == SECTION_I8) TRY(plan(p, t, "scales", SECTION_F32, n, 0, err));
    return plan(p, t, "rows", p->shape->type, n, p->shape->dim[t], err);
}

static enum status write_directory(struct row_part *p, size_t table, struct error *err)
{
    size_t bytes = p->n_directory * sizeof *p->directory;
    p->n_directory = 0;
    return put(p, table, "directory", p->directory, bytes, err);
}

/* The entries before `end` that are still open begin at the next row. */
static inline enum status add_entries(struct row_part *p, size_t table, uint64_t end,
                                      struct error *err)
{
    for (; p->n_entries < end; p->n_entries++) {
        p->directory[p->n_directory++] = (uint32_t)p->n_rows;
        if (p->n_directory == DIRECTORY_PIECE) TRY(write_directory(p, table, err));
    }
    return ST_OK;
}

static enum status end_table(struct row_part *p, size_t table, struct error *err)
{
    TRY(add_entries(p, table, ((uint64_t)1 << lookup_bits(p->counts[table])) + 1, err));
    p->n_rows = p->n_entries = 0;
    return write_directory(p, table, err);
}

static enum status begin(struct row_part *p, struct error *err)
{
    TRY(bundle_plan_init(&p->plan, err));
    p->plan.shares = true;
    for (size_t t = 0; t < p->shape->n_tables; t++) TRY(plan_table(p, t, err));
    TRY(bundle_writer_create(p->path, &p->plan, "\"part\": \"rows\"", &p->writer, err));
    for (size_t t = 0; t < p->shape->n_tables; t++)
        if (!p->counts[t]) TRY(end_table(p, t, err));
    return ST_OK;
}

enum status row_part_create(const char *path, const struct row_shape *shape,
                            const uint64_t *counts, bool has_removed,
                            struct row_part **out, struct error *err)
{
    struct row_part *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, path, sizeof *p);
    snprintf(p->path, sizeof p->path, "%s", path);
    p->shape = shape;
    p->counts = counts;
    p->has_removed = has_removed;
    enum status st = begin(p, err);
    if (st != ST_OK) return row_part_finish(p, st, NULL, err);
    *out = p;
    return ST_OK;
}

static size_t row_bytes(const struct row_part *p, size_t table)
{
    return p->shape->dim[table] * section_type_bytes(p->shape->type);
}

enum status row_part_add(struct row_part *p, const struct row_piece *piece,
                         struct error *err)
{
    size_t t = piece->table, n = piece->n;
    unsigned bits = lookup_bits(p->counts[t]);
    if (!n) return ST_OK;
    for (size_t i = 0; i < n; i++, p->n_rows++)
        TRY(add_entries(p, t, lookup_entry(hash_mix(piece->keys[i]), bits) + 1, err));
    TRY(put(p, t, "keys", piece->keys, n * sizeof *piece->keys, err));
    TRY(put(p, t, "rows", piece->rows, n * row_bytes(p, t), err));
    if (p->has_removed) TRY(put(p, t, "removed", piece->removed, n, err));
    if (p->shape->type == SECTION_I8)
        TRY(put(p, t, "scales", piece->scales, n * sizeof *piece->scales, err));
    return p->n_rows == p->counts[t] ? end_table(p, t, err) : ST_OK;
}

enum status row_part_add_floats(struct row_part *p, const struct row_piece *piece,
                                struct error *err)
{
    size_t dim = p->shape->dim[piece->table], width = row_bytes(p, piece->table);
    const float *floats = piece->rows;
    const struct bundle_section all = {
        .type = SECTION_F32, .bytes = piece->n * dim * sizeof *floats, .data = floats};
    if (!bundle_is_finite(&all))
        return error_set(err, ST_DATA, "table %s contains a number that is not finite",
                         p->shape->name[piece->table]);
    if (p->shape->type == SECTION_F32) return row_part_add(p, piece, err);
    TRY(ARRAY_NEED(p->packed, p->max_packed, piece->n * width, p->path, err));
    TRY(ARRAY_NEED(p->scales, p->max_scales, piece->n, p->path, err));
    for (size_t i = 0; i < piece->n; i++)
        lookup_pack(p->shape->type, floats + i * dim, dim, p->packed + i * width,
                    &p->scales[i]);
    struct row_piece packed = *piece;
    packed.rows = p->packed;
    packed.scales = p->scales;
    return row_part_add(p, &packed, err);
}

enum status row_part_finish(struct row_part *p, enum status written,
                            struct stored_part *out, struct error *err)
{
    enum status st = written;
    if (st == ST_OK) {
        out->bytes = bundle_writer_bytes(p->writer);
        st = bundle_writer_finish(p->writer, out->id, err);
    } else {
        bundle_writer_destroy(p->writer);
    }
    if (st != ST_OK) version_folder_discard(p->path);
    bundle_plan_close(&p->plan);
    mem_free(p->packed);
    mem_free(p->scales);
    mem_free(p);
    return st;
}
