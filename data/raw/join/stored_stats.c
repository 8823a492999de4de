/* Serialises list statistics for checkpoints and bundles, and reads them back. */
#include "data/raw/join/stored_stats.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "data/raw/convert/raw_items.h"
#include "data/raw/join/raw_join.h"

/* Returns the number of columns of a side table that is computed from lists (list_stats.h). It has the key, one rate
 * for each list in items.in, and with items.count the number of rows. */
static size_t width_of(const struct join_cfg *join)
{
    return 1 + join->source.items.in.n + (join->source.items.count != NULL);
}

static const char *name_of(const struct join_cfg *join, size_t column)
{
    assert(column < width_of(join));
    const struct items_cfg *items = &join->source.items;
    if (!column) return join->key.text;
    return column <= items->in.n ? items->in.key[column - 1] : items->count;
}

struct source_hash stored_stats_recipe(const struct join_cfg *join)
{
    const struct source_cfg *s = &join->source;
    const uint64_t numbers[] = {s->files.n, s->command.n, s->values ? s->values->decimal : 0,
                                s->values ? s->values->dates : 0};
    struct source_hash h = source_hash_contents();
    raw_items_hash(&h, s);
    source_hash_add(&h, numbers, sizeof numbers);
    bool normalized = s->values && s->values->reading == READ_NORMALIZED;
    if (normalized && s->values->hex_ids) source_hash_text(&h, "hex_ids");
    if (normalized && s->values->typed) source_hash_text(&h, "typed_values");
    if (normalized && !s->values->matches_spelling) source_hash_text(&h, "by value");
    for (size_t i = 0; i < s->files.n; i++) source_hash_text(&h, s->files.v[i]);
    for (size_t i = 0; i < s->command.n; i++) source_hash_text(&h, s->command.v[i]);
    for (size_t i = 0; i < width_of(join); i++) source_hash_text(&h, name_of(join, i));
    source_hash_text(&h, s->where.text ? s->where.text : "");
    source_hash_add(&h, &s->items.smooth, sizeof s->items.smooth);
    return h;
}

/* ---- writing ---- */

static void put_string(struct buffer *b, struct text t)
{
    buffer_add(b, t.s, t.n);
    buffer_add(b, "", 1);
}

static enum status buffer_status(const struct buffer *b, struct error *err)
{
    return b->failed ? mem_error(err, "list statistics", b->n) : ST_OK;
}

static enum status put_files(const struct source_cfg *source, const char *const *files, size_t n, struct buffer *b,
                             struct error *err)
{
    struct raw_form form;
    TRY(raw_convert_form(source, files, n, &form, err));
    buffer_printf(b, "%zu", n);
    buffer_add(b, "", 1);
    for (size_t i = 0; i < n; i++) {
        const struct raw_converted *converted;
        TRY(raw_convert_find(&form, files[i], &converted, err));
        put_string(b, raw_text_of(files[i]));
        buffer_printf(b, "%" PRIu64 " %" PRIu64 " %" PRIu64, converted->bytes, converted->hash.a, converted->hash.b);
        buffer_add(b, "", 1);
    }
    return buffer_status(b, err);
}

enum status stored_stats_put_files(const struct join_cfg *join, struct buffer *out, struct error *err)
{
    const char **files;
    size_t n;
    TRY(raw_expand(&join->source, &files, &n, err));
    enum status st = put_files(&join->source, files, n, out, err);
    mem_free(files);
    return st;
}

static enum status put_rows(const struct raw_join_spec *spec, struct buffer *b, struct error *err)
{
    struct bad_rows ignored = {.max = INFINITY};
    struct raw_join *table;
    TRY(raw_join_create(spec, &ignored, &table, err));
    struct text *cells = mem_array(spec->n + 1, sizeof *cells);
    struct raw_field *fields = mem_array(spec->n + 1, sizeof *fields);
    if (cells && fields)
        for (uint32_t r = 0; r < raw_join_rows(table); r++) {
            put_string(b, raw_join_key(table, r));
            raw_join_get(table, r, cells, fields);
            for (size_t i = 0; i < spec->n; i++) put_string(b, cells[i]);
        }
    b->failed |= !cells || !fields;
    mem_free(cells);
    mem_free(fields);
    raw_join_destroy(table);
    return buffer_status(b, err);
}

enum status stored_stats_put_rows(const struct join_cfg *join, uint64_t limit, struct buffer *out, struct error *err)
{
    size_t width = width_of(join);
    uint64_t used = 0;
    const char **names = mem_array(width, sizeof *names);
    if (!names) return mem_error(err, "list statistics", width * sizeof *names);
    for (size_t i = 0; i < width; i++) {
        names[i] = name_of(join, i);
        put_string(out, raw_text_of(names[i]));
    }
    const struct raw_join_spec spec = {join, names + 1, NULL, width - 1, limit, &used, NULL};
    enum status st = put_rows(&spec, out, err);
    mem_free(names);
    return st;
}

/* ---- reading ---- */

static struct text next_string(const char **at)
{
    struct text t = raw_text_of(*at);
    *at += t.n + 1;
    return t;
}

static bool parse_layout(const struct join_cfg *join, struct stored_stats *k)
{
    const char *at = join->kept;
    size_t n_texts = 0;
    if (!join->n_kept || at[join->n_kept - 1]) return false;
    for (size_t i = 0; i < join->n_kept; i++) n_texts += !at[i];
    k->width = width_of(join);
    k->n_files = strtoull(next_string(&at).s, NULL, 10);
    if (!k->n_files || k->n_files >= n_texts / 2) return false;
    size_t n_cells = n_texts - 1 - 2 * k->n_files;
    if (n_cells % k->width) return false;
    k->n_rows = n_cells / k->width - 1;
    k->file = at;
    for (size_t i = 0; i < 2 * k->n_files; i++) next_string(&at);
    k->names = at;
    for (size_t i = 0; i < k->width; i++)
        if (strcmp(next_string(&at).s, name_of(join, i)) != 0) return false;
    k->row = at;
    return true;
}

enum status stored_stats_open(const struct join_cfg *join, struct stored_stats *out, struct error *err)
{
    if (parse_layout(join, out)) return ST_OK;
    return error_set(err, ST_DATA,
                     "side table with key %s: the statistics of list column %s that are "
                     "stored in the model are damaged",
                     join->key.text, join->source.items.of);
}

struct raw_converted stored_stats_file(struct stored_stats *k)
{
    struct raw_converted converted = {.path = next_string(&k->file).s};
    char *at;
    converted.bytes = strtoull(next_string(&k->file).s, &at, 10);
    converted.hash.a = strtoull(at, &at, 10);
    converted.hash.b = strtoull(at, &at, 10);
    return converted;
}

void stored_stats_row(struct stored_stats *k, const char *const *names, size_t n, struct text *cells)
{
    const char *header = k->names;
    for (size_t c = 0; c < k->width; c++) {
        const char *name = next_string(&header).s;
        struct text cell = next_string(&k->row);
        for (size_t i = 0; i < n; i++)
            if (!strcmp(names[i], name)) cells[i] = cell;
    }
}
