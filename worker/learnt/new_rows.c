/* The record stores the decision, so a resume selects the same rows without the earlier checkpoint. */
#include "worker/learnt/new_rows.h"

#include <inttypes.h>

#include "common/base/log.h"
#include "common/config/config.h"
#include "data/prepared/learnt/overlap.h"
#include "worker/state/train_state.h"

static bool loads_everything(const struct hot_start_cfg *h)
{
    bool drops_rows = h->rows.min_count > 1 || h->rows.max_age;
    return h->mode == HOT_ALL && !h->exclude.n && !h->n_perturb && !drops_rows;
}

/* A catalogue and lists without times are collected from the training rows. An event log may give an
 * old row the label that it was waiting for. */
static bool needs_all_rows(const struct settings *s)
{
    for (size_t i = 0; i < s->data.n_counters; i++)
        if (counter_has_histories(s, &s->data.counters[i])) return true;
    for (size_t i = 0; i < s->data.n_joins; i++)
        if (s->data.joins[i].events.given) return true;
    return s->retrieve != NULL;
}

enum status new_rows_suffice(const struct settings *s, struct ckpt *from, bool *out,
                             struct error *err)
{
    struct train_state progress;
    struct settings *then;
    char *changes = NULL;
    size_t n_changes = 0;
    *out = false;
    if (s->hot_start.relearn || !loads_everything(&s->hot_start)) return ST_OK;
    if (s->follow.enabled || needs_all_rows(s)) return ST_OK;
    TRY(train_state_read(from, &progress, err));
    TRY(settings_parse(ckpt_meta(from)->config, ckpt_path(from), NULL, 0, &then, err));
    enum status st = settings_diff_model(then, s, &changes, &n_changes, err);
    /* The record also has the rows that a run has not reached, unless early stopping has kept its start. */
    bool has_had_all =
        progress.step ? then->follow.enabled || progress.epoch >= 1 : progress.has_best;
    *out = has_had_all && !n_changes;
    mem_free(changes);
    settings_destroy(then);
    return st;
}

static void warn_of_repeats(const struct settings *s, uint64_t n_learnt, uint64_t n_rows)
{
    const char *where = s->data.train.where.text;
    if (s->split_by) return; /* the run's own training has all rows, and warns */
    if (n_learnt == n_rows)
        log_line(LOG_WARN, "hot",
                 "hot start: none of the %" PRIu64
                 " training rows is new to the checkpoint, so the model may overfit; "
                 "to learn these rows, start without hot_start.from; "
                 "to train on newer rows, list their files in data.train.files%s%s",
                 n_rows, where ? " and change data.train.where, which is: " : "",
                 where ? where : "");
    else if (2 * n_learnt > n_rows)
        log_line(
            LOG_WARN, "hot",
            "hot start: about %" PRIu64 " of the %" PRIu64 " training rows are learnt "
            "a second time, which may overfit; list only the new files in data.train, "
            "or set hot_start.relearn: true if that is intended",
            n_learnt, n_rows);
}

enum status new_rows_select(struct session *s, bool skips, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const struct learnt earlier = learnt_earlier(s->learnt);
    struct learnt_overlap o;
    if (settings->data.one_pass || settings->hot_start.relearn) return ST_OK;
    TRY(overlap_find(&earlier, s->train, skips, &o, err));
    if (team_self(s->team)) return ST_OK;
    s->learnt->skips_earlier = o.is_left_out;
    if (o.is_left_out)
        log_line(LOG_INFO, "hot",
                 "hot start: %" PRIu64 " of the %" PRIu64 " training rows are skipped as "
                 "already learnt; hot_start.relearn: true trains on them too",
                 o.learnt, o.rows);
    warn_of_repeats(settings, o.doubtful + (o.is_left_out ? 0 : o.learnt),
                    dataset_rows(s->train));
    return ST_OK;
}
