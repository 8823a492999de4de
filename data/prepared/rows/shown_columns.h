/* The columns that may say what a row of a list has shown, and when. Prepared rows have them, so that
 * a model can be compared with the items' recent rates (worker/eval/item_rate.h). */
#ifndef MTPS_DATA_PREPARED_ROWS_SHOWN_COLUMNS_H
#define MTPS_DATA_PREPARED_ROWS_SHOWN_COLUMNS_H

#include "data/feature/schema.h"

enum { SHOWN_MOST_ITEMS = 64 };

struct shown_item {
    const char *column;
    size_t feature; /* a feature that hashes the column; SIZE_MAX: rows must keep its text */
};

/* The time of a log of impressions, and the columns that may name its item. The texts are borrowed from the schema. */
struct shown_columns {
    struct text_cfg time;
    struct shown_item items[SHOWN_MOST_ITEMS]; /* candidates; the rows decide which is the item */
    size_t n_items;
};

/* Finds the time and the possible item columns. False if the configuration has no lists, no binary task, no time or
 * no possible item. */
bool shown_columns_find(const struct schema *s, struct shown_columns *out);

#endif
