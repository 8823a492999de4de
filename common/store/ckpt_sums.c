/* Checking rows while they are loaded. A file's digest is a sum over its rows, so threads and
 * servers add up what they read, in any order. */
#include "common/store/ckpt_internal.h"

size_t ckpt_n_sums(const struct ckpt *c)
{
    size_t n = 0;
    for (; c; c = ckpt_base(c)) n += ckpt_n_files(c);
    return n;
}

void ckpt_sum_rows(struct ckpt *c, struct digest *sums)
{
    for (; c; c = ckpt_below(c)) {
        const struct manifest *m = ckpt_manifest(c);
        for (size_t i = 0; i < m->n_sparse; i++) m->files[i].sum = &sums[i];
        sums += m->n_files;
    }
}

enum status ckpt_check_sums(struct ckpt *c, const struct digest *sums, struct error *err)
{
    for (; c; c = ckpt_below(c)) {
        const struct manifest *m = ckpt_manifest(c);
        for (size_t i = 0; i < m->n_sparse; i++)
            if (!digest_equal(&sums[i], &m->files[i].info.digest))
                return error_set(err, ST_NOINPUT,
                                 "%s/%s: changed after it was written (the digest of its "
                                 "rows does not match the manifest)",
                                 ckpt_path(c), m->files[i].info.name);
        sums += m->n_files;
    }
    return ST_OK;
}
