/* Decides which items a recommendation request may return. An item must not be excluded, must not have been shown on
 * an earlier page of results, and must pass the request's filter. Nor may it exceed a `max_per` limit, such as two
 * items for each author.
 *
 * The filter is evaluated only for the items that are asked about. The last few filters are cached with their
 * results, because requests repeat them. Each scorer has its own struct item_rules. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_RULES_H
#define MTPS_SERVE_INFER_RECOMMEND_RULES_H

#include "serve/infer/recommend/item_filter.h"
#include "serve/infer/recommend/pages.h"

enum { RULES_KEPT_FILTERS = 8 };

struct group_limit {
    size_t column, most;
    struct text_set groups; /* the values of the limited column among the items listed so far */
    size_t *counts, max_counts;
    bool has_full_group;
};

/* Decides which items the scorer's current request allows in its list. A zeroed struct is ready. */
struct item_rules {
    const struct item_index *items;
    struct row_parser *parser;
    /* A bit for each item that is excluded, and for each that has passed the filter. Rules only get stricter during
     * a request, so an item that was refused once stays excluded, and the filter is asked about an item at most
     * once. */
    uint64_t *dropped, *passed;
    struct item_filter kept[RULES_KEPT_FILTERS];
    size_t next_kept;           /* the index of the cached filter that is replaced next */
    struct item_filter *filter; /* the current request's filter, or NULL */
    struct item_filter new_if;  /* tells which items are new; from the last request that had a `new_if` */
    bool has_new_if;            /* the current request has set `new_if` */
    struct group_limit limits[MTPS_MAX_LIMITS];
    size_t n_limits;
    struct pages pages;    /* the items that earlier pages of results have shown; the caller sets it up */
    uint32_t last_scanned; /* the item that a scan has asked about last */
    /* The first failure, of the filter or of the meter. After it, no item is allowed. */
    enum status status;
    struct error err;
};
void rules_close(struct item_rules *r);

/* Sets up the rules for a new request, from the filter and the `max_per` limits in `query`. No item is excluded yet.
 * Returns ST_USAGE with a message if they are invalid. `parser` is borrowed: it counts the request's work against
 * its limit, and supplies the counters that the filter reads. */
enum status rules_begin(struct item_rules *r, const struct item_index *items, struct row_parser *parser,
                        const struct mtps_query *query, struct error *err) MUST_USE;
/* Compiles new_if, the condition that says which items exploration treats as new. It may be NULL. ST_USAGE says what
 * is wrong with it. */
enum status rules_define_new(struct item_rules *r, const char *new_if, struct error *err) MUST_USE;
bool rules_is_new(struct item_rules *r, uint32_t item);
void rules_drop(struct item_rules *r, uint32_t item);
bool rules_allow(struct item_rules *r, uint32_t item);
/* Works as rules_allow(), in the form of the `accepts` callback of a scan of the catalogue. Such a scan asks about
 * the items in ascending order. */
bool rules_allow_in_scan(void *rules, uint32_t item);
/* Tells which items rules_allow() will be asked about soon. */
void rules_prefetch(const struct item_rules *r, struct items_ahead next);
/* Whether the list may take the item without exceeding a `max_per` limit. An item without a value in a limit's
 * column is not limited by it. */
bool rules_have_room(struct item_rules *r, uint32_t item);
/* Returns a bit, by hash, for the item's value in each column with a `max_per` limit. Two items without a common bit
 * share no such value. */
uint64_t rules_group_bits(struct item_rules *r, uint32_t item);
/* Counts an item that joins the list towards the `max_per` limits. */
enum status rules_count(struct item_rules *r, uint32_t item, struct error *err) MUST_USE;

#endif
