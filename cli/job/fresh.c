#include "cli/job/fresh.h"

#include <stdlib.h>

#include "cli/job/job_mirror.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/store/earlier_run.h"
#include "data/raw/raw.h"
#include "data/raw/schema_check.h"

/* A mistyped file or column must not displace the old run. A launcher's host may lack the files. */
static enum status check_data(const struct settings *s, bool needs_files,
                              struct error *err)
{
    const struct source_cfg *sources[] = {&s->data.train, &s->data.valid.source,
                                          &s->data.eval, NULL};
    for (size_t i = 0; needs_files && sources[i]; i++) {
        struct raw_columns columns;
        if (!schema_can_read_header(s, sources[i])) continue;
        TRY(raw_columns_read(&s->data, sources[i], &columns, err));
        raw_columns_close(&columns);
    }
    char *unread;
    enum status st = schema_check(s, &unread, err);
    mem_free(unread);
    return st;
}

enum status fresh_start(struct settings *s, struct job *j, struct error *err)
{
    const char *restarts = getenv("SLURM_RESTART_COUNT");
    if (restarts && strtol(restarts, NULL, 10) > 0) {
        log_line(LOG_WARN, "job",
                 "--fresh is ignored, because Slurm has requeued this job");
        return ST_OK;
    }
    /* A followed folder may be empty so far, or begin with a file that the job will skip. */
    if (!s->follow.enabled) TRY(check_data(s, j != NULL, err));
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
