/* Checks whether side tables and training files have changed, from samples of their bytes. */
#include "data/prepared/learnt/changed.h"

#include <string.h>

#include "data/prepared/dataset_impl.h"
#include "data/prepared/identity/log_file.h"
#include "data/prepared/learnt/file_classes.h"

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

/* Adds samples of a source's files to the hash. A file that cannot be read only gives another hash; preparing
 * reports it. */
static uint64_t hash_files(const struct source_cfg *source, uint64_t hash)
{
    const char **files;
    size_t n;
    if (source_is_command(source) || raw_expand(source, &files, &n, NULL) != ST_OK) return hash;
    for (size_t i = 0; i < n; i++) {
        struct source_guard state;
        uint64_t own;
        if (!source_guard_of_file(files[i], &state)) continue;
        if (log_file_hash_stored(files[i], state.bytes, &own, NULL) == ST_OK) hash = hash_pair(hash, own);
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
        if (reads_join(s, split->where, j) || reads_join(s, split->valid_where, j) || reads_join(s, split->valid_by, j))
            hash = hash_files(&join->source, hash);
    }
    return hash;
}

/* Lists the paths of a source's files. Each name is expanded alone, because one that is gone must not hide the
 * others. */
static enum status list_paths(const struct source_cfg *source, struct arena *arena, struct buffer *paths,
                              struct error *err)
{
    for (size_t k = 0; k < source->files.n; k++) {
        struct source_cfg one = *source;
        const char **files;
        size_t n;
        struct error why;
        one.files = (struct list_cfg){source->files.v + k, 1, source->files.at};
        const enum status found = raw_expand(&one, &files, &n, &why);
        if (found == ST_NOINPUT) continue;
        if (found != ST_OK) return error_set(err, found, "%s", why.text);
        if (arena_own(arena, (void *)files, n, sizeof *files)) pack(paths, (const void *)files, n * sizeof *files);
    }
    return packed_status(paths, "learnt files", err);
}

static enum status sort_files(const struct learnt *l, const char *const *paths, size_t n, struct arena *arena,
                              struct own_files *out, struct error *err)
{
    struct file_classes c;
    size_t n_others = 0; /* today's files that are new or rewritten */
    ARENA_ARRAY(arena, out->intact.v, n + 1);
    ARENA_ARRAY(arena, out->newer.v, n + 1);
    TRY(file_classes_make((struct file_index){.entries = l->files, .n = l->n_files}, paths, n, arena, &c, err));
    const bool lacks_oldest = out->n && !c.fates[l->n_earlier].n_files;
    for (size_t i = 0; i < n; i++) {
        char pattern[2 * PATH_MAX];
        const struct file_match m = c.files[i].match;
        /* A file is intact if the run that wrote the checkpoint has read it, and it has since stayed the same or
         * only been appended to. If two of today's files match the same file of that run, only the first is intact. */
        const bool is_intact = m.entry >= l->n_earlier && m.relation >= FILE_GROWN && c.fates[m.entry].n_files;
        /* Skips empty files. It also skips an unchanged file that was read only by predecessors of the run that
         * wrote the checkpoint. A retraining need not read such a file again, because the counters that it inherits
         * include the file's rows. */
        if (!c.files[i].state.bytes || (m.entry < l->n_earlier && m.relation == FILE_SAME)) continue;
        log_file_pattern(paths[i], pattern);
        const char *name = arena_strdup(arena, pattern);
        if (!is_intact || m.relation != FILE_SAME) out->newer.v[out->newer.n++] = name;
        if (is_intact) out->intact.v[out->intact.n++] = name;
        if (is_intact) c.fates[m.entry].n_files = 0;
        if (!is_intact && !n_others++) out->other = paths[i];
    }
    out->n_lost = out->n - out->intact.n;
    /* Guesses whether a lost file was deleted, as opposed to rewritten. Some file was if more files are lost than
     * are new or changed. That test misses a rolling window of daily files, which gains a file for each that it
     * loses. So a deletion is also assumed if the oldest file is lost while others are intact. */
    out->has_deleted = out->n_lost > n_others || (out->intact.n && lacks_oldest);
    return arena_status(arena, "learnt files", err);
}

enum status learnt_find_own_files(struct ckpt *ckpt, const struct source_cfg *source, struct arena *arena,
                                  struct own_files *out, struct error *err)
{
    struct learnt *l;
    struct buffer paths = {0};
    *out = (struct own_files){.intact.at = source->files.at, .newer.at = source->files.at};
    if (source_is_command(source)) return ST_OK;
    TRY(learnt_create(&l, err));
    enum status st = learnt_read(l, ckpt, LEARNT_ARRAY, err);
    out->is_list_cut = learnt_lacks_own_files(l);
    if (out->is_list_cut) l->n_files = l->n_earlier;
    out->n = l->n_files - l->n_earlier;
    if (st == ST_OK) st = list_paths(source, arena, &paths, err);
    if (st == ST_OK) st = sort_files(l, (void *)paths.text, paths.n / sizeof(char *), arena, out, err);
    learnt_destroy(l);
    buffer_close(&paths);
    return st;
}
