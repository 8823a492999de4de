#include "common/store/ckpt/ckpt_peek.h"

#include <jansson.h>
#include <string.h>

#include "common/store/ckpt/ckpt_internal.h"
#include "common/store/mirror/fetch.h"

/* Chooses in a folder of checkpoints. */
static enum status choose(const char *dir, char out[PATH_MAX], struct error *err)
{
    const char **names, *chosen = NULL;
    size_t n;
    uint64_t step, newest = 0;
    TRY(manifest_path(dir, "best.json", out, PATH_MAX, err));
    TRY(file_list(dir, &names, &n, err));
    json_t *note = json_load_file(out, 0, NULL);
    const char *best = json_string_value(json_object_get(note, "checkpoint"));
    for (size_t i = 0; i < n; i++) {
        if (!ckpt_parse_name(names[i], &step)) continue;
        if (best && !strcmp(best, names[i])) step = UINT64_MAX;
        if (step < newest) continue;
        newest = step;
        chosen = names[i];
    }
    const enum status st =
        chosen ? manifest_path(dir, chosen, out, PATH_MAX, err)
               : error_set(err, ST_NOINPUT, "%s: contains no checkpoint", dir);
    json_decref(note);
    mem_free(names);
    return st;
}

enum status ckpt_peek(const char *path, char **out, struct error *err)
{
    char local[PATH_MAX], inner[PATH_MAX], chosen[PATH_MAX];
    TRY(fetch_for_reading(path, FETCH_MANIFEST, local, err));
    TRY(manifest_path(local, "checkpoints", inner, sizeof inner, err));
    const bool is_named = ckpt_is(local);
    if (!is_named) TRY(choose(file_is_dir(inner) ? inner : local, chosen, err));
    *out = mem_strdup(is_named ? local : chosen);
    return *out ? ST_OK : mem_error(err, path, PATH_MAX);
}
