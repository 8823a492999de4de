/* Passes go to the guard, and its findings go to the journal and the reports. A replayed pass
 * keeps the verdict of its record, whatever the guard would say now. */
#include "worker/follow/verdicts.h"

#include <assert.h>
#include <stdio.h>

#include "common/base/clock.h"
#include "data/prepared/identity/log_file.h"
#include "data/prepared/learnt/passes.h"
#include "worker/calibrate/renewal.h"
#include "worker/report/pass_report.h"
#include "worker/state/part_functions.h"

#define STATE_NAME "guard"

struct verdicts {
    struct guard *guard;
    struct verdict verdict; /* the guard's verdict on the current pass */
    /* Only the leader has the members below. */
    struct pass_report *report;
};

/* Creates the guard. Every worker has one, but only the leader's remembers earlier passes and has a report. */
static enum status open_guard(struct follow_run *f, struct scorer_spec scorer, struct error *err)
{
    const struct run_spec *run = f->spec;
    scorer.uncalibrated = true;
    struct verdicts *g = f->verdicts = mem_zeroed(1, sizeof *g);
    if (!g) return mem_error(err, "the guard", sizeof *g);
    TRY(guard_create(&scorer, &g->guard, err));
    if (!leads(&f->run)) return ST_OK;
    return pass_report_open(run->report, f->follow->prometheus, f->settings, &g->report, err);
}

void verdicts_report_start(const struct follow_run *f)
{
    const struct verdicts *g = f->verdicts;
    const struct journal_record *last = journal_last(f->journal, RECORD_PASS);
    pass_report_resume(g->report, journal_last_pass(f->journal), last ? last->time : 0, guard_latest(g->guard));
}

enum status verdicts_open(struct follow_run *f, struct scorer_spec scorer, struct error *err)
{
    return team_agree(f->spec->session->team, open_guard(f, scorer, err), err);
}

void verdicts_close(struct verdicts *g)
{
    if (!g) return;
    pass_report_close(g->report);
    guard_destroy(g->guard);
    mem_free(g);
}

enum status store_guard(const struct run_parts *state, struct state_arrays *out, struct error *err)
{
    struct buffer packed = {0};
    if (!state->verdicts) return ST_OK;
    guard_pack(state->verdicts->guard, &packed);
    const struct named_array words = {
        .name = STATE_NAME, .type = DTYPE_U64, .rows = packed.n / sizeof(uint64_t), .data = packed.text};
    enum status st = packed_status(&packed, "the guard's state", err);
    if (st == ST_OK) state_arrays_copy(out, &words, 1);
    buffer_close(&packed);
    return st;
}

enum status load_guard(struct run_parts *state, struct ckpt *from, struct error *err)
{
    const struct named_array *words = ckpt_find_state(from, STATE_NAME);
    if (!words || words->type != DTYPE_U64) return ST_OK;
    const struct text bytes = {words->data, words->rows * sizeof(uint64_t)};
    struct settings *then = NULL;
    if (state->session->continues_job)
        TRY(settings_parse(ckpt_meta(from)->config, ckpt_path(from), NULL, 0, &then, err));
    const enum status st = guard_unpack(state->verdicts->guard, bytes, then, err);
    settings_destroy(then);
    return st;
}

/* ---- passes ---- */

/* Puts a verdict into the pass's record, which borrows from it. */
static void record_verdict(struct verdict *v, struct pass_record *record)
{
    record->new_ids = v->new_ids;
    if (!v->rule) return;
    record->rule = v->rule;
    *(v->aside ? &record->aside : &record->finding) = v->why;
    record->accepts = (struct count_list){(uint64_t *)v->cleared, v->n_cleared};
}

static struct pass_origin origin_of(const struct pass_record *r)
{
    static const struct file_entry none = {.path = ""};
    const struct file_entry *last = r->files.n ? &r->files.v[r->files.n - 1] : &none;
    bool has_late_rows = r->bulk.first < r->bulk.last;
    return (struct pass_origin){.earliest = has_late_rows ? r->bulk.first : r->earliest,
                                .latest = has_late_rows ? r->bulk.last : r->latest,
                                .path = last->path,
                                .written = 1e-9 * (double)last->modified_ns,
                                .continues = r->part > 0,
                                .has_more = r->more};
}

struct new_pass {
    const struct settings *settings;
    const struct pass_record *record;
};

static const struct file_entry *last_entry_of(uint64_t id, struct file_entries files)
{
    for (size_t i = files.n; id && i > 0; i--)
        if (files.v[i - 1].id == id) return &files.v[i - 1];
    return NULL;
}

/* Points the entries of files that have been renamed or compressed, as by logrotate, at where their rows are now. The
 * new pass, whose files are `now`, is not among the `known` ones yet. The entries then borrow their paths. */
static void follow_moved_files(struct file_entries files, struct file_entries now, struct file_entries known)
{
    for (struct file_entry *e = files.v; e < files.v + files.n; e++) {
        const struct log_file file = log_file_of_entry(e);
        if (log_file_check(&file, NULL) == ST_OK) continue;
        const struct file_entry *last = last_entry_of(e->id, now);
        if (!last) last = last_entry_of(e->id, known);
        if (!last) continue;
        struct file_entry moved = *last;
        moved.first_row = e->first_row;
        moved.rows = e->rows;
        *e = moved;
    }
}

static enum spelling spelling_in_pass(void *new_pass, const char *column)
{
    const struct new_pass *p = new_pass;
    struct history h;
    struct error why;
    enum spelling spelling = SPELLING_UNKNOWN;
    enum status st = history_read(p->settings->run_dir, &h, &why);
    const struct pass_event *learnt = st == ST_OK ? history_newest_learnt(&h) : NULL;
    if (learnt) {
        const struct file_entries earlier = learnt->record->pass.files;
        struct history_files known;
        if (history_files_read(p->settings->run_dir, &known, &why) == ST_OK)
            follow_moved_files(earlier, p->record->files, known.entries);
        spelling = spelling_compare(&p->settings->data, column, earlier, p->record->files);
        history_files_close(&known);
    }
    history_close(&h);
    return spelling;
}

/* Returns whether the guard is to judge this pass, or else the outcome that it must adopt. It judges only a new
 * pass. A replayed pass keeps its recorded outcome, and a set-aside pass that was accepted is learnt. */
static enum guard_order guard_order_of(const struct follow_pass *p)
{
    if (p->accepted) return GUARD_ACCEPTED;
    if (!p->replayed) return GUARD_DECIDE;
    return p->aside ? GUARD_WAS_ASIDE : GUARD_WAS_LEARNT;
}

/* Whether the reason to set this pass aside, now or when it first came, is that the model had learnt the pass's
 * files before this job began. */
static bool is_learnt_before(const struct follow_run *f, const struct follow_pass *p)
{
    if (f->settings->hot_start.relearn || guard_order_of(p) == GUARD_WAS_LEARNT) return false;
    return learnt_has_files(f->spec->session->learnt, f->settings, p->record->pass.files);
}

enum status verdicts_judge(struct follow_run *f, struct follow_pass *p, struct error *err)
{
    struct verdict *v = &f->verdicts->verdict;
    enum guard_order order = guard_order_of(p);
    struct pass_origin from = {0};
    struct new_pass pass = {f->settings, p->record ? &p->record->pass : NULL};
    struct pass_files files = {order == GUARD_DECIDE ? spelling_in_pass : NULL, &pass, {0}, false};
    if (p->record) {
        from = origin_of(pass.record);
        files.new_ids = pass.record->new_ids;
        files.are_learnt = is_learnt_before(f, p);
    }
    TRY(guard_judge(f->verdicts->guard, p->number, p->data, &from, &files, order, v, err));
    p->aside = v->aside;
    if (p->record && order == GUARD_WAS_ASIDE) snprintf(v->why, sizeof v->why, "%s", p->record->pass.aside);
    if (p->record && order == GUARD_DECIDE) record_verdict(v, &p->record->pass);
    return ST_OK;
}

void verdicts_after_step(struct verdicts *g, const struct trainer *t, uint64_t index, uint64_t n_steps)
{
    for (size_t lane = 0; lane < trainer_n_lanes(t); lane++) {
        const struct batch *b;
        const float *logits = trainer_logits(t, lane, &b);
        guard_step(g->guard, b, logits, index, n_steps);
    }
}

/* ---- models ---- */

const struct review *verdicts_review(const struct verdicts *g)
{
    return guard_latest(g->guard);
}

/* Writes the guard's review of the model after a pass to the journal, if it is news.
 *
 * If the journal has no review of this pass, the review is written if it has any finding. That includes the replay
 * of a job that was killed before it could write the review.
 *
 * If the journal has one, the review is written only if it reverses the decision to hold the model back. That can
 * happen after a rollback, when the model differs from the one first reviewed. */
static enum status record_review(struct follow_run *f, const struct follow_pass *p, struct error *err)
{
    assert(leads(&f->run));
    const struct review *r = verdicts_review(f->verdicts);
    struct text_list released = {mem_array(f->settings->n_tasks, sizeof *released.v), 0};
    if (!released.v) return mem_error(err, "a journal record", f->settings->n_tasks);
    for (size_t k = 0; k < f->settings->n_tasks; k++)
        if (r->released[k]) released.v[released.n++] = f->settings->tasks[k].name;
    bool contradicts_record = p->review && p->review->review.held == r->fit;
    bool has_findings = r->why[0] || r->waiting[0] || released.n;
    bool is_news = p->review ? contradicts_record : has_findings;
    const struct journal_record record = {.kind = RECORD_REVIEW,
                                          .review = {p->number, !r->fit, r->why, r->waiting, released}};
    enum status st = is_news ? journal_add(f->journal, &record, err) : ST_OK;
    mem_free(released.v);
    return st;
}

/* Returns the result of comparing the model with the served version just before this pass, or NULL. A replay takes
 * that result from the journal instead of measuring it, so that the guard reaches the same state as the first time. */
static const struct contest_record *contest_of(const struct follow_run *f, const struct follow_pass *p)
{
    if (!leads(&f->run)) return NULL;
    const struct journal_record *r = journal_last(f->journal, RECORD_CONTEST);
    bool is_of_pass = r && r->contest.pass == p->number && r->n > f->stage->at.record;
    if (!is_of_pass) r = p->contest;
    return r ? &r->contest : NULL;
}

enum status verdicts_after_pass(struct follow_run *f, const struct follow_pass *p, struct error *err)
{
    TRY(guard_review(f->verdicts->guard, contest_of(f, p), err));
    return team_agree(f->spec->session->team, leads(&f->run) ? record_review(f, p, err) : ST_OK, err);
}

/* ---- reports ---- */

static uint64_t newest_version(const struct follow_run *f)
{
    return f->spec->publisher ? publisher_newest(f->spec->publisher) : 0;
}

void verdicts_report_pass(const struct follow_run *f, const struct follow_pass *p)
{
    const struct pass_record *record = &p->record->pass;
    double now = clock_unix_seconds();
    const struct pass_summary summary = {.pass = p->number,
                                         .step = f->run.state.step,
                                         .rows = dataset_rows(p->data),
                                         .bad_rows = record->bad_rows,
                                         .file = pass_record_source(record).first,
                                         .backlog = p->backlog.files,
                                         .time = p->replayed ? p->time : now,
                                         .lag_s = now - p->modified,
                                         .replayed = p->replayed,
                                         .accepted = p->accepted,
                                         .events = record->events,
                                         .calibrated = renewal_comparison(f->renewal),
                                         .verdict = &f->verdicts->verdict,
                                         .review = verdicts_review(f->verdicts),
                                         .version = newest_version(f)};
    pass_report_add(f->verdicts->report, &summary);
}

void verdicts_report_version(const struct follow_run *f)
{
    pass_report_version(f->verdicts->report, f->run.state.step, newest_version(f));
}
