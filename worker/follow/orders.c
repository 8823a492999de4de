/* The leader's choice of what comes next. In this order: a stop, a checkpoint that is due,
 * the journal's passes, passes that the guard accepts, requests, new passes. */
#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "worker/follow/follow_run.h"
#include "worker/follow/requests.h"

static enum status no_memory(struct error *err)
{
    return mem_error(err, "a journal record", sizeof(json_t));
}

/* ---- passes ---- */

/* Takes over the reference to the record. */
static void order_pass(struct follow_run *f, json_t *record, struct order *out)
{
    const json_t *files = json_object_get(record, "files");
    const json_t *recorded = json_object_get(record, "time");
    out->kind = ORDER_PASS;
    out->pass = (struct follow_pass){.number = journal_number(record, "pass"),
                                     .time = recorded ? json_number_value(recorded)
                                                      : clock_unix_seconds(),
                                     .backlog = intake_backlog(f->stage->intake),
                                     .record = record};
    for (size_t i = 0; i < json_array_size(files); i++) {
        const struct log_file file = log_file_of_json(json_array_get(files, i), NULL);
        out->pass.modified = fmax(out->pass.modified, 1e-9 * (double)file.modified_ns);
    }
}

static enum status add_configuration(const struct follow_run *f, json_t *record,
                                     struct error *err)
{
    char *config;
    TRY(settings_print(f->settings, false, &config, err));
    int failed = json_object_set_new(record, "config", json_string(config)) ||
                 json_object_set_new(record, "columns", columns_json(&f->stage->columns));
    mem_free(config);
    return failed ? no_memory(err) : ST_OK;
}

static enum status add_record(struct follow_run *f, const char *kind, json_t *record,
                              struct error *err)
{
    if (!lock_is_ours(f->spec->lock))
        return error_set(err, ST_BUSY, "%s: another job has taken the run directory over",
                         f->spec->run_dir);
    TRY(journal_add(f->journal, kind, record, err));
    if (!*f->granted) return ST_OK;
    enum status st = request_answer(f->spec->run_dir, f->granted, NULL, err);
    *f->granted = '\0';
    return st;
}

static void owe_accepts(struct follow_run *f, const json_t *record)
{
    json_decref(f->owed);
    f->owed = json_incref(json_object_get(record, "accepts"));
    f->next_owed = 0;
}

enum status order_record(struct follow_run *f, const struct follow_pass *p,
                         struct error *err)
{
    json_t *record = p->record;
    json_int_t lanes = (json_int_t)f->settings->train.lanes;
    if (json_object_set_new(record, "lanes", json_integer(lanes)) ||
        json_object_set_new(record, "time", json_real(p->time)))
        return no_memory(err);
    if (f->stage->configures && !f->first_taken) TRY(add_configuration(f, record, err));
    TRY(add_record(f, p->accepted ? "accept" : "pass", record, err));
    f->stage->at.record = journal_end(f->journal);
    struct carried *c = &f->stage->carried;
    TRY(carry_pass(c->carry, record, !p->aside, &c->rows_time, err));
    if (p->accepted) return ST_OK;
    f->has_new_files = true;
    owe_accepts(f, record);
    return ST_OK;
}

/* The stage may have taken its first item already. */
static enum status next_item(struct follow_run *f, struct intake_item *out,
                             struct error *err)
{
    *out = f->stage->first_item;
    f->stage->first_item = (struct intake_item){0};
    if (out->kind != INTAKE_NOTHING) return ST_OK;
    return intake_next(f->stage->intake, FOLLOW_TICK_S, out, err);
}

static enum status order_recorded(struct follow_run *f, struct order *out,
                                  struct error *err)
{
    struct stage *s = f->stage;
    const struct pass_event *e = &s->history.events[s->next];
    struct intake_item item = {.kind = INTAKE_MISSING};
    if (!e->dropped || e->configures) TRY(next_item(f, &item, err));
    if (item.kind == INTAKE_NOTHING) return ST_OK;
    s->next++;
    s->at.record = e->n;
    TRY(carry_pass(s->carried.carry, e->record,
                   pass_event_trains(e) && item.kind != INTAKE_MISSING,
                   &s->carried.rows_time, err));
    if (e->dropped || item.kind == INTAKE_MISSING) return ST_OK;
    order_pass(f, json_incref(e->record), out);
    out->pass.replayed = true;
    out->pass.accepted = e->accepted;
    out->pass.aside = e->aside;
    out->pass.notes = e->notes;
    return ST_OK;
}

static enum status order_new(struct follow_run *f, struct order *out, struct error *err)
{
    struct intake_item item;
    if (f->stage->first_item.kind == INTAKE_NOTHING &&
        stage_is_over(f->stage, &f->settings->follow)) {
        out->kind = ORDER_FINISH;
        return ST_OK;
    }
    TRY(next_item(f, &item, err));
    if (item.kind == INTAKE_END) out->kind = ORDER_NEXT_STAGE;
    if (item.kind == INTAKE_PASS) order_pass(f, item.record, out);
    if (item.kind != INTAKE_SKIP) return ST_OK;
    enum status st = add_record(f, "skip", item.record, err);
    json_decref(item.record);
    return st;
}

/* ---- accepts and rollbacks ---- */

static enum status order_accepted(struct follow_run *f, uint64_t pass, bool by_user,
                                  struct order *out, struct error *why)
{
    json_t *record;
    TRY(request_accept(f->spec->session->schema, pass, by_user, &record, why));
    order_pass(f, record, out);
    out->pass.accepted = true;
    return ST_OK;
}

static void order_owed(struct follow_run *f, struct order *out)
{
    struct error why;
    json_int_t pass = json_integer_value(json_array_get(f->owed, f->next_owed++));
    enum status st = order_accepted(f, (uint64_t)pass, false, out, &why);
    if (st != ST_OK && st != ST_USAGE) log_line(LOG_WARN, "follow", "%s", why.text);
}

/* A request that is granted is answered later, when the journal has it. */
static enum status serve_request(struct follow_run *f, const json_t *request,
                                 const char *name, struct order *out, struct error *err)
{
    struct error why = {0};
    json_t *rollback = NULL;
    enum status granted =
        journal_is(request, "accept")
            ? order_accepted(f, journal_number(request, "pass"), true, out, &why)
        : journal_is(request, "rollback")
            ? request_rollback(f->spec->run_dir, request, &rollback, &why)
            : error_set(&why, ST_USAGE,
                        "the request is neither an accept nor a rollback");
    if (granted != ST_OK) {
        log_line(LOG_WARN, "follow", "request %s is refused: %s", name, why.text);
        return request_answer(f->spec->run_dir, name, &why, err);
    }
    snprintf(f->granted, sizeof f->granted, "%s", name);
    if (!rollback) return ST_OK;
    log_line(LOG_INFO, "follow", "rolling back passes %" PRIu64 " to %" PRIu64,
             journal_number(rollback, "pass"), journal_number(rollback, "last"));
    out->kind = ORDER_ROLL_BACK;
    enum status st = add_record(f, "rollback", rollback, err);
    json_decref(rollback);
    return st;
}

static enum status serve_sync(const struct follow_run *f, const char *name,
                              struct error *err)
{
    struct error why = {0};
    struct publisher *publisher = f->spec->publisher;
    bool failed = publisher && publisher_wait(publisher, &why) != ST_OK;
    return request_answer(f->spec->run_dir, name, failed ? &why : NULL, err);
}

/* ---- the choice ---- */

static bool is_checkpoint_due(const struct follow_run *f)
{
    const struct train_run *r = &f->run;
    const struct every_cfg *every = &f->settings->checkpoint.every;
    uint64_t step = r->state.step;
    if (r->saving || r->last_commit == step) return false;
    if (r->last_commit == UINT64_MAX) return true;
    return f->asked & WIRE_CHECKPOINT ||
           f->passes >= f->settings->follow.checkpoint_passes ||
           (every->steps && step / every->steps > r->last_commit / every->steps) ||
           (every->seconds > 0 && clock_seconds() - r->last_commit_s >= every->seconds);
}

static enum status order_live(struct follow_run *f, struct order *out, struct error *err)
{
    char name[NAME_MAX + 1];
    if (f->next_owed < json_array_size(f->owed)) {
        order_owed(f, out);
        return ST_OK;
    }
    json_t *request = request_next(f->spec->run_dir, name);
    if (!request && !f->follow->request->requests_only) return order_new(f, out, err);
    if (!request) {
        out->kind = ORDER_FINISH;
        return ST_OK;
    }
    enum status st = journal_is(request, "sync")
                         ? serve_sync(f, name, err)
                         : serve_request(f, request, name, out, err);
    json_decref(request);
    return st;
}

/* A rollback does not wait for the journal's end, since it may be the way past a pass on which the
 * job fails. */
static enum status order_replayed(struct follow_run *f, struct order *out,
                                  struct error *err)
{
    char name[NAME_MAX + 1];
    json_t *request = request_next(f->spec->run_dir, name);
    enum status st = journal_is(request, "rollback")
                         ? serve_request(f, request, name, out, err)
                         : order_recorded(f, out, err);
    json_decref(request);
    return st;
}

enum status order_next(struct follow_run *f, struct order *out, struct error *err)
{
    const struct train_cfg *train = &f->settings->train;
    const struct stage *s = f->stage;
    bool replays = s->next < s->end, ends = !f->follow->request->follows && s->is_last;
    *out = (struct order){.kind = ORDER_WAIT};
    /* A new model has no position in the journal before its first pass. */
    if (s->first_item.kind != INTAKE_NOTHING) {
        f->caught_up = !replays;
        return replays ? order_recorded(f, out, err) : order_new(f, out, err);
    }
    if (f->asked & WIRE_STOP) {
        out->kind = ORDER_STOP;
    } else if (train->has_max_steps && f->run.state.step >= train->max_steps) {
        out->kind = ORDER_FINISH;
    } else if (is_checkpoint_due(f)) {
        out->kind = ORDER_CHECKPOINT;
    } else if (replays) {
        return order_replayed(f, out, err);
    } else if (!f->caught_up && (s->is_live || ends)) {
        out->kind = ORDER_CAUGHT_UP;
        f->caught_up = true;
        owe_accepts(f, journal_last(f->journal, "pass"));
    } else if (s->is_live) {
        return order_live(f, out, err);
    } else {
        out->kind = ends ? ORDER_FINISH : ORDER_NEXT_STAGE;
    }
    return ST_OK;
}
