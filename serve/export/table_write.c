/* Streams embedding rows and states of counters into a bundle, and builds each lookup index on
 * the way. */
#include "serve/export/table_write.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "serve/infer/lookup.h"

/* The prefixes of the names of a bundle's sections, the arrays in its file. */
#define TABLE "table"
#define COUNTER "counter"
#define FREQUENT "frequent"

enum {
    DIRECTORY_PIECE = 1 << 12,
    LARGE_BYTES = 4 << 20, /* a table with fewer bytes of keys and rows is read whole in no time */
    INDEX_SHIFT = 6        /* the coarse in-memory index has an entry for each 2^6 of the hash directory */
};

/* The coarse hash index of a large table, or of its frequent rows, while it is built. A zeroed struct means that
 * there is none. */
struct index_output {
    uint32_t *entries; /* [2^bits + 1] entry i + 1 counts the rows whose key's hash begins with i */
    unsigned bits;
};

struct table_output {
    const struct table_source *source;
    struct bundle_writer *file;
    const char *kind, *name;
    size_t dim;
    uint64_t count;               /* the number of the table's rows */
    uint64_t n_rows, state_bytes; /* written so far */
    /* The hash directory, which locates a key's row by the top bits of its hash, is written DIRECTORY_PIECE entries
     * at a time. The piece being built begins at entry first_entry, and rows_before rows precede it. entry_rows
     * counts the rows of each of its entries. */
    uint64_t first_entry;
    uint32_t rows_before, entry_rows[DIRECTORY_PIECE];
    struct index_output index, frequent_index;
    unsigned char *packed; /* scratch: converted rows and their scales, or counter states and their end offsets */
    float *scales;
    uint64_t *ends;
    size_t max_packed, max_scales, max_ends;
};

struct section_name {
    char text[BUNDLE_MAX_NAME + 64];
};

static struct section_name name_of(const char *kind, const char *table, const char *part)
{
    struct section_name name;
    snprintf(name.text, sizeof name.text, "%s/%s/%s", kind, table, part);
    return name;
}

bool table_write_is_large(enum section_type type, size_t dim, uint64_t n_rows)
{
    return n_rows * (sizeof(uint64_t) + dim * section_type_bytes(type)) >= LARGE_BYTES;
}

static bool is_large(const struct table_source *s, size_t t)
{
    return table_write_is_large(s->shape->type, s->shape->dim[t], s->counts[t]);
}

static uint64_t frequent_rows(const struct table_source *s, size_t t)
{
    return s->frequent ? s->frequent[t] : 0;
}

static unsigned index_bits(uint64_t n_rows)
{
    return lookup_bits(n_rows >> INDEX_SHIFT);
}

static size_t index_size(unsigned bits)
{
    return ((size_t)1 << bits) + 1;
}

/* The state of declaring the bundle's sections (arrays) for one table, or for its frequent rows, before they are
 * written. */
struct section_group {
    struct bundle_plan *plan;
    const char *kind, *name;
    bool is_large;
};

static enum status plan_section(const struct section_group *g, const char *part, enum section_type type, size_t rows,
                                size_t cols, struct error *err)
{
    TRY(bundle_plan_add(g->plan, name_of(g->kind, g->name, part).text, type, rows, cols, err));
    return g->is_large ? bundle_plan_checks(g->plan, err) : ST_OK;
}

static enum status plan_keys(const struct section_group *g, uint64_t n, struct error *err)
{
    if (n >= UINT32_MAX)
        return error_set(err, ST_CANTCREATE, "%s %s has %llu keys, but a bundle can hold at most %u", g->kind, g->name,
                         (unsigned long long)n, UINT32_MAX - 1);
    TRY(plan_section(g, "directory", SECTION_U32, lookup_directory_size(n), 0, err));
    return plan_section(g, "keys", SECTION_U64, n, 0, err);
}

static enum status plan_rows(const struct section_group *g, enum section_type type, uint64_t n, size_t dim,
                             struct error *err)
{
    if (g->is_large)
        TRY(bundle_plan_add(g->plan, name_of(g->kind, g->name, "index").text, SECTION_U32, index_size(index_bits(n)), 0,
                            err));
    if (type == SECTION_I8) TRY(plan_section(g, "scales", SECTION_F32, n, 0, err));
    return plan_section(g, "rows", type, n, dim, err);
}

static enum status plan_table(const struct table_source *s, size_t t, struct bundle_plan *plan, struct error *err)
{
    struct section_group g = {plan, TABLE, s->shape->name[t], is_large(s, t)};
    uint64_t n = s->counts[t], n_frequent = frequent_rows(s, t);
    TRY(plan_keys(&g, n, err));
    if (s->has_removed) TRY(plan_section(&g, "removed", SECTION_U8, n, 0, err));
    TRY(plan_rows(&g, s->shape->type, n, s->shape->dim[t], err));
    if (!n_frequent) return ST_OK;
    assert(g.is_large && !s->has_removed);
    g.kind = FREQUENT;
    TRY(plan_section(&g, "keys", SECTION_U64, n_frequent, 0, err));
    return plan_rows(&g, s->shape->type, n_frequent, s->shape->dim[t], err);
}

static enum status plan_counter(const char *name, struct state_size size, struct bundle_plan *plan, struct error *err)
{
    TRY(plan_keys(&(struct section_group){plan, COUNTER, name, false}, size.groups, err));
    TRY(bundle_plan_add(plan, name_of(COUNTER, name, "offsets").text, SECTION_U64, size.groups + 1, 0, err));
    return bundle_plan_add(plan, name_of(COUNTER, name, "states").text, SECTION_U8, size.bytes, 0, err);
}

enum status table_write_plan(const struct table_source *s, struct bundle_plan *plan, struct error *err)
{
    for (size_t t = 0; t < s->shape->n_tables; t++) TRY(plan_table(s, t, plan, err));
    for (size_t c = 0; c < s->shape->n_counters; c++)
        TRY(plan_counter(s->shape->counters[c]->name, s->states.sizes[c], plan, err));
    return ST_OK;
}

static enum status put(struct table_output *t, const char *part, const void *data, size_t bytes, struct error *err)
{
    return bundle_writer_add(t->file, name_of(t->kind, t->name, part).text, data, bytes, err);
}

static enum status put_frequent(struct table_output *t, const char *part, const void *data, size_t bytes,
                                struct error *err)
{
    return bundle_writer_add(t->file, name_of(FREQUENT, t->name, part).text, data, bytes, err);
}

static enum status open_index(struct index_output *index, uint64_t n_rows, struct error *err)
{
    index->bits = index_bits(n_rows);
    index->entries = mem_zeroed(index_size(index->bits), sizeof *index->entries);
    if (index->entries) return ST_OK;
    return mem_error(err, "a table's index", index_size(index->bits) * sizeof(uint32_t));
}

static void add_to_index(const struct index_output *index, const struct row_piece *piece)
{
    for (size_t i = 0; index->entries && i < piece->n; i++)
        index->entries[lookup_entry(hash_mix(piece->keys[i]), index->bits) + 1]++;
}

static enum status write_index(const struct table_output *t, const char *kind, const struct index_output *index,
                               struct error *err)
{
    size_t n = index_size(index->bits);
    if (!index->entries) return ST_OK;
    for (size_t i = 1; i < n; i++) index->entries[i] += index->entries[i - 1];
    return bundle_writer_add(t->file, name_of(kind, t->name, "index").text, index->entries, n * sizeof *index->entries,
                             err);
}

/* Writes the first n entries of the hash directory's current piece, and begins the next piece. */
static enum status write_directory(struct table_output *t, size_t n, struct error *err)
{
    uint32_t starts[DIRECTORY_PIECE], rows = t->rows_before;
    for (size_t i = 0; i < n; i++) {
        starts[i] = rows;
        rows += t->entry_rows[i];
    }
    memset(t->entry_rows, 0, n * sizeof *t->entry_rows);
    t->rows_before = rows;
    t->first_entry += n;
    return put(t, "directory", starts, n * sizeof *starts, err);
}

/* Writes out the finished pieces of the hash directory, until `entry` lies in the piece that is being built. */
static inline enum status reach_entry(struct table_output *t, uint64_t entry, struct error *err)
{
    while (entry >= t->first_entry + DIRECTORY_PIECE) TRY(write_directory(t, DIRECTORY_PIECE, err));
    return ST_OK;
}

static enum status write_keys(struct table_output *t, const uint64_t *keys, size_t n, struct error *err)
{
    unsigned bits = lookup_bits(t->count);
    for (size_t i = 0; i < n; i++) {
        size_t entry = lookup_entry(hash_mix(keys[i]), bits);
        TRY(reach_entry(t, entry, err));
        t->entry_rows[entry % DIRECTORY_PIECE]++;
    }
    t->n_rows += n;
    return put(t, "keys", keys, n * sizeof *keys, err);
}

enum status table_write_rows(struct table_output *t, const struct row_piece *piece, struct error *err)
{
    enum section_type type = t->source->shape->type;
    size_t n = piece->n;
    TRY(write_keys(t, piece->keys, n, err));
    add_to_index(&t->index, piece);
    if (t->source->has_removed) TRY(put(t, "removed", piece->removed, n, err));
    if (type == SECTION_I8) TRY(put(t, "scales", piece->scales, n * sizeof *piece->scales, err));
    return put(t, "rows", piece->rows, n * t->dim * section_type_bytes(type), err);
}

enum status table_write_frequent(struct table_output *t, const struct row_piece *piece, struct error *err)
{
    enum section_type type = t->source->shape->type;
    size_t n = piece->n;
    add_to_index(&t->frequent_index, piece);
    TRY(put_frequent(t, "keys", piece->keys, n * sizeof *piece->keys, err));
    if (type == SECTION_I8) TRY(put_frequent(t, "scales", piece->scales, n * sizeof *piece->scales, err));
    return put_frequent(t, "rows", piece->rows, n * t->dim * section_type_bytes(type), err);
}

enum status table_write_floats(struct table_output *t, const struct row_piece *piece, struct error *err)
{
    enum section_type type = t->source->shape->type;
    size_t width = t->dim * section_type_bytes(type);
    const float *floats = piece->rows;
    const struct bundle_section all = {
        .type = SECTION_F32, .bytes = piece->n * t->dim * sizeof *floats, .data = floats};
    if (!bundle_is_finite(&all))
        return error_set(err, ST_DATA, "table %s contains a number that is not finite", t->name);
    if (type == SECTION_F32) return table_write_rows(t, piece, err);
    TRY(ARRAY_NEED(t->packed, t->max_packed, piece->n * width, t->name, err));
    TRY(ARRAY_NEED(t->scales, t->max_scales, piece->n, t->name, err));
    for (size_t i = 0; i < piece->n; i++)
        lookup_pack(type, floats + i * t->dim, t->dim, t->packed + i * width, &t->scales[i]);
    const struct row_piece packed = {piece->n, piece->keys, piece->removed, t->packed, t->scales};
    return table_write_rows(t, &packed, err);
}

enum status table_write_states(struct table_output *t, const struct state_piece *piece, struct error *err)
{
    size_t bytes = 0;
    for (size_t i = 0; i < piece->n; i++) bytes += piece->states[i].n;
    TRY(ARRAY_NEED(t->packed, t->max_packed, bytes + 1, t->name, err));
    TRY(ARRAY_NEED(t->ends, t->max_ends, piece->n + 1, t->name, err));
    for (size_t i = 0, at = 0; i < piece->n; i++) {
        struct text state = piece->states[i];
        if (state.n) memcpy(t->packed + at, state.s, state.n);
        at += state.n;
        t->ends[i] = t->state_bytes + at;
    }
    t->state_bytes += bytes;
    TRY(write_keys(t, piece->keys, piece->n, err));
    TRY(put(t, "offsets", t->ends, piece->n * sizeof *t->ends, err));
    return put(t, "states", t->packed, bytes, err);
}

uint64_t table_write_left(const struct table_output *t)
{
    assert(t->n_rows <= t->count);
    return t->count - t->n_rows;
}

static enum status write_table(struct table_output *t, row_feed *feed, void *arg, size_t index, struct error *err)
{
    enum status st = feed(arg, index, t, err);
    mem_free(t->packed);
    mem_free(t->scales);
    mem_free(t->ends);
    TRY(st);
    size_t n_entries = lookup_directory_size(t->count);
    TRY(reach_entry(t, n_entries - 1, err));
    return write_directory(t, n_entries - t->first_entry, err);
}

static enum status write_embeddings(struct table_output *t, size_t table, struct error *err)
{
    const struct table_source *s = t->source;
    if (is_large(s, table)) TRY(open_index(&t->index, t->count, err));
    if (frequent_rows(s, table)) TRY(open_index(&t->frequent_index, frequent_rows(s, table), err));
    TRY(write_table(t, s->feed, s->arg, table, err));
    TRY(write_index(t, TABLE, &t->index, err));
    return write_index(t, FREQUENT, &t->frequent_index, err);
}

enum status table_write_all(const struct table_source *s, struct bundle_writer *file, struct error *err)
{
    for (size_t i = 0; i < s->shape->n_tables; i++) {
        struct table_output t = {.source = s,
                                 .file = file,
                                 .kind = TABLE,
                                 .name = s->shape->name[i],
                                 .dim = s->shape->dim[i],
                                 .count = s->counts[i]};
        enum status st = write_embeddings(&t, i, err);
        mem_free(t.index.entries);
        mem_free(t.frequent_index.entries);
        TRY(st);
    }
    for (size_t i = 0; i < s->shape->n_counters; i++) {
        struct table_output t = {.source = s,
                                 .file = file,
                                 .kind = COUNTER,
                                 .name = s->shape->counters[i]->name,
                                 .count = s->states.sizes[i].groups};
        const uint64_t first_offset = 0;
        TRY(put(&t, "offsets", &first_offset, sizeof first_offset, err));
        TRY(write_table(&t, s->states.feed, s->states.arg, i, err));
    }
    return ST_OK;
}
