#include "data/prepared/learnt/replaced.h"

#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/base/mem.h"

struct file_sets {
    struct key_set contents, heads, lengths; /* of the last run's files */
    struct key_set gone;                     /* the contents of deleted files */
};

static uint64_t contents_of(const struct learnt_file *f)
{
    const uint64_t parts[] = {f->bytes, f->hash, f->head};
    return hash_bytes(parts, sizeof parts, 0);
}

static enum status add(struct key_set *set, uint64_t key, struct error *err)
{
    if (key_set_add(set, key) != SET_NONE) return ST_OK;
    return mem_error(err, "learnt files", set->n * sizeof key);
}

static bool has(const struct key_set *set, uint64_t key)
{
    return key_set_find(set, key) != SET_NONE;
}

static enum status search(const struct learnt *l, struct file_sets *s, bool *out,
                          struct error *err)
{
    for (size_t i = l->n_earlier; i < l->n_files; i++) {
        TRY(add(&s->contents, contents_of(&l->files[i]), err));
        TRY(add(&s->heads, l->files[i].head, err));
        TRY(add(&s->lengths, l->files[i].end_row, err));
    }
    bool one_remains = false;
    for (size_t i = 0; i < l->n_earlier; i++) {
        const struct learnt_file *f = &l->files[i];
        const uint64_t contents = contents_of(f);
        if (has(&s->contents, contents)) {
            one_remains = true;
        } else if (!has(&s->gone,
                        contents)) { /* a file has an entry for each of its splits */
            if (one_remains || has(&s->heads, f->head) || has(&s->lengths, f->end_row))
                return ST_OK;
            TRY(add(&s->gone, contents, err));
        }
    }
    *out = !one_remains;
    return ST_OK;
}

enum status learnt_has_replaced_files(const struct learnt *l, bool *out,
                                      struct error *err)
{
    struct file_sets s = {0};
    *out = true;
    enum status st = search(l, &s, out, err);
    key_set_close(&s.contents);
    key_set_close(&s.heads);
    key_set_close(&s.lengths);
    key_set_close(&s.gone);
    return st;
}
