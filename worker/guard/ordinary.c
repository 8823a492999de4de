/* Finds the ordinary changes of a log that explain an unusual measurement of a pass: a gap in time, new users or
 * items, and other items becoming popular. None of them spoils a pass, and the model catches up only by learning it.
 * Ids that a fault has replaced by random or hashed ones look much the same, and are told apart here. */
#include <math.h>
#include <string.h>

#include "data/feature/item_columns.h"
#include "worker/guard/guard_impl.h"

/* After a gap in the log of so many periods (usually hours), the model counts as out of date. */
enum { LONG_GAP = 2 };
/* Tells new users or items from ids that a fault has respelt, when the raw files are not there to show the spelling.
 * Unknown ids count as new users or items only if the feature's share of known ids is still at least this fraction
 * of its usual share. After a respelling, almost no id is known. */
static const double LEAST_KNOWN = 0.1;
/* A feature's ids count as completely replaced if its share of known ids falls below this fraction of the usual
 * share. It is above 0 because newly hashed ids hit some known ones by chance. */
static const double LEFT_BY_TURNOVER = 0.25;
/* A feature's ids count as replaced by random ones if two figures fall below this fraction of their usual values:
 * the rows with a known id, and the share of the pairs of rows that have the same id. */
static const double LEFT_BY_RANDOM = 0.5;
/* A limit on how far the chance that two rows have the same item may fall below its usual value. It stays above this
 * fraction when popular items merely fade, so a steeper fall is not explained by changed popularity. */
static const double LEFT_BY_FADING = 0.7;
/* The usual number of rows of a pass is the largest among so many recent passes, because a single pass may hold only
 * a few late rows. */
enum { RECENT_PASSES = 3 };

static bool is_listed(struct text_list names, const char *name)
{
    for (size_t i = 0; i < names.n; i++)
        if (!strcmp(names.v[i], name)) return true;
    return false;
}

static enum spelling spelling_of(const struct guard *g, const struct pass_files *files, size_t feature)
{
    const struct schema *s = g->spec.session->schema;
    const struct feature_plan *plan = &s->plan->features[feature];
    if (plan->from != FROM_COLUMN || census_feature_origins(s, feature)) return SPELLING_UNKNOWN;
    return files->spelling(files->arg, s->plan->columns[plan->column].name);
}

/* Whether a feature's unusually many unknown ids are spelt like new users or items. */
static bool look_new(struct guard *g, const struct pass_files *files, const struct reading *r, double usual)
{
    if (profile_is_swapped(g->profile, r->feature)) return false;
    enum spelling spelling = spelling_of(g, files, r->feature);
    if (spelling != SPELLING_UNKNOWN) return spelling == SPELLING_SAME;
    return r->gap >= LONG_GAP || (double)r->point.value >= LEAST_KNOWN * usual;
}

/* Returns a low estimate of how often two rows usually have the same id: the lowest share of such pairs in any
 * earlier pass. A small pass may have no such pair by chance, so each pass counts with the upper confidence bound of
 * its share. */
static double fewest_pairs(const struct series *history)
{
    double lowest = 1, all_alike = 0, all = 0;
    for (const struct point *p = history->points; p < history->points + history->n; p++) {
        double alike = (double)p->value * (double)p->n;
        lowest = fmin(lowest, (alike + 2 * sqrt(alike) + 3) / (double)p->n);
        all_alike += alike;
        all += (double)p->n;
    }
    return all > 0 ? fmin(lowest, all_alike / all) : 0;
}

/* Whether a feature's ids repeat unusually rarely in this pass, as random ids would. The measure is the share of
 * pairs of rows with the same id. It must be significantly below `factor` times its lowest value in earlier passes. */
static bool is_flat(const struct guard *g, const struct readings *all, size_t feature, double factor)
{
    for (const struct reading *r = all->v; r < all->v + all->n; r++) {
        if (r->rule != RULE_PAIRS || r->feature != feature) continue;
        double pairs = (double)r->point.n;
        double limit = factor * pairs * fewest_pairs(baseline_history(&g->baseline, r));
        return (double)r->point.value * pairs + 3 * sqrt(limit) < limit;
    }
    return false;
}

static double usual_rows(const struct series *history)
{
    double rows = 0;
    for (size_t i = 1; i <= RECENT_PASSES && i <= history->n; i++)
        rows = fmax(rows, (double)history->points[history->n - i].rows);
    return rows;
}

/* For a feature with unusually many unknown ids, tells whether its usual ids have been replaced: by random ids, or
 * by a whole new set at once. They have not if about as many rows as usual still have known ids, since the new ids
 * then only add to the old. After a long gap in the log the answer is always REPLACED_NOT, because any turnover of
 * ids is plausible then. */
static enum replacement replacement_of(const struct guard *g, const struct readings *all, const struct reading *r,
                                       double usual)
{
    const struct series *history = baseline_history(&g->baseline, r);
    double rows_left = r->known_rows / (usual * usual_rows(history));
    if (r->gap >= LONG_GAP || rows_left >= LEFT_BY_RANDOM) return REPLACED_NOT;
    if (is_flat(g, all, r->feature, LEFT_BY_RANDOM)) return REPLACED_AT_RANDOM;
    double few = LEFT_BY_TURNOVER * usual;
    bool is_complete = (double)r->point.value < few && rows_left < LEFT_BY_TURNOVER;
    bool is_first = series_range(history, 0, history->n).low >= few;
    return is_complete && is_first ? REPLACED_AT_ONCE : REPLACED_NOT;
}

/* The features of a pass that have unusually many unknown ids. */
struct unknown_ids {
    struct text_list look_new;
    size_t n, n_explained;
};

/* Finds the features with unusually many unknown ids in this pass. For each it checks whether the unknown ids are
 * spelt like the known ones, and so are probably new users or items, and not a fault. That check reads the raw
 * files, which may be gone in a replay, so a replay takes the result from the journal. */
static struct unknown_ids explain_new_ids(struct guard *g, const struct pass_files *files, struct readings *all)
{
    struct unknown_ids found = {.look_new = {g->new_ids, 0}};
    for (struct reading *r = all->v; r < all->v + all->n; r++) {
        if (r->rule != RULE_KNOWN) continue;
        const struct finding f = baseline_check(&g->baseline, r, all->n_tasks);
        if (!f.direction) continue;
        found.n++;
        bool looks_new = files->spelling ? look_new(g, files, r, f.usual) : is_listed(files->new_ids, r->name);
        if (!looks_new) continue;
        found.look_new.v[found.look_new.n++] = r->name;
        r->replacement = replacement_of(g, all, r, f.usual);
        r->is_explained = r->replacement == REPLACED_NOT;
        found.n_explained += r->is_explained;
    }
    return found;
}

/* Whether other items are popular in this pass than in the rows learnt last. Random ids make the old favourites fade
 * too, but then no new favourites appear. */
static bool has_demand_moved(const struct guard *g, const struct readings *all)
{
    const struct demand *now = profile_demand(g->profile);
    if (demand_has_own_favourites(now, &g->demand)) return true;
    return demand_has_own_favourites(&g->demand, now) &&
           !is_flat(g, all, item_feature(g->spec.session->schema), LEFT_BY_FADING);
}

static bool is_model_worse(const struct guard *g, const struct readings *all)
{
    for (const struct reading *r = all->v; r < all->v + all->n; r++)
        if (rule_needs_model(r->rule) && baseline_is_broken(&g->baseline, r, all->n_tasks)) return true;
    return false;
}

struct text_list guard_explain_readings(struct guard *g, const struct pass_files *files, uint32_t gap,
                                        struct readings *all)
{
    for (size_t i = 0; i < all->n; i++) all->v[i].gap = gap;
    /* If the model's scores are worse on this pass, the rule on unknown ids needs less evidence. With few earlier
     * passes, the worse scores may already be significant while the new ids that cause them are not. */
    const bool is_worse = is_model_worse(g, all);
    for (struct reading *r = all->v; r < all->v + all->n; r++) r->has_effect = is_worse && r->rule == RULE_KNOWN;
    const struct unknown_ids ids = explain_new_ids(g, files, all);
    /* A drop in the model's quality breaks no rule if the log has ordinary new ids, or other items have become
     * popular. Excusing the drop also makes the lower quality the new usual level. So nothing is excused while some
     * feature has unknown ids that may come from a fault. */
    bool has_moved_on = ids.n ? ids.n_explained == ids.n : has_demand_moved(g, all);
    for (struct reading *r = all->v; r < all->v + all->n; r++)
        if (rule_needs_model(r->rule)) r->is_explained = gap >= LONG_GAP || has_moved_on;
    return ids.look_new;
}
