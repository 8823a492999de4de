/* JSON arrays as cells of csv, for `values: as_written`: the items with the feature's `split`
 * between them, since it alone cuts a text there. With normalized the array's own text is a list.
 * Inside raw_json.c only. */
#ifndef MTPS_DATA_RAW_FORMAT_RAW_LISTS_H
#define MTPS_DATA_RAW_FORMAT_RAW_LISTS_H

#include "common/base/text/jsonin.h"
#include "data/raw/raw_names.h"
#include "data/raw/raw_reader.h"

struct raw_lists {
    const char **split; /* [names] NULL: of no list */
    size_t longest;
    char *text; /* [capacity] of the row's lists */
    size_t n, capacity;
};

/* On a failure, too, raw_lists_close() is due. */
enum status raw_lists_init(struct raw_lists *l, const struct source_cfg *source,
                           const struct raw_names *names, struct error *err) MUST_USE;
void raw_lists_close(struct raw_lists *l);
/* Make room for the lists of a row of so many bytes. */
enum status raw_lists_begin(struct raw_lists *l, size_t bytes,
                            struct error *err) MUST_USE;
/* The array that comes next; valid until the next row. False: a fault. */
bool raw_lists_read(struct raw_lists *l, struct jsonin *r, const char *split,
                    struct text *out);
/* Any value as the text that a csv cell would hold. False: null, or a fault. */
bool raw_lists_value(struct jsonin *r, struct text *out);

#endif
