/* The leader's choice of what comes next. In this order: a stop, a checkpoint that is due,
 * the journal's passes, passes that the guard accepts, requests, new passes. */
#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/notice.h"
#include "worker/follow/follow_run.h"
#include "worker/follow/requests.h"
#include "worker/follow/versions.h"
#include "worker/session/signals.h"

/* ---- passes ---- */

/* Makes the instruction to train on the pass of this journal record, and takes ownership of the record. */
static void order_pass(struct follow_run *f, struct journal_record *record, struct order *out)
{
    const struct file_entries files = record->pass.files;
    if (record->time == 0) record->time = clock_unix_seconds();
    out->kind = ORDER_PASS;
    out->pass = (struct follow_pass){.number = record->pass.number,
                                     .time = record->time,
                                     .backlog = intake_backlog(f->stage->intake),
                                     .accepted = record->kind == RECORD_ACCEPT,
                                     .aside = record->pass.aside != NULL,
                                     .record = record};
    for (size_t i = 0; i < files.n; i++)
        out->pass.modified = fmax(out->pass.modified, 1e-9 * (double)files.v[i].modified_ns);
}

void order_update_mirror(struct follow_run *f)
{
    if (f->mirrored != journal_end(f->journal)) mirror_update(f->spec->mirror);
    f->mirrored = journal_end(f->journal);
}

/* Appends a record to the journal, which only the job that holds the lock may do. A user's request that was granted
 * is answered once its record is there. */
static enum status add_record(struct follow_run *f, const struct journal_record *record, struct error *err)
{
    if (!lock_is_ours(f->spec->lock))
        return error_set(err, ST_BUSY, "%s: another job has taken the run directory over, or it was deleted",
                         f->spec->run_dir);
    TRY(journal_add(f->journal, record, err));
    order_update_mirror(f);
    if (!*f->granted) return ST_OK;
    enum status st = request_answer(f->spec->run_dir, f->granted, NULL, err);
    *f->granted = '\0';
    return st;
}

/* Appends to the journal the first pass that a job runs under a new configuration. That pass's record also gets the
 * text of the configuration and the data's columns. */
static enum status add_first_pass(struct follow_run *f, struct journal_record record, struct error *err)
{
    char *config;
    TRY(settings_print(f->settings, false, &config, err));
    record.pass.config = config;
    record.pass.columns = f->stage->column_texts;
    enum status st = add_record(f, &record, err);
    mem_free(config);
    return st;
}

enum status order_record(struct follow_run *f, const struct follow_pass *p, struct error *err)
{
    struct journal_record *record = p->record;
    record->pass.lanes = f->settings->train.lanes;
    bool begins_config = f->stage->start.builds_model && !f->first_taken;
    TRY(begins_config ? add_first_pass(f, *record, err) : add_record(f, record, err));
    f->stage->at.record = journal_end(f->journal);
    TRY(stage_note_pass(f->stage, record, !p->aside, err));
    log_state_report_time(&f->stage->log, p->number);
    if (p->accepted) return ST_OK;
    f->has_new_files = true;
    f->n_accepts_tried = 0;
    return ST_OK;
}

/* Gives the next item from the thread that prepares passes. The first one may have been fetched already, to build
 * the model. */
static enum status next_item(struct follow_run *f, struct intake_item *out, struct error *err)
{
    *out = f->stage->first_item;
    f->stage->first_item = (struct intake_item){0};
    if (out->kind != INTAKE_NOTHING) return ST_OK;
    enum status st = intake_next(f->stage->intake, FOLLOW_TICK_S, out, err);
    /* A signal has ended the wait for an object store or a command. The next call of order_next() stops the job,
     * with a checkpoint. */
    return st == ST_STOPPED && signals_stopping() ? ST_OK : st;
}

/* During a replay of the journal, tells the workers to train on its next pass again, as soon as that pass's prepared
 * rows are available. A pass that was rolled back, or whose rows are missing, is not trained on, and is only
 * reported to the joins and the counters. */
static enum status order_recorded(struct follow_run *f, struct order *out, struct error *err)
{
    struct stage *s = f->stage;
    assert(s->next < s->start.end);
    const struct pass_event *e = &s->history.events[s->next];
    struct intake_item item = {.kind = INTAKE_MISSING};
    if (!e->dropped || e->configures) TRY(next_item(f, &item, err));
    if (item.kind == INTAKE_NOTHING) return ST_OK;
    s->next++;
    s->at.record = e->n;
    bool has_rows = !e->dropped && item.kind != INTAKE_MISSING;
    TRY(stage_note_pass(s, e->record, has_rows && !e->aside, err));
    if (!has_rows) return ST_OK;
    struct journal_record *record;
    TRY(record_clone(e->record, &record, err));
    order_pass(f, record, out);
    out->pass.replayed = true;
    out->pass.contest = e->contest;
    out->pass.review = e->review;
    out->pass.version = e->version;
    out->pass.first_version = e->first_version;
    return ST_OK;
}

/* Tells the workers to train on the next new pass that has been prepared. If the preparing thread delivers a journal
 * record without a pass, such as one of a skipped file, that record is only appended to the journal. */
static enum status order_new(struct follow_run *f, struct order *out, struct error *err)
{
    struct intake_item item;
    assert(f->stage->next == f->stage->start.end); /* the journal's passes come first */
    if (f->stage->first_item.kind == INTAKE_NOTHING && stage_is_over(f->stage, &f->settings->follow)) {
        out->kind = ORDER_FINISH;
        return ST_OK;
    }
    TRY(next_item(f, &item, err));
    if (item.kind == INTAKE_END) out->kind = ORDER_NEXT_STAGE;
    if (item.kind == INTAKE_PASS) order_pass(f, item.record, out);
    out->pass.bytes = item.bytes;
    if (item.kind != INTAKE_SKIP) return ST_OK;
    enum status st = add_record(f, item.record, err);
    mem_free(item.record);
    return st;
}

/* ---- accepts and rollbacks ---- */

/* Tells the workers to learn a pass that was set aside, after all. */
static enum status order_accepted(struct follow_run *f, uint64_t pass, bool by_user, struct order *out,
                                  struct error *why)
{
    struct journal_record *record;
    TRY(request_accept(f->spec->session->schema, pass, by_user, &record, why));
    order_pass(f, record, out);
    return ST_OK;
}

/* Returns the next set-aside pass that the guard has accepted along with the newest pass, or 0. */
static uint64_t next_guard_accept(struct follow_run *f)
{
    const struct journal_record *last = journal_last(f->journal, RECORD_PASS);
    if (!last || f->n_accepts_tried >= last->pass.accepts.n) return 0;
    return last->pass.accepts.v[f->n_accepts_tried++];
}

/* Tells the workers to learn a pass that the guard had set aside and has now accepted. A failure is reported as a
 * notice, except for ST_USAGE, which only means that the pass has been learnt or rolled back meanwhile. */
static void order_guard_accept(struct follow_run *f, uint64_t pass, struct order *out)
{
    struct error why;
    enum status st = order_accepted(f, pass, false, out, &why);
    if (st != ST_OK && st != ST_USAGE) notice(NOTICE_PASS_SET_ASIDE, "%s", why.text);
}

static enum status refuse(const struct follow_run *f, const struct request *request, const struct error *why,
                          struct error *err)
{
    log_line(LOG_WARN, "follow", "request %s is refused: %s", request->name, why->text);
    return request_answer(f->spec->run_dir, request->name, why, err);
}

/* Serves a request to erase ids. The workers write a checkpoint and end the current stage of training. The next
 * stage reloads that checkpoint without the ids (start.h). So nothing derived from them stays in memory, and the
 * next published version is a full one. */
static enum status serve_forget(struct follow_run *f, const struct request *request, struct order *out,
                                struct error *err)
{
    struct error why = {0};
    struct journal_record *record;
    if (request_erasure(f->spec->run_dir, request, &record, &why) != ST_OK) return refuse(f, request, &why, err);
    snprintf(f->granted, sizeof f->granted, "%s", request->name);
    out->kind = ORDER_NEXT_STAGE;
    enum status st = add_record(f, record, err);
    mem_free(record);
    return st;
}

/* Handles a user's request to a followed job: to accept a pass, to roll back, or to erase ids (requests.h). A
 * refusal is answered at once. A granted request is answered only when its record has been written to the journal. */
static enum status serve_request(struct follow_run *f, const struct request *request, struct order *out,
                                 struct error *err)
{
    struct error why = {0};
    struct journal_record record = {.kind = RECORD_ROLLBACK};
    enum status granted;
    if (request->kind == REQUEST_FORGET) return serve_forget(f, request, out, err);
    if (request->kind == REQUEST_ACCEPT)
        granted = order_accepted(f, request->pass, true, out, &why);
    else if (request->kind == REQUEST_ROLLBACK)
        granted = request_rollback(f->spec->run_dir, request, &record.rollback, &why);
    else
        granted = error_set(&why, ST_USAGE, "the request is not an accept, a rollback or a forget");
    if (granted != ST_OK) return refuse(f, request, &why, err);
    snprintf(f->granted, sizeof f->granted, "%s", request->name);
    if (request->kind == REQUEST_ACCEPT) return ST_OK;
    log_line(LOG_INFO, "follow", "rolling back passes %" PRIu64 " to %" PRIu64, record.rollback.first,
             record.rollback.last);
    out->kind = ORDER_ROLL_BACK;
    return add_record(f, &record, err);
}

/* Handles a user's `sync` request. It waits until the version that is being published is complete and the mirror is
 * up to date, and then answers. If either fails, the answer has the error. */
static enum status serve_sync(const struct follow_run *f, const char *name, struct error *err)
{
    struct error why = {0};
    struct publisher *publisher = f->spec->publisher;
    bool failed = publisher && publisher_wait(publisher, &why) != ST_OK;
    if (!failed && mirror_secure_all(f->spec->mirror, &why) != ST_OK) {
        failed = true;
        error_hint(&why, ST_IO,
                   "the job has carried out the request and keeps trying to update the mirror; "
                   "until then, the change is only on the local disk");
    }
    return request_answer(f->spec->run_dir, name, failed ? &why : NULL, err);
}

/* ---- the choice ---- */

static bool is_checkpoint_due(const struct follow_run *f)
{
    const struct train_run *r = &f->run;
    const struct every_cfg *every = &f->settings->checkpoint.every;
    uint64_t step = r->state.step;
    if (r->saving || r->last_commit == step) return false;
    bool has_no_checkpoint = r->last_commit == UINT64_MAX;
    if (has_no_checkpoint) return true;
    if (f->asked & WIRE_CHECKPOINT) return true;
    if (f->passes >= f->settings->follow.checkpoint_passes) return true;
    /* Checkpoints are written only between passes. So one is due if the step has crossed a multiple of the
     * configured interval since the last checkpoint. */
    if (every->steps && step / every->steps > r->last_commit / every->steps) return true;
    return every->seconds > 0 && clock_seconds() - r->last_commit_s >= every->seconds;
}

/* Chooses what to do once the journal has been replayed. Set-aside passes that the guard has accepted come before
 * the user's requests, and these before new files. */
static enum status order_live(struct follow_run *f, struct order *out, struct error *err)
{
    assert(f->caught_up);
    uint64_t accepted = next_guard_accept(f);
    if (accepted) {
        order_guard_accept(f, accepted, out);
        return ST_OK;
    }
    const struct request request = request_next(f->spec->run_dir);
    if (request.kind == REQUEST_SYNC) return serve_sync(f, request.name, err);
    if (request.kind != REQUEST_NONE) return serve_request(f, &request, out, err);
    if (!f->follow->request->requests_only) return order_new(f, out, err);
    out->kind = ORDER_FINISH;
    return ST_OK;
}

/* Chooses the job's next action while it replays its journal. A user's request for a rollback is handled at once,
 * without waiting for the replay to end, because it may be the only way to get past a pass on which the job fails. */
static enum status order_replayed(struct follow_run *f, struct order *out, struct error *err)
{
    const struct request request = request_next(f->spec->run_dir);
    return request.kind == REQUEST_ROLLBACK ? serve_request(f, &request, out, err) : order_recorded(f, out, err);
}

/* Chooses the next action of a followed job that has reached train.max_steps. The job trains no further, but it
 * still carries out requests to erase ids, and publishes the model without those ids before it finishes. */
static enum status order_last(struct follow_run *f, struct order *out, struct error *err)
{
    const struct stage *s = f->stage;
    bool is_at_end = s->next == s->history.n_events;
    const struct request request = request_next(f->spec->run_dir);
    out->kind = ORDER_FINISH;
    if (!is_at_end) return ST_OK;
    if (s->start.precedes_erasure) {
        out->kind = ORDER_NEXT_STAGE;
    } else if (!f->caught_up && versions_lack_erasure(f)) {
        out->kind = ORDER_CAUGHT_UP;
        f->caught_up = true;
    } else if (request.kind == REQUEST_FORGET) {
        return serve_forget(f, &request, out, err);
    }
    return ST_OK;
}

enum status order_next(struct follow_run *f, struct order *out, struct error *err)
{
    const struct train_cfg *train = &f->settings->train;
    const struct stage *s = f->stage;
    bool replays = s->next < s->start.end;
    *out = (struct order){.kind = ORDER_WAIT};
    /* A new model is set up from the rows of one pass, and that pass is trained on before anything else happens.
     * Until then no checkpoint can be written, because a checkpoint records a position in the journal, and the model
     * has none yet. */
    if (s->first_item.kind != INTAKE_NOTHING) {
        f->caught_up = !replays;
        return replays ? order_recorded(f, out, err) : order_new(f, out, err);
    }
    bool has_all_steps = train->has_max_steps && f->run.state.step >= train->max_steps;
    bool ends_with_journal = f->caught_up && s->start.then == THEN_FINISH;
    if (f->asked & WIRE_STOP) {
        out->kind = ORDER_STOP;
    } else if (has_all_steps) {
        return order_last(f, out, err);
    } else if (ends_with_journal) {
        out->kind = ORDER_FINISH;
    } else if (is_checkpoint_due(f)) {
        out->kind = ORDER_CHECKPOINT;
    } else if (replays) {
        return order_replayed(f, out, err);
    } else if (s->start.then == THEN_NEXT_STAGE) {
        out->kind = ORDER_NEXT_STAGE;
    } else if (!f->caught_up) {
        out->kind = ORDER_CAUGHT_UP;
        f->caught_up = true;
    } else {
        return order_live(f, out, err);
    }
    return ST_OK;
}
