#include "worker/upgrade/session.h"

#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/upgrade/release.h"
#include "data/feature/fit_impl.h"
#include "data/prepared/learnt/stand_in.h"
#include "data/upgrade/cache.h"

enum status upgrade_data_digest(const struct session *s, struct ckpt *ckpt, bool has_valid_files,
                                char out[SESSION_DIGEST], struct error *err)
{
    const char *then = ckpt_meta(ckpt)->data_digest;
    if (!upgrade_digest_has_format_1(then)) return ST_OK;
    /* An empty digest is one that cannot be computed. */
    char train[DATASET_DIGEST], valid[DATASET_DIGEST] = "";
    TRY(upgrade_digest_like(then, s->train, NULL, train, err));
    if (has_valid_files) TRY(upgrade_digest_like(then, s->valid, NULL, valid, err));
    snprintf(out, SESSION_DIGEST, "%s%s%s", train, has_valid_files ? "+" : "", valid);
    if (*train && (*valid || !has_valid_files)) return ST_OK;
    /* For some files, such as Parquet, the old release's digest cannot be computed any more. So the code below
     * checks only the parts that can be, and the number of training rows. If they agree, `out` gets the checkpoint's
     * own digest, so that the caller's comparison passes. An early return leaves a different digest in `out`, and
     * the resume is refused. */
    TRY(ckpt_read_state(ckpt, err));
    const struct named_array *rows = ckpt_find_state(ckpt, "data_rows");
    if (!*train) snprintf(out, SESSION_DIGEST, "%s", s->data_digest);
    /* The checkpoint's digest must begin with `train`, the training files' digest in the old form. That is empty if
     * it cannot be computed, and then always passes. */
    if (strncmp(train, then, strlen(train)) != 0) return ST_OK;
    bool has_count = rows && rows->type == DTYPE_U64 && rows->rows == 1;
    if (!has_count || *(const uint64_t *)rows->data != dataset_rows(s->train)) return ST_OK;
    log_line(LOG_WARN, "data",
             "the checkpoint is from an earlier release, whose digest of Parquet files cannot "
             "be checked; training resumes because the number of training rows is the same");
    snprintf(out, SESSION_DIGEST, "%s", then);
    return ST_OK;
}

/* ---- labels ---- */

bool upgrade_may_have_gained_labels(const struct session *s, const struct ckpt *from)
{
    const struct data_cfg *data = &s->spec.settings->data;
    const bool trains = s->spec.carried && s->train && !session_follows(s);
    return trains && stand_in_may_lack_events(data) && release_is_before(ckpt_meta(from)->build, 12);
}

enum status upgrade_recount_labels(struct session *s, const struct fit_source *stored, struct error *err)
{
    const double least_factor = 1.05;
    const struct settings *settings = s->spec.settings;
    struct fit *now;
    TRY(fit_compute(s->train, session_lane_rows(settings), stored, &now, err));
    for (size_t k = 0; k < settings->n_tasks; k++) {
        const double factor = fit_presence(now, k) / fit_presence(s->fit, k);
        if (factor < least_factor) continue;
        s->fit->presence[k] = fit_presence(now, k);
        if (!team_self(s->team))
            log_line(LOG_WARN, "data",
                     "task %s has %.1f times as many labels as when the run began, because the "
                     "quiet hours of an event log no longer count as outages; "
                     "only further steps learn them, so start a new run to learn them all",
                     settings->tasks[k].name, factor);
    }
    fit_destroy(now);
    return team_agree(s->team, fit_list_arrays(s->fit, err), err);
}
