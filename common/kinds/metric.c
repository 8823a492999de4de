#include "common/kinds/metric.h"

#include <math.h>
#include <string.h>

#define METRIC(name) extern const struct metric_entry metric_entry_##name;
#include "common/kinds/metrics.def"
#undef METRIC

const struct metric_entry *const metric_entries[] = {
#define METRIC(name) &metric_entry_##name,
#include "common/kinds/metrics.def"
#undef METRIC
    NULL};

const char *const metric_names[] = {
#define METRIC(name) #name,
#include "common/kinds/metrics.def"
#undef METRIC
    NULL};

size_t metric_find(const char *name)
{
    const size_t n = strcspn(name, "@");
    for (size_t i = 0; metric_entries[i]; i++)
        if (strlen(metric_names[i]) == n && !strncmp(name, metric_names[i], n) &&
            metric_entries[i]->has_k == (name[n] == '@'))
            return i;
    return SIZE_MAX;
}

bool metric_fits(size_t metric, enum loss_kind loss)
{
    if (metric_entries[metric]->needs_log_target && loss_entries[loss]->link != LINK_EXPM1) return false;
    return metric_entries[metric]->labels & loss_entries[loss]->labels;
}

double metric_finish(size_t metric, struct metric_totals totals)
{
    const struct metric_entry *e = metric_entries[metric];
    if (!(totals.weight > 0)) return (double)NAN;
    return e->finish ? e->finish(totals) : totals.sum / totals.weight;
}
