/* The i-th file is RUN/counted/i/NAME, since its name may tell its format. */
#include "cli/retrain/counted.h"

#include <stdio.h>
#include <string.h>

#include "cli/retrain/candidate.h"
#include "cli/retrain/runs.h"
#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "data/raw/raw.h"

#define COUNTED "counted"

static const char *folder_of(char out[PATH_MAX], const char *run, size_t i)
{
    char name[48];
    snprintf(name, sizeof name, COUNTED "/%zu", i);
    return runs_path(out, run, name);
}

static enum status keep_file(const char *run, size_t i, const char *file,
                             struct error *err)
{
    char folder[PATH_MAX], copy[PATH_MAX];
    const char *slash = strrchr(file, '/');
    TRY(file_mkdirs(folder_of(folder, run, i), err));
    return candidate_copy_file(file, runs_path(copy, folder, slash ? slash + 1 : file),
                               err);
}

enum status counted_keep(const char *run, const struct source_cfg *test,
                         struct error *err)
{
    char path[PATH_MAX];
    const char **files;
    size_t n;
    TRY(file_remove_tree(runs_path(path, run, COUNTED), err));
    if (!test || address_is(test->files.v[0])) return ST_OK;
    TRY(raw_expand(test, &files, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) st = keep_file(run, i, files[i], err);
    mem_free(files);
    return st;
}

enum status counted_list(const char *run, struct arena *arena, struct list_cfg *out,
                         struct error *err)
{
    char folder[PATH_MAX];
    *out = (struct list_cfg){0};
    while (file_is_dir(folder_of(folder, run, out->n))) out->n++;
    ARENA_ARRAY(arena, out->v, out->n + 1);
    for (size_t i = 0; out->v && i < out->n; i++) {
        const char **names;
        size_t n;
        TRY(file_list(folder_of(folder, run, i), &names, &n, err));
        out->v[i] = arena_printf(arena, "%s/%s", folder, n ? names[0] : "");
        mem_free(names);
    }
    return arena_status(arena, "the counted test files", err);
}
