#include "common/config/check/hot_words.h"

#include <string.h>

#include "common/config/check/check_hot_start.h"
#include "common/config/config.h"
#include "common/config/presets/presets.h"

#define ALL_TABLES "table/*"

enum { WORD_NONE = HOT_ALL + 1, WORD_EMBEDDINGS, WORD_EXPERTS, WORD_NETWORK };

const char *const hot_words[] = {
    "cold", "sparse", "sparse+shared", "all", "none", "embeddings", "embeddings+experts", "network", NULL};

const char *hot_words_plain(const char *word)
{
    if (!strcmp(word, hot_words[WORD_NONE])) return hot_words[HOT_COLD];
    return strcmp(word, hot_words[WORD_EMBEDDINGS]) ? word : hot_words[HOT_SPARSE];
}

static bool has_pattern(const struct list_cfg *patterns, const char *pattern)
{
    for (size_t i = 0; pattern && i < patterns->n; i++)
        if (!strcmp(patterns->v[i], pattern)) return true;
    return false;
}

const char *hot_words_of(const struct settings *s)
{
    const struct hot_start_cfg *h = &s->hot_start;
    if (h->mode == HOT_COLD) return hot_words[WORD_NONE];
    if (h->mode == HOT_SPARSE)
        return hot_words[has_pattern(&h->include, preset_experts_pattern(&s->model)) ? WORD_EXPERTS : WORD_EMBEDDINGS];
    if (h->mode == HOT_ALL && has_pattern(&h->exclude, ALL_TABLES)) return hot_words[WORD_NETWORK];
    return hot_words[h->mode];
}

/* Appends to the list hot_start.KEY. */
static enum status add_pattern(struct settings *s, const char *key, struct list_cfg *patterns, const char *pattern,
                               struct error *err)
{
    if (has_pattern(patterns, pattern)) return ST_OK;
    struct node *section = node_get(s->tree->root, "hot_start");
    const struct origin at = node_get(section, "mode")->at;
    struct node *list = node_list(s->arena, at);
    const char **all = (const char **)arena_take(s->arena, patterns->n + 1, sizeof *all);
    if (!list || !all || !node_put(s->arena, section, key, at, list)) return config_no_memory(err);
    for (size_t i = 0; i <= patterns->n; i++) {
        all[i] = i < patterns->n ? patterns->v[i] : pattern;
        struct node *item = node_scalar(s->arena, all[i], strlen(all[i]), false, at);
        if (!item || !node_append(s->arena, list, NULL, item)) return config_no_memory(err);
    }
    *patterns = (struct list_cfg){all, patterns->n + 1, at};
    return ST_OK;
}

/* Makes the hot start load the experts beside the embeddings. The experts need their inputs scaled as before, so
 * hot_start.statistics defaults to `keep`. */
static enum status include_experts(struct settings *s, struct error *err)
{
    struct node *section = node_get(s->tree->root, "hot_start");
    const struct origin at = node_get(section, "mode")->at;
    const char *pattern = preset_experts_pattern(&s->model);
    if (!pattern) {
        error_set(err, ST_USAGE, "the model type %s has neither experts nor a shared bottom to load",
                  settings_model_name(s));
        return error_hint(
            err, ST_USAGE,
            "in place of embeddings+experts, load embeddings or all, or name the blocks in hot_start.include");
    }
    if (!config_given(s, "hot_start.statistics")) {
        struct node *keep = node_scalar(s->arena, "keep", strlen("keep"), true, at);
        if (!keep || !node_put(s->arena, section, "statistics", at, keep)) return config_no_memory(err);
        s->hot_start.statistics = HOT_STATISTICS_KEEP;
    }
    return add_pattern(s, "include", &s->hot_start.include, pattern, err);
}

enum status hot_words_resolve(struct settings *s, struct error *err)
{
    switch ((int)s->hot_start.mode) {
    case WORD_NONE:
        return hot_mode_set(s, HOT_COLD, err);
    case WORD_EMBEDDINGS:
        return hot_mode_set(s, HOT_SPARSE, err);
    case WORD_EXPERTS:
        TRY(hot_mode_set(s, HOT_SPARSE, err));
        return include_experts(s, err);
    case WORD_NETWORK:
        TRY(hot_mode_set(s, HOT_ALL, err));
        return add_pattern(s, "exclude", &s->hot_start.exclude, ALL_TABLES, err);
    default:
        return ST_OK;
    }
}
