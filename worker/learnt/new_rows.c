/* Chooses the rows that a hot start learns (new_rows.h). Checkpoints record which periods (days or files) the
 * earlier runs had learnt, and whether this run skips them. So a resume can choose the same rows without the
 * checkpoint that the hot start began from. */
#include "worker/learnt/new_rows.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/config/auto_epochs.h"
#include "common/config/decisions.h"
#include "common/config/same_meaning.h"
#include "common/config/seen.h"
#include "data/prepared/learnt/census.h"
#include "data/prepared/learnt/label_counts.h"
#include "data/prepared/learnt/match.h"
#include "data/prepared/learnt/overlap.h"
#include "data/prepared/learnt/stale_sums.h"
#include "data/prepared/learnt/verdict.h"
#include "worker/counters/counted_files.h"
#include "worker/counters/old_files.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/learnt/added_features.h"
#include "worker/learnt/frozen_tasks.h"
#include "worker/learnt/learners.h"
#include "worker/state/train_state.h"

/* ---- what the checkpoint has learnt ---- */

static bool are_same(const struct text_cfg *a, const struct text_cfg *b)
{
    return a->text && b->text ? !strcmp(a->text, b->text) : a->text == b->text;
}

/* The checkpoint's task that a task of `now` continues, or NULL. Under the same name, a task with another label is
 * another task. */
static const struct task_cfg *find_task(const struct settings *now, const struct task_cfg *like,
                                        const struct settings *then)
{
    const struct task_cfg *old = rename_old_task(now, like, then);
    if (old) return old;
    for (const struct task_cfg *t = then->tasks; t < then->tasks + then->n_tasks; t++)
        if (!strcmp(t->name, like->name) && are_same(&t->label, &like->label)) return t;
    return NULL;
}

/* Whether task k gets from any unchanged file the very labels that the checkpoint's task `old` has learnt from it.
 * Both tasks must have the same `label` and `present`, and these must read only the file's own columns, and no side
 * table. `old` must also have had a weight above 0, or it has learnt nothing. */
static bool follows_from_file(const struct schema *s, size_t k, const struct task_cfg *old)
{
    const struct raw_columns all = schema_columns(s);
    if (old_files_target_origins(&s->settings->data, &all, &s->settings->tasks[k])) return false;
    return old && old->weight > 0 && are_same(&old->label, &s->settings->tasks[k].label) &&
           are_same(&old->present, &s->settings->tasks[k].present);
}

static bool has_finished(const struct learnt *l, const struct settings *then, const struct train_state *progress)
{
    if (l->plan.new_tasks && then->hot_start.new_task.only_new >= progress->step)
        return false; /* the run trained only its added tasks, and kept the old ones frozen to its end */
    return progress->step && (then->follow.enabled || progress->epoch >= 1);
}

static void hand_on(struct session *s, const struct settings *then, bool is_finished, bool keeps_periods,
                    uint64_t were_frozen)
{
    const struct settings *now = s->spec.settings;
    struct learnt *l = s->learnt;
    const bool needs_files = is_finished && keeps_periods && !l->after.tasks.n;
    label_counts_raise(&l->label_counts, &l->before, then, true);
    if (is_finished) label_counts_raise(&l->label_counts, &l->after, then, true);
    label_counts_rename(&l->label_counts, now, then);
    learnt_hand_on_periods(l, is_finished, keeps_periods);
    l->plan = (struct learnt_plan){.skips = keeps_periods && l->change != CHANGE_OTHER && !now->follow.enabled};
    for (size_t k = 0; k < now->n_tasks; k++) {
        const struct task_cfg *old = find_task(now, &now->tasks[k], then);
        if (!old) l->plan.new_tasks |= learnt_task_bit(k);
        if (old && were_frozen & learnt_task_bit((size_t)(old - then->tasks))) l->frozen_in_files |= learnt_task_bit(k);
        if (l->plan.skips && !now->hot_start.relearn && old && old - then->tasks >= 63 && old->weight == 0 &&
            now->tasks[k].weight > 0)
            log_line(LOG_WARN, "hot",
                     "hot start: only the first 63 tasks catch up on the rows that they had with the weight 0, "
                     "so task %s does not; train from scratch once",
                     old->name);
        if (needs_files && k < 63 && follows_from_file(s->schema, k, old)) l->tasks_of_files |= learnt_task_bit(k);
    }
}

static enum status forget_periods(struct session *s, struct error *err)
{
    struct learnt *l = s->learnt;
    learnt_hand_on_periods(l, false, false);
    l->tasks_of_files = 0;
    l->change = CHANGE_NONE;
    return slots_set_tasks(&l->before, s->spec.settings, err);
}

/* Whether the checksums that identify the learnt days or files are kept when the model changes in this way.
 * Incremental training keeps them through any change, because a retraining may end up with the model that it loaded.
 * They must then be recomputed for the changed model, and data.one_pass does that only if rows may be skipped. A run
 * with `max_steps: 0` drops them, since its resume would not know that they need recomputing. */
static bool keeps_periods_through(const struct settings *s, enum model_change change)
{
    if (change == CHANGE_NONE) return true;
    if (change == CHANGE_OTHER && (s->data.one_pass || !s->hot_start.has_relearn)) return false;
    return !s->follow.enabled && !(s->train.has_max_steps && !s->train.max_steps);
}

/* Whether the checkpoint's run ended within its first epoch. Only a warning depends on this, so a checkpoint without
 * a readable state counts as finished. */
static bool ends_in_first_epoch(struct ckpt *ckpt)
{
    struct train_state progress;
    struct settings *then;
    struct error unused;
    if (train_state_read(ckpt, &progress, &unused) != ST_OK || !progress.step || progress.epoch >= 1 ||
        settings_parse(ckpt_meta(ckpt)->config, ckpt_path(ckpt), NULL, 0, &then, &unused) != ST_OK)
        return false;
    const bool has_epochs = !then->follow.enabled;
    settings_destroy(then);
    return has_epochs;
}

/* Returns the tasks that are frozen during the first n_rows rows of the session's run (frozen_tasks()), with renamed
 * tasks taken into account. If the checkpoint's configuration cannot be parsed, renames are ignored here, and the
 * hot start's plan reports the error. */
static uint64_t frozen_in_run(const struct session *s, struct ckpt *from, uint64_t n_rows)
{
    const struct settings *now = s->spec.settings;
    struct settings *then = NULL;
    struct error unused;
    if (from && now->hot_start.rename.n &&
        settings_parse(ckpt_meta(from)->config, ckpt_path(from), NULL, 0, &then, &unused) != ST_OK)
        then = NULL;
    const uint64_t tasks = frozen_tasks(now, then, from, n_rows);
    settings_destroy(then);
    return tasks;
}

enum status new_rows_plan(struct session *s, struct ckpt *from, struct error *err)
{
    const struct settings *now = s->spec.settings;
    struct train_state progress;
    struct settings *then;
    enum model_change change;
    s->learnt->frozen_tasks = frozen_in_run(s, from, 0);
    if (!from || !now->hot_start.from || !old_files_stay_learnt(&now->hot_start)) {
        s->learnt->was_cut_short = from && ends_in_first_epoch(from);
        s->learnt->plan = (struct learnt_plan){0};
        return forget_periods(s, err);
    }
    TRY(train_state_read(from, &progress, err));
    TRY(settings_parse(ckpt_meta(from)->config, ckpt_path(from), NULL, 0, &then, err));
    enum status st = hot_model_change(s->schema, then, from, &change, err);
    if (st == ST_OK) {
        if (change != CHANGE_NONE && now->hot_start.relearn) change = CHANGE_OTHER;
        const bool keeps_periods = keeps_periods_through(now, change);
        const bool is_finished = has_finished(s->learnt, then, &progress);
        s->learnt->change = keeps_periods ? change : CHANGE_NONE;
        s->learnt->was_cut_short = progress.step && !is_finished;
        hand_on(s, then, is_finished, keeps_periods,
                frozen_tasks(then, NULL, from, progress.step * then->train.batch_size));
        st = slots_hand_on_tasks(&s->learnt->before, now, then, err);
    }
    settings_destroy(then);
    return st == ST_OK ? packed_status(&s->learnt->label_counts, "learnt labels", err) : st;
}

/* ---- comparing the rows with that ---- */

/* The state for choosing which training rows a hot start learns, and which it skips as learnt before. All workers
 * have the same values, except in `files`. */
struct choice {
    struct session *session;
    struct learnt_plan *plan;
    struct repeated_rows *repeats;
    struct learnt_slots before;
    uint64_t frozen_tasks, frozen_in_files, tasks_of_files;
    enum model_change change;
    bool lacks_learnt_files;
    bool replaces_sums;    /* the model has so changed that the learnt rows' checksums must be recomputed */
    bool has_lost_feature; /* the learnt rows' checksums include a feature that the model no longer has */
    /* The files that the checkpoint's run has learnt; read only if it has stored no checksums of its rows. */
    struct learnt *files;
    struct buffer message;
    uint64_t *listed;
    bool may_mask, starts_over;
    bool was_cut_short; /* the earlier run took steps, but did not finish an epoch */
    /* An added feature needs the rows that were learnt before, too. This is kept when starts_over resets the other
     * members. */
    bool needs_old_rows;
    /* A MinHash sketch of the rows with a positive label that the checkpoint's run trained on. */
    struct min_hashes positives;
    struct tally tally;
    /* The rows that can be skipped as learnt: by all tasks, and by the subset of tasks last asked about. */
    struct learnt_verdict verdict, partial;
};

static enum status share_record(struct choice *c, struct error *err)
{
    const struct session *s = c->session;
    if (s->learnt) {
        pack_u64(&c->message, s->learnt->frozen_tasks);
        pack_u64(&c->message, s->learnt->frozen_in_files);
        pack_u64(&c->message, s->learnt->tasks_of_files);
        const struct file_decision files = counted_files_decision(&s->spec.settings->data, s->spec.carried);
        pack_u64(&c->message, files.reading == READ_NEW_FILES);
        pack_u64(&c->message, s->learnt->change);
        pack_u64(&c->message, s->learnt->was_cut_short);
        pack(&c->message, &s->learnt->positives, sizeof s->learnt->positives);
        slots_pack(&s->learnt->before, &c->message);
    }
    TRY(team_tell(s->team, &c->message, err));
    struct unpacker u = unpacker_of(&c->message);
    c->frozen_tasks = unpack_u64(&u);
    c->frozen_in_files = unpack_u64(&u);
    c->tasks_of_files = unpack_u64(&u);
    c->lacks_learnt_files = unpack_u64(&u) != 0;
    c->change = (enum model_change)unpack_u64(&u);
    c->was_cut_short = unpack_u64(&u) != 0;
    const struct min_hashes *positives = unpack(&u, 1, sizeof *positives);
    if (positives) c->positives = *positives;
    enum status st = slots_unpack(&u, &c->before, err);
    if (st == ST_OK && c->before.tasks.n) st = slots_set_tasks(&c->before, s->spec.settings, err);
    return team_agree(s->team, st, err);
}

static enum status judge(const struct choice *c, uint64_t tasks, struct learnt_verdict *out, struct error *err)
{
    const struct session *s = c->session;
    learnt_verdict_close(out);
    enum status st = learnt_verdict_make(s->train, &c->tally, c->plan->is_unsplit, tasks, out, err);
    return team_agree(s->team, st, err);
}

/* Finds which training rows were learnt before. It computes a checksum of the rows of each period (day or file), and
 * compares these with the checksums in the checkpoint. The labels of tasks with the weight 0 are left out, since
 * such tasks learn nothing. */
static enum status compare_listed(struct choice *c, struct tally spec, struct error *err)
{
    const struct settings *s = c->session->spec.settings;
    tally_release(&c->tally);
    c->tally = spec;
    c->tally.chunk_level = tally_chunk_level(c->session->train, &c->before);
    slots_raise_chunk_level(&c->before, c->tally.chunk_level);
    tally_choose_features(c->session->train->spec.schema, &c->before);
    c->tally.lacks_learnt_files = c->lacks_learnt_files;
    c->tally.record = &c->before;
    c->tally.listed = c->listed;
    for (size_t k = 0; k < s->n_tasks && k < 63; k++)
        if (s->tasks[k].weight == 0) c->tally.ignored_tasks |= learnt_task_bit(k);
    TRY(tally_take(c->session->train, &c->tally, err));
    if (c->replaces_sums) TRY(team_agree(c->session->team, stale_sums_replace(&c->tally, &c->before, err), err));
    return judge(c, UINT64_MAX, &c->verdict, err);
}

/* Whether an entry of hot_start.rename does more than give a task another name, which changes no checksum of learnt
 * rows. */
static bool renames_more_than_tasks(const struct hot_start_cfg *h)
{
    for (size_t i = 0; i < h->rename.n; i++)
        if (strncmp(h->rename.key[i], "task/", strlen("task/")) != 0 || !strcmp(h->rename.key[i], h->rename.value[i]))
            return true;
    return false;
}

/* Finds whether a change of the model's features makes the stored checksums of learnt rows useless. If so, the
 * checksums cover the new features from now on. The stored chunk boundaries (slots.h) are then dropped too, because
 * they were chosen by hashes of the old features. */
static void review_features(struct choice *c)
{
    const struct schema *s = c->session->schema;
    struct learnt_slots today = {0};
    if (c->change == CHANGE_NONE || c->change == CHANGE_ADDS_FEATURES) return;
    c->has_lost_feature = tally_lacks_feature(s, &c->before);
    c->replaces_sums =
        c->has_lost_feature || c->change == CHANGE_OTHER || renames_more_than_tasks(&s->settings->hot_start);
    tally_choose_features(s, &today);
    if (!c->replaces_sums || !memcmp(today.features, c->before.features, sizeof today.features)) return;
    memcpy(c->before.features, today.features, sizeof today.features);
    buffer_close(&c->before.chunks);
}

static enum status list_files(struct choice *c, const struct learnt *files, struct error *err)
{
    mem_free(c->listed);
    return overlap_list_by_files(files, c->session->train, &c->listed, err);
}

static enum status compare(struct choice *c, struct error *err)
{
    const struct learnt earlier = learnt_earlier(c->session->learnt);
    TRY(list_files(c, &earlier, err));
    return compare_listed(c, (struct tally){.frozen_at_first = c->frozen_tasks}, err);
}

static void swap_periods(struct learnt_slots *a, struct learnt_slots *b)
{
    const struct learnt_slots was = *a;
    *a = *b;
    *b = was;
}

/* Computes the checksums of learnt rows that the earlier run has not stored, as with data.one_pass or in a followed
 * job. They are taken from those files of that run which are unchanged. */
static enum status recover_sums(struct choice *c, struct error *err)
{
    struct session *s = c->session;
    buffer_clear(&c->message);
    enum status st = learnt_create(&c->files, err);
    if (st == ST_OK && s->learnt) st = learnt_read_own_files(c->files, s->hot, err);
    if (st == ST_OK && s->learnt) st = learnt_match_whole(c->files, s->train, &c->message, err);
    TRY(team_agree(s->team, st, err));
    TRY(team_tell(s->team, &c->message, err));
    TRY(list_files(c, c->files, err));
    /* If no file of the earlier run is left, as when the log is rewritten every day, the learnt rows are found by
     * the sample of row hashes in its checkpoint instead. That is skipped with data.one_pass, where the sample does
     * not cover all rows. */
    const struct learnt none = {0};
    if (!c->listed && !s->spec.settings->data.one_pass)
        TRY(overlap_list_by_samples(c->files->needs_stamps ? &none : c->files, s->train, &c->listed, err));
    const struct tally spec = {.whole_files = (const bool *)c->message.text,
                               .ignored_tasks = ~c->tasks_of_files,
                               .frozen_throughout = c->frozen_in_files};
    TRY(compare_listed(c, spec, err));
    swap_periods(&c->before, &c->verdict.after);
    return ST_OK;
}

/* ---- telling ---- */

/* Collective. Estimates how many training rows the checkpoint has already learnt, from its stored samples of learnt
 * rows. Samples also find rows that the checksums of whole days or files miss. But they do not identify every such
 * row, so the result only serves a warning, and no row is skipped for it. */
static enum status look_for_repeats(const struct choice *c, bool may_skip, struct error *err)
{
    struct session *s = c->session;
    const struct learnt earlier = learnt_earlier(s->learnt);
    struct learnt_overlap o;
    TRY(overlap_find(&earlier, s->train, false, &o, err));
    if (team_self(s->team) || !s->learnt) return ST_OK;
    /* If the checkpoint's run stopped within its first epoch, its stored sample of rows includes some that it never
     * trained on. Finding a row in that sample then does not show that it was learnt. */
    if (s->learnt->was_cut_short && !s->repeats_rows) return ST_OK;
    if (!s->spec.settings->data.one_pass || s->repeats_rows) {
        const uint64_t n = c->verdict.n_rows;
        *c->repeats =
            (struct repeated_rows){o.learnt + o.doubtful, n, .is_all = may_skip ? s->repeats_rows : o.learnt == n};
    } else if (o.is_uncertain && !may_skip && s->spec.settings->hot_start.has_relearn) {
        log_line(LOG_WARN, "hot",
                 "hot start: the changed model trains again on files that the checkpoint has read, which may overfit; "
                 "%s, or set hot_start.relearn: true if that is intended",
                 log_remedy("ONLY_NEW_ROWS", "list only the new files in data.train"));
    }
    return ST_OK;
}

/* Counts the rows that are skipped as learnt although nothing proves that their labels are unchanged. That happens
 * only if the checksums of learnt rows had to be recomputed. An unchanged file is then the only proof, and it is
 * none if some task's labels come from other files, such as an event log. */
static uint64_t count_unchecked(const struct choice *c)
{
    const struct schema *s = c->session->schema;
    const struct raw_columns all = schema_columns(s);
    if (!c->replaces_sums || !c->plan->skips) return 0;
    for (size_t k = 0; k < s->settings->n_tasks; k++)
        if (old_files_target_origins(&s->settings->data, &all, &s->settings->tasks[k])) return c->verdict.n_skipped;
    return c->verdict.n_unlisted;
}

/* Leader. After a change of the model, counts the rows that are learnt a second time, using the checksums of the
 * learnt periods. These may find more than the samples of learnt rows do, because the samples' hashes depend on the
 * features, which may have changed. */
static enum status add_repeats_of_change(const struct choice *c, struct error *err)
{
    const struct settings *s = c->session->spec.settings;
    const struct learnt_verdict *v = &c->verdict;
    struct repeated_rows *r = c->repeats;
    uint64_t n = v->n_skipped;
    if (!v->skipped) return ST_OK;
    if (c->change != CHANGE_OTHER) TRY(stale_sums_count(&c->tally, &n, err));
    r->n_rows = v->n_rows - (c->plan->skips ? v->n_skipped : 0);
    if (n > r->n_learnt) r->n_learnt = n < r->n_rows ? n : r->n_rows;
    r->is_for_change = n && r->n_rows;
    r->n_unchecked = count_unchecked(c);
    r->is_unknown = c->has_lost_feature && !seen_clock(&s->data) && r->n_rows > v->n_skipped;
    return ST_OK;
}

/* Warns if rows are skipped as learnt by the word of a checkpoint from an earlier release. Such a checkpoint has no
 * checksums of labels, so it would go unnoticed if the rows' labels had changed. */
static void warn_of_trust(const struct choice *c)
{
    const struct session *s = c->session;
    if (!s->learnt || !c->files || c->files->needs_stamps || s->spec.settings->split_by) return;
    if (c->plan->skips || c->plan->is_idle)
        log_line(
            LOG_WARN, "hot",
            "hot start: the checkpoint is of an earlier release and has no sums of its labels, so the rows that it has read count as learnt; "
            "if their labels have changed, or an added task lacks them, train from scratch once");
}

static const char *why_skipped(const struct choice *c, bool may_skip)
{
    if ((c->plan->skips || c->plan->is_idle) && c->verdict.n_skipped)
        return "every task has learnt exactly these rows and labels";
    if (c->session->spec.settings->hot_start.relearn) return "hot_start.relearn is true";
    if (c->needs_old_rows) return "an added feature has too many ids to learn them from the new rows";
    if (!may_skip) return "rows are skipped only if an unchanged model is loaded whole (mode: all)";
    if (!c->verdict.skipped) return "data.one_pass would have to read the files twice";
    return c->verdict.n_skipped ? "no row is new, so all are learnt again"
                                : "the checkpoint has learnt none of these days or files with their present labels";
}

static void record_decisions(const struct choice *c, bool may_skip)
{
    static const char KEY[] = "hot_start.relearn";
    const struct settings *s = c->session->spec.settings;
    const struct learnt_plan *plan = c->plan;
    const struct learnt_verdict *v = &c->verdict;
    const uint64_t n_skipped = plan->skips || plan->is_idle ? v->n_skipped : 0;
    decisions_put(s, (struct decision){"rows.skipped", DECIDED_COUNT(n_skipped), .key = KEY}, "%s",
                  why_skipped(c, may_skip));
    if (!may_skip || !v->skipped) return;
    decisions_put(s, (struct decision){"rows.new", DECIDED_COUNT(v->n_rows - v->n_skipped)},
                  "%" PRIu64 " rows are new, and %" PRIu64 " are in days or files that have changed",
                  v->n_rows - v->n_skipped - v->n_again, v->n_again);
    decisions_put(s, (struct decision){"rows.idle", DECIDED_FLAG(plan->is_idle), .key = KEY}, "%s",
                  plan->is_idle ? "no row or label is new" : "the run has rows to train on");
    const struct decision unsplit = {"rows.validation_learnt", DECIDED_FLAG(true), .key = "train.continued_epochs"};
    if (plan->is_unsplit && !plan->is_idle) decisions_put(s, unsplit, "a single epoch needs no early stopping");
}

static void log_choice(const struct learnt_plan *plan, const struct learnt_verdict *v)
{
    if (plan->is_idle) {
        log_line(LOG_INFO, "hot",
                 "hot start: none of the %" PRIu64 " training rows is new to the checkpoint, "
                 "so with hot_start.relearn: false the model stays as it is",
                 v->n_rows);
        return;
    }
    if (plan->is_unsplit)
        log_line(LOG_INFO, "hot",
                 "hot start: with train.continued_epochs: 1, the rows of data.valid are learnt too, "
                 "so there is no validation");
    if (!plan->skips) return;
    if (v->n_skipped)
        log_line(LOG_INFO, "hot",
                 "hot start: %" PRIu64 " of the %" PRIu64 " training rows are skipped as "
                 "already learnt; hot_start.relearn: true trains on them too",
                 v->n_skipped, v->n_rows);
    if (v->n_again)
        log_line(LOG_INFO, "hot",
                 "hot start: %" PRIu64 " rows are learnt again, "
                 "because rows or labels of their periods have changed",
                 v->n_again);
    if (v->n_spared)
        log_line(LOG_INFO, "hot",
                 "hot start: about %" PRIu64 " late rows in rewritten files are skipped too, "
                 "because they cannot be told from the learnt rows around them; "
                 "late rows at the end of a file, or in a new file, are always learnt",
                 v->n_spared);
    if (v->n_corrected)
        log_line(LOG_INFO, "hot",
                 "hot start: about %" PRIu64 " corrected labels are skipped too, "
                 "because repeating their days for so few would overfit; training from scratch learns them",
                 v->n_corrected);
}

static size_t count_features_of_log(const struct schema *s)
{
    size_t n = 0;
    for (size_t f = 0; f < s->n_features; f++)
        n += s->plan->features[f].from != FROM_CROSS && !census_feature_origins(s, f);
    return n;
}

/* Logs that the record of learnt rows has reached one of its size limits, such as on features or files. Rows may
 * then have been skipped or repeated wrongly, but that cannot be known. A sound job may reach a limit every day, so
 * it is a warning only if the run learns nothing. */
static void log_limits_of_record(const struct choice *c)
{
    const struct learnt_slots *record = &c->before;
    const struct learnt_verdict *v = &c->verdict;
    const size_t n_files = slots_count(record, &record->files);
    const size_t n_features = count_features_of_log(c->session->schema);
    if ((c->plan->skips || c->plan->is_idle) && v->n_unlisted && n_features > SLOTS_FEATURES)
        log_line(c->plan->is_idle ? LOG_WARN : LOG_INFO, "hot",
                 "hot start: %" PRIu64 " skipped rows in new or rewritten files were compared "
                 "by only the first %d of their %zu features; "
                 "if you have corrected a later feature, train from scratch",
                 v->n_unlisted, SLOTS_FEATURES, n_features);
    if (n_files >= LEARNT_MOST_FILES && v->n_skipped + v->n_again < v->n_rows)
        log_line(LOG_INFO, "hot",
                 "hot start: the checkpoint remembers only its last %zu files without times, "
                 "so any older file in data.train is learnt again; data.time avoids that",
                 n_files);
}

/* ---- choosing ---- */

static bool has_old_labels(const struct choice *c)
{
    const size_t width = slots_width(&c->before);
    for (size_t i = 0; i < tally_count(&c->tally); i++) {
        const uint64_t *labelled = tally_at(&c->tally, i)->sums + SLOT_LABELLED * width;
        for (size_t k = 1; k < width; k++)
            if (labelled[k] && !(c->plan->new_tasks & learnt_task_bit(k - 1))) return true;
    }
    return false;
}

/* Whether the checksums of learnt rows depend on the rows' contents at all. They cover the log's own features, the
 * times and the old tasks' labels. Without any of these, as when all features come from side tables, they only count
 * rows, and new rows could pass for learnt ones. */
static bool can_recognise_rows(const struct choice *c)
{
    return c->listed || c->before.features[0] || seen_clock(&c->session->spec.settings->data) || has_old_labels(c);
}

static enum status find_repeats(struct choice *c, struct error *err)
{
    TRY(judge(c, ~c->plan->new_tasks, &c->partial, err));
    const bool sums_agree = c->plan->skips && c->partial.n_skipped == c->partial.n_rows;
    c->session->repeats_rows = sums_agree && can_recognise_rows(c);
    /* If a day or file is trained again because one task has new labels in it, the other tasks can mask their labels
     * there, so as not to learn them twice. No masks are used if the only new labels are those of added tasks,
     * because the hot start's plan then decides whether the old tasks train at all. */
    c->may_mask = !c->session->spec.settings->data.one_pass && (!sums_agree || c->partial.has_news);
    return ST_OK;
}

/* Whether some training rows have not been learnt before. If the data is a subset of the learnt rows, it may have
 * only a part of its first and last period, whose checksums then differ from the learnt ones. The v->n_cut rows of
 * those periods count as new only if hot_start.relearn is set. */
static bool has_new_rows(const struct settings *s, const struct learnt_verdict *v)
{
    return v->n_skipped + (s->hot_start.has_relearn ? 0 : v->n_cut) < v->n_rows;
}

/* Completes c->plan from the comparison of the training rows with those learnt before. The run may skip the learnt
 * rows, continue an unchanged model on new rows, or have nothing to learn. It first decides whether the validation
 * rows are trained on too (is_unsplit), because they may be the only new rows. */
static enum status decide(struct choice *c, struct error *err)
{
    const struct settings *s = c->session->spec.settings;
    const struct learnt_verdict *v = &c->verdict;
    struct learnt_plan *plan = c->plan;
    const bool is_unchanged = plan->skips && !plan->new_tasks;
    const bool may_unsplit = is_unchanged && !s->data.one_pass && auto_epochs_continue_unsplit(s);
    plan->is_unsplit = may_unsplit && (v->has_news || has_new_rows(s, v));
    if (plan->is_unsplit) TRY(judge(c, UINT64_MAX, &c->verdict, err));
    const bool has_new = has_new_rows(s, v);
    TRY(find_repeats(c, err));
    plan->continues = is_unchanged && has_new;
    plan->is_idle = is_unchanged && !has_new && s->hot_start.has_relearn;
    plan->is_unsplit = may_unsplit && (has_new || plan->is_idle);
    TRY(judge(c, c->may_mask ? 0 : UINT64_MAX, &c->partial, err));
    plan->skips = plan->skips && has_new && c->partial.n_skipped;
    return ST_OK;
}

/* Keeps the rows from being recorded as learnt by tasks that stay frozen for the whole run. Which tasks do is known
 * only now that the rows are chosen, because a freeze may end within the first epoch. The choice of rows stays as it
 * is.
 *
 * A task that is frozen because these rows would harm it is an exception. The rows are recorded as learnt by it, so
 * that no later run trains it on them. */
static enum status record_frozen(struct choice *c, struct error *err)
{
    const struct session *s = c->session;
    const uint64_t n_rows = c->verdict.n_rows - (c->plan->skips ? c->verdict.n_skipped : 0);
    if ((!c->frozen_tasks && !s->freeze.learners) || c->plan->is_idle) return ST_OK;
    const uint64_t tasks =
        s->freeze.learners ? ~(s->freeze.learners | s->freeze.untaught) : frozen_in_run(s, s->hot, n_rows);
    c->tally.frozen_throughout = tasks & ~c->plan->new_tasks;
    return judge(c, UINT64_MAX, &c->verdict, err);
}

/* Returns the tasks that this task's label depends on. The label of a funnel's step is the product of the labels up
 * to it. Later steps have no part in it. */
static uint64_t tasks_tied_to(const struct settings *s, size_t task)
{
    uint64_t steps = 0;
    for (size_t i = 0; i < s->model.steps.n; i++) {
        steps |= learnt_task_bit(s->model.steps.v[i]);
        if (s->model.steps.v[i] == task) return steps;
    }
    return learnt_task_bit(task);
}

/* Warns if tasks beyond the first MOST_MASKED_TASKS learn some of their labels a second time. A day or file is
 * trained again if any task has new labels in it. Only the first MOST_MASKED_TASKS tasks can then mask the labels
 * that they have learnt already. */
static enum status warn_of_unmasked_tasks(struct choice *c, struct error *err)
{
    const struct settings *s = c->session->spec.settings;
    const bool is_alone = s->n_tasks == MOST_MASKED_TASKS + 1;
    TRY(judge(c, is_alone ? tasks_tied_to(s, MOST_MASKED_TASKS) : 0, &c->partial, err));
    if (c->partial.n_skipped > c->verdict.n_skipped && !team_self(c->session->team))
        log_line(LOG_WARN, "hot",
                 "hot start: only the first %d tasks skip the labels that they have learnt, "
                 "so task %s and those after it learn the changed periods again; "
                 "if they overfit, train from scratch",
                 MOST_MASKED_TASKS, s->tasks[MOST_MASKED_TASKS].name);
    return ST_OK;
}

/* Keeps each task from learning the same labels twice, which would make it overfit (tests/bench/studies.md). A day
 * or file is trained again if any task has new labels in it, so the tasks that have learnt it get a mask that hides
 * their labels there. Tasks with the same rows to hide share one mask. */
static enum status mask_learnt_labels(struct choice *c, struct error *err)
{
    const struct settings *s = c->session->spec.settings;
    struct dataset *d = c->session->train;
    uint64_t hashes[MOST_MASKED_TASKS] = {0};
    for (size_t k = 0; k < s->n_tasks && k < MOST_MASKED_TASKS; k++) {
        TRY(judge(c, tasks_tied_to(s, k), &c->partial, err));
        if (c->partial.n_skipped <= c->verdict.n_skipped) continue;
        size_t i = 0;
        while (d->masks[i].rows && hashes[i] != c->partial.hash) i++;
        if (!d->masks[i].rows) TRY(tally_mark(d, &c->tally, c->partial.skipped, &d->masks[i].rows, err));
        hashes[i] = c->partial.hash;
        d->masks[i].tasks |= learnt_task_bit(k);
        const struct decision masked = {"rows.masked.*", DECIDED_COUNT(c->partial.n_skipped - c->verdict.n_skipped),
                                        .key = "hot_start.relearn", .of = s->tasks[k].name};
        decisions_put(s, masked, "only the labels of other tasks have changed in these rows");
    }
    return s->n_tasks > MOST_MASKED_TASKS ? warn_of_unmasked_tasks(c, err) : ST_OK;
}

static enum status apply(struct choice *c, struct error *err)
{
    struct session *s = c->session;
    if (c->plan->is_unsplit) {
        dataset_close(s->valid);
        s->valid = NULL;
        TRY(learnt_drop_split(s->train, err));
    }
    if (!c->plan->skips) return ST_OK;
    if (!c->before.tasks.n) { /* the run was begun by an earlier release */
        const struct learnt earlier = learnt_earlier(s->learnt);
        return overlap_skip_as_released(&earlier, s->train, c->plan->new_tasks, err);
    }
    if (c->verdict.n_skipped) TRY(tally_skip(s->train, &c->tally, c->verdict.skipped, err));
    return c->may_mask ? mask_learnt_labels(c, err) : ST_OK;
}

static enum status restore(struct choice *c, struct error *err)
{
    if (c->plan->skips && c->before.tasks.n) {
        TRY(compare(c, err));
        TRY(find_repeats(c, err));
    }
    return apply(c, err);
}

/* Decides whether a model that has changed, but keeps its loaded weights, skips the rows that it has learnt before.
 * It skips them in two cases: the data also has new rows, or the model gains both features and a task. It never
 * skips them if an added feature needs the old rows. If it does not skip, it is trained on all rows. */
static enum status review_change(struct choice *c, struct error *err)
{
    struct session *s = c->session;
    TRY(judge(c, 0, &c->partial, err));
    const bool adds_features = c->change == CHANGE_ADDS_FEATURES;
    if (adds_features && c->partial.n_skipped)
        TRY(added_features_need_old_rows(s, c->partial.n_rows, c->partial.n_skipped, &c->needs_old_rows, err));
    const bool continues = c->partial.has_news || (adds_features && learners_added(s));
    if (c->plan->skips && continues && !c->needs_old_rows) return ST_OK;
    *c->plan = (struct learnt_plan){.new_tasks = c->plan->new_tasks};
    c->starts_over = true;
    s->repeats_rows = false;
    if (s->learnt) s->learnt->change = CHANGE_OTHER;
    if (keeps_periods_through(s->spec.settings, CHANGE_OTHER)) return ST_OK;
    return team_agree(s->team, s->learnt ? forget_periods(s, err) : ST_OK, err);
}

/* Collective. For a log without times, finds whether the training rows are mostly those that the checkpoint has
 * learnt, in another order. The checksums of learnt rows would miss that. So it compares MinHash sketches of the
 * rows with a positive label, and stores this run's sketch for the next run's check. */
static enum status find_reordered(struct choice *c, uint64_t n_trained, bool *out, struct error *err)
{
    const struct session *s = c->session;
    const struct data_cfg *data = &s->spec.settings->data;
    struct min_hashes today = {0};
    if (!seen_clock(data) && !data->one_pass) TRY(min_hashes_of_positives(s->train, &today, err));
    if (s->learnt) s->learnt->positives = today;
    *out = false;
    if (!c->was_cut_short) TRY(min_hashes_repeat(s->train, &today, &c->positives, out, err));
    if (!*out) return ST_OK;
    TRY(judge(c, 0, &c->partial, err));
    *out = 10 * (c->partial.n_rows - c->partial.n_skipped) >
           9 * n_trained; /* true if checksums have found under a tenth of the rows as learnt */
    return ST_OK;
}

/* Collective. Once the rows are selected, chooses which tasks learn and which are frozen. That depends on how many
 * rows are new to the old tasks. Checksums recognise only whole days or files as learnt, so the checkpoint's samples
 * of learnt rows are also used, which recognise parts of them. */
static enum status choose_learners(struct choice *c, bool may_skip, struct error *err)
{
    struct session *s = c->session;
    const uint64_t added = learners_added(s);
    const uint64_t n_rows = c->verdict.n_rows - (c->plan->skips ? c->verdict.n_skipped : 0);
    bool is_reordered = false;
    TRY(find_reordered(c, n_rows, &is_reordered, err));
    if (!s->spec.settings->hot_start.from) return ST_OK;
    TRY(judge(c, ~added, &c->partial, err));
    struct learner_facts f = {&c->tally,
                              &c->partial,
                              n_rows,
                              c->partial.n_rows - c->partial.n_skipped,
                              .is_same_model = may_skip && !(c->plan->new_tasks & ~added),
                              is_reordered};
    if (may_skip && !f.n_new && !s->repeats_rows)
        f.n_new = n_rows; /* the checksums could not tell rows apart, so all count as new */
    if (added && f.n_new && !c->was_cut_short && !c->partial.n_skipped) {
        const struct learnt earlier = learnt_earlier(s->learnt);
        struct learnt_overlap o;
        TRY(overlap_find(&earlier, s->train, false, &o, err));
        if (o.learnt + o.doubtful >= o.rows) f.n_new = 0;
    }
    return team_agree(s->team, learners_choose(s, &f, &s->freeze, err), err);
}

/* Whether the loaded weights stay frozen for the whole run. If so, rows that were learnt before do no harm, because
 * they are new to all weights that train. */
static bool freezes_loaded(const struct choice *c)
{
    const struct settings *s = c->session->spec.settings;
    const double n_frozen = (double)s->hot_start.new_task.only_new * (double)s->train.base_batch_size;
    return c->session->freeze.learners ||
           (n_frozen > 0 && n_frozen >= (double)dataset_expected_rows(c->session->train));
}

/* Collective. Records and logs which rows the run learns, and looks for rows that it learns a second time. */
static enum status tell_choice(const struct choice *c, bool may_skip, struct error *err)
{
    const struct session *s = c->session;
    record_decisions(c, may_skip);
    warn_of_trust(c);
    if (!team_self(s->team)) log_choice(c->plan, &c->verdict);
    if (s->learnt && may_skip) log_limits_of_record(c);
    if (s->spec.settings->hot_start.relearn || c->plan->is_idle || c->needs_old_rows || freezes_loaded(c)) return ST_OK;
    if (!c->plan->skips) TRY(look_for_repeats(c, may_skip, err));
    enum status st = s->learnt ? add_repeats_of_change(c, err) : ST_OK;
    if (st == ST_OK && s->learnt && !may_skip) st = learners_check_repeats(s, *c->repeats, err);
    return team_agree(s->team, st, err);
}

/* Collective. Tells whether to compare the training rows with the record of learnt rows. With data.one_pass that
 * costs an extra reading of the files, so it is done only if it may find rows to skip, or old tasks to freeze. */
static enum status is_worth_reading(const struct choice *c, bool may_skip, bool *out, struct error *err)
{
    const struct session *s = c->session;
    const struct settings *settings = s->spec.settings;
    const struct learnt earlier = learnt_earlier(s->learnt);
    struct learnt_overlap o;
    *out = !settings->data.one_pass || (may_skip && settings->hot_start.has_relearn);
    if (*out || !may_skip || !strcmp(settings->data.train.files.v[0], SOURCE_STREAM)) return ST_OK;
    TRY(overlap_find(&earlier, s->train, false, &o, err));
    *out = o.is_uncertain || o.learnt || learners_added(s);
    return ST_OK;
}

static enum status choose(struct choice *c, struct error *err)
{
    struct session *s = c->session;
    const struct hot_start_cfg *hot = &s->spec.settings->hot_start;
    const bool may_skip = c->plan->skips && !hot->relearn;
    bool reads = false;
    TRY(is_worth_reading(c, may_skip, &reads, err));
    c->plan->skips = may_skip && reads;
    if (reads) {
        review_features(c);
        if (c->tasks_of_files) TRY(recover_sums(c, err));
        TRY(compare(c, err));
        TRY(decide(c, err));
        if (may_skip && c->change != CHANGE_NONE) TRY(review_change(c, err));
        if (c->starts_over) return ST_OK;
        TRY(apply(c, err));
        if (!c->plan->is_idle) TRY(choose_learners(c, may_skip, err));
        TRY(record_frozen(c, err));
    }
    if (hot->from) TRY(tell_choice(c, may_skip, err));
    if (s->learnt) swap_periods(&s->learnt->before, &c->before);
    if (s->learnt) swap_periods(&s->learnt->after, &c->verdict.after);
    return ST_OK;
}

static void choice_close(struct choice *c)
{
    slots_close(&c->before);
    learnt_destroy(c->files);
    buffer_close(&c->message);
    mem_free(c->listed);
    tally_release(&c->tally);
    learnt_verdict_close(&c->verdict);
    learnt_verdict_close(&c->partial);
}

enum status new_rows_select(struct session *s, bool resumes, struct learnt_plan *plan, struct repeated_rows *repeats,
                            struct error *err)
{
    struct choice c = {.starts_over = true};
    enum status st = ST_OK;
    while (st == ST_OK && c.starts_over) {
        c = (struct choice){.session = s, .plan = plan, .repeats = repeats, .needs_old_rows = c.needs_old_rows};
        st = share_record(&c, err);
        if (st == ST_OK) st = resumes ? restore(&c, err) : choose(&c, err);
        choice_close(&c);
    }
    return st;
}

/* Whether the checkpoint's run gave an unchanged model only new rows. An unreadable record of learnt rows gives
 * false here, and is reported when the run starts. */
bool new_rows_continue(struct ckpt *ckpt)
{
    struct learnt *l;
    struct error unused;
    bool continues = learnt_create(&l, &unused) == ST_OK && learnt_read(l, ckpt, LEARNT_ARRAY, &unused) == ST_OK &&
                     l->plan.continues;
    learnt_destroy(l);
    return continues;
}
