/* Reads a catalogue's arrays. Changed rows are applied when a version is opened, so that requests read plain arrays. */
#include "serve/infer/recommend/catalogue_rows.h"

#include <string.h>

#include "serve/infer/lookup.h"

static enum status open_rows(const struct bundle *b, const char *prefix, size_t n_cells, bool has_lately,
                             struct loaded_catalogue *c, struct error *err)
{
    const struct bundle_section *counts, *offsets, *bytes, *lately = NULL;
    TRY(lookup_section(b, prefix, "counts", SECTION_U32, SIZE_MAX, 0, &counts, err));
    TRY(lookup_section(b, prefix, "offsets", SECTION_U64, counts->rows * n_cells + 1, 0, &offsets, err));
    TRY(lookup_section(b, prefix, "bytes", SECTION_U8, SIZE_MAX, 0, &bytes, err));
    if (has_lately) TRY(lookup_section(b, prefix, "lately", SECTION_F32, counts->rows, 0, &lately, err));
    c->lately = lately ? lately->data : NULL;
    c->counts = counts->data;
    c->cells = (struct side_table){.n_rows = counts->rows,
                                   .n_cells = n_cells,
                                   .stride = n_cells,
                                   .offsets = offsets->data,
                                   .bytes = bytes->data,
                                   .n_bytes = bytes->rows};
    return ST_OK;
}

enum status catalogue_rows_open(const struct bundle *file, size_t n_cells, struct loaded_catalogue *c,
                                struct error *err)
{
    const struct bundle_section *erased = bundle_find(file, CATALOGUE_MEMBER "/erased");
    const bool has_lately = bundle_find(file, CATALOGUE_MEMBER "/lately") != NULL;
    TRY(open_rows(file, CATALOGUE_MEMBER, n_cells, has_lately, c, err));
    if (!erased) return ST_OK;
    TRY(lookup_section(file, CATALOGUE_MEMBER, "erased", SECTION_U64, SIZE_MAX, 0, &erased, err));
    c->erased = erased->data;
    c->n_erased = erased->rows;
    return ST_OK;
}

/* The arrays of a catalogue while its changed rows are merged in. */
struct merged_rows {
    uint32_t *counts;
    float *lately;
    uint64_t *offsets;
    char *bytes;
    size_t n, n_bytes, max_bytes;
};

/* Appends the items [first, end) of the catalogue `from`, with their cells and popularity counts, to the merged
 * catalogue. False if `from` is damaged: it has fewer items, or the offsets of its cells point outside its bytes. */
static bool append(struct merged_rows *to, const struct loaded_catalogue *from, size_t first, size_t end)
{
    const size_t width = from->cells.n_cells, n = end - first;
    if (first == end) return true;
    if (first > end || end > from->cells.n_rows) return false;
    const uint64_t *offsets = (const uint64_t *)from->cells.offsets + first * width;
    const uint64_t begin = offsets[0], stop = offsets[n * width];
    if (begin > stop || stop > from->cells.n_bytes || stop - begin > to->max_bytes - to->n_bytes) return false;
    memcpy(to->counts + to->n, from->counts + first, n * sizeof *to->counts);
    memcpy(to->lately + to->n, from->lately + first, n * sizeof *to->lately);
    memcpy(to->bytes + to->n_bytes, from->cells.bytes + begin, stop - begin);
    for (size_t i = 1; i <= n * width; i++) to->offsets[to->n * width + i] = offsets[i] - begin + to->n_bytes;
    to->n += n;
    to->n_bytes += stop - begin;
    return true;
}

static bool merge(struct merged_rows *to, const struct loaded_catalogue *old, const struct loaded_catalogue *changed,
                  const uint32_t *places)
{
    to->offsets[0] = 0;
    if (!old->lately || !changed->lately) return false;
    for (size_t i = 0; i < changed->cells.n_rows; i++)
        if (!append(to, old, to->n, places[i]) || !append(to, changed, i, i + 1)) return false;
    return to->n >= old->cells.n_rows || append(to, old, to->n, old->cells.n_rows);
}

enum status catalogue_rows_change(const struct bundle *file, struct arena *arena, struct loaded_catalogue *c,
                                  struct error *err)
{
    const struct bundle_section *places;
    struct loaded_catalogue changed = {0};
    if (!bundle_find(file, CATALOGUE_PLACES)) return ST_OK;
    TRY(open_rows(file, CATALOGUE_CHANGED, c->cells.n_cells, true, &changed, err));
    TRY(lookup_section(file, CATALOGUE_CHANGED, "places", SECTION_U32, changed.cells.n_rows, 0, &places, err));
    const size_t most = c->cells.n_rows + changed.cells.n_rows;
    struct merged_rows all = {.max_bytes = c->cells.n_bytes + changed.cells.n_bytes};
    ARENA_WITH(mem_huge, arena, all.counts, most);
    ARENA_WITH(mem_huge, arena, all.lately, most);
    ARENA_WITH(mem_huge, arena, all.offsets, most * c->cells.n_cells + 1);
    ARENA_WITH(mem_huge, arena, all.bytes, all.max_bytes);
    TRY(arena_status(arena, "the catalogue", err));
    if (!merge(&all, c, &changed, places->data))
        return error_set(err, ST_DATA, "%s: " CATALOGUE_CHANGED ": the rows do not fit the catalogue", file->path);
    c->counts = all.counts;
    c->lately = all.lately;
    c->cells.n_rows = all.n;
    c->cells.offsets = all.offsets;
    c->cells.bytes = all.bytes;
    c->cells.n_bytes = all.n_bytes;
    return ST_OK;
}
