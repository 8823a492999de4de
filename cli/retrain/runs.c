#include "cli/retrain/runs.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/job/scoring.h"
#include "cli/retrain/older_run.h"
#include "cli/retrain/run_note.h"
#include "cli/retrain/stored_run.h"
#include "common/base/clock.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/address.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/base/os/same_place.h"
#include "common/base/os/shared_file.h"
#include "common/store/ckpt/ckpt_erasure.h"
#include "common/store/lock.h"
#include "common/store/run_dir.h"
#include "common/store/sha256.h"
#include "data/prepared/cache/catalog.h"
#include "data/prepared/identity/log_file.h"
#include "data/raw/raw.h"
#include "serve/versions/destination.h"

#define RUN_PREFIX "run-"

enum { LONGEST_FOLDER = 2000, LONGEST_NAME = 1000, SHORTEST_CHECKSUM = 4, NOTE_SIZE = 80 };

/* ---- files and links ---- */

const char *runs_path(char out[PATH_MAX], const char *dir, const char *name)
{
    snprintf(out, PATH_MAX, "%.*s/%.*s", PATH_MAX - LONGEST_NAME - 2, dir, LONGEST_NAME, name);
    return out;
}

static const char *path_of_run(char out[PATH_MAX], const struct run_series *r, uint64_t number)
{
    snprintf(out, PATH_MAX, "%s/" RUN_PREFIX "%" PRIu64, r->options->runs, number);
    return out;
}

/* Returns the numbers in the text of a run's file, which may be NULL, one by one, and then 0. */
static uint64_t next_number(char **at)
{
    return *at ? strtoull(*at, at, 10) : 0;
}

/* Whether `mtps retrain` has made this run directory, as its small files (runs.h) show. A run counts if those cannot
 * be seen. Older runs have only `settings`, which begins with a checksum. */
static bool is_own_run(const char *run)
{
    char path[PATH_MAX];
    if (presence_may_exist(runs_path(path, run, "train_bytes"))) return true;
    char *note = run_note_read(run, "settings");
    const size_t n = note ? strspn(note, "0123456789abcdef") : 0;
    const bool is_own = n >= SHORTEST_CHECKSUM && note[n] == ' ';
    mem_free(note);
    return is_own;
}

/* Removes a run. It is renamed first, because a run that has lost only the files that mark it as ours would stay for
 * ever. */
static enum status remove_run(const struct run_series *r, const char *run, struct error *err)
{
    char aside[PATH_MAX];
    TRY(file_remove_tree(runs_path(aside, r->options->runs, ".tmp-removed-run"), err));
    if (shared_file_rename(run, aside) != 0) return file_error(ST_IO, err, "cannot remove it", run);
    return file_remove_tree(aside, err);
}

/* Lowers *number to that of the newest run before it, or to 0. */
static enum status step_back(const struct run_series *r, uint64_t *number, struct error *err)
{
    const char **names;
    size_t n;
    char run[PATH_MAX];
    uint64_t newest = 0;
    TRY(file_list(r->options->runs, &names, &n, err));
    for (size_t i = 0; i < n; i++) {
        if (strncmp(names[i], RUN_PREFIX, strlen(RUN_PREFIX)) != 0) continue;
        const uint64_t found = bundle_version_of(names[i] + strlen(RUN_PREFIX));
        if (found < *number && found > newest && is_own_run(path_of_run(run, r, found))) newest = found;
    }
    mem_free(names);
    *number = newest;
    return ST_OK;
}

static enum status link_to_current(const struct run_series *r, const char *name, struct error *err)
{
    char path[PATH_MAX];
    unlink(runs_path(path, r->options->runs, name));
    if (symlink(strrchr(r->current, '/') + 1, path) != 0) return file_error(ST_IO, err, "cannot create it", path);
    return file_fsync(r->options->runs, err);
}

/* Gives the run that a link leads to. `out` is empty if there is no such link. */
static void follow_link(const struct run_series *r, const char *name, char out[PATH_MAX])
{
    char path[PATH_MAX], target[LONGEST_NAME] = "";
    *out = '\0';
    if (readlink(runs_path(path, r->options->runs, name), target, sizeof target - 1) <= 0) return;
    if (*target == '/')
        memcpy(out, target, sizeof target);
    else
        runs_path(out, r->options->runs, target);
}

/* ---- the served run ---- */

enum status runs_find_version(const struct run_series *r, struct served_version *out, struct error *err)
{
    struct bucket_index index;
    if (!address_is(r->options->publish)) {
        TRY(version_folder_newest(r->options->publish, &out->number, err));
        served_read(r->options->publish, out->number, out);
        return ST_OK;
    }
    enum status st = bucket_index_read(r->options->publish, &index, err);
    *out = (struct served_version){0};
    if (st == ST_OK && index.n_versions) out->number = index.versions[0].number;
    bucket_index_close(&index);
    return st;
}

static const char *name_version(char out[NOTE_SIZE], const struct served_version *v)
{
    snprintf(out, NOTE_SIZE, "%" PRIu64 " %s%s", v->number, v->id, *v->id ? "\n" : "");
    return out;
}

enum status runs_announce(const struct run_series *r, const struct served_version *version, struct error *err)
{
    char note[NOTE_SIZE];
    TRY(run_note_write(r->current, "version", name_version(note, version), err));
    return link_to_current(r, "next", err);
}

enum status runs_mark_served(const struct run_series *r, struct error *err)
{
    char next[PATH_MAX], served[PATH_MAX];
    const char *dir = r->options->runs;
    if (shared_file_rename(runs_path(next, dir, "next"), runs_path(served, dir, "served")))
        return file_error(ST_IO, err, "cannot create it", served);
    return file_fsync(dir, err);
}

static enum status settle_announcement(const struct run_series *r, struct error *err)
{
    char run[PATH_MAX], path[PATH_MAX], note[NOTE_SIZE];
    struct served_version newest;
    follow_link(r, "next", run);
    if (!*run) return ST_OK;
    TRY(runs_find_version(r, &newest, err));
    if (run_note_begins_with(run, "version", name_version(note, &newest))) return runs_mark_served(r, err);
    if (unlink(runs_path(path, r->options->runs, "next")) == 0) return ST_OK;
    return file_error(ST_IO, err, "cannot remove it", path);
}

/* Whether the run was meant for today's --publish. */
static bool is_published_here(const struct run_series *r, const char *run)
{
    char *note = run_note_read(run, "settings");
    const bool is_here = note && run_note_names_place(run, note, r->options->publish);
    mem_free(note);
    return is_here;
}

static bool has_todays_note(const struct run_series *r, const char *run)
{
    char hash[SHA256_HEX + 1] = "";
    memcpy(hash, r->settings, SHA256_HEX);
    return run_note_begins_with(run, "settings", hash) && is_published_here(r, run);
}

bool runs_served_is_unchanged(const struct run_series *r)
{
    return *r->served && !*r->damaged && has_todays_note(r, r->served);
}

enum status runs_note_test(const struct run_series *r, double last, struct error *err)
{
    char note[NOTE_SIZE];
    snprintf(note, sizeof note, "%.17g\n", last);
    return isfinite(last) ? run_note_write(r->current, "tested_until", note, err) : ST_OK;
}

/* Whether the current run's test rows end at the same time as those of the newest version's run. */
static bool repeats_test(const struct run_series *r)
{
    char *note = run_note_read(r->current, "tested_until");
    const bool does = note && *r->live && run_note_begins_with(r->live, "tested_until", note);
    mem_free(note);
    return does;
}

bool runs_has_known_test(const struct run_series *r)
{
    char run[PATH_MAX];
    for (uint64_t number = r->number; step_back(r, &number, NULL) == ST_OK && number;)
        if (run_note_begins_with(path_of_run(run, r, number), "test_name", r->test_name)) return true;
    return false;
}

bool runs_has_counted_test(const struct run_series *r)
{
    char path[PATH_MAX];
    return repeats_test(r) &&
           (address_is(r->options->test) || presence_may_be_dir(runs_path(path, r->live, "counted")));
}

double runs_tested_until(const struct run_series *r)
{
    char run[PATH_MAX];
    double latest = NAN;
    for (uint64_t number = UINT64_MAX; step_back(r, &number, NULL) == ST_OK && number;) {
        char *note = run_note_read(path_of_run(run, r, number), "tested_until");
        if (note) latest = fmax(latest, strtod(note, NULL));
        mem_free(note);
    }
    return latest;
}

/* ---- what --hot starts from ---- */

/* Returns the number of the version that the run has published at --publish, or 0. */
static uint64_t version_of_run(const struct run_series *r, const char *run)
{
    char *version = is_published_here(r, run) ? run_note_read(run, "version") : NULL;
    const uint64_t number = version ? strtoull(version, NULL, 10) : 0;
    mem_free(version);
    return number;
}

static const char *name_reissue(char out[NOTE_SIZE], uint64_t version)
{
    snprintf(out, NOTE_SIZE, "reissue-%" PRIu64, version);
    return out;
}

/* Whether the version has another id than the one that the run was exported again as, under that number. After a
 * rollback, another export may take that number. */
static bool has_other_id(const char *run, const struct served_version *v)
{
    char name[NOTE_SIZE];
    char *id = *v->id ? run_note_read(run, name_reissue(name, v->number)) : NULL;
    const bool has = id && *id && strcmp(id, v->id) != 0;
    mem_free(id);
    return has;
}

enum status runs_note_reissue(const char *run, uint64_t version, const char *id, struct error *err)
{
    char name[NOTE_SIZE];
    return run_note_write(run, name_reissue(name, version), id, err);
}

static bool has_reissued(const char *run, const struct served_version *v)
{
    if ((*v->id && !v->is_exported) || has_other_id(run, v)) return false;
    char *note = run_note_read(run, "reissues"), *at = note;
    uint64_t number = next_number(&at);
    while (number && number != v->number) number = next_number(&at);
    mem_free(note);
    return number;
}

static bool has_published(const struct run_series *r, const char *run, const struct served_version *v)
{
    char note[NOTE_SIZE];
    return version_of_run(r, run) &&
           (run_note_begins_with(run, "version", name_version(note, v)) || has_reissued(run, v));
}

/* Skips the numbers of versions that were rolled back, because at an address only the number tells which run a
 * version belongs to. */
uint64_t runs_next_reissue(const struct run_series *r)
{
    const uint64_t of_served = *r->served ? version_of_run(r, r->served) : 0;
    return (of_served > r->version ? of_served : r->version) + 1;
}

enum status runs_announce_reissue(const char *run, uint64_t version, struct error *err)
{
    TRY(runs_note_reissue(run, version, "", err));
    if (has_reissued(run, &(struct served_version){.number = version})) return ST_OK;
    char *before = run_note_read(run, "reissues"), *note;
    struct buffer text = {0};
    buffer_printf(&text, "%s%" PRIu64 "\n", before ? before : "", version);
    mem_free(before);
    TRY(buffer_take(&text, &note, err));
    enum status st = run_note_write(run, "reissues", note, err);
    mem_free(note);
    return st;
}

static bool is_gone_from_address(const char *address, uint64_t number)
{
    struct bucket_index index;
    bool has_parts = false;
    const bool is_listed = bucket_index_read(address, &index, &(struct error){0}) == ST_OK;
    for (size_t i = 0; is_listed && i < index.objects.n; i++)
        has_parts |= bucket_name_parse(index.objects.v[i].name).part != NULL;
    const bool is_gone = has_parts && !bucket_index_version(&index, number);
    bucket_index_close(&index);
    return is_gone;
}

/* Whether the run's version is gone from a folder of versions that still has its shared files, or another version
 * has taken its number. */
static bool has_lost_version(const struct run_series *r, const char *run)
{
    char parts[PATH_MAX];
    struct served_version there;
    const uint64_t number = version_of_run(r, run);
    if (!number) return false;
    if (address_is(r->options->publish)) return is_gone_from_address(r->options->publish, number);
    if (!file_is_dir(runs_path(parts, r->options->publish, PARTS_FOLDER))) return false;
    snprintf(parts, sizeof parts, "%s/%" PRIu64, r->options->publish, number);
    served_read(r->options->publish, number, &there);
    return *there.id ? !has_published(r, run, &there) : !presence_may_exist(parts);
}

/* A number may be used again after a rollback, so the newest run that claims it has the version. */
bool runs_find_publisher(const struct run_series *r, const struct destination *d, uint64_t version, char out[PATH_MAX])
{
    struct served_version v;
    served_read(d->folder.dir, version, &v);
    v.number = version; /* a damaged version keeps its number too */
    for (uint64_t number = UINT64_MAX; step_back(r, &number, NULL) == ST_OK && number;)
        if (has_published(r, path_of_run(out, r, number), &v)) return true;
    return false;
}

static enum status find_live(struct run_series *r, const struct served_version *newest, struct error *err)
{
    memcpy(r->live, r->served, PATH_MAX);
    for (uint64_t number = UINT64_MAX; !*r->live || !has_published(r, r->live, newest);) {
        TRY(step_back(r, &number, err));
        *r->live = '\0';
        if (!number) break;
        path_of_run(r->live, r, number);
    }
    return ST_OK;
}

/* If r->source, the run to start from, is damaged, replaces it by the newest undamaged published run before it, if
 * there is one. */
static enum status avoid_damaged(struct run_series *r, struct error *err)
{
    r->is_unverified = false;
    if (!*r->source || stored_run_is_whole(r->source)) return ST_OK;
    const uint64_t of_damaged = version_of_run(r, r->source);
    memcpy(r->damaged, r->source, PATH_MAX);
    const bool is_live = file_is_same(r->live, r->damaged);
    *r->live = '\0';
    for (uint64_t number = UINT64_MAX;;) {
        TRY(step_back(r, &number, err));
        *r->source = '\0';
        if (!number) return ST_OK;
        const uint64_t version = version_of_run(r, path_of_run(r->source, r, number));
        if (!version || version >= of_damaged || !stored_run_is_whole(r->source)) continue;
        if (is_live) memcpy(r->live, r->source, PATH_MAX);
        return ST_OK;
    }
}

static enum status check_erasures_of(const char *run, struct error *err)
{
    const enum status st = *run ? stored_run_check_readable(run, err) : ST_OK;
    if (st == ST_OK) return ST_OK;
    error_wrap(err, st, "the erasures of %s are unknown", run);
    return error_hint(err, st,
                      "ask the owner to make the runs readable; "
                      "or use --force, and then repeat any mtps forget");
}

/* Refuses the retraining if it may lose erased ids, because a run that should supply them cannot be read. `mtps
 * forget` writes to all runs, so the others matter only if there is no r->source. */
static enum status check_erasures(struct run_series *r, struct error *err)
{
    char run[PATH_MAX];
    if (r->options->force) return ST_OK;
    enum status st = check_erasures_of(r->damaged, err);
    if (st == ST_OK) st = check_erasures_of(r->source, err);
    for (uint64_t number = UINT64_MAX; st == ST_OK && !*r->source && number;) {
        st = step_back(r, &number, err);
        if (st == ST_OK && number) st = check_erasures_of(path_of_run(run, r, number), err);
    }
    /* Clearing r->live keeps a refused retraining from publishing an earlier model again. */
    if (st != ST_OK) *r->live = '\0';
    return st;
}

/* Sets r->source to the newest run that was published before the served version, if there is one. It is for a
 * version whose own run is gone. */
static enum status find_ancestor(struct run_series *r, struct error *err)
{
    for (uint64_t number = UINT64_MAX;;) {
        TRY(step_back(r, &number, err));
        *r->source = '\0';
        if (!number) return ST_OK;
        const uint64_t version = version_of_run(r, path_of_run(r->source, r, number));
        if (version && version < r->version && !has_lost_version(r, r->source)) return ST_OK;
    }
}

/* Chooses the run that a new one starts from. Users roll back by removing the newest version, and its run must then
 * not live on in later models. The link `served` stays, so that the same files do not publish that run again. */
static enum status choose_source(struct run_series *r, struct error *err)
{
    struct served_version newest;
    TRY(runs_find_version(r, &newest, err));
    r->version = newest.number;
    if (r->version) TRY(find_live(r, &newest, err));
    const bool has_earlier_reissue = *r->live && !same_place(r->live, r->served) && has_reissued(r->live, &newest);
    r->is_rolled_back = r->version && *r->served && (version_of_run(r, r->served) > r->version || has_earlier_reissue);
    if (!*r->live && *r->served && has_lost_version(r, r->served)) r->is_rolled_back = true;
    const bool takes_live = *r->live && (r->is_rolled_back || !*r->served);
    memcpy(r->source, takes_live ? r->live : r->served, PATH_MAX);
    if (r->is_rolled_back && !*r->live) TRY(find_ancestor(r, err));
    /* A hot start verifies the embedding rows while it loads them, so they need not be read twice. */
    r->is_unverified = r->options->hot && *r->source && stored_run_leaves_only_rows_to_verify(r->source);
    if (!r->is_unverified) TRY(avoid_damaged(r, err));
    return check_erasures(r, err);
}

static enum status verify_source(struct run_series *r, struct error *err)
{
    if (!r->is_unverified) return ST_OK;
    TRY(avoid_damaged(r, err));
    return check_erasures(r, err);
}

bool runs_replace_damaged_source(struct run_series *r)
{
    struct error why;
    if (!r->is_unverified || avoid_damaged(r, &why) != ST_OK) return false;
    return r->has_lost_source = *r->damaged;
}

static void warn_of_source(const struct run_series *r)
{
    if (*r->damaged)
        log_line(LOG_WARN, "retrain",
                 "%s has no whole checkpoint, so --hot starts from %s; "
                 "the model lacks any later rows that data.train no longer has",
                 r->damaged, *r->source ? r->source : "no earlier run");
    else if (r->is_rolled_back)
        log_line(LOG_WARN, "retrain",
                 "the version of %s has been removed, so --hot starts from %s, "
                 "and lacks any later rows that data.train no longer has",
                 r->served, *r->source ? r->source : "no earlier run");
    else if (r->version && !*r->source && !*r->own_source)
        log_line(LOG_WARN, "retrain",
                 "--hot finds no run of the served version %llu in %s, so the new model "
                 "and its counters know only data.train; check --runs, and keep that folder",
                 (unsigned long long)r->version, r->options->runs);
}

/* ---- opening ---- */

/* Checks that a link is still a link. Some ways of copying, such as `scp -r`, replace it by the folder that it leads
 * to. */
static enum status check_link(const struct run_series *r, const char *name, struct error *err)
{
    char path[PATH_MAX];
    struct stat file;
    runs_path(path, r->options->runs, name);
    if (lstat(path, &file) != 0 || S_ISLNK(file.st_mode)) return ST_OK;
    error_set(err, ST_IO, "%s: this is a %s, but should be a link to a run", path,
              S_ISDIR(file.st_mode) ? "folder" : "file");
    return error_hint(
        err, ST_IO,
        "if a copy has replaced the links `current` and `served`, remove both; otherwise use another --runs");
}

/* Locks the folder, since two commands at a time would both continue from the same model. The file is the one that
 * earlier releases lock, so that they are kept out too. */
static enum status take_lock(struct run_series *r, struct error *err)
{
    TRY(file_mkdirs(r->options->runs, err));
    const enum status st = lock_take_named(r->options->runs, "lock", 0, &r->lock, err);
    if (st != ST_BUSY) return st;
    /* The error has a hint only if a living process holds the lock. */
    if (!*err->hint) return st;
    error_wrap(err, st, "another retrain.sh or mtps retrain is running here");
    return error_hint(err, st, "wait for it to finish");
}

/* Notes the size and the number of the training files, which show that a log has grown without preparing it for the
 * last run. Objects count as empty, and the training reports missing files. */
static void measure_files(struct run_series *r, const struct source_cfg *source)
{
    const char **files = NULL;
    size_t n = 0;
    uint64_t sum = 0, bytes;
    if (source->files.n && raw_expand(source, &files, &n, NULL) != ST_OK) n = 0;
    for (size_t i = 0; i < n; i++)
        if (file_size(files[i], &bytes, NULL) == ST_OK) sum += bytes;
    mem_free(files);
    snprintf(r->train_bytes, sizeof r->train_bytes, "%" PRIu64 " in %zu\n", sum, n);
}

/* Sets r->test_name to a hash of the test files' first bytes. The test reports any file that cannot be read. */
static void name_test(struct run_series *r, struct settings *s)
{
    const char *pattern = r->options->test, **files = NULL;
    const struct source_cfg test = scoring_test_files(s, &pattern, 1, "--test");
    uint64_t hash = 0, heads[LOG_FILE_HEADS];
    size_t n, n_heads;
    if (raw_expand(&test, &files, &n, NULL) != ST_OK) n = 0;
    for (size_t i = 0; i < n; i++)
        if (log_file_heads(files[i], heads, &n_heads, NULL) == ST_OK)
            hash = hash_bytes(heads, n_heads * sizeof *heads, hash);
    mem_free(files);
    snprintf(r->test_name, sizeof r->test_name, "%016" PRIx64 "\n", hash);
}

static enum status renew_note(const struct run_series *r, const char *run, struct retrain_config *c, struct error *err)
{
    const bool is_stale = is_published_here(r, run) && !has_todays_note(r, run) && older_run_has_settings(run, c);
    char path[PATH_MAX];
    if (!is_stale) return ST_OK;
    /* Without the file train_bytes, only the training can tell whether the data files have changed. */
    if (!presence_may_exist(runs_path(path, run, "train_bytes")))
        TRY(run_note_write(run, "train_bytes", r->train_bytes, err));
    return run_note_write(run, "settings", r->settings, err);
}

/* Renews the stored hash of the settings in the newest run and the served one, so that the same command still finds
 * them after an upgrade. */
static enum status renew_notes(const struct run_series *r, struct retrain_config *c, struct error *err)
{
    char newest[PATH_MAX];
    uint64_t number = UINT64_MAX;
    TRY(step_back(r, &number, err));
    if (number) TRY(renew_note(r, path_of_run(newest, r, number), c, err));
    return *r->served ? renew_note(r, r->served, c, err) : ST_OK;
}

enum status runs_open(struct run_series *r, struct retrain_config *c, struct error *err)
{
    const struct retrain_options *o = r->options = &c->options;
    char *config, hash[SHA256_HEX];
    r->config = c;
    r->began = clock_seconds();
    if (strlen(o->runs) > LONGEST_FOLDER)
        return error_set(err, ST_USAGE, "--runs %.200s: the path is too long", o->runs);
    TRY(take_lock(r, err));
    TRY(check_link(r, RUNS_CURRENT, err));
    TRY(check_link(r, "served", err));
    if (!address_is(o->publish)) TRY(file_mkdirs(o->publish, err));
    TRY(settle_announcement(r, err));
    follow_link(r, "served", r->served);
    TRY(settings_print(c->written, false, &config, err));
    bytes_sha256(config, strlen(config), hash);
    mem_free(config);
    snprintf(r->settings, sizeof r->settings, "%s %s\n", hash, o->publish);
    measure_files(r, &c->written->data.train);
    name_test(r, c->written);
    TRY(renew_notes(r, c, err));
    const char *from = c->written->hot_start.from;
    r->own_source = from && !c->lacks_source ? from : "";
    return choose_source(r, err);
}

void runs_close(struct run_series *r)
{
    lock_release(r->lock);
    r->lock = NULL;
}

/* ---- choosing a run ---- */

static bool is_exported(const struct destination *d, uint64_t version)
{
    char folder[PATH_MAX], sums[PATH_MAX];
    const struct bucket_version *object = bucket_index_version(&d->index, version);
    if (*d->address) return object && !object->generation;
    runs_path(sums, version_folder_version(&d->folder, version, folder), "SHA256SUMS");
    return presence_is_found(sums, "remove this old version yourself");
}

/* Removes a version if this run has published it. Only its id tells that, so one at an address is fetched. */
static enum status remove_if_of_run(const struct run_series *r, struct destination *d, uint64_t version,
                                    const char *run, struct error *err)
{
    char owner[PATH_MAX];
    const enum status st = destination_fetch(d, version, err);
    if (st != ST_OK && st != ST_DATA && st != ST_NOINPUT) return st;
    const bool is_own = runs_find_publisher(r, d, version, owner) && !strcmp(owner, run);
    return is_own ? destination_remove(d, version, err) : ST_OK;
}

/* Removes the versions that the run was exported again as (reissue.h). publish.keep spares exported versions, and
 * these may have users who are erased later. */
static enum status remove_reissues(const struct run_series *r, const char *run, struct error *err)
{
    struct destination d;
    char *note = version_of_run(r, run) ? run_note_read(run, "reissues") : NULL, *at = note;
    if (!note) return ST_OK;
    enum status st = destination_open(&d, r->options->publish, WRITER_REISSUE, err);
    for (uint64_t number; st == ST_OK && (number = next_number(&at));)
        if (number < r->version && is_exported(&d, number)) st = remove_if_of_run(r, &d, number, run, err);
    destination_close(&d);
    mem_free(note);
    return st;
}

/* Whether remove_old() would delete the older run that replaces a damaged one as the run to start from. */
static bool would_remove_stand_in(const struct run_series *r)
{
    char run[PATH_MAX];
    const uint64_t of_source = version_of_run(r, r->source);
    for (uint64_t number = r->number, n_newer = 1; number; n_newer++) {
        const uint64_t version = version_of_run(r, path_of_run(run, r, number));
        if (version && version < of_source) return n_newer >= r->options->keep;
        if (step_back(r, &number, NULL) != ST_OK) return true;
    }
    return false;
}

const char *runs_with_erasures(const struct run_series *r, char out[PATH_MAX])
{
    if (*r->source) return r->source;
    for (uint64_t number = UINT64_MAX; step_back(r, &number, NULL) == ST_OK && number;)
        if (stored_run_has_erased_ids(path_of_run(out, r, number))) return out;
    return NULL;
}

/* Removes the runs beyond --keep. The run that is about to begin counts among those that are kept. */
static enum status remove_old(const struct run_series *r, struct error *err)
{
    char run[PATH_MAX], path[PATH_MAX], room[PATH_MAX];
    const char *source = runs_with_erasures(r, room);
    const char *consequence = source ? "its run is kept until it is readable"
                                     : "its run is kept until it is readable, but its erasures are unknown, "
                                       "so repeat any mtps forget after this retraining";
    for (uint64_t number = r->number, n_newer = 1; number; n_newer++) {
        path_of_run(run, r, number);
        const bool is_hidden = presence_is_unreadable(run_dir_path(path, run, RUN_CHECKPOINTS), consequence);
        const bool stays = n_newer < r->options->keep || presence_may_be_same(run, r->served) ||
                           (source && presence_may_be_same(run, source));
        if (stays) {
            /* The run's whole folder may be unreadable, which must not stop the retraining. */
            runs_path(path, run, RUNS_CANDIDATE);
            if (!is_hidden || file_exists(path)) TRY(file_remove_tree(path, err));
        } else if (!is_hidden) {
            TRY(remove_reissues(r, run, err));
            TRY(remove_run(r, run, err));
        }
        TRY(step_back(r, &number, err));
    }
    return ST_OK;
}

bool runs_is_from_scratch(const struct run_series *r, uint64_t number)
{
    char run[PATH_MAX], path[PATH_MAX];
    json_t *file = json_load_file(run_dir_path(path, path_of_run(run, r, number), RUN_DECISIONS), 0, NULL);
    const bool is = json_object_get(json_object_get(file, "decisions"), RUNS_FROM_SCRATCH);
    json_decref(file);
    return is;
}

bool runs_was_worse(const struct run_series *r, uint64_t number)
{
    char run[PATH_MAX], path[PATH_MAX];
    return file_exists(runs_path(path, path_of_run(run, r, number), "comparison.txt")) && !version_of_run(r, run);
}

uint64_t runs_since_source(const struct run_series *r)
{
    const char *dash = strrchr(r->source, '-');
    const uint64_t of_source = dash ? bundle_version_of(dash + 1) : 0;
    return r->number > of_source ? r->number - of_source : 0;
}

/* Removes a run's folder if a kill has left it before its first file was complete, and returns whether the name is
 * free. */
static bool vacate(const char *run)
{
    char path[PATH_MAX];
    atomic_file_sweep_beside(runs_path(path, run, "train_bytes"));
    return rmdir(run) == 0 || lstat(run, &(struct stat){0}) != 0;
}

enum status runs_begin_another(struct run_series *r, struct error *err)
{
    r->is_new = true;
    if (would_remove_stand_in(r)) TRY(verify_source(r, err));
    TRY(remove_old(r, err));
    do path_of_run(r->current, r, ++r->number);
    while (!vacate(r->current));
    TRY(file_mkdirs(r->current, err));
    if (r->options->hot) warn_of_source(r);
    TRY(run_note_write(r->current, "train_bytes", r->train_bytes, err));
    TRY(run_note_write(r->current, "test_name", r->test_name, err));
    TRY(run_note_write(r->current, "settings", r->settings, err));
    return link_to_current(r, RUNS_CURRENT, err);
}

enum status runs_begin(struct run_series *r, struct error *err)
{
    if (r->is_new && !r->has_lost_source) return ST_MISMATCH;
    if (r->is_new) {
        TRY(remove_run(r, r->current, err));
        TRY(step_back(r, &r->number, err));
    }
    if (r->has_lost_source) TRY(check_erasures(r, err));
    return runs_begin_another(r, err);
}

/* Whether the current run has failed before its first checkpoint. It must not push a trained run out of those that are
 * kept. */
static bool is_abandoned(const struct run_series *r)
{
    return !stored_run_may_have_checkpoint(r->current) && !presence_may_be_same(r->current, r->served) &&
           !lock_is_held(r->current);
}

/* Whether the current run began otherwise than a new one would: as a hot start although --hot is not given, or,
 * unless it is published, from another run than r->source. */
static bool has_other_source(const struct run_series *r)
{
    char path[PATH_MAX];
    struct settings *then;
    struct error why;
    const bool is_hot = r->options->hot;
    if (runs_is_from_scratch(r, r->number)) return false;
    if (is_hot && (file_is_same(r->current, r->served) || file_is_same(r->current, r->source))) return false;
    if (settings_load(run_dir_path(path, r->current, RUN_CONFIG), NULL, 0, &then, &why) != ST_OK) return false;
    const char *from = then->hot_start.from ? then->hot_start.from : "";
    const char *slash = strrchr(from, '/');
    snprintf(path, sizeof path, "%.*s", slash ? (int)(slash - from) : 0, from);
    /* The user's own hot_start.from may be the link `served`, whereas --hot names the run behind it. */
    const bool is_own = same_place(from, r->own_source) && same_place_name(from, r->own_source);
    const bool began_hot = file_is_same(path, r->options->runs) && !is_own;
    const bool is_same = is_hot && *r->source ? file_is_same(from, r->source) : !began_hot;
    settings_destroy(then);
    return !is_same;
}

/* Whether the current run must not resume: it is damaged, or it was stopped before an erasure, and would learn those
 * ids again. */
static bool cannot_go_on(const struct run_series *r)
{
    char result[PATH_MAX], *path;
    struct ckpt *c = NULL;
    struct error why;
    if (file_is_same(r->current, r->damaged)) return true;
    if (!stored_run_may_have_checkpoint(r->current)) return false;
    if (ckpt_resolve(r->current, NULL, NULL, &path, &why) != ST_OK) return true;
    const bool is_erased = !file_exists(run_dir_path(result, r->current, RUN_RESULT)) &&
                           ckpt_open_to_load(path, &c, &why) == ST_OK && ckpt_read_state(c, &why) == ST_OK &&
                           ckpt_last_erasure(c).mark;
    ckpt_close(c);
    mem_free(path);
    return is_erased;
}

static bool seems_to_be_todays(const struct run_series *r)
{
    return run_note_begins_with(r->current, "train_bytes", r->train_bytes) &&
           (has_todays_note(r, r->current) ||
            (is_published_here(r, r->current) && older_run_differs_in_spelling(r->current, r->config)));
}

/* Prepares the current run to resume. An unfinished one will store today's spelling of its paths in its checkpoints,
 * so its file `settings` gets today's hash. */
static enum status resume_current(const struct run_series *r, struct error *err)
{
    char result[PATH_MAX];
    if (!has_todays_note(r, r->current) && !file_exists(run_dir_path(result, r->current, RUN_RESULT)))
        TRY(run_note_write(r->current, "settings", r->settings, err));
    return link_to_current(r, RUNS_CURRENT, err);
}

enum status runs_choose(struct run_series *r, bool *is_final, struct error *err)
{
    *is_final = false;
    for (r->number = UINT64_MAX;;) {
        TRY(step_back(r, &r->number, err));
        path_of_run(r->current, r, r->number);
        const bool is_todays = seems_to_be_todays(r);
        /* A run that resumes does not load the model of its hot start, and may have begun from a substitute for a
         * damaged one. */
        if (is_todays) TRY(verify_source(r, err));
        if (is_todays && !has_other_source(r) && !cannot_go_on(r)) return resume_current(r, err);
        if (!r->number || !is_abandoned(r)) break;
        TRY(remove_run(r, r->current, err));
    }
    TRY(runs_begin_another(r, err));
    *is_final = !r->is_unverified;
    return ST_OK;
}

/* ---- for other commands ---- */

/* Whether the run is one of a series of `mtps retrain`. `series` gets the folder above the run. */
static bool is_in_series(const char *run, char series[PATH_MAX])
{
    char path[PATH_MAX];
    const char *otherwise = "other runs of mtps retrain are left as they are";
    return realpath(runs_path(path, run, ".."), series) &&
           presence_is_found(runs_path(path, run, "train_bytes"), otherwise) &&
           presence_is_found(runs_path(path, series, "lock"), otherwise);
}

bool runs_is_in_series(const char *run)
{
    char series[PATH_MAX];
    return is_in_series(run, series);
}

double runs_tested_beside(const char *run)
{
    char series[PATH_MAX];
    if (!is_in_series(run, series)) return NAN;
    return runs_tested_until(&(struct run_series){.options = &(struct retrain_options){.runs = series}});
}

enum status runs_visit_with_others(const char *run, runs_visitor *visit, void *arg, struct error *err)
{
    char series[PATH_MAX], other[PATH_MAX], candidate[PATH_MAX];
    if (!is_in_series(run, series)) return visit(arg, run, false, err);
    struct run_series r = {.options = &(struct retrain_options){.runs = series}};
    enum status st = take_lock(&r, err);
    if (st == ST_OK) st = visit(arg, run, false, err);
    for (uint64_t number = UINT64_MAX; st == ST_OK;) {
        st = step_back(&r, &number, err);
        if (st != ST_OK || !number) break;
        path_of_run(other, &r, number);
        st = file_remove_tree(runs_path(candidate, other, RUNS_CANDIDATE), err);
        if (st == ST_OK && stored_run_may_have_checkpoint(other) && !file_is_same(other, run))
            st = visit(arg, other, true, err);
    }
    runs_close(&r);
    return st;
}

/* A cache elsewhere may serve other jobs, so it is left alone. */
void runs_trim_cache(const struct run_series *r)
{
    struct error why;
    char cache[PATH_MAX];
    struct catalog_trim trim = {.older_than_s = clock_seconds() - r->began + 1};
    runs_path(cache, r->options->runs, "cache");
    if (file_is_dir(cache) && catalog_trim(cache, &trim, &why) != ST_OK)
        log_line(LOG_WARN, "retrain", "old prepared data could not be removed: %s", why.text);
}
