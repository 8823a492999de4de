#include "data/raw/listing/present_paths.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "common/base/text/raw_text.h"
#include "common/config/config.h"
#include "common/config/print/diff.h"
#include "common/store/run_dir.h"
#include "data/raw/listing/former_paths.h"
#include "data/raw/raw.h"

/* Parses the config.yaml of the run that a checkpoint belongs to. Returns NULL if its text equals `config`, the
 * checkpoint's own configuration, or if it cannot be read. */
static struct settings *read_newer(const char *config, const char *checkpoint)
{
    enum { MOST_BYTES = 64 << 20 };
    char path[PATH_MAX], *text;
    struct settings *run = NULL;
    struct error ignored;
    size_t bytes;
    snprintf(path, sizeof path, "%s/../../" RUN_CONFIG, checkpoint);
    if (!strstr(checkpoint, RUN_CHECKPOINTS "/")) return NULL;
    if (file_read_all(path, &text, &bytes, MOST_BYTES, &ignored) != ST_OK) return NULL;
    const bool is_newer = strcmp(text, config) != 0 && settings_parse(text, path, NULL, 0, &run, &ignored) == ST_OK;
    mem_free(text);
    return is_newer ? run : NULL;
}

/* Whether the run's config.yaml differs from the checkpoint's settings `then` in nothing but the data files, which
 * means that these have moved. It is always false for a followed job, which may be given other files without any
 * move. */
static bool resumes(const struct settings *then, const struct settings *run)
{
    char *differences = NULL;
    size_t n = 0;
    struct error ignored;
    const enum status st = settings_diff_part(then, run, DIFF_BESIDE_FILES, &differences, &n, &ignored);
    mem_free(differences);
    return st == ST_OK && !n && !run->follow.enabled;
}

/* Replaces one source's file patterns in `then`, the checkpoint's settings, by those in the run's config.yaml.
 * Returns false, and changes nothing, if they are the same or the new ones find no files. */
static bool take_patterns(struct settings *then, const struct source_cfg *old, const struct settings *run,
                          const struct source_cfg *now, const char *key)
{
    const char **files;
    size_t n;
    if (!old->files.n || former_patterns_are_same(&old->files, &now->files)) return false;
    if (raw_expand(now, &files, &n, NULL) != ST_OK) return false;
    mem_free((void *)files);
    struct node *patterns = node_get(config_node(run, key), "files");
    return patterns && node_put(then->arena, config_node(then, key), "files", patterns->at, patterns);
}

static bool take_all_patterns(struct settings *then, const struct settings *run)
{
    const struct data_cfg *a = &then->data, *b = &run->data;
    bool has_moved = take_patterns(then, &a->train, run, &b->train, "data.train");
    has_moved |= take_patterns(then, &a->valid.source, run, &b->valid.source, "data.valid");
    for (size_t j = 0; j < a->n_joins; j++) {
        char key[40];
        snprintf(key, sizeof key, "data.joins.%zu", j);
        has_moved |= take_patterns(then, &a->joins[j].source, run, &b->joins[j].source, key);
    }
    /* The checkpoint's data.eval gets the run's present file patterns only if other data files have moved too. If
     * only the test files differ, the user has probably resumed with other test files, and the old ones have not
     * moved. */
    if (has_moved) take_patterns(then, &a->eval, run, &b->eval, "data.eval");
    return has_moved;
}

enum status present_paths_parse(const char *config, const char *path, const char *const *sets, size_t n_sets,
                                struct settings **out, struct error *err)
{
    struct settings *then = NULL, *run = read_newer(config, path);
    char *moved = NULL;
    enum status st = run ? settings_parse(config, path, NULL, 0, &then, err) : ST_OK;
    if (st == ST_OK && run && resumes(then, run) && take_all_patterns(then, run))
        st = settings_print(then, false, &moved, err);
    if (st == ST_OK) st = settings_parse(moved ? moved : config, path, sets, n_sets, out, err);
    mem_free(moved);
    settings_destroy(then);
    settings_destroy(run);
    return st;
}

/* ---- from another folder ---- */

void log_file_pattern(const char *path, char out[2 * PATH_MAX])
{
    bool escapes = strpbrk(path, "*?[") != NULL;
    for (const char *c = path; *c && c < path + PATH_MAX - 1; *out++ = *c++)
        if (escapes && strchr("*?[\\", *c)) *out++ = '\\';
    *out = '\0';
}

bool present_paths_is_relative(const char *path)
{
    return path && *path != '/' && !address_is(path) && strcmp(path, SOURCE_STREAM) != 0;
}

const char *present_paths_pattern(struct arena *arena, const char *folder, const char *item, UNUSED size_t place)
{
    char escaped[2 * PATH_MAX];
    if (!present_paths_is_relative(item)) return item;
    log_file_pattern(folder, escaped);
    return arena_printf(arena, "%s/%s", escaped, item);
}

/* Resolves word number `place` of a data.command against `folder`, if the word is a relative path of a file that
 * exists there. The first word is left alone if it has no slash, since that program is found through PATH. */
const char *present_paths_word(struct arena *arena, const char *folder, const char *item, size_t place)
{
    if (!present_paths_is_relative(item) || (!place && !strchr(item, '/'))) return item;
    const char *path = arena_printf(arena, "%s/%s", folder, item);
    return path && (!file_exists(path) || file_is_dir(path)) ? item : path;
}

static void anchor_list(struct settings *s, struct list_cfg *list, present_paths_item *anchor)
{
    if (!list->n || (list->at.file && !strcmp(list->at.file, "--set"))) return;
    const char **items = arena_take(s->arena, list->n + 1, sizeof *items);
    for (size_t i = 0; items && i < list->n; i++) items[i] = anchor(s->arena, s->home, list->v[i], i);
    if (items) list->v = items;
}

static void anchor_source(struct settings *s, struct source_cfg *source)
{
    anchor_list(s, &source->files, present_paths_pattern);
    anchor_list(s, &source->command, present_paths_word);
}

enum status present_paths_anchor(struct settings *s, const char *home, struct error *err)
{
    if (!home || file_is_same(home, ".")) return ST_OK;
    if (!(s->home = arena_strdup(s->arena, home))) return config_no_memory(err);
    anchor_source(s, &s->data.train);
    anchor_source(s, &s->data.valid.source);
    anchor_source(s, &s->data.eval);
    for (size_t j = 0; j < s->data.n_joins; j++) anchor_source(s, &s->data.joins[j].source);
    return arena_status(s->arena, "the paths of a run", err);
}

bool present_paths_are_anchored(const struct list_cfg *now, const struct list_cfg *stored)
{
    bool are = now->n == stored->n && now->at.file && stored->at.file && !strcmp(now->at.file, stored->at.file);
    for (size_t i = 0; are && i < now->n; i++) are = raw_text_ends_with(now->v[i], stored->v[i]);
    return are;
}
