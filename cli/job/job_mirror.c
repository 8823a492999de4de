#include "cli/job/job_mirror.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "cli/job/first_job.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/same_place.h"
#include "common/config/load/retrieval_defaults.h"
#include "common/config/print/diff.h"
#include "common/config/shape.h"
#include "common/remote/remote.h"
#include "common/store/mirror/retire.h"
#include "common/store/run_dir.h"
#include "worker/session/signals.h"

struct claimant {
    struct settings *settings;
    enum resume_mode resume;
};

/* Whether two run directories are one folder, or have the same last name. */
static bool is_same_folder(const char *a, const char *b)
{
    return same_place(a, b) || same_place_name(a, b);
}

/* Lists the settings in which this job (`now`) differs from the run in the mirror (`then`), and which forbid it to
 * take the mirror over. Even data paths and learning rates count, because they may indicate an unrelated job with
 * the same mirror address. Those two may differ only if the run has the same name and folder, and is not a followed
 * job. */
static enum status list_differences(const struct settings *then, const struct settings *now, char **out, size_t *n,
                                    struct error *err)
{
    const bool is_same_run = !strcmp(then->name, now->name) && is_same_folder(then->run_dir, now->run_dir);
    if (is_same_run && !now->follow.enabled) return settings_diff_part(then, now, DIFF_BESIDE_FILES, out, n, err);
    TRY(settings_diff_resume(then, now, out, n, err));
    if (*n) return ST_OK;
    mem_free(*out);
    *out = NULL;
    return settings_diff_part(then, now, DIFF_RATES, out, n, err);
}

/* Checks that this job may take over the mirror, by the rules of a resume. The resume itself would check them too
 * late, after the takeover. A followed job with a hot start may change any setting, so it only needs the mirrored
 * job's name. */
static enum status compare_jobs(struct settings *then, const struct settings *now, struct error *err)
{
    char *differences = NULL;
    size_t n = 0;
    if (then->follow.enabled != now->follow.enabled)
        return error_set(err, ST_MISMATCH, "this is the mirror of a job %s --follow",
                         then->follow.enabled ? "with" : "without");
    if (now->follow.enabled && now->hot_start.given && !strcmp(then->name, now->name)) return ST_OK;
    TRY(shape_set(then, shape_of(now), err));
    enum status st = list_differences(then, now, &differences, &n, err);
    if (st == ST_OK && n)
        st = error_set(err, ST_MISMATCH, "this is the mirror of a job with another configuration: %s", differences);
    mem_free(differences);
    return st;
}

/* Parses the mirror's configuration. mtps has written it, so the user's own is not at fault if it cannot be read. */
static enum status parse_mirrored(const char *config, struct settings **out, struct error *err)
{
    enum status st = settings_parse(config, "its configuration", NULL, 0, out, err);
    if (st == ST_OK || st == ST_NOMEM) return st;
    error_wrap(err, st, "the mirror's index is damaged, or of a later release");
    return error_hint(err, ST_NOINPUT, "restore its newest object in index/, or use the release that wrote it");
}

static enum status accept_copy(void *claimant, const char *config, struct error *err)
{
    const struct claimant *c = claimant;
    struct settings *then;
    if (c->resume == RESUME_NEVER) {
        error_set(err, ST_CANTCREATE, "--resume never: the mirror already holds a run");
        return error_hint(err, ST_CANTCREATE, "name another address, or use --fresh instead");
    }
    TRY(parse_mirrored(config, &then, err));
    enum status st = settings_inherit(c->settings, config, INHERIT_RUN, err);
    if (st == ST_OK) st = compare_jobs(then, c->settings, err);
    /* Drops the settings that this job has inherited from the mirror's configuration, which were needed only to
     * compare the two configurations. The job inherits them again once it has fetched the mirror's checkpoints. */
    if (st == ST_OK) st = settings_inherit(c->settings, NULL, INHERIT_RUN, err);
    bool may_change = then->follow.enabled && c->settings->follow.enabled;
    settings_destroy(then);
    if (st != ST_MISMATCH) return st;
    return error_hint(err, st,
                      "%s, or add --fresh to train from scratch and move the old run aside; for a hot "
                      "start from it, give this job its own checkpoint.mirror, and set "
                      "hot_start.from to this one",
                      may_change ? "add --set hot_start.mode=all to continue the mirrored job "
                                   "with the new configuration"
                                 : "undo the change");
}

/* Checks that the run in the mirror has this job's name, before --fresh moves that run aside. Otherwise a user who
 * copied checkpoint.mirror from another job's configuration would end that other job. */
static enum status accept_retiring(void *settings, const char *config, struct error *err)
{
    const struct settings *now = settings;
    struct settings *then;
    enum status st = ST_OK;
    TRY(parse_mirrored(config, &then, err));
    if (strcmp(then->name, now->name) != 0) {
        st = error_set(err, ST_MISMATCH, "this is the mirror of the job '%s', not of '%s'", then->name, now->name);
        error_hint(err, st, "give this job its own checkpoint.mirror");
    }
    settings_destroy(then);
    return st;
}

/* Reports the leader's progress, since the other ranks wait for it only as long as it makes some. */
static enum status beat(void *job, struct error *err)
{
    const struct job *j = job;
    const struct remote_counts counts = remote_counts();
    if (j->net) transport_progress(j->net, counts.requests);
    if (!signals_stopping()) return ST_OK;
    return error_set(err, ST_STOPPED, "stopped while the mirror was being fetched");
}

/* Gives the address of the run's mirror. A pretraining is a run of its own, in a folder of the mirror as in the run
 * directory. */
static void find_address(const struct settings *s, char out[PATH_MAX])
{
    const char *given = s->checkpoint.mirror;
    size_t n = strlen(given);
    while (n && given[n - 1] == '/') n--;
    snprintf(out, PATH_MAX, "%.*s%s", (int)n, given, s->made_of ? "/" RUN_PRETRAIN : "");
}

enum status job_mirror_retire(struct settings *s, struct job *j, struct error *err)
{
    char address[PATH_MAX], id[FIRST_JOB_ID_SIZE];
    if (!s->checkpoint.mirror) return ST_OK;
    find_address(s, address);
    TRY(file_mkdirs(s->run_dir, err));
    const struct mirror_spec mirror = {.address = address,
                                       .run_dir = s->run_dir,
                                       .job = first_job_own_id(id),
                                       .accepts = accept_retiring,
                                       .arg = s,
                                       .pulse = {beat, j}};
    return mirror_retire(&mirror, first_job_is_requeued(), err);
}

enum status job_mirror_open(struct job *j, struct job_mirror_spec spec, struct mirror **out, struct error *err)
{
    const struct settings *s = j->settings;
    char address[PATH_MAX], id[FIRST_JOB_ID_SIZE], *config;
    if (!s->checkpoint.mirror) return ST_OK;
    find_address(s, address);
    TRY(settings_print(s, false, &config, err));
    const struct mirror_spec mirror = {.address = address,
                                       .run_dir = s->run_dir,
                                       .lock = spec.lock,
                                       .config = config,
                                       .job = first_job_own_id(id),
                                       .accepts = accept_copy,
                                       .arg = &(struct claimant){j->settings, spec.resume},
                                       .yields = spec.is_restart && !s->made_of,
                                       .pulse = {beat, j}};
    enum status st = mirror_open(&mirror, out, err);
    mem_free(config);
    return st;
}

enum status job_mirror_finish(struct mirror *m, enum status outcome, struct error *err)
{
    struct error why;
    if (outcome != ST_OK && outcome != ST_STOPPED) return outcome;
    enum status st = mirror_secure_all(m, &why);
    if (st == ST_OK) return outcome;
    *err = why;
    if (st != ST_IO) return st;
    return error_hint(err, st,
                      "the training is saved in the run directory; resume it "
                      "there to complete the mirror");
}
