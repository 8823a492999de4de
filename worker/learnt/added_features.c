#include "worker/learnt/added_features.h"

#include "common/base/log.h"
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

enum status added_features_need_old_rows(const struct session *s, uint64_t n_rows, uint64_t n_learnt, bool *out,
                                         struct error *err)
{
    struct settings *then = NULL;
    enum status st = settings_parse(ckpt_meta(s->hot)->config, ckpt_path(s->hot), NULL, 0, &then, err);
    st = team_agree(s->team, st, err);
    *out = false;
    for (size_t i = 0; st == ST_OK && !*out && i < s->schema->n_features; i++) {
        const char *name = s->schema->features[i].name;
        struct min_hashes ids = {0};
        if (!is_trained_id(s->schema, i) || hot_has_feature(then, name)) continue;
        st = min_hashes_of_feature(s->train, i, &ids, err);
        const double n_ids = min_hashes_distinct(&ids);
        *out = n_ids >= MANY_IDS && ENOUGH_ROWS * n_ids > (double)(n_rows - n_learnt) && 2 * n_ids < (double)n_rows;
        if (*out && !team_self(s->team))
            log_line(LOG_INFO, "hot", "hot start: the added feature %s has about %.0f ids, so all rows are learnt",
                     name, n_ids);
    }
    settings_destroy(then);
    return st;
}
