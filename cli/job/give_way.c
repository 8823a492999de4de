#include "cli/job/give_way.h"

#include "cli/job/held_rows.h"
#include "cli/job/inherit.h"
#include "common/config/config.h"
#include "common/config/decisions.h"
#include "common/config/load/hot_mode.h"
#include "common/config/load/own_dim.h"
#include "data/prepared/learnt/match.h"
#include "worker/counters/old_files.h"

static enum status is_due(const struct session *s, bool *out, struct error *err)
{
    const struct data_cfg *data = &s->spec.settings->data;
    struct held_rows_spec survey = {.checks_counters = true, .level = LOG_INFO, .remedy = "set hot_start.mode: none"};
    *out = s->handicap != NULL;
    if (*out && counters_read_earlier_rows(data)) TRY(old_files_can_be_recounted(data, out, err));
    if (!*out) return ST_OK;
    /* The files prove the learnt rows also where their sample cannot, as after a change of the label or the features
     * by which it knows them. */
    const struct learnt earlier = learnt_earlier(s->learnt);
    TRY(learnt_match_all(&earlier, s->train, &survey.keeps_old_files, err));
    return held_rows_survey(s, &survey, out, err);
}

static enum status load_nothing(struct settings *s, const char *handicap, const struct hot_start *hot,
                                struct error *err)
{
    log_line(LOG_WARN, "hot",
             "hot start: %s, and the files hold all that the source has learnt, so the model is trained from scratch; "
             "to start hot anyway, choose what to load with --load (hot_start.mode)",
             handicap);
    decisions_drop(s, "rows.");
    decisions_put(s, (struct decision){"hot_start.from_scratch", DECIDED_FLAG(true), .key = "hot_start.mode"}, "%s",
                  handicap);
    TRY(hot_mode_give_way(s, err));
    return own_dim_for_hot_start(s, ckpt_meta(hot->ckpt)->config, err);
}

enum status give_way_if_due(struct job *j, const struct run_start *start, bool *gives_way, struct error *err)
{
    enum status st = ST_OK;
    *gives_way = false;
    if (j->leader) st = is_due(j->session, gives_way, err);
    if (st == ST_OK && *gives_way) st = load_nothing(j->settings, j->session->handicap, &start->hot, err);
    TRY(job_agree(j, st, "looking for learnt rows", err));
    TRY(job_tell_flag(j, gives_way, err));
    return *gives_way ? inherit_share(j, start->mirror, err) : ST_OK;
}
