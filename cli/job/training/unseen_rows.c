#include "cli/job/training/unseen_rows.h"

#include <math.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/os/same_place.h"
#include "common/store/run_dir.h"
#include "data/feature/values/values.h"
#include "data/prepared/learnt/overlap.h"
#include "data/raw/raw.h"
#include "worker/learnt/held_out.h"

/* Whether the file has not been modified since the published version was written. */
static bool precedes(const char *path, const struct mtps_model *version)
{
    struct stat a, b;
    if (stat(path, &a) != 0 || stat(version->bundle->path, &b) != 0) return false;
    return a.st_mtim.tv_sec != b.st_mtim.tv_sec ? a.st_mtim.tv_sec < b.st_mtim.tv_sec
                                                : a.st_mtim.tv_nsec <= b.st_mtim.tv_nsec;
}

/* Reads from the served version's checkpoint which rows it has learnt. Returns false if that checkpoint is gone, or
 * if a later run in the same directory has overwritten it. */
static bool read_record(const struct mtps_model *served, struct learnt *into)
{
    char path[PATH_MAX];
    struct ckpt *ckpt = NULL;
    struct error why;
    run_dir_checkpoint(path, served->settings->run_dir, served->info.step);
    const bool is_read = precedes(path, served) && ckpt_open(path, false, &ckpt, &why) == ST_OK &&
                         learnt_read(into, ckpt, LEARNT_ARRAY, &why) == ST_OK;
    ckpt_close(ckpt);
    return is_read && !into->may_lack_rows;
}

static bool is_same_source(const struct source_cfg *a, const struct source_cfg *b)
{
    bool is_same =
        a->files.n == b->files.n && !strcmp(a->where.text ? a->where.text : "", b->where.text ? b->where.text : "");
    for (size_t i = 0; is_same && i < a->files.n; i++) is_same = same_place_pattern(a->files.v[i], b->files.v[i]);
    return is_same;
}

/* Whether the served version was tested on these very files. */
static bool was_its_test(const struct source_cfg *eval, const struct mtps_model *served)
{
    const struct data_cfg *then = &served->settings->data;
    const char **files = NULL;
    size_t n = 0;
    bool was = !served->settings->holdout && is_same_source(eval, &then->eval) && !is_same_source(eval, &then->train) &&
               raw_expand(eval, &files, &n, NULL) == ST_OK;
    for (size_t i = 0; was && i < n; i++) was = precedes(files[i], served);
    mem_free(files);
    return was;
}

enum status unseen_rows_survey(struct session *s, const struct mtps_model *served, struct unseen_rows *out,
                               struct error *err)
{
    const struct learnt none = {0};
    struct learnt *record = NULL;
    struct learnt_overlap overlap = {0};
    TRY(times_of_rows(s->eval, &out->times, err));
    const bool has_record = served && learnt_create(&record, NULL) == ST_OK && read_record(served, record);
    const enum status st = overlap_find(has_record ? record : &none, s->eval, false, &overlap, err);
    learnt_destroy(record);
    if (has_record)
        out->is_new_to_served = !overlap.learnt && !overlap.is_uncertain;
    else
        out->is_new_to_served = served && was_its_test(&s->spec.settings->data.eval, served);
    return st;
}

/* Returns the time up to which test rows may be known to the model, because it has trained on them or its counters
 * include them. Only later rows make a fair test. It is INFINITY if that may hold for any row, as when the rows have
 * no dates. */
static double known_until(const struct mtps_model *m, bool has_learnt_none, bool has_dates)
{
    double until = -INFINITY;
    if (!has_learnt_none) until = has_dates && isfinite(m->learnt_until) ? m->learnt_until : (double)INFINITY;
    if (!m->counters.n) return until;
    if (has_dates) return fmax(until, m->counters.until);
    return m->settings->data.eval_counters == EVAL_COUNTERS_CONTINUED ? (double)INFINITY : until;
}

bool unseen_rows_find(const struct unseen_rows *u, const struct session *s, const struct mtps_model *candidate,
                      const struct mtps_model *served, double *old_until)
{
    const bool has_dates =
        isfinite(u->times.first) && u->times.first >= VALUES_EARLIEST_TIME && isfinite(candidate->learnt_until);
    const double until = fmax(known_until(candidate, !held_out_note(s, s->eval), has_dates),
                              known_until(served, u->is_new_to_served, has_dates));
    *old_until = NAN;
    if (has_dates ? until < u->times.first : until < 0) return true;
    *old_until = until;
    /* One of the two models has seen the test rows up to the time `until`, so only later ones can be used. Selecting
     * them needs dates, and does not work for a retrieval task, which is always measured on all test rows. */
    return has_dates && until < u->times.last && !s->spec.settings->retrieve;
}
