#include "cli/passes/pass_list.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "cli/cli.h"
#include "common/base/containers/sets.h"
#include "common/base/mem.h"
#include "worker/follow/history.h"

static const char *outcome_of(const struct pass_event *e)
{
    if (e->aside) return "set aside";
    if (e->dropped) return "rolled back";
    if (json_is_true(json_object_get(json_object_get(e->notes, "gate"), "held")))
        return "not published";
    return e->accepted ? "accepted" : "learnt";
}

/* The finding about the pass, or else that about its model, or NULL. */
static const char *why_of(const struct pass_event *e)
{
    const json_t *gate = json_object_get(e->notes, "gate");
    const char *const texts[] = {
        journal_text(e->record, "aside"), journal_text(e->record, "finding"),
        journal_text(gate, "why"), journal_text(gate, "waiting")};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (*texts[i]) return texts[i];
    return NULL;
}

static json_t *pass_json(const struct pass_event *e)
{
    return json_pack("{s:I, s:O*, s:O*, s:s, s:O*, s:s*, s:O*, s:o}", "pass",
                     (json_int_t)e->pass, "time", json_object_get(e->record, "time"),
                     "rows", json_object_get(e->record, "rows"), "outcome", outcome_of(e),
                     "rule", json_object_get(e->record, "rule"), "why", why_of(e),
                     "version",
                     json_object_get(json_object_get(e->notes, "version"), "version"),
                     "files", pass_record_paths(e->record));
}

static void print_pass(const json_t *pass)
{
    char when[32] = "", version[24] = "-";
    const json_t *files = json_object_get(pass, "files");
    const char *path = json_string_value(json_array_get(files, 0));
    time_t seconds = (time_t)json_number_value(json_object_get(pass, "time"));
    struct tm local;
    if (localtime_r(&seconds, &local))
        strftime(when, sizeof when, "%Y-%m-%d %H:%M:%S", &local);
    if (journal_number(pass, "version"))
        snprintf(version, sizeof version, "%" PRIu64, journal_number(pass, "version"));
    printf("%6" PRIu64 "  %-19s  %8" PRIu64 "  %-13s  %10s  %s",
           journal_number(pass, "pass"), when, journal_number(pass, "rows"),
           journal_text(pass, "outcome"), version, path ? path : "");
    if (json_array_size(files) > 1) printf(" and %zu more", json_array_size(files) - 1);
    if (*journal_text(pass, "why")) printf(": %s", journal_text(pass, "why"));
    putchar('\n');
}

/* An accepted pass takes the place of its earlier entry. */
static enum status collect(const struct history *h, json_t *passes, struct error *err)
{
    struct key_set numbers = {0};
    bool failed = false;
    for (const struct pass_event *e = h->events; e < h->events + h->n_events && !failed;
         e++) {
        size_t i = key_set_add(&numbers, e->pass);
        failed = i == SET_NONE || (i < json_array_size(passes)
                                       ? json_array_set_new(passes, i, pass_json(e))
                                       : json_array_append_new(passes, pass_json(e)));
    }
    key_set_close(&numbers);
    return failed ? mem_error(err, "the list of passes", h->n_events) : ST_OK;
}

static bool is_remarkable(const json_t *pass)
{
    return *journal_text(pass, "why") ||
           strcmp(journal_text(pass, "outcome"), "learnt") != 0;
}

enum status pass_list_print(const char *run_dir, bool findings_only, bool json,
                            struct error *err)
{
    struct history h;
    json_t *passes = json_array();
    enum status st = history_read(run_dir, (struct history_query){0}, &h, err);
    if (st == ST_OK) st = collect(&h, passes, err);
    history_close(&h);
    for (size_t i = json_array_size(passes); findings_only && i > 0; i--)
        if (!is_remarkable(json_array_get(passes, i - 1)))
            json_array_remove(passes, i - 1);
    if (st == ST_OK && json)
        return cli_print_json(json_pack("{s:o}", "passes", passes), 0, err);
    if (st == ST_OK)
        printf("%6s  %-19s  %8s  %-13s  %10s  %s\n", "pass", "time", "rows", "outcome",
               "version", "file");
    for (size_t i = 0; st == ST_OK && i < json_array_size(passes); i++)
        print_pass(json_array_get(passes, i));
    json_decref(passes);
    return st;
}
