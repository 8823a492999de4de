/* Replays the `add` and `remove` actions of Delta Lake's transaction log protocol. */
#include "data/raw/format/delta_log.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/text/jsonin.h"
#include "common/base/text/raw_text.h"

enum { VERSION_DIGITS = 20 };

void delta_log_close(struct delta_log *log)
{
    text_set_close(&log->paths);
    mem_free(log->live);
    *log = (struct delta_log){0};
}

bool delta_log_is_live(const struct delta_log *log, const char *path)
{
    uint32_t i = text_set_find(&log->paths, raw_text_of(path));
    return i != SET_NONE && log->live[i];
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
        if (s[i] == '%' && i + 2 < n && isxdigit((unsigned char)s[i + 1]) &&
            isxdigit((unsigned char)s[i + 2])) {
            const char digits[] = {s[i + 1], s[i + 2], '\0'};
            s[kept++] = (char)strtol(digits, NULL, 16);
            i += 2;
        } else {
            s[kept++] = s[i];
        }
    }
    return (struct text){s, kept};
}

static enum status apply_file(struct delta_log *log, struct jsonin *r, bool added,
                              struct error *err)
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
    if (path.s[0] == '/' || memmem(path.s, path.n, ":/", 2))
        log->unusable = "it refers to files in other folders";
    path = decode_uri(r->text + (path.s - r->text), path.n);
    TRY(ARRAY_NEED(log->live, log->capacity, log->paths.n + 1, "Delta Lake log", err));
    uint32_t i = text_set_add(&log->paths, path);
    if (i == SET_NONE) return mem_error(err, "Delta Lake log", path.n);
    log->live[i] = added;
    return ST_OK;
}

static void read_configuration(struct delta_log *log, struct jsonin *r)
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

static void read_metadata(struct delta_log *log, struct jsonin *r)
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

static enum status apply_line(struct delta_log *log, char *line, size_t n,
                              struct error *err)
{
    struct jsonin r;
    struct text action;
    jsonin_open(&r, line, n);
    jsonin_object(&r);
    while (jsonin_key(&r, &action)) {
        if (jsonin_passed_null(&r)) continue;
        if (is(action, "add") || is(action, "remove"))
            TRY(apply_file(log, &r, is(action, "add"), err));
        else if (is(action, "metaData"))
            read_metadata(log, &r);
        else
            jsonin_skip(&r);
    }
    jsonin_end(&r);
    return r.why ? jsonin_error(&r, err) : ST_OK;
}

enum status delta_log_apply(struct delta_log *log, char *commit, size_t n,
                            struct error *err)
{
    for (size_t at = 0, line = 1; at < n; line++) {
        char *end = memchr(commit + at, '\n', n - at);
        size_t length = end ? (size_t)(end - commit) - at : n - at;
        commit[at + length] = '\0';
        enum status st = length ? apply_line(log, commit + at, length, err) : ST_OK;
        if (st != ST_OK) return error_wrap(err, st, "line %zu", line);
        at += length + 1;
    }
    return ST_OK;
}

static enum status apply_commit(struct delta_log *log, const char *folder,
                                const char *name, struct error *err)
{
    char path[PATH_MAX + 2 * NAME_MAX], *text;
    size_t n;
    snprintf(path, sizeof path, "%s/%s", folder, name);
    TRY(file_read_all(path, &text, &n, SIZE_MAX - 1, err));
    enum status st = delta_log_apply(log, text, n, err);
    mem_free(text);
    return st == ST_OK ? st : error_wrap(err, st, "%s", path);
}

/* Every file whose name begins with a version, such as a checkpoint, shows that this version
 * exists. The names are sorted. */
static bool has_all_commits(const char *const *names, size_t n)
{
    unsigned long long n_commits = 0, newest = 0;
    for (size_t i = 0; i < n; i++) {
        if (strspn(names[i], "0123456789") != VERSION_DIGITS) continue;
        newest = strtoull(names[i], NULL, 10);
        n_commits += !strcmp(names[i] + VERSION_DIGITS, ".json");
    }
    return n_commits && n_commits - 1 == newest;
}

enum status delta_log_read(const char *root, struct delta_log *log, struct error *err)
{
    char folder[PATH_MAX + NAME_MAX];
    const char **names;
    size_t n;
    enum status st = ST_OK;
    snprintf(folder, sizeof folder, "%s/_delta_log", root);
    TRY(file_list(folder, &names, &n, err));
    if (!has_all_commits(names, n))
        log->unusable = "its log lacks some of the JSON commits since version 0";
    for (size_t i = 0; i < n && st == ST_OK && !log->unusable; i++)
        if (strspn(names[i], "0123456789") == VERSION_DIGITS &&
            !strcmp(names[i] + VERSION_DIGITS, ".json"))
            st = apply_commit(log, folder, names[i], err);
    mem_free(names);
    return st;
}
