/* Computes named scores from the scores of the tasks and from kept columns. The columns
 * that the formulas read are kept after those that the user asked for. */
#include "worker/eval/named_scores.h"

#include "common/base/log.h"
#include "common/base/smaller.h"

enum { ROWS_AT_ONCE = 256 };

/* Adds the columns that named scores read to those that are kept. False when memory is short. */
static bool append_columns(const struct ranking *r, struct arena *arena, struct keep_request *keep)
{
    const char **names = arena_take(arena, keep->n + r->n_columns, sizeof *names);
    if (!names) return false;
    for (size_t i = 0; i < keep->n; i++) names[i] = keep->names[i];
    for (size_t i = 0; i < r->n_columns; i++) {
        names[keep->n + i] = arena_strdup(arena, r->columns[i]);
        if (!names[keep->n + i]) return false;
    }
    const char *option = keep->n ? arena_printf(arena, "%s or ranking.scores", keep->option) : "ranking.scores";
    *keep = (struct keep_request){names, keep->n + r->n_columns, option, keep->n_shown};
    return option != NULL;
}

enum status named_scores_keep(const struct settings *s, struct arena *arena, struct keep_request *keep,
                              struct error *err)
{
    struct ranking *r;
    TRY(ranking_create(s, NULL, 0, &r, err));
    bool done = !r->n_columns || append_columns(r, arena, keep);
    ranking_destroy(r);
    return done ? ST_OK : mem_error(err, "ranking.scores", sizeof *keep);
}

enum status named_scores_keep_in(struct session_spec *spec, struct arena *arena, struct error *err)
{
    struct keep_request keep = {spec->keep, spec->n_keep, spec->keep_option, spec->n_shown};
    TRY(named_scores_keep(spec->settings, arena, &keep, err));
    spec->keep = keep.names;
    spec->n_keep = keep.n;
    spec->keep_option = keep.option;
    return ST_OK;
}

enum status named_scores_open(struct dataset *d, struct named_scores *out, struct error *err)
{
    *out = (struct named_scores){.kept.data = d};
    TRY(ranking_create(dataset_schema(d)->settings, NULL, 0, &out->ranking, err));
    TRY(ranking_work_create(out->ranking, &out->work, err));
    ARENA_ARRAY(&out->arena, out->texts, out->ranking->n_columns + 1);
    ARENA_ARRAY(&out->arena, out->terms, ROWS_AT_ONCE * out->ranking->n_terms + 1);
    ARENA_ARRAY(&out->arena, out->exact, ROWS_AT_ONCE * out->ranking->n_scores + 1);
    return arena_status(&out->arena, "ranking.scores", err);
}

void named_scores_close(struct named_scores *s)
{
    kept_close(&s->kept);
    ranking_work_destroy(s->work);
    ranking_destroy(s->ranking);
    arena_close(&s->arena);
    *s = (struct named_scores){0};
}

enum status named_scores_terms(struct named_scores *s, const uint64_t *rows, size_t n, double *terms, struct error *err)
{
    const struct ranking *r = s->ranking;
    if (r->n_terms)
        for (size_t i = 0; i < n; i++) {
            TRY(kept_values(&s->kept, r->columns, r->n_columns, rows[i], s->texts, err));
            TRY(ranking_terms_of_file(s->work, s->texts, terms + i * r->n_terms, err));
        }
    return ST_OK;
}

void named_scores_warn(const struct named_scores *s, bool *has_warned)
{
    const char *warning = s->work ? ranking_warning(s->work) : NULL;
    if (!warning || *has_warned) return;
    log_line(LOG_WARN, "data", "%s", warning);
    *has_warned = true;
}

enum status named_scores_of(struct named_scores *s, const uint64_t *rows, size_t n, const float *tasks, size_t stride,
                            double *out, struct error *err)
{
    size_t n_named = s->ranking->n_scores;
    for (size_t first = 0; first < n; first += ROWS_AT_ONCE) {
        struct ranking_rows some = {smaller(n - first, ROWS_AT_ONCE), tasks + first * stride, stride, s->terms};
        TRY(named_scores_terms(s, rows + first, some.n, s->terms, err));
        for (size_t i = 0; i < n_named; i++)
            ranking_compute(s->work, i, &some, NULL, out + first * n_named + i, n_named);
    }
    return ST_OK;
}

enum status named_scores_append(struct named_scores *s, const uint64_t *rows, size_t n, float *values, size_t stride,
                                struct error *err)
{
    size_t n_named = s->ranking->n_scores, n_before = s->ranking->settings->n_scores;
    for (size_t first = 0; first < n; first += ROWS_AT_ONCE) {
        size_t some = smaller(n - first, ROWS_AT_ONCE);
        float *row = values + first * stride;
        TRY(named_scores_of(s, rows + first, some, row, stride, s->exact, err));
        for (size_t i = 0; i < some; i++, row += stride)
            for (size_t k = 0; k < n_named; k++) row[n_before + k] = ranking_float(s->exact[i * n_named + k]);
    }
    return ST_OK;
}
