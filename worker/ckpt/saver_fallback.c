/* Falls back to an older checkpoint when the newest turns out to be damaged during
 * loading. The model has been built by then, so the older one must have the same
 * settings, data and feature statistics. */
#include <string.h>

#include "common/base/mem.h"
#include "common/config/print/diff.h"
#include "common/store/ckpt/state_parts.h"
#include "worker/ckpt/saver.h"

bool saver_may_be_damage(enum status st)
{
    return st == ST_NOINPUT || st == ST_IO;
}

static bool same_array(const struct named_array *a, const struct named_array *b)
{
    if (!b || a->type != b->type) return false;
    if (a->rows != b->rows || a->cols != b->cols) return false;
    size_t bytes = a->rows * (a->cols ? a->cols : 1) * dtype_bytes(a->type);
    return !bytes || !memcmp(a->data, b->data, bytes);
}

static bool same_statistics(const struct ckpt *a, struct ckpt *b)
{
    size_t n;
    const struct named_array *v = ckpt_state(a, &n);
    for (size_t i = 0; i < n; i++)
        if (state_part_of(v[i].name) == STATE_OF_STATISTICS && state_is_served(v[i].name) &&
            !same_array(&v[i], ckpt_find_state(b, v[i].name)))
            return false;
    return true;
}

static enum status count_differences(const struct ckpt *a, const struct ckpt *b, enum diff_part part, size_t *n,
                                     struct error *err)
{
    struct settings *older = NULL, *newer = NULL;
    char *diff = NULL;
    enum status st = settings_parse(ckpt_meta(a)->config, ckpt_path(a), NULL, 0, &older, err);
    if (st == ST_OK) st = settings_parse(ckpt_meta(b)->config, ckpt_path(b), NULL, 0, &newer, err);
    if (st == ST_OK) st = settings_diff_part(older, newer, part, &diff, n, err);
    mem_free(diff);
    settings_destroy(older);
    settings_destroy(newer);
    return st;
}

enum status saver_check_fallback(const struct ckpt *damaged, struct ckpt *older, struct error *err)
{
    const struct ckpt_meta *a = ckpt_meta(damaged), *b = ckpt_meta(older);
    size_t n = 0, n_moved = 0;
    TRY(ckpt_read_state(older, err));
    TRY(count_differences(older, damaged, DIFF_BESIDE_FILES, &n, err));
    TRY(count_differences(older, damaged, DIFF_FILES, &n_moved, err));
    bool same_settings = n == 0;
    /* If the data's files have moved, the two checkpoints' digests of the data may differ. The data is still the
     * same, because a resume accepts other paths only if their contents are unchanged. */
    bool same_data = !strcmp(a->data_digest, b->data_digest) || n_moved;
    if (same_settings && same_data && same_statistics(damaged, older)) return ST_OK;
    error_set(err, ST_MISMATCH,
              "checkpoint %s is damaged, and the older %s cannot replace it: "
              "it was trained with other settings or data",
              ckpt_path(damaged), ckpt_path(older));
    return error_hint(err, ST_MISMATCH, "restore the damaged checkpoint from a backup, or remove it");
}
