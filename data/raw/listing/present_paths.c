#include "data/raw/listing/present_paths.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/file.h"
#include "common/config/config.h"
#include "common/config/print/diff.h"
#include "data/raw/listing/former_paths.h"
#include "data/raw/raw.h"

/* The run's config.yaml, or NULL if it is the checkpoint's text or cannot be read. */
static struct settings *read_newer(const char *config, const char *checkpoint)
{
    enum { MOST_BYTES = 64 << 20 };
    char path[PATH_MAX], *text;
    struct settings *run = NULL;
    struct error ignored;
    size_t bytes;
    snprintf(path, sizeof path, "%s/../../config.yaml", checkpoint);
    if (!strstr(checkpoint, "checkpoints/")) return NULL;
    if (file_read_all(path, &text, &bytes, MOST_BYTES, &ignored) != ST_OK) return NULL;
    const bool is_newer = strcmp(text, config) != 0 &&
                          settings_parse(text, path, NULL, 0, &run, &ignored) == ST_OK;
    mem_free(text);
    return is_newer ? run : NULL;
}

/* The files of a followed job may change without a move. */
static bool resumes(const struct settings *then, const struct settings *run)
{
    char *differences = NULL;
    size_t n = 0;
    struct error ignored;
    const enum status st =
        settings_diff_part(then, run, DIFF_BESIDE_FILES, &differences, &n, &ignored);
    mem_free(differences);
    return st == ST_OK && !n && !run->follow.enabled;
}

/* ---- taking the patterns of other settings ---- */

struct taking {
    struct settings *to; /* only its tree changes */
    const struct settings *from;
    bool (*accepts)(const struct source_cfg *own, const struct source_cfg *other);
};

/* False if the source keeps its own patterns. */
static bool take_patterns(const struct taking *t, const struct source_cfg *own,
                          const struct source_cfg *other, const char *key)
{
    if (!own->files.n || former_patterns_are_same(&own->files, &other->files))
        return false;
    if (!t->accepts(own, other)) return false;
    struct node *patterns = node_get(config_node(t->from, key), "files");
    return patterns && node_put(t->to->arena, config_node(t->to, key), "files",
                                patterns->at, patterns);
}

static bool take_all_patterns(const struct taking *t)
{
    const struct data_cfg *a = &t->to->data, *b = &t->from->data;
    bool has_taken = take_patterns(t, &a->train, &b->train, "data.train");
    has_taken |= take_patterns(t, &a->valid.source, &b->valid.source, "data.valid");
    for (size_t j = 0; j < a->n_joins && j < b->n_joins; j++) {
        char key[40];
        snprintf(key, sizeof key, "data.joins.%zu", j);
        has_taken |= take_patterns(t, &a->joins[j].source, &b->joins[j].source, key);
    }
    /* A resume takes any test files, so other ones alone are no move. */
    if (has_taken) take_patterns(t, &a->eval, &b->eval, "data.eval");
    return has_taken;
}

static bool is_respelt(const struct source_cfg *own, const struct source_cfg *other)
{
    return former_patterns_name_same(&own->files, &other->files);
}

enum status present_paths_keep_spelling(const char *config, const struct settings *now,
                                        char **out, struct error *err)
{
    struct settings *then = NULL, *copy = NULL;
    char *text;
    *out = NULL;
    TRY(settings_print(now, false, &text, err));
    enum status st = settings_parse(config, now->run_dir, NULL, 0, &then, err);
    if (st == ST_OK) st = settings_parse(text, now->run_dir, NULL, 0, &copy, err);
    if (st == ST_OK && take_all_patterns(&(struct taking){copy, then, is_respelt}))
        st = settings_print(copy, false, out, err);
    settings_destroy(copy);
    settings_destroy(then);
    mem_free(text);
    return st;
}

static bool finds_files(UNUSED const struct source_cfg *own,
                        const struct source_cfg *other)
{
    const char **files;
    size_t n;
    if (raw_expand(other, &files, &n, NULL) != ST_OK) return false;
    mem_free((void *)files);
    return true;
}

enum status present_paths_parse(const char *config, const char *path,
                                const char *const *sets, size_t n_sets,
                                struct settings **out, struct error *err)
{
    struct settings *then = NULL, *run = read_newer(config, path);
    char *moved = NULL;
    enum status st = run ? settings_parse(config, path, NULL, 0, &then, err) : ST_OK;
    if (st == ST_OK && run && resumes(then, run) &&
        take_all_patterns(&(struct taking){then, run, finds_files}))
        st = settings_print(then, false, &moved, err);
    if (st == ST_OK)
        st = settings_parse(moved ? moved : config, path, sets, n_sets, out, err);
    mem_free(moved);
    settings_destroy(then);
    settings_destroy(run);
    return st;
}
