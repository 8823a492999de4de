/* Both checks read only samples of the files. */
#include "data/prepared/learnt/changed.h"

#include <string.h>

#include "common/base/containers/sets.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/identity/log_file.h"

static bool reads_join(const struct schema *s, const char *text, size_t join)
{
    const struct raw_columns known = schema_columns(s);
    const struct text_cfg cfg = {text, {"a split", 1, 1}, &s->settings->data.values};
    struct expr *e;
    bool reads = false;
    if (!*text || expr_parse(&cfg, known.names, known.n, &e, NULL) != ST_OK) return false;
    for (size_t i = 0; i < known.n; i++)
        for (size_t k = 0; known.owner[i] == (int)join && k < expr_n_columns(e); k++)
            reads |= !strcmp(known.names[i], expr_column(e, k));
    expr_destroy(e);
    return reads;
}

/* Preparing reports a file that cannot be read. Here it only gives another hash. */
static uint64_t hash_files(const struct source_cfg *source, uint64_t hash)
{
    const char **files;
    size_t n;
    if (source_is_command(source) || raw_expand(source, &files, &n, NULL) != ST_OK)
        return hash;
    for (size_t i = 0; i < n; i++) {
        struct source_guard state;
        uint64_t own;
        if (!source_guard_of_file(files[i], &state)) continue;
        if (log_file_hash_stored(files[i], state.bytes, &own, NULL) == ST_OK)
            hash = hash_pair(hash, own);
    }
    mem_free((void *)files);
    return hash;
}

uint64_t learnt_hash_sides(const struct schema *s, const struct learnt_split *split)
{
    uint64_t hash = 0;
    for (size_t j = 0; j < s->settings->data.n_joins; j++) {
        const struct join_cfg *join = &s->settings->data.joins[j];
        if (join->events.given || join->as_of.text) continue;
        if (reads_join(s, split->where, j) || reads_join(s, split->valid_where, j) ||
            reads_join(s, split->valid_by, j))
            hash = hash_files(&join->source, hash);
    }
    return hash;
}

static enum status add_heads(const char *path, struct key_set *set, struct error *err)
{
    uint64_t heads[LOG_FILE_HEADS];
    struct source_guard state;
    size_t n;
    if (!source_guard_of_file(path, &state) || !state.bytes) return ST_OK;
    TRY(log_file_heads(path, heads, &n, err));
    for (size_t i = 0; i < n; i++)
        if (key_set_add(set, heads[i]) == SET_NONE)
            return mem_error(err, path, sizeof heads);
    return ST_OK;
}

enum status learnt_count_lost(const struct learnt *l, const struct source_cfg *source,
                              size_t *out, struct error *err)
{
    struct key_set heads = {0};
    const char **files;
    size_t n;
    *out = 0;
    if (source_is_command(source)) return ST_OK;
    TRY(raw_expand(source, &files, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) st = add_heads(files[i], &heads, err);
    for (size_t i = l->n_earlier; st == ST_OK && i < l->n_files; i++)
        *out += l->files[i].bytes && key_set_find(&heads, l->files[i].head) == SET_NONE;
    key_set_close(&heads);
    mem_free((void *)files);
    return st;
}
