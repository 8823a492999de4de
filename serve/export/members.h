/* Builds the members of a bundle's JSON header, as the steps of an export add them. Each function takes over the
 * references that it is given. A value is NULL if memory was short or its text is not UTF-8, which members_print()
 * then reports. */
#ifndef MTPS_SERVE_EXPORT_MEMBERS_H
#define MTPS_SERVE_EXPORT_MEMBERS_H

#include <jansson.h>
#include <stdint.h>

#include "common/base/status.h"

struct header_members {
    json_t *object;
    bool failed;
};

void members_set(struct header_members *h, const char *key, json_t *value);
/* Returns the list with this key, and adds it if it is absent. The caller gets no reference to it. */
json_t *members_list(struct header_members *h, const char *key);
void members_append(struct header_members *h, json_t *list, json_t *item);
/* Appends `item` to the header's list named `key`. The first item creates the list, so the header never has it
 * empty. */
void members_add(struct header_members *h, const char *key, json_t *item);

json_t *members_count(uint64_t n);
/* Returns the JSON pair [name, owner] for a column. `owner` is the index of the side table that has the column, or
 * negative for the main rows. */
json_t *members_column(const char *name, int owner);

/* Prints the header's members as JSON without the outer braces, and releases them. The caller frees *out with
 * mem_free(). */
enum status members_print(struct header_members *h, char **out, struct error *err) MUST_USE;

#endif
