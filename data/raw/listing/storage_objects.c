/* Objects as files, from what data/raw/objects/object_tree.h knows. A folder exists while there
 * is an object below it. */
#include "data/raw/listing/storage_objects.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "data/raw/io/source_input.h"
#include "data/raw/objects/object_tree.h"

/* This thread's last failure: like errno, but with the store's own words. */
static _Thread_local struct {
    enum status status;
    struct error why;
} failure;

static int code_of(enum status st)
{
    if (st != ST_OK) failure.status = st;
    return st == ST_OK ? 0 : EREMOTEIO;
}

enum status storage_error(const char *path, int code, struct error *err)
{
    if (code != EREMOTEIO || !address_is(path))
        return error_set(err, code == ENOMEM ? ST_NOMEM : ST_NOINPUT, "%s: %s", path, strerror(code));
    if (err) *err = failure.why;
    return failure.status;
}

int storage_survey(const char *path, bool deep, double since)
{
    return address_is(path) ? code_of(object_tree_refresh(path, deep, since, &failure.why)) : 0;
}

void storage_survey_beside(const char *path)
{
    char folder[PATH_MAX];
    if (!address_is(path) || object_tree_knows(path)) return;
    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') + 1 - path), path);
    storage_survey(folder, false, 0);
}

int objects_stat(const char *address, struct storage_info *out)
{
    enum object_kind kind;
    struct object_version version = {0};
    const int code = code_of(object_tree_find(address, &kind, &version, &failure.why));
    if (code) return code;
    if (kind == OBJECT_MISSING) return ENOENT;
    *out = (struct storage_info){kind == OBJECT_FILE ? STORAGE_FILE : STORAGE_FOLDER,
                                 source_guard_of_object(address, &version)};
    return 0;
}

/* Whether the object store has `name` in the folder. The name is that of a subfolder, or of a file in one. If the
 * store refuses the listing, as it does above the prefix to which credentials are limited, the result is false. In
 * an outage it is true, so that the caller goes on to a request that reports the outage. */
bool objects_has(const char *folder, const char *name)
{
    char address[2 * PATH_MAX];
    struct storage_info info;
    struct address_parts parts;
    if (address_parse(folder, &parts, NULL) != ST_OK) return false;
    snprintf(address, sizeof address, "%s/%.*s/", folder, (int)strcspn(name, "/"), name);
    if (!object_tree_knows(address) && storage_survey(address, false, 0)) {
        if (failure.status == ST_IO || failure.status == ST_STOPPED) return true;
        object_tree_rule_out(address);
    }
    snprintf(address, sizeof address, "%s/%s", folder, name);
    return objects_stat(address, &info) == 0;
}

static bool copy_children(const struct object_folder *f, struct storage_folder *out)
{
    for (size_t i = 0; f && i < f->n; i++) {
        const struct object_node *child = &f->v[i];
        if (!child->is_file && !child->is_folder) continue;
        const char *name = arena_strdup(&out->arena, child->name);
        if (!name || !ARRAY_RESERVE(out->v, out->capacity, out->n + 1)) return false;
        out->v[out->n++] = (struct storage_entry){name, child->is_folder ? STORAGE_FOLDER : STORAGE_FILE};
    }
    return true;
}

int objects_list(const char *address, struct storage_folder *out)
{
    int code = storage_survey(address, false, 0);
    if (code) return code;
    const struct object_node *node = object_tree_lock(address);
    code = !node || !node->is_folder ? ENOENT : copy_children(node->folder, out) ? 0 : ENOMEM;
    object_tree_unlock();
    return code;
}

enum status objects_read(const char *address, char **text, size_t *n, struct error *err)
{
    struct source_input in;
    TRY(source_input_open(address, &in, err));
    const size_t bytes = in.guard.bytes;
    char *data = mem_alloc(bytes + 1);
    enum status st = data ? source_input_read(&in, 0, data, bytes, n, err) : mem_error(err, address, bytes);
    source_input_close(&in);
    if (st != ST_OK) {
        mem_free(data);
        return st;
    }
    data[*n] = '\0';
    *text = data;
    return ST_OK;
}
