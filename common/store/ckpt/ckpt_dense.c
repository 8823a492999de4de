/* Writing the dense and the state file of a checkpoint. */
#include "common/store/ckpt/ckpt_dense.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/cpu_account.h"
#include "common/base/order.h"
#include "common/store/ckpt/ckpt_internal.h"

/* Tensors get h5_write_contiguous(), since their readers compare the manifest's digest. The state
 * has no digest, and gets the checksums of h5_write(). */
typedef enum status array_writer(struct h5 *f, const char *name, enum dtype type, size_t rows,
                                 size_t cols, const void *values, struct error *err);

static size_t width_of(const struct named_array *a)
{
    return a->cols ? a->cols : 1;
}

static enum status check_finite(const struct named_array *a, const char *name,
                                struct error *err)
{
    size_t width = width_of(a), stride = a->stride ? a->stride : width;
    for (size_t r = 0; r < a->rows; r++)
        if (ckpt_find_nonfinite((const float *)a->data + r * stride, width) < width)
            return error_set(err, ST_INTERNAL,
                             "%s: a value in row %zu is infinite or not a number", name,
                             r);
    return ST_OK;
}

/* Rows of a view made contiguous. */
static enum status write_packed(struct h5 *f, array_writer *writer, const char *name,
                                const struct named_array *a, struct error *err)
{
    size_t row = width_of(a) * dtype_bytes(a->type),
           stride = a->stride * dtype_bytes(a->type);
    char *packed = mem_array(a->rows, row);
    if (!packed) return mem_error(err, name, a->rows * row);
    for (size_t r = 0; r < a->rows; r++)
        memcpy(packed + r * row, (const char *)a->data + r * stride, row);
    enum status st = writer(f, name, a->type, a->rows, a->cols, packed, err);
    mem_free(packed);
    return st;
}

static enum status write_array(struct h5 *f, array_writer *writer, const char *name,
                               const struct named_array *a, struct error *err)
{
    if (a->stride && a->stride != width_of(a)) return write_packed(f, writer, name, a, err);
    return writer(f, name, a->type, a->rows, a->cols, a->data, err);
}

size_t ckpt_tensor_name_length(const char *dataset)
{
    size_t n = strlen(dataset), ending = strlen(CKPT_IN_GROUP);
    return n > ending && !strcmp(dataset + n - ending, CKPT_IN_GROUP) ? n - ending : n;
}

bool ckpt_state_names_tensor(const char *array)
{
    return !strncmp(array, "rates/dense/", strlen("rates/dense/"));
}

/* Everything that stands in front of a '/' in the name of a tensor. */
static enum status find_groups(const struct named_array *tensors, size_t n,
                               struct text_set *groups, struct error *err)
{
    for (size_t i = 0; i < n; i++) {
        const char *name = tensors[i].name;
        for (const char *end = strchr(name, '/'); end; end = strchr(end + 1, '/'))
            if (text_set_add(groups, (struct text){name, (size_t)(end - name)}) == SET_NONE)
                return mem_error(err, "names of tensors", 0);
    }
    return ST_OK;
}

static bool names_group(const struct text_set *groups, const struct named_array *a)
{
    return text_set_find(groups, (struct text){a->name, strlen(a->name)}) != SET_NONE;
}

static enum status write_tensor(struct h5 *f, const char *group, const struct text_set *groups,
                                const struct named_array *a, struct digest *digest,
                                struct error *err)
{
    char name[CKPT_NAME];
    bool is_group = names_group(groups, a);
    size_t n = (size_t)snprintf(name, sizeof name, "%s/%s", group, a->name);
    if (n + (is_group ? strlen(CKPT_IN_GROUP) : 0) >= sizeof name)
        return error_set(err, ST_CANTCREATE, "tensor %s: the name is too long", a->name);
    if (a->type != DTYPE_F32)
        return error_set(err, ST_INTERNAL, "tensor %s: the data type is not f32", a->name);
    TRY(check_finite(a, name, err));
    digest_tensor(digest, name, a->rows, a->cols, a->data, a->stride);
    if (is_group) snprintf(name + n, sizeof name - n, "%s", CKPT_IN_GROUP);
    return write_array(f, h5_write_contiguous, name, a, err);
}

static int by_array_name(const void *a, const void *b)
{
    return strcmp(((const struct named_array *)a)->name, ((const struct named_array *)b)->name);
}

/* Writes tensors in the order of their names, so that each HDF5 group is entered once. */
static enum status write_tensors(struct h5 *f, const char *group, const struct text_set *groups,
                                 const struct named_array *tensors, size_t n,
                                 struct digest *digest, struct error *err)
{
    if (!n) return ST_OK;
    struct named_array *sorted = mem_array(n, sizeof *sorted);
    if (!sorted) return mem_error(err, "tensor list", n * sizeof *sorted);
    memcpy(sorted, tensors, n * sizeof *sorted);
    qsort(sorted, n, sizeof *sorted, by_array_name);
    enum status st = ST_OK;
    for (size_t i = 0; i < n && st == ST_OK; i++)
        st = write_tensor(f, group, groups, &sorted[i], digest, err);
    mem_free(sorted);
    return st;
}

static enum status write_dense(struct h5 *f, const struct named_array *tensors, size_t n,
                               const struct ckpt_slot *slots, size_t n_slots,
                               struct text_set *groups, struct digest *digest, struct error *err)
{
    char group[CKPT_NAME];
    TRY(find_groups(tensors, n, groups, err));
    TRY(ckpt_mark_file(f, "mtps-dense", err));
    TRY(write_tensors(f, "tensor", groups, tensors, n, digest, err));
    for (size_t s = 0; s < n_slots; s++) {
        const char *name = slots[s].name;
        if ((size_t)snprintf(group, sizeof group, "slot/%s", name) >= sizeof group)
            return error_set(err, ST_CANTCREATE, "slot %s: the name is too long", name);
        TRY(write_tensors(f, group, groups, slots[s].arrays, slots[s].n, digest, err));
    }
    return ST_OK;
}

static enum status close_and_seal(struct h5 *f, enum status st, const char *path,
                                  const char *name, struct ckpt_file_info *info,
                                  struct error *err)
{
    enum status closed = h5_close(f, st == ST_OK ? err : NULL);
    if (st != ST_OK) return st;
    if (closed != ST_OK) return closed;
    return ckpt_seal_file(path, name, info, err);
}

static int by_tensor_name(const void *a, const void *b)
{
    return strcmp(((const struct manifest_tensor *)a)->name, ((const struct manifest_tensor *)b)->name);
}

static enum status list_tensors(struct ckpt_save *s, const struct named_array *tensors, size_t n,
                                struct error *err)
{
    s->tensors = arena_take(s->arena, n, sizeof *s->tensors);
    if (!s->tensors) return mem_error(err, "tensor list", n * sizeof *s->tensors);
    for (size_t i = 0; i < n; i++) {
        const struct named_array *a = &tensors[i];
        s->tensors[i] = (struct manifest_tensor){arena_strdup(s->arena, a->name), a->rows, a->cols};
        if (!s->tensors[i].name) return mem_error(err, a->name, strlen(a->name));
    }
    s->n_tensors = n;
    qsort(s->tensors, n, sizeof *s->tensors, by_tensor_name);
    return ST_OK;
}

/* Lists the name of each slot that has arrays, once. */
static enum status list_slots(struct ckpt_save *s, const struct ckpt_slot *slots, size_t n,
                              struct error *err)
{
    s->n_slots = 0;
    s->slots = arena_take(s->arena, n, sizeof *s->slots);
    if (!s->slots) return mem_error(err, "slot list", n * sizeof *s->slots);
    for (size_t i = 0; i < n; i++) {
        bool is_new = slots[i].n > 0;
        for (size_t k = 0; k < s->n_slots && is_new; k++) is_new = strcmp(s->slots[k], slots[i].name) != 0;
        if (!is_new) continue;
        const char *name = arena_strdup(s->arena, slots[i].name);
        if (!name) return mem_error(err, slots[i].name, strlen(slots[i].name));
        s->slots[s->n_slots++] = name;
    }
    qsort(s->slots, s->n_slots, sizeof *s->slots, order_strings);
    return ST_OK;
}

enum status ckpt_save_dense(struct ckpt_save *save, const struct named_array *tensors,
                            size_t n, const struct ckpt_slot *slots, size_t n_slots,
                            struct ckpt_file_info *info, struct error *err)
{
    char path[CKPT_PATH];
    struct h5 *f;
    *info = (struct ckpt_file_info){0};
    if (!save->arena) TRY(arena_create(&save->arena, err));
    TRY(list_tensors(save, tensors, n, err));
    TRY(list_slots(save, slots, n_slots, err));
    TRY(manifest_path(save->temp, "dense.h5", path, sizeof path, err));
    TRY(h5_create(path, &f, err));
    struct text_set groups = {0};
    const enum cpu_growth before = cpu_account_mark(CPU_CAPPED);
    enum status st = write_dense(f, tensors, n, slots, n_slots, &groups, &info->digest, err);
    text_set_close(&groups);
    st = close_and_seal(f, st, path, "dense.h5", info, err);
    cpu_account_mark(before);
    return st;
}

static enum status write_state(struct h5 *f, const struct named_array *arrays, size_t n,
                               struct text_set *groups, struct error *err)
{
    char name[CKPT_NAME];
    TRY(find_groups(arrays, n, groups, err));
    TRY(ckpt_mark_file(f, "mtps-state", err));
    for (const struct named_array *a = arrays; a < arrays + n; a++) {
        const char *ending = ckpt_state_names_tensor(a->name) && names_group(groups, a) ? CKPT_IN_GROUP : "";
        if ((size_t)snprintf(name, sizeof name, "state/%s%s", a->name, ending) >= sizeof name)
            return error_set(err, ST_CANTCREATE, "state %s: the name is too long", a->name);
        TRY(write_array(f, h5_write, name, a, err));
    }
    return ST_OK;
}

enum status ckpt_state_write(const char *temp, const struct named_array *arrays, size_t n,
                             struct ckpt_file_info *info, struct error *err)
{
    char path[CKPT_PATH];
    struct h5 *f;
    *info = (struct ckpt_file_info){0};
    TRY(manifest_path(temp, "train_state.h5", path, sizeof path, err));
    TRY(h5_create(path, &f, err));
    struct text_set groups = {0};
    enum status st = write_state(f, arrays, n, &groups, err);
    text_set_close(&groups);
    return close_and_seal(f, st, path, "train_state.h5", info, err);
}
