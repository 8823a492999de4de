/* Finds the columns that may hold the shown item and the time in a log of impressions. Prepared rows keep them, so
 * that a model can be compared with a baseline: each item's recent rate of positives (worker/eval/item_rate.h). */
#ifndef MTPS_DATA_PREPARED_ROWS_SHOWN_COLUMNS_H
#define MTPS_DATA_PREPARED_ROWS_SHOWN_COLUMNS_H

#include "data/feature/schema.h"

enum { SHOWN_MOST_ITEMS = 64 };

struct shown_item {
    const char *column;
    size_t feature; /* a feature that stores the column's hash; SIZE_MAX: none, so rows must keep its text */
};

/* The column with the time of each impression, and the columns that may hold the shown item's id. The texts are
 * borrowed from the schema. */
struct shown_columns {
    struct text_cfg time;
    struct shown_item items[SHOWN_MOST_ITEMS]; /* candidates; the rows decide which is the item */
    size_t n_items;
};

/* Finds the column with each impression's time, and the columns that may hold the shown item. False if it finds no
 * time or no such column, if there is no binary task, or if data.group does not group the rows into requests (it is
 * unset, or is the user). */
bool shown_columns_find(const struct schema *s, struct shown_columns *out);

#endif
