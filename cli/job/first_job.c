#include "cli/job/first_job.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/store/earlier_run.h"
#include "common/store/run_dir.h"

enum { RECORD_SIZE = FIRST_JOB_ID_SIZE + 1 };

static const char *record_path(const char *run_dir, char out[PATH_MAX])
{
    run_dir_path(out, run_dir, RUN_FIRST_JOB);
    return out;
}

const char *first_job_own_id(char out[FIRST_JOB_ID_SIZE])
{
    const char *job = getenv("SLURM_JOB_ID");
    snprintf(out, FIRST_JOB_ID_SIZE, "%s", job ? job : "none");
    return job ? out : NULL;
}

bool first_job_is_requeued(void)
{
    const char *restarts = getenv("SLURM_RESTART_COUNT");
    return restarts && strtol(restarts, NULL, 10) > 0;
}

/* Formats what RUN/.job would say for this job, and returns false outside Slurm. */
static bool name_job(char out[RECORD_SIZE])
{
    char id[FIRST_JOB_ID_SIZE];
    const bool has_id = first_job_own_id(id) != NULL;
    snprintf(out, RECORD_SIZE, "%s\n", id);
    return has_id;
}

static bool has_no_run(const char *run_dir)
{
    bool has_state;
    return earlier_run_has_state(run_dir, &has_state, &(struct error){0}) == ST_OK && !has_state;
}

void first_job_clear(const char *run_dir)
{
    char path[PATH_MAX];
    if (file_exists(record_path(run_dir, path)) && has_no_run(run_dir)) unlink(path);
}

void first_job_record(const char *run_dir)
{
    char path[PATH_MAX], own[RECORD_SIZE];
    struct error why;
    if (!has_no_run(run_dir)) return;
    name_job(own);
    if (file_write_atomic(record_path(run_dir, path), own, strlen(own), &why) != ST_OK)
        log_line(LOG_WARN, "job", "%s; a requeued job would resume this run despite --fresh", why.text);
}

bool first_job_is_another(const char *run_dir)
{
    char path[PATH_MAX], own[RECORD_SIZE], *stored;
    struct error why;
    size_t n;
    if (!name_job(own) || has_no_run(run_dir)) return false;
    if (!presence_may_exist(record_path(run_dir, path))) return false;
    /* An unreadable file counts as another job's: moving the run aside deletes nothing, whereas a resume would
     * replace its checkpoints. */
    if (file_read_all(path, &stored, &n, RECORD_SIZE, &why) != ST_OK) {
        log_line(LOG_WARN, "job", "%s; --fresh takes the run for that of another job", why.text);
        return true;
    }
    const bool is_another = strcmp(stored, own) != 0;
    mem_free(stored);
    return is_another;
}
