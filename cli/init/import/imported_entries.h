/* Entries of a draft that a look at data never gives, only the configuration of another
 * trainer: an optimiser of the wide part, weights of tasks, sides of two towers. They are
 * written into the text of the guess. */
#ifndef MTPS_CLI_INIT_IMPORT_IMPORTED_ENTRIES_H
#define MTPS_CLI_INIT_IMPORT_IMPORTED_ENTRIES_H

#include <stddef.h>

#include "common/base/status.h"

enum { MOST_ENTRIES = 256 };

/* section.name: value, or section.name.key: value. Values are YAML on one line; all is
 * borrowed. */
struct entry {
    const char *section, *name, *key, *value;
};

struct entries {
    struct entry v[MOST_ENTRIES];
    size_t n;
};

/* key may be NULL. ST_USAGE when there are too many. */
enum status entries_add(struct entries *e, const char *section, const char *name,
                        const char *key, const char *value, struct error *err) MUST_USE;
/* *text (mem_free): a configuration whose sections are written in lines and their entries in
 * braces. An entry that is a word there is replaced. */
enum status entries_write(const struct entries *e, char **text,
                          struct error *err) MUST_USE;

#endif
