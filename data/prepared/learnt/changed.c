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

struct search {
    struct learnt *record; /* an entry that has been found gets 0 bytes */
    struct key_set heads;  /* of the current file */
    struct buffer newer;   /* of names */
    size_t n_others;       /* files that are not intact */
    struct arena *arena;
    struct own_files *out;
};

static enum status look_at(struct search *s, const char *path, struct error *err)
{
    uint64_t heads[LOG_FILE_HEADS];
    char pattern[2 * PATH_MAX];
    struct source_guard state;
    size_t n;
    bool is_intact = false, is_same = false;
    if (!source_guard_of_file(path, &state) || !state.bytes) return ST_OK;
    TRY(log_file_heads(path, heads, &n, err));
    key_set_clear(&s->heads);
    for (size_t i = 0; i < n; i++)
        if (key_set_add(&s->heads, heads[i]) == SET_NONE)
            return mem_error(err, path, sizeof heads);
    for (size_t i = s->record->n_earlier; !is_intact && i < s->record->n_files; i++) {
        struct learnt_file *e = &s->record->files[i];
        if (!e->bytes || key_set_find(&s->heads, e->head) == SET_NONE) continue;
        TRY(learnt_file_continues(e, path, state.bytes, &is_intact, err));
        is_same = is_intact && e->bytes == state.bytes;
        if (is_intact) e->bytes = 0;
    }
    /* A night may leave out the files of earlier runs, which its states have all the same. */
    for (size_t i = 0; !is_intact && i < s->record->n_earlier; i++) {
        const struct learnt_file *e = &s->record->files[i];
        if (e->bytes != state.bytes) continue;
        if (key_set_find(&s->heads, e->head) == SET_NONE) continue;
        TRY(learnt_file_continues(e, path, state.bytes, &is_same, err));
        if (is_same) return ST_OK;
    }
    s->n_others += !is_intact;
    log_file_pattern(path, pattern);
    const char *name = arena_strdup(s->arena, pattern);
    if (!is_same) pack(&s->newer, (const void *)&name, sizeof name);
    if (is_intact)
        s->out->intact.v[s->out->intact.n++] = name;
    else if (!s->out->other)
        s->out->other = arena_strdup(s->arena, path);
    return arena_status(s->arena, path, err);
}

/* Each name is expanded alone, because one that is gone must not hide the others. */
static enum status look_at_all(struct search *s, const struct source_cfg *source,
                               struct error *err)
{
    s->out->n = s->record->n_files - s->record->n_earlier;
    /* A full list may lack some of the run's files. */
    if (s->out->n >= LEARNT_MOST_FILES) s->out->n = s->record->n_files = 0;
    ARENA_ARRAY(s->arena, s->out->intact.v, s->out->n + 1);
    enum status st = arena_status(s->arena, "learnt files", err);
    for (size_t k = 0; st == ST_OK && k < source->files.n; k++) {
        struct source_cfg one = *source;
        const char **files;
        size_t n;
        struct error why;
        one.files = (struct list_cfg){source->files.v + k, 1, source->files.at};
        enum status found = raw_expand(&one, &files, &n, &why);
        if (found == ST_NOINPUT) continue;
        if (found != ST_OK) return error_set(err, found, "%s", why.text);
        for (size_t i = 0; st == ST_OK && i < n; i++) st = look_at(s, files[i], err);
        mem_free((void *)files);
    }
    s->out->n_lost = s->out->n - s->out->intact.n;
    /* A window of days loses its oldest file for each that it gains. */
    s->out->has_deleted =
        s->out->n_lost > s->n_others ||
        (s->out->intact.n && s->record->files[s->record->n_earlier].bytes);
    TRY(st);
    TRY(packed_status(&s->newer, "learnt files", err));
    struct list_cfg *newer = &s->out->newer;
    newer->n = s->newer.n / sizeof *newer->v;
    ARENA_ARRAY(s->arena, newer->v, newer->n + 1);
    if (newer->v && newer->n) memcpy((void *)newer->v, s->newer.text, s->newer.n);
    return arena_status(s->arena, "learnt files", err);
}

enum status learnt_find_own_files(struct ckpt *ckpt, const struct source_cfg *source,
                                  struct arena *arena, struct own_files *out,
                                  struct error *err)
{
    struct search s = {.arena = arena, .out = out};
    *out =
        (struct own_files){.intact.at = source->files.at, .newer.at = source->files.at};
    if (source_is_command(source)) return ST_OK;
    TRY(learnt_create(&s.record, err));
    enum status st = learnt_read(s.record, ckpt, LEARNT_ARRAY, err);
    if (st == ST_OK) st = look_at_all(&s, source, err);
    learnt_destroy(s.record);
    key_set_close(&s.heads);
    buffer_close(&s.newer);
    return st;
}
