/* Resolves model.interactions into the features whose embeddings are multiplied with each other. */
#include <stdlib.h>
#include <string.h>

#include "common/config/name_match.h"
#include "common/config/presets/presets.h"

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Refuses a feature without an embedding if model.interactions names it exactly. One that only matches a pattern is
 * skipped. */
static enum status check_not_named(const struct list_cfg *written, const char *feature, struct error *err)
{
    for (size_t i = 0; i < written->n; i++) {
        if (strcmp(written->v[i], feature) != 0) continue;
        config_fail(err, written->at, "model.interactions: feature '%s' has no embedding to multiply", feature);
        return error_hint(err, ST_USAGE,
                          "remove it from the list, or make it an id feature; "
                          "`bucketize` does that for a number");
    }
    return ST_OK;
}

enum status preset_interactions(struct arena *a, const struct model_cfg *model, const struct preset_features *f,
                                struct list_cfg *out, struct error *err)
{
    const struct list_cfg *written = &model->interactions;
    bool *is_listed = arena_take(a, f->n + 1, sizeof *is_listed);
    *out = (struct list_cfg){arena_take(a, f->n + 1, sizeof *out->v), 0, written->at};
    if (!is_listed || !out->v) return config_no_memory(err);
    TRY(name_match_all_known(written, "model.interactions", f->names, f->n, err));
    TRY(name_match_each(written, f->names, f->n, is_listed, err));
    for (size_t i = 0; i < f->n; i++) {
        if (!is_listed[i]) continue;
        if (f->dims[i] == 0) {
            TRY(check_not_named(written, f->names[i], err));
            continue;
        }
        out->v[out->n++] = f->names[i];
    }
    qsort(out->v, out->n, sizeof *out->v, compare_names);
    if (out->n >= 2) return ST_OK;
    config_fail(err, written->at,
                "model.interactions: a product needs two features with embeddings, "
                "but the list has %zu",
                out->n);
    return error_hint(err, ST_USAGE, "list the ids of the user and the item, or remove the key");
}
