/* Decides when a followed job publishes, and keeps the journal's records of versions true. A
 * version is recorded before it is written, and its record is corrected once the outcome is
 * known. */
#include "worker/follow/versions.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/notice.h"
#include "common/base/os/address.h"
#include "worker/follow/contest.h"
#include "worker/follow/held_vectors.h"
#include "worker/follow/verdicts.h"

static const double LONGEST_RETRY_S = 30;

static enum version_decision decide_on_poor_model(enum guard_mode mode)
{
    if (mode == GUARD_MODE_ENFORCE) return VERSION_HELD;
    return mode == GUARD_MODE_WARN ? VERSION_NEW_BUT_POOR : VERSION_NEW;
}

enum version_decision version_decide(struct version_facts facts)
{
    enum version_decision if_poor = decide_on_poor_model(facts.mode);
    /* A model that the journal has already recorded as a version has passed the checks, and is published without new
     * ones. The exception is when another job has published the version that is now served, because the model was
     * never compared with that one. */
    if (facts.is_recorded && !facts.serves_other_job) return VERSION_RECORDED;
    if (facts.is_past) return VERSION_NONE;
    /* After a rollback the model is older on purpose, so it need not match the served version. It must
     * only be sound. */
    if (facts.serves_dropped_passes && !facts.serves_other_job) return facts.is_sound ? VERSION_NEW : if_poor;
    if (facts.loses && if_poor == VERSION_HELD) return VERSION_HELD;
    if (!facts.is_fit) return VERSION_NONE;
    return facts.loses ? if_poor : VERSION_NEW;
}

/* ---- writing ---- */

static const struct version_record *last_version(const struct follow_run *f)
{
    const struct journal_record *last = journal_last(f->journal, RECORD_VERSION);
    return last ? &last->version : NULL;
}

/* Whether a rollback has come after the last version. */
static bool is_undone(const struct follow_run *f)
{
    const struct journal_record *last = journal_last(f->journal, RECORD_VERSION);
    const struct journal_record *rollback = journal_last(f->journal, RECORD_ROLLBACK);
    return last && rollback && last->n < rollback->n;
}

bool versions_lack_erasure(const struct follow_run *f)
{
    const struct journal_record *last = journal_last(f->journal, RECORD_VERSION);
    const struct journal_record *erasure = journal_last(f->journal, RECORD_ERASURE);
    return last && erasure && last->n < erasure->n;
}

/* Whether the model has changed since the last version, other than by learning. */
static bool is_outdated(const struct follow_run *f)
{
    return is_undone(f) || versions_lack_erasure(f);
}

/* Waits for the version that is being written, and corrects its journal record if the outcome differs. */
static enum status await_version(struct follow_run *f, struct error *err)
{
    const struct version_record *last = last_version(f);
    assert(f->spec->publisher);
    f->versions.has_failed = publisher_wait(f->spec->publisher, NULL) != ST_OK;
    /* The journal's last version record is corrected only if the write that has just ended was for that version.
     * Otherwise its outcome says nothing about it. */
    bool is_about_last = last && last->number == f->versions.tried && !is_outdated(f);
    if (!is_about_last) return ST_OK;
    if (last->failed == f->versions.has_failed) return ST_OK;
    struct journal_record corrected = {.kind = RECORD_VERSION, .version = *last};
    corrected.version.failed = f->versions.has_failed;
    return journal_add(f->journal, &corrected, err);
}

/* Begins to write a version, which must be in the journal already. await_version() learns the
 * outcome. */
static enum status publish(struct follow_run *f, const struct version_record *v, struct arena *arena, struct error *err)
{
    const struct settings *s = f->settings;
    struct version_tables tables;
    bool *withheld;
    ARENA_ARRAY(arena, withheld, s->n_tasks);
    TRY(arena_status(arena, "tasks to publish", err));
    TRY(early_tables_apply(f, v->early, arena, &tables, err));
    if (v->number > publisher_served(f->spec->publisher)->number) TRY(held_vectors_borrow(f, &tables.data, err));
    struct publish_request request = contest_candidate(f, &tables);
    for (size_t k = 0; k < s->n_tasks; k++)
        for (size_t i = 0; i < v->withheld.n; i++) withheld[k] |= !strcmp(v->withheld.v[i], s->tasks[k].name);
    request.version = f->versions.tried = v->number;
    request.withheld = withheld;
    request.is_tried_again = !f->versions.is_last_try;
    return publisher_publish(f->spec->publisher, &request, err);
}

/* Writes a version that the journal has recorded. It must get exactly the side tables that its record names, so that
 * one version number always means the same bundle. If these tables are lost, the version is skipped with a notice. */
static enum status write_version(struct follow_run *f, const struct version_record *v, struct error *err)
{
    struct error why;
    struct arena arena = {0};
    bool is_in_folder = v->early.n && v->number <= publisher_served(f->spec->publisher)->number;
    if (!is_in_folder && early_tables_restore(f, v->early, &why) != ST_OK) {
        notice(NOTICE_PUBLISH_FAILED, "version %" PRIu64 " is left out: %s", v->number, why.text);
        return ST_OK;
    }
    enum status st = publish(f, v, &arena, err);
    arena_close(&arena);
    return st;
}

/* A replayed pass may have several versions, which differ in their side tables. This writes
 * all but the newest. */
static enum status write_earlier_versions(struct follow_run *f, const struct follow_pass *p, struct error *err)
{
    const struct history *h = &f->stage->history;
    for (size_t i = p->first_version; i < h->n_versions && h->versions[i] != p->version; i++) {
        const struct version_record *v = &h->versions[i]->version;
        if (v->pass == p->number && v->step == f->run.state.step) TRY(write_version(f, v, err));
    }
    return ST_OK;
}

/* Records a new version in the journal, and begins to write it. Its number is above all those in the folder of
 * versions and in the journal. Nothing is published if the guard withholds every task from serving. */
static enum status add_version(struct follow_run *f, const struct contest *contest, uint64_t pass,
                               const struct version_tables *tables, struct error *err)
{
    const struct settings *s = f->settings;
    const struct version_record *last = last_version(f);
    const bool *withheld = verdicts_review(f->verdicts)->withheld;
    struct journal_record record = {.kind = RECORD_VERSION,
                                    .version = {.pass = pass,
                                                .number = publisher_next_version(f->spec->publisher),
                                                .step = f->run.state.step,
                                                .job = last && last->job ? last->job : f->spec->run_uuid,
                                                .replaces = contest->served->id,
                                                .side_tables = contest_hash_tables(f, tables),
                                                .ranking = contest_hash_ranking(s),
                                                .early = tables->early}};
    struct version_record *v = &record.version;
    if (last && v->number <= last->number) v->number = last->number + 1;
    v->withheld.v = mem_array(s->n_tasks, sizeof *v->withheld.v);
    if (!v->withheld.v) return mem_error(err, "tasks to publish", s->n_tasks);
    for (size_t k = 0; k < s->n_tasks; k++)
        if (withheld[k]) v->withheld.v[v->withheld.n++] = s->tasks[k].name;
    bool has_tasks = v->withheld.n < s->n_tasks;
    enum status st = has_tasks ? journal_add(f->journal, &record, err) : ST_OK;
    mem_free(v->withheld.v);
    return st == ST_OK && has_tasks ? write_version(f, last_version(f), err) : st;
}

static enum status add_current_version(struct follow_run *f, const struct contest *contest, struct error *err)
{
    struct arena arena = {0};
    struct version_tables tables;
    enum status st = early_tables_current(f, &arena, &tables, err);
    if (st == ST_OK) st = add_version(f, contest, f->versions.pass, &tables, err);
    arena_close(&arena);
    return st;
}

/* ---- the check ---- */

/* Returns the text that says what is wrong with the model, for the message that the guard holds it back, or that it
 * is published despite being poor. */
static const char *why_poor(struct version_facts facts, const struct contest *contest)
{
    if (!facts.serves_dropped_passes || facts.serves_other_job) return contest->why;
    return "the rolled-back model has scores that are not finite, "
           "inverted or worse than a constant";
}

static void report_decision(const struct follow_run *f, enum version_decision decision, const struct contest *contest,
                            const char *why)
{
    enum notice_kind kind = contest->is_other_job ? NOTICE_OTHER_JOB_SERVED : NOTICE_VERSION_HELD;
    const char *job = contest->is_other_job ? "another job" : "this job";
    if (decision == VERSION_HELD) {
        notice_begin(kind,
                     "%s goes on serving version %" PRIu64 " of %s, and training "
                     "continues: %s. To publish anyway: --set guard.models=warn",
                     f->settings->follow.publish, contest->served->number, job, why);
    } else if (decision != VERSION_NONE) {
        notice_end(NOTICE_OTHER_JOB_SERVED);
        notice_end(NOTICE_VERSION_HELD);
    }
    if (decision == VERSION_NEW && !f->run.state.step)
        notice(NOTICE_PASS_SUSPECT, "the rollback has dropped all passes, so the next "
                                    "version is an untrained model");
    if (decision == VERSION_NEW_BUT_POOR)
        notice(kind, "version %" PRIu64 " of %s is replaced, although %s", contest->served->number, job, why);
}

/* Records once that the pass's version is held back, for `mtps passes list`, which shows the
 * newest review of each pass. */
static enum status record_held(struct follow_run *f, const char *why, struct error *err)
{
    const struct journal_record *last = journal_last(f->journal, RECORD_REVIEW);
    const struct journal_record record = {
        .kind = RECORD_REVIEW, .review = {.pass = f->versions.pass, .held = true, .why = why, .waiting = ""}};
    bool is_known = last && last->review.pass == f->versions.pass && last->review.held;
    return f->versions.pass && !is_known ? journal_add(f->journal, &record, err) : ST_OK;
}

/* Whether the last published version has learnt from a pass that a later rollback has undone. history_undoes()
 * answers that for a checkpoint's position in the journal, so it is given the position of the version's record. */
static bool has_learnt_dropped_passes(const struct follow_run *f)
{
    if (!is_undone(f)) return false;
    uint64_t n = journal_last(f->journal, RECORD_VERSION)->n;
    return history_undoes(&f->stage->history, (struct journal_position){n, n});
}

/* Decides by version_decide() whether to publish the current model, and acts on that. `recorded` is the version that
 * the journal already has for this model, or NULL. It is ignored if its training step is not the model's, as after a
 * rollback. `replayed` is the pass that was just learnt, if that came from replaying the journal, and otherwise
 * NULL. */
static enum status offer_version(struct follow_run *f, const struct version_record *recorded,
                                 const struct follow_pass *replayed, struct error *err)
{
    const struct review *review = verdicts_review(f->verdicts);
    struct contest contest;
    TRY(contest_read(f, &contest, err));
    const struct version_facts facts = {.mode = f->settings->guard.models,
                                        .is_recorded = recorded && recorded->step == f->run.state.step,
                                        .is_past = replayed != NULL,
                                        .is_fit = review->fit,
                                        .is_sound = review->sound,
                                        /* A model that the guard has found unfit is reported for that already. It is
                                         * not also reported as worse than the served version, unless something
                                         * besides training has changed it (contest.change). */
                                        .loses = contest.is_open && (review->fit || *contest.change),
                                        .serves_other_job = contest.is_other_job,
                                        .serves_dropped_passes = has_learnt_dropped_passes(f)};
    enum version_decision decision = version_decide(facts);
    const char *why = why_poor(facts, &contest);
    report_decision(f, decision, &contest, why);
    if (decision == VERSION_NONE) return ST_OK;
    if (decision == VERSION_HELD) return record_held(f, why, err);
    if (decision != VERSION_RECORDED) return add_current_version(f, &contest, err);
    if (replayed) TRY(write_earlier_versions(f, replayed, err));
    return write_version(f, recorded, err);
}

/* ---- side tables without a pass ---- */

/* Whether the model is that of the last version. Only that model is published again with changed side tables. One
 * that has learnt more since was held back, and a changed side table is no reason to release it. */
static bool is_model_published(const struct follow_run *f)
{
    const struct version_record *last = last_version(f);
    return last && !last->failed && last->step == f->run.state.step && !is_outdated(f);
}

/* Whether the job may now publish its last model again with changed side tables. It does so only while it is idle,
 * because a job with rows to learn picks up the new side tables with its next pass. */
static bool may_take_tables(const struct follow_run *f)
{
    bool follows = f->caught_up && f->stage->start.then == THEN_FOLLOW && !f->follow->request->requests_only;
    bool has_tables = f->settings->publish.with_joins && f->settings->data.n_joins;
    return follows && has_tables && intake_idle_s(f->stage->intake) >= 0 && is_model_published(f);
}

static enum status offer_tables(struct follow_run *f, const struct version_tables *tables, struct error *err)
{
    enum guard_mode mode = f->settings->guard.models;
    struct contest contest;
    struct error why;
    bool matches = true;
    TRY(contest_read(f, &contest, err));
    if (contest.is_open || contest.is_other_job) return ST_OK;
    uint64_t served = contest.served->number;
    /* The hash of the side tables stays the same if they have only gained a few keys. All existing keys then keep
     * their values, so the version is published without comparing it with the served one. */
    bool only_extends = contest_hash_tables(f, tables) == contest.side_tables;
    if (mode != GUARD_MODE_OFF && !only_extends) TRY(contest_try_tables(f, tables, &matches, &why, err));
    if (!matches && mode == GUARD_MODE_ENFORCE) {
        notice(NOTICE_VERSION_HELD, "version %" PRIu64 " keeps its side tables until the next pass: %s", served,
               why.text);
        return ST_OK;
    }
    if (!matches)
        notice(NOTICE_VERSION_HELD, "version %" PRIu64 " of this job is replaced, although %s", served, why.text);
    TRY(contest_read(f, &contest, err));
    TRY(add_version(f, &contest, last_version(f)->pass, tables, err));
    return await_version(f, err);
}

static enum status take_tables(struct follow_run *f, bool waits, struct error *err)
{
    struct arena arena = {0};
    struct version_tables tables;
    bool changed = false;
    if (!may_take_tables(f)) return ST_OK;
    enum status st = early_tables_current(f, &arena, &tables, err);
    if (st == ST_OK) st = early_tables_look(f, waits, &arena, &tables, &changed, err);
    f->versions.has_same_model = true;
    if (st == ST_OK && changed) st = offer_tables(f, &tables, err);
    f->versions.has_same_model = false;
    arena_close(&arena);
    if (st == ST_OK && changed) {
        early_tables_prune(f);
        verdicts_report_version(f);
    }
    f->versions.look_at = clock_seconds() + f->settings->follow.poll_s;
    return st;
}

/* ---- occasions ---- */

enum status versions_before_pass(struct follow_run *f, const struct follow_pass *p, struct error *err)
{
    return f->spec->publisher ? contest_compare(f, p, err) : ST_OK;
}

enum status versions_after_pass(struct follow_run *f, const struct follow_pass *p, struct error *err)
{
    if (!f->spec->publisher) return ST_OK;
    f->versions.pass = p->number;
    TRY(await_version(f, err));
    TRY(offer_version(f, p->version ? &p->version->version : NULL, p->replayed ? p : NULL, err));
    /* If another pass is ready, the version is written in the background during that pass. Otherwise wait for it
     * now, so that the report of this pass can name it. */
    bool has_next = p->replayed || p->backlog.files || p->record->pass.more;
    return has_next ? ST_OK : await_version(f, err);
}

enum status versions_caught_up(struct follow_run *f, struct error *err)
{
    if (!f->spec->publisher) return ST_OK;
    TRY(await_version(f, err));
    /* An untrained model is published only to replace a version that a rollback has undone. */
    if (!f->run.state.step && !is_undone(f)) return ST_OK;
    TRY(offer_version(f, is_outdated(f) ? NULL : last_version(f), NULL, err));
    return await_version(f, err);
}

/* A version that could not be written is tried again, at growing intervals. */
enum status versions_idle(struct follow_run *f, struct error *err)
{
    struct versions *v = &f->versions;
    if (!f->spec->publisher || !publisher_tidy(f->spec->publisher)) return ST_OK;
    TRY(await_version(f, err));
    if (clock_seconds() >= v->look_at) TRY(take_tables(f, false, err));
    if (!v->has_failed) v->retry_s = 0;
    if (!v->has_failed || clock_seconds() < v->retry_at) return ST_OK;
    TRY(versions_caught_up(f, err));
    v->retry_s = fmin(2 * v->retry_s + FOLLOW_TICK_S, LONGEST_RETRY_S);
    v->retry_at = clock_seconds() + v->retry_s;
    return ST_OK;
}

/* When a job finishes, verifies its last published version, and publishes the model again if that version is
 * damaged. No later version would come to replace it. */
static enum status replace_damaged(struct follow_run *f, struct error *err)
{
    const char *dir = f->settings->follow.publish;
    struct mtps_model *m;
    struct error why;
    if (!dir || address_is(dir) || !f->caught_up || !is_model_published(f)) return ST_OK;
    if (publisher_newest(f->spec->publisher) != last_version(f)->number) return ST_OK;
    enum status st = loaded_open(dir, BUNDLE_CHECK_ALL | BUNDLE_MAPPED, &m, &why);
    if (st == ST_OK) loaded_release(m);
    if (st != ST_DATA && st != ST_NOINPUT) return ST_OK;
    log_line(LOG_WARN, "publish", "the newest version is damaged: %s", why.text);
    TRY(offer_version(f, NULL, NULL, err));
    return await_version(f, err);
}

/* If the job is finishing and its last version could not be written, the write is tried once more. A second failure
 * is the job's error. */
enum status versions_end(struct follow_run *f, bool finishes, struct error *err)
{
    if (!f->spec->publisher) return ST_OK;
    TRY(await_version(f, err));
    if (finishes) TRY(take_tables(f, true, err));
    if (finishes) TRY(replace_damaged(f, err));
    if (!finishes || !f->versions.has_failed) return ST_OK;
    f->versions.is_last_try = true;
    if (f->caught_up) TRY(versions_caught_up(f, err));
    enum status st = publisher_wait(f->spec->publisher, err);
    if (st == ST_OK) return ST_OK;
    error_wrap(err, st, "--publish");
    return error_hint(err, st, "the training is saved, and the next start tries again");
}

void versions_close(struct follow_run *f)
{
    early_tables_close(f);
}
