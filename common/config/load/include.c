/* Reads a configuration file with all that it includes, and puts the files on top of each
 * other. Reading and merging are apart, because the variables of all files must be known before
 * any two of them are merged. */
#include <string.h>

#include "common/base/os/address.h"
#include "common/config/config.h"
#include "common/config/load/yaml.h"
#include "common/config/tree/read.h"

enum { MAX_INCLUDE_DEPTH = 8, MAX_INCLUDED_FILES = 64, MAX_PATH = 4096 };

struct include {
    struct arena *arena;
    size_t n_files;
    struct error *err;
};

/* Resolves a path in `include`, which starts at the folder of the file that says it. */
static const char *beside(struct arena *a, const char *file, const char *path)
{
    const char *slash = strrchr(file, '/');
    if (path[0] == '/' || !slash) return arena_strdup(a, path);
    return arena_printf(a, "%.*s%s", (int)(slash - file + 1), file, path);
}

static enum status read_bases(struct include *inc, const char *file, struct included *own, size_t depth);

/* Validates and removes an included file's `version`. The outermost file alone decides the version, so that a file
 * keeps its meaning when one that it includes moves to a newer version. */
static enum status drop_version(struct include *inc, struct node *root)
{
    size_t at = node_find(root, "version"), version;
    if (at == root->n) return ST_OK;
    const struct node *value = root->items[at];
    node_remove(root, at);
    bool unknown = node_is_null(value) || (value->kind == NODE_SCALAR && strstr(value->text, "${"));
    if (unknown) return ST_OK;
    return read_value(inc->arena, option_find(&option_root, "version"), "version", value, &version, NULL, inc->err);
}

static enum status include_one(struct include *inc, const char *file, const struct node *what, struct included *out,
                               size_t depth)
{
    if (what->kind != NODE_SCALAR || !what->text[0])
        return config_fail(inc->err, what->at, "include: expected a file name");
    if (strlen(what->text) > MAX_PATH)
        return config_fail(inc->err, what->at, "include: the path is longer than %d bytes", MAX_PATH);
    if (address_refuse(what->text, inc->err) != ST_OK) return error_wrap(inc->err, ST_USAGE, "%s: include", file);
    if (++inc->n_files > MAX_INCLUDED_FILES)
        return config_fail(inc->err, what->at, "include: '%s' exceeds the limit of %d included files", what->text,
                           MAX_INCLUDED_FILES);
    if (depth == MAX_INCLUDE_DEPTH) {
        config_fail(inc->err, what->at, "include: '%s' is nested too deep; the limit is %d levels", what->text,
                    MAX_INCLUDE_DEPTH);
        return error_hint(inc->err, ST_USAGE,
                          "a file may not include itself, directly or "
                          "through others");
    }
    const char *path = beside(inc->arena, file, what->text);
    if (!path) return config_no_memory(inc->err);
    enum status st = yaml_read(inc->arena, path, &out->root, inc->err);
    if (st == ST_NOINPUT) {
        error_wrap(inc->err, st, "%s:%u:%u: include", what->at.file, what->at.line, what->at.column);
        return error_hint(inc->err, st, "paths in include are relative to the directory of the including file");
    }
    TRY(st);
    TRY(read_bases(inc, path, out, depth + 1));
    return drop_version(inc, out->root);
}

static enum status read_bases(struct include *inc, const char *file, struct included *own, size_t depth)
{
    if (own->root->kind != NODE_MAP)
        return config_fail(inc->err, own->root->at, "expected a mapping of keys at the top level");
    const struct node *what = node_take(own->root, "include");
    if (!what || node_is_null(what)) return ST_OK;
    bool is_list = what->kind == NODE_LIST;
    own->n_bases = is_list ? what->n : 1;
    own->bases = arena_take(inc->arena, own->n_bases + 1, sizeof *own->bases);
    if (!own->bases) return config_no_memory(inc->err);
    for (size_t i = 0; i < own->n_bases; i++)
        TRY(include_one(inc, file, is_list ? what->items[i] : what, &own->bases[i], depth));
    return ST_OK;
}

enum status include_read(struct arena *a, const char *file, struct node *root, struct included *out, struct error *err)
{
    const struct node *what = node_get(root, "include");
    if (what && !file) return config_fail(err, what->at, "include: only a configuration file may include others");
    *out = (struct included){.root = root};
    struct include inc = {.arena = a, .err = err};
    return read_bases(&inc, file, out, 0);
}

enum status include_merge(struct arena *a, const struct included *file, include_part_fn part, void *context,
                          struct node **out, struct error *err)
{
    *out = NULL;
    for (size_t i = 0; i <= file->n_bases; i++) {
        struct node *next;
        if (i < file->n_bases)
            TRY(include_merge(a, &file->bases[i], part, context, &next, err));
        else
            TRY(part(context, file->root, &next));
        if (*out)
            TRY(merge_group(a, &option_root, *out, next, err));
        else
            *out = next;
    }
    (*out)->at = file->root->at;
    return ST_OK;
}
