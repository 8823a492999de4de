#include "data/raw/raw_names.h"

#include "common/base/containers/array.h"

void raw_names_close(struct raw_names *names)
{
    mem_free(names->v);
    text_set_close(&names->index);
    arena_close(&names->strings);
    *names = (struct raw_names){0};
}

size_t raw_names_find(const struct raw_names *names, struct text name)
{
    uint32_t found = text_set_find(&names->index, name);
    return found == SET_NONE ? SIZE_MAX : found;
}

enum status raw_names_add(struct raw_names *names, struct text name, size_t *place,
                          struct error *err)
{
    *place = raw_names_find(names, name);
    if (*place != SIZE_MAX) return ST_OK;
    TRY(ARRAY_NEED(names->v, names->capacity, names->n + 1, "names", err));
    char *copy = arena_strndup(&names->strings, name.s, name.n);
    if (!copy || text_set_add(&names->index, name) == SET_NONE)
        return mem_error(err, "names", name.n);
    *place = names->n;
    names->v[names->n++] = copy;
    return ST_OK;
}
