#include "worker/state/arrays.h"

#include <assert.h>
#include <string.h>

#include "common/base/containers/array.h"

void state_arrays_close(struct state_arrays *list)
{
    mem_free(list->v);
    arena_close(&list->arena);
    *list = (struct state_arrays){0};
}

enum status state_arrays_status(const struct state_arrays *list, struct error *err)
{
    const char *what = "the state of a checkpoint";
    TRY(arena_status(&list->arena, what, err));
    return list->failed ? mem_error(err, what, list->n * sizeof *list->v) : ST_OK;
}

/* Adds borrowed arrays, each replacing an earlier one of its name. The n new arrays have distinct names, so each is
 * compared only with those that the list had before. */
void state_arrays_lend(struct state_arrays *list, const struct named_array *v, size_t n)
{
    size_t n_before = list->n;
    if (!ARRAY_RESERVE(list->v, list->capacity, list->n + n)) {
        list->failed = true;
        return;
    }
    for (size_t i = 0; i < n; i++) {
        size_t place = 0;
        while (place < n_before && strcmp(list->v[place].name, v[i].name) != 0) place++;
        if (place == n_before) place = list->n++;
        list->v[place] = v[i];
    }
}

void state_arrays_copy(struct state_arrays *list, const struct named_array *v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct named_array copy = v[i];
        size_t bytes = copy.rows * (copy.cols ? copy.cols : 1) * dtype_bytes(copy.type);
        assert(!copy.stride || copy.stride == copy.cols);
        copy.name = arena_strdup(&list->arena, v[i].name);
        copy.data = arena_own(&list->arena, mem_array(bytes + 1, 1), bytes + 1, 1);
        if (!copy.name || !copy.data) return;
        if (bytes) memcpy(copy.data, v[i].data, bytes);
        state_arrays_lend(list, &copy, 1);
    }
}

void state_arrays_take(struct state_arrays *list, const char *name, struct buffer *bytes)
{
    list->failed |= bytes->failed;
    if (bytes->failed) buffer_close(bytes);
    struct named_array array = state_bytes(name, "", bytes->n);
    if (bytes->text) array.data = arena_own(&list->arena, bytes->text, bytes->n + 1, 1);
    *bytes = (struct buffer){0};
    state_arrays_lend(list, &array, 1);
}

void state_arrays_drop(struct state_arrays *list, const char *prefix)
{
    size_t n = 0;
    for (size_t i = 0; i < list->n; i++)
        if (strncmp(list->v[i].name, prefix, strlen(prefix)) != 0) list->v[n++] = list->v[i];
    list->n = n;
}

struct text state_stored_bytes(struct ckpt *ckpt, const char *name)
{
    const struct named_array *a = ckpt ? ckpt_find_state(ckpt, name) : NULL;
    return a && a->type == DTYPE_U8 ? (struct text){a->data, a->rows} : (struct text){0};
}
