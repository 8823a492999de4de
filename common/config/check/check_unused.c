/* Finds keys that are set but have no effect. A key that has its default value is never
 * reported, because a printed configuration contains every key. */
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/config/presets/presets.h"

/* Warns about the key at `path` if `unused` holds. */
static enum status warn_if(struct settings *s, bool unused, const char *path,
                           const char *reason, struct error *err)
{
    bool is_default;
    if (!unused || !config_given(s, path)) return ST_OK;
    return config_warn(s, err, config_origin(s, path, &is_default), "%s has no effect %s",
                       path, reason);
}

/* ---- data ---- */

static bool any_source(const struct settings *s, bool (*has)(enum source_format))
{
    const struct data_cfg *d = &s->data;
    if (has(d->train.format) || (d->eval.files.n && has(d->eval.format)) ||
        (d->valid.source.files.n && has(d->valid.source.format)) ||
        (s->pretrain.given && has(s->pretrain.data.format)))
        return true;
    for (size_t j = 0; j < d->n_joins; j++)
        if (has(d->joins[j].source.format)) return true;
    return false;
}

static bool is_slot(enum source_format format)
{
    return format == SOURCE_SLOT;
}

static bool is_delimited(enum source_format format)
{
    return !source_names_values(format);
}

static enum status check_reading(struct settings *s, struct error *err)
{
    const struct data_cfg *d = &s->data;
    const struct slot_cfg *slot = &d->slot;
    bool as_written = d->values.reading == READ_AS_WRITTEN;
    const char *reason = "with data.values: as_written";
    TRY(warn_if(s, as_written && d->values.decimal != DECIMAL_OPEN, "data.decimal",
                reason, err));
    TRY(warn_if(s, as_written && d->values.dates != DATES_OPEN, "data.dates", reason,
                err));
    bool slot_set = slot->order != SLOT_NAME_FIRST || slot->fixed.n ||
                    strcmp(slot->separator, " ") != 0;
    TRY(warn_if(s, slot_set && !any_source(s, is_slot), "data.slot",
                "without format: slot", err));
    if (any_source(s, is_delimited)) return ST_OK;
    reason = "in formats other than csv and tsv";
    TRY(warn_if(s, d->train.quotes != QUOTES_DOUBLE, "data.quotes", reason, err));
    TRY(warn_if(s, d->train.backslash, "data.backslash", reason, err));
    TRY(warn_if(s, d->train.short_rows, "data.short_rows", reason, err));
    TRY(warn_if(s, d->train.skip_empty_rows, "data.skip_empty_rows", reason, err));
    return warn_if(s, strcmp(d->train.delimiter, ",") != 0, "data.delimiter", reason,
                   err);
}

/* ---- features and tasks ---- */

static bool is_list(const struct settings *s, const struct feature_cfg *f)
{
    bool found = f->split || f->multi;
    for (size_t i = 0; i < f->names.n; i++) {
        const struct counter_cfg *c =
            counter_named(&s->data, f->column ? f->column : f->names.v[i]);
        found |= c && c->kind == COUNTER_LIST;
    }
    return found;
}

/* Returns the first key of the feature that has no effect, or NULL. */
static const char *unused_feature_key(const struct settings *s,
                                      const struct feature_cfg *f, const char **reason)
{
    if (f->kind != FEATURE_ID) return NULL;
    *reason = "without `split`, because the feature is a single id";
    if (!is_list(s, f) && f->max_len) return "max_len";
    if (!is_list(s, f) && (f->pool == POOL_MEAN || f->pool == POOL_SQRTN)) return "pool";
    *reason = "without max_len";
    if (f->keep != KEEP_FIRST && !f->max_len) return "keep";
    *reason = "on a cross, which takes its ids from the two crossed features";
    if (f->cross.n && f->has_missing) return "missing";
    if (f->cross.n && f->key != KEY_HASH) return "key";
    *reason = "with bucketize";
    return f->bucketize && f->key != KEY_HASH ? "key" : NULL;
}

static enum status check_elements(struct settings *s, struct error *err)
{
    for (size_t i = 0; i < s->n_features; i++) {
        const struct feature_cfg *f = &s->features[i];
        const char *reason, *key = unused_feature_key(s, f, &reason);
        if (key)
            TRY(config_warn(s, err, f->at, "features.%s.%s has no effect %s",
                            f->names.v[0], key, reason));
    }
    for (size_t k = 0; k < s->n_tasks; k++) {
        const struct task_cfg *t = &s->tasks[k];
        if (t->loss != LOSS_HUBER && t->huber_delta != 1)
            TRY(config_warn(s, err, t->at,
                            "tasks.%s.huber_delta has no effect without loss: huber",
                            t->name));
    }
    return ST_OK;
}

enum status check_unused(struct settings *s, struct error *err)
{
    TRY(check_reading(s, err));
    return check_elements(s, err);
}

/* ---- sizes for other model types ---- */

static bool is_default_value(const struct option *o, const struct node *value)
{
    if (value->kind == NODE_LIST) return o->def && !value->n;
    if (value->kind == NODE_SCALAR) return o->def && strcmp(o->def, value->text) == 0;
    return false;
}

/* Whether the value, or a key inside it, differs from its default. */
static bool is_set(const struct option *o, const struct node *value)
{
    if (value->at.file && strcmp(value->at.file, "default") == 0) return false;
    if (value->kind != NODE_MAP) return !is_default_value(o, value);
    if (o->type == OPTION_CHOICE && strcmp(value->keys[0]->text, o->def) != 0)
        return true;
    for (size_t i = 0; i < value->n; i++)
        if (is_set(option_find(o->group, value->keys[i]->text), value->items[i]))
            return true;
    return false;
}

static void list_unused(const struct settings *s, const struct option_group *group,
                        const struct node *map, const char *outer, struct buffer *out)
{
    for (size_t i = 0; i < map->n; i++) {
        const struct option *o = option_find(group, map->keys[i]->text);
        if (!is_set(o, map->items[i])) continue;
        if (!preset_uses(&s->model, o))
            buffer_printf(out, "%smodel.%s%s%s", out->n ? ", " : "", outer,
                          *outer ? "." : "", o->key);
        else if (o->type == OPTION_GROUP)
            list_unused(s, o->group, map->items[i], o->key, out);
    }
}

enum status settings_unused_model_keys(const struct settings *s, char **out,
                                       struct error *err)
{
    struct buffer keys = {0};
    list_unused(s, option_find(&option_root, "model")->group, config_node(s, "model"), "",
                &keys);
    return buffer_take(&keys, out, err);
}
