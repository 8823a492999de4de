#include "data/raw/raw_path.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* NAME=VALUE, the name of one folder. */
struct folder {
    struct text name, value;
};

/* The next such folder of a path; *at moves behind it. False: there is no more. */
static bool next_folder(const char **at, struct folder *out)
{
    for (const char *end; (end = strchr(*at, '/')); *at = end + 1) {
        const char *sign = memchr(*at, '=', (size_t)(end - *at));
        if (!sign || sign == *at) continue;
        out->name = (struct text){*at, (size_t)(sign - *at)};
        out->value = (struct text){sign + 1, (size_t)(end - sign) - 1};
        *at = end + 1;
        return true;
    }
    return false;
}

static int digit(char c)
{
    static const char digits[] = "0123456789abcdef0123456789ABCDEF";
    const char *at = c ? strchr(digits, c) : NULL;
    return at ? (int)(at - digits) % 16 : -1;
}

static size_t decode(struct text t, char room[RAW_PATH_TEXT])
{
    size_t n = 0;
    for (size_t i = 0; i < t.n && n < RAW_PATH_TEXT - 1; i++) {
        int high = t.s[i] == '%' && i + 2 < t.n ? digit(t.s[i + 1]) : -1;
        int low = high >= 0 ? digit(t.s[i + 2]) : -1;
        room[n++] = low >= 0 ? (char)(16 * high + low) : t.s[i];
        if (low >= 0) i += 2;
    }
    room[n] = '\0';
    return n;
}

enum status raw_path_names(const char *file, struct raw_names *out, struct error *err)
{
    char room[RAW_PATH_TEXT];
    struct folder f;
    size_t place;
    while (next_folder(&file, &f))
        TRY(raw_names_add(out, (struct text){room, decode(f.name, room)}, &place, err));
    return ST_OK;
}

int raw_path_value(const char *file, const char *name, char room[RAW_PATH_TEXT])
{
    struct folder f;
    struct text found = {NULL, 0};
    while (next_folder(&file, &f))
        if (decode(f.name, room) == strlen(name) && !strcmp(room, name)) found = f.value;
    if (!found.s) return -1;
    int n = (int)decode(found, room);
    return strcmp(room, "__HIVE_DEFAULT_PARTITION__") ? n : -1;
}

/* ---- beside a parser ---- */

struct raw_path_columns {
    struct arena arena; /* owns the arrays */
    struct raw_wanted want;
    size_t *place;      /* [n] the parser's column, SIZE_MAX: of the path */
    const char **names; /* [n] the parser's */
    const struct list_cfg **missing;
    char **rooms; /* [n] bytes of the path's values */
    struct text *texts;
    struct raw_field *fields;
};

void raw_path_close(struct raw_path_columns *p)
{
    if (!p) return;
    arena_close(&p->arena);
    mem_free(p);
}

static enum status create(const struct raw_wanted *want, struct raw_path_columns **out,
                          struct error *err)
{
    size_t n = want->n;
    struct raw_path_columns *p = *out = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, "partition columns", sizeof *p);
    p->want = *want;
    ARENA_ARRAY(&p->arena, p->place, n);
    ARENA_ARRAY(&p->arena, p->names, n);
    ARENA_ARRAY(&p->arena, p->missing, n);
    ARENA_ARRAY(&p->arena, p->rooms, n);
    ARENA_ARRAY(&p->arena, p->texts, n);
    ARENA_ARRAY(&p->arena, p->fields, n);
    return arena_status(&p->arena, "partition columns", err);
}

/* Share the columns out. own: those that the text has. */
static enum status share(struct raw_path_columns *p, const struct raw_names *of_path,
                         const struct raw_names *own, struct raw_wanted *parser,
                         struct error *err)
{
    *parser = p->want;
    parser->n = 0;
    for (size_t i = 0; i < p->want.n; i++) {
        struct text name = raw_text_of(p->want.names[i]);
        bool path = raw_names_find(of_path, name) != SIZE_MAX &&
                    raw_names_find(own, name) == SIZE_MAX;
        p->place[i] = path ? SIZE_MAX : parser->n;
        if (path) {
            ARENA_ARRAY(&p->arena, p->rooms[i], RAW_PATH_TEXT);
            continue;
        }
        p->names[parser->n] = p->want.names[i];
        p->missing[parser->n++] = p->want.missing ? p->want.missing[i] : NULL;
    }
    parser->names = p->names;
    parser->missing = p->missing;
    return arena_status(&p->arena, "partition columns", err);
}

static bool wants_some(const struct raw_wanted *want, const struct raw_names *names)
{
    for (size_t i = 0; names->n && i < want->n; i++)
        if (raw_names_find(names, raw_text_of(want->names[i])) != SIZE_MAX) return true;
    return false;
}

/* The text's own columns come first: they are read only where the two might be mixed up. */
static enum status split(const struct raw_wanted *want, const struct raw_names *of_path,
                         struct raw_wanted *parser, struct raw_path_columns **out,
                         struct error *err)
{
    struct raw_names own = {0};
    enum status st = raw_reader_names(want, &own, err);
    if (st == ST_OK) st = create(want, out, err);
    if (st == ST_OK) st = share(*out, of_path, &own, parser, err);
    raw_names_close(&own);
    return st;
}

enum status raw_path_split(const struct raw_wanted *want, const char *const *files,
                           size_t n, struct raw_wanted *parser,
                           struct raw_path_columns **out, struct error *err)
{
    struct raw_names of_path = {0};
    *parser = *want;
    *out = NULL;
    if (!want->n) return ST_OK;
    enum status st = ST_OK;
    for (size_t i = 0; i < n && st == ST_OK; i++)
        st = raw_path_names(files[i], &of_path, err);
    if (st == ST_OK && wants_some(want, &of_path))
        st = split(want, &of_path, parser, out, err);
    raw_names_close(&of_path);
    return st;
}

void raw_path_begin(struct raw_path_columns *p, const char *file)
{
    for (size_t i = 0; i < p->want.n; i++) {
        if (p->place[i] != SIZE_MAX) continue;
        int n = raw_path_value(file, p->want.names[i], p->rooms[i]);
        const struct list_cfg *missing = p->want.missing ? p->want.missing[i] : NULL;
        p->texts[i] = (struct text){p->rooms[i], n > 0 ? (size_t)n : 0};
        bool there =
            n >= 0 &&
            !values_in_list(missing ? missing : &p->want.source->missing, p->texts[i]);
        p->fields[i] = (struct raw_field){&p->texts[i], there};
    }
}

void raw_path_row(struct raw_path_columns *p, const struct raw_field *parsed)
{
    for (size_t i = 0; i < p->want.n; i++)
        if (p->place[i] != SIZE_MAX) p->fields[i] = parsed[p->place[i]];
}

const struct raw_field *raw_path_fields(const struct raw_path_columns *p)
{
    return p->fields;
}

size_t raw_path_place(const struct raw_path_columns *p, size_t i)
{
    return p->place[i];
}
