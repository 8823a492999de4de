/* Reads and answers the requests in a run directory, and turns them into records of the journal. A request is
 * checked before the journal gets it, since the journal must stay fit for a replay. */
#include "worker/follow/requests.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/os/presence.h"
#include "common/store/ckpt/ckpt_erasure.h"
#include "common/store/run_dir.h"
#include "data/prepared/follow/joins/ledger.h"
#include "data/prepared/follow/pass_file.h"
#include "data/prepared/follow/pass_maker.h"
#include "worker/erase/old_rows.h"

enum { HASH_BYTES = 20, MOST_REQUEST_BYTES = 4096 + HASH_BYTES * REQUEST_MOST_IDS };

// clang-format off
static const struct codec_variant REQUEST_KINDS[REQUEST_INVALID + 1] = {
    [REQUEST_ACCEPT] = {"accept", NULL},
    [REQUEST_ROLLBACK] = {"rollback", NULL},
    [REQUEST_FORGET] = {"forget", NULL},
    [REQUEST_SYNC] = {"sync", NULL}};
const struct codec REQUEST_CODEC = CODEC(struct request,
    FIELD_CHOICE(struct request, kind, pass, REQUEST_KINDS),
    FIELD(struct request, pass, OPTIONAL),
    FIELD(struct request, last, OPTIONAL),
    FIELD_OBJECT(struct request, erasure, ERASURE_CODEC, OPTIONAL));
const struct codec REQUEST_ANSWER_CODEC = CODEC(struct request_answer,
    FIELD(struct request_answer, error, OPTIONAL),
    FIELD(struct request_answer, hint, OPTIONAL));
// clang-format on

/* ---- files ---- */

static void request_path(const char *run_dir, const char *name, const char *suffix, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/" RUN_REQUESTS "/%s%s", run_dir, name, suffix);
}

/* Parses the request with this name. *out is one block (mem_free). */
static enum status parse_request(const char *run_dir, const char *name, struct request **out, struct error *err)
{
    char path[PATH_MAX], *text;
    size_t n;
    request_path(run_dir, name, ".json", path);
    TRY(file_read_all(path, &text, &n, MOST_REQUEST_BYTES, err));
    enum status st = codec_parse(&REQUEST_CODEC, (struct text){text, n}, out, err);
    mem_free(text);
    return st;
}

/* Reads a request. A file that cannot be read or parsed gives an invalid one, which is answered like any other. */
static struct request read_request(const char *run_dir, struct text name)
{
    struct request *read, request = {.kind = REQUEST_INVALID};
    snprintf(request.name, sizeof request.name, "%.*s", (int)name.n, name.s);
    if (parse_request(run_dir, request.name, &read, NULL) != ST_OK) return request;
    request.kind = read->kind;
    request.pass = read->pass;
    request.last = read->last;
    mem_free(read);
    return request;
}

struct request request_next(const char *run_dir)
{
    char folder[PATH_MAX];
    const char **names;
    size_t n;
    struct request request = {.kind = REQUEST_NONE};
    request_path(run_dir, "", "", folder);
    struct error why;
    if (presence_list(folder, &names, &n, &why) != ST_OK)
        presence_warn(&why, "rollbacks and other requests wait until it is readable");
    for (size_t i = 0; i < n && request.kind == REQUEST_NONE; i++) {
        const char *suffix = strrchr(names[i], '.');
        if (suffix && !strcmp(suffix, ".json"))
            request = read_request(run_dir, (struct text){names[i], (size_t)(suffix - names[i])});
    }
    mem_free(names);
    return request;
}

enum status request_answer(const char *run_dir, const char *name, const struct error *why, struct error *err)
{
    char path[PATH_MAX];
    struct buffer text = {0};
    const struct request_answer answer = {why ? why->text : NULL, why ? why->hint : NULL};
    request_path(run_dir, name, ".answer", path);
    enum status st = codec_print(&REQUEST_ANSWER_CODEC, &answer, &text, err);
    if (st == ST_OK) st = file_write_atomic(path, text.text, text.n, err);
    buffer_close(&text);
    request_path(run_dir, name, ".json", path);
    return st == ST_OK ? file_remove_tree(path, err) : st;
}

/* ---- accept ---- */

static enum status unknown_pass(uint64_t pass, struct error *err)
{
    return error_set(err, ST_USAGE, "the journal has no pass %" PRIu64, pass);
}

/* Checks that the prepared rows of a pass with joins, counters or data.time are still there. Side
 * tables, events and counters have moved on, so such a pass cannot be made again. */
static enum status check_kept(const struct schema *schema, uint64_t pass, struct error *err)
{
    const struct settings *s = schema->settings;
    char path[PATH_MAX];
    pass_file_path(s->run_dir, pass, path);
    if (pass_file_is_usable(path, schema)) {
        bool lacks_note = pass_note_is_needed(&s->data) && !pass_note_find(s, pass, NULL, NULL);
        if (!lacks_note) return ST_OK;
    }
    error_set(err, ST_NOINPUT,
              "pass %" PRIu64 " cannot be accepted: its prepared rows are gone or do not "
              "fit this configuration, and rows with joins, counters or data.time cannot be "
              "prepared again later",
              pass);
    return error_hint(err, ST_NOINPUT,
                      "write its rows to a new file in another order, "
                      "because an exact copy is skipped as a duplicate");
}

/* Makes sure that the prepared rows of a pass are there, by reading its files again if need
 * be. */
static enum status restore_pass(const struct schema *schema, const struct pass_record *record, struct error *err)
{
    static const _Atomic bool never;
    const struct raw_columns columns = schema_columns(schema);
    const struct pass_maker_spec spec = {.settings = schema->settings, .columns = &columns, .cancelled = &never};
    const struct data_cfg *data = &schema->settings->data;
    struct pass_maker *maker;
    if (data->n_joins || pass_note_is_needed(data)) return check_kept(schema, record->number, err);
    TRY(pass_maker_create(&spec, &maker, err));
    enum status st = pass_maker_restore(maker, record, NULL, err);
    pass_maker_destroy(maker);
    return st;
}

/* Checks that a pass has no id that has been erased since, because its prepared rows cannot change. */
static enum status check_erasures(const struct schema *schema, const struct history *h, const struct pass_event *e,
                                  struct error *err)
{
    char path[PATH_MAX];
    struct dataset *rows = NULL;
    uint64_t n = 0;
    const struct journal_record *r = history_next_erasure(h, e->record->n);
    if (!r) return ST_OK;
    pass_file_path(schema->settings->run_dir, e->pass, path);
    enum status st = pass_file_open(path, (struct text){0}, &(struct dataset_spec){.schema = schema}, 0, &rows, err);
    for (; st == ST_OK && r && !n; r = history_next_erasure(h, r->n)) {
        const struct erasure ids = {r->erasure.column, r->erasure.hashes.v, r->erasure.hashes.n, r->n};
        st = old_rows_count(rows, &ids, &n, err);
    }
    dataset_close(rows);
    if (st != ST_OK || !n) return st;
    error_set(err, ST_DATA,
              "pass %" PRIu64 " cannot be accepted: it has rows of ids that were erased after it was read", e->pass);
    return error_hint(err, ST_DATA, "write its other rows to a new file");
}

static enum status make_accept(const struct schema *schema, const struct history *h, const struct pass_event *e,
                               bool dropped_too, struct journal_record **out, struct error *err)
{
    /* A pass that was set aside may be accepted, and with `dropped_too` a rolled-back one. */
    bool may_be_accepted = e->dropped ? dropped_too : e->aside;
    if (!may_be_accepted) return error_set(err, ST_USAGE, "pass %" PRIu64 " has been trained on already", e->pass);
    struct journal_record accept = {.kind = RECORD_ACCEPT, .pass = e->record->pass};
    accept.pass.aside = accept.pass.config = NULL;
    accept.pass.accepts.n = accept.pass.columns.n = 0;
    TRY(restore_pass(schema, &e->record->pass, err));
    TRY(check_erasures(schema, h, e, err));
    return record_clone(&accept, out, err);
}

enum status request_accept(const struct schema *schema, uint64_t pass, bool dropped_too, struct journal_record **record,
                           struct error *err)
{
    struct history h;
    enum status st = history_read(schema->settings->run_dir, &h, err);
    const struct pass_event *e = history_find(&h, pass);
    if (st == ST_OK) st = e ? make_accept(schema, &h, e, dropped_too, record, err) : unknown_pass(pass, err);
    history_close(&h);
    return st;
}

/* ---- rollback ---- */

/* Completes the journal record of a rollback. It refuses a rollback whose passes were never learnt.
 *
 * The rollback also undoes a change of the configuration if three things hold: it drops the first pass with the new
 * configuration, no learnt pass after that remains, and the model had learnt some pass before the change. */
static enum status make_rollback(const struct history *h, struct rollback_record *r, struct error *err)
{
    bool learnt_before = false, changed = false, learnt_since = false, forgets = false;
    uint64_t newest = 0;
    if (!history_find(h, r->first)) return unknown_pass(r->first, err);
    for (size_t i = 0; i < h->n_events; i++)
        if (h->events[i].pass > newest) newest = h->events[i].pass;
    if (!r->last || r->last > newest) r->last = newest;
    for (const struct pass_event *e = h->events; e < h->events + h->n_events; e++) {
        if (e->pass >= r->first && e->pass <= r->last) {
            changed |= e->configures;
            forgets |= pass_event_trains(e);
        } else if (changed) {
            learnt_since |= pass_event_shapes_model(e);
        } else {
            learnt_before |= pass_event_trains(e);
        }
    }
    r->undoes_config = changed && learnt_before && !learnt_since;
    if (forgets) return ST_OK;
    return error_set(err, ST_USAGE, "the model has not learnt from passes %" PRIu64 " to %" PRIu64, r->first, r->last);
}

/* Finds the journal position of the newest checkpoint that no rollback undoes; 0 if there is none. */
static enum status find_restart(const char *run_dir, const struct history *h, uint64_t *out, struct error *err)
{
    struct kept_checkpoint *kept;
    size_t n;
    TRY(history_checkpoints(run_dir, &kept, &n, err));
    while (n && history_undoes(h, kept[n - 1].at)) n--;
    *out = n ? kept[n - 1].at.record : 0;
    mem_free(kept);
    return ST_OK;
}

static enum status check_files(struct file_entries files, struct error *err)
{
    for (size_t i = 0; i < files.n; i++) {
        const struct log_file f = log_file_of_entry(&files.v[i]);
        TRY(log_file_check(&f, err));
    }
    return ST_OK;
}

/* Checks that the passes after the journal position `restart` can be repeated. One whose prepared rows are gone
 * needs its raw files, and the side tables and events of all passes up to it. */
static enum status check_repeatable(const char *run_dir, const struct history *h, uint64_t restart, struct error *err)
{
    bool needs_joins = false;
    for (size_t i = h->n_events; i-- > 0 && h->events[i].n > restart;) {
        const struct pass_event *e = &h->events[i];
        char path[PATH_MAX];
        pass_file_path(run_dir, e->pass, path);
        bool is_read_again = pass_event_shapes_model(e) && !file_exists(path);
        needs_joins |= is_read_again;
        if (is_read_again && check_files(e->record->pass.files, err) != ST_OK)
            error_wrap(err, ST_NOINPUT, "pass %" PRIu64 " would have to be read again", e->pass);
        else if (needs_joins && ledger_check_record(run_dir, &e->record->pass, err) != ST_OK)
            error_wrap(err, ST_NOINPUT, "pass %" PRIu64 " would have to be joined again", e->pass);
        else
            continue;
        return error_hint(err, ST_NOINPUT, "restore that file, or raise checkpoint.keep for the future");
    }
    return ST_OK;
}

/* Completes the rollback record *r, and refuses the rollback if the job could not restart after it. To find out, it
 * applies the rollback to `h`, the journal's history in memory, and writes nothing. A restart needs a checkpoint
 * that the rollback leaves valid, or else a journal that is complete from its start. It must also be able to repeat
 * all remaining passes from there. */
static enum status try_rollback(const char *run_dir, struct history *h, struct rollback_record *r, struct error *err)
{
    uint64_t restart;
    TRY(make_rollback(h, r, err));
    TRY(history_roll_back(h, UINT64_MAX, r, err));
    TRY(find_restart(run_dir, h, &restart, err));
    bool has_checkpoint = restart != 0, is_journal_whole = h->first_record == 1;
    if (has_checkpoint || is_journal_whole) return check_repeatable(run_dir, h, restart, err);
    error_set(err, ST_NOINPUT, "no checkpoint is older than pass %" PRIu64, r->first);
    return error_hint(err, ST_NOINPUT, "raise checkpoint.keep to reach further back");
}

enum status request_rollback(const char *run_dir, const struct request *request, struct rollback_record *out,
                             struct error *err)
{
    struct history h;
    *out = (struct rollback_record){.first = request->pass, .last = request->last};
    enum status st = history_read(run_dir, &h, err);
    if (st == ST_OK) st = try_rollback(run_dir, &h, out, err);
    history_close(&h);
    return st;
}

/* ---- forget ---- */

enum status request_erasure(const char *run_dir, const struct request *request, struct journal_record **record,
                            struct error *err)
{
    struct request *read;
    TRY(parse_request(run_dir, request->name, &read, err));
    struct journal_record erasure = {.kind = RECORD_ERASURE, .erasure = read->erasure};
    struct count_list *hashes = &erasure.erasure.hashes;
    hashes->n = erased_sort(hashes->v, hashes->n);
    enum status st =
        hashes->n ? record_clone(&erasure, record, err) : error_set(err, ST_USAGE, "the request names no id");
    mem_free(read);
    return st;
}
