/* Keeps copies of the counted test files. The i-th is RUN/counted/i/NAME, since its name may tell its format. The
 * copy of side table j is in RUN/counted/table-j, as a followed job would keep it. */
#include "cli/retrain/counted.h"

#include <stdio.h>
#include <string.h>

#include "cli/retrain/candidate.h"
#include "cli/retrain/runs.h"
#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "data/prepared/follow/joins/copies.h"
#include "data/prepared/identity/log_file.h"
#include "data/raw/raw.h"

#define COUNTED "counted"
#define TABLE COUNTED "/table-"

static const char *folder_of(char out[PATH_MAX], const char *run, const char *prefix, size_t i)
{
    char name[48];
    snprintf(name, sizeof name, "%s%zu", prefix, i);
    return runs_path(out, run, name);
}

static enum status keep_file(const char *run, size_t i, const char *file, struct error *err)
{
    char folder[PATH_MAX], copy[PATH_MAX];
    const char *slash = strrchr(file, '/');
    TRY(file_mkdirs(folder_of(folder, run, COUNTED "/", i), err));
    return candidate_copy_file(file, runs_path(copy, folder, slash ? slash + 1 : file), err);
}

/* Copies side table j into the run directory. It skips an event log, which is too large, and a table of lists
 * (`items`), for which the statistics in the checkpoint are enough. */
static enum status keep_table(const struct settings *s, size_t j, struct error *err)
{
    const struct source_cfg *source = &s->data.joins[j].source;
    char folder[PATH_MAX], hash[COPY_HASH_TEXT];
    struct text_list files;
    if (s->data.joins[j].events.given || source->items.given || source_is_command(source) ||
        address_is(source->files.v[0]))
        return ST_OK;
    TRY(raw_expand(source, &files.v, &files.n, err));
    const enum status st = copies_make(folder_of(folder, s->run_dir, TABLE, j), files, hash, err);
    mem_free(files.v);
    return st;
}

enum status counted_keep(const struct settings *s, const struct source_cfg *test, struct error *err)
{
    char path[PATH_MAX];
    const char *run = s->run_dir, **files;
    size_t n;
    TRY(file_remove_tree(runs_path(path, run, COUNTED), err));
    if (!test || address_is(test->files.v[0])) return ST_OK;
    TRY(raw_expand(test, &files, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) st = keep_file(run, i, files[i], err);
    mem_free(files);
    for (size_t j = 0; st == ST_OK && j < s->data.n_joins; j++) st = keep_table(s, j, err);
    return st;
}

/* Extends the path of a folder by its only entry. */
static enum status descend(char path[PATH_MAX], struct error *err)
{
    char folder[PATH_MAX];
    const char **names;
    size_t n;
    snprintf(folder, sizeof folder, "%s", path);
    TRY(file_list(folder, &names, &n, err));
    if (n) runs_path(path, folder, names[0]);
    mem_free(names);
    return n ? ST_OK : error_set(err, ST_NOINPUT, "%.500s: its file is gone", folder);
}

/* Lists the copied test files in order. Each is the only file somewhere below one of the folders dir/0, dir/1, ... */
static enum status list_numbered(const char *dir, struct arena *arena, struct list_cfg *out, struct error *err)
{
    char path[PATH_MAX], pattern[2 * PATH_MAX];
    for (out->n = 0;; out->n++) {
        bool found;
        TRY(presence_find_dir(folder_of(path, dir, "", out->n), &found, err));
        if (!found) break;
    }
    ARENA_ARRAY(arena, out->v, out->n + 1);
    for (size_t i = 0; out->v && i < out->n; i++) {
        for (folder_of(path, dir, "", i); file_is_dir(path);) TRY(descend(path, err));
        log_file_pattern(path, pattern);
        out->v[i] = arena_strdup(arena, pattern);
    }
    return arena_status(arena, "the counted test files", err);
}

enum status counted_list(const char *run, struct arena *arena, struct list_cfg *out, struct error *err)
{
    char folder[PATH_MAX];
    *out = (struct list_cfg){0};
    return list_numbered(runs_path(folder, run, COUNTED), arena, out, err);
}

enum status counted_attach_tables(const char *run, struct settings *s, struct error *err)
{
    char folder[PATH_MAX], first[PATH_MAX];
    for (size_t j = 0; j < s->data.n_joins; j++) {
        struct source_cfg *source = &s->data.joins[j].source;
        if (!presence_may_be_dir(folder_of(folder, run, TABLE, j))) continue;
        while (!presence_may_be_dir(folder_of(first, folder, "", 0))) TRY(descend(folder, err));
        TRY(list_numbered(folder, s->arena, &source->files, err));
        source->as_listed = true;
    }
    return ST_OK;
}
