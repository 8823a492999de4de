#include "data/feature/number_ranges.h"

#include <math.h>

enum { WIDTHS_BEYOND = 3 };

void number_ranges_set(struct fit *f, size_t k, double low, double high)
{
    struct fit_column *c = &f->columns[k];
    size_t t = 0;
    while (t < c->cfg->n_transforms && c->cfg->transform[t].kind != TRANSFORM_STANDARDIZE) t++;
    c->has_range = t < c->cfg->n_transforms;
    f->ranges[k][0] = low;
    f->ranges[k][1] = high;
    if (!c->has_range) return;
    /* No transform falls, so the limits can be carried through the later ones. */
    const double first = fit_transform_first(c, low, t + 1), last = fit_transform_first(c, high, t + 1);
    c->least = (float)fit_transform_rest(c, first - WIDTHS_BEYOND * (last - first), t + 1);
    c->most = (float)fit_transform_rest(c, last + WIDTHS_BEYOND * (last - first), t + 1);
}

void number_ranges_widen(struct fit *f, size_t k, double low, double high)
{
    if (f->columns[k].has_range) number_ranges_set(f, k, fmin(low, f->ranges[k][0]), fmax(high, f->ranges[k][1]));
}

void number_ranges_inherit(struct fit *f, size_t k, const struct fit *old, size_t from)
{
    number_ranges_set(f, k, old->ranges[from][0], old->ranges[from][1]);
    f->columns[k].has_range &= old->columns[from].has_range;
}
