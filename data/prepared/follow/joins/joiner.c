/* Opens and closes the joiner, ties it to the columns of the log, and changes its ledger.
 * joiner_parts.h says what the other files do. */
#include "data/prepared/follow/joins/joiner.h"

#include <assert.h>
#include <limits.h>
#include <math.h>

#include "common/base/containers/array.h"
#include "data/prepared/follow/joins/copies.h"
#include "data/prepared/follow/joins/joiner_parts.h"

enum status joiner_no_memory(struct error *err)
{
    return mem_error(err, "the state of the joins", sizeof(struct joiner));
}

enum status joiner_stopped(struct error *err)
{
    return error_set(err, ST_STOPPED, "stopped on request");
}

static enum status open_join(struct joiner *j, size_t i, struct error *err)
{
    const struct join_cfg *cfg = &j->cfg->joins[i];
    struct followed_join *join = &j->joins[i];
    join->id = ledger_id(cfg);
    if (cfg->events.given) return event_log_open(j->spec.settings, i, j->ledger, &join->log, err);
    if (!strcmp(cfg->source.files.v[0], SOURCE_STREAM)) return ST_OK;
    ARENA_ARRAY(&j->arena, join->side, 1);
    if (!join->side) return joiner_no_memory(err);
    *join->side = (struct side_watch){.settings = j->spec.settings,
                                      .join = i,
                                      .folder = j->spec.settings->run_dir,
                                      .reported = join_state_refusal(j->spec.state, i)};
    return ST_OK;
}

static enum status set_up(struct joiner *j, struct error *err)
{
    j->waiting = (struct waiting){.spec = &j->spec, .delivery = &j->delivery, .clock = &j->clock};
    TRY(waiting_open(&j->waiting, err));
    TRY(ledger_copy(join_state_ledger(j->spec.state), &j->ledger, err));
    ARENA_ARRAY(&j->arena, j->joins, j->cfg->n_joins + 1);
    ARENA_ARRAY(&j->arena, j->tables, j->cfg->n_joins + 1);
    if (!j->joins || !j->tables) return joiner_no_memory(err);
    j->followed =
        (struct raw_followed){.data = &j->data, .events = j->tables, .counts = join_state_counts(j->spec.state)};
    for (size_t i = 0; i < j->cfg->n_joins; i++) TRY(open_join(j, i, err));
    return ST_OK;
}

enum status joiner_open(const struct joiner_spec *spec, struct joiner **out, struct error *err)
{
    const struct data_cfg *cfg = &spec->settings->data;
    *out = NULL;
    if (!cfg->n_joins && !pass_note_is_needed(cfg)) return ST_OK;
    struct joiner *j = mem_zeroed(1, sizeof *j);
    if (!j) return joiner_no_memory(err);
    *j = (struct joiner){.spec = *spec, .cfg = cfg, .said_far = -INFINITY};
    enum status st = set_up(j, err);
    if (st == ST_OK)
        *out = j;
    else
        joiner_close(j);
    return st;
}

/* Nothing is deleted while passes of the journal remain to be replayed. Their copies of side tables and event files
 * are not in the ledger (ledger.h) yet, and would look unused. */
void joiner_prune(struct joiner *j)
{
    uint64_t covered = join_state_covered(j->spec.state);
    bool is_behind = j->record || j->next_record < j->spec.n_records;
    if (covered == j->pruned || is_behind) return;
    if (ledger_learn(j->ledger, join_state_learnt(j->spec.state), NULL) != ST_OK) return;
    ledger_forget(j->ledger, j->cfg, covered);
    struct text_set wanted = {0};
    if (ledger_copies(j->ledger, &wanted)) copies_prune(j->spec.settings->run_dir, &wanted);
    text_set_close(&wanted);
    j->pruned = covered;
}

void joiner_close(struct joiner *j)
{
    if (!j) return;
    if (j->ledger && j->spec.watch) joiner_prune(j);
    joiner_close_scans(j);
    for (size_t i = 0; j->joins && i < j->cfg->n_joins; i++) {
        event_log_close(j->joins[i].log);
        if (j->joins[i].side) side_watch_close(j->joins[i].side);
    }
    counter_reader_destroy(j->counters);
    delivery_close(&j->delivery);
    waiting_close(&j->waiting);
    buffer_close(&j->counted);
    mem_free(j->changes.v);
    mem_free(j->firsts.v);
    mem_free(j->lasts.v);
    arena_close(&j->pass_arena);
    arena_close(&j->finished_arena);
    ledger_close(j->ledger);
    arena_close(&j->data_arena);
    arena_close(&j->arena);
    mem_free(j);
}

void joiner_interrupt(struct joiner *j)
{
    if (!j) return;
    join_state_interrupt(j->spec.state);
    for (size_t i = 0; i < j->cfg->n_joins; i++)
        if (j->joins[i].log) watch_interrupt(event_log_watch(j->joins[i].log));
}

const struct raw_followed *joiner_followed(const struct joiner *j, uint64_t *version)
{
    *version = j ? j->version : 0;
    return j ? &j->followed : NULL;
}

bool joiner_acquire(struct joiner *j)
{
    return join_state_acquire(j->spec.state, j->previous, j->spec.cancelled);
}

/* ---- changes ---- */

/* Records a change of a side table or event log in the ledger, the list of joined files in use (ledger.h). Tables in
 * memory that the change makes stale are marked as such. */
static enum status apply(struct joiner *j, const struct join_change *change, uint64_t *expired, struct error *err)
{
    if (change->kind == JOIN_SIDE) joiner_outdate_sides(j, &change->side);
    if (change->kind == JOIN_END) j->is_loaded = false;
    return ledger_change(j->ledger, change, expired, err);
}

enum status joiner_decide(struct joiner *j, struct join_change change, uint64_t *expired, struct error *err)
{
    change.at = j->entries;
    const struct join_change *kept = codec_keep(&JOIN_CHANGE_CODEC, &change, &j->pass_arena);
    if (!kept || !ARRAY_RESERVE(j->changes.v, j->max_changes, j->changes.n + 1)) return joiner_no_memory(err);
    j->changes.v[j->changes.n++] = *kept;
    return apply(j, kept, expired, err);
}

enum status joiner_follow_record(struct joiner *j, size_t entries, bool parses, struct error *err)
{
    assert(j->record);
    const struct join_changes *changes = &j->record->joins;
    for (uint64_t expired = 0; j->next_change < changes->n; j->next_change++) {
        const struct join_change *change = &changes->v[j->next_change];
        if (change->at > entries) break;
        if (parses && change->kind == JOIN_END && ledger_delivery(j->ledger).n) TRY(joiner_note_delivery(j, err));
        TRY(apply(j, change, &expired, err));
    }
    return ST_OK;
}

/* ---- columns ---- */

/* Points the join `out` at one existing file of event log i, from which the log's column names can be read. If there
 * is no such file, `out` stays unchanged, and the join provides only its `flag` column. */
static enum status name_sample(struct joiner *j, size_t i, struct join_cfg *out, struct arena *arena, struct error *err)
{
    char pattern[2 * PATH_MAX];
    const char *sample;
    TRY(waiting_for_sample(&j->waiting, j->joins[i].log, &sample, err));
    if (!sample) return ST_OK;
    log_file_pattern(sample, pattern);
    ARENA_ARRAY(arena, out->source.files.v, 1);
    if (out->source.files.v) out->source.files.v[0] = arena_strdup(arena, pattern);
    out->source.files.n = 1;
    return arena_status(arena, "event log", err);
}

enum status joiner_columns(struct joiner *j, const struct source_cfg *source, struct raw_columns *out,
                           struct error *err)
{
    struct arena arena = {0};
    struct data_cfg data;
    enum status st = joiner_update_sides(j, false, err);
    if (st == ST_OK) st = ledger_data(j->ledger, j->spec.settings, UINT64_MAX, NULL, &arena, &data, err);
    for (size_t i = 0; st == ST_OK && !j->record && i < data.n_joins; i++)
        if (j->joins[i].log) st = name_sample(j, i, &data.joins[i], &arena, err);
    if (!j->record) j->spec.set_awaited(j->spec.arg, NULL);
    if (st == ST_OK) st = raw_columns_read(&data, source, out, err);
    arena_close(&arena);
    return st;
}

static enum status parse_counters(struct joiner *j, struct error *err)
{
    size_t *which, n;
    ARENA_ARRAY(&j->arena, which, j->cfg->n_counters + 1);
    if (!which) return joiner_no_memory(err);
    TRY(scan_reader_create(j->cfg, &j->followed.columns, which, &n, &j->counters, err));
    for (size_t i = 0; i < n; i++)
        for (size_t join = 0; join < j->cfg->n_joins; join++)
            j->counts_late_events |= counter_reader_reads_log(j->counters, i, join);
    return ST_OK;
}

static enum status check_expressions(struct joiner *j, struct moments *m, struct error *err)
{
    const struct raw_columns *columns = &j->followed.columns;
    if (!j->counters) TRY(parse_counters(j, err));
    if (j->cfg->time.text) TRY(moments_add_time(m, j->cfg, columns, err));
    for (size_t i = 0; i < j->cfg->n_joins; i++)
        if (j->joins[i].log) TRY(moments_add_events(m, &j->cfg->joins[i], &j->cfg->time, columns, err));
    return ST_OK;
}

bool joiner_is_misconfigured(const struct joiner *j)
{
    return j && j->misconfigured;
}

/* An error in the joins' expressions sets j->misconfigured: it lies in the configuration, and would recur with any
 * file. */
enum status joiner_bind(struct joiner *j, const struct layout *layout, struct error *err)
{
    assert(!j->schema);
    j->followed.columns = schema_columns(layout->schema);
    struct moments trial = {0};
    enum status st = check_expressions(j, &trial, err);
    moments_close(&trial);
    j->misconfigured = st != ST_OK;
    TRY(st);
    for (size_t i = 0; i < j->cfg->n_joins; i++)
        if (j->joins[i].log) TRY(event_log_bind(j->joins[i].log, layout, j->counters, &j->tables[i], err));
    j->schema = layout->schema;
    return ST_OK;
}
