#include "data/prepared/fit/trained_model.h"

#include "common/config/config.h"
#include "common/store/ckpt/state_names.h"
#include "data/feature/fit_impl.h"
#include "data/raw/raw.h"

static bool has_patterns(const struct settings *s)
{
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features; f++)
        for (size_t k = 0; k < f->names.n; k++)
            if (feature_is_pattern(f, k)) return true;
    return false;
}

struct listing {
    struct arena *arena;
    struct list_cfg names;
    size_t capacity;
};

static enum status add_feature_of(void *listing, const char *array, struct error *err)
{
    struct listing *l = listing;
    const struct text name = fit_feature_of_array(array);
    if (!name.s) return ST_OK;
    const char **to = CONFIG_PUSH(l->arena, l->names.v, l->names.n, l->capacity);
    if (to) *to = arena_strndup(l->arena, name.s, name.n);
    return to && *to ? ST_OK : config_no_memory(err);
}

/* Finds the trained features from the names of their stored statistics, because the checkpoints of all releases have
 * those. */
enum status trained_model_attach_features(struct settings *s, struct ckpt *ckpt, struct error *err)
{
    struct listing l = {.arena = s->arena};
    if (has_patterns(s)) TRY(ckpt_walk_state_names(ckpt, add_feature_of, &l, err));
    s->tree->trained_features = l.names;
    return ST_OK;
}

enum status trained_model_columns(struct ckpt *ckpt, struct raw_columns *out, struct error *err)
{
    *out = (struct raw_columns){0};
    TRY(ckpt_read_state(ckpt, err));
    const struct named_array *names = ckpt_find_state(ckpt, "columns");
    if (!names || names->type != DTYPE_U8) return ST_OK;
    return raw_columns_unpack(names->data, names->rows, out, err);
}
