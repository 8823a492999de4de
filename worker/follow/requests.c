/* A request is checked before the journal gets it, since the journal must stay playable. */
#include "worker/follow/requests.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "data/prepared/follow/joins/ledger.h"
#include "data/prepared/follow/pass_file.h"
#include "data/prepared/follow/pass_maker.h"

static enum status no_memory(struct error *err)
{
    return mem_error(err, "a request", sizeof(json_t));
}

/* ---- files ---- */

static void request_path(const char *run_dir, const char *name, const char *suffix,
                         char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/" REQUEST_FOLDER "/%s%s", run_dir, name, suffix);
}

json_t *request_next(const char *run_dir, char name[NAME_MAX + 1])
{
    char path[PATH_MAX];
    const char **names;
    size_t n;
    json_t *request = NULL;
    request_path(run_dir, "", "", path);
    if (!file_is_dir(path) || file_list(path, &names, &n, NULL) != ST_OK) return NULL;
    for (size_t i = 0; i < n && !request; i++) {
        const char *suffix = strrchr(names[i], '.');
        if (!suffix || strcmp(suffix, ".json") != 0) continue;
        snprintf(name, NAME_MAX + 1, "%.*s", (int)(suffix - names[i]), names[i]);
        request_path(run_dir, name, ".json", path);
        request = json_load_file(path, 0, NULL);
        if (!request) request = json_object();
    }
    mem_free(names);
    return request;
}

enum status request_answer(const char *run_dir, const char *name, const struct error *why,
                           struct error *err)
{
    char path[PATH_MAX];
    json_t *answer = why ? json_pack("{s:s, s:s}", "error", why->text, "hint", why->hint)
                         : json_object();
    char *text = json_dumps(answer, JSON_COMPACT);
    const char *shown = text ? text : "{\"error\":\"the request was refused\"}";
    request_path(run_dir, name, ".answer", path);
    enum status st = file_write_atomic(path, shown, strlen(shown), err);
    free(text);
    json_decref(answer);
    request_path(run_dir, name, ".json", path);
    return st == ST_OK ? file_remove_tree(path, err) : st;
}

/* ---- accept ---- */

static enum status unknown_pass(uint64_t pass, struct error *err)
{
    return error_set(err, ST_USAGE, "the journal has no pass %" PRIu64, pass);
}

/* Side tables, events and counters have moved on, so such a pass cannot be made again. */
static enum status check_kept(const struct schema *schema, uint64_t pass,
                              struct error *err)
{
    const struct settings *s = schema->settings;
    char path[PATH_MAX];
    pass_file_path(s->run_dir, pass, path);
    if (pass_file_is_usable(path, schema) &&
        (!carry_has_notes(&s->data) || carry_find_note(s, pass, NULL, NULL)))
        return ST_OK;
    error_set(err, ST_NOINPUT,
              "the rows of pass %" PRIu64
              " are not kept for this configuration, and cannot be "
              "joined again as they were",
              pass);
    return error_hint(err, ST_NOINPUT, "deliver its files again under new names");
}

static enum status restore(const struct schema *schema, const json_t *record,
                           struct error *err)
{
    static const _Atomic bool never;
    const struct raw_columns columns = schema_columns(schema);
    const struct pass_maker_spec spec = {
        .settings = schema->settings, .columns = &columns, .cancelled = &never};
    const struct data_cfg *data = &schema->settings->data;
    struct pass_maker *maker;
    if (data->n_joins || carry_has_notes(data))
        return check_kept(schema, journal_number(record, "pass"), err);
    TRY(pass_maker_create(&spec, &maker, err));
    enum status st = pass_maker_restore(maker, record, NULL, err);
    pass_maker_destroy(maker);
    return st;
}

static enum status make_accept(const struct schema *schema, const struct pass_event *e,
                               bool dropped_too, json_t **out, struct error *err)
{
    static const char *const left_out[] = {"time", "aside", "accepts", "config",
                                           "columns"};
    if (e->dropped ? !dropped_too : !e->aside)
        return error_set(err, ST_USAGE, "pass %" PRIu64 " has been trained on already",
                         e->pass);
    TRY(restore(schema, e->record, err));
    *out = json_deep_copy(e->record);
    for (size_t i = 0; i < sizeof left_out / sizeof *left_out; i++)
        json_object_del(*out, left_out[i]);
    return *out ? ST_OK : no_memory(err);
}

enum status request_accept(const struct schema *schema, uint64_t pass, bool dropped_too,
                           json_t **record, struct error *err)
{
    struct history h;
    const struct history_query query = {.after = UINT64_MAX, .pass = pass};
    enum status st = history_read(schema->settings->run_dir, query, &h, err);
    const struct pass_event *e = history_find(&h, pass);
    if (st == ST_OK)
        st = e ? make_accept(schema, e, dropped_too, record, err)
               : unknown_pass(pass, err);
    history_close(&h);
    return st;
}

/* ---- rollback ---- */

struct dropping {
    const char *run_dir;
    uint64_t first, last;
    bool
        undoes_config; /* the configurations that began with these passes are dropped too */
};

static bool drops(const struct dropping *d, const struct pass_event *e)
{
    return e->pass >= d->first && e->pass <= d->last;
}

/* A configuration is undone if the model learnt from passes before it, and from none since. */
static bool undoes_config(const struct dropping *d, const struct history *h)
{
    bool learnt_before = false, changed = false;
    for (const struct pass_event *e = h->events; e < h->events + h->n_events; e++) {
        if (drops(d, e)) {
            changed |= e->configures;
        } else if (pass_event_trains(e) || e->configures) {
            if (changed) return false;
            learnt_before |= pass_event_trains(e);
        }
    }
    return changed && learnt_before;
}

/* Finds the record from which training would be repeated. */
static enum status find_start(struct dropping *d, const struct history *h,
                              uint64_t *after, struct error *err)
{
    struct kept_checkpoint *kept;
    size_t n, i = 0;
    if (!history_find(h, d->first)) return unknown_pass(d->first, err);
    uint64_t newest = 0;
    for (size_t k = 0; k < h->n_events; k++)
        if (h->events[k].pass > newest) newest = h->events[k].pass;
    if (!d->last || d->last > newest) d->last = newest;
    while (i < h->n_events &&
           !(drops(d, &h->events[i]) && pass_event_trains(&h->events[i])))
        i++;
    if (i == h->n_events)
        return error_set(err, ST_USAGE,
                         "the model has not learnt from passes %" PRIu64 " to %" PRIu64,
                         d->first, d->last);
    d->undoes_config = undoes_config(d, h);
    for (size_t k = 0; d->undoes_config && k < i; k++)
        if (h->events[k].configures && drops(d, &h->events[k])) i = k;
    TRY(history_checkpoints(d->run_dir, &kept, &n, err));
    while (n && kept[n - 1].at.record >= h->events[i].n) n--;
    *after = n ? kept[n - 1].at.record : 0;
    mem_free(kept);
    if (*after || h->first_record == 1) return ST_OK;
    error_set(err, ST_NOINPUT, "no checkpoint is older than pass %" PRIu64, d->first);
    return error_hint(err, ST_NOINPUT, "raise checkpoint.keep to reach further back");
}

static bool is_repeated(const struct dropping *d, const struct pass_event *e)
{
    if (drops(d, e)) return e->record && e->configures && !d->undoes_config;
    return e->record && (e->configures || pass_event_trains(e));
}

static enum status check_repeatable(const struct dropping *d, const struct pass_event *e,
                                    struct error *err)
{
    char path[PATH_MAX];
    const json_t *files = json_object_get(e->record, "files");
    if (!is_repeated(d, e)) return ST_OK;
    pass_file_path(d->run_dir, e->pass, path);
    for (size_t i = 0; !file_exists(path) && i < json_array_size(files); i++) {
        const struct log_file f = log_file_of_json(json_array_get(files, i), NULL);
        if (log_file_check(&f, err) == ST_OK) continue;
        error_wrap(err, ST_NOINPUT, "pass %" PRIu64 " would have to be read again",
                   e->pass);
        return error_hint(err, ST_NOINPUT,
                          "restore that file, or raise checkpoint.keep for the future");
    }
    return ST_OK;
}

/* Passes that are read again need the side tables and events of all passes up to theirs. */
static enum status check_joins(const struct dropping *d, const struct history *h,
                               struct error *err)
{
    bool needed = false;
    for (size_t i = h->n_events; i-- > 0;) {
        const struct pass_event *e = &h->events[i];
        char path[PATH_MAX];
        pass_file_path(d->run_dir, e->pass, path);
        needed = needed || (is_repeated(d, e) && !file_exists(path));
        if (!needed || ledger_check_record(d->run_dir, e->record, err) == ST_OK) continue;
        error_wrap(err, ST_NOINPUT, "pass %" PRIu64 " would have to be joined again",
                   e->pass);
        return error_hint(err, ST_NOINPUT,
                          "restore that file, or raise checkpoint.keep for the future");
    }
    return ST_OK;
}

enum status request_rollback(const char *run_dir, const json_t *request, json_t **record,
                             struct error *err)
{
    struct dropping d = {.run_dir = run_dir,
                         .first = journal_number(request, "pass"),
                         .last = journal_number(request, "last")};
    struct history_query query = {.after = UINT64_MAX};
    struct history h;
    enum status st = history_read(run_dir, query, &h, err);
    if (st == ST_OK) st = find_start(&d, &h, &query.after, err);
    history_close(&h);
    if (st == ST_OK) st = history_read(run_dir, query, &h, err);
    for (size_t i = 0; st == ST_OK && i < h.n_events; i++)
        st = check_repeatable(&d, &h.events[i], err);
    if (st == ST_OK) st = check_joins(&d, &h, err);
    history_close(&h);
    TRY(st);
    *record = json_pack("{s:I, s:I, s:b}", "pass", (json_int_t)d.first, "last",
                        (json_int_t)d.last, "undoes_config", d.undoes_config);
    return *record ? ST_OK : no_memory(err);
}
