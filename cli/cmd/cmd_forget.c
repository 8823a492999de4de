/* mtps forget: erases ids from a run (docs/serve/erasing.md). The checkpoints of a finished run are
 * rewritten here. A followed job gets a request, which holds only the hashes of the ids. */
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "cli/cli.h"
#include "cli/job/holdout.h"
#include "cli/passes/pass_request.h"
#include "cli/retrain/run_note.h"
#include "cli/retrain/runs.h"
#include "cli/retrain/stored_run.h"
#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/address.h"
#include "common/base/os/presence.h"
#include "common/base/text/raw_text.h"
#include "common/base/text/shell_quote.h"
#include "common/store/earlier_run.h"
#include "common/store/lock.h"
#include "common/store/mirror/mirror.h"
#include "common/store/run_dir.h"
#include "data/prepared/learnt/record.h"
#include "serve/versions/destination.h"
#include "worker/erase/erasure.h"
#include "worker/hot/hot_start.h"

enum { MOST_OPTIONS = 1024, MOST_FILE_BYTES = 256 << 20 };

struct args {
    struct common_args common;
    struct pass_request request;
    const char *ids[MOST_OPTIONS], *files[MOST_OPTIONS]; /* each COLUMN=VALUE */
    size_t n_ids, n_files;
    char column[256];
    bool has_erased; /* ids were erased from some run */
};

/* ---- the command line ---- */

static enum status read_column(struct cli_parser *p, const char *option, const char *text)
{
    struct args *a = p->args;
    size_t n = strcspn(text, "=");
    if (!n || n >= sizeof a->column || !text[n] || !text[n + 1])
        return cli_refuse(p,
                          "%s: expected a column, '=' and a value, as in --id "
                          "user_id=42 or --ids user_id=users.txt",
                          option);
    if (!*a->column) memcpy(a->column, text, n);
    if (strlen(a->column) == n && !memcmp(a->column, text, n)) return ST_OK;
    return cli_refuse(p, "%s: all ids must be of one column, but %s and %.*s are named", option, a->column, (int)n,
                      text);
}

static enum status check_options(struct cli_parser *p)
{
    const struct args *a = p->args;
    if (!a->request.run_dir) return cli_refuse(p, "the run directory is missing");
    if (!a->n_ids && !a->n_files) return cli_refuse(p, "--id or --ids is missing: name the ids to erase");
    for (size_t i = 0; i < a->n_ids; i++) TRY(read_column(p, "--id", a->ids[i]));
    for (size_t i = 0; i < a->n_files; i++) TRY(read_column(p, "--ids", a->files[i]));
    return ST_OK;
}

static const struct cli_option options[] = {
    {"id", 0, "COLUMN=ID", AS_LIST(ids, n_ids, "values for --id"),
     .help = "an id to erase, spelt as in the log (repeatable)"},
    {"ids", 0, "COLUMN=FILE", AS_LIST(files, n_files, "values for --ids"),
     .help = "a text file with one id on each line, which may be in double quotes "
             "(repeatable)"},
    {"queue", AS_FLAG(request.queues),
     .help = "followed jobs: only leave the request for the job, for example if the "
             "model does not fit on this host"},
    {"timeout", 0, "TIME", AS_SECONDS(request.timeout_s),
     .help = "followed jobs: how long to wait for a running job (default: 10min)"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_TEXT(request.run_dir)}),
    .common = WITH_JSON,
    .check = check_options,
    .usage = "RUN --id COLUMN=ID",
    .about = "Erase ids, such as those of users, from a run: their embedding rows and the "
             "states of their counters. Later checkpoints, exports and versions do not "
             "have them. A followed job may be running or stopped. Raw logs, prepared "
             "rows and earlier exports are not changed (docs/serve/erasing.md).\v"
             "Examples:\n"
             "  mtps forget runs/my --id user_id=42\n"
             "  mtps forget runs/my --ids user_id=users.txt"};

/* ---- the ids ---- */

struct forgetting {
    const struct args *args;
    bool is_other; /* not the named run, but a sibling retraining or a pretraining */
    struct erasure_model model;
    uint64_t *hashes;
    size_t n, capacity;
    struct buffer unquoted;
    double learnt_until; /* the time of the last row that the run has learnt, or NaN */
    /* What the erasure has removed. */
    struct ckpt_erasure done;
    bool is_counted; /* `done` is valid: it counts what this erasure, and no other, has removed */
    size_t n_checkpoints;
    uint64_t record, version; /* in a followed job: the erasure's journal record, the version after it; 0: none */
    bool has_published;       /* the job's journal records at least one attempt to publish a version */
};

/* Reads one quoted field, in which a quote is doubled. False if the text is anything else. */
static bool unquote(struct text field, struct buffer *out)
{
    for (size_t i = 1; i < field.n; i++) {
        bool is_doubled = i + 1 < field.n && field.s[i + 1] == '"';
        if (field.s[i] == '"' && !is_doubled) return i > 1 && i + 1 == field.n;
        buffer_add(out, &field.s[i], 1);
        i += field.s[i] == '"';
    }
    return false;
}

/* Adds an id to erase. It may be quoted as in a CSV file, unless quotes are plain characters in the log. */
static enum status add_id(struct forgetting *f, const char *place, struct text id, struct error *err)
{
    bool has_quoting = f->model.settings->data.train.quotes == QUOTES_DOUBLE;
    TRY(ARRAY_NEED(f->hashes, f->capacity, f->n + 1, "ids", err));
    if (has_quoting && id.s[0] == '"') {
        char shown[160];
        buffer_clear(&f->unquoted);
        if (!unquote(id, &f->unquoted)) {
            raw_text_print(id, 40, shown, sizeof shown);
            error_set(err, ST_DATA, "%s: expected one id between the quotes, but got %s", place, shown);
            return error_hint(err, ST_DATA, "give one id on each line, and double a quote inside it");
        }
        if (f->unquoted.failed) return mem_error(err, "ids", id.n);
        id = (struct text){f->unquoted.text, f->unquoted.n};
    }
    f->hashes[f->n++] = erasure_hash(&f->model, id);
    return ST_OK;
}

/* Whether the first line has several fields, of which one is the column's name. */
static bool starts_with_header(const char *text, const char *column)
{
    const char *end = text + strcspn(text, "\r\n");
    if (text + strcspn(text, ",;\t") >= end) return false;
    for (size_t n; text < end; text += n + 1) {
        n = strcspn(text, ",;\t\"\r\n");
        if (n == strlen(column) && !strncasecmp(text, column, n)) return true;
    }
    return false;
}

static enum status add_lines(struct forgetting *f, const char *path, const char *text, size_t bytes, struct error *err)
{
    static const char byte_order_mark[] = "\xef\xbb\xbf";
    if (memchr(text, '\0', bytes)) {
        error_set(err, ST_DATA, "%s: is not a text file", path);
        return error_hint(err, ST_DATA, "give an uncompressed UTF-8 file of ids");
    }
    if (!strncmp(text, byte_order_mark, strlen(byte_order_mark))) text += strlen(byte_order_mark);
    if (starts_with_header(text, f->args->column)) {
        error_set(err, ST_DATA, "%s:1: expected one id, but got the header of a table", path);
        return error_hint(err, ST_DATA, "save only the column %s, without row numbers", f->args->column);
    }
    while (*(text += strspn(text, "\r\n"))) {
        const struct text line = {text, strcspn(text, "\r\n")};
        if (raw_text_trim(line).n) TRY(add_id(f, path, raw_text_trim(line), err));
        text += line.n;
    }
    return ST_OK;
}

static enum status read_ids(struct forgetting *f, struct error *err)
{
    const struct args *a = f->args;
    size_t skip = strlen(a->column) + 1;
    for (size_t i = 0; i < a->n_ids; i++) TRY(add_id(f, "--id", raw_text_of(a->ids[i] + skip), err));
    for (size_t i = 0; i < a->n_files; i++) {
        const char *path = a->files[i] + skip;
        char *text;
        size_t bytes;
        TRY(file_read_all(path, &text, &bytes, MOST_FILE_BYTES, err));
        enum status st = add_lines(f, path, text, bytes, err);
        mem_free(text);
        TRY(st);
    }
    f->n = erased_sort(f->hashes, f->n);
    if (f->n && f->n <= REQUEST_MOST_IDS) return ST_OK;
    error_set(err, ST_DATA, "--ids: expected 1 to %d ids, but got %zu", REQUEST_MOST_IDS, f->n);
    return error_hint(err, ST_DATA, "give one id on each line, and split a longer list");
}

static enum status open_newest(const char *run_dir, struct ckpt **out, struct error *err)
{
    char folder[PATH_MAX], *path = NULL;
    run_dir_path(folder, run_dir, RUN_CHECKPOINTS);
    TRY(ckpt_newest_to_load(folder, NULL, NULL, &path, err));
    if (!path) {
        error_set(err, ST_NOINPUT, "%s: has no valid checkpoint", run_dir);
        return error_hint(err, ST_NOINPUT, "name the run directory of a trained model");
    }
    enum status st = ckpt_open_to_load(path, out, err);
    mem_free(path);
    return st;
}

/* Warns that a run or a checkpoint was left unchanged. An unreadable one may be intact, so the user is not told to
 * delete it. */
static void warn_of_unchanged(const char *path)
{
    char folder[2 * PATH_MAX];
    snprintf(folder, sizeof folder, "%s%s", path, ckpt_is(path) ? "" : "/" RUN_CHECKPOINTS);
    if (!presence_is_unreadable(folder, "it may keep the ids, so run mtps forget again once it is readable"))
        log_line(LOG_WARN, "forget", "%s is damaged and may keep the ids; delete it", path);
}

/* ---- a finished run ---- */

/* Removes the copies of models that a killed job has left in a run: half-written checkpoints, and the fetched or
 * imported sources of its hot starts. No job may be running there. */
static enum status remove_leftovers(const char *run_dir, struct error *err)
{
    char path[PATH_MAX];
    hot_start_discard_fetched(run_dir);
    hot_start_discard_fetched(run_dir_path(path, run_dir, RUN_HOLDOUT));
    return ckpt_sweep(run_dir_path(path, run_dir, RUN_CHECKPOINTS), err);
}

/* Rewrites one checkpoint without the ids. A damaged one only gets a warning, so that the others are still
 * rewritten. */
static enum status rewrite_one(struct forgetting *f, const struct erasure *e, const char *path, struct error *err)
{
    struct ckpt_erasure done;
    enum status st = erasure_apply(e, path, f->args->request.run_dir, &done, err);
    if (st != ST_OK && ckpt_is_damaged(path)) {
        warn_of_unchanged(path);
        return ST_OK;
    }
    if (st == ST_OK && !f->n_checkpoints++) f->done = done;
    return st;
}

/* Rewrites all checkpoints, newest first, because an incremental checkpoint needs its base as it was. */
static enum status rewrite_all(struct forgetting *f, struct error *err)
{
    const char *column = f->args->column, **names;
    uint64_t seed = erased_id_fingerprint(column, f->done.mark);
    uint64_t of_ids = hash_bytes(f->hashes, f->n * sizeof *f->hashes, seed);
    const struct erasure e = {column, f->hashes, f->n, of_ids % INT64_MAX + 1};
    char folder[PATH_MAX], path[2 * PATH_MAX];
    size_t n;
    run_dir_path(folder, f->args->request.run_dir, RUN_CHECKPOINTS);
    TRY(remove_leftovers(f->args->request.run_dir, err));
    TRY(file_list(folder, &names, &n, err));
    enum status st = ST_OK;
    while (st == ST_OK && n--) {
        snprintf(path, sizeof path, "%s/%s", folder, names[n]);
        if (!strncmp(names[n], "step-", strlen("step-"))) st = rewrite_one(f, &e, path, err);
    }
    mem_free(names);
    if (st != ST_OK || f->n_checkpoints) return st;
    return error_set(err, ST_NOINPUT, "%s: all checkpoints are damaged", folder);
}

/* Rewrites the run's checkpoints and its mirror. The mirror is opened first, since it may have newer checkpoints
 * than the directory. */
static enum status rewrite_with_mirror(struct forgetting *f, const struct lock *lock, struct error *err)
{
    struct mirror_spec spec = {.run_dir = f->args->request.run_dir, .lock = lock};
    struct mirror *mirror = NULL;
    char *address;
    TRY(mirror_address_of(spec.run_dir, &address, err));
    spec.address = address;
    enum status st = address ? mirror_open(&spec, &mirror, err) : ST_OK;
    if (st != ST_OK)
        error_hint(err, st,
                   "nothing was erased; if the run no longer uses that mirror, "
                   "delete mirror.json in its directory");
    if (st == ST_OK) st = rewrite_all(f, err);
    if (st == ST_OK && (st = mirror_secure_all(mirror, err)) != ST_OK)
        error_hint(err, st, "the mirror still has the ids; run the command again");
    mirror_close(mirror);
    mem_free(address);
    return st;
}

static enum status add_to_folder(const struct forgetting *f, const char *folder, struct erasures *e, struct error *err)
{
    uint64_t *ids;
    TRY(erasures_read(folder, e, err));
    ARENA_WITH(mem_array, &e->arena, ids, f->n);
    TRY(arena_status(&e->arena, "ids", err));
    for (size_t i = 0; i < f->n; i++) ids[i] = erased_id_fingerprint(f->args->column, f->hashes[i]);
    const struct added_erasures added = {{ids, .n = erased_sort(ids, f->n)},
                                         fmax(f->learnt_until, runs_tested_beside(f->args->request.run_dir)),
                                         .are_fresh = true};
    TRY(erasures_add(e, &added, NULL, err));
    return erasures_write(folder, e, err);
}

static void remove_leftovers_of_versions(const char *folder)
{
    struct destination d;
    struct error why;
    if (destination_open(&d, folder, WRITER_EXPORT, &why) != ST_OK || destination_remove_leftovers(&d, &why) != ST_OK)
        log_line(LOG_WARN, "forget", "the files that killed jobs have left in %s may keep the ids: %s", folder,
                 why.text);
    destination_close(&d);
}

/* Records the erasure in the folder where the run publishes versions. The folder would otherwise get it only with
 * the run's next version, and the run may be lost before that. */
static void tell_folder(const struct forgetting *f)
{
    char folder[PATH_MAX];
    struct erasures e = {0};
    struct error why;
    if (f->is_other || !run_note_find_place(f->args->request.run_dir, f->model.settings, folder)) return;
    if ((address_is(folder) || presence_may_be_dir(folder)) && add_to_folder(f, folder, &e, &why) != ST_OK)
        log_line(LOG_WARN, "forget", "%s learns of the erasure only when this run is published again: %s", folder,
                 why.text);
    erasures_close(&e);
    if (!address_is(folder) && file_is_dir(folder)) remove_leftovers_of_versions(folder);
}

static enum status forget_finished(struct forgetting *f, struct error *err)
{
    struct lock *lock;
    if (f->args->request.queues) return error_set(err, ST_USAGE, "--queue applies only to a job with --follow");
    TRY(lock_take(f->args->request.run_dir, 0, &lock, err));
    enum status st = rewrite_with_mirror(f, lock, err);
    if (st == ST_OK) tell_folder(f);
    lock_release(lock);
    f->is_counted = true;
    return st;
}

/* ---- a followed job ---- */

static enum status note_outcome(void *forgetting, const struct journal_record *r, UNUSED struct error *err)
{
    struct forgetting *f = forgetting;
    const struct count_list *hashes = &r->erasure.hashes;
    if (r->kind == RECORD_ERASURE && hashes->n == f->n && !memcmp(hashes->v, f->hashes, f->n * sizeof *f->hashes)) {
        f->record = r->n;
        f->version = 0;
    }
    if (r->kind != RECORD_VERSION) return ST_OK;
    f->has_published = true;
    if (f->record && !r->version.failed) f->version = r->version.number;
    return ST_OK;
}

static enum status forget_followed(struct forgetting *f, struct error *err)
{
    const struct pass_request *request = &f->args->request;
    const struct request body = {.kind = REQUEST_FORGET, .erasure = {f->args->column, {f->hashes, f->n}}};
    struct ckpt *c = NULL;
    TRY(pass_request_send(request, body, err));
    if (request->queues) return ST_OK;
    TRY(journal_read(request->run_dir, note_outcome, f, err));
    if (f->has_published && !f->version)
        log_line(LOG_WARN, "forget",
                 "the job has published no new version, so the served one still has the "
                 "ids; `mtps passes list %s` says why",
                 shell_word(request->run_dir).text);
    TRY(open_newest(request->run_dir, &c, err));
    enum status st = ckpt_read_state(c, err);
    if (st == ST_OK) f->done = ckpt_last_erasure(c);
    f->is_counted = f->done.mark == f->record; /* false if `done` describes a later erasure */
    ckpt_close(c);
    return st;
}

/* ---- the whole ---- */

static json_t *number_if(bool is_known, uint64_t n)
{
    return is_known ? json_integer((json_int_t)n) : NULL;
}

static enum status print_outcome(const struct forgetting *f, struct error *err)
{
    const struct args *a = f->args;
    bool has_groups = f->is_counted && f->record;
    if (a->common.json)
        return cli_print_json(json_pack("{s:I, s:o*, s:o*, s:o*, s:o*, s:b}", "ids", (json_int_t)f->n, "rows",
                                        number_if(f->is_counted, f->done.rows), "counter_states",
                                        number_if(has_groups, f->done.groups), "checkpoints",
                                        number_if(f->n_checkpoints, f->n_checkpoints), "version",
                                        number_if(f->version, f->version), "queued", a->request.queues),
                              0, err);
    if (a->request.queues) {
        puts("the request is queued until the job carries it out");
        return ST_OK;
    }
    printf("%zu %s erased", f->n, f->n == 1 ? "id is" : "ids are");
    if (f->is_counted) printf("; embedding rows: %" PRIu64, f->done.rows);
    if (has_groups) printf("; states of counters: %" PRIu64, f->done.groups);
    if (f->n_checkpoints) printf("; checkpoints rewritten: %zu", f->n_checkpoints);
    if (f->version) printf("; version %" PRIu64 " is published", f->version);
    putchar('\n');
    return ST_OK;
}

static void warn_of_moved_run(const char *run_dir)
{
    char place[PATH_MAX];
    if (!earlier_run_last(run_dir, place)) return;
    log_line(LOG_WARN, "forget",
             "the runs that --fresh has moved aside, such as %s, may still have the ids; "
             "delete them and their mirrors",
             place);
}

/* Warns of unreadable checkpoints that were kept under another name when their step was saved again
 * (common/store/ckpt/ckpt_commit.c). */
static void warn_of_replaced_checkpoints(const char *run_dir)
{
    char folder[PATH_MAX];
    const char **names;
    size_t n;
    run_dir_path(folder, run_dir, RUN_CHECKPOINTS);
    if (file_list(folder, &names, &n, NULL) != ST_OK) return;
    while (n--)
        if (!strncmp(names[n], "unreadable-", strlen("unreadable-")))
            log_line(LOG_WARN, "forget", "%s/%s is no longer used, but may keep the ids; delete it", folder, names[n]);
    mem_free(names);
}

static void warn_of_no_match(const struct forgetting *f)
{
    if (!f->is_counted || f->done.rows || f->done.groups) return;
    if (!erasure_has_table(&f->model, f->args->column)) return;
    log_line(LOG_WARN, "forget",
             "the model has no embedding row for any of these ids; check that they are "
             "spelt as in the column %s",
             f->args->column);
}

static enum status run(struct forgetting *f, struct error *err)
{
    const char *run_dir = f->args->request.run_dir;
    struct ckpt *c = NULL;
    enum status st = open_newest(run_dir, &c, err);
    if (st == ST_NOINPUT && (f->is_other || runs_is_in_series(run_dir))) {
        warn_of_unchanged(run_dir);
        return ST_OK;
    }
    if (st == ST_OK) st = erasure_model_open(c, &f->model, err);
    if (st == ST_OK) {
        size_t n;
        const struct named_array *state = ckpt_state(c, &n);
        f->learnt_until = learnt_last_time(state, n);
        f->done = ckpt_last_erasure(c);
    }
    ckpt_close(c);
    TRY(st);
    if (!f->is_other) TRY(erasure_check(&f->model, f->args->column, err));
    TRY(read_ids(f, err));
    warn_of_moved_run(run_dir);
    warn_of_replaced_checkpoints(run_dir);
    TRY(journal_exists(run_dir) ? forget_followed(f, err) : forget_finished(f, err));
    TRY(holdout_drop_checkpoints(run_dir, err));
    if (f->is_other) return ST_OK;
    warn_of_no_match(f);
    return print_outcome(f, err);
}

static enum status forget_one(struct args *a, const char *run_dir, bool is_other, struct error *err)
{
    /* `is_other` marks a run other than the one that the user named, such as another run of `mtps retrain`. The mark
     * applies only once ids have been erased from some run. So if the named run is damaged, the first intact run
     * takes its place. */
    struct forgetting f = {.args = a, .is_other = is_other && a->has_erased};
    a->request.run_dir = run_dir;
    enum status st = run(&f, err);
    a->has_erased |= f.n > 0;
    erasure_model_close(&f.model);
    mem_free(f.hashes);
    buffer_close(&f.unquoted);
    return st;
}

/* Erases the ids from one run and from its pretraining, which is a run of its own and never a followed job. It is
 * called for every run of `mtps retrain`, because after a rollback or with --force the next retraining may start
 * from any of them. */
static enum status forget_in(void *args, const char *run_dir, bool is_other, struct error *err)
{
    struct args *a = args;
    char pretraining[PATH_MAX];
    const bool has_checkpoint = stored_run_may_have_checkpoint(run_dir);
    if (has_checkpoint || !is_other) TRY(forget_one(a, run_dir, is_other, err));
    if (!has_checkpoint) { /* a retraining that was killed before its first checkpoint */
        TRY(remove_leftovers(run_dir, err));
        TRY(holdout_drop_checkpoints(run_dir, err));
    }
    run_dir_path(pretraining, run_dir, RUN_PRETRAIN);
    if (!stored_run_may_have_checkpoint(pretraining)) return remove_leftovers(pretraining, err);
    if (!a->has_erased) return ST_OK;
    a->request.queues = false;
    const enum status st = forget_one(a, pretraining, true, err);
    a->request.run_dir = run_dir;
    return st;
}

int cmd_forget(int argc, char **argv)
{
    static struct args a = {.request.timeout_s = 600};
    struct error err = {0};
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    const char *named = a.request.run_dir;
    a.request.verbose = a.common.verbosity > 0;
    if (st == ST_OK) st = runs_visit_with_others(a.request.run_dir, forget_in, &a, &err);
    if (st == ST_OK && !a.has_erased) {
        error_set(&err, ST_NOINPUT, "%s: has no valid checkpoint", named);
        st = error_hint(&err, ST_NOINPUT, "name the run directory of a trained model");
    }
    return cli_finish(st, &err);
}
