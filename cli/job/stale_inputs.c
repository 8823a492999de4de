#include "cli/job/stale_inputs.h"

#include "cli/job/sampled_files.h"
#include "cli/job/vectors/vector_start.h"
#include "common/base/log.h"
#include "common/base/os/same_place.h"
#include "common/remote/remote.h"
#include "common/store/ckpt/ckpt_peek.h"
#include "worker/hot/plan/hot_source.h"

/* The seconds to wait for an object store when checking a finished run's inputs. The check gives only a warning, so
 * it must not hold the run's result back for long. */
enum { STORE_PATIENCE_S = 3 };

#define OUT_OF_DATE "so the result in %s is out of date; %s"

/* Lists the files of the finished run in s->run_dir. Close *out also after a failure. */
static bool open_files(const struct settings *s, struct run_files *out)
{
    struct ckpt *ckpt = NULL;
    struct error ignored;
    *out = (struct run_files){0};
    enum status st = ckpt_peek_state(s->run_dir, &ckpt, &ignored);
    if (st == ST_OK) st = run_files_open(s, ckpt, out, &ignored);
    ckpt_close(ckpt);
    return st == ST_OK;
}

static bool warn_of_files(const struct run_files *files, const char *run_dir, const char *advice)
{
    struct buffer why = {0};
    const bool have_changed = sampled_files_have_changed(files, &why);
    if (have_changed)
        log_line(LOG_WARN, "data", "%s: %s, " OUT_OF_DATE, settings_train_key(files->now),
                 why.failed ? "the files have changed" : why.text, run_dir, advice);
    buffer_close(&why);
    return have_changed;
}

static bool warn_of_pretraining(const struct settings *s, const char *advice)
{
    struct run_files files;
    if (!s->pretrain.settings) return false;
    const bool has_changed = open_files(s->pretrain.settings, &files) && warn_of_files(&files, s->run_dir, advice);
    run_files_close(&files);
    return has_changed;
}

/* Warns if the checkpoint that the run was hot-started from has changed since. If the user now names another path,
 * worker/resume.h warns of that instead. */
static bool warn_of_source(const struct run_files *run, struct stale_check check)
{
    const char *from = run->then->hot_start.from, *run_dir = run->now->run_dir;
    if (!from || !same_place(check.source, from)) return false;
    if (!hot_source_has_changed(run_dir, from) && !vector_start_has_changed(run_dir, from)) return false;
    log_line(LOG_WARN, "train", "hot_start.from: %s now has another model than the run began from, " OUT_OF_DATE, from,
             run_dir, check.advice);
    return true;
}

bool stale_inputs_warn(const struct run_files *run, struct stale_check check)
{
    const struct settings *s = run->now;
    if (!check.advice) return false;
    /* Warns of changed training files, but only with data.one_pass. In other runs the caller has already checked the
     * files against the checkpoint's digest of the data. If the files have moved, they were compared when the run
     * accepted their new paths, so this is skipped too. */
    bool is_stale = s->data.one_pass && !run->former.moved.n && warn_of_files(run, s->run_dir, check.advice);
    const struct remote_patience usual = remote_set_patience((struct remote_patience){.seconds = STORE_PATIENCE_S});
    is_stale |= warn_of_pretraining(s, check.advice);
    is_stale |= warn_of_source(run, check);
    remote_set_patience(usual);
    return is_stale;
}

bool stale_inputs_warn_of_run(const struct settings *s, struct stale_check check)
{
    struct run_files files;
    const bool is_stale = open_files(s, &files) && stale_inputs_warn(&files, check);
    run_files_close(&files);
    return is_stale;
}
