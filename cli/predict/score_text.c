#include "cli/predict/score_text.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text/float_text.h"
#include "common/base/text/json_quote.h"
#include "common/base/text/raw_text.h"
#include "data/raw/io/source_gzip.h"

struct score_text score_text_for(const char *path, enum score_format format, enum csv_quote_mode quoting)
{
    const char *suffix = strrchr(path, '.');
    return (struct score_text){.gzip = suffix && !strcmp(suffix, ".gz"),
                               .format = format,
                               .quoting = quoting};
}

void score_text_close(struct score_text *t)
{
    buffer_close(&t->lines);
    buffer_close(&t->bytes);
}

void score_text_flush(struct score_text *t)
{
    t->bytes.failed |= t->lines.failed;
    if (t->gzip)
        source_gzip_compress(t->lines.text, t->lines.n, &t->bytes);
    else
        buffer_add(&t->bytes, t->lines.text, t->lines.n);
    buffer_clear(&t->lines);
}

static char separator_of(const struct score_text *t)
{
    return t->format == SCORE_TSV ? '\t' : ',';
}

static void put_bytes(void *lines, const char *bytes, size_t n)
{
    buffer_add(lines, bytes, n);
}

static void put_char(struct score_text *t, char c)
{
    buffer_add(&t->lines, &c, 1);
}

static void put_quoted(struct score_text *t, struct text v)
{
    csv_quote(v, separator_of(t), t->quoting, put_bytes, &t->lines);
    if (v.n) t->empty = false;
}

static void put_json(struct score_text *t, struct text v)
{
    if (!json_quote(v, JSON_QUOTE_VALID, put_bytes, &t->lines)) t->not_utf8 = true;
}

/* What stands in front of a field. */
static void begin(struct score_text *t, const char *name)
{
    bool json = t->format == SCORE_JSONL;
    if (t->begun)
        put_char(t, separator_of(t));
    else if (json)
        put_char(t, '{');
    t->empty = !t->begun && !json;
    t->begun = true;
    if (!json) return;
    put_json(t, raw_text_of(name));
    put_char(t, ':');
}

void score_text_name(struct score_text *t, const char *name)
{
    if (t->format == SCORE_JSONL) return;
    begin(t, name);
    put_quoted(t, raw_text_of(name));
}

void score_text_field(struct score_text *t, const char *name, struct text value)
{
    begin(t, name);
    if (t->format == SCORE_JSONL)
        put_json(t, value);
    else
        put_quoted(t, value);
}

static void put_value(struct score_text *t, float value)
{
    char digits[FLOAT_TEXT_BYTES];
    if (isfinite(value))
        buffer_add(&t->lines, digits, float_text(value, digits));
    else if (t->format == SCORE_JSONL)
        buffer_puts(&t->lines, "null");
    if (isfinite(value)) t->empty = false;
}

void score_text_value(struct score_text *t, const char *name, float value)
{
    begin(t, name);
    put_value(t, value);
}

void score_text_vector_name(struct score_text *t, const char *name, size_t n)
{
    char column[512]; /* a task's name has 255 bytes at most */
    for (size_t i = 0; i < n && t->format != SCORE_JSONL; i++) {
        snprintf(column, sizeof column, "%s_%zu", name, i);
        score_text_name(t, column);
    }
}

void score_text_vector(struct score_text *t, const char *name, const float *v, size_t n)
{
    if (t->format == SCORE_JSONL) {
        begin(t, name);
        put_char(t, '[');
    }
    for (size_t i = 0; i < n; i++) {
        if (t->format != SCORE_JSONL)
            begin(t, name);
        else if (i > 0)
            put_char(t, ',');
        put_value(t, v[i]);
    }
    if (t->format == SCORE_JSONL) put_char(t, ']');
}

void score_text_end(struct score_text *t)
{
    if (!t->begun) return; /* the header line of jsonl */
    if (t->empty) buffer_puts(&t->lines, "\"\"");
    buffer_puts(&t->lines, t->format == SCORE_JSONL ? "}\n" : "\n");
    t->begun = false;
}
