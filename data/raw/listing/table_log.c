/* Parses the logs of Delta Lake and of Spark's sink. Both are JSON Lines of actions, which name their files by URIs. */
#include "data/raw/listing/table_log.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/text/jsonin.h"
#include "common/base/text/raw_text.h"

void table_log_close(struct table_log *log)
{
    text_set_close(&log->paths);
    mem_free(log->live);
    *log = (struct table_log){0};
}

static bool is(struct text t, const char *word)
{
    return raw_text_equal(t, raw_text_of(word));
}

/* Decodes the %HH of a URI in place. */
static struct text decode_uri(char *s, size_t n)
{
    size_t kept = 0;
    for (size_t i = 0; i < n; i++) {
        if (s[i] == '%' && i + 2 < n && isxdigit((unsigned char)s[i + 1]) && isxdigit((unsigned char)s[i + 2])) {
            const char digits[] = {s[i + 1], s[i + 2], '\0'};
            s[kept++] = (char)strtol(digits, NULL, 16);
            i += 2;
        } else {
            s[kept++] = s[i];
        }
    }
    return (struct text){s, kept};
}

static enum status set_live(struct table_log *log, struct text path, bool live, struct error *err)
{
    TRY(ARRAY_NEED(log->live, log->capacity, log->paths.n + 1, "a table's log", err));
    uint32_t i = text_set_add(&log->paths, path);
    if (i == SET_NONE) return mem_error(err, "a table's log", path.n);
    log->live[i] = live;
    return ST_OK;
}

/* Reads the members of the object on one line. */
typedef enum status read_line(struct table_log *log, const char *root, struct jsonin *r, struct error *err);

static enum status apply_lines(struct table_log *log, const char *root, char *text, size_t n, read_line *read,
                               struct error *err)
{
    struct jsonin r;
    for (size_t at = 0, line = 1, length; at < n; line++, at += length + 1) {
        const char *end = memchr(text + at, '\n', n - at);
        length = end ? (size_t)(end - text) - at : n - at;
        if (!length) continue;
        text[at + length] = '\0';
        jsonin_open(&r, text + at, length);
        jsonin_object(&r);
        TRY(read(log, root, &r, err));
        if (!jsonin_end(&r)) return error_wrap(err, jsonin_error(&r, err), "line %zu", line);
    }
    return ST_OK;
}

/* ---- Delta Lake ---- */

static enum status apply_file(struct table_log *log, struct jsonin *r, bool added, struct error *err)
{
    struct text key, path = {0};
    jsonin_object(r);
    while (jsonin_key(r, &key)) {
        if (jsonin_passed_null(r)) continue;
        if (is(key, "deletionVector")) log->unusable = "it uses deletion vectors";
        if (is(key, "path"))
            jsonin_string(r, &path);
        else
            jsonin_skip(r);
    }
    if (!path.n) jsonin_fault(r, "the action has no path");
    if (r->why || !path.s) return ST_OK;
    if (path.s[0] == '/' || memmem(path.s, path.n, ":/", 2)) log->unusable = "it refers to files in other folders";
    return set_live(log, decode_uri(r->text + (path.s - r->text), path.n), added, err);
}

static void read_configuration(struct table_log *log, struct jsonin *r)
{
    struct text key, mode;
    jsonin_object(r);
    while (jsonin_key(r, &key)) {
        if (!is(key, "delta.columnMapping.mode"))
            jsonin_skip(r);
        else if (jsonin_string(r, &mode) && !is(mode, "none"))
            log->unusable = "it uses column mapping";
    }
}

static void read_metadata(struct table_log *log, struct jsonin *r)
{
    struct text key;
    jsonin_object(r);
    while (jsonin_key(r, &key)) {
        if (is(key, "configuration") && jsonin_peek(r) == JSONIN_OBJECT)
            read_configuration(log, r);
        else
            jsonin_skip(r);
    }
}

static enum status read_delta_line(struct table_log *log, UNUSED const char *root, struct jsonin *r, struct error *err)
{
    for (struct text action; jsonin_key(r, &action);) {
        if (jsonin_passed_null(r)) continue;
        if (is(action, "add") || is(action, "remove"))
            TRY(apply_file(log, r, is(action, "add"), err));
        else if (is(action, "metaData"))
            read_metadata(log, r);
        else
            jsonin_skip(r);
    }
    return ST_OK;
}

enum status table_log_apply_delta(struct table_log *log, char *commit, size_t n, struct error *err)
{
    return apply_lines(log, NULL, commit, n, read_delta_line, err);
}

/* ---- Spark's streaming file sink ---- */

/* Returns a file's path relative to the table's folder `root`. Spark records absolute paths, which lack `root` if
 * the folder has been copied or mounted elsewhere. The result is then the file's name with the NAME=VALUE folders
 * directly above it. */
static struct text below_root(struct text path, const char *root)
{
    const char *end = path.s + path.n, *slash = strrchr(root, '/');
    size_t n = strlen(root);
    const char *at = memmem(path.s, path.n, root, n);
    bool is_in_place = at && at + n < end && at[n] == '/' && (at == path.s || at[-1] == '/' || at[-1] == ':');
    if (is_in_place) return (struct text){at + n + 1, (size_t)(end - at) - n - 1};
    at = memrchr(path.s, '/', path.n);
    if (!at) return path;
    for (const char *outer; (outer = memrchr(path.s, '/', (size_t)(at - path.s)));) {
        const struct text folder = {outer + 1, (size_t)(at - outer) - 1};
        if (!memchr(folder.s, '=', folder.n) || is(folder, slash ? slash + 1 : root)) break;
        at = outer;
    }
    return (struct text){at + 1, (size_t)(end - at) - 1};
}

static enum status read_spark_line(struct table_log *log, const char *root, struct jsonin *r, struct error *err)
{
    struct text key, path = {0}, action = {0};
    while (jsonin_key(r, &key)) {
        if (is(key, "path") || is(key, "action"))
            jsonin_string(r, is(key, "path") ? &path : &action);
        else
            jsonin_skip(r);
    }
    if (!path.n) jsonin_fault(r, "the action has no path");
    if (r->why || !path.s) return ST_OK;
    path = below_root(decode_uri(r->text + (path.s - r->text), path.n), root);
    return set_live(log, path, !is(action, "delete"), err);
}

enum status table_log_apply_spark(struct table_log *log, const char *root, char *batch, size_t n, struct error *err)
{
    if (strncmp(batch, "v1", 2) != 0 || (n > 2 && batch[2] != '\n'))
        return error_set(err, ST_DATA, "line 1: the version v1 is expected");
    return apply_lines(log, root, batch + 2, n - 2, read_spark_line, err);
}
