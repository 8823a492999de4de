#include "cli/retrain/broken_tables.h"

#include <math.h>

#include "cli/retrain/served_tables.h"
#include "common/base/log.h"
#include "data/prepared/follow/joins/side_watch.h"
#include "data/prepared/learnt/census.h"
#include "worker/guard/rules.h"

#define HINT "repair the side table; if it is right, use --force"

/* NEARLY_ALL and MOST are thresholds on a share of the test rows. Two shares count as equal if their relative
 * difference is at most ALIKE. */
static const float NEARLY_ALL = 0.9F, MOST = 0.5F, ALIKE = 0.05F;
enum { LEAST_STEADY_TESTS = 2 };

void broken_tables_describe(const struct dataset *test, json_t *description)
{
    const struct schema *s = dataset_schema(test);
    const struct data_cfg *data = &s->settings->data;
    const struct parse_report *counts = dataset_report(test);
    const double n = (double)counts->summary.rows;
    json_t *matched = json_object(), *filled = json_object();
    for (size_t j = 0; j < data->n_joins; j++)
        if (!data->joins[j].events.given && counts->joined[j] != JOIN_UNREAD)
            json_object_set_new(matched, data->joins[j].source.key, json_real((double)counts->joined[j] / n));
    for (size_t f = 0; f < s->n_features; f++)
        if (s->plan->features[f].from != FROM_CROSS && census_feature_origins(s, f) == OF_SIDE_TABLE)
            json_object_set_new(filled, s->features[f].name, json_real((double)counts->filled[f] / n));
    json_object_set_new(description, "matched", matched);
    json_object_set_new(description, "filled", filled);
}

/* The shares of the test rows that one side table has matched, or that one feature has filled, in this and earlier
 * retrainings. */
struct shares {
    struct point tonight;
    struct series earlier;
    float last; /* the share in the previous retraining's test, or 0 */
};

/* Collects, from all recent tests, the share of the rows that side table `name` has matched, or that feature `name`
 * has filled, as `kind` says. If the previous test is from a release that stored no shares, its share (`last`) is
 * taken to be 1. */
static struct shares shares_of(const json_t *tests, const char *kind, const char *name)
{
    const size_t n_tests = json_array_size(tests);
    struct shares s = {0};
    for (size_t i = 0; i < n_tests; i++) {
        const json_t *test = json_array_get(tests, i);
        const json_t *share = json_object_get(json_object_get(test, kind), name);
        const float n = (float)json_number_value(json_object_get(test, "rows"));
        if (s.tonight.n > 0) series_add(&s.earlier, s.tonight);
        s.tonight = (struct point){(float)json_number_value(share), .n = share ? n : 0, .rows = n, .turn = s.earlier.n};
    }
    const bool is_upgraded = n_tests > 1 && !json_object_get(json_array_get(tests, n_tests - 2), kind);
    s.last = s.earlier.n ? s.earlier.points[s.earlier.n - 1].value : is_upgraded;
    return s;
}

static bool has_fallen(const struct shares *s)
{
    return side_watch_may_be_cut((uint64_t)(s->last * s->tonight.n), (uint64_t)(s->tonight.value * s->tonight.n));
}

/* Whether the share of matched or filled test rows has been stable: in most earlier retrainings it was close to that
 * of the previous one. Not all must agree, since refused retrainings with broken data are among them. */
static bool is_steady(const struct shares *s)
{
    size_t n_alike = 0;
    for (size_t i = 0; i < s->earlier.n; i++) n_alike += fabsf(s->earlier.points[i].value - s->last) <= ALIKE * s->last;
    return n_alike >= LEAST_STEADY_TESTS && 4 * n_alike >= 3 * s->earlier.n;
}

static bool is_sparse(const struct shares *s)
{
    size_t n_complete = 0;
    for (size_t i = 0; i < s->earlier.n; i++) n_complete += s->earlier.points[i].value >= NEARLY_ALL;
    return 2 * n_complete < s->earlier.n && !(s->last > MOST && is_steady(s));
}

/* Whether the side table may shrink on any day without being broken, because it has only ever matched a small and
 * varying share of the test rows. A table of members also misses rows, those of guests, but its share is steady, or
 * mostly above a half. */
static bool may_shrink(const struct shares *matched)
{
    size_t n_most = 0;
    for (size_t i = 0; i < matched->earlier.n; i++) n_most += matched->earlier.points[i].value > MOST;
    return is_sparse(matched) && !is_steady(matched) && 2 * n_most <= matched->earlier.n;
}

static bool is_cut(const struct data_cfg *data, size_t join, const json_t *tests, const char *versions,
                   struct error *why)
{
    const struct source_cfg *table = &data->joins[join].source;
    const struct shares matched = shares_of(tests, "matched", table->key);
    struct error doubt = {0};
    double kept;
    if (!has_fallen(&matched) || (may_shrink(&matched) && matched.last <= MOST) ||
        !served_tables_has_shrunk(versions, data, join, &kept))
        return false;
    error_set(&doubt, ST_DATA,
              "%s: this side table has far fewer keys than the served one, and matches only "
              "%.3g%% of the test rows, so it may be cut off",
              table->files.v[0], 100 * (double)matched.tonight.value);
    /* A side table that has shrunk gets only a warning, and no refusal, if it has always matched a small and varying
     * share of the test rows. Without earlier retrainings to tell, its former share is estimated as today's share
     * divided by `kept`, the fraction of its keys that remain. */
    if (matched.earlier.n ? may_shrink(&matched) : matched.tonight.value <= MOST * (float)kept) {
        log_line(LOG_WARN, "retrain", "%s; the comparison of the models decides", doubt.text);
        return false;
    }
    *why = doubt;
    error_hint(why, ST_DATA, HINT);
    return true;
}

static json_t *of_tonight(const json_t *tests, const char *kind)
{
    return json_object_get(json_array_get(tests, json_array_size(tests) - 1), kind);
}

/* Whether it is harmless that a feature has values in fewer test rows than before. That requires a feature that has
 * always been mostly empty. If it is now completely empty, some side table that matches few rows must also have lost
 * at least as many matches as the feature had values. */
static bool may_vary(const struct shares *filled, const json_t *tests)
{
    const char *name;
    const json_t *share;
    if (!is_sparse(filled)) return false;
    json_object_foreach (of_tonight(tests, "matched"), name, share) {
        const struct shares matched = shares_of(tests, "matched", name);
        if (is_sparse(&matched) && matched.last - matched.tonight.value >= filled->last) return true;
    }
    return filled->tonight.value > 0;
}

bool broken_tables_find(const struct settings *s, const json_t *tests, const char *versions, struct error *why)
{
    const char *name;
    const json_t *share;
    for (size_t j = 0; j < s->data.n_joins; j++)
        if (is_cut(&s->data, j, tests, versions, why)) return true;
    json_object_foreach (of_tonight(tests, "filled"), name, share) {
        const struct shares filled = shares_of(tests, "filled", name);
        if (!has_fallen(&filled) || may_vary(&filled, tests)) continue;
        const struct reading r = {.rule = RULE_FILLED, .name = name, .point = filled.tonight};
        const struct finding f = rule_check(&r, &filled.earlier, 1);
        char text[512];
        if (!f.direction || settings_names_fit(&s->guard.ignore, name)) continue;
        rule_explain(&r, f, text, sizeof text);
        error_set(why, ST_DATA, "--test: %s, so its side table may be broken", text);
        error_hint(why, ST_DATA, HINT);
        return true;
    }
    return false;
}
