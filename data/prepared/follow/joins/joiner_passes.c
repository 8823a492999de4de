/* Ends passes, and replays those that the journal records. A pass's note file (join_state.h) is on the disk before
 * its record goes to the journal, and the ledger (ledger.h) never goes back to an earlier pass. */
#include <assert.h>
#include <inttypes.h>
#include <math.h>

#include "common/base/notice.h"
#include "data/prepared/follow/joins/copies.h"
#include "data/prepared/follow/joins/joiner_parts.h"

static struct time_span span_of(struct time_list *l)
{
    times_sort(l->v, l->n);
    return times_span(l->v, l->n, DELIVERIES_APART_S);
}

static enum status complete_record(struct joiner *j, struct pass_record *record, struct error *err)
{
    struct event_tallies events = {arena_take(&j->pass_arena, j->cfg->n_joins + 1, sizeof *events.v), 0};
    for (size_t i = 0; events.v && i < j->cfg->n_joins; i++)
        if (j->joins[i].log) events.v[events.n++] = event_log_report(j->joins[i].log, record->number);
    record->events = events;
    record->joins = j->changes;
    record->latest = span_of(&j->lasts).last;
    record->earliest = fmin(span_of(&j->firsts).first, record->latest);
    const struct time_span bulk = {fmax(j->bulk.first, record->earliest), fmin(j->bulk.last, record->latest)};
    bool has_tail = bulk.first > record->earliest || bulk.last < record->latest;
    if (has_tail && bulk.first < bulk.last) record->bulk = bulk;
    record->clock = log_clock_now(&j->clock);
    if (j->cfg->time.text && isnan(record->latest) && !j->said_no_time) {
        notice(NOTICE_WRONG_TIME, "pass %" PRIu64 ": no row has a usable time (data.time)", record->number);
        j->said_no_time = true;
    }
    return arena_status(&j->pass_arena, "a journal record", err);
}

static enum status close_pass(struct joiner *j, uint64_t pass, struct error *err)
{
    arena_close(&j->finished_arena);
    j->finished_arena = j->pass_arena;
    j->pass_arena = (struct arena){0};
    buffer_clear(&j->counted);
    j->record = NULL;
    j->is_timed = false;
    j->entries = j->next_change = j->changes.n = j->firsts.n = j->lasts.n = 0;
    if (pass > j->previous) j->previous = pass;
    return pass > ledger_pass(j->ledger) ? ledger_end_pass(j->ledger, pass, err) : ST_OK;
}

/* Gives the hash of all changes to the counters before the pass being made; 0 without counters. */
static enum status get_lineage(struct joiner *j, uint64_t *out, struct error *err)
{
    *out = 0;
    if (!j->cfg->n_counters) return ST_OK;
    if (!joiner_acquire(j)) return joiner_stopped(err);
    *out = join_state_lineage(j->spec.state);
    join_state_release(j->spec.state);
    return ST_OK;
}

static enum status write_note(struct joiner *j, uint64_t pass, struct error *err)
{
    struct pass_note note = {.time = span_of(&j->lasts).last, .changes = {j->counted.text, j->counted.n}};
    TRY(get_lineage(j, &note.lineage, err));
    return pass_note_write(j->spec.settings, pass, &note, err);
}

enum status joiner_finish(struct joiner *j, uint64_t pass, struct pass_record *record, struct error *err)
{
    if (!j) return ST_OK;
    if (j->record) TRY(joiner_follow_record(j, SIZE_MAX, true, err));
    if (j->record && j->ends_with_record && !j->record->more) TRY(joiner_end_delivery(j, j->entries, err));
    if (pass_note_is_needed(j->cfg)) TRY(write_note(j, pass, err));
    if (record) TRY(complete_record(j, record, err));
    TRY(close_pass(j, pass, err));
    if (record) joiner_prune(j);
    return ST_OK;
}

/* Ends a replayed pass without parsing it, because its prepared rows are reused. It still copies the pass's side
 * table files from the replayed run, if that has them, since published versions need them. */
enum status joiner_skip(struct joiner *j, struct error *err)
{
    if (!j) return ST_OK;
    assert(j->record);
    const char *replayed = j->spec.replayed_run;
    if (replayed)
        for (size_t i = 0; i < j->record->joins.n; i++) {
            const struct join_change *c = &j->record->joins.v[i];
            if (c->kind == JOIN_SIDE && copies_exist(replayed, COPY_OF(&c->side.version)))
                TRY(copies_restore(j->spec.settings->run_dir, COPY_OF(&c->side.version), replayed, err));
        }
    TRY(joiner_follow_record(j, SIZE_MAX, false, err));
    j->is_loaded = false;
    return close_pass(j, j->record->number, err);
}

/* Brings the side tables and event files up to the start of `pass`. It applies the recorded changes of the earlier
 * passes that are not replayed, such as those that a rollback has dropped. */
static enum status catch_up(struct joiner *j, uint64_t pass, struct error *err)
{
    for (; j->next_record < j->spec.n_records; j->next_record++) {
        const struct pass_record *record = &j->spec.records[j->next_record];
        uint64_t number = record->number;
        if (number > pass) break;
        if (number == pass || number <= ledger_pass(j->ledger)) continue;
        j->record = record;
        TRY(joiner_skip(j, err));
    }
    return ST_OK;
}

enum status joiner_end_replay(struct joiner *j, struct error *err)
{
    if (!j) return ST_OK;
    TRY(catch_up(j, UINT64_MAX, err));
    return j->spec.watch ? watch_resume(j->spec.watch, ledger_delivery(j->ledger), err) : ST_OK;
}

static bool has_raw_files(const struct pass_record *record)
{
    for (size_t i = 0; i < record->files.n; i++) {
        const struct log_file f = log_file_of_entry(&record->files.v[i]);
        if (log_file_check(&f, NULL) != ST_OK) return false;
    }
    return true;
}

/* Sets *fits if the rows that were prepared for a pass can be reused when it is replayed. They contain counter
 * values, and so are valid only if the counters are as they were then. The pass's note file (join_state.h) has a
 * hash of the counters at that time, which differs from the present one if a rollback has dropped earlier passes.
 * The rows are reused all the same if the raw files are gone, since they cannot be parsed again. */
static enum status check_note(struct joiner *j, uint64_t pass, bool *fits, struct error *err)
{
    uint64_t then, now;
    *fits = pass_note_find(j->spec.settings, pass, j->spec.replayed_run, &then);
    if (!*fits || pass <= ledger_pass(j->ledger)) return ST_OK;
    TRY(get_lineage(j, &now, err));
    *fits = then == now || !has_raw_files(j->record);
    return ST_OK;
}

enum status joiner_replay(struct joiner *j, const struct pass_record *record, bool *has_note, struct error *err)
{
    uint64_t pass = record->number;
    *has_note = true;
    if (!j) return ST_OK;
    TRY(catch_up(j, pass, err));
    j->record = record;
    /* A pass that the guard has set aside and later accepted comes a second time. Its changes of side tables and
     * event files were applied the first time, so they are skipped now. */
    if (pass <= ledger_pass(j->ledger)) j->next_change = SIZE_MAX;
    return pass_note_is_needed(j->cfg) ? check_note(j, pass, has_note, err) : ST_OK;
}
