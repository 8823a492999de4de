#include "worker/upgrade/learnt.h"

#include "data/prepared/learnt/overlap.h"

bool upgrade_skips_without_sums(const struct row_comparison *c)
{
    return c->plan->skips && !c->before.tasks.n;
}

enum status upgrade_skip_learnt_rows(const struct row_comparison *c, struct error *err)
{
    const struct learnt earlier = learnt_earlier(c->session->learnt);
    return overlap_skip_without_sums(&earlier, c->session->train, c->plan->new_tasks, err);
}
