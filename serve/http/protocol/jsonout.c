#include "serve/http/protocol/jsonout.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text/float_text.h"
#include "common/base/text/json_quote.h"
#include "common/base/text/raw_text.h"

enum { FIRST = 1024 };

void jsonout_open(struct jsonout *w, struct pad *pad)
{
    *w = (struct jsonout){.pad = pad};
}

static bool room(struct jsonout *w, size_t n)
{
    if (w->failed) return false;
    if (n <= w->max - w->n) return true;
    size_t max = 2 * (w->n + n) + FIRST;
    char *text = pad_take(w->pad, max, 1);
    if (!text) {
        w->failed = true;
        return false;
    }
    if (w->n) memcpy(text, w->text, w->n);
    w->text = text;
    w->max = max;
    return true;
}

void jsonout_raw(struct jsonout *w, const void *bytes, size_t n)
{
    if (!n || !room(w, n)) return;
    memcpy(w->text + w->n, bytes, n);
    w->n += n;
}

static void put(struct jsonout *w, char c)
{
    jsonout_raw(w, &c, 1);
}

static void before_value(struct jsonout *w)
{
    if (w->comma) put(w, ',');
    w->comma = true;
}

void jsonout_begin(struct jsonout *w, char bracket)
{
    before_value(w);
    put(w, bracket);
    w->comma = false;
}

void jsonout_finish(struct jsonout *w, char bracket)
{
    put(w, bracket);
    w->comma = true;
}

static void put_bytes(void *w, const char *bytes, size_t n)
{
    jsonout_raw(w, bytes, n);
}

void jsonout_string(struct jsonout *w, struct text t)
{
    before_value(w);
    json_quote(t, JSON_QUOTE_VALID, put_bytes, w);
}

void jsonout_key(struct jsonout *w, const char *key)
{
    jsonout_string(w, raw_text_of(key));
    put(w, ':');
    w->comma = false;
}

void jsonout_word(struct jsonout *w, const char *text)
{
    before_value(w);
    jsonout_raw(w, text, strlen(text));
}

void jsonout_whole(struct jsonout *w, uint64_t v)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, v);
    jsonout_word(w, text);
}

void jsonout_float(struct jsonout *w, float v)
{
    char text[FLOAT_TEXT_BYTES] = "null";
    if (isfinite(v)) float_text(v, text);
    jsonout_word(w, text);
}

void jsonout_text_of(struct jsonout *w, const char *key, const char *text)
{
    jsonout_key(w, key);
    jsonout_string(w, raw_text_of(text));
}

void jsonout_whole_of(struct jsonout *w, const char *key, uint64_t v)
{
    jsonout_key(w, key);
    jsonout_whole(w, v);
}
