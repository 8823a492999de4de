/* Sorts counters into families. */
#include "data/raw/join/counter_plan.h"

#include <stdlib.h>
#include <unistd.h>

/* data.cache may not exist: rows are also read by commands that prepare nothing. */
static const char *temporary_dir(const struct data_cfg *data)
{
    if (data->cache && access(data->cache, W_OK) == 0) return data->cache;
    const char *dir = getenv("TMPDIR");
    return dir && *dir ? dir : "/tmp";
}

static bool has_family(const struct counter_plan *plan, const struct counter_cfg *cfg)
{
    for (size_t f = 0; f < plan->n_families; f++)
        if (counters_share_groups(plan->families[f].family.counters[0], cfg)) return true;
    return false;
}

enum status counter_plan_open(const struct data_cfg *data, const size_t *which, size_t n,
                              struct counter_plan *out, struct error *err)
{
    *out = (struct counter_plan){.data = data, .dir = temporary_dir(data)};
    ARENA_ARRAY(&out->arena, out->counters, n + 1);
    ARENA_ARRAY(&out->arena, out->which, n + 1);
    ARENA_ARRAY(&out->arena, out->asked, n + 1);
    ARENA_ARRAY(&out->arena, out->families, n + 1);
    TRY(arena_status(&out->arena, "counters", err));
    for (size_t i = 0; i < n; i++) {
        const struct counter_cfg *founder = &data->counters[which[i]];
        size_t first = out->n, n_lists = 0;
        if (has_family(out, founder)) continue;
        for (size_t k = i; k < n; k++) {
            if (!counters_share_groups(founder, &data->counters[which[k]])) continue;
            out->counters[out->n] = &data->counters[which[k]];
            n_lists += out->counters[out->n]->kind == COUNTER_LIST;
            out->which[out->n] = which[k];
            out->asked[out->n++] = k;
        }
        out->families[out->n_families++] = (struct planned_family){
            {out->counters + first, out->n - first}, first, n_lists};
    }
    return ST_OK;
}

void counter_plan_close(struct counter_plan *plan)
{
    arena_close(&plan->arena);
}
