/* Sorts counters into families. */
#include "data/counters/finished/plan.h"

#include <stdlib.h>
#include <unistd.h>

/* data.cache may not exist: rows are also read by commands that prepare nothing. */
static const char *temporary_dir(const struct data_cfg *data)
{
    if (data->cache && access(data->cache, W_OK) == 0) return data->cache;
    const char *dir = getenv("TMPDIR");
    return dir && *dir ? dir : "/tmp";
}

static void add_counter(struct counter_plan *plan, const size_t *which, size_t asked)
{
    struct planned_family *f = &plan->families[plan->n_families - 1];
    const struct counter_cfg *cfg = &plan->data->counters[which[asked]];
    plan->counters[plan->n] = cfg;
    plan->which[plan->n] = which[asked];
    plan->asked[plan->n++] = asked;
    f->family.n++;
    f->n_lists += cfg->kind == COUNTER_LIST;
}

enum status counter_plan_open(const struct data_cfg *data, const size_t *which, size_t n,
                              struct text past, struct counter_plan *out,
                              struct error *err)
{
    bool *is_placed;
    *out = (struct counter_plan){
        .data = data, .dir = temporary_dir(data), .columns = counter_past_columns(past)};
    ARENA_ARRAY(&out->arena, out->counters, n + 1);
    ARENA_ARRAY(&out->arena, out->which, n + 1);
    ARENA_ARRAY(&out->arena, out->asked, n + 1);
    ARENA_ARRAY(&out->arena, out->families, n + 1);
    ARENA_ARRAY(&out->arena, is_placed, n + 1);
    TRY(arena_status(&out->arena, "counters", err));
    for (size_t i = 0; i < n; i++) {
        const struct counter_cfg *founder = &data->counters[which[i]];
        if (is_placed[i]) continue;
        struct planned_family *f = &out->families[out->n_families++];
        *f = (struct planned_family){.family.counters = out->counters + out->n,
                                     .first = out->n,
                                     .snapshots = counter_past_find(past, founder)};
        add_counter(out, which, i);
        if (!f->snapshots.n)
            for (size_t k = i + 1; k < n; k++) {
                const struct counter_cfg *cfg = &data->counters[which[k]];
                if (!counters_share_groups(founder, cfg) ||
                    counter_past_find(past, cfg).n)
                    continue;
                add_counter(out, which, k);
                is_placed[k] = true;
            }
    }
    return ST_OK;
}

void counter_plan_close(struct counter_plan *plan)
{
    arena_close(&plan->arena);
}
