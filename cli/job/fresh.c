#include "cli/job/fresh.h"

#include <stdio.h>
#include <string.h>

#include "build_id.h"
#include "cli/config/train_check.h"
#include "cli/job/decide.h"
#include "cli/job/first_job.h"
#include "cli/job/job_mirror.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/same_place.h"
#include "common/config/load/unsaved.h"
#include "common/store/earlier_run.h"
#include "common/store/journal.h"
#include "common/store/run_dir.h"
#include "data/raw/raw.h"
#include "worker/hot/plan/hot_source.h"
#include "worker/publish/publisher.h"

static const char *id_path(const struct settings *s, char out[PATH_MAX])
{
    run_dir_path(out, s->run_dir, RUN_FRESH);
    return out;
}

bool fresh_is_due(const struct settings *s, const char *id)
{
    char path[PATH_MAX], *stored;
    size_t n;
    if (first_job_is_requeued() && !first_job_is_another(s->run_dir)) {
        log_line(LOG_WARN, "job", "--fresh is ignored, because Slurm has requeued this job");
        return false;
    }
    if (!id || file_read_all(id_path(s, path), &stored, &n, PATH_MAX, &(struct error){0}) != ST_OK) return true;
    const bool is_due = strcmp(stored, id) != 0;
    mem_free(stored);
    return is_due;
}

enum status fresh_displaces(const struct settings *s, bool *out, struct error *err)
{
    *out = s->checkpoint.mirror != NULL;
    return *out ? ST_OK : earlier_run_has_state(s->run_dir, out, err);
}

/* Checks a followed job's hot start by planning it on the first file of the log. It fails only on a stop request, or
 * if the checkpoint does not fit the model. Other errors are ignored, since the folder may still be empty, or begin
 * with a file that the job will skip. */
static enum status plan_on_first_file(struct settings *s, struct run_start *start, struct error *err)
{
    const char **files;
    size_t n;
    if (raw_expand(&s->data.train, &files, &n, err) != ST_OK) return ST_OK;
    s->data.train.files = (struct list_cfg){files, 1, s->data.train.files.at};
    s->hot_start.relearn = true; /* a followed job has its own rules for learnt rows */
    struct job j = decide_alone(s, 1);
    enum status st = n ? decide_steps(&j, start, err) : ST_NOINPUT;
    if (st == ST_OK) st = decide_model(&j, start, err);
    const bool does_not_fit = st == ST_MISMATCH && j.session && j.session->model;
    session_close(j.session);
    mem_free(files);
    return does_not_fit || st == ST_STOPPED ? st : ST_OK;
}

static enum status check_hot_start(const struct settings *s, struct error *err)
{
    struct settings *copy;
    struct run_start start = {.skips_test_files = true, .hot.precedes_move = true};
    TRY(settings_copy(s, &copy, err));
    enum status st = decide_origin(copy, &start, err);
    if (st == ST_OK) st = plan_on_first_file(copy, &start, err);
    decide_close(&start);
    return st;
}

static enum status check_followed(const struct settings *s, const char *replay, struct error *err)
{
    struct publisher *publisher = NULL;
    TRY(train_check_job(s, err));
    if (replay && !journal_exists(replay))
        return error_set(err, ST_NOINPUT, "--replay %s: this folder has no journal", replay);
    if (s->follow.publish)
        TRY(publisher_open(s->follow.publish, s->run_dir, s->checkpoint.mirror, MTPS_BUILD_ID, &publisher, err));
    publisher_close(publisher);
    return s->hot_start.from && !replay ? check_hot_start(s, err) : ST_OK;
}

enum status fresh_check_followed(struct job *j, const char *replay, struct error *err)
{
    job_log_level(j, LOG_ERROR); /* the job itself will log the same lines */
    enum status st = check_followed(j->settings, replay, err);
    job_log_level(j, (enum log_level)j->settings->log.level);
    return st;
}

static enum status check_source_stays(const struct settings *s, struct error *err)
{
    const char *from = s->hot_start.from, *mirror = s->checkpoint.mirror;
    if (!from || !same_place(from, mirror)) return ST_OK;
    error_set(err, ST_NOINPUT, "hot_start.from: %s is this job's mirror, which --fresh would empty", from);
    return error_hint(err, ST_NOINPUT, "start from the run directory, or give this job another checkpoint.mirror");
}

enum status fresh_start(struct job *j, const char *id, struct error *err)
{
    struct settings *s = j->settings;
    char path[PATH_MAX];
    TRY(check_source_stays(s, err));
    /* Moves the old run aside in the mirror first. Otherwise the job would find its run directory empty, and fetch
     * the old run from the mirror again. */
    TRY(job_mirror_retire(s, j, err));
    if (s->pretrain.settings) TRY(job_mirror_retire(s->pretrain.settings, j, err));
    TRY(earlier_run_move(s->run_dir, err));
    TRY(hot_source_forget_plans(s->run_dir, err));
    return id ? file_write_atomic(id_path(s, path), id, strlen(id), err) : ST_OK;
}

void fresh_hint_resume(bool has_fresh, bool has_until, struct error *err)
{
    if (!has_fresh && !has_until) return;
    error_hint(err, ST_STOPPED, "run the command again without %s%s%s to resume", has_fresh ? "--fresh" : "",
               has_fresh && has_until ? " and " : "", has_until ? "--until" : "");
}
