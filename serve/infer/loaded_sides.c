/* Opens side tables. The shapes of their sections are always checked. The contents need no check for a lookup to
 * stay inside them (data/feature/values/side_table.h). */
#include "serve/infer/loaded_sides.h"

#include <math.h>
#include <stdio.h>

/* Where the sections of one table are. */
struct sections {
    const struct bundle *file;
    char prefix[64];
    bool check, is_dated;
};

/* Whether the key has rows, and their times are finite and rise. */
static bool has_ordered_rows(const struct side_table *t, size_t key)
{
    size_t first = t->first[key], end = t->first[key + 1];
    if (first >= end || end > t->n_rows) return false;
    for (size_t place = first; place < end; place++) {
        if (!isfinite(t->times[place])) return false;
        if (place > first && t->times[place] <= t->times[place - 1]) return false;
    }
    return true;
}

static enum status open_dates(const struct sections *s, struct side_table *t, struct error *err)
{
    const struct bundle_section *first, *times;
    TRY(lookup_section(s->file, s->prefix, "first", SECTION_U32, t->keys.n + 1, 0, &first, err));
    t->first = first->data;
    t->n_rows = t->first[t->keys.n];
    TRY(lookup_section(s->file, s->prefix, "times", SECTION_F64, t->n_rows, 0, &times, err));
    t->times = times->data;
    if (!s->check) return ST_OK;
    for (size_t key = 0; key < t->keys.n; key++)
        if (!has_ordered_rows(t, key))
            return error_set(err, ST_DATA, "%s: %s: the rows of key %zu are out of order", s->file->path, s->prefix,
                             key);
    return ST_OK;
}

static enum status open_cells(const struct sections *s, struct side_table *t, struct error *err)
{
    const struct bundle_section *offsets, *bytes;
    size_t cells = t->n_rows * t->n_cells; /* cannot overflow: it is below 2^32 times 2^16 */
    TRY(lookup_section(s->file, s->prefix, "offsets", SECTION_U64, cells + 1, 0, &offsets, err));
    TRY(lookup_section(s->file, s->prefix, "bytes", SECTION_U8, SIZE_MAX, 0, &bytes, err));
    const uint64_t *begins = offsets->data;
    t->stride = t->n_cells;
    t->offsets = begins;
    t->bytes = bytes->data;
    t->n_bytes = bytes->rows;
    if (!s->check) return ST_OK;
    for (size_t i = 0; i <= cells; i++)
        if (begins[i] > t->n_bytes || (i && begins[i] < begins[i - 1]))
            return error_set(err, ST_DATA, "%s: %s: the offsets are out of order at cell %zu", s->file->path, s->prefix,
                             i);
    return ST_OK;
}

static enum status open_layer(const struct sections *s, struct side_table *t, struct error *err)
{
    TRY(lookup_open_keys(s->file, s->prefix, "hashes", s->check, &t->keys, err));
    t->n_rows = t->keys.n;
    if (s->is_dated) TRY(open_dates(s, t, err));
    return open_cells(s, t, err);
}

enum status loaded_side_layer(const struct bundle *file, size_t join, bool is_dated, struct side_table *t,
                              struct error *err)
{
    struct sections s = {.file = file, .check = true, .is_dated = is_dated};
    snprintf(s.prefix, sizeof s.prefix, "join/%zu", join);
    return open_layer(&s, t, err);
}

enum status loaded_side_open(const struct mtps_model *m, size_t join, bool check, struct side_table *t,
                             struct error *err)
{
    struct sections s = {.is_dated = m->settings->data.joins[join].as_of.text != NULL};
    char hashes[sizeof s.prefix + 16];
    bool is_new;
    snprintf(s.prefix, sizeof s.prefix, "join/%zu", join);
    snprintf(hashes, sizeof hashes, "%s/hashes", s.prefix);
    const struct bundle *oldest = s.file = loaded_side_file(m, hashes, &is_new);
    s.check = check && is_new;
    TRY(open_layer(&s, t, err));
    for (size_t i = m->parts.n_of_rows; i < m->parts.n; i++) {
        s.file = m->parts.v[i]->bundle;
        s.check = check && m->parts.is_new[i];
        if (s.file == oldest || !bundle_find(s.file, hashes)) continue;
        struct side_table *layer = arena_take(m->arena, 1, sizeof *layer);
        if (!layer) return mem_error(err, s.file->path, sizeof *layer);
        layer->n_cells = t->n_cells;
        TRY(open_layer(&s, layer, err));
        t->newer = layer;
        t = layer;
    }
    return ST_OK;
}

const struct bundle *loaded_part_with(const struct mtps_model *m, const char *section)
{
    return m->base ? m->bundle : loaded_side_file(m, section, NULL);
}
