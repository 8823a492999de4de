/* Finds out whether the model must be compared with the served version, scores both on a pass,
 * and records the outcome. A replayed pass whose outcome the journal has is not compared
 * again. */
#include "worker/follow/contest.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/notice.h"
#include "worker/follow/held_vectors.h"
#include "worker/follow/verdicts.h"
#include "worker/guard/fitness.h"
#include "worker/judge/judge.h"

/* ---- what is served ---- */

struct publish_request contest_candidate(const struct follow_run *f, const struct version_tables *tables)
{
    const struct journal_record *last = journal_last(f->journal, RECORD_VERSION);
    return (struct publish_request){.session = f->spec->session,
                                    .client = f->spec->client,
                                    .skew = &f->run.skew,
                                    .step = f->run.state.step,
                                    .run_uuid = f->spec->run_uuid,
                                    .job = last ? last->version.job : NULL,
                                    .erasure = f->stage->log.erasure.mark,
                                    .side_tables = &tables->data,
                                    .takes_uploads = tables->takes_uploads,
                                    .has_same_model = f->versions.has_same_model,
                                    .counts = join_state_counts(f->stage->log.joins)};
}

uint64_t contest_hash_tables(const struct follow_run *f, const struct version_tables *tables)
{
    return f->settings->publish.with_joins ? tables->hash : 0;
}

static uint64_t hash_pairs(const struct pairs_cfg *pairs, uint64_t hash)
{
    for (size_t i = 0; i < pairs->n; i++) {
        hash = hash_bytes(pairs->key[i], strlen(pairs->key[i]), hash);
        hash = hash_bytes(pairs->value[i], strlen(pairs->value[i]), hash);
    }
    return hash;
}

/* Hashes the settings that decide which items a retrieval task recommends, including the named scores. It is 0
 * without a retrieval task, since these settings then affect nothing that is compared with the served version. */
uint64_t contest_hash_ranking(const struct settings *s)
{
    if (!s->retrieve) return 0;
    const struct list_cfg *counters = &s->retrieve->candidates;
    uint64_t hash = s->retrieve->keep_seen ? 2 : 1;
    for (size_t i = 0; i < counters->n; i++) hash = hash_bytes(counters->v[i], strlen(counters->v[i]), hash);
    return hash_pairs(&s->ranking.params, hash_pairs(&s->ranking.scores, hash));
}

static enum status hash_current_tables(struct follow_run *f, uint64_t *out, struct error *err)
{
    struct arena arena = {0};
    struct version_tables tables;
    enum status st = early_tables_current(f, &arena, &tables, err);
    if (st == ST_OK) *out = contest_hash_tables(f, &tables);
    arena_close(&arena);
    return st;
}

/* Whether this job has published the served version. The version must carry this job's id, and must not be newer
 * than `last`, the last version in the journal. A newer one with the same id was published from a copy of the run
 * directory. In old formats neither the version nor the journal has a job id, which counts as a match. */
static bool is_own(const struct served_version *served, const struct version_record *last)
{
    if (!last || served->is_exported) return false;
    if (strcmp(served->job, last->job ? last->job : "") != 0) return false;
    return served->number < last->number || (served->number == last->number && served->step == last->step);
}

/* Whether another job has published the served version, and this job has not replaced it yet. It counts as replaced
 * as soon as the journal records a successor, even before that successor's files are written. */
static bool is_other_job(const struct served_version *served, const struct version_record *last)
{
    bool is_being_replaced = last && last->replaces && *served->id && !strcmp(last->replaces, served->id);
    return served->number && !is_being_replaced && !is_own(served, last);
}

/* Returns the journal's newest comparison of the model with this served version, or NULL if a rollback has changed
 * the model since. A replay rewrites the job's own versions under new bundle ids, so those are recognised by the
 * order of the journal's records instead of by id. */
static const struct contest_record *last_comparison(const struct follow_run *f, const struct served_version *served)
{
    const struct journal_record *r = journal_last(f->journal, RECORD_CONTEST);
    const struct journal_record *last = journal_last(f->journal, RECORD_VERSION);
    if (!r || r->n < f->stage->at.rollback) return NULL;
    bool follows_own = last && last->n < r->n && is_own(served, &last->version);
    return follows_own || !strcmp(r->contest.served, served->id) ? &r->contest : NULL;
}

enum status contest_read(struct follow_run *f, struct contest *out, struct error *err)
{
    uint64_t side_tables;
    TRY(hash_current_tables(f, &side_tables, err));
    const struct journal_record *last = journal_last(f->journal, RECORD_VERSION);
    const struct served_version *served = publisher_served(f->spec->publisher);
    const struct contest_record *compared = last_comparison(f, served);
    *out = (struct contest){.served = served,
                            .side_tables = side_tables,
                            .is_other_job = is_other_job(served, last ? &last->version : NULL),
                            .change = "",
                            .why = "the model has not yet been compared with the served one on new rows"};
    uint64_t ranking = contest_hash_ranking(f->settings);
    const struct version_record *own = served->number && last ? &last->version : NULL;
    if (own && ranking && own->ranking && ranking != own->ranking) out->change = "since the named scores changed, ";
    if (own && side_tables && side_tables != own->side_tables) out->change = "since a side table changed, ";
    if (out->is_other_job) out->change = "in the new model, ";
    /* A lost comparison keeps the model unpublished even if the side tables have changed since. A model that has
     * learnt from a wrong side table is not repaired along with the table. */
    if (compared && !compared->matches) {
        out->is_open = true;
        out->why = compared->why;
    } else if (!compared || compared->side_tables != side_tables ||
               (compared->ranking && compared->ranking != ranking)) {
        out->is_open = *out->change;
    }
    f->versions.is_uncontested = !out->is_open && !out->is_other_job;
    return ST_OK;
}

/* ---- scoring ---- */

/* The rows on which the model and the served version are compared. */
struct trial_rows {
    const struct pass_record *pass;
    struct file_entries files;
    const struct followed_counts *counts; /* the counters' states before these rows; NULL: they start from zero */
    bool has_same_tables;                 /* both models get the same side tables */
};

/* Chooses the rows of a pass on which the model is compared with the served version. Exact counter values are
 * available only for the last delivery of a newly read pass. So that delivery alone is used if it has at least half
 * of the pass's rows. Otherwise all rows are used, with counters that start from zero. That favours a model that was
 * trained early in the log, when counts were low. */
static struct trial_rows rows_of_pass(const struct follow_run *f, const struct follow_pass *p)
{
    const struct pass_record *record = &p->record->pass;
    const struct trial_rows all = {.pass = record, .files = record->files};
    uint64_t first = 0, before = 0, within = 0;
    if (p->replayed || p->accepted || !f->settings->data.n_counters) return all;
    for (size_t i = 0; i < record->joins.n; i++)
        if (record->joins.v[i].kind == JOIN_BEGIN) first = record->joins.v[i].at;
    for (size_t i = 0; i < record->files.n; i++) *(i < first ? &before : &within) += record->files.v[i].rows;
    if (!within || within < before) return all;
    return (struct trial_rows){.pass = record,
                               .files = {record->files.v + first, record->files.n - first},
                               .counts = join_state_counts(f->stage->log.joins)};
}

/* Scores the rows with the model and with the served version. It reads the raw files that begin within the pass. If
 * the pass only continues a file that began in an earlier one, it reads that file. */
static enum status score_pass(struct follow_run *f, const struct version_tables *tables, struct trial_rows rows,
                              struct arena *arena, struct paired_scores *tasks, struct error *err)
{
    const struct file_entries *files = &rows.files;
    const struct publish_request candidate = contest_candidate(f, tables);
    const struct data_cfg *joined;
    TRY(held_vectors_borrow(f, &tables->data, err));
    TRY(join_state_tables(f->stage->log.joins, rows.pass, &joined, err));
    struct settings settings = *f->settings;
    struct source_cfg source = settings.data.train;
    struct served_comparison comparison = {.settings = &settings,
                                           .source = &source,
                                           .counts = rows.counts,
                                           .tasks = tasks,
                                           .has_same_tables = rows.has_same_tables};
    settings.data = *joined;
    source.cache = NULL;
    source.files.n = 0;
    ARENA_ARRAY(arena, source.files.v, files->n + 1);
    for (size_t i = 0; source.files.v && i < files->n; i++) {
        const struct file_entry *file = &files->v[i];
        char pattern[2 * PATH_MAX];
        bool is_continued = file->first_row > 0;
        if (!file->rows || (is_continued && source.files.n)) continue;
        bool replaces_continued = comparison.first_row > 0;
        if (replaces_continued) source.files.n = 0;
        comparison.first_row = file->first_row;
        log_file_pattern(file->path, pattern);
        source.files.v[source.files.n++] = arena_strdup(arena, pattern);
    }
    TRY(arena_status(arena, "rows to compare", err));
    return publisher_compare(f->spec->publisher, &candidate, &comparison, err);
}

static struct loss_pair recalls_of(const struct paired_scores *hits)
{
    struct loss_pair p = {0};
    for (const struct paired_row *r = hits->rows; r < hits->rows + hits->n; r++)
        loss_pair_add_recalls(&p, (double)r->candidate, (double)r->served);
    return p;
}

static struct task_evidence losses_of(const struct session *s, size_t task, const struct paired_scores *scores,
                                      struct judged_row *rows)
{
    assert(scores->n <= SERVED_MOST_ROWS);
    if (task >= s->spec.settings->n_ranking_tasks)
        return (struct task_evidence){.learnt = recalls_of(scores), .is_recall = true};
    struct judging j = {.task = model_task(s->model, task), .limits = fit_limits(s->fit, task), .has_served = true};
    for (size_t i = 0; i < scores->n; i++) {
        const struct paired_row *r = &scores->rows[i];
        rows[i] = (struct judged_row){r->label, r->weight, r->duration, r->candidate, r->served, .stands_for = 1};
    }
    judge_rows(&j, rows, scores->n);
    return j.evidence;
}

/* ---- judging ---- */

struct round {
    struct contest contest;
    const struct contest_record *earlier; /* the previous comparison, if the model lost it; else NULL */
    bool is_held;                         /* a pass has harmed the model */
    bool is_other_model;          /* the model itself may differ from the served version's, not only its side tables */
    bool is_fresh;                /* the served version has not learnt the rows of this comparison */
    struct paired_scores *scores; /* [n_tasks] */
    struct paired_scores *same_tables; /* [n_tasks] the scores when both models get the same side tables, or NULL */
    struct judged_row *rows;
    struct contest_record outcome;
    char why[2 * VERDICT_TEXT];
};

/* Returns a task's losses, summed over the comparisons that the model has lost to the served version so far; zero
 * without any. */
static struct loss_pair earlier_losses(const struct round *r, const char *task)
{
    for (size_t i = 0; r->earlier && i < r->earlier->tasks.n; i++)
        if (!strcmp(r->earlier->tasks.v[i].task, task)) return r->earlier->tasks.v[i].sums;
    return (struct loss_pair){0};
}

/* Whether the model also passes the comparison when the served version is given the model's side tables. Otherwise a
 * worse model could win only because its side tables are newer. */
static bool matches_with_same_tables(const struct follow_run *f, const struct round *r, size_t task, bool must_prove,
                                     char *why, size_t size)
{
    if (!r->same_tables) return true;
    const struct task_evidence e = losses_of(f->spec->session, task, &r->same_tables[task], r->rows);
    const double tolerance = task_tolerance(&e, f->settings->guard.tolerance);
    if (!task_falls_short(&e.learnt, must_prove, tolerance)) return true;
    snprintf(why, size, "has a %s of %.4g, against %.4g for the served one with the same side tables",
             e.is_recall ? "recall" : "loss", loss_pair_own(&e.learnt, e.is_recall),
             loss_pair_other(&e.learnt, e.is_recall));
    return false;
}

/* Decides from the two models' losses whether the job's model may replace the served version. The model must prove
 * to be as good if another job made that version, if a pass has harmed the model, or if the model has lost an
 * earlier comparison. Otherwise, and in tasks with few labels, it is enough not to be clearly worse. If the served
 * version may have learnt the compared rows, it has an advantage. A win by the model then still counts, but these
 * losses are not added to those of later comparisons. */
static void judge_round(const struct follow_run *f, struct round *r)
{
    const struct settings *s = f->settings;
    bool needs_proof = r->contest.is_other_job || r->is_held || r->earlier;
    bool has_evidence = false, shares_task = false;
    size_t most_labels = 0;
    for (size_t k = 0; k < s->n_tasks; k++)
        if (r->scores[k].n > most_labels) most_labels = r->scores[k].n;
    for (size_t k = 0; k < s->n_tasks; k++) {
        bool has_few_labels = r->scores[k].n < most_labels / 10;
        const char *name = s->tasks[k].name;
        const struct task_evidence e = losses_of(f->spec->session, k, &r->scores[k], r->rows);
        const struct loss_pair before = earlier_losses(r, name);
        struct loss_pair sums = before;
        char why[VERDICT_TEXT / 2];
        const bool must_prove = needs_proof && !has_few_labels;
        bool matches = task_matches(&sums, &e.learnt, e.is_recall, must_prove, s->guard.tolerance, why, sizeof why) &&
                       !task_falls_short(&sums, must_prove, task_tolerance(&e, s->guard.tolerance)) &&
                       matches_with_same_tables(f, r, k, must_prove, why, sizeof why);
        r->outcome.tasks.v[r->outcome.tasks.n++] = (struct task_losses){name, r->is_fresh ? sums : before};
        has_evidence |= sums.rows > 0;
        shares_task |= r->scores[k].is_served;
        bool counts = sums.rows && !settings_names_fit(&s->guard.ignore, name);
        if (matches || !counts) continue;
        snprintf(r->why, sizeof r->why, "%stask %s %s", r->contest.change, name, why);
    }
    /* If the two models share no task with labels, they cannot be compared, so a model that must prove to be as good
     * is held back. The exception is a job that has replaced all tasks of its own served version, since it could
     * otherwise never publish again. */
    if (needs_proof && !has_evidence && (shares_task || r->contest.is_other_job))
        snprintf(r->why, sizeof r->why, "the two models have no labelled task in common");
    r->outcome.matches = !*r->why;
}

static enum status allocate_round(const struct follow_run *f, struct round *r, struct arena *arena, struct error *err)
{
    ARENA_ARRAY(arena, r->scores, f->settings->n_tasks);
    ARENA_ARRAY(arena, r->rows, SERVED_MOST_ROWS);
    ARENA_ARRAY(arena, r->outcome.tasks.v, f->settings->n_tasks);
    return arena_status(arena, "rows to compare", err);
}

/* Scores the model and the served version a second time, now giving both the same side tables. If that fails, as
 * when the served version cannot read today's tables, only the first comparison counts. */
static enum status score_with_same_tables(struct follow_run *f, const struct version_tables *tables,
                                          struct trial_rows rows, struct round *r, struct arena *arena,
                                          struct error *err)
{
    const struct journal_record *last = journal_last(f->journal, RECORD_VERSION);
    const bool are_served = !r->contest.is_other_job && last && last->version.side_tables == r->contest.side_tables;
    if (!r->contest.side_tables || !f->settings->data.n_joins || are_served || !r->is_other_model) return ST_OK;
    ARENA_ARRAY(arena, r->same_tables, f->settings->n_tasks);
    TRY(arena_status(arena, "rows to compare", err));
    rows.has_same_tables = true;
    const enum status st = score_pass(f, tables, rows, arena, r->same_tables, err);
    if (st != ST_OK) r->same_tables = NULL;
    return st == ST_PEER ? st : ST_OK;
}

/* Scores the model and the served version on the pass, and records the outcome. If they cannot be compared, the
 * model stays unpublished when another job made the served version, or when the model has lost an earlier
 * comparison. Otherwise it is accepted. */
static enum status compare_on_pass(struct follow_run *f, const struct follow_pass *p, struct round *r,
                                   struct arena *arena, struct error *err)
{
    struct error why;
    struct version_tables tables;
    const struct trial_rows rows = rows_of_pass(f, p);
    TRY(allocate_round(f, r, arena, err));
    TRY(early_tables_current(f, arena, &tables, err));
    enum status st = score_pass(f, &tables, rows, arena, r->scores, &why);
    if (st == ST_OK) st = score_with_same_tables(f, &tables, rows, r, arena, &why);
    if (st == ST_PEER) return error_set(err, st, "%s", why.text);
    if (st == ST_OK) {
        judge_round(f, r);
        log_line(LOG_INFO, "publish", "pass %" PRIu64 " against version %" PRIu64 ": %s", p->number,
                 r->contest.served->number, r->outcome.matches ? "the new model has passed the comparison" : r->why);
    } else {
        snprintf(r->why, sizeof r->why, "the two models cannot be compared: %.900s", why.text);
        notice(NOTICE_NOT_COMPARED, "pass %" PRIu64 " against version %" PRIu64 ": %s", p->number,
               r->contest.served->number, r->why);
        r->outcome.matches = !r->contest.is_other_job && !r->earlier;
    }
    const struct journal_record record = {.kind = RECORD_CONTEST, .contest = r->outcome};
    return journal_add(f->journal, &record, err);
}

static bool has_record_after(const struct follow_run *f, enum record_kind kind, uint64_t n)
{
    const struct journal_record *last = journal_last(f->journal, kind);
    return last && last->n > n;
}

/* Tells cheaply whether the model may need a comparison with the served version. Unlike contest_read(), it does not
 * wait for the version that is being written. None is needed if the last contest_read() said so, and the side tables
 * are still those of the last version. */
static enum status may_be_open(struct follow_run *f, bool *out, struct error *err)
{
    uint64_t side_tables;
    const struct journal_record *last = journal_last(f->journal, RECORD_VERSION);
    TRY(hash_current_tables(f, &side_tables, err));
    *out = !f->versions.is_uncontested || !last || last->version.side_tables != side_tables;
    return ST_OK;
}

enum status contest_compare(struct follow_run *f, const struct follow_pass *p, struct error *err)
{
    struct round r = {0};
    const struct review *review = verdicts_review(f->verdicts);
    bool is_doubted = review->is_held || review->is_changed, is_due = is_doubted;
    if (f->settings->guard.models == GUARD_MODE_OFF) return ST_OK;
    if (!is_due) TRY(may_be_open(f, &is_due, err));
    if (!is_due) return ST_OK;
    TRY(contest_read(f, &r.contest, err));
    if (!r.contest.is_open && !(is_doubted && r.contest.served->number)) return ST_OK;
    r.is_held = review->is_held;
    bool is_other_job = r.contest.is_other_job;
    /* When a pass is replayed after a resume, its comparison is skipped if the journal already tells whether the
     * model was published: by a later comparison, or by a later version of this job. Such a version tells nothing
     * while another job's version is being served. */
    bool is_decided = has_record_after(f, RECORD_CONTEST, p->record->n) ||
                      (!is_other_job && has_record_after(f, RECORD_VERSION, p->record->n));
    if (p->replayed && is_decided) return ST_OK;

    /* A job that replaces another job may still be working through old files. On those its model would unfairly beat
     * the served version, which has adapted to newer data. So the two are compared only on files newer than the
     * served version, or once the job has caught up with the log. */
    r.is_fresh = !is_other_job || p->modified > r.contest.served->written;
    bool is_latest = p->number == journal_last_pass(f->journal) && !p->backlog.files;
    if (!r.is_fresh && !is_latest) return ST_OK;

    const struct contest_record *earlier = last_comparison(f, r.contest.served);
    if (earlier && !earlier->matches) r.earlier = earlier;
    r.is_other_model = is_doubted || is_other_job || r.earlier;
    r.outcome = (struct contest_record){.pass = p->number,
                                        .served = r.contest.served->id,
                                        .side_tables = r.contest.side_tables,
                                        .ranking = contest_hash_ranking(f->settings),
                                        .why = r.why};
    struct arena arena = {0};
    enum status st = compare_on_pass(f, p, &r, &arena, err);
    arena_close(&arena);
    return st;
}

/* ---- side tables without a pass ---- */

static enum status judge_on_learnt(struct follow_run *f, const struct version_tables *tables, const struct history *h,
                                   struct round *r, struct arena *arena, struct error *err)
{
    const struct pass_event *e = history_newest_learnt(h);
    size_t n_labels = 0;
    if (!e) return error_set(err, ST_NOINPUT, "the journal has no learnt pass");
    TRY(allocate_round(f, r, arena, err));
    const struct trial_rows rows = {.pass = &e->record->pass, .files = e->record->pass.files};
    TRY(score_pass(f, tables, rows, arena, r->scores, err));
    for (size_t k = 0; k < f->settings->n_tasks; k++) n_labels += r->scores[k].n;
    if (!n_labels) return error_set(err, ST_DATA, "the files of pass %" PRIu64 " give no labels", e->pass);
    judge_round(f, r);
    return ST_OK;
}

enum status contest_try_tables(struct follow_run *f, const struct version_tables *tables, bool *matches,
                               struct error *why, struct error *err)
{
    struct history h;
    struct arena arena = {0};
    struct round r = {.contest.change = "since a side table changed, "};
    enum status st = history_read(f->settings->run_dir, &h, why);
    if (st == ST_OK) st = judge_on_learnt(f, tables, &h, &r, &arena, why);
    arena_close(&arena);
    history_close(&h);
    if (st == ST_PEER) return error_set(err, st, "%s", why->text);
    *matches = st == ST_OK && r.outcome.matches;
    if (st == ST_OK)
        error_set(why, ST_OK, "%s", r.why);
    else
        error_wrap(why, st,
                   "a side table has changed, but the model cannot be tested with it "
                   "on the latest rows");
    return ST_OK;
}
