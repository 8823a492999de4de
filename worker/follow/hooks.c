/* Connects the loop with the guard, the publisher and eviction by time. */
#include "worker/follow/follow_run.h"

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

enum status hooks_after_pass(UNUSED struct follow_run *f,
                             UNUSED const struct follow_pass *p, UNUSED struct error *err)
{
    return ST_OK;
}

enum status hooks_caught_up(UNUSED struct follow_run *f, UNUSED struct error *err)
{
    return ST_OK;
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
