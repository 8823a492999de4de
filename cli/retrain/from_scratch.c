#include "cli/retrain/from_scratch.h"

#include <math.h>
#include <string.h>

#include "common/config/decisions.h"
#include "data/prepared/learnt/record.h"

/* A row whose first label was corrected looks like one that is gone. */
static const double MOST_MISSING = 0.05;

/* Rows are estimated from the samples. */
struct found_rows {
    double n_learnt, n_found;
    double first_learnt, first_found; /* times, or NaN */
};

struct search {
    struct cursor *cursor;
    struct fingerprinter *fingerprinter;
    struct key_set learnt, found;
    double first;
};

static enum status search_slice(void *search, const struct page_slice *rows,
                                struct error *err)
{
    struct search *s = search;
    const struct fingerprints *f;
    TRY(fingerprinter_run(s->fingerprinter, s->cursor, rows, &f, err));
    for (size_t i = 0; i < rows->n; i++) {
        s->first = fmin(s->first, f->times[i]);
        if (key_set_find(&s->learnt, f->v[i]) == SET_NONE) continue;
        if (key_set_add(&s->found, f->v[i]) == SET_NONE)
            return mem_error(err, "learnt rows", s->found.n * sizeof *f->v);
    }
    return ST_OK;
}

static enum status search_rows(struct search *s, const struct learnt_sample *sample,
                               const struct dataset *d, bool only_trained,
                               struct error *err)
{
    for (size_t i = 0; i < sample->n; i++)
        if (key_set_add(&s->learnt, sample->v[i]) == SET_NONE)
            return mem_error(err, "learnt rows", sample->n * sizeof *sample->v);
    TRY(fingerprinter_create(d, sample->head.kind, &s->fingerprinter, err));
    TRY(cursor_open(d, &s->cursor, err));
    return only_trained
               ? cursor_walk(s->cursor, NULL, 0, dataset_rows(d), search_slice, s, err)
               : cursor_walk_all(s->cursor, 0, dataset_rows_all(d), search_slice, s, err);
}

static enum status find_rows(const struct session *session, bool only_trained,
                             struct found_rows *out, struct error *err)
{
    enum status st = ST_OK;
    *out = (struct found_rows){.first_learnt = NAN, .first_found = NAN};
    for (size_t i = 0; st == ST_OK && i < session->learnt->n_earlier_samples; i++) {
        const struct learnt_sample *sample = &session->learnt->samples[i];
        struct search s = {.first = out->first_found};
        st = search_rows(&s, sample, session->train, only_trained, err);
        out->n_learnt += (double)s.learnt.n / (double)sample->head.rate;
        out->n_found += (double)s.found.n / (double)sample->head.rate;
        out->first_learnt = fmin(out->first_learnt, sample->head.first);
        out->first_found = s.first;
        cursor_close(s.cursor);
        fingerprinter_destroy(s.fingerprinter);
        key_set_close(&s.learnt);
        key_set_close(&s.found);
    }
    return st;
}

/* Rows that are still in the files are lost all the same if `where` no longer selects them. */
static bool can_tell(const struct learnt *l, const char *where)
{
    for (size_t i = 0; where && i < l->n_splits; i++)
        if (strcmp(l->splits[i].where, where) != 0) return false;
    for (size_t i = 0; i < l->n_earlier_samples; i++)
        if (l->samples[i].head.is_partial) return false;
    return !l->is_incomplete;
}

enum status from_scratch_judge(const struct session *s, enum scratch_verdict *out,
                               struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const struct decision *skipped = decisions_find(settings, "rows.skipped");
    struct found_rows rows;
    *out = SCRATCH_IS_NEEDLESS;
    if (!s->learnt || s->learnt->plan.is_idle || !skipped || settings->data.one_pass)
        return ST_OK;
    TRY(find_rows(s, true, &rows, err));
    /* Files that were left unread are not among the skipped rows. */
    if (rows.n_found <= fmax((double)skipped->count, MOST_MISSING * rows.n_learnt))
        return ST_OK;
    *out = SCRATCH_LOSES_ROWS;
    if (!can_tell(s->learnt, settings->data.train.where.text)) return ST_OK;
    TRY(find_rows(s, false, &rows, err));
    if (rows.n_found >= (1 - MOST_MISSING) * rows.n_learnt &&
        !(rows.first_found > rows.first_learnt))
        *out = SCRATCH_MAY_HELP;
    return ST_OK;
}
