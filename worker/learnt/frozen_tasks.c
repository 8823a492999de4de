/* Finds the frozen tasks of a hot start. As in worker/hot/plan/rates.c, the last pattern that fits a tensor applies. */
#include "worker/learnt/frozen_tasks.h"

#include <stdio.h>

#include "common/config/same_meaning.h"
#include "worker/hot/plan/hot_names.h"

static bool is_frozen(const struct settings *s, const char *tensor, uint64_t n_rows)
{
    const struct hot_start_cfg *h = &s->hot_start;
    double scale = 1, steps = 0;
    for (size_t i = 0; i < h->lr_scale.n; i++)
        if (hot_fits(h->lr_scale.key[i], tensor, s, NULL)) scale = h->lr_factor[i];
    for (size_t i = 0; i < h->n_freeze; i++)
        for (size_t k = 0; k < h->freeze[i].names.n; k++)
            if (hot_fits(h->freeze[i].names.v[k], tensor, s, NULL)) steps = (double)h->freeze[i].until;
    if (scale == 0) return true;
    return steps > 0 && steps * (double)s->train.base_batch_size >= (double)n_rows;
}

/* Translates a tensor's name from the checkpoint's settings `then` to the new settings `s`, in which its task may
 * have been renamed. The result is `tensor` itself, or lies in `out`. NULL if another task was renamed to take the
 * place of the tensor's task. */
static const char *new_name(const struct settings *s, const struct settings *then, const char *tensor,
                            char out[HOT_NAME])
{
    const size_t old = then ? hot_task_of(then, tensor) : SIZE_MAX;
    if (old == SIZE_MAX) return tensor;
    const char *task = rename_new_task_name(s, then, &then->tasks[old]);
    if (!task) return NULL;
    const struct hot_part p = hot_task(tensor);
    snprintf(out, HOT_NAME, "%.*s%s%s", (int)(p.at - tensor), tensor, task, p.at + p.n);
    return out;
}

uint64_t frozen_tasks(const struct settings *s, const struct settings *then, const struct ckpt *ckpt, uint64_t n_rows)
{
    const size_t n = ckpt ? ckpt_n_tensors(ckpt) : 0;
    size_t n_frozen = 0;
    uint64_t tasks = 0;
    for (size_t i = 0; i < n; i++) {
        char text[HOT_NAME];
        const char *name = new_name(s, then, ckpt_tensor_shape(ckpt, i).name, text);
        if (!name || !is_frozen(s, name, n_rows)) continue;
        const size_t task = hot_task_of(s, name);
        if (task != SIZE_MAX) tasks |= learnt_task_bit(task);
        n_frozen++;
    }
    return n && n_frozen == n ? UINT64_MAX : tasks;
}
