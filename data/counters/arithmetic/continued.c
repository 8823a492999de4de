#include "data/counters/arithmetic/continued.h"

#include <fnmatch.h>
#include <string.h>

#include "common/config/config.h"
#include "data/counters/arithmetic/key.h"

bool declares_same_meaning(const struct hot_start_cfg *h, const char *kind,
                           const char *name)
{
    const size_t n = strlen(kind);
    for (size_t i = 0; i < h->rename.n; i++) {
        const char *entry = h->rename.key[i];
        if (strncmp(entry, kind, n) != 0 || strcmp(entry, h->rename.value[i]) != 0)
            continue;
        if (!fnmatch(entry + n, name, FNM_NOESCAPE)) return true;
    }
    return false;
}

const struct counter_cfg *counter_continued(const struct hot_start_cfg *h,
                                            const struct counter_cfg *cfg,
                                            const struct data_cfg *earlier)
{
    const struct counter_cfg *then = counter_named(earlier, cfg->name);
    if (!then || then->kind != cfg->kind) return NULL;
    if (counter_is_untimed(then) != counter_is_untimed(cfg)) return NULL;
    struct counter_cfg respelt = *cfg;
    if (declares_same_meaning(h, "counter/", cfg->name)) {
        respelt.where = then->where;
        respelt.time = then->time;
        respelt.sum = then->sum;
        respelt.mean = then->mean;
        respelt.value = then->value;
    }
    return counter_definition(&respelt) == counter_definition(then) ? then : NULL;
}
