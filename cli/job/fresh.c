#include "cli/job/fresh.h"

#include <stdlib.h>

#include "cli/job/job_mirror.h"
#include "common/base/log.h"
#include "common/store/earlier_run.h"

enum status fresh_start(struct settings *s, struct job *j, struct error *err)
{
    const char *restarts = getenv("SLURM_RESTART_COUNT");
    if (restarts && strtol(restarts, NULL, 10) > 0) {
        log_line(LOG_WARN, "job",
                 "--fresh is ignored, because Slurm has requeued this job");
        return ST_OK;
    }
    /* The mirror comes first: an empty directory would fetch the old run from it again. */
    TRY(job_mirror_retire(s, j, err));
    if (s->pretrain.settings) TRY(job_mirror_retire(s->pretrain.settings, j, err));
    return earlier_run_move(s->run_dir, err);
}

void fresh_hint_resume(bool has_fresh, bool has_until, struct error *err)
{
    if (!has_fresh && !has_until) return;
    error_hint(err, ST_STOPPED, "run the command again without %s%s%s to resume",
               has_fresh ? "--fresh" : "", has_fresh && has_until ? " and " : "",
               has_until ? "--until" : "");
}
