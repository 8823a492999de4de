#include "common/store/h5/h5_names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "common/base/order.h"

bool h5_name_ok(const char *name)
{
    size_t n = strlen(name), part = 0;
    if (n == 0 || n >= H5_NAME_LIMIT) return false;
    for (size_t i = 0; i <= n; i++) {
        if (name[i] && name[i] != '/') continue;
        if (i == part || (i == part + 1 && name[part] == '.')) return false;
        part = i + 1;
    }
    return true;
}

bool h5_names_add(struct h5_names *l, const char *prefix, const char *name)
{
    if (!ARRAY_RESERVE(l->v, l->capacity, l->n + 1)) return false;
    size_t size = strlen(prefix) + strlen(name) + 2;
    char *full = mem_alloc(size);
    if (!full) return false;
    snprintf(full, size, "%s%s%s", prefix, *prefix ? "/" : "", name);
    l->v[l->n++] = full;
    return true;
}

void h5_names_sort(struct h5_names *l)
{
    if (l->n) qsort(l->v, l->n, sizeof *l->v, order_strings);
}

void h5_names_free(struct h5_names *l)
{
    for (size_t i = 0; i < l->n; i++) mem_free(l->v[i]);
    mem_free(l->v);
}
