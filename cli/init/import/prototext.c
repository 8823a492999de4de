#include "cli/init/import/prototext.h"

#include <ctype.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"

enum { MOST_BYTES = 16 << 20, MOST_DEPTH = 64 };

struct reader {
    struct arena *arena;
    const char *path, *at;
    unsigned line;
};

static enum status unexpected(const struct reader *r, const char *what, struct error *err)
{
    if (!*r->at)
        return error_set(err, ST_USAGE, "%s:%u: the text ends where %s is expected",
                         r->path, r->line, what);
    return error_set(err, ST_USAGE, "%s:%u: '%.20s' where %s is expected", r->path,
                     r->line, r->at, what);
}

/* To the next sign that is no blank and no comment. */
static void skip(struct reader *r)
{
    for (;; r->at++) {
        if (*r->at == '#') r->at += strcspn(r->at, "\n");
        if (*r->at == '\n') r->line++;
        if (!*r->at || !isspace((unsigned char)*r->at)) return;
    }
}

static bool take(struct reader *r, char c)
{
    skip(r);
    if (*r->at != c) return false;
    r->at++;
    return true;
}

/* What stands behind a backslash. */
static char escaped(struct reader *r)
{
    static const char letters[] = "ntr", values[] = "\n\t\r";
    const char *found = *r->at ? strchr(letters, *r->at) : NULL;
    if (found) {
        r->at++;
        return values[found - letters];
    }
    unsigned code = 0;
    size_t n = 0;
    bool hex = *r->at == 'x';
    if (hex) r->at++;
    for (; n < (hex ? 2 : 3) && isxdigit((unsigned char)*r->at); n++, r->at++) {
        int digit = isdigit((unsigned char)*r->at)
                        ? *r->at - '0'
                        : tolower((unsigned char)*r->at) - 'a' + 10;
        if (!hex && digit > 7) break;
        code = code * (hex ? 16 : 8) + (unsigned)digit;
    }
    if (n) return (char)code;
    return *r->at ? *r->at++ : '\\';
}

/* "a" 'b' is one text. */
static enum status read_string(struct reader *r, const char **out, struct error *err)
{
    char *text = arena_take(r->arena, strlen(r->at) + 1, 1), *to = text;
    if (!text) return mem_error(err, "text", strlen(r->at));
    while (*r->at == '"' || *r->at == '\'') {
        char quote = *r->at++;
        while (*r->at && *r->at != quote && *r->at != '\n') {
            char c = *r->at++;
            *to++ = c == '\\' ? escaped(r) : c;
        }
        if (*r->at != quote) return unexpected(r, "a closing quote", err);
        r->at++;
        skip(r);
    }
    *to = '\0';
    *out = arena_strdup(r->arena, text);
    return *out ? ST_OK : mem_error(err, "text", 0);
}

static enum status read_scalar(struct reader *r, const char **out, struct error *err)
{
    skip(r);
    if (*r->at == '"' || *r->at == '\'') return read_string(r, out, err);
    size_t n = strcspn(r->at, " \t\r\n,;]}>#");
    if (!n) return unexpected(r, "a value", err);
    *out = arena_strndup(r->arena, r->at, n);
    r->at += n;
    return *out ? ST_OK : mem_error(err, "text", n);
}

static enum status read_fields(struct reader *r, struct proto *m, char end, int depth,
                               struct error *err);

/* One value of the field: a message or a scalar. */
static enum status read_value(struct reader *r, const char *name, struct proto ***last,
                              int depth, struct error *err)
{
    struct proto *f = arena_take(r->arena, 1, sizeof *f);
    if (!f) return mem_error(err, "field", sizeof *f);
    f->name = name;
    skip(r);
    f->line = r->line;
    **last = f;
    *last = &f->next;
    if (take(r, '{')) return read_fields(r, f, '}', depth + 1, err);
    if (take(r, '<')) return read_fields(r, f, '>', depth + 1, err);
    return read_scalar(r, &f->text, err);
}

/* Depth is bounded by MOST_DEPTH. */
static enum status read_fields(struct reader *r, struct proto *m, char end, int depth,
                               struct error *err)
{
    struct proto **last = &m->first;
    if (depth > MOST_DEPTH)
        return error_set(err, ST_USAGE, "%s:%u: more than %d levels", r->path, r->line,
                         MOST_DEPTH);
    for (;;) {
        skip(r);
        if (!*r->at && !end) return ST_OK;
        if (end && take(r, end)) return ST_OK;
        size_t n = 0;
        while (isalnum((unsigned char)r->at[n]) || r->at[n] == '_') n++;
        if (!n) return unexpected(r, "the name of a field", err);
        const char *name = arena_strndup(r->arena, r->at, n);
        if (!name) return mem_error(err, "field", n);
        r->at += n;
        bool colon = take(r, ':');
        skip(r);
        if (!colon && *r->at != '{' && *r->at != '<')
            return unexpected(r, "':' or '{'", err);
        if (take(r, '[')) {
            while (!take(r, ']')) {
                TRY(read_value(r, name, &last, depth, err));
                (void)take(r, ',');
            }
        } else {
            TRY(read_value(r, name, &last, depth, err));
        }
        if (!take(r, ',')) (void)take(r, ';');
    }
}

enum status proto_read(struct arena *a, const char *path, struct proto **out,
                       struct error *err)
{
    char *text;
    size_t bytes;
    TRY(file_read_all(path, &text, &bytes, MOST_BYTES, err));
    const char *copy = arena_strndup(a, text, bytes);
    mem_free(text);
    *out = arena_take(a, 1, sizeof **out);
    if (!copy || !*out) return mem_error(err, "configuration", bytes);
    struct reader r = {a, path, copy, 1};
    return read_fields(&r, *out, '\0', 0, err);
}

struct proto *proto_get(struct proto *m, const char *name)
{
    for (struct proto *f = m ? m->first : NULL; f; f = f->next)
        if (!strcmp(f->name, name)) {
            f->used = true;
            return f;
        }
    return NULL;
}

struct proto *proto_more(struct proto *field)
{
    for (struct proto *f = field->next; f; f = f->next)
        if (!strcmp(f->name, field->name)) {
            f->used = true;
            return f;
        }
    return NULL;
}

const char *proto_text(struct proto *m, const char *name)
{
    struct proto *f = proto_get(m, name);
    return f ? f->text : NULL;
}

/* Depth is that of the file. */
const char *proto_find(struct proto *m, const char *const *names)
{
    for (struct proto *f = m ? m->first : NULL; f; f = f->next) {
        for (size_t i = 0; names[i] && f->text; i++)
            if (!strcmp(f->name, names[i])) {
                f->used = true;
                return f->text;
            }
        const char *below = proto_find(f, names);
        if (below) return below;
    }
    return NULL;
}

/* Depth of these is that of the file. */
void proto_mark(struct proto *m)
{
    for (struct proto *f = m ? m->first : NULL; f; f = f->next) {
        f->used = true;
        proto_mark(f);
    }
}

void proto_agree(struct proto *m, const char *name, const char *text)
{
    for (struct proto *f = m && text ? m->first : NULL; f; f = f->next) {
        if (f->text && !strcmp(f->name, name) && !strcmp(f->text, text)) f->used = true;
        proto_agree(f, name, text);
    }
}

size_t proto_fields(const struct proto *m)
{
    size_t n = 0;
    for (const struct proto *f = m->first; f; f = f->next) n += 1 + proto_fields(f);
    return n;
}
