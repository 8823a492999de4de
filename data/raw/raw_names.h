/* A text_set whose members are also an array of C strings, as column lists are passed
 * around. A zeroed struct is an empty set. */
#ifndef MTPS_DATA_RAW_NAMES_H
#define MTPS_DATA_RAW_NAMES_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/containers/sets.h"
#include "common/base/mem.h"

/* A zeroed struct is an empty set. */
struct raw_names {
    const char **v; /* [n] in order of adding, each ended by 0 */
    size_t n, capacity;
    struct text_set index;
    struct arena strings;
};

void raw_names_close(struct raw_names *names);
/* Place of a name, or SIZE_MAX. */
size_t raw_names_find(const struct raw_names *names, struct text name);
/* Place of a name, which is copied when it is new. */
enum status raw_names_add(struct raw_names *names, struct text name, size_t *place,
                          struct error *err) MUST_USE;

#endif
