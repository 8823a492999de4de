/* A ledger has "pass", "sides" and "events" by id, "delivery", and "retired": for each copy that
 * has gone out of use, the last pass that may have used it. */
#include "data/prepared/follow/joins/ledger.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/os/file.h"
#include "common/store/journal.h"
#include "data/prepared/follow/joins/copies.h"
#include "data/raw/io/source_hash.h"

json_t *ledger_create(void)
{
    return json_pack("{s:i, s:{}, s:{}, s:{}}", "pass", 0, "sides", "events", "retired");
}

uint64_t ledger_pass(const json_t *ledger)
{
    return journal_number(ledger, "pass");
}

double ledger_time(const json_t *object, const char *key)
{
    const json_t *time = json_object_get(object, key);
    return json_is_number(time) ? json_number_value(time) : LEDGER_NEVER;
}

struct join_id ledger_id(const struct join_cfg *join)
{
    const struct events_cfg *e = &join->events;
    const struct list_cfg *files = &join->source.files;
    struct source_hash h = {0};
    struct join_id id;
    for (size_t i = 0; i < files->n; i++) source_hash_text(&h, files->v[i]);
    source_hash_text(&h, join->key.text);
    source_hash_text(&h, join->source.where.text ? join->source.where.text : "");
    if (e->given) {
        source_hash_add(&h, (const double[]){e->wait, e->early}, 2 * sizeof(double));
        source_hash_text(&h, e->time.text);
        for (size_t i = 0; i < e->match.n; i++) source_hash_text(&h, e->match.v[i]);
    }
    snprintf(id.text, sizeof id.text, "%016" PRIx64, h.a);
    return id;
}

json_t *ledger_side(const json_t *ledger, const struct join_cfg *join)
{
    return json_object_get(json_object_get(ledger, "sides"), ledger_id(join).text);
}

json_t *ledger_events(const json_t *ledger, const struct join_cfg *join)
{
    return json_object_get(json_object_get(ledger, "events"), ledger_id(join).text);
}

json_t *ledger_delivery(const json_t *ledger)
{
    return json_object_get(ledger, "delivery");
}

/* ---- changes; the functions return false when memory is short ---- */

static bool set_number(json_t *object, const char *key, uint64_t n)
{
    return !json_object_set_new(object, key, json_integer((json_int_t)n));
}

/* The changes are copied, because records are shared between threads. */
static bool set_copy(json_t *object, const char *key, const json_t *value)
{
    return !json_object_set_new(object, key, json_deep_copy(value));
}

static bool retire(json_t *ledger, const json_t *copy)
{
    const char *hash = journal_text(copy, "hash");
    return !*hash ||
           set_number(json_object_get(ledger, "retired"), hash, ledger_pass(ledger) + 1);
}

static bool change_side(json_t *ledger, const json_t *change)
{
    json_t *sides = json_object_get(ledger, "sides");
    const char *id = journal_text(change, "id");
    return retire(ledger, json_object_get(sides, id)) &&
           set_copy(sides, id, json_object_get(change, "version"));
}

static const char *path_of(const json_t *batch)
{
    return journal_text(json_object_get(batch, "file"), "path");
}

/* There is an entry for every file in the folder, and a text takes a tenth of an object's memory. */
static bool note_file(json_t *read, const json_t *entry)
{
    const struct log_file f = log_file_of_json(entry, NULL);
    return !json_object_set_new(
        read, f.path,
        json_sprintf("%" PRIu64 " %" PRId64 " %" PRIx64, f.bytes, f.modified_ns, f.hash));
}

struct log_file ledger_file(const char *path, const json_t *entry)
{
    struct log_file f = {.path = path, .complete = true};
    char *end;
    if (!json_is_string(entry)) return f;
    f.bytes = strtoull(json_string_value(entry), &end, 10);
    f.modified_ns = strtoll(end, &end, 10);
    f.hash = strtoull(end, NULL, 16);
    return f;
}

/* A file that has grown replaces its earlier batch. */
static bool add_batch(json_t *ledger, json_t *log, const json_t *batch)
{
    json_t *batches = json_object_get(log, "batches"),
           *read = json_object_get(log, "read");
    uint64_t used = 0;
    size_t n = json_object_get(read, path_of(batch)) ? json_array_size(batches) : 0;
    for (size_t i = 0; i < n; i++) {
        const json_t *old = json_array_get(batches, i);
        if (strcmp(path_of(old), path_of(batch)) != 0) continue;
        used = journal_number(old, "used");
        if (!retire(ledger, old)) return false;
        json_array_remove(batches, i);
        break;
    }
    json_t *copy = json_deep_copy(batch);
    return !json_array_append_new(batches, copy) && set_number(copy, "used", used) &&
           note_file(read, json_object_get(batch, "file"));
}

static bool drop_batches(json_t *ledger, json_t *log, uint64_t *expired)
{
    json_t *batches = json_object_get(log, "batches");
    for (size_t i = json_array_size(batches); i-- > 0;) {
        const json_t *batch = json_array_get(batches, i);
        uint64_t n = journal_number(batch, "n"), used = journal_number(batch, "used");
        if (ledger_time(batch, "last") >= ledger_time(log, "from") &&
            *journal_text(batch, "hash"))
            continue;
        if (!retire(ledger, batch)) return false;
        *expired += n > used ? n - used : 0;
        json_array_remove(batches, i);
    }
    return true;
}

static bool change_events(json_t *ledger, const json_t *change, uint64_t *expired)
{
    json_t *logs = json_object_get(ledger, "events");
    const json_t *batches = json_object_get(change, "batches");
    const char *id = journal_text(change, "id");
    if (!json_object_get(logs, id) &&
        json_object_set_new(logs, id, json_pack("{s:[], s:{}}", "batches", "read")))
        return false;
    json_t *log = json_object_get(logs, id);
    for (size_t i = 0; i < json_array_size(batches); i++)
        if (!add_batch(ledger, log, json_array_get(batches, i))) return false;
    return set_copy(log, "from", json_object_get(change, "from")) &&
           set_copy(log, "until", json_object_get(change, "until")) &&
           drop_batches(ledger, log, expired);
}

static bool end_delivery(json_t *ledger, const json_t *change)
{
    const json_t *used = json_object_get(change, "used");
    const char *id;
    json_t *log;
    json_object_del(ledger, "delivery");
    json_object_foreach(json_object_get(ledger, "events"), id, log)
    {
        const json_t *batches = json_object_get(log, "batches");
        for (size_t i = 0; i < json_array_size(batches); i++) {
            json_t *batch = json_array_get(batches, i);
            uint64_t more =
                journal_number(json_object_get(used, id), journal_text(batch, "hash"));
            if (more && !set_number(batch, "used", journal_number(batch, "used") + more))
                return false;
        }
    }
    return true;
}

enum status ledger_change(json_t *ledger, const json_t *change, uint64_t *expired,
                          struct error *err)
{
    bool ok = true;
    if (journal_is(change, "side")) ok = change_side(ledger, change);
    if (journal_is(change, "events")) ok = change_events(ledger, change, expired);
    if (journal_is(change, "begin"))
        ok = set_copy(ledger, "delivery", json_object_get(change, "files"));
    if (journal_is(change, "end")) ok = end_delivery(ledger, change);
    return ok ? ST_OK : mem_error(err, "the state of the joins", sizeof *change);
}

enum status ledger_end_pass(json_t *ledger, uint64_t pass, struct error *err)
{
    if (set_number(ledger, "pass", pass)) return ST_OK;
    return mem_error(err, "the state of the joins", sizeof *ledger);
}

enum status ledger_apply(json_t *ledger, const json_t *record, struct error *err)
{
    const json_t *changes = json_object_get(record, "joins");
    uint64_t pass = journal_number(record, "pass"), expired = 0;
    if (pass <= ledger_pass(ledger)) return ST_OK;
    for (size_t i = 0; i < json_array_size(changes); i++)
        TRY(ledger_change(ledger, json_array_get(changes, i), &expired, err));
    return ledger_end_pass(ledger, pass, err);
}

/* ---- copies ---- */

enum status ledger_data(const json_t *ledger, const struct settings *settings,
                        struct arena *arena, struct data_cfg *out, struct error *err)
{
    *out = settings->data;
    ARENA_ARRAY(arena, out->joins, out->n_joins + 1);
    TRY(arena_status(arena, "side tables", err));
    for (size_t j = 0; j < out->n_joins; j++) {
        struct join_cfg *join = &out->joins[j];
        *join = settings->data.joins[j];
        const json_t *version = ledger_side(ledger, join);
        if (!copies_exist(settings->run_dir, version)) continue;
        join->source.as_listed = true;
        join->kept = NULL;
        TRY(copies_list(settings->run_dir, version, arena, &join->source.files, err));
    }
    return ST_OK;
}

enum status ledger_check_record(const char *run_dir, const json_t *record,
                                struct error *err)
{
    const json_t *changes = json_object_get(record, "joins");
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        const json_t *batches = json_object_get(change, "batches");
        TRY(copies_check(run_dir, json_object_get(change, "version"), err));
        for (size_t k = 0; k < json_array_size(batches); k++)
            TRY(copies_check(run_dir, json_array_get(batches, k), err));
    }
    return ST_OK;
}

static void forget_other_joins(json_t *by_id, const struct data_cfg *data)
{
    const char *id;
    json_t *value;
    void *next;
    json_object_foreach_safe(by_id, next, id, value)
    {
        size_t j = 0;
        while (j < data->n_joins && strcmp(ledger_id(&data->joins[j]).text, id) != 0) j++;
        if (j == data->n_joins) json_object_del(by_id, id);
    }
}

void ledger_forget(json_t *ledger, const struct data_cfg *data, uint64_t covered)
{
    json_t *retired = json_object_get(ledger, "retired"), *value;
    const char *key;
    void *next;
    json_object_foreach_safe(retired, next, key,
                             value) if (journal_number(retired, key) <= covered)
        json_object_del(retired, key);
    forget_other_joins(json_object_get(ledger, "sides"), data);
    forget_other_joins(json_object_get(ledger, "events"), data);
    for (size_t j = 0; j < data->n_joins; j++) {
        json_t *read = json_object_get(ledger_events(ledger, &data->joins[j]), "read");
        json_object_foreach_safe(read, next, key, value) if (!file_exists(key))
            json_object_del(read, key);
    }
}

static bool add_hash(json_t *set, const json_t *copy)
{
    return !json_object_set_new(set, journal_text(copy, "hash"), json_true());
}

json_t *ledger_copies(const json_t *ledger)
{
    json_t *set = json_copy(json_object_get(ledger, "retired")), *value;
    const char *id;
    bool ok = set != NULL;
    json_object_foreach(json_object_get(ledger, "sides"), id, value) ok =
        ok && add_hash(set, value);
    json_object_foreach(json_object_get(ledger, "events"), id, value)
    {
        const json_t *batches = json_object_get(value, "batches");
        for (size_t i = 0; i < json_array_size(batches); i++)
            ok = ok && add_hash(set, json_array_get(batches, i));
    }
    if (ok) return set;
    json_decref(set);
    return NULL;
}
