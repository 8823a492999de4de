/* Finds the ordinary changes of a log that explain a reading: a gap, new users or items, and a demand
 * that has moved on. None of them spoils a pass, and the model catches up only by learning it. */
#include <string.h>

#include "worker/guard/guard_impl.h"

/* After so many missing periods, the model is out of date. */
enum { LONG_GAP = 2 };
/* A new spelling leaves less than this of the usual share of known ids. */
static const double LEAST_KNOWN = 0.1;

static bool is_listed(struct text_list names, const char *name)
{
    for (size_t i = 0; i < names.n; i++)
        if (!strcmp(names.v[i], name)) return true;
    return false;
}

static enum spelling spelling_of(const struct guard *g, const struct pass_files *files,
                                 size_t feature)
{
    const struct schema *s = g->spec.session->schema;
    const struct feature_plan *plan = &s->plan->features[feature];
    if (plan->from != FROM_COLUMN || census_feature_origins(s, feature))
        return SPELLING_UNKNOWN;
    return files->spelling(files->arg, s->plan->columns[plan->column].name);
}

/* Whether the unusually many unknown ids of a reading are those of new users or items. */
static bool are_just_new(struct guard *g, const struct pass_files *files,
                         const struct reading *r, double usual)
{
    if (profile_is_swapped(g->profile, g->seen, r->feature)) return false;
    enum spelling spelling = spelling_of(g, files, r->feature);
    if (spelling != SPELLING_UNKNOWN) return spelling == SPELLING_SAME;
    return r->gap >= LONG_GAP || (double)r->point.value >= LEAST_KNOWN * usual;
}

/* The raw files may be gone in a replay, so the journal says what they have shown. */
static struct text_list explain_new_ids(struct guard *g, const struct pass_files *files,
                                        struct readings *all)
{
    struct text_list names = {g->new_ids, 0};
    for (struct reading *r = all->v; r < all->v + all->n; r++) {
        if (r->rule != RULE_KNOWN) continue;
        const struct finding f = baseline_check(&g->baseline, r, all->n_tasks);
        if (!f.direction) continue;
        r->is_explained = files->spelling ? are_just_new(g, files, r, f.usual)
                                          : is_listed(files->new_ids, r->name);
        if (r->is_explained) names.v[names.n++] = r->name;
    }
    return names;
}

struct text_list guard_explain_readings(struct guard *g, const struct pass_files *files,
                                        uint32_t gap, struct readings *all)
{
    for (size_t i = 0; i < all->n; i++) all->v[i].gap = gap;
    const struct text_list new_ids = explain_new_ids(g, files, all);
    bool is_outdated = gap >= LONG_GAP || new_ids.n ||
                       demand_has_moved(&g->demand, profile_demand(g->profile));
    for (struct reading *r = all->v; r < all->v + all->n; r++)
        if (rule_needs_model(r->rule)) r->is_explained = is_outdated;
    return new_ids;
}
