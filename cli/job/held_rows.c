#include "cli/job/held_rows.h"

#include <math.h>
#include <string.h>

#include "common/store/ckpt/ckpt_imported.h"
#include "data/counters/snapshots.h"
#include "data/prepared/fit/carried.h"
#include "data/prepared/learnt/label_counts.h"
#include "data/prepared/learnt/record.h"
#include "data/prepared/rows/page_labels.h"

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
            if (!isnan(page_label(rows->page, k, rows->rows[i]))) s->out->labelled_tasks |= learnt_task_bit(k);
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

enum status held_rows_find(const struct session *session, bool only_trained, struct found_rows *out, struct error *err)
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

/* Whether the counters that the run has inherited hold rows from before this time. */
static bool has_counted_before(const struct carried *c, double time)
{
    struct text snapshots = c->before.snapshots;
    for (struct counter_snapshot s; counter_past_next(&snapshots, &s);)
        if (s.times.origin < time) return true;
    return false;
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
static enum status survey_labels(const struct session *s, bool have_moved, const struct held_rows_spec *spec, bool *out,
                                 struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const bool is_guess = have_moved && !s->learnt->after.timed.n;
    struct buffer present = {0};
    label_counts_raise(&present, &s->learnt->after, settings, false);
    const enum status st = packed_status(&present, "learnt labels", err);
    for (size_t k = 0; st == ST_OK && k < settings->n_tasks; k++) {
        const struct task_cfg *task = &settings->tasks[k];
        const double lost = label_counts_lost(&s->learnt->label_counts, &present, task);
        if (lost <= HELD_ROWS_MOST_MISSING) continue;
        if (is_guess) {
            log_line(spec->level, "hot",
                     "old rows have moved, so it is unknown whether labels of task %s have expired; "
                     "set data.time, or name the files so that new ones come last",
                     task->name);
            continue;
        }
        *out = false;
        log_line(spec->level, "hot",
                 "about %.0f%% of the labels that task %s has learnt are gone, so the run stays a hot start; "
                 "restore them, or %s to forget them",
                 100 * lost, task->name, spec->remedy);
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

static enum status survey_rows(const struct session *s, const struct held_rows_spec *spec, bool *out, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    struct found_rows rows;
    *out = can_tell(s->learnt, settings->data.train.where.text) && trains_all_parts(s->schema);
    if (!*out) return ST_OK;
    if (spec->keeps_old_files) return survey_labels(s, false, spec, out, err);
    TRY(held_rows_find(s, false, &rows, err));
    /* Learnt rows may be missing from the files because they were corrected, which is acceptable, or deleted, which
     * is not. Each corrected row also appears as an old row that was never learnt (n_unknown). So n_missing must not
     * exceed n_unknown, times 2 for sampling noise.
     * Once a run has learnt the corrected rows, the sample has them in both forms, and only the days' counts tell. */
    const double n_missing = rows.n_learnt - rows.n_found;
    bool is_excused = spec->accepts_deleted || n_missing <= 2 * rows.n_unknown;
    if (!is_excused) TRY(keeps_days(s, &is_excused, err));
    *out = n_missing <= HELD_ROWS_MOST_MISSING * rows.n_learnt && is_excused && !(rows.first_found > rows.first_learnt);
    *out &= !spec->checks_counters || !has_counted_before(s->spec.carried, rows.first_found);
    for (size_t k = 0; rows.n_learnt > 0 && k < settings->n_ranking_tasks; k++)
        *out &= (rows.labelled_tasks & learnt_task_bit(k)) != 0;
    if (!*out) return ST_OK;
    return survey_labels(s, rows.n_inserted > 2 * n_missing, spec, out, err);
}

static bool may_have_imports(struct ckpt *source, const struct held_rows_spec *spec)
{
    if (source && ckpt_lacks_import_marks(source) && !spec->is_self_made) return true;
    for (size_t i = 0; source && i < ckpt_n_tables(source); i++)
        if (ckpt_table_got_vectors(source, ckpt_table(source, i)->name)) return true;
    return false;
}

enum status held_rows_survey(const struct session *s, const struct held_rows_spec *spec, bool *out, struct error *err)
{
    TRY(survey_rows(s, spec, out, err));
    if (!*out || !may_have_imports(s->hot, spec)) return ST_OK;
    *out = false;
    log_line(spec->level, "hot",
             "the source has imported vectors, or descends from a model that is too old to rule them out, "
             "so the run stays a hot start; %s to train from scratch without them",
             spec->remedy);
    return ST_OK;
}
