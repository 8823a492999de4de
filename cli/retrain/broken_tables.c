#include "cli/retrain/broken_tables.h"

#include "cli/retrain/served_tables.h"
#include "data/prepared/follow/joins/side_watch.h"
#include "data/prepared/learnt/census.h"
#include "worker/guard/rules.h"

#define HINT "repair the side table; if it is right, use --force"

void broken_tables_describe(const struct dataset *test, json_t *description)
{
    const struct schema *s = dataset_schema(test);
    const struct data_cfg *data = &s->settings->data;
    const struct parse_report *counts = dataset_report(test);
    const double n = (double)counts->summary.rows;
    json_t *matched = json_object(), *filled = json_object();
    for (size_t j = 0; j < data->n_joins; j++)
        if (!data->joins[j].events.given && counts->joined[j] != JOIN_UNREAD)
            json_object_set_new(matched, data->joins[j].source.key,
                                json_real((double)counts->joined[j] / n));
    for (size_t f = 0; f < s->n_features; f++)
        if (s->plan->features[f].from != FROM_CROSS &&
            census_feature_origins(s, f) == OF_SIDE_TABLE)
            json_object_set_new(filled, s->features[f].name,
                                json_real((double)counts->filled[f] / n));
    json_object_set_new(description, "matched", matched);
    json_object_set_new(description, "filled", filled);
}

/* Whether tonight's share of that name has fallen since the last of the earlier ones. Release 0.9.0 has stored none,
 * so all rows are then taken to have matched. */
static bool has_fallen(const json_t *tests, const char *kind, const char *name,
                       struct point *tonight, struct series *earlier)
{
    earlier->n = 0;
    *tonight = (struct point){0};
    for (size_t i = 0; i < json_array_size(tests); i++) {
        const json_t *test = json_array_get(tests, i);
        const json_t *share = json_object_get(json_object_get(test, kind), name);
        const float n = (float)json_number_value(json_object_get(test, "rows"));
        if (tonight->n > 0) series_add(earlier, *tonight);
        *tonight = (struct point){(float)json_number_value(share), .n = share ? n : 0,
                                  .rows = n, .turn = earlier->n};
    }
    const bool is_upgraded =
        json_array_size(tests) > 1 &&
        !json_object_get(json_array_get(tests, json_array_size(tests) - 2), kind);
    const float last = earlier->n ? earlier->points[earlier->n - 1].value : is_upgraded;
    return side_watch_may_be_cut((uint64_t)(last * tonight->n),
                                 (uint64_t)(tonight->value * tonight->n));
}

bool broken_tables_find(const struct settings *s, const json_t *tests,
                        const char *versions, struct error *why)
{
    const struct data_cfg *data = &s->data;
    struct reading r = {.rule = RULE_FILLED};
    struct series earlier;
    for (size_t j = 0; j < data->n_joins; j++) {
        const struct source_cfg *table = &data->joins[j].source;
        if (!has_fallen(tests, "matched", table->key, &r.point, &earlier) ||
            !served_tables_has_shrunk(versions, data, j))
            continue;
        error_set(
            why, ST_DATA,
            "%s: this side table has far fewer keys than the served one, and matches only "
            "%.3g%% of the test rows, so it may be cut off",
            table->files.v[0], 100 * (double)r.point.value);
        error_hint(why, ST_DATA, HINT);
        return true;
    }
    const json_t *tonight = json_array_get(tests, json_array_size(tests) - 1), *share;
    json_object_foreach (json_object_get(tonight, "filled"), r.name, share) {
        if (!has_fallen(tests, "filled", r.name, &r.point, &earlier)) continue;
        const struct finding f = rule_check(&r, &earlier, 1);
        char text[512];
        if (!f.direction || settings_names_fit(&s->guard.ignore, r.name)) continue;
        rule_explain(&r, f, text, sizeof text);
        error_set(why, ST_DATA, "--test: %s, so its side table may be broken", text);
        error_hint(why, ST_DATA, HINT);
        return true;
    }
    return false;
}
