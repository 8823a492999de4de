/* Holds a followed job's side tables, events and counters, and the time that its log has reached, as of the last
 * pass that the guard has judged. Each pass's changes to the counters are read from a small file of that pass, its
 * *note*.
 *
 * A checkpoint stores the list of joined files (ledger.h) as JSON, the counters' changes that are not applied yet, a
 * hash of the applied ones, and the counters' clocks. The counts themselves are stored separately, because they are
 * large. */
#include "data/prepared/follow/joins/join_state.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <pthread.h>
#include <stdio.h>

#include "common/base/hash.h"
#include "common/base/os/file.h"
#include "common/config/seen.h"
#include "common/store/ckpt/ckpt.h"
#include "common/store/run_dir.h"
#include "data/counters/arithmetic/continued.h"
#include "data/counters/arithmetic/key.h"
#include "data/prepared/follow/pass_file.h"
#include "data/prepared/rows/packed.h"

struct join_state {
    const struct settings *settings;
    struct ledger *ledger;
    /* The counters' changes from passes that the guard set aside and that were accepted later. The thread that makes
     * passes may be in the middle of a delivery when that happens, and the counts must not change under it. So they
     * are applied at the end of the next delivery. */
    struct buffer deferred;
    struct buffer saved;
    /* The number of the pass whose rows wait in `changes` for join_state_count() to add them to the counters; 0 if
     * no rows wait. */
    uint64_t uncounted;
    struct buffer changes;
    struct data_cfg data[2]; /* the settings that join_state_tables() returns, without and with events */
    struct arena arenas[2];
    _Atomic uint64_t covered, learnt;
    _Atomic uint64_t *refusals; /* [n_joins] a hash of each side table's last refused files */

    pthread_mutex_t lock; /* guards the members below */
    pthread_cond_t changed;
    struct followed_counts *counts;
    struct log_clock clock;
    uint64_t judged, lineage;
};

/* ---- notes ---- */

/* The header of a pass's note file. The pass's changes to the counters follow it. */
struct note_head {
    uint64_t check; /* a hash of the rest of the file, and of the settings that shape it */
    double time;
    uint64_t lineage;
};

bool pass_note_is_needed(const struct data_cfg *data)
{
    return data->n_counters || data->time.text;
}

static uint64_t hash_note(const struct data_cfg *data, const struct pass_note *note)
{
    const struct text changes = note->changes;
    const char *text = data->time.text ? data->time.text : "";
    uint64_t h = hash_bytes(text, strlen(text), hash_bytes(&note->time, sizeof note->time, note->lineage));
    for (size_t i = 0; i < data->n_counters; i++)
        if (!seen_is_unhashed(data, &data->counters[i])) h = hash_pair(h, counter_definition(&data->counters[i]));
    return hash_bytes(changes.n ? changes.s : "", changes.n, h);
}

static void note_path(const char *run_dir, uint64_t pass, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/" RUN_PASSES "/%012" PRIu64 ".note", run_dir, pass);
}

enum status pass_note_write(const struct settings *settings, uint64_t pass, const struct pass_note *note,
                            struct error *err)
{
    const struct note_head head = {hash_note(&settings->data, note), note->time, note->lineage};
    const struct text changes = note->changes;
    struct buffer b = {0};
    char path[PATH_MAX];
    note_path(settings->run_dir, pass, path);
    buffer_add(&b, &head, sizeof head);
    if (changes.n) buffer_add(&b, changes.s, changes.n);
    enum status st = packed_status(&b, "counters", err);
    if (st == ST_OK) st = file_write_atomic(path, b.text, b.n, err);
    buffer_close(&b);
    return st;
}

struct note {
    char *bytes; /* the contents of a pass's note file; the caller frees them, also after a failure */
    struct pass_note says;
};

static enum status read_note(const struct data_cfg *data, const char *run_dir, uint64_t pass, struct note *out,
                             struct error *err)
{
    struct note_head head;
    char path[PATH_MAX];
    size_t n;
    note_path(run_dir, pass, path);
    TRY(file_read_all(path, &out->bytes, &n, SIZE_MAX - 1, err));
    if (n >= sizeof head) {
        memcpy(&head, out->bytes, sizeof head);
        out->says = (struct pass_note){head.time, head.lineage, {out->bytes + sizeof head, n - sizeof head}};
        if (head.check == hash_note(data, &out->says)) return ST_OK;
    }
    return error_set(err, ST_NOINPUT, "%s: the file is damaged", path);
}

bool pass_note_find(const struct settings *settings, uint64_t pass, const char *replayed_run, uint64_t *lineage)
{
    struct note own = {0}, other = {0};
    bool is_own = read_note(&settings->data, settings->run_dir, pass, &own, NULL) == ST_OK;
    /* When a run is replayed in another directory, the file with this pass's time and counter changes (its note) may
     * be missing there. It is then copied from the original run. */
    bool is_in_replayed =
        !is_own && replayed_run && read_note(&settings->data, replayed_run, pass, &other, NULL) == ST_OK;
    bool is_copied = is_in_replayed && pass_note_write(settings, pass, &other.says, NULL) == ST_OK;
    if (lineage) *lineage = is_own ? own.says.lineage : other.says.lineage;
    mem_free(own.bytes);
    mem_free(other.bytes);
    return is_own || is_copied;
}

/* ---- opening and saving ---- */

static enum status load(struct join_state *s, struct stored_joins saved, struct error *err)
{
    struct unpacker u = {saved.state.s, saved.state.n, false};
    const struct text ledger = unpack_text(&u), deferred = unpack_text(&u);
    s->lineage = unpack_u64(&u);
    enum status st = u.bad || !ledger.n ? ST_DATA : ledger_open(ledger, &s->ledger, err);
    if (st == ST_DATA) return error_set(err, ST_NOINPUT, "the checkpoint's state of the joins is damaged");
    TRY(st);
    s->learnt = ledger_learnt(s->ledger);
    if (deferred.n) buffer_add(&s->deferred, deferred.s, deferred.n);
    TRY(packed_status(&s->deferred, "counters", err));
    s->judged = ledger_pass(s->ledger);
    for (size_t i = 0; saved.fates && i < s->settings->data.n_counters; i++)
        followed_counts_continue(s->counts, i, saved.fates[i].earlier);
    return followed_counts_load(s->counts, (struct text){u.at, u.left}, saved.counts, err);
}

static struct text find_bytes(struct ckpt *c, const char *name)
{
    const struct named_array *a = c ? ckpt_find_state(c, name) : NULL;
    return a && a->type == DTYPE_U8 ? (struct text){a->data, a->rows} : (struct text){0};
}

struct stored_joins join_state_stored(struct ckpt *c)
{
    return (struct stored_joins){.state = find_bytes(c, JOIN_STATE_ARRAY), .counts = find_bytes(c, JOIN_COUNTS_ARRAY)};
}

enum status join_state_open(const struct settings *settings, struct stored_joins saved, const struct log_clock *clock,
                            struct join_state **out, struct error *err)
{
    struct join_state *s = *out = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "the state of the joins", sizeof *s);
    s->settings = settings;
    s->clock = *clock;
    pthread_mutex_init(&s->lock, NULL);
    pthread_cond_init(&s->changed, NULL);
    s->refusals = mem_zeroed(settings->data.n_joins + 1, sizeof *s->refusals);
    if (!s->refusals) return mem_error(err, "the state of the joins", sizeof *s);
    TRY(followed_counts_create(&settings->data, &s->counts, err));
    return saved.state.n ? load(s, saved, err) : ledger_open(saved.state, &s->ledger, err);
}

void join_state_close(struct join_state *s)
{
    if (!s) return;
    ledger_close(s->ledger);
    mem_free(s->refusals);
    followed_counts_destroy(s->counts);
    buffer_close(&s->deferred);
    buffer_close(&s->saved);
    buffer_close(&s->changes);
    arena_close(&s->arenas[0]);
    arena_close(&s->arenas[1]);
    pthread_cond_destroy(&s->changed);
    pthread_mutex_destroy(&s->lock);
    mem_free(s);
}

enum status join_state_save(struct join_state *s, struct stored_joins *out, struct error *err)
{
    struct buffer *b = &s->saved;
    buffer_clear(b);
    ledger_forget(s->ledger, &s->settings->data, s->covered);
    struct buffer ledger = {0};
    enum status st = ledger_save(s->ledger, &ledger, err);
    pack_text(b, ledger.text, ledger.n);
    buffer_close(&ledger);
    TRY(st);
    pack_text(b, s->deferred.text, s->deferred.n);
    pack_u64(b, s->lineage);
    TRY(followed_counts_save(s->counts, b, &out->counts, err));
    out->state = (struct text){b->text, b->n};
    return packed_status(b, "the state of the joins", err);
}

/* ---- passes ---- */

/* Adds changes of the counters to s->lineage, the hash of all their changes so far in order, and returns the
 * changes. */
static struct text add_to_lineage(struct join_state *s, struct text changes)
{
    if (changes.n) s->lineage = hash_bytes(changes.s, changes.n, s->lineage);
    return changes;
}

static enum status commit_deferred(struct join_state *s, struct error *err)
{
    const struct text deferred = {s->deferred.text, s->deferred.n};
    TRY(followed_counts_commit_accepted(s->counts, add_to_lineage(s, deferred), err));
    buffer_close(&s->deferred);
    return ST_OK;
}

/* Records which side tables and event files a judged pass has begun or ceased to use (ledger.h), and keeps the
 * pass's rows for join_state_count() to add to the counters. For a pass that was set aside and is accepted only now,
 * the files are recorded already, and the rows wait until the next delivery ends. */
static enum status commit(struct join_state *s, const struct pass_record *record, struct text changes,
                          struct error *err)
{
    bool is_accepted_later = record->number <= ledger_pass(s->ledger);
    struct buffer *kept = is_accepted_later ? &s->deferred : &s->changes;
    assert(!s->uncounted);
    if (changes.n) buffer_add(kept, changes.s, changes.n);
    TRY(packed_status(kept, "counters", err));
    if (is_accepted_later) return ST_OK;
    s->uncounted = record->number;
    return ledger_apply(s->ledger, record, err);
}

enum status join_state_count(struct join_state *s, struct error *err)
{
    if (!s->uncounted) return ST_OK;
    const struct text changes = {s->changes.text, s->changes.n};
    bool delivery_continues = ledger_delivery(s->ledger).n > 0;
    pthread_mutex_lock(&s->lock);
    enum status st = followed_counts_commit(s->counts, add_to_lineage(s, changes), err);
    if (st == ST_OK && !delivery_continues) st = commit_deferred(s, err);
    s->judged = s->uncounted;
    pthread_cond_broadcast(&s->changed);
    pthread_mutex_unlock(&s->lock);
    s->uncounted = 0;
    buffer_close(&s->changes);
    return st;
}

/* Whether a pass may be far from the log's clock because of the guard: it follows passes that were set aside, or it
 * is an old one that is accepted now. The pass's time is that of its rows with data.time, and otherwise the host's
 * time in its journal record. */
static bool is_explained(struct join_state *s, const struct journal_record *record)
{
    struct time_span period = {record->time, record->time};
    if (s->settings->data.time.text) period = (struct time_span){record->pass.earliest, record->pass.latest};
    bool is_accepted_later = record->kind == RECORD_ACCEPT && period.last < log_clock_now(&s->clock);
    return is_accepted_later || log_clock_follows_on(&s->clock, period);
}

static enum status learn(struct join_state *s, const struct journal_record *record, double rows_time,
                         struct pass_time *out, struct error *err)
{
    bool by_rows = s->settings->data.time.text != NULL;
    out->time = by_rows ? rows_time : record->time;
    const struct time_span period = {record->pass.earliest, rows_time};
    const struct log_clock old = s->clock;
    out->verdict =
        by_rows ? log_clock_advance_over(&s->clock, period) : log_clock_advance_by_host(&s->clock, out->time);
    out->is_present = !isnan(out->time) && record->kind != RECORD_ACCEPT && !log_clock_is_doubted(&s->clock);
    out->is_partial = by_rows && record->pass.more;
    if (old.believed.steps && !log_clock_is_doubted(&old) && s->clock.steady > old.steady) out->before = old.steady;
    TRY(ledger_learn(s->ledger, record->pass.number, err));
    s->learnt = ledger_learnt(s->ledger);
    return ST_OK;
}

enum status join_state_pass(struct join_state *s, const struct journal_record *record, bool trained,
                            struct pass_time *out, struct error *err)
{
    const struct settings *settings = s->settings;
    struct note note = {.says.time = NAN};
    *out = (struct pass_time){.time = NAN, .before = NAN};
    enum status st = trained && pass_note_is_needed(&settings->data)
                         ? read_note(&settings->data, settings->run_dir, record->pass.number, &note, err)
                         : ST_OK;
    pthread_mutex_lock(&s->lock);
    out->is_explained = is_explained(s, record);
    if (st == ST_OK) st = commit(s, &record->pass, note.says.changes, err);
    if (st == ST_OK && trained) st = learn(s, record, note.says.time, out, err);
    pthread_mutex_unlock(&s->lock);
    mem_free(note.bytes);
    return st;
}

/* Passes that were set aside and then accepted may not be in the counters yet. They are added first, since adding
 * them after the erasure would bring an erased id's counts back. */
enum status join_state_erase(struct join_state *s, const char *column, const uint64_t *sorted_hashes, size_t n,
                             uint64_t *n_groups, struct error *err)
{
    TRY(commit_deferred(s, err));
    s->lineage = hash_bytes(sorted_hashes, n * sizeof *sorted_hashes, s->lineage);
    return followed_counts_erase(s->counts, column, sorted_hashes, n, n_groups, err);
}

void join_state_cover(struct join_state *s, uint64_t pass)
{
    s->covered = pass;
}

enum status join_state_tables(struct join_state *s, const struct pass_record *labelled, const struct data_cfg **out,
                              struct error *err)
{
    const bool events = labelled != NULL;
    arena_close(&s->arenas[events]);
    *out = &s->data[events];
    return ledger_data(s->ledger, s->settings, s->learnt, labelled, &s->arenas[events], &s->data[events], err);
}

/* ---- for the joiner ---- */

_Atomic uint64_t *join_state_refusal(const struct join_state *s, size_t join)
{
    return &s->refusals[join];
}

const struct ledger *join_state_ledger(const struct join_state *s)
{
    return s->ledger;
}

uint64_t join_state_learnt(const struct join_state *s)
{
    return s->learnt;
}

const struct log_clock *join_state_clock(const struct join_state *s)
{
    return &s->clock;
}

uint64_t join_state_covered(const struct join_state *s)
{
    return s->covered;
}

bool join_state_acquire(struct join_state *s, uint64_t pass, const _Atomic bool *cancelled)
{
    pthread_mutex_lock(&s->lock);
    while (s->judged < pass && !*cancelled) pthread_cond_wait(&s->changed, &s->lock);
    if (s->judged >= pass) return true;
    pthread_mutex_unlock(&s->lock);
    return false;
}

void join_state_release(struct join_state *s)
{
    pthread_mutex_unlock(&s->lock);
}

void join_state_interrupt(struct join_state *s)
{
    pthread_mutex_lock(&s->lock);
    pthread_cond_broadcast(&s->changed);
    pthread_mutex_unlock(&s->lock);
}

uint64_t join_state_lineage(const struct join_state *s)
{
    return s->lineage;
}

struct followed_counts *join_state_counts(const struct join_state *s)
{
    return s->counts;
}
