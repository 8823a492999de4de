#include "data/writer/row_encoder.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/text/float_text.h"
#include "common/base/text/json_quote.h"
#include "common/base/text/raw_text.h"
#include "data/raw/io/source_gzip.h"
#include "data/raw/parquet/exact_value.h"

struct column_buffers {
    struct buffer ends, values;
};

void row_encoder_close(struct row_encoder *e)
{
    for (size_t i = 0; e->arrays && i < e->table->n_columns; i++) {
        buffer_close(&e->arrays[i].ends);
        buffer_close(&e->arrays[i].values);
    }
    mem_free(e->arrays);
    buffer_close(&e->lines);
    buffer_close(&e->bytes);
}

static enum row_format format_of(const struct row_encoder *e)
{
    return e->table->form.format;
}

/* ---- text formats ---- */

static void put_bytes(void *lines, const char *bytes, size_t n)
{
    buffer_add(lines, bytes, n);
}

static void put_char(struct row_encoder *e, char c)
{
    buffer_add(&e->lines, &c, 1);
}

static char separator_of(const struct row_encoder *e)
{
    return format_of(e) == ROWS_TSV ? '\t' : ',';
}

static void put_text(struct row_encoder *e, struct text t, enum row_type type)
{
    if (format_of(e) == ROWS_JSONL) {
        e->not_utf8 |= !json_quote(t, JSON_QUOTE_VALID, put_bytes, &e->lines);
        return;
    }
    const bool is_padded = type == ROW_ID && t.n && (t.s[0] == ' ' || t.s[t.n - 1] == ' ');
    csv_quote(t, is_padded ? (char)' ' : separator_of(e), e->table->form.quoting, put_bytes, &e->lines);
}

static void put_floats(struct row_encoder *e, const float *values, size_t n)
{
    const char separator = separator_of(e);
    char *at = n ? buffer_extend(&e->lines, n * FLOAT_TEXT_BYTES) : NULL;
    if (!at) return;
    for (size_t i = 0; i < n; i++) {
        if (isfinite(values[i]))
            at += float_text(values[i], at);
        else if (format_of(e) == ROWS_JSONL)
            at = stpcpy(at, "null");
        *at++ = separator;
    }
    at[-1] = '\0';
    e->lines.n = (size_t)(at - 1 - e->lines.text);
}

static void put_whole(struct row_encoder *e, uint64_t value)
{
    char digits[20];
    size_t at = sizeof digits;
    do digits[--at] = (char)('0' + value % 10);
    while (value /= 10);
    buffer_add(&e->lines, digits + at, sizeof digits - at);
}

static void begin_field(struct row_encoder *e, const struct row_column *c)
{
    const bool is_json = format_of(e) == ROWS_JSONL;
    const bool has_no_field = c->type == ROW_VECTOR && !c->width && !is_json;
    if (e->column && !has_no_field) put_char(e, separator_of(e));
    if (!is_json) return;
    if (!e->column) put_char(e, '{');
    put_text(e, raw_text_of(c->name), ROW_TEXT);
    put_char(e, ':');
}

static void end_line(struct row_encoder *e)
{
    if (e->lines.n == e->line_start) buffer_puts(&e->lines, "\"\"");
    buffer_puts(&e->lines, format_of(e) == ROWS_JSONL ? "}\n" : "\n");
    e->line_start = e->lines.n;
}

/* ---- Parquet ---- */

static void add_to_array(struct row_encoder *e, const void *bytes, size_t n)
{
    if (e->arrays && n) buffer_add(&e->arrays[e->column].values, bytes, n);
}

static void add_utf8(struct row_encoder *e, struct text t)
{
    size_t added = 0;
    for (size_t i = raw_text_is_ascii(t) ? t.n : 0; i < t.n;) {
        const size_t n = raw_text_character((struct text){t.s + i, t.n - i});
        i += n;
        if (n) continue;
        add_to_array(e, t.s + added, i - added);
        add_to_array(e, "\xEF\xBF\xBD", 3);
        added = ++i;
        e->not_utf8 = true;
    }
    if (added < t.n) add_to_array(e, t.s + added, t.n - added);
}

/* For Parquet, appends the offset at which the current column's latest text or list ends. The offset counts elements
 * of `size` bytes. It does nothing for other formats. */
static void add_end(struct row_encoder *e, size_t size)
{
    if (!e->arrays) return;
    struct column_buffers *a = &e->arrays[e->column];
    const int32_t end = (int32_t)(a->values.n / size);
    a->ends.failed |= a->values.n / size > INT32_MAX;
    buffer_add(&a->ends, &end, sizeof end);
}

static void move_buffer(struct row_encoder *e, struct buffer *from)
{
    const uint64_t n = from->n;
    e->bytes.failed |= from->failed;
    buffer_add(&e->bytes, &n, sizeof n);
    if (n) buffer_add(&e->bytes, from->text, n);
    buffer_clear(from);
}

static void end_arrays(struct row_encoder *e)
{
    const uint64_t head[] = {e->n_rows, e->has_missing};
    if (!e->n_rows || !e->arrays) return;
    buffer_add(&e->bytes, head, sizeof head);
    for (size_t i = 0; i < e->table->n_columns; i++) {
        move_buffer(e, &e->arrays[i].ends);
        move_buffer(e, &e->arrays[i].values);
    }
    e->n_rows = 0;
    e->has_missing = false;
}

/* ---- values ---- */

static const struct row_column *begin_value(struct row_encoder *e)
{
    const struct row_column *c = &e->table->columns[e->column];
    if (format_of(e) != ROWS_PARQUET) {
        begin_field(e, c);
    } else if (!e->arrays) {
        e->arrays = mem_zeroed(e->table->n_columns, sizeof *e->arrays);
        e->bytes.failed |= !e->arrays;
    }
    return c;
}

static void end_value(struct row_encoder *e)
{
    if (++e->column < e->table->n_columns) return;
    e->column = 0;
    if (format_of(e) == ROWS_PARQUET)
        e->n_rows++;
    else
        end_line(e);
}

void row_encoder_text(struct row_encoder *e, struct text value)
{
    const enum row_type type = begin_value(e)->type;
    assert(type == ROW_TEXT || type == ROW_ID || type == ROW_COPY);
    if (format_of(e) == ROWS_PARQUET) {
        if (type == ROW_COPY && exact_value_is(value))
            add_to_array(e, value.s, value.n);
        else
            add_utf8(e, value);
        add_end(e, 1);
    } else {
        put_text(e, value, type);
    }
    end_value(e);
}

void row_encoder_whole(struct row_encoder *e, uint64_t value)
{
    assert(e->table->columns[e->column].type == ROW_COUNT || e->table->columns[e->column].type == ROW_KEY);
    begin_value(e);
    if (format_of(e) == ROWS_PARQUET)
        add_to_array(e, &value, sizeof value);
    else
        put_whole(e, value);
    end_value(e);
}

void row_encoder_floats(struct row_encoder *e, const float *values)
{
    const struct row_column *c = begin_value(e);
    const bool is_vector = c->type == ROW_VECTOR, has_brackets = is_vector && format_of(e) == ROWS_JSONL;
    const size_t n = is_vector ? c->width : 1;
    assert(is_vector || c->type == ROW_FLOAT);
    if (format_of(e) == ROWS_PARQUET) {
        bool has_missing = false;
        for (size_t i = 0; i < n; i++) has_missing |= !isfinite(values[i]);
        e->has_missing |= has_missing;
        add_to_array(e, values, n * sizeof *values);
        if (is_vector) add_end(e, sizeof *values);
    } else {
        if (has_brackets) put_char(e, '[');
        put_floats(e, values, n);
        if (has_brackets) put_char(e, ']');
    }
    end_value(e);
}

/* ---- blocks ---- */

static void put_vector_names(struct row_encoder *e, const struct row_column *c)
{
    struct buffer name = {0};
    for (size_t i = 0; i < c->width; i++) {
        buffer_clear(&name);
        buffer_printf(&name, "%s%s%zu", c->prefix ? c->prefix : c->name, c->prefix ? "" : "_", i);
        e->lines.failed |= name.failed;
        if (i) put_char(e, separator_of(e));
        put_text(e, (struct text){name.text, name.n}, ROW_TEXT);
    }
    buffer_close(&name);
}

void row_encoder_header(struct row_encoder *e)
{
    for (size_t i = 0; row_form_is_delimited(&e->table->form) && i < e->table->n_columns; i++) {
        const struct row_column *c = begin_value(e);
        if (c->type == ROW_VECTOR)
            put_vector_names(e, c);
        else
            put_text(e, raw_text_of(c->name), ROW_TEXT);
        end_value(e);
    }
}

void row_encoder_end_block(struct row_encoder *e)
{
    end_arrays(e);
    e->bytes.failed |= e->lines.failed;
    if (e->table->form.compression == ROWS_GZIP)
        source_gzip_compress(e->lines.text, e->lines.n, &e->bytes);
    else if (e->lines.n)
        buffer_add(&e->bytes, e->lines.text, e->lines.n);
    buffer_clear(&e->lines);
    e->line_start = 0;
}
