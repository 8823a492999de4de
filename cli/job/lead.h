/* Runs a function at the leader alone, while the other workers help it to verify any checkpoint that it opens. */
#ifndef MTPS_CLI_JOB_LEAD_H
#define MTPS_CLI_JOB_LEAD_H

#include "cli/job/job.h"
#include "common/store/ckpt/ckpt_team.h"

/* Runs `work` at the leader, while the other workers help it to verify a checkpoint by reading parts of its large
 * files. Collective. All ranks get the outcome. */
static inline enum status job_lead(struct job *j, ckpt_team_work *work, void *arg, const char *what, struct error *err)
{
    const struct team workers = crew_team(&j->crew);
    const enum status st = j->is_server ? ST_OK : ckpt_team_lead(&workers, work, arg, err);
    return st == ST_PEER ? st : job_agree(j, st, what, err);
}

#endif
