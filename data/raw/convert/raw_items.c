/* Writes a CSV row for each item of a list column. */
#include "data/raw/convert/raw_items.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/containers/buffer.h"
#include "common/base/order.h"
#include "common/base/text/nearest.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "data/raw/raw_reader.h"

enum { FLUSH_BYTES = 1 << 16 };

struct source_cfg raw_items_source(const struct source_cfg *rows)
{
    struct source_cfg s = *rows;
    s.format = SOURCE_CSV;
    s.columns = s.command = (struct list_cfg){0};
    s.header = true;
    s.delimiter = ",";
    s.skip_lines = 0;
    s.encoding = ENCODING_UTF8;
    s.quotes = QUOTES_DOUBLE;
    s.backslash = s.short_rows = s.skip_empty_rows = false;
    s.items.rows = rows;
    return s;
}

static void hash_list(struct source_hash *h, const struct list_cfg *list)
{
    source_hash_add(h, &list->n, sizeof list->n);
    for (size_t i = 0; i < list->n; i++) source_hash_text(h, list->v[i]);
}

void raw_items_hash(struct source_hash *h, const struct source_cfg *rows)
{
    const struct items_cfg *items = &rows->items;
    char text[256];
    snprintf(text, sizeof text, "items %d %d %zu %d %d %d %d %d %d", (int)rows->format, rows->header, rows->skip_lines,
             rows->trim, (int)rows->encoding, (int)rows->quotes, rows->backslash, rows->short_rows,
             values_normalized(rows->values));
    source_hash_text(h, text);
    if (rows->skip_empty_rows) source_hash_text(h, "skip empty rows");
    source_hash_text(h, rows->delimiter ? rows->delimiter : "");
    hash_list(h, &rows->columns);
    hash_list(h, &rows->missing);
    source_hash_text(h, items->of);
    source_hash_text(h, items->split);
    source_hash_text(h, items->name);
    for (size_t i = 0; i < items->in.n; i++) {
        source_hash_text(h, items->in.key[i]);
        source_hash_text(h, items->in.value[i]);
    }
}

/* The hashed ids of a list, sorted for binary search. */
struct ids {
    uint64_t *v;
    size_t n, capacity;
};

struct items_writer {
    struct source_cfg rows; /* the source without `items` */
    const struct items_cfg *items;
    const char *file;
    struct raw_names columns; /* columns of the file */
    const char **names;       /* [n] input columns: the exploded list, the lists of items.in, then the others */
    size_t n, n_lists;
    struct raw_reader *reader;
    struct ids *in;  /* [n_lists] the ids in each list column of the current row; in[0] is unused */
    char *unescaped; /* scratch in which values_next() unescapes a list's item */
    size_t unescaped_capacity;
    struct buffer row_tail, out; /* the cells that all items of a row repeat; output not yet sent */
    raw_sink *sink;
    void *arg;
    /* The search of raw_items_origin() for the origin of one output line. */
    uint64_t lines_left; /* output lines still to come until the one that is searched for */
    uint64_t origin;     /* the input line that gave the wanted output line; 0 until it is reached */
};

/* ---- columns ---- */

static enum status no_list(const struct items_writer *w, const char *file, const char *name, struct error *err)
{
    config_fail(err, w->rows.at, "items: %s has no column '%s'", file, name);
    const char *near = nearest_word(name, w->columns.v, w->columns.n);
    if (near) return error_hint(err, ST_USAGE, "did you mean '%s'?", near);
    return error_hint(err, ST_USAGE,
                      "if this file has no list column, turn `items` off, for example "
                      "with --set %s.items=null",
                      w->rows.key ? w->rows.key : "data.train");
}

/* Whether the output drops this input column: it is a list column, or has a new column's name. */
static bool is_replaced(const struct items_writer *w, const char *name)
{
    bool replaced = !strcmp(name, w->items->name);
    for (size_t i = 0; i < w->n_lists; i++) replaced |= !strcmp(name, w->names[i]);
    for (size_t i = 0; i < w->items->in.n; i++) replaced |= !strcmp(name, w->items->in.key[i]);
    return replaced;
}

/* Whether an output column of `items.in` is left out. Such a column says whether the item is in another list, such
 * as `liked`. It is left out if it is named after that list and the file lacks the list, as unlabelled rows for
 * scoring do. A reader that needs the column then reports it like any other missing label. */
static bool is_absent(const struct items_writer *w, size_t indicator)
{
    const char *list = w->items->in.value[indicator];
    return !strcmp(list, w->items->in.key[indicator]) && raw_names_find(&w->columns, raw_text_of(list)) == SIZE_MAX;
}

static enum status list_columns(struct items_writer *w, const char *file, struct error *err)
{
    const struct raw_wanted want = {.source = &w->rows};
    TRY(raw_reader_names(&want, &w->columns, err));
    w->n_lists = 1 + w->items->in.n;
    w->names = mem_array(w->n_lists + w->columns.n, sizeof *w->names);
    w->in = mem_zeroed(w->n_lists, sizeof *w->in);
    if (!w->names || !w->in) return mem_error(err, "items", w->columns.n * sizeof *w->names);
    for (size_t i = 0; i < w->n_lists; i++) {
        if (i && is_absent(w, i - 1)) continue;
        const char *name = w->names[w->n++] = i ? w->items->in.value[i - 1] : w->items->of;
        if (raw_names_find(&w->columns, raw_text_of(name)) == SIZE_MAX) return no_list(w, file, name, err);
    }
    w->n_lists = w->n;
    for (size_t i = 0; i < w->columns.n; i++)
        if (!is_replaced(w, w->columns.v[i])) w->names[w->n++] = w->columns.v[i];
    return ST_OK;
}

/* ---- text ---- */

static void put_cell(struct buffer *b, struct text t)
{
    bool plain = true;
    for (size_t i = 0; i < t.n && plain; i++) plain = !strchr(",\"\n\r", t.s[i]);
    if (plain) {
        buffer_add(b, t.s, t.n);
        return;
    }
    buffer_puts(b, "\"");
    for (size_t i = 0; i < t.n; i++) {
        if (t.s[i] == '"') buffer_puts(b, "\"");
        buffer_add(b, t.s + i, 1);
    }
    buffer_puts(b, "\"");
}

static void put_header(struct items_writer *w)
{
    put_cell(&w->out, raw_text_of(w->items->name));
    for (size_t i = 0; i < w->items->in.n; i++) {
        if (is_absent(w, i)) continue;
        buffer_puts(&w->out, ",");
        put_cell(&w->out, raw_text_of(w->items->in.key[i]));
    }
    for (size_t i = w->n_lists; i < w->n; i++) {
        buffer_puts(&w->out, ",");
        put_cell(&w->out, raw_text_of(w->names[i]));
    }
    buffer_puts(&w->out, "\n");
}

static enum status flush(struct items_writer *w, size_t threshold, struct error *err)
{
    if (w->out.failed || w->row_tail.failed) return mem_error(err, "items", w->out.capacity);
    if (w->out.n < threshold) return ST_OK;
    size_t n = w->out.n;
    w->out.n = 0;
    return n ? w->sink(w->arg, w->out.text, n, err) : ST_OK;
}

/* ---- rows ---- */

static uint64_t id_of(const struct items_writer *w, struct text item)
{
    char buf[VALUES_ID];
    item = values_id_by(w->rows.values, item, buf);
    return hash_id(item.s, item.n);
}

static enum status read_ids(struct items_writer *w, const struct raw_field *f, struct ids *ids, struct error *err)
{
    struct text item;
    ids->n = 0;
    if (!f->n) return ST_OK;
    TRY(ARRAY_NEED(w->unescaped, w->unescaped_capacity, f->v[0].n, "items", err));
    struct values_items i = values_items(f->v[0], w->items->split);
    while (values_next(&i, w->unescaped, &item)) {
        TRY(ARRAY_NEED(ids->v, ids->capacity, ids->n + 1, "items", err));
        ids->v[ids->n++] = id_of(w, item);
    }
    if (ids->n) qsort(ids->v, ids->n, sizeof *ids->v, order_u64);
    return ST_OK;
}

static enum status write_row(struct items_writer *w, const struct raw_field *fields, struct error *err)
{
    const struct list_cfg *missing = &w->rows.missing;
    struct text item;
    if (!fields[0].n) return ST_OK;
    for (size_t i = 1; i < w->n_lists; i++) TRY(read_ids(w, &fields[i], &w->in[i], err));
    w->row_tail.n = 0;
    for (size_t i = w->n_lists; i < w->n; i++) {
        buffer_puts(&w->row_tail, ",");
        if (fields[i].n)
            put_cell(&w->row_tail, fields[i].v[0]);
        else if (missing->n)
            put_cell(&w->row_tail, raw_text_of(missing->v[0]));
    }
    TRY(ARRAY_NEED(w->unescaped, w->unescaped_capacity, fields[0].v[0].n, "items", err));
    struct values_items items = values_items(fields[0].v[0], w->items->split);
    while (values_next(&items, w->unescaped, &item)) {
        uint64_t id = id_of(w, item);
        put_cell(&w->out, item);
        for (size_t i = 1; i < w->n_lists; i++) {
            const struct ids *in = &w->in[i];
            bool is_in = in->n && bsearch(&id, in->v, in->n, sizeof id, order_u64);
            buffer_puts(&w->out, is_in ? ",1" : ",0");
        }
        if (w->row_tail.n) buffer_add(&w->out, w->row_tail.text, w->row_tail.n);
        buffer_puts(&w->out, "\n");
        TRY(flush(w, FLUSH_BYTES, err));
    }
    return ST_OK;
}

static enum status write_all(struct items_writer *w, const char *file, struct error *err)
{
    struct bad_rows none = {.max = 0};
    bool got = true;
    TRY(list_columns(w, file, err));
    const struct raw_wanted want = {.source = &w->rows, .names = w->names, .n = w->n, .keeps_spelling = true};
    enum status st = raw_reader_open(&want, &none, &w->reader, err);
    put_header(w);
    while (st == ST_OK && !w->origin) {
        st = raw_reader_next(w->reader, &got, err);
        if (st != ST_OK || !got) break;
        st = write_row(w, raw_reader_fields(w->reader), err);
        if (st == ST_OK && w->lines_left) st = flush(w, 0, err);
    }
    return st == ST_OK ? flush(w, 0, err) : st;
}

static enum status explode(struct items_writer *w, const struct source_cfg *rows, const char *file, struct error *err)
{
    assert(rows->items.given);
    w->rows = *rows;
    w->items = &rows->items;
    w->file = file;
    w->rows.items = (struct items_cfg){0};
    w->rows.where = (struct text_cfg){0};
    w->rows.files = (struct list_cfg){&w->file, 1, rows->files.at};
    w->rows.as_listed = true;
    enum status st = write_all(w, file, err);
    raw_reader_close(w->reader);
    raw_names_close(&w->columns);
    for (size_t i = 0; w->in && i < w->n_lists; i++) mem_free(w->in[i].v);
    mem_free(w->in);
    mem_free(w->names);
    mem_free(w->unescaped);
    buffer_close(&w->row_tail);
    buffer_close(&w->out);
    return st;
}

enum status raw_items_write(const struct source_cfg *rows, const char *file, raw_sink *sink, void *arg,
                            struct error *err)
{
    struct items_writer w = {.sink = sink, .arg = arg};
    return explode(&w, rows, file, err);
}

static enum status count_lines(void *arg, const char *bytes, size_t n, struct error *err)
{
    struct items_writer *w = arg;
    (void)err;
    for (size_t i = 0; i < n && w->lines_left; i++) w->lines_left -= bytes[i] == '\n';
    if (!w->lines_left) w->origin = raw_reader_line(w->reader);
    return ST_OK;
}

uint64_t raw_items_origin(const struct source_cfg *rows, const char *file, uint64_t line)
{
    struct items_writer w = {.sink = count_lines, .arg = &w, .lines_left = line};
    struct error unheeded;
    return explode(&w, rows, file, &unheeded) == ST_OK ? w.origin : 0;
}
