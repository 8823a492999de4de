#include "cli/passes/pass_list.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/cli.h"
#include "common/base/containers/sets.h"
#include "common/base/mem.h"
#include "common/base/os/address.h"
#include "common/store/history.h"
#include "common/store/run_dir.h"
#include "serve/infer/bundle.h"
#include "worker/publish/publisher.h"

/* A line of the list. */
struct listed_pass {
    uint64_t pass;
    double time;
    uint64_t rows;
    const char *outcome, *rule, *why;
    uint64_t version;
    struct text_list files; /* the files that gave the pass rows */
};
/* A file that was set aside because it duplicates another, and so never became a pass. */
struct listed_copy {
    double time;
    const char *file, *copy_of;
};
struct pass_list {
    struct {
        struct listed_pass *v;
        size_t n;
    } passes;
    struct {
        struct listed_copy *v;
        size_t n;
    } copies;
};

// clang-format off
static const struct codec LISTED_PASS_CODEC = CODEC(struct listed_pass,
    FIELD(struct listed_pass, pass, REQUIRED),
    FIELD(struct listed_pass, time, REQUIRED),
    FIELD(struct listed_pass, rows, REQUIRED),
    FIELD(struct listed_pass, outcome, REQUIRED),
    FIELD(struct listed_pass, rule, OPTIONAL),
    FIELD(struct listed_pass, why, OPTIONAL),
    FIELD(struct listed_pass, version, OPTIONAL),
    FIELD_LIST(struct listed_pass, files, TEXT_CODEC, REQUIRED));
static const struct codec LISTED_COPY_CODEC = CODEC(struct listed_copy,
    FIELD(struct listed_copy, time, REQUIRED),
    FIELD(struct listed_copy, file, REQUIRED),
    FIELD(struct listed_copy, copy_of, REQUIRED));
static const struct codec PASS_LIST_CODEC = CODEC(struct pass_list,
    FIELD_LIST(struct pass_list, passes, LISTED_PASS_CODEC, REQUIRED),
    FIELD_LIST(struct pass_list, copies, LISTED_COPY_CODEC, OPTIONAL));
// clang-format on

struct publish_folder {
    bool is_known;
    char path[PATH_MAX]; /* the folder of published versions; "" if the run has none */
};

static enum status note_folder(void *folder, const struct journal_record *r, struct error *err)
{
    struct publish_folder *f = folder;
    const struct start_record *s = &r->start;
    if (r->kind == RECORD_SNAPSHOT)
        for (size_t i = 0; i < r->snapshot.last.n; i++) TRY(note_folder(folder, &r->snapshot.last.v[i].record, err));
    if (r->kind != RECORD_START || !s->publish) return ST_OK;
    bool is_relative = *s->publish && *s->publish != '/' && s->directory && !address_is(s->publish);
    f->is_known = true;
    snprintf(f->path, sizeof f->path, "%s%s%s", is_relative ? s->directory : "", is_relative ? "/" : "", s->publish);
    return ST_OK;
}

/* Gives the newest version in the run's folder of versions, or UINT64_MAX if that cannot be seen from here. The
 * journal cannot tell: a version is recorded before it is written, and a replay copies the records of another run. */
static enum status newest_written(const char *run_dir, uint64_t *out, struct error *err)
{
    struct publish_folder f = {0};
    TRY(journal_read(run_dir, note_folder, &f, err));
    if (address_is(f.path)) run_dir_path(f.path, run_dir, RUN_PUBLISHED);
    if (!f.is_known || (*f.path && access(f.path, R_OK) != 0))
        *out = UINT64_MAX;
    else
        *out = *f.path ? bundle_newest_version(f.path) : 0;
    return ST_OK;
}

static uint64_t version_of(const struct pass_event *e, uint64_t newest)
{
    const struct version_record *v = e->version ? &e->version->version : NULL;
    return v && !v->failed && v->number <= newest ? v->number : 0;
}

static const char *outcome_of(const struct pass_event *e)
{
    if (e->aside) return "set aside";
    if (e->dropped) return "rolled back";
    if (e->review && e->review->review.held) return "not published";
    return e->accepted ? "accepted" : "learnt";
}

/* Returns the guard's objection to the pass, or else to the model after it, or NULL. */
static const char *why_of(const struct pass_event *e)
{
    const struct pass_record *p = &e->record->pass;
    const struct review_record model = e->review ? e->review->review : (struct review_record){0};
    const char *const texts[] = {p->aside, p->finding, model.why, model.waiting};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (texts[i] && *texts[i]) return texts[i];
    return NULL;
}

static struct listed_pass describe(const struct pass_event *e, uint64_t newest, struct arena *arena)
{
    const struct pass_record *p = &e->record->pass;
    struct text_list files = {arena_take(arena, p->files.n, sizeof *files.v), 0};
    for (size_t i = 0; files.v && i < p->files.n; i++)
        if (p->files.v[i].rows) files.v[files.n++] = p->files.v[i].path;
    return (struct listed_pass){.pass = e->pass,
                                .time = e->record->time,
                                .rows = p->rows,
                                .outcome = outcome_of(e),
                                .rule = p->rule,
                                .why = why_of(e),
                                .version = version_of(e, newest),
                                .files = files};
}

/* Lists the passes of the journal. A pass that was set aside and later accepted is listed only as accepted. */
static enum status collect(const struct history *h, uint64_t newest, bool findings_only, struct arena *arena,
                           struct pass_list *out, struct error *err)
{
    struct key_set numbers = {0};
    struct listed_pass *v = ARENA_ARRAY(arena, out->passes.v, h->n_events);
    bool failed = !v;
    for (size_t i = 0; i < h->n_events && !failed; i++) {
        size_t place = key_set_add(&numbers, h->events[i].pass);
        failed = place == SET_NONE;
        if (!failed) v[place] = describe(&h->events[i], newest, arena);
    }
    for (size_t i = 0; i < numbers.n; i++)
        if (!findings_only || v[i].why || strcmp(v[i].outcome, "learnt") != 0) v[out->passes.n++] = v[i];
    key_set_close(&numbers);
    ARENA_ARRAY(arena, out->copies.v, h->n_copies);
    for (size_t i = 0; out->copies.v && i < h->n_copies; i++) {
        const struct journal_record *r = h->copies[i];
        out->copies.v[out->copies.n++] = (struct listed_copy){r->time, r->skip.path, r->skip.copy_of};
    }
    return failed ? mem_error(err, "the list of passes", h->n_events) : arena_status(arena, "the list of passes", err);
}

enum { TIME_TEXT = 32 };

static void format_time(double time, char out[TIME_TEXT])
{
    time_t seconds = (time_t)time;
    struct tm local;
    *out = '\0';
    if (localtime_r(&seconds, &local)) strftime(out, TIME_TEXT, "%Y-%m-%d %H:%M:%S", &local);
}

static void print_copy(const struct listed_copy *c)
{
    char when[TIME_TEXT];
    format_time(c->time, when);
    printf("%6s  %-19s  %8s  %-13s  %10s  %s: it is a copy of %s\n", "-", when, "-", "set aside", "-", c->file,
           c->copy_of);
}

static void print_pass(const struct listed_pass *p)
{
    char when[TIME_TEXT], version[24] = "-";
    format_time(p->time, when);
    if (p->version) snprintf(version, sizeof version, "%" PRIu64, p->version);
    printf("%6" PRIu64 "  %-19s  %8" PRIu64 "  %-13s  %10s  %s", p->pass, when, p->rows, p->outcome, version,
           p->files.n ? p->files.v[0] : "");
    if (p->files.n > 1) printf(" and %zu more", p->files.n - 1);
    if (p->why) printf(": %s", p->why);
    putchar('\n');
}

static enum status print(const struct pass_list *list, bool as_json, struct error *err)
{
    if (as_json) {
        json_t *json;
        TRY(codec_to_json(&PASS_LIST_CODEC, list, &json, err));
        return cli_print_json(json, 0, err);
    }
    printf("%6s  %-19s  %8s  %-13s  %10s  %s\n", "pass", "time", "rows", "outcome", "version", "file");
    for (size_t i = 0; i < list->passes.n; i++) print_pass(&list->passes.v[i]);
    for (size_t i = 0; i < list->copies.n; i++) print_copy(&list->copies.v[i]);
    return ST_OK;
}

enum status pass_list_print(const char *run_dir, bool findings_only, bool json, struct error *err)
{
    struct history h;
    struct arena arena = {0};
    struct pass_list list = {0};
    uint64_t newest = 0;
    enum status st = history_read(run_dir, &h, err);
    if (st == ST_OK) st = newest_written(run_dir, &newest, err);
    if (st == ST_OK) st = collect(&h, newest, findings_only, &arena, &list, err);
    if (st == ST_OK) st = print(&list, json, err);
    arena_close(&arena);
    history_close(&h);
    return st;
}
