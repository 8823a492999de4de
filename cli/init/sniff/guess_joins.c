/* Side tables, by a column that the rows have, too: those asked for, else those that stand beside
 * the rows and belong to them by their names. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "common/base/os/file.h"

enum { MAX_SIDES = 2 };

/* A side table to look at; key NULL: its first column. */
struct side {
    struct list_cfg files;
    const char *key;
};

enum status guess_copy_files(struct guess *g, const struct list_cfg *files,
                             struct list_cfg *out, struct error *err)
{
    const char **v = arena_take(g->arena, files->n + 1, sizeof *v);
    if (!v) return guess_no_memory(err);
    for (size_t i = 0; i < files->n; i++)
        if (!(v[i] = arena_strdup(g->arena, files->v[i]))) return guess_no_memory(err);
    *out = (struct list_cfg){v, files->n, {0}};
    return ST_OK;
}

static bool has_name(const struct list_cfg *names, const char *name)
{
    for (size_t i = 0; i < names->n; i++)
        if (!strcmp(names->v[i], name)) return true;
    return false;
}

/* Ali-CCP's common features: their index, how many there are, the features. */
static enum status name_common(struct guess *g, struct join_cfg *join, struct error *err)
{
    const char **names = arena_take(g->arena, 2, sizeof *names);
    if (!names) return guess_no_memory(err);
    names[0] = join->key.text;
    names[1] = "common_feature_count";
    join->source.columns = (struct list_cfg){names, 2, {0}};
    return ST_OK;
}

static enum status look_at_join(struct guess *g, const struct side *side,
                                struct join_cfg *join, bool *listed, struct error *err)
{
    static const char *const nothing[] = {""};
    const struct guess_request plain = {0};
    const char *file = side->files.v[0];
    bool clean;
    join->source = (struct source_cfg){.files = side->files,
                                       .delimiter = "",
                                       .values = &g->data.values,
                                       .missing = {(const char **)nothing, 1, {0}}};
    TRY(guess_source(g, &join->source, &plain, &clean, err));
    const struct list_cfg *names = &join->source.columns;
    join->key.text = side->key ? side->key : names->n ? names->v[0] : "";
    *listed = true;
    if (join->source.format == SOURCE_ALICCP) return name_common(g, join, err);
    if (source_is_sparse(join->source.format))
        return error_set(err, ST_USAGE, "%s: slot text is no side table", file);
    if (!has_name(names, join->key.text)) {
        error_set(err, ST_USAGE, "--join: %s has no column '%s'", file, join->key.text);
        return error_hint(err, ST_USAGE, "its first columns are: %s%s%s", names->v[0],
                          names->n > 1 ? ", " : "", names->n > 1 ? names->v[1] : "");
    }
    *listed = !clean || g->names_listed;
    if (!*listed) join->source.columns = (struct list_cfg){0};
    return ST_OK;
}

/* Room for large tables while they grow: the default is for those below a third of it. */
static void add_memory(struct guess *g, const struct side *side)
{
    for (size_t i = 0; i < side->files.n; i++) {
        uint64_t bytes = 0;
        if (file_size(side->files.v[i], &bytes, NULL) == ST_OK)
            g->data.join_memory += 3 * bytes;
    }
}

/* ---- those asked for ---- */

/* FILE:KEY. The key is a column of both. */
static enum status parse_join(struct guess *g, const char *text, struct side *side,
                              struct error *err)
{
    const char *colon = strrchr(text, ':');
    if (!colon || colon == text || !colon[1])
        return error_set(err, ST_USAGE, "--join '%s': FILE:KEY is expected", text);
    side->key = arena_strdup(g->arena, colon + 1);
    const char *file = arena_strndup(g->arena, text, (size_t)(colon - text));
    if (!side->key || !file) return guess_no_memory(err);
    return guess_copy_files(g, &(struct list_cfg){&file, 1, {0}}, &side->files, err);
}

/* ---- those beside the rows ---- */

/* RecBole's NAME.user and NAME.item of NAME.inter or NAME.train.inter, with what stands behind it
 * (.gz) or without. */
static enum status find_atomic(struct guess *g, const char *path, struct side *sides,
                               size_t *n, struct error *err)
{
    static const char *const ends[] = {".user", ".item"};
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    const char *end = strstr(name, ".inter");
    if (!end || !g->typed) return ST_OK;
    const char *part = memrchr(name, '.', (size_t)(end - name));
    for (size_t k = 0; k < 2; k++) {
        const char *file = NULL;
        for (size_t way = 0; way < 4 && (!file || !file_exists(file)); way++) {
            const char *stop = way & 2 && part ? part : end;
            file = guess_print(g, "%.*s%s%s", (int)(stop - path), path, ends[k],
                               way & 1 ? "" : end + strlen(".inter"));
            if (!file) return guess_no_memory(err);
        }
        if (!file_exists(file)) continue;
        TRY(guess_copy_files(g, &(struct list_cfg){&file, 1, {0}}, &sides[*n].files,
                             err));
        sides[(*n)++].key = NULL;
    }
    return ST_OK;
}

/* Ali-CCP's common_features_train.csv of sample_skeleton_train.csv; rows to evaluate on have
 * theirs. */
static enum status find_common(struct guess *g, const char *path, struct side *side,
                               struct error *err)
{
    static const char rows[] = "sample_skeleton";
    const char *at = strstr(path, rows);
    const char *file = at ? guess_print(g, "%.*scommon_features%s", (int)(at - path),
                                        path, at + sizeof rows - 1)
                          : "";
    if (!file) return guess_no_memory(err);
    if (!*file || !file_exists(file) || has_name(&side->files, file)) return ST_OK;
    const char **v = arena_take(g->arena, side->files.n + 1, sizeof *v);
    if (!v) return guess_no_memory(err);
    if (side->files.n) memcpy(v, side->files.v, side->files.n * sizeof *v);
    v[side->files.n++] = file;
    side->files.v = v;
    side->key = "common_feature_index";
    return ST_OK;
}

static enum status find_beside(struct guess *g, const struct source_cfg *source,
                               struct side *sides, size_t *n, struct error *err)
{
    const char **files;
    size_t n_files;
    if (!source->files.n) return ST_OK;
    TRY(raw_expand(source, &files, &n_files, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n_files; i++) {
        if (source->format == SOURCE_ALICCP)
            st = find_common(g, files[i], &sides[0], err);
        else if (!*n)
            st = find_atomic(g, files[i], sides, n, err);
    }
    if (source->format == SOURCE_ALICCP) *n = sides[0].files.n > 0;
    mem_free(files);
    return st;
}

enum status guess_joins(struct guess *g, const struct guess_request *q, struct error *err)
{
    size_t n = q->joins.n, room = n > MAX_SIDES ? n : MAX_SIDES;
    struct side *sides = arena_take(g->arena, room, sizeof *sides);
    g->data.joins = arena_take(g->arena, room, sizeof *g->data.joins);
    g->join_listed = arena_take(g->arena, room, sizeof *g->join_listed);
    if (!sides || !g->data.joins || !g->join_listed) return guess_no_memory(err);
    for (size_t i = 0; i < n; i++) TRY(parse_join(g, q->joins.v[i], &sides[i], err));
    if (!n) {
        TRY(find_beside(g, &g->data.train, sides, &n, err));
        TRY(find_beside(g, &g->data.eval, sides, &n, err));
    }
    for (size_t i = 0; i < n; i++) {
        struct join_cfg *join = &g->data.joins[g->data.n_joins];
        TRY(look_at_join(g, &sides[i], join, &g->join_listed[g->data.n_joins], err));
        bool fits = source_is_sparse(g->data.train.format) || !g->data.train.columns.n ||
                    has_name(&g->data.train.columns, join->key.text);
        if (!sides[i].key && !fits) continue;
        add_memory(g, &sides[i]);
        g->data.n_joins++;
    }
    if (g->data.join_memory < UINT64_C(1) << 30) g->data.join_memory = UINT64_C(1) << 30;
    return ST_OK;
}
