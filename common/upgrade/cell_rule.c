/* Sets `keep_missing_items` for the models of earlier releases, which compared a list feature's `missing` only with
 * the whole cell (config.h). */
#include <stdlib.h>
#include <string.h>

#include "common/config/config.h"
#include "common/config/item_rule.h"
#include "common/config/same_meaning.h"
#include "common/upgrade/config.h"

#define KEY "keep_missing_items"
/* The beginning of the comment with which release 0.14.0 ends a stored configuration. */
#define SKIPPING_COMMENT "\n# entries of features that skip their missing items:"

enum status upgrade_set_cell_rule(struct settings *s, size_t entry, bool keeps_items, struct error *err)
{
    if (entry >= s->n_features || !item_rule_matters(&s->features[entry])) return ST_OK;
    struct node *keys = config_node(s, "features")->items[entry];
    const struct node *old = node_get(keys, KEY);
    if (!old || strcmp(old->at.file, "default") != 0) return ST_OK;
    const char *text = keeps_items ? "true" : "false";
    struct node *value = node_scalar(s->arena, text, strlen(text), true, old->at);
    if (!value || !node_put(s->arena, keys, KEY, old->at, value)) return config_no_memory(err);
    s->features[entry].keeps_missing_items = keeps_items;
    return s->holdout ? upgrade_set_cell_rule(s->holdout, entry, keeps_items, err) : ST_OK;
}

enum status upgrade_read_cell_rules(struct settings *s, const char *text, struct error *err)
{
    for (size_t i = 0; i < s->n_features; i++) TRY(upgrade_set_cell_rule(s, i, true, err));
    const char *at = strstr(text, SKIPPING_COMMENT);
    if (!at) return ST_OK;
    at += strlen(SKIPPING_COMMENT);
    for (char *end; *at == ' '; at = end) {
        const size_t entry = strtoul(at, &end, 10);
        if (end == at) break;
        TRY(upgrade_set_cell_rule(s, entry, false, err));
    }
    return ST_OK;
}

/* ---- runs that continue others ---- */

static bool same_texts(const struct list_cfg *a, const struct list_cfg *b)
{
    for (size_t i = 0; a->n == b->n && i < a->n; i++)
        if (strcmp(a->v[i], b->v[i]) != 0) return false;
    return a->n == b->n;
}

static bool has_name(const struct feature_cfg *f, const char *name)
{
    return settings_names_fit(&f->names, name) && !settings_names_fit(&f->except, name);
}

/* Whether the entry `f` of `now` and the entry `old` of `then` have a feature in common. */
static bool share_a_feature(const struct settings *now, const struct feature_cfg *f, const struct settings *then,
                            const struct feature_cfg *old)
{
    for (size_t i = 0; i < f->names.n; i++) {
        const char *name = f->names.v[i];
        const char *former = rename_old_name(&now->hot_start, &then->hot_start, "feature/", name);
        if (has_name(old, former ? former : name)) return true;
    }
    for (size_t i = 0; i < old->names.n; i++)
        if (has_name(f, old->names.v[i])) return true;
    return false;
}

/* Whether the entry `f` of today's `features` list had `keep_missing_items` set in `then`, the settings of an
 * earlier run. If `then` has an entry for exactly the same feature names, that entry gives the answer. Otherwise the
 * answer is yes if the key was set in any old entry that shares a feature with `f`. */
static bool had_cell_rule(const struct settings *now, const struct feature_cfg *f, const struct settings *then)
{
    bool had = false;
    for (const struct feature_cfg *old = then->features; old < then->features + then->n_features; old++) {
        if (!item_rule_matters(old) || !same_texts(&old->missing, &f->missing)) continue;
        if (same_texts(&old->names, &f->names) && same_texts(&old->except, &f->except)) return old->keeps_missing_items;
        had |= old->keeps_missing_items && share_a_feature(now, f, then, old);
    }
    return had;
}

enum status upgrade_keep_cell_rules(struct settings *s, const struct settings *then, struct error *err)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (item_rule_matters(&s->features[i]))
            TRY(upgrade_set_cell_rule(s, i, then && had_cell_rule(s, &s->features[i], then), err));
    return ST_OK;
}
