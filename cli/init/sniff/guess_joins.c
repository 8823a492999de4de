/* Finds the side tables to join. These are the ones given with --join, or else the files
 * that RecBole and Ali-CCP data sets keep next to their main file. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "cli/init/sniff/guess_reader.h"
#include "common/base/log.h"
#include "common/base/os/address.h"
#include "common/config/source_settings.h"
#include "data/raw/io/source_guard.h"

enum { MAX_SIDES = 2 };

/* A side table to inspect. Without a key, its first column is the key. */
struct side_table {
    struct list_cfg files;
    const char *key;
    struct list_cfg columns; /* the table's columns, once it has been inspected */
};

static bool has_name(const struct list_cfg *names, const char *name)
{
    return guess_contains(names->v, names->n, name);
}

static enum status inspect_table(struct guess *g, struct side_table *side, enum encoding other, struct join_cfg *join,
                                 bool *listed, struct error *err)
{
    const struct guess_request plain = {.encoding = other};
    const char *file = side->files.v[0];
    bool clean;
    join->source = (struct source_cfg){.files = side->files,
                                       .delimiter = "",
                                       .skip_empty_rows = true,
                                       .values = &g->data.values,
                                       .missing = g->data.train.missing};
    TRY(guess_source(g, &join->source, &plain, &clean, err));
    const struct list_cfg *names = &join->source.columns;
    join->key.text = side->key ? side->key : names->n ? names->v[0] : "";
    TRY(guess_copy_list(g, &join->key.text, 1, &join->keys, err));
    *listed = true;
    if (join->source.format == SOURCE_ALICCP) {
        const char *fixed[] = {join->key.text, "common_feature_count"};
        return guess_copy_list(g, fixed, 2, &join->source.columns, err);
    }
    if (source_is_sparse(join->source.format))
        return error_set(err, ST_USAGE,
                         "%s: a side table must be CSV, TSV, JSON Lines or Parquet, not "
                         "a sparse format such as slot text or libsvm",
                         file);
    size_t key = guess_find_in_any_case(names, join->key.text);
    if (key == SIZE_MAX || (!join->source.header && !has_name(names, join->key.text))) {
        error_set(err, ST_USAGE, "--join: %s has no column '%s'", file, join->key.text);
        return error_hint(err, ST_USAGE,
                          "give the name of the key column after the colon; the file's "
                          "first columns are %s%s%s",
                          names->v[0], names->n > 1 ? ", " : "", names->n > 1 ? names->v[1] : "");
    }
    names->v[key] = join->key.text;
    side->columns = *names;
    *listed = !clean || g->names_listed;
    if (!*listed && join->source.header) return guess_leave_to_reader(g, &join->source, *names, err);
    if (!*listed) join->source.columns = (struct list_cfg){0};
    return ST_OK;
}

/* Adds the memory that a side table needs while it is being loaded, which is up to three times its file size. */
static void add_memory(struct guess *g, const struct side_table *side)
{
    for (size_t i = 0; i < side->files.n; i++) {
        struct source_guard state;
        if (source_guard_take(side->files.v[i], &state, NULL) == ST_OK) g->data.join_memory += 3 * state.bytes;
    }
}

/* ---- tables given with --join ---- */

/* Parses FILE:KEY. The last colon separates them, because a path may contain colons. */
static enum status parse_join(struct guess *g, const char *text, struct side_table *side, struct error *err)
{
    const char *colon = strrchr(text, ':');
    if (!colon || colon == text || !colon[1] || (address_is(text) && colon[1] == '/'))
        return error_set(err, ST_USAGE, "--join '%s': expected FILE:KEY, for example users.csv:user_id", text);
    side->key = guess_copy(g, colon + 1);
    const char *file = guess_print(g, "%.*s", (int)(colon - text), text);
    return guess_copy_list(g, &file, 1, &side->files, err);
}

/* Returns the name of side table n's join key, in the upper and lower case that the log's column has. The reader
 * accepts another case in the side table. A key that is a column of an earlier side table is returned unchanged. */
static const char *key_in_log(const struct guess *g, const struct side_table *sides, size_t n)
{
    const struct settings *draft = source_draft(&g->data.train);
    const struct list_cfg *names = &(draft ? &draft->data : &g->data)->train.columns;
    for (size_t i = 0; i < n; i++)
        if (has_name(&sides[i].columns, sides[n].key)) return sides[n].key;
    size_t i = guess_find_in_any_case(names, sides[n].key);
    return i == SIZE_MAX ? sides[n].key : names->v[i];
}

/* Warns of a side table's columns that an earlier table hides, since a column belongs to the first that has it.
 * Tables of vectors often share the name "embedding". */
static void warn_of_hidden_columns(const struct side_table *earlier, const struct side_table *side)
{
    const char *first = NULL;
    size_t n = 0;
    for (size_t i = 0; i < side->columns.n; i++) {
        const char *name = side->columns.v[i];
        if (!strcmp(name, side->key) || !strcmp(name, earlier->key)) continue;
        if (!i && guess_is_unnamed(&side->columns, i)) continue; /* the index of a data frame */
        if (has_name(&earlier->columns, name) && !n++) first = name;
    }
    if (!n) return;
    log_line(
        LOG_WARN, "init",
        "the column '%s' of %s is not used, because %s has a column of that name too; rename one of them to use both%s",
        first, side->files.v[0], earlier->files.v[0], n > 1 ? ", and likewise the other columns that they share" : "");
}

/* ---- tables next to the main file ---- */

/* Finds RecBole's NAME.user and NAME.item for NAME.inter or NAME.train.inter, with or
 * without the main file's suffix (.gz). */
static enum status find_recbole_tables(struct guess *g, const char *path, struct side_table *sides, size_t *n,
                                       struct error *err)
{
    static const char *const ends[] = {".user", ".item"};
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    const char *end = strstr(name, ".inter");
    if (!end || !g->typed) return ST_OK;
    const char *part = memrchr(name, '.', (size_t)(end - name));
    for (size_t k = 0; k < 2; k++) {
        const char *file = NULL;
        for (size_t way = 0; way < 4 && (!file || !source_exists(file)); way++) {
            const char *stop = way & 2 && part ? part : end;
            file = guess_print(g, "%.*s%s%s", (int)(stop - path), path, ends[k], way & 1 ? "" : end + strlen(".inter"));
        }
        if (!source_exists(file)) continue;
        TRY(guess_copy_list(g, &file, 1, &sides[*n].files, err));
        sides[(*n)++].key = NULL;
    }
    return ST_OK;
}

/* If `path` is a file of the Ali-CCP data set, such as sample_skeleton_train.csv, adds the matching
 * common_features_train.csv to the side table. Those of the training and the evaluation files become one table. */
static enum status find_aliccp_table(struct guess *g, const char *path, struct side_table *side, struct error *err)
{
    static const char rows[] = "sample_skeleton";
    const char *at = strstr(path, rows);
    const char *file = at ? guess_print(g, "%.*scommon_features%s", (int)(at - path), path, at + sizeof rows - 1) : "";
    if (!*file || !source_exists(file) || has_name(&side->files, file)) return ST_OK;
    const char **v = arena_take(g->arena, side->files.n + 1, sizeof *v);
    if (!v) return guess_no_memory(err);
    if (side->files.n) memcpy(v, side->files.v, side->files.n * sizeof *v);
    v[side->files.n++] = file;
    side->files.v = v;
    side->key = "common_feature_index";
    return ST_OK;
}

static enum status find_known_tables(struct guess *g, const struct source_cfg *source, struct side_table *sides,
                                     size_t *n, struct error *err)
{
    const char **files;
    size_t n_files;
    if (!source->files.n) return ST_OK;
    TRY(raw_expand(source, &files, &n_files, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n_files; i++) {
        if (source->format == SOURCE_ALICCP)
            st = find_aliccp_table(g, files[i], &sides[0], err);
        else if (!*n)
            st = find_recbole_tables(g, files[i], sides, n, err);
    }
    if (source->format == SOURCE_ALICCP) *n = sides[0].files.n > 0;
    mem_free(files);
    return st;
}

enum status guess_joins(struct guess *g, const struct guess_request *q, struct error *err)
{
    size_t n = q->joins.n, capacity = n > MAX_SIDES ? n : MAX_SIDES;
    struct side_table *sides = arena_take(g->arena, capacity, sizeof *sides);
    g->data.joins = arena_take(g->arena, capacity, sizeof *g->data.joins);
    g->join_listed = arena_take(g->arena, capacity, sizeof *g->join_listed);
    if (!sides || !g->data.joins || !g->join_listed) return guess_no_memory(err);
    for (size_t i = 0; i < n; i++) TRY(parse_join(g, q->joins.v[i], &sides[i], err));
    if (!n) {
        TRY(find_known_tables(g, &g->data.train, sides, &n, err));
        TRY(find_known_tables(g, &g->data.eval, sides, &n, err));
    }
    for (size_t i = 0; i < n; i++) {
        struct join_cfg *join = &g->data.joins[g->data.n_joins];
        if (q->joins.n) sides[i].key = key_in_log(g, sides, i);
        TRY(inspect_table(g, &sides[i], q->encoding, join, &g->join_listed[g->data.n_joins], err));
        bool has_key = source_is_sparse(g->data.train.format) || !g->data.train.columns.n ||
                       has_name(&g->data.train.columns, join->key.text);
        if (!sides[i].key && !has_key) continue;
        for (size_t k = 0; q->joins.n && k < i; k++) warn_of_hidden_columns(&sides[k], &sides[i]);
        add_memory(g, &sides[i]);
        g->data.n_joins++;
    }
    if (g->data.join_memory < UINT64_C(1) << 30) g->data.join_memory = UINT64_C(1) << 30;
    return ST_OK;
}
