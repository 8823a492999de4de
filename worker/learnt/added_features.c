#include "worker/learnt/added_features.h"

#include "common/base/log.h"
#include "common/config/same_meaning.h"
#include "data/feature/schema_plan.h"
#include "data/prepared/learnt/min_hashes.h"
#include "worker/hot/plan/hot_changes.h"

enum { MANY_IDS = 500, ENOUGH_ROWS = 30 /* new rows that each id of an added feature needs */ };

static bool is_trained_id(const struct schema *s, size_t feature)
{
    const struct feature_plan *plan = &s->plan->features[feature];
    return plan->store == STORE_SINGLE && plan->from != FROM_CROSS &&
           !s->tables[s->features[feature].table]->vectors.text;
}

static bool is_added(const struct schema *s, const struct settings *then, size_t feature)
{
    const char *name = s->features[feature].name;
    const char *renamed = rename_old_name(&s->settings->hot_start, &then->hot_start, "feature/", name);
    return !renamed && !rename_old_biases(s->settings, then, name) && !hot_has_feature(then, name);
}

bool added_features_exist(const struct session *s, const struct settings *then)
{
    for (size_t i = 0; i < s->schema->n_features; i++)
        if (is_added(s->schema, then, i)) return true;
    return false;
}

enum status added_features_need_old_rows(const struct session *s, const struct settings *then, uint64_t n_rows,
                                         uint64_t n_learnt, bool *out, struct error *err)
{
    enum status st = ST_OK;
    *out = false;
    for (size_t i = 0; st == ST_OK && !*out && i < s->schema->n_features; i++) {
        const char *name = s->schema->features[i].name;
        struct min_hashes ids = {0};
        if (!is_trained_id(s->schema, i) || !is_added(s->schema, then, i)) continue;
        st = min_hashes_of_feature(s->train, i, &ids, err);
        const double n_ids = min_hashes_distinct(&ids);
        *out = n_ids >= MANY_IDS && ENOUGH_ROWS * n_ids > (double)(n_rows - n_learnt) && 2 * n_ids < (double)n_rows;
        if (*out && !team_self(s->team))
            log_line(LOG_INFO, "hot", "hot start: the added feature %s has about %.0f ids, so all rows are learnt",
                     name, n_ids);
    }
    return st;
}
