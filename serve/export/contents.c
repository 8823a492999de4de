/* Plans and writes the sections of a bundle. Everything but the embedding rows is in memory, and goes into the plan
 * with its data. */
#include "serve/export/contents.h"

#include <stdio.h>
#include <string.h>

#include "common/store/ckpt/state_parts.h"
#include "data/prepared/fit/lists.h"
#include "serve/infer/counter_states.h"
#include "serve/infer/recommend/catalogue_rows.h"

enum { SIDE_NAME = 64, OFFSETS_AT_ONCE = 512 };

static enum status plan_array(struct bundle_plan *p, const char *prefix, const struct named_array *a, struct error *err)
{
    static const enum section_type types[DTYPE_COUNT] = {SECTION_U8,  SECTION_U32, SECTION_U64,
                                                         SECTION_I64, SECTION_F32, SECTION_F64};
    size_t cols = a->cols ? a->cols : 1, size = dtype_bytes(a->type);
    const char *name = arena_printf(&p->arena, "%s/%s", prefix, a->name);
    /* A section has no padding between its rows. */
    bool is_padded = a->stride && a->stride != cols;
    char *packed = is_padded ? arena_take(&p->arena, a->rows * cols + 1, size) : NULL;
    TRY(arena_status(&p->arena, a->name, err));
    if (is_padded)
        for (size_t r = 0; r < a->rows; r++)
            memcpy(packed + r * cols * size, (const char *)a->data + r * a->stride * size, cols * size);
    return bundle_plan_put(p, name, types[a->type], a->rows, a->cols, is_padded ? packed : a->data, err);
}

static const char *side_section(const struct side_contents *s, const char *array, char name[SIDE_NAME])
{
    snprintf(name, SIDE_NAME, "join/%zu/%s", s->join, array);
    return name;
}

/* Returns the bytes of all cells of a row, which lie one after another. */
static struct text cells_of(const struct side_table *t, size_t row)
{
    uint64_t begin = side_table_offset(t, row * t->stride);
    uint64_t end = side_table_offset(t, row * t->stride + t->n_cells);
    return (struct text){t->bytes + begin, (size_t)(end - begin)};
}

static enum status plan_side(struct bundle_plan *p, const struct side_contents *s, struct error *err)
{
    const struct side_table *t = s->table;
    char name[SIDE_NAME];
    snprintf(name, sizeof name, "state/" LISTS_PREFIX "%zu", s->join);
    if (s->lists) TRY(bundle_plan_put(p, name, SECTION_U8, s->lists_bytes, 0, s->lists, err));
    if (!t) return ST_OK;
    size_t n_bytes = 0;
    for (size_t row = 0; row < t->n_rows; row++) n_bytes += cells_of(t, row).n;
    const struct {
        const char *name;
        enum section_type type;
        size_t n;
        const void *data; /* the section's bytes; NULL if they are streamed */
    } arrays[] = {{"directory", SECTION_U32, lookup_directory_size(t->keys.n), t->keys.directory},
                  {"hashes", SECTION_U64, t->keys.n, t->keys.keys},
                  {"offsets", SECTION_U64, t->n_rows * t->n_cells + 1, NULL},
                  {"bytes", SECTION_U8, n_bytes, NULL}};
    for (size_t i = 0; i < sizeof arrays / sizeof *arrays; i++)
        TRY(bundle_plan_put(p, side_section(s, arrays[i].name, name), arrays[i].type, arrays[i].n, 0, arrays[i].data,
                            err));
    if (!side_table_is_dated(t)) return ST_OK;
    TRY(bundle_plan_put(p, side_section(s, "first", name), SECTION_U32, t->keys.n + 1, 0, t->first, err));
    return bundle_plan_put(p, side_section(s, "times", name), SECTION_F64, t->n_rows, 0, t->times, err);
}

static enum status plan_catalogue(struct bundle_plan *p, const struct catalogue_contents *c, struct error *err)
{
    const struct {
        const char *name;
        enum section_type type;
        bool is_there;
        size_t n;
        const void *data;
    } arrays[] = {{"counts", SECTION_U32, true, c->n, c->counts},
                  {"lately", SECTION_F32, c->lately != NULL, c->n, c->lately},
                  {"places", SECTION_U32, c->places != NULL, c->n, c->places},
                  {"erased", SECTION_U64, c->n_erased > 0, c->n_erased, c->erased},
                  {"offsets", SECTION_U64, true, c->n * c->n_columns + 1, c->offsets},
                  {"bytes", SECTION_U8, true, c->bytes.n, c->bytes.text}};
    for (size_t i = 0; i < sizeof arrays / sizeof *arrays; i++) {
        char name[SIDE_NAME];
        snprintf(name, sizeof name, "%s/%s", c->places ? CATALOGUE_CHANGED : CATALOGUE_MEMBER, arrays[i].name);
        if (arrays[i].is_there) TRY(bundle_plan_put(p, name, arrays[i].type, arrays[i].n, 0, arrays[i].data, err));
    }
    return ST_OK;
}

static enum status plan_all(struct bundle_plan *p, const struct contents *c, struct error *err)
{
    const struct dense_arrays *d = &c->dense;
    for (size_t i = 0; i < d->n_state; i++)
        if (state_is_served(d->state[i].name)) TRY(plan_array(p, "state", &d->state[i], err));
    for (size_t i = 0; i < d->n_tensors; i++) TRY(plan_array(p, "tensor", &d->tensors[i], err));
    for (size_t i = 0; i < c->n_sides; i++) TRY(plan_side(p, &c->sides[i], err));
    if (c->catalogue && c->catalogue->n_columns) TRY(plan_catalogue(p, c->catalogue, err));
    if (c->counters_until) TRY(bundle_plan_put(p, COUNTERS_UNTIL_SECTION, SECTION_F64, 1, 0, c->counters_until, err));
    TRY(packed_write_plan(c->packed, p, err));
    return c->rows ? table_write_plan(c->rows, p, err) : ST_OK;
}

/* Writes the rows of a side table in the order of their keys, straight from where they lie. */
static enum status stream_side(const struct side_contents *s, struct bundle_writer *w, struct error *err)
{
    const struct side_table *t = s->table;
    char offsets_name[SIDE_NAME], bytes_name[SIDE_NAME];
    side_section(s, "offsets", offsets_name);
    side_section(s, "bytes", bytes_name);
    uint64_t offsets[OFFSETS_AT_ONCE] = {0}, end = 0;
    size_t n = 1; /* the first cell begins at 0 */
    for (size_t place = 0; place < t->n_rows; place++) {
        size_t row = side_table_row(t, place);
        struct text cells = cells_of(t, row);
        if (cells.n) TRY(bundle_writer_add(w, bytes_name, cells.s, cells.n, err));
        for (size_t c = 0; c < t->n_cells; c++) {
            if (n == OFFSETS_AT_ONCE) {
                TRY(bundle_writer_add(w, offsets_name, offsets, sizeof offsets, err));
                n = 0;
            }
            end += side_table_cell(t, row, c).n;
            offsets[n++] = end;
        }
    }
    return bundle_writer_add(w, offsets_name, offsets, n * sizeof *offsets, err);
}

static enum status stream_all(const void *contents, struct bundle_writer *w, struct error *err)
{
    const struct contents *c = contents;
    for (size_t i = 0; i < c->n_sides; i++)
        if (c->sides[i].table) TRY(stream_side(&c->sides[i], w, err));
    TRY(packed_write_all(c->packed, w, err));
    return c->rows ? table_write_all(c->rows, w, err) : ST_OK;
}

enum status contents_write(const struct contents *c, const char *path, struct stored_part *out, struct error *err)
{
    struct bundle_plan plan = {.shares = c->shares};
    enum status st = plan_all(&plan, c, err);
    if (st == ST_OK) st = bundle_write(path, &plan, c->head, stream_all, c, out, err);
    bundle_plan_close(&plan);
    return st;
}
