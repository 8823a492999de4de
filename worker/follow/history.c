/* Reads the journal from its beginning. A few numbers are kept of each pass. */
#include "worker/follow/history.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"

#define POSITION_PREFIX "journal "

struct reading {
    struct history *h;
    struct history_query query;
};

static enum status no_memory(struct error *err)
{
    return mem_error(err, "the journal's records", sizeof(struct pass_event));
}

struct pass_event *history_find(const struct history *h, uint64_t pass)
{
    for (size_t i = h->n_events; i > 0; i--)
        if (h->events[i - 1].pass == pass) return &h->events[i - 1];
    return NULL;
}

const char *history_config(const struct history *h)
{
    for (size_t i = h->n_events; i > 0; i--)
        if (h->events[i - 1].configures)
            return json_string_value(h->events[i - 1].config);
    return NULL;
}

const char *history_undone_config(const struct history *h)
{
    for (size_t i = h->n_events; i > 0; i--) {
        const struct pass_event *e = &h->events[i - 1];
        if (e->config) return e->configures ? NULL : json_string_value(e->config);
    }
    return NULL;
}

static enum status add_event(const struct reading *r, json_t *record, struct error *err)
{
    struct history *h = r->h;
    struct pass_event *e = ARRAY_PUSH(h->events, h->n_events, h->max_events);
    if (!e) return no_memory(err);
    *e = (struct pass_event){.n = journal_number(record, "n"),
                             .pass = journal_number(record, "pass"),
                             .lanes = journal_number(record, "lanes"),
                             .accepted = journal_is(record, "accept"),
                             .aside = json_object_get(record, "aside") != NULL,
                             .configures = json_object_get(record, "config") != NULL};
    if (!e->pass || !e->lanes || e->lanes & (e->lanes - 1))
        return error_set(err, ST_NOINPUT,
                         "journal record %" PRIu64 " has no valid pass or lanes", e->n);
    e->config = json_incref(json_object_get(record, "config"));
    if (e->n <= r->query.after && e->pass != r->query.pass) return ST_OK;
    e->record = json_incref(record);
    e->notes = json_object();
    return e->notes ? ST_OK : no_memory(err);
}

static enum status add_rollback(struct history *h, const json_t *record,
                                struct error *err)
{
    uint64_t first = journal_number(record, "pass"),
             last = journal_number(record, "last");
    bool undoes_config = json_is_true(json_object_get(record, "undoes_config"));
    struct rollback *r = ARRAY_PUSH(h->rollbacks, h->n_rollbacks, h->max_rollbacks);
    if (!r) return no_memory(err);
    *r = (struct rollback){journal_number(record, "n"), UINT64_MAX};
    for (struct pass_event *e = h->events; e < h->events + h->n_events; e++) {
        if (e->pass < first || e->pass > last) continue;
        bool undone = pass_event_trains(e) || (undoes_config && e->configures);
        if (undone && e->n < r->before) r->before = e->n;
        e->dropped = true;
        e->configures &= !undoes_config;
    }
    return ST_OK;
}

json_t *pass_record_paths(const json_t *record)
{
    const json_t *files = json_object_get(record, "files");
    json_t *paths = json_array();
    for (size_t i = 0; paths && i < json_array_size(files); i++) {
        const json_t *entry = json_array_get(files, i);
        if (!journal_number(entry, "rows") ||
            !json_array_append(paths, json_object_get(entry, "path")))
            continue;
        json_decref(paths);
        paths = NULL;
    }
    return paths;
}

static enum status add_files(struct history *h, const json_t *record, struct error *err)
{
    const json_t *files = json_object_get(record, "files");
    if (journal_is(record, "snapshot")) json_object_clear(h->files);
    for (size_t i = 0; i < json_array_size(files); i++) {
        json_t *entry = json_array_get(files, i);
        if (json_object_set(h->files, journal_text(entry, "path"), entry))
            return no_memory(err);
    }
    return ST_OK;
}

static enum status add_record(void *reading, json_t *record, struct error *err)
{
    const struct reading *r = reading;
    struct history *h = r->h;
    bool is_pass = journal_is(record, "pass");
    if (!h->first_record) h->first_record = journal_number(record, "n");
    if (h->files &&
        (is_pass || journal_is(record, "skip") || journal_is(record, "snapshot")))
        TRY(add_files(h, record, err));
    if (is_pass || journal_is(record, "accept")) return add_event(r, record, err);
    if (journal_is(record, "rollback")) return add_rollback(h, record, err);
    uint64_t pass = journal_number(record, "pass");
    const struct pass_event *e = pass ? history_find(h, pass) : NULL;
    if (e && e->notes && json_object_set(e->notes, journal_text(record, "kind"), record))
        return no_memory(err);
    return ST_OK;
}

enum status history_read(const char *run_dir, struct history_query query,
                         struct history *out, struct error *err)
{
    *out = (struct history){.files = query.files ? json_object() : NULL};
    if (query.files && !out->files) return no_memory(err);
    return journal_read(run_dir, add_record, &(struct reading){out, query}, err);
}

void history_close(struct history *h)
{
    for (size_t i = 0; i < h->n_events; i++) {
        json_decref(h->events[i].record);
        json_decref(h->events[i].notes);
        json_decref(h->events[i].config);
    }
    mem_free(h->events);
    mem_free(h->rollbacks);
    json_decref(h->files);
    *h = (struct history){0};
}

/* ---- checkpoints ---- */

void journal_position_text(struct journal_position at, char *out, size_t size)
{
    snprintf(out, size, POSITION_PREFIX "%" PRIu64 " %" PRIu64, at.record, at.rollback);
}

bool journal_position_of(const struct ckpt *c, struct journal_position *out)
{
    const char *text = ckpt_meta(c)->data_digest;
    char *end;
    if (strncmp(text, POSITION_PREFIX, strlen(POSITION_PREFIX)) != 0) return false;
    out->record = strtoull(text + strlen(POSITION_PREFIX), &end, 10);
    out->rollback = strtoull(end, NULL, 10);
    return true;
}

enum status history_checkpoints(const char *run_dir, struct kept_checkpoint **out,
                                size_t *n, struct error *err)
{
    char folder[PATH_MAX - NAME_MAX - 1];
    const char **names = NULL;
    size_t n_names = 0;
    snprintf(folder, sizeof folder, "%s/checkpoints", run_dir);
    if (file_is_dir(folder)) TRY(file_list(folder, &names, &n_names, err));
    *out = mem_array(n_names + 1, sizeof **out);
    *n = 0;
    for (size_t i = 0; *out && i < n_names; i++) {
        struct kept_checkpoint *k = &(*out)[*n];
        struct ckpt *c;
        snprintf(k->path, sizeof k->path, "%s/%s", folder, names[i]);
        if (strncmp(names[i], "step-", strlen("step-")) != 0 ||
            ckpt_open(k->path, false, &c, NULL) != ST_OK)
            continue;
        *n += journal_position_of(c, &k->at);
        ckpt_close(c);
    }
    mem_free(names);
    return *out ? ST_OK : mem_error(err, folder, n_names * sizeof **out);
}

bool history_undoes(const struct history *h, struct journal_position at)
{
    for (const struct rollback *r = h->rollbacks; r < h->rollbacks + h->n_rollbacks; r++)
        if (r->n > at.rollback && r->before <= at.record) return true;
    return false;
}
