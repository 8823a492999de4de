/* A map from names to indices, such as positions in an array. A name that is added twice keeps
 * its first index. A zeroed struct is empty. Any number of threads may search one that nobody
 * changes. */
#ifndef MTPS_BASE_CONTAINERS_NAME_INDEX_H
#define MTPS_BASE_CONTAINERS_NAME_INDEX_H

#include "common/base/containers/sets.h"
#include "common/base/status.h"

struct name_index {
    struct text_set names;
    size_t *first; /* [names.n] the first index of each name */
    size_t capacity;
};

enum status name_index_add(struct name_index *x, const char *name, size_t index, struct error *err) MUST_USE;
/* Adds names[i] with the index i. */
enum status name_index_add_all(struct name_index *x, const char *const *names, size_t n, struct error *err) MUST_USE;
/* Returns the name's index, or SIZE_MAX if it was never added. */
size_t name_index_find(const struct name_index *x, const char *name);
void name_index_close(struct name_index *x);

#endif
