/* Copies the arrays of dense.h5 into their places in the dense vectors, as they are read. */
#include <string.h>

#include "common/base/containers/name_index.h"
#include "common/base/mem.h"
#include "common/store/ckpt/ckpt_arrays.h"
#include "worker/ckpt/dense.h"

static const char OF_STATE[] = "optimiser state of ";

struct found_arrays {
    bool weights, slots[OPTIM_MAX_SLOTS];
};

struct dense_loading {
    struct dense *dense;
    const struct model_tensor *tensors;
    size_t n_tensors;
    struct name_index names;
    struct found_arrays *found; /* [n_tensors] */
};

static enum status place(const struct model_tensor *t, const struct named_array *a, const char *what, float *flat,
                         struct error *err)
{
    if (a->type != DTYPE_F32 || a->rows != t->rows || a->cols != t->cols)
        return error_set(err, ST_MISMATCH, "checkpoint: %s%s has shape [%zu, %zu], but the model expects [%zu, %zu]",
                         what, t->name, a->rows, a->cols, t->rows, t->cols);
    const float *from = a->data;
    for (size_t r = 0; r < t->rows; r++)
        memcpy(flat + t->offset + r * t->stride, from + r * a->cols, t->cols * sizeof *flat);
    return ST_OK;
}

/* Loads a tensor's main weights from a checkpoint. These are the weights for scoring, which with weight averaging
 * are a running mean. They are copied both to the mean, if the model has one, and to the weights that are trained.
 * If the checkpoint also has the unaveraged weights, those are loaded later and overwrite the second copy. */
static enum status take_weights(struct dense_loading *l, size_t tensor, const struct named_array *a, struct error *err)
{
    const struct model_tensor *t = &l->tensors[tensor];
    l->found[tensor].weights = true;
    if (l->dense->mean) TRY(place(t, a, "", l->dense->mean, err));
    return place(t, a, "", l->dense->params, err);
}

static bool is_in_slot(const struct named_array *a, const char *slot)
{
    const size_t n = strlen(slot);
    return strncmp(a->name, slot, n) == 0 && a->name[n] == '/';
}

/* Returns how many arrays of optimiser state are loaded for a tensor: those of its optimiser, or none for scoring. */
static size_t count_slots(const struct dense *d, const struct model_tensor *t)
{
    return d->n_slots ? dense_layout(d, t)->n_slots : 0;
}

static enum status take_slot(struct dense_loading *l, size_t tensor, const struct named_array *a, struct error *err)
{
    const struct model_tensor *t = &l->tensors[tensor];
    struct dense *d = l->dense;
    if (d->mean && is_in_slot(a, DENSE_RAW_SLOT)) return place(t, a, "raw weights of ", d->params, err);
    if (d->mean && is_in_slot(a, DENSE_COUNT_SLOT)) dense_set_count(d, t, dense_count_in(a, 0));
    for (size_t k = 0; k < count_slots(d, t); k++) {
        if (!is_in_slot(a, dense_layout(d, t)->name[k])) continue;
        l->found[tensor].slots[k] = true;
        return place(t, a, OF_STATE, d->slots[k], err);
    }
    return ST_OK;
}

static enum status take_array(void *dense_loading, bool is_slot, struct named_array *a, struct error *err)
{
    struct dense_loading *l = dense_loading;
    const char *slash = is_slot ? strchr(a->name, '/') : NULL;
    const size_t tensor = name_index_find(&l->names, slash ? slash + 1 : a->name);
    if (tensor == SIZE_MAX) return ST_OK;
    return is_slot ? take_slot(l, tensor, a, err) : take_weights(l, tensor, a, err);
}

static enum status missing(const char *what, const struct model_tensor *t, struct error *err)
{
    return error_set(err, ST_MISMATCH, "checkpoint: %s%s is missing", what, t->name);
}

static enum status load(struct dense_loading *l, struct ckpt *ckpt, struct error *err)
{
    for (size_t i = 0; i < l->n_tensors; i++) TRY(name_index_add(&l->names, l->tensors[i].name, i, err));
    TRY(ckpt_walk_dense(ckpt, take_array, l, err));
    for (size_t i = 0; i < l->n_tensors; i++) {
        const struct model_tensor *t = &l->tensors[i];
        if (!l->found[i].weights) return missing("", t, err);
        for (size_t k = 0; k < count_slots(l->dense, t); k++)
            if (!l->found[i].slots[k]) return missing(OF_STATE, t, err);
    }
    return ST_OK;
}

enum status dense_load(const struct model *m, struct ckpt *ckpt, struct dense *d, struct error *err)
{
    struct dense_loading l = {.dense = d};
    l.tensors = model_tensors(m, &l.n_tensors);
    l.found = mem_zeroed(l.n_tensors, sizeof *l.found);
    if (!l.found) return mem_error(err, "tensor list", l.n_tensors * sizeof *l.found);
    const enum status st = load(&l, ckpt, err);
    name_index_close(&l.names);
    mem_free(l.found);
    return st;
}
