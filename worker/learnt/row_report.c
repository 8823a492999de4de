#include "worker/learnt/row_report.h"

#include <inttypes.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>

#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/config/decisions.h"
#include "common/config/same_meaning.h"
#include "common/config/seen.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/learnt/census.h"
#include "worker/counters/old_files.h"
#include "worker/learnt/start_facts.h"

/* The cause by which Python's partial_fit knows that it has to repeat labels, and the end of its warning. */
static const char NO_NEW_ROW[] = "NO_NEW_ROW", LEARNS_AGAIN[] = "hot_start.relearn: true learns these again";

/* ---- notes ---- */

struct row_note {
    char text[1024];
    struct row_note *next;
};

/* The first training of data.holdout is silent: the second has all rows, and warns. */
void row_notes_add(const struct settings *s, struct row_notes *notes, const char *format, ...)
{
    struct row_note **end = &notes->warnings, *note = s->split_by ? NULL : arena_take(s->arena, 1, sizeof *note);
    if (!note) return;
    va_list values;
    va_start(values, format);
    vsnprintf(note->text, sizeof note->text, format, values);
    va_end(values);
    while (*end) end = &(*end)->next;
    *end = note;
}

void row_notes_warn(struct row_notes *notes)
{
    for (; notes->warnings; notes->warnings = notes->warnings->next)
        log_line(LOG_WARN, "hot", "hot start: %s", notes->warnings->text);
}

enum status row_notes_check(const struct settings *s, const struct row_notes *notes, struct error *err)
{
    if (notes->untaught) {
        error_set(err, ST_DATA,
                  "hot start: the model has changed, but no row is new, and the source cannot score these rows: %.600s",
                  notes->untaught);
        return error_hint(err, ST_DATA,
                          "add new rows, or train from scratch; hot_start.relearn: true learns these again");
    }
    if (!notes->hides_learnt) return ST_OK;
    if (notes->seems_all_learnt) log_cause(NO_NEW_ROW, "data.train", LEARNS_AGAIN);
    const bool has_times = seen_clock(&s->data) != NULL;
    error_set(err, ST_DATA,
              "hot start: data.train has learnt rows%s, so they cannot be told from the new ones, "
              "and would overfit the model",
              has_times ? " of which the source has no checksums by data.time" : " in another order or form");
    return error_hint(err, ST_DATA, "%strain from scratch once, or %s; hot_start.relearn: true trains on all",
                      has_times ? "" : "set data.time and ", log_remedy("ONLY_NEW_ROWS", "list only the new rows"));
}

/* ---- the rule ---- */

/* Returns the advice by which a task learns labels that lack a class. */
static const char *how_to_lift(const struct settings *s, const struct task_cfg *t)
{
    const char *text = task_condition(t) ? NULL : arena_printf(s->arena, "write `present: true` in tasks.%s", t->name);
    return text ? text : "set hot_start.relearn: true";
}

enum status row_report_refuse(const struct settings *s, const struct learning_verdict *v, const char *obstacle,
                              struct error *err)
{
    const struct task_cfg *t = &s->tasks[v->culprit];
    const enum label_flaw flaw = v->tasks[v->culprit].flaw;
    if (v->outcome == START_LACKS_TEACHER) {
        error_set(err, ST_DATA, "hot start: task %s has new weights, but no labels to learn, and %s%.600s", t->name,
                  v->tasks[v->culprit].misses_scores ? "the source cannot score these rows: "
                                                     : "no scores of the source",
                  v->tasks[v->culprit].misses_scores ? obstacle : "");
        return error_hint(err, ST_DATA,
                          "add new rows with its labels, use --load all (hot_start.mode: all), or drop the task; "
                          "hot_start.relearn: true trains on the labels of learnt rows");
    }
    error_set(err, ST_DATA, "hot start: the new rows have %s of task %s, and no task can learn from them",
              label_flaw_words(flaw), t->name);
    if (flaw == FLAW_NO_LABELS)
        return error_hint(err, ST_DATA, "add the labels, or check the task's `label` and `present`");
    return error_hint(err, ST_DATA, "add the missing rows or labels; if they are right, %s", how_to_lift(s, t));
}

void row_report_verdict(const struct settings *s, const struct learning_verdict *v, const char *obstacle,
                        struct row_notes *notes)
{
    struct buffer untaught = {0};
    for (size_t k = 0; k < s->n_tasks && k < MOST_RULED_TASKS; k++) {
        const enum label_flaw flaw = v->tasks[k].flaw;
        if (v->tasks[k].misses_scores) buffer_printf(&untaught, "%s%s", untaught.n ? ", " : "", s->tasks[k].name);
        if (flaw == FLAW_NO_POSITIVES || flaw == FLAW_NO_NEGATIVES)
            row_notes_add(s, notes,
                          "the new rows have %s of task %s, so it does not learn these labels; if they are right, %s",
                          label_flaw_words(flaw), s->tasks[k].name, how_to_lift(s, &s->tasks[k]));
    }
    if (untaught.n && v->outcome == START_IS_IDLE)
        notes->untaught = obstacle;
    else if (untaught.n)
        row_notes_add(s, notes, "the source cannot score these rows (%.600s), so the learnt ones are skipped by %.200s",
                      obstacle, untaught.text);
    buffer_close(&untaught);
}

void row_report_idle(const struct session *s)
{
    const char *where = s->spec.settings->data.train.where.text;
    log_cause(NO_NEW_ROW, "data.train", LEARNS_AGAIN);
    log_line(LOG_WARN, "hot",
             "hot start: the source has learnt all %" PRIu64 " training rows, so the run takes no step; "
             "to train on newer rows, %s%s%s; %s",
             dataset_expected_rows(s->train), log_remedy("NEW_ROWS", "list their files in data.train.files"),
             where ? " and change data.train.where, which is: " : "", where ? where : "", LEARNS_AGAIN);
}

/* ---- the rows ---- */

static uint64_t count_left_out(const struct row_comparison *c)
{
    const struct dataset *d = c->session->train;
    if (c->plan->is_idle) return c->verdict.n_skipped;
    if (d->uses) return d->uses->n_rows - dataset_rows(d);
    return c->plan->skips ? c->verdict.n_skipped : 0;
}

enum status row_report_later_tasks(struct row_comparison *c, struct row_notes *notes, struct error *err)
{
    const struct settings *s = c->session->spec.settings;
    if (s->n_tasks <= MOST_RULED_TASKS || c->plan->is_idle) return ST_OK;
    const bool is_alone = s->n_tasks == MOST_RULED_TASKS + 1;
    TRY(comparison_judge(c, is_alone ? start_facts_tied_tasks(s, MOST_RULED_TASKS) : 0, &c->partial, err));
    if (c->partial.n_skipped > count_left_out(c))
        row_notes_add(s, notes,
                      "only the first %d tasks skip the labels that they have learnt, "
                      "so task %s and those after it learn them again; if they overfit, train from scratch",
                      MOST_RULED_TASKS, s->tasks[MOST_RULED_TASKS].name);
    return ST_OK;
}

/* Labels that arrive late make a sound job repeat its last days. So it is a warning only if the task repeats more rows
 * than it skips, and far more than are new. Only the rows with its label count. */
enum status row_report_changed_labels(struct row_comparison *c, const struct learning_facts *f,
                                      const struct learning_verdict *v, struct row_notes *notes, struct error *err)
{
    const struct settings *s = c->session->spec.settings;
    if (c->plan->is_idle || s->split_by) return ST_OK;
    TRY(comparison_judge(c, 0, &c->partial, err));
    uint64_t n_again = 0;
    size_t task = 0;
    for (size_t k = 0; k < f->n_tasks; k++) {
        const struct task_facts *t = &f->tasks[k];
        const uint64_t n_labels = (uint64_t)t->n_labels;
        if (t->is_added || !t->is_active || v->tasks[k].flaw || n_labels <= c->partial.n_labelled[k] + n_again)
            continue;
        if (isnan(start_facts_recorded_rate(&c->before, k))) continue; /* it has learnt no label yet */
        n_again = n_labels - c->partial.n_labelled[k];
        task = k;
    }
    const uint64_t n_known = c->partial.n_skipped_labels[task], n_new = c->partial.n_labelled[task];
    const char *what = s->tasks[task].row_weight.text ? "labels or weights" : "labels";
    if (c->partial.n_spared) what = "rows or labels"; /* late rows among the old ones can look like changed labels */
    if (2 * n_again > n_known && n_again > 2 * n_new)
        row_notes_add(s, notes,
                      "%s of task %s have changed, so it learns %" PRIu64 " of the %" PRIu64
                      " old rows again, and may overfit; if the files hold the whole log, train from scratch",
                      what, s->tasks[task].name, n_again, n_known);
    else if (n_again && !team_self(c->session->team))
        log_line(LOG_INFO, "hot", "hot start: %s of task %s have changed, so it learns %" PRIu64 " old rows again",
                 what, s->tasks[task].name, n_again);
    return ST_OK;
}

static const char *why_skipped(const struct row_comparison *c, bool may_skip)
{
    if (count_left_out(c)) return "every task has learnt exactly these rows and labels";
    if (c->session->spec.settings->hot_start.relearn) return "hot_start.relearn is true";
    if (!may_skip) return "the run does not keep what its source has learnt";
    if (!c->verdict.skipped) return "data.one_pass would have to read the files twice";
    if (c->uses.taught) return "a task learns the source's scores of the learnt rows";
    return c->verdict.n_skipped ? "a task learns its labels again"
                                : "no day or file has been learnt with its present labels by every task";
}

static void record_decisions(const struct row_comparison *c, bool may_skip)
{
    static const char KEY[] = "hot_start.relearn";
    const struct settings *s = c->session->spec.settings;
    const struct learnt_plan *plan = c->plan;
    const struct learnt_verdict *v = &c->verdict;
    decisions_put(s, (struct decision){"rows.skipped", DECIDED_COUNT(count_left_out(c)), .key = KEY}, "%s",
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

/* Logs what the tasks' own lines (task_rows.h) do not show. With data.one_pass there are no such lines. */
static void log_choice(const struct row_comparison *c)
{
    const struct learnt_plan *plan = c->plan;
    const struct learnt_verdict *v = &c->verdict;
    const enum log_level of_rows = c->session->train->uses ? LOG_DETAIL : LOG_INFO;
    if (plan->is_unsplit && !plan->is_idle)
        log_line(LOG_INFO, "hot",
                 "hot start: with train.continued_epochs: 1, the rows of data.valid are learnt too, "
                 "so there is no validation");
    if (count_left_out(c))
        log_line(of_rows, "hot",
                 "hot start: %" PRIu64 " of the %" PRIu64 " training rows are skipped as "
                 "already learnt; hot_start.relearn: true trains on them too",
                 count_left_out(c), v->n_rows);
    if (!plan->skips) return;
    if (v->n_again && !plan->new_tasks)
        log_line(of_rows, "hot",
                 "hot start: %" PRIu64 " rows are learnt again, because rows or labels of their periods have changed",
                 v->n_again);
    if (c->n_spared)
        log_line(LOG_INFO, "hot",
                 "hot start: about %" PRIu64 " late rows in rewritten files are skipped too, "
                 "because they cannot be told from the learnt rows around them; "
                 "late rows in a new file, or appended to an otherwise unchanged one, are always learnt",
                 c->n_spared);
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
static void log_limits_of_record(const struct row_comparison *c)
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
                 "so an older file in data.train is refused or learnt again; data.time avoids that",
                 n_files);
}

/* Warns of what a changed feature hides. The checksums of learnt rows had to be recomputed, so an unchanged file is the
 * only proof of unchanged labels, and it is none if some task's labels come from other files, such as an event log. */
static void note_stale_sums(const struct row_comparison *c, struct row_notes *notes)
{
    const struct settings *s = c->session->spec.settings;
    const struct raw_columns all = schema_columns(c->session->schema);
    const struct learnt_verdict *v = &c->verdict;
    uint64_t n_unchecked = v->n_unlisted;
    for (size_t k = 0; k < s->n_tasks; k++)
        if (old_files_target_origins(&s->data, &all, &s->tasks[k])) n_unchecked = v->n_skipped;
    if (c->has_lost_feature && !seen_clock(&s->data) && v->n_rows > 2 * v->n_skipped)
        row_notes_add(s, notes,
                      "a feature by which learnt rows were recognised is gone, "
                      "so this run learns any rewritten file a second time, which may overfit; "
                      "list only the new rows in data.train until the older ones have left the log");
    if (c->n_stale && c->plan->skips && !c->uses.repeats && n_unchecked)
        row_notes_add(s, notes,
                      "a feature by which learnt rows were recognised is gone, so %" PRIu64
                      " skipped rows were compared only by their numbers of labels and of positive labels; "
                      "if you have also corrected their labels, set hot_start.relearn: true for this run",
                      n_unchecked);
}

/* Warns if rows are skipped as learnt by the word of a checkpoint from an earlier release. Such a checkpoint has no
 * checksums of labels, so it would go unnoticed if the rows' labels had changed. */
static void warn_of_trust(const struct row_comparison *c)
{
    const struct session *s = c->session;
    if (!s->learnt || !c->files || c->files->needs_stamps || s->spec.settings->split_by) return;
    if (c->plan->skips || c->plan->is_idle)
        log_line(
            LOG_WARN, "hot",
            "hot start: the checkpoint is of an earlier release and has no sums of its labels, so the rows that it has read count as learnt; "
            "if their labels have changed, or an added task lacks them, train from scratch once");
}

void row_report_choice(const struct row_comparison *c, bool may_skip, struct row_notes *notes)
{
    record_decisions(c, may_skip);
    if (team_self(c->session->team) || !may_skip) return;
    warn_of_trust(c);
    log_choice(c);
    log_limits_of_record(c);
    note_stale_sums(c, notes);
}
