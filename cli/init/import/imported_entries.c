#include "cli/init/import/imported_entries.h"

#include <string.h>

#include "cli/init/write/guess_text.h"
#include "common/base/mem.h"
#include "common/config/load/yaml.h"

enum status entries_add(struct entries *e, const char *section, const char *name,
                        const char *key, const char *value, struct error *err)
{
    if (!name || !value) return mem_error(err, "entry", 0);
    if (e->n == MOST_ENTRIES)
        return error_set(err, ST_USAGE, "more than %d values beside the usual ones",
                         MOST_ENTRIES);
    e->v[e->n++] = (struct entry){section, name, key, value};
    return ST_OK;
}

/* The first byte of a line, and of a place in it. */
static size_t offset_of(const char *text, struct origin at)
{
    const char *line = text;
    for (unsigned i = 1; i < at.line; i++) line += strcspn(line, "\n") + 1;
    return (size_t)(line - text) + at.column - 1;
}

/* Where the line behind the first entry of a section begins. */
static size_t behind_first(const char *text, const struct node *section)
{
    return offset_of(text, (struct origin){NULL, section->keys[0]->at.line + 1, 1});
}

/* The brace that closes the one at `at`. */
static size_t closing(const char *text, size_t at)
{
    char quote = '\0';
    for (int depth = 0; text[at]; at++) {
        char c = text[at];
        if (quote == '"' && c == '\\' && text[at + 1])
            at++;
        else if (quote)
            quote = c == quote ? '\0' : quote;
        else if (c == '"' || c == '\'')
            quote = c;
        else if (c == '{')
            depth++;
        else if (c == '}' && !--depth)
            break;
    }
    return at;
}

static void put_pair(struct buffer *b, const char *key, const char *value)
{
    text_scalar(b, key);
    buffer_printf(b, ": %s", value);
}

/* What the entry adds, the place where, and how many bytes it stands for. */
static void place(const struct entry *e, const char *text, const struct node *section,
                  struct buffer *add, size_t *at, size_t *gone)
{
    const struct node *found = node_get(section, e->name);
    *gone = 0;
    if (found && !e->key) {
        *at = offset_of(text, found->at);
        *gone = strlen(found->text);
        buffer_puts(add, e->value);
    } else if (found) {
        *at = closing(text, offset_of(text, found->at));
        buffer_puts(add, found->n ? ", " : "");
        put_pair(add, e->key, e->value);
    } else {
        *at = behind_first(text, section);
        buffer_puts(add, "  ");
        text_scalar(add, e->name);
        buffer_puts(add, ": ");
        if (e->key) buffer_puts(add, "{");
        if (e->key)
            put_pair(add, e->key, e->value);
        else
            buffer_puts(add, e->value);
        buffer_puts(add, e->key ? "}\n" : "\n");
    }
}

static enum status write_one(const struct entry *e, struct arena *a, char **text,
                             struct error *err)
{
    struct node *root;
    struct buffer add = {0}, all = {0};
    size_t at, gone;
    TRY(yaml_parse(a, *text, strlen(*text), "draft", true, &root, err));
    const struct node *section = node_get(root, e->section);
    if (!section || section->kind != NODE_MAP || !section->n)
        return error_set(err, ST_INTERNAL, "the draft has no section '%s'", e->section);
    const struct node *found = node_get(section, e->name);
    if (found && (e->key ? found->kind != NODE_MAP : found->kind != NODE_SCALAR))
        return error_set(err, ST_INTERNAL, "%s.%s of the draft takes no entry",
                         e->section, e->name);
    place(e, *text, section, &add, &at, &gone);
    buffer_add(&all, *text, at);
    buffer_add(&all, add.text ? add.text : "", add.n);
    buffer_puts(&all, *text + at + gone);
    all.failed |= add.failed;
    buffer_close(&add);
    char *written;
    TRY(buffer_take(&all, &written, err));
    mem_free(*text);
    *text = written;
    return ST_OK;
}

enum status entries_write(const struct entries *e, char **text, struct error *err)
{
    for (size_t i = 0; i < e->n; i++) {
        struct arena *a;
        TRY(arena_create(&a, err));
        enum status st = write_one(&e->v[i], a, text, err);
        arena_destroy(a);
        if (st != ST_OK) return st;
    }
    return ST_OK;
}
