#include "cli/retrain/run_note.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/retrain/runs.h"
#include "cli/upgrade/older_run.h"
#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/base/os/same_place.h"
#include "common/store/sha256.h"

enum status run_note_write(const char *dir, const char *name, const char *text, struct error *err)
{
    char path[PATH_MAX];
    return file_write_atomic(runs_path(path, dir, name), text, strlen(text), err);
}

char *run_note_read(const char *dir, const char *name)
{
    char path[PATH_MAX], *note;
    size_t n;
    struct error why;
    runs_path(path, dir, name);
    if (file_read_all(path, &note, &n, 1 << 16, &why) == ST_OK) return note;
    /* Warns only if the file is there but cannot be read. If the run's whole folder is unreadable, that gets one
     * warning elsewhere. */
    if (file_exists(path)) presence_warn(&why, "without this note, the run may be repeated, even after a rollback");
    return NULL;
}

bool run_note_begins_with(const char *dir, const char *name, const char *text)
{
    char *note = run_note_read(dir, name);
    bool does = note && !strncmp(note, text, strlen(text));
    mem_free(note);
    return does;
}

/* Finds the folder in which the run was trained: the one above it from which its relative run_dir leads to it. */
static bool find_working_folder(const char *run, char out[PATH_MAX])
{
    char path[PATH_MAX];
    struct settings *s = older_run_settings(run);
    bool is_found = false;
    if (s && *s->run_dir != '/' && realpath(run, out))
        for (char *slash; !is_found && (slash = strrchr(out, '/'));) {
            *slash = '\0';
            is_found = same_place(runs_path(path, out, s->run_dir), run);
        }
    settings_destroy(s);
    return is_found;
}

/* Takes the folder or address of the versions from the text of a run's file `settings`. */
static bool parse_place(const char *note, char out[PATH_MAX])
{
    const char *space = older_run_end_of_hash(note, SHA256_HEX - 1);
    const char *end = space ? strrchr(space, '\n') : NULL;
    if (end) snprintf(out, PATH_MAX, "%.*s", (int)(end - space - 1), space + 1);
    return end != NULL;
}

bool run_note_find_place(const char *run, const struct settings *s, char out[PATH_MAX])
{
    char stored[PATH_MAX], folder[PATH_MAX];
    char *note = run_note_read(run, "settings");
    snprintf(stored, sizeof stored, "%s", s->follow.publish ? s->follow.publish : "");
    const bool is_named = (note && parse_place(note, stored)) || *stored;
    mem_free(note);
    const bool has_folder = is_named && find_working_folder(run, folder);
    if (!is_named || (!has_folder && !same_place(s->run_dir, run))) return false;
    const bool is_relative = *stored != '/' && !address_is(stored);
    if (is_relative && has_folder)
        runs_path(out, folder, stored);
    else
        memcpy(out, stored, PATH_MAX);
    /* A relative path of the versions is usable only if the folder in which the run was started is known. Resolved
     * from another folder, it might lead to another job's versions. */
    return has_folder || !is_relative;
}

bool run_note_names_place(const char *run, const char *note, const char *place)
{
    char stored[PATH_MAX], folder[PATH_MAX], path[PATH_MAX];
    if (!parse_place(note, stored)) return false;
    if (same_place(stored, place)) return true;
    return *stored != '/' && !address_is(stored) && find_working_folder(run, folder) &&
           same_place(runs_path(path, folder, stored), place);
}
