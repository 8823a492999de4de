/* Reads from a prepared row what it adds to a list counter: its group, such as the user, and its value, such as the
 * item. Both come from the raw columns that prepared rows keep as text. The row's time is not read, since histories
 * (data/prepared/retrieval/histories.h) do not need it. */
#ifndef MTPS_DATA_PREPARED_ROWS_KEPT_COUNTER_H
#define MTPS_DATA_PREPARED_ROWS_KEPT_COUNTER_H

#include "data/counters/arithmetic/reader.h"
#include "data/prepared/rows/page.h"

/* What a prepared row stores in place of a history without times: two keys, by which the history is looked up when a
 * batch is built. They are stored as the feature's list, which is empty for a row without a group. */
struct list_reference {
    uint64_t group; /* the key of the row's group */
    uint64_t own;   /* hash_id() of the id that the row itself adds to the history, or 0 */
};
enum { REFERENCE_KEYS = 2 };

/* Reads the group and the value of one list counter from the raw columns that prepared rows keep. One thread at a
 * time uses it. A zeroed struct is closed. */
struct kept_counter {
    const struct layout *layout;
    struct counter_reader *reader;
    struct counter_reading *reading;
    size_t n;
    size_t *kept; /* [n] each input's index among the raw columns that rows keep, or SIZE_MAX */
    struct raw_field *fields;
    struct text *texts;
    struct arena arena;
};

/* Opens a reader for one counter. With needs_events, the rows must have the columns of `value` and `where` too.
 * Close it also after a failure. */
enum status kept_counter_open(const struct layout *l, const struct counter_cfg *cfg, bool needs_events,
                              struct kept_counter *out, struct error *err) MUST_USE;
void kept_counter_close(struct kept_counter *c);

/* Gives the keys by which a raw row's history is looked up later. The row's kept column k is fields[kept_field[k]].
 * ST_DATA means a bad row. */
enum status kept_counter_reference(struct kept_counter *c, const struct raw_field *fields, const size_t *kept_field,
                                   struct list_reference *out, struct error *err) MUST_USE;
/* Reads the counter's group and value from a row of a page. out->key is 0 if the row has no group, and the id is
 * empty if it gives no event. A value that cannot be parsed counts as missing. */
enum status kept_counter_read(struct kept_counter *c, const struct page *p, size_t row, struct counter_row *out,
                              struct error *err) MUST_USE;

#endif
