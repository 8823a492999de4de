#include "data/feature/side_gaps.h"

#include <stdio.h>

#include "data/feature/open_numbers.h"
#include "data/feature/schema_plan.h"

enum { LEAST_LACKING = 20 };
#define LEAST_RISE 0.1

bool side_gaps_show_in(const struct schema *s, size_t feature, size_t join)
{
    const struct feature_plan *plan = &s->plan->features[feature];
    const struct join_cfg *table = &s->settings->data.joins[join];
    /* Ignores event logs, and side tables that are aggregated from a list column (`items`). In those, it is normal
     * for a key to have no row. */
    if (plan->owner != (int)join || table->events.given || table->source.items.given) return false;
    if (s->features[feature].cfg->training_only || plan->from == FROM_CROSS) return false;
    const bool has_several_values = plan->store == STORE_MULTI || (plan->store == STORE_NUMBER && plan->width > 1);
    return plan->from == FROM_COLUMN || !has_several_values;
}

double side_gaps_stored_share(const struct schema *s, size_t join, const struct fit_source *stored)
{
    double least = NAN;
    for (size_t f = 0; f < s->n_features && least != 0; f++)
        if (side_gaps_show_in(s, f, join)) least = fmin(least, skew_stored_missing(stored, s->features[f].name));
    return least;
}

/* The limit allows for the sampling error of the share in training. That share was measured in only a few stretches
 * of the data, and in a sorted log all rows of one stretch may be alike. So each stretch counts as a single
 * observation. */
bool side_gaps_have_grown(struct side_gaps g)
{
    const double error = sqrt(g.in_training * (1 - g.in_training) / SKEW_FEWEST_PLACES);
    return g.lacking >= LEAST_LACKING && (double)g.lacking > (g.in_training + error + LEAST_RISE) * (double)g.rows;
}

/* A feature of the table that reads a missing number as 0, or NULL. */
static const char *find_zeroed(const struct schema *s, struct side_gaps g)
{
    for (size_t i = 0; i < s->n_features; i++) {
        const struct schema_feature *f = &s->features[i];
        if (!side_gaps_show_in(s, i, g.join) || s->plan->features[i].from != FROM_COLUMN) continue;
        if (g.in_training == 0 && open_numbers_has_key(s, i, "default")) continue;
        if (f->kind == FEATURE_DENSE && !f->cfg->default_mean && f->cfg->default_value == 0) return f->name;
    }
    return NULL;
}

bool side_gaps_warning(const struct schema *s, struct side_gaps g, char *out, size_t size)
{
    if (!side_gaps_have_grown(g)) return false;
    const struct join_cfg *table = &s->settings->data.joins[g.join];
    const char *zeroed = find_zeroed(s, g);
    char advice[256] = "";
    if (zeroed)
        snprintf(advice, sizeof advice,
                 "; feature %.100s is 0 in these rows, unless it is trained with `default: mean`", zeroed);
    snprintf(out, size,
             "%.0f%% of the rows get no values from the side table %.300s (key %.100s), "
             "against %s%.0f%% in a sample of the rows that the model has learnt, "
             "so their scores may be far off; use a table that has their keys%s",
             100 * (double)g.lacking / (double)g.rows,
             table->source.files.n ? table->source.files.v[0] : table->source.key, table->key.text,
             g.in_training > 0 ? "at most " : "", ceil(100 * g.in_training), advice);
    return true;
}
