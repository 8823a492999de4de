#include "cli/retrain/run_place.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/retrain/older_run.h"
#include "cli/retrain/runs.h"
#include "common/base/os/address.h"
#include "common/base/os/same_place.h"
#include "common/store/sha256.h"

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

bool run_place_is(const char *run, const char *note, const char *place)
{
    char stored[PATH_MAX], folder[PATH_MAX], path[PATH_MAX];
    const char *space = strchr(note, ' ');
    /* The script of release 0.7.0 wrote the two numbers of cksum in place of the hash. */
    if (space && space - note < SHA256_HEX - 1) space = strchr(space + 1, ' ');
    const char *end = space ? strrchr(space, '\n') : NULL;
    if (!end) return false;
    snprintf(stored, sizeof stored, "%.*s", (int)(end - space - 1), space + 1);
    if (same_place(stored, place)) return true;
    return *stored != '/' && !address_is(stored) && find_working_folder(run, folder) &&
           same_place(runs_path(path, folder, stored), place);
}
