#include "data/feature/user_side.h"

#include "common/config/config.h"
#include "data/feature/column_sources.h"

static enum status refuse(const struct schema *s, size_t feature, const char *column, struct error *err)
{
    const struct settings *settings = s->settings;
    config_fail(err, settings->retrieve->side[SIDE_USER].of.at,
                "tasks.%s.retrieve.user_side: feature '%s' depends on the column '%s', "
                "which belongs to the item, so it would leak the item to be predicted",
                settings->tasks[settings->n_ranking_tasks].name, s->features[feature].name, column);
    return error_hint(err, ST_USAGE,
                      "move the feature to item_side or to the ranking tasks; the user's "
                      "side can read earlier items through a list counter");
}

/* Returns the first of the source columns that belongs to the item, or NULL. A feature's own column comes first
 * among its sources, so it is named if it is the item's. */
static const char *find_item_column(const struct item_columns *item, const struct column_sources *sources)
{
    size_t first = SIZE_MAX;
    for (size_t k = 0; k < item->n; k++) {
        size_t i = name_index_find(&sources->index, item->names[k]);
        if (i < first) first = i;
    }
    return first == SIZE_MAX ? NULL : sources->names[first];
}

enum status user_side_check(const struct item_columns *item, const struct schema *s, const bool *user_side,
                            struct error *err)
{
    for (size_t f = 0; f < s->n_features; f++) {
        if (!user_side[f]) continue;
        struct column_sources sources = {.schema = s};
        enum status st = column_sources_add_feature(&sources, f, err);
        const char *column = st == ST_OK ? find_item_column(item, &sources) : NULL;
        if (column) st = refuse(s, f, column, err);
        column_sources_close(&sources);
        TRY(st);
    }
    return ST_OK;
}
