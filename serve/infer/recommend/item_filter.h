/* The filter of a request: an expression over the columns and the counters of an item.
 *
 * A counter is the item's if its `of` reads nothing but the item's columns. It has its value at
 * the time of the request. A column holds lists if a feature splits it, or if its cells are in
 * brackets, as those of JSON and Parquet are.
 *
 * A filter belongs to one scorer. It remembers its result for each item, unless it reads a
 * counter. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_ITEM_FILTER_H
#define MTPS_SERVE_INFER_RECOMMEND_ITEM_FILTER_H

#include "common/base/containers/buffer.h"
#include "serve/infer/recommend/items.h"
#include "serve/infer/row_parser.h"

/* What reading one of an item's values costs against a request's limit on work. It takes up to three cache misses. */
enum { ITEM_CELL_STEPS = 220 };

/* A compiled filter with its remembered results. A zeroed struct is closed. */
struct item_filter {
    char *text;         /* the expression; NULL unless the filter is open */
    const char *member; /* the JSON member that had the filter, for messages; borrowed */
    /* This member and those after it are private. */
    const struct item_index *items;
    struct expr *expr;
    struct expr_scratch *scratch;
    struct filter_input *inputs; /* [expr_n_columns] the column or counter behind each name in `expr` */
    struct value *values;        /* [expr_n_columns] the current item's inputs */
    struct raw_field *fields;    /* [columns of the schema] the fields that counters read */
    uint8_t *results;            /* [items->n] the filter's result for each item; NULL if none are remembered */
    struct arena arena;
};

/* Compiles a filter. ST_USAGE says what is wrong with the text, and names the request's `member` that has it. Close
 * the filter also after a failure. */
enum status item_filter_open(struct item_filter *f, const struct item_index *items, const char *member,
                             const char *text, struct error *err) MUST_USE;
void item_filter_close(struct item_filter *f);

/* Tests one item against the filter. The parser has read the request's user: counters are read at that row's time,
 * and the parser's meter counts the work. ST_DATA if a value of the item does not fit, or if the work exceeds the
 * request's limit. */
enum status item_filter_test(struct item_filter *f, struct row_parser *parser, uint32_t item, bool *passes,
                             struct error *err) MUST_USE;

/* Prefetches what testing these items will read. */
void item_filter_prefetch(const struct item_filter *f, struct items_ahead next);

/* Gives an error the names of the item's columns as its hint. It returns ST_USAGE. */
enum status item_filter_hint_columns(const struct loaded_catalogue *c, struct error *err);

#endif
