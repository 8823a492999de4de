/* Which run has published which version (runs.h). */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/retrain/runs_impl.h"
#include "cli/retrain/run_note.h"
#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/base/os/shared_file.h"
#include "serve/versions/destination.h"

/* Returns the numbers in the text of a run's file, which may be NULL, one by one, and then 0. */
static uint64_t next_number(char **at)
{
    return *at ? strtoull(*at, at, 10) : 0;
}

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
    return runs_link_to_current(r, "next", err);
}

enum status runs_mark_served(const struct run_series *r, struct error *err)
{
    char next[PATH_MAX], served[PATH_MAX];
    const char *dir = r->options->runs;
    if (shared_file_rename(runs_path(next, dir, "next"), runs_path(served, dir, "served")))
        return file_error(ST_IO, err, "cannot create it", served);
    return file_fsync(dir, err);
}

enum status runs_settle_announcement(const struct run_series *r, struct error *err)
{
    char run[PATH_MAX], path[PATH_MAX], note[NOTE_SIZE];
    struct served_version newest;
    runs_follow_link(r, "next", run);
    if (!*run) return ST_OK;
    TRY(runs_find_version(r, &newest, err));
    if (run_note_begins_with(run, "version", name_version(note, &newest))) return runs_mark_served(r, err);
    if (unlink(runs_path(path, r->options->runs, "next")) == 0) return ST_OK;
    return file_error(ST_IO, err, "cannot remove it", path);
}

bool runs_served_is_unchanged(const struct run_series *r)
{
    return *r->served && !*r->damaged && runs_has_todays_note(r, r->served);
}

uint64_t runs_version_of_run(const struct run_series *r, const char *run)
{
    char *version = runs_is_published_here(r, run) ? run_note_read(run, "version") : NULL;
    const uint64_t number = version ? strtoull(version, NULL, 10) : 0;
    mem_free(version);
    return number;
}

static const char *name_reissue(char out[NOTE_SIZE], uint64_t version)
{
    snprintf(out, NOTE_SIZE, "reissue-%" PRIu64, version);
    return out;
}

/* Whether the version's id differs from the one that the run recorded when it was exported again under that number.
 * If so, another export has reused the number after a rollback. */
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

bool runs_has_reissued(const char *run, const struct served_version *v)
{
    if ((*v->id && !v->is_exported) || has_other_id(run, v)) return false;
    char *note = run_note_read(run, "reissues"), *at = note;
    uint64_t number = next_number(&at);
    while (number && number != v->number) number = next_number(&at);
    mem_free(note);
    return number;
}

bool runs_has_published(const struct run_series *r, const char *run, const struct served_version *v)
{
    char note[NOTE_SIZE];
    return runs_version_of_run(r, run) &&
           (run_note_begins_with(run, "version", name_version(note, v)) || runs_has_reissued(run, v));
}

/* Returns the number for a version that exports the served model again. It is also above the number of a version
 * that the user has deleted to roll back. That number is not reused, because in object storage only the number tells
 * which run has published a version. */
uint64_t runs_next_reissue(const struct run_series *r)
{
    const uint64_t of_served = *r->served ? runs_version_of_run(r, r->served) : 0;
    return (of_served > r->version ? of_served : r->version) + 1;
}

enum status runs_announce_reissue(const char *run, uint64_t version, struct error *err)
{
    TRY(runs_note_reissue(run, version, "", err));
    if (runs_has_reissued(run, &(struct served_version){.number = version})) return ST_OK;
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

bool runs_has_lost_version(const struct run_series *r, const char *run)
{
    char parts[PATH_MAX];
    struct served_version there;
    const uint64_t number = runs_version_of_run(r, run);
    if (!number) return false;
    if (address_is(r->options->publish)) return is_gone_from_address(r->options->publish, number);
    if (!file_is_dir(runs_path(parts, r->options->publish, PARTS_FOLDER))) return false;
    snprintf(parts, sizeof parts, "%s/%" PRIu64, r->options->publish, number);
    served_read(r->options->publish, number, &there);
    return *there.id ? !runs_has_published(r, run, &there) : !presence_may_exist(parts);
}

/* Finds the run that has published this version. The newest runs are tried first, because after a rollback an older
 * run may have published a version with the same number. */
bool runs_find_publisher(const struct run_series *r, const struct destination *d, uint64_t version, char out[PATH_MAX])
{
    struct served_version v;
    served_read(d->folder.dir, version, &v);
    v.number = version; /* needed if the version is damaged, and could not be read */
    for (uint64_t number = UINT64_MAX; runs_step_back(r, &number, NULL) == ST_OK && number;)
        if (runs_has_published(r, runs_path_of(out, r, number), &v)) return true;
    return false;
}

static bool is_exported(const struct destination *d, uint64_t version)
{
    char folder[PATH_MAX], sums[PATH_MAX];
    const struct bucket_version *object = bucket_index_version(&d->index, version);
    if (*d->address) return object && !object->generation;
    runs_path(sums, version_folder_version(&d->folder, version, folder), "SHA256SUMS");
    return presence_is_found(sums, "remove this old version yourself");
}

/* Removes a published version, but only if `run` has published it. That is told by the id inside the bundle, so a
 * version in object storage is downloaded first. */
static enum status remove_if_of_run(const struct run_series *r, struct destination *d, uint64_t version,
                                    const char *run, struct error *err)
{
    char owner[PATH_MAX];
    const enum status st = destination_fetch(d, version, err);
    if (st != ST_OK && st != ST_DATA && st != ST_NOINPUT) return st;
    const bool is_own = runs_find_publisher(r, d, version, owner) && !strcmp(owner, run);
    return is_own ? destination_remove(d, version, err) : ST_OK;
}

enum status runs_remove_reissues(const struct run_series *r, const char *run, struct error *err)
{
    struct destination d;
    char *note = runs_version_of_run(r, run) ? run_note_read(run, "reissues") : NULL, *at = note;
    if (!note) return ST_OK;
    enum status st = destination_open(&d, r->options->publish, WRITER_REISSUE, err);
    for (uint64_t number; st == ST_OK && (number = next_number(&at));)
        if (number < r->version && is_exported(&d, number)) st = remove_if_of_run(r, &d, number, run, err);
    destination_close(&d);
    mem_free(note);
    return st;
}
