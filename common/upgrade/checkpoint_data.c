#include "common/upgrade/checkpoint_data.h"

#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/upgrade/release.h"
#include "data/feature/fit_impl.h"
#include "data/prepared/cache/digest.h"
#include "data/prepared/fit/carried_team.h"
#include "data/prepared/fit/lists.h"
#include "data/prepared/learnt/changed.h"
#include "data/prepared/learnt/record.h"
#include "data/prepared/learnt/stand_in.h"

enum status upgrade_data_digest(const struct session *s, struct ckpt *ckpt, bool has_valid_files,
                                char out[SESSION_DIGEST], struct error *err)
{
    /* An empty digest is one that cannot be computed. */
    char train[DATASET_DIGEST], valid[DATASET_DIGEST] = "";
    TRY(digest_released(s->train, NULL, train, err));
    if (has_valid_files) TRY(digest_released(s->valid, NULL, valid, err));
    snprintf(out, SESSION_DIGEST, "%s%s%s", train, has_valid_files ? "+" : "", valid);
    if (*train && (*valid || !has_valid_files)) return ST_OK;
    /* For some files, such as Parquet, the old release's digest cannot be computed any more. So the code below
     * checks only the parts that can be, and the number of training rows. If they agree, `out` gets the checkpoint's
     * own digest, so that the caller's comparison passes. An early return leaves a different digest in `out`, and
     * the resume is refused. */
    const char *then = ckpt_meta(ckpt)->data_digest;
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

/* ---- counters ---- */

static enum status select_intact_files(const struct uncounted_run *g, struct error *err)
{
    struct source_cfg *train = &g->then->data.train;
    struct own_files own;
    TRY(learnt_find_own_files(g->ckpt, train, g->then->arena, &own, err));
    if (!own.n) {
        log_line(LOG_WARN, "hot",
                 "hot start: the states of counters are counted from the earlier run's files; "
                 "its checkpoint does not list them, so changes to them go unnoticed");
        return ST_OK;
    }
    if (!own.intact.n) return error_set(err, ST_NOINPUT, "%s has changed or is gone", train->files.v[0]);
    if (own.n_lost)
        log_line(LOG_WARN, "hot",
                 "hot start: the counters lack the rows of %zu of the earlier run's %zu files, "
                 "which have changed or are gone%s%s; "
                 "restore them, because this checkpoint of an earlier release has no states",
                 own.n_lost, own.n, own.other ? ", and do not count " : "", own.other ? own.other : "");
    train->files = own.intact;
    return ST_OK;
}

static enum status count_old_files(const struct uncounted_run *g, struct raw_columns *columns, struct error *err)
{
    const struct data_cfg *data = &g->then->data;
    size_t *which = arena_take(g->then->arena, data->n_counters, sizeof *which);
    struct finished_counts_states spec = {.data = data, .which = which};
    if (!which) return mem_error(err, "counters", data->n_counters);
    /* Rows from a command or the standard input cannot be counted again, since they would not be the same today. */
    if (source_is_command(&data->train) || !strcmp(data->train.files.v[0], SOURCE_STREAM))
        return error_set(err, ST_NOINPUT, "its rows came from a stream");
    TRY(select_intact_files(g, err));
    TRY(lists_attach(g->then, lists_of_ckpt(g->ckpt), g->then, err));
    TRY(raw_columns_read(data, &data->train, columns, err));
    for (size_t i = 0; i < data->n_counters; i++)
        if (g->is_wanted[i] && carried_is_computed(columns, &data->counters[i])) which[spec.n++] = i;
    return carried_count(g->carried, g->then, &spec, err);
}

enum status upgrade_count_files(const struct uncounted_run *g, struct error *err)
{
    struct raw_columns columns = {0};
    struct error why;
    enum status st = count_old_files(g, &columns, &why);
    raw_columns_close(&columns);
    if (st == ST_OK) return ST_OK;
    if (st == ST_NOMEM || st == ST_STOPPED) return error_set(err, st, "%s", why.text);
    log_line(LOG_WARN, "hot",
             "hot start: the checkpoint has no states of counters, and they cannot be "
             "counted from its training files: %s",
             why.text);
    return ST_OK;
}
