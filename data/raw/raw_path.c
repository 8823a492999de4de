/* Merges partition columns from paths with the columns that a parser delivers. */
#include "data/raw/raw_path.h"

#include <assert.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* A folder named NAME=VALUE. */
struct partition {
    struct text name, value;
};

/* Finds the next folder NAME=VALUE in a path and moves *at past it. False if there is none. */
static bool next_partition(const char **at, struct partition *out)
{
    for (const char *end; (end = strchr(*at, '/')); *at = end + 1) {
        const char *equals = memchr(*at, '=', (size_t)(end - *at));
        if (!equals || equals == *at) continue;
        out->name = (struct text){*at, (size_t)(equals - *at)};
        out->value = (struct text){equals + 1, (size_t)(end - equals) - 1};
        *at = end + 1;
        return true;
    }
    return false;
}

static int hex_digit(char c)
{
    static const char digits[] = "0123456789abcdef0123456789ABCDEF";
    const char *at = c ? strchr(digits, c) : NULL;
    return at ? (int)(at - digits) % 16 : -1;
}

static size_t decode(struct text t, char buffer[RAW_PATH_TEXT])
{
    size_t n = 0;
    for (size_t i = 0; i < t.n && n < RAW_PATH_TEXT - 1; i++) {
        int high = t.s[i] == '%' && i + 2 < t.n ? hex_digit(t.s[i + 1]) : -1;
        int low = high >= 0 ? hex_digit(t.s[i + 2]) : -1;
        buffer[n++] = low >= 0 ? (char)(16 * high + low) : t.s[i];
        if (low >= 0) i += 2;
    }
    buffer[n] = '\0';
    return n;
}

enum status raw_path_names(const char *file, struct raw_names *out, struct error *err)
{
    char buffer[RAW_PATH_TEXT];
    struct partition f;
    size_t index;
    while (next_partition(&file, &f))
        TRY(raw_names_add(out, (struct text){buffer, decode(f.name, buffer)}, &index, err));
    return ST_OK;
}

int raw_path_value(const char *file, const char *name, char buffer[RAW_PATH_TEXT])
{
    struct partition f;
    struct text found = {NULL, 0};
    while (next_partition(&file, &f))
        if (decode(f.name, buffer) == strlen(name) && !strcmp(buffer, name)) found = f.value;
    if (!found.s) return -1;
    int n = (int)decode(found, buffer);
    return strcmp(buffer, "__HIVE_DEFAULT_PARTITION__") ? n : -1;
}

/* ---- merging with parsed columns ---- */

struct raw_path_columns {
    struct arena arena; /* owns the arrays */
    struct raw_wanted want;
    size_t *index;      /* [n] each column's index in the parser; SIZE_MAX: its value is in the path */
    const char **names; /* [n] the columns that the parser reads */
    const struct list_cfg **missing;
    char **values; /* [n] buffers for the values taken from the current file's path */
    struct text *texts;
    struct raw_field *fields;
};

void raw_path_close(struct raw_path_columns *p)
{
    if (!p) return;
    arena_close(&p->arena);
    mem_free(p);
}

static enum status create(const struct raw_wanted *want, struct raw_path_columns **out, struct error *err)
{
    size_t n = want->n;
    struct raw_path_columns *p = *out = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, "partition columns", sizeof *p);
    p->want = *want;
    ARENA_ARRAY(&p->arena, p->index, n);
    ARENA_ARRAY(&p->arena, p->names, n);
    ARENA_ARRAY(&p->arena, p->missing, n);
    ARENA_ARRAY(&p->arena, p->values, n);
    ARENA_ARRAY(&p->arena, p->texts, n);
    ARENA_ARRAY(&p->arena, p->fields, n);
    return arena_status(&p->arena, "partition columns", err);
}

/* Assigns each requested column to the path or the parser. `own` lists the columns in
 * the file, which take precedence. */
static enum status assign_columns(struct raw_path_columns *p, const struct raw_names *path_names,
                                  const struct raw_names *own, struct raw_wanted *parser, struct error *err)
{
    *parser = p->want;
    parser->n = 0;
    for (size_t i = 0; i < p->want.n; i++) {
        struct text name = raw_text_of(p->want.names[i]);
        bool path = raw_names_find(path_names, name) != SIZE_MAX && raw_names_find(own, name) == SIZE_MAX;
        p->index[i] = path ? SIZE_MAX : parser->n;
        if (path) {
            ARENA_ARRAY(&p->arena, p->values[i], RAW_PATH_TEXT);
            continue;
        }
        p->names[parser->n] = p->want.names[i];
        p->missing[parser->n++] = p->want.missing ? p->want.missing[i] : NULL;
    }
    parser->names = p->names;
    parser->missing = p->missing;
    return arena_status(&p->arena, "partition columns", err);
}

static bool wants_any(const struct raw_wanted *want, const struct raw_names *names)
{
    if (!names->n) return false;
    for (size_t i = 0; i < want->n; i++)
        if (raw_names_find(names, raw_text_of(want->names[i])) != SIZE_MAX) return true;
    return false;
}

/* Divides the wanted columns between the path and the parser. The file's header is read only here, when a requested
 * name also occurs in a path. */
static enum status split(const struct raw_wanted *want, const struct raw_names *path_names, struct raw_wanted *parser,
                         struct raw_path_columns **out, struct error *err)
{
    struct raw_names own = {0};
    enum status st = raw_reader_names(want, &own, err);
    if (st == ST_OK) st = create(want, out, err);
    if (st == ST_OK) st = assign_columns(*out, path_names, &own, parser, err);
    raw_names_close(&own);
    return st;
}

enum status raw_path_split(const struct raw_wanted *want, const char *const *files, size_t n, struct raw_wanted *parser,
                           struct raw_path_columns **out, struct error *err)
{
    struct raw_names path_names = {0};
    *parser = *want;
    *out = NULL;
    if (!want->n) return ST_OK;
    enum status st = ST_OK;
    for (size_t i = 0; i < n && st == ST_OK; i++) st = raw_path_names(files[i], &path_names, err);
    if (st == ST_OK && wants_any(want, &path_names)) st = split(want, &path_names, parser, out, err);
    raw_names_close(&path_names);
    return st;
}

enum status raw_path_share(const struct raw_path_columns *p, struct raw_path_columns **out, struct error *err)
{
    *out = NULL;
    if (!p) return ST_OK;
    TRY(create(&p->want, out, err));
    struct raw_path_columns *copy = *out;
    memcpy(copy->index, p->index, p->want.n * sizeof *p->index);
    for (size_t i = 0; i < p->want.n; i++)
        if (p->index[i] == SIZE_MAX) ARENA_ARRAY(&copy->arena, copy->values[i], RAW_PATH_TEXT);
    return arena_status(&copy->arena, "partition columns", err);
}

void raw_path_begin(struct raw_path_columns *p, const char *file)
{
    for (size_t i = 0; i < p->want.n; i++) {
        if (p->index[i] != SIZE_MAX) continue;
        int n = raw_path_value(file, p->want.names[i], p->values[i]);
        const struct list_cfg *missing = p->want.missing ? p->want.missing[i] : NULL;
        p->texts[i] = (struct text){p->values[i], n > 0 ? (size_t)n : 0};
        bool present = n >= 0 && !values_in_list(missing ? missing : &p->want.source->missing, p->texts[i]);
        p->fields[i] = (struct raw_field){.v = &p->texts[i], .n = present};
    }
}

void raw_path_row(struct raw_path_columns *p, const struct raw_field *parsed)
{
    for (size_t i = 0; i < p->want.n; i++)
        if (p->index[i] != SIZE_MAX) p->fields[i] = parsed[p->index[i]];
}

const struct raw_field *raw_path_fields(const struct raw_path_columns *p)
{
    return p->fields;
}

size_t raw_path_index(const struct raw_path_columns *p, size_t i)
{
    assert(i < p->want.n);
    return p->index[i];
}
