/* A recursive-descent parser. MOST_DEPTH bounds its recursion, and that of every function
 * that walks the tree. */
#include "cli/init/import/prototext.h"

#include <ctype.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"

enum { MOST_BYTES = 16 << 20, MOST_DEPTH = 64 };

struct proto_reader {
    struct arena *arena;
    const char *path, *at;
    unsigned line;
    struct buffer string; /* scratch for read_string() */
};

static enum status unexpected(const struct proto_reader *r, const char *what, struct error *err)
{
    if (!*r->at) return error_set(err, ST_USAGE, "%s:%u: expected %s, but the file ends", r->path, r->line, what);
    return error_set(err, ST_USAGE, "%s:%u: expected %s, but found '%.20s'", r->path, r->line, what, r->at);
}

/* Skips white space and comments. */
static void skip(struct proto_reader *r)
{
    for (;; r->at++) {
        if (*r->at == '#') r->at += strcspn(r->at, "\n");
        if (*r->at == '\n') r->line++;
        if (!*r->at || !isspace((unsigned char)*r->at)) return;
    }
}

static bool accept_char(struct proto_reader *r, char c)
{
    skip(r);
    if (*r->at != c) return false;
    r->at++;
    return true;
}

/* Reads the escape sequence after a backslash. */
static char escaped(struct proto_reader *r)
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
        int digit = isdigit((unsigned char)*r->at) ? *r->at - '0' : tolower((unsigned char)*r->at) - 'a' + 10;
        if (!hex && digit > 7) break;
        code = code * (hex ? 16 : 8) + (unsigned)digit;
    }
    if (n) return (char)code;
    return *r->at ? *r->at++ : '\\';
}

/* Reads a quoted string. Adjacent strings are concatenated, as in C. */
static enum status read_string(struct proto_reader *r, const char **out, struct error *err)
{
    buffer_clear(&r->string);
    while (*r->at == '"' || *r->at == '\'') {
        char quote = *r->at++;
        while (*r->at && *r->at != quote && *r->at != '\n') {
            char c = *r->at++;
            if (c == '\\') c = escaped(r);
            buffer_add(&r->string, &c, 1);
        }
        if (*r->at != quote) return unexpected(r, "a closing quote", err);
        r->at++;
        skip(r);
    }
    *out = arena_strdup(r->arena, r->string.n ? r->string.text : "");
    return *out && !r->string.failed ? ST_OK : mem_error(err, "text", r->string.n);
}

static enum status read_scalar(struct proto_reader *r, const char **out, struct error *err)
{
    skip(r);
    if (*r->at == '"' || *r->at == '\'') return read_string(r, out, err);
    size_t n = strcspn(r->at, " \t\r\n,;]}>#");
    if (!n) return unexpected(r, "a value", err);
    *out = arena_strndup(r->arena, r->at, n);
    r->at += n;
    return *out ? ST_OK : mem_error(err, "text", n);
}

static enum status read_fields(struct proto_reader *r, struct proto *m, char end, int depth, struct error *err);

/* Reads one value, a message or a scalar, and appends it at *last. */
static enum status read_value(struct proto_reader *r, const char *name, struct proto ***last, int depth,
                              struct error *err)
{
    struct proto *f = arena_take(r->arena, 1, sizeof *f);
    if (!f) return mem_error(err, "field", sizeof *f);
    f->name = name;
    **last = f;
    *last = &f->next;
    if (accept_char(r, '{')) return read_fields(r, f, '}', depth + 1, err);
    if (accept_char(r, '<')) return read_fields(r, f, '>', depth + 1, err);
    return read_scalar(r, &f->text, err);
}

/* Reads fields up to the character `end`, or to the end of the file if that is 0. */
static enum status read_fields(struct proto_reader *r, struct proto *m, char end, int depth, struct error *err)
{
    struct proto **last = &m->first;
    if (depth > MOST_DEPTH)
        return error_set(err, ST_USAGE, "%s:%u: messages are nested more than %d levels deep", r->path, r->line,
                         MOST_DEPTH);
    for (;;) {
        skip(r);
        if (!*r->at && !end) return ST_OK;
        if (end && accept_char(r, end)) return ST_OK;
        size_t n = 0;
        while (isalnum((unsigned char)r->at[n]) || r->at[n] == '_') n++;
        if (!n) return unexpected(r, "a field name", err);
        const char *name = arena_strndup(r->arena, r->at, n);
        if (!name) return mem_error(err, "field", n);
        r->at += n;
        bool colon = accept_char(r, ':');
        skip(r);
        if (!colon && *r->at != '{' && *r->at != '<' && *r->at != '[') return unexpected(r, "':' or '{'", err);
        if (accept_char(r, '[')) {
            while (!accept_char(r, ']')) {
                TRY(read_value(r, name, &last, depth, err));
                (void)accept_char(r, ',');
            }
        } else {
            TRY(read_value(r, name, &last, depth, err));
        }
        if (!accept_char(r, ',')) (void)accept_char(r, ';');
    }
}

enum status proto_read(struct arena *a, const char *path, struct proto **out, struct error *err)
{
    char *text;
    size_t bytes;
    TRY(file_read_all(path, &text, &bytes, MOST_BYTES, err));
    const char *copy = arena_strndup(a, text, bytes);
    mem_free(text);
    *out = arena_take(a, 1, sizeof **out);
    if (!copy || !*out) return mem_error(err, "configuration", bytes);
    struct proto_reader r = {.arena = a, .path = path, .at = copy, .line = 1};
    enum status st = read_fields(&r, *out, '\0', 0, err);
    buffer_close(&r.string);
    return st;
}

struct proto *proto_peek(struct proto *m, const char *name)
{
    struct proto *f = m ? m->first : NULL;
    while (f && strcmp(f->name, name) != 0) f = f->next;
    return f;
}

struct proto *proto_get(struct proto *m, const char *name)
{
    struct proto *f = proto_peek(m, name);
    if (f) f->used = true;
    return f;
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

struct proto *proto_find_message(struct proto *m, const char *name)
{
    for (struct proto *f = m ? m->first : NULL; f; f = f->next) {
        if (f->text) continue;
        if (!strcmp(f->name, name)) return f;
        struct proto *below = proto_find_message(f, name);
        if (below) return below;
    }
    return NULL;
}

static struct proto *copy_of(struct arena *a, const struct proto *field)
{
    struct proto *copy = arena_take(a, 1, sizeof *copy);
    if (!copy) return NULL;
    *copy = (struct proto){.name = field->name, .text = field->text};
    struct proto **end = &copy->first;
    for (const struct proto *f = field->first; f; f = f->next) {
        *end = copy_of(a, f);
        if (!*end) return NULL;
        end = &(*end)->next;
    }
    return copy;
}

struct proto *proto_repeat(struct arena *a, struct proto *field)
{
    struct proto *copy = copy_of(a, field);
    if (!copy) return NULL;
    copy->next = field->next;
    return field->next = copy;
}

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
