#include "data/prepared/learnt/unread_copies.h"

#include <string.h>

#include "common/store/ckpt/ckpt.h"
#include "data/prepared/cache/digest.h"
#include "data/prepared/identity/copied_files.h"
#include "data/prepared/identity/eval_copies.h"
#include "data/prepared/learnt/file_classes.h"
#include "data/raw/raw.h"

#define WHAT "the run's files"

/* Whether the files that are not empty have the recorded sizes, in their order. */
static bool has_recorded_sizes(const struct file_index *own, const char *const *paths, size_t n)
{
    size_t entry = 0;
    for (size_t i = 0; i < n; i++) {
        struct source_guard state;
        if (!source_guard_of_file(paths[i], &state) || !state.bytes) continue;
        if (entry == own->n || state.bytes != own->entries[entry++].bytes) return false;
    }
    return true;
}

static enum status find_copies(const struct settings *s, struct file_index own, const char *const *paths, size_t n,
                               struct arena *arena, struct copied_files *out, struct error *err)
{
    struct file_classes c;
    bool *is_read, **of_entry;
    if (n < 2 || !own.n || has_recorded_sizes(&own, paths, n)) return ST_OK;
    ARENA_ARRAY(arena, is_read, n);
    ARENA_ARRAY(arena, of_entry, own.n);
    TRY(arena_status(arena, WHAT, err));
    if (file_classes_make(own, paths, n, arena, &c, NULL) == ST_NOMEM) return mem_error(err, WHAT, n);
    for (size_t i = 0; i < n; i++) {
        const struct file_match m = c.files[i].match;
        if (m.relation != FILE_SAME) continue;
        /* Of several files that match one entry, the run has read the first with the shortest path. */
        bool **read = &of_entry[m.entry];
        if (*read && strlen(paths[*read - is_read]) <= strlen(paths[i])) continue;
        if (*read) **read = false;
        *read = &is_read[i];
        is_read[i] = true;
    }
    return copied_files_among(paths, is_read, n, s->cluster.threads, out, err);
}

enum status unread_copies_leave_out_valid(const struct settings *s, struct ckpt *ckpt, bool *has_any, struct error *err)
{
    if (s->follow.enabled || !eval_copies_has_own_files(s, &s->data.valid.source)) return ST_OK;
    TRY(ckpt_read_state(ckpt, err));
    const struct named_array *stored = ckpt_find_state(ckpt, DIGEST_PATHS_ARRAY);
    if (!stored || stored->type != DTYPE_U8 || !stored->rows) return ST_OK;
    const struct text read = {stored->data, stored->rows};
    if (read.s[read.n - 1]) return ST_OK;
    return eval_copies_leave_out(&(struct eval_copies_spec){s, &s->data.valid.source, .read = read}, has_any, err);
}

enum status unread_copies_leave_out(const struct settings *s, struct ckpt *ckpt, bool *has_any, struct error *err)
{
    struct copied_files copies = {0};
    struct arena arena = {0};
    struct learnt *l;
    const char **paths = NULL;
    size_t n = 0;
    TRY(learnt_create(&l, err));
    enum status st = learnt_read(l, ckpt, LEARNT_ARRAY, err);
    const bool has_list = st == ST_OK && !s->follow.enabled && !learnt_lacks_own_files(l);
    if (has_list && raw_expand(&s->data.train, &paths, &n, NULL) == ST_OK) {
        const struct file_index own = {l->files + l->n_earlier, .n = l->n_files - l->n_earlier};
        st = find_copies(s, own, paths, n, &arena, &copies, err);
    }
    if (st == ST_OK) st = copied_files_leave_out(s, &copies, err);
    if (has_any) *has_any = copies.n > 0;
    if (st == ST_OK) st = unread_copies_leave_out_valid(s, ckpt, has_any, err);
    mem_free(copies.v);
    mem_free(paths);
    arena_close(&arena);
    learnt_destroy(l);
    return st;
}
