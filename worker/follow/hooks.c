/* Connects the loop with the guard, the publisher and eviction by time. */
#include "worker/follow/follow_run.h"
#include "worker/follow/versions.h"

enum status hooks_open(UNUSED struct follow_run *f, UNUSED struct error *err)
{
    return ST_OK;
}

void hooks_close(UNUSED struct follow_run *f)
{
}

enum status hooks_judge(UNUSED struct follow_run *f, UNUSED struct follow_pass *p,
                        UNUSED struct error *err)
{
    return ST_OK;
}

enum status hooks_before_pass(UNUSED struct follow_run *f,
                              UNUSED const struct follow_pass *p,
                              UNUSED struct error *err)
{
    return ST_OK;
}

enum status hooks_after_step(UNUSED void *follow_run, UNUSED const struct trainer *t,
                             UNUSED uint64_t index, UNUSED uint64_t n_steps,
                             UNUSED struct error *err)
{
    return ST_OK;
}

static struct version_offer offer_of(UNUSED const struct follow_run *f)
{
    return (struct version_offer){.fit = true};
}

enum status hooks_after_pass(struct follow_run *f, const struct follow_pass *p,
                             struct error *err)
{
    const struct version_offer offer = offer_of(f);
    return p->aside ? ST_OK : versions_after_pass(f, p, &offer, err);
}

enum status hooks_caught_up(struct follow_run *f, struct error *err)
{
    const struct version_offer offer = offer_of(f);
    return versions_caught_up(f, &offer, err);
}

enum status hooks_list_state(UNUSED struct follow_run *f, size_t *n,
                             UNUSED struct error *err)
{
    *n = 0;
    return ST_OK;
}

void hooks_idle(UNUSED struct follow_run *f)
{
}
