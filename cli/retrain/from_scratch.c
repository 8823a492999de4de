#include "cli/retrain/from_scratch.h"

#include <math.h>
#include <string.h>

#include "common/base/log.h"
#include "common/config/decisions.h"
#include "data/prepared/learnt/label_counts.h"
#include "data/prepared/learnt/record.h"
#include "data/prepared/rows/page_labels.h"
#include "worker/counters/counted_files.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/learnt/source_tasks.h"

/* The share of the learnt rows that may be missing from the files before a training from scratch is ruled out. It is
 * not 0, because a row whose first label was corrected looks like one that is gone. */
static const double MOST_MISSING = 0.05;

enum scratch_verdict from_scratch_decide(const struct scratch_facts *f)
{
    /* While hot starts keep being refused for publishing, every third retraining also trains from scratch. Counted
     * from the last publication, these are the 2nd, 5th, 8th, ... if the hot start repeats learnt rows, and
     * otherwise the 4th, 7th, 10th, ... Three retrainings and one extra training make four runs, hence `% 4`.
     * Waiting avoids a needless training after one day of broken data, which may spoil two retrainings: first as
     * test rows, then as training rows. */
    const bool is_time = f->is_refused ? f->n_unpublished % 4 == (f->repeats_some ? 2 : 0)
                                       : f->repeats_most && f->files.reading == READ_ALL_FROM_ZERO;
    if (!f->n_unpublished || f->follows_scratch || !is_time) return SCRATCH_IS_NEEDLESS;
    return f->holds_rows && f->files.is_complete ? SCRATCH_IS_DUE : SCRATCH_WOULD_FORGET;
}

/* How many of the learnt rows are still in the files, as estimated from the samples. */
struct found_rows {
    double n_learnt, n_found;
    double n_unknown;        /* rows that are in the files and as old as the learnt ones, but were never learnt */
    double n_inserted;       /* new rows that precede a learnt row in the files, and so change its row number */
    uint64_t labelled_tasks; /* a learnt_task_bit() for each task with labels */
    double first_learnt, first_found; /* time of the earliest learnt row; of the earliest still in the files */
};

struct search {
    struct cursor *cursor;
    struct fingerprinter *fingerprinter;
    const struct learnt_sample_head *head;
    struct key_set learnt, found;
    double n_new, n_inserted; /* sampled rows that the model has not learnt: all, and those that precede a learnt row */
    struct found_rows *out;
};

static enum status search_slice(void *search, const struct page_slice *rows, struct error *err)
{
    struct search *s = search;
    const struct fingerprints *f;
    TRY(fingerprinter_run(s->fingerprinter, s->cursor, rows, &f, err));
    const struct layout *l = rows->page->layout;
    for (size_t i = 0; i < rows->n; i++) {
        s->out->first_found = fmin(s->out->first_found, f->times[i]);
        for (size_t k = 0; k < l->weights - l->labels; k++)
            if (!isnan(page_label(rows->page, k, rows->rows[i])))
                s->out->labelled_tasks |= learnt_task_bit(k);
        if (key_set_find(&s->learnt, f->v[i]) == SET_NONE) {
            if (fingerprint_is_sampled(f->v[i], s->head->rate) && !(f->times[i] > s->head->usual_last)) {
                s->out->n_unknown += 1 / (double)s->head->rate;
                if (f->v[i]) s->n_new += 1 / (double)s->head->rate;
            }
            continue;
        }
        if (key_set_find(&s->found, f->v[i]) == SET_NONE) s->n_inserted = s->n_new;
        if (key_set_add(&s->found, f->v[i]) == SET_NONE)
            return mem_error(err, "learnt rows", s->found.n * sizeof *f->v);
    }
    return ST_OK;
}

static enum status search_rows(struct search *s, const struct learnt_sample *sample, const struct dataset *d,
                               bool only_trained, struct error *err)
{
    for (size_t i = 0; i < sample->n; i++)
        if (key_set_add(&s->learnt, sample->v[i]) == SET_NONE)
            return mem_error(err, "learnt rows", sample->n * sizeof *sample->v);
    TRY(fingerprinter_create(d, sample->head.kind, &s->fingerprinter, err));
    TRY(cursor_open(d, &s->cursor, err));
    return only_trained ? cursor_walk(s->cursor, NULL, 0, dataset_rows(d), search_slice, s, err)
                        : cursor_walk_all(s->cursor, 0, dataset_rows_all(d), search_slice, s, err);
}

static enum status find_rows(const struct session *session, bool only_trained, struct found_rows *out,
                             struct error *err)
{
    enum status st = ST_OK;
    *out = (struct found_rows){.first_learnt = NAN, .first_found = NAN};
    for (size_t i = 0; st == ST_OK && i < session->learnt->n_earlier_samples; i++) {
        const struct learnt_sample *sample = &session->learnt->samples[i];
        struct search s = {.head = &sample->head, .out = out};
        st = search_rows(&s, sample, session->train, only_trained, err);
        out->n_learnt += (double)s.learnt.n / (double)sample->head.rate;
        out->n_found += (double)s.found.n / (double)sample->head.rate;
        out->n_inserted = i ? fmin(out->n_inserted, s.n_inserted) : s.n_inserted;
        out->first_learnt = fmin(out->first_learnt, sample->head.first);
        cursor_close(s.cursor);
        fingerprinter_destroy(s.fingerprinter);
        key_set_close(&s.learnt);
        key_set_close(&s.found);
    }
    return st;
}

/* Whether the checkpoint's samples of its learnt rows suffice to check that a training from scratch would get all
 * these rows again. They do not if they are incomplete. Nor do they if the filter `where` has changed, since it may
 * now drop rows that are still in the files. */
static bool can_tell(const struct learnt *l, const char *where)
{
    for (size_t i = 0; where && i < l->n_splits; i++)
        if (strcmp(l->splits[i].where, where) != 0) return false;
    for (size_t i = 0; i < l->n_earlier_samples; i++)
        if (l->samples[i].head.is_partial) return false;
    return !l->may_lack_rows;
}

/* Whether all parts of the model learn. A frozen one would stay as it is initialised. Only a side table's vectors
 * need no training. */
static bool trains_all_parts(const struct schema *s)
{
    for (size_t k = 0; k < s->settings->n_tasks; k++)
        if (s->settings->tasks[k].weight == 0) return false;
    for (size_t i = 0; i < s->n_tables; i++)
        if (s->tables[i]->optimizer.lr == 0 && !s->tables[i]->vectors.text) return false;
    return s->settings->train.optimizer.lr != 0;
}

/* Checks whether the files still have the labels that the model has learnt, by comparing their counts with the
 * checkpoint's. In a log without times, labels are counted by ranges of row numbers. So if inserted rows have
 * changed those numbers (`have_moved`), labels may only seem lost, and this just warns. */
static enum status survey_labels(const struct session *s, bool have_moved, struct scratch_facts *f, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const bool is_guess = have_moved && !s->learnt->after.timed.n;
    struct buffer present = {0};
    label_counts_raise(&present, &s->learnt->after, settings, false);
    const enum status st = packed_status(&present, "learnt labels", err);
    for (size_t k = 0; st == ST_OK && k < settings->n_tasks; k++) {
        const struct task_cfg *task = &settings->tasks[k];
        const double lost = label_counts_lost(&s->learnt->label_counts, &present, task);
        if (lost <= MOST_MISSING) continue;
        if (is_guess) {
            log_line(LOG_WARN, "retrain",
                     "old rows have moved, so it is unknown whether labels of task %s have expired; "
                     "set data.time, or name the files so that new ones come last",
                     task->name);
            continue;
        }
        f->holds_rows = false;
        log_line(LOG_WARN, "retrain",
                 "about %.0f%% of the labels that task %s has learnt are gone, so the run stays a hot start; "
                 "restore them, or leave out --hot to forget them",
                 100 * lost, task->name);
    }
    buffer_close(&present);
    return st;
}

/* Tells whether every learnt day of a log with times still has as many rows as it had. */
static enum status keeps_days(const struct session *s, bool *out, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    struct buffer present = {0};
    label_counts_raise(&present, &s->learnt->after, settings, false);
    const enum status st = packed_status(&present, "learnt labels", err);
    *out = st == ST_OK && s->learnt->after.timed.n && !s->learnt->after.has_absent &&
           label_counts_keep_rows(&s->learnt->label_counts, &present, &settings->tasks[0]);
    buffer_close(&present);
    return st;
}

/* Sets f->holds_rows to whether the training files still contain the rows that the model has learnt. The checkpoint
 * stores a sample of those rows, which is looked up in the prepared data. If the run reads only new files, the old
 * files are known to be unchanged, and only the labels are checked. */
static enum status survey_rows(const struct session *s, struct scratch_facts *f, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    struct found_rows rows;
    f->holds_rows = can_tell(s->learnt, settings->data.train.where.text) && trains_all_parts(s->schema);
    if (!f->holds_rows) return ST_OK;
    if (f->files.reading == READ_NEW_FILES) return survey_labels(s, false, f, err);
    TRY(find_rows(s, false, &rows, err));
    /* Learnt rows may be missing from the files because they were corrected, which is acceptable, or deleted, which
     * is not. Each corrected row also appears as an old row that was never learnt (n_unknown). So n_missing must not
     * exceed n_unknown, times 2 for sampling noise. After a refused hot start, a few deleted rows are accepted too.
     * Once a run has learnt the corrected rows, the sample has them in both forms, and only the days' counts tell. */
    const double n_missing = rows.n_learnt - rows.n_found;
    bool is_excused = f->is_refused || n_missing <= 2 * rows.n_unknown;
    if (!is_excused) TRY(keeps_days(s, &is_excused, err));
    f->holds_rows = n_missing <= MOST_MISSING * rows.n_learnt && is_excused && !(rows.first_found > rows.first_learnt);
    for (size_t k = 0; rows.n_learnt > 0 && k < settings->n_ranking_tasks; k++)
        f->holds_rows &= (rows.labelled_tasks & learnt_task_bit(k)) != 0;
    if (!f->holds_rows) return ST_OK;
    return survey_labels(s, rows.n_inserted > 2 * n_missing, f, err);
}

/* Sets f->repeats_some and f->repeats_most, from how many of the old model's learnt rows the hot start would train
 * on again. After some changes of the model's configuration, even the learnt rows that the hot start skips are
 * counted, because the changed model would do best to learn all rows from scratch. */
static enum status find_repeats(const struct session *s, struct scratch_facts *f, struct error *err)
{
    const struct decision *decided = decisions_find(s->spec.settings, "rows.skipped");
    const struct learnt *l = s->learnt;
    const bool needs_all = l->change != CHANGE_NONE;
    const uint64_t n_skipped = decided && !needs_all ? decided->count : 0;
    /* The learnt rows are no repeats for an added task, and the old tasks skip them or learn their scores. */
    if (source_tasks_added(s) && !needs_all && !s->spec.settings->hot_start.relearn && l->plan.skips) {
        f->repeats_some = f->repeats_most = false;
        return ST_OK;
    }
    struct found_rows rows = {0};
    if (f->is_refused || dataset_rows(s->train) > n_skipped) TRY(find_rows(s, !needs_all, &rows, err));
    f->repeats_some = rows.n_found > MOST_MISSING * rows.n_learnt;
    f->repeats_most = f->repeats_some && rows.n_found > (double)n_skipped;
    return ST_OK;
}

/* The name of a feature of the checkpoint that the hot start lacks, or NULL. */
static const char *removed_feature(const struct hot_changes *c)
{
    for (size_t old = 0; c && old < c->then->n_features; old++) {
        size_t i = 0;
        while (i < c->now->n_features && c->features[i].old != old) i++;
        if (i == c->now->n_features) return c->then->features[old].name;
    }
    return NULL;
}

/* Tells the user how to go on after a refused hot start whose model has lost a feature. Later retrainings would be
 * refused too. */
static void advise_relearning(const struct session *s)
{
    const struct decision *skipped = decisions_find(s->spec.settings, "rows.skipped");
    const char *feature = removed_feature(s->changes);
    if (feature && skipped && skipped->count)
        log_line(LOG_WARN, "retrain",
                 "the new rows may be too few to make up for the removed feature %s; "
                 "to learn the old rows too, retrain once with --set hot_start.relearn=true",
                 feature);
}

/* Gathers the facts, and decides whether to train from scratch. The rows are read only while the answer depends on
 * them. */
static enum status find_verdict(const struct session *s, struct scratch_facts f, bool *out, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    *out = false;
    if (!s->learnt || settings->data.one_pass) return ST_OK;
    if (s->learnt->plan.is_idle && s->learnt->change == CHANGE_NONE) return ST_OK;
    f.files = counted_files_decision(&settings->data, s->spec.carried);
    f.repeats_most = f.holds_rows = true;
    if (f.is_refused || from_scratch_decide(&f) == SCRATCH_IS_DUE) TRY(find_repeats(s, &f, err));
    if (from_scratch_decide(&f) == SCRATCH_IS_DUE) TRY(survey_rows(s, &f, err));
    *out = from_scratch_decide(&f) == SCRATCH_IS_DUE;
    if (*out)
        log_line(LOG_WARN, "retrain", "%s, so a model is trained from scratch",
                 f.is_refused
                     ? "the hot start is worse than the served model, and the last retraining was not published either"
                     : "the hot start would learn most old rows a second time, and overfit");
    else if (f.is_refused && from_scratch_decide(&f) == SCRATCH_WOULD_FORGET)
        log_line(LOG_WARN, "retrain",
                 "the last retraining was not published either; one without --hot may help, "
                 "but forgets the rows that data.train no longer has");
    return ST_OK;
}

enum status from_scratch_is_due(const struct session *s, struct scratch_facts f, bool *out, struct error *err)
{
    TRY(find_verdict(s, f, out, err));
    if (f.is_refused && !*out) advise_relearning(s);
    return ST_OK;
}
