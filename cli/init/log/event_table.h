/* Rows of a log of events in memory, column by column, with each value as a small number (its
 * code). Rows can be grouped by any column. Not thread-safe. */
#ifndef MTPS_CLI_INIT_LOG_EVENT_TABLE_H
#define MTPS_CLI_INIT_LOG_EVENT_TABLE_H

#include <math.h>

#include "cli/init/retrieval/guess_retrieval.h"

enum { EVENT_COLUMNS = 48, NO_VALUE = SET_NONE };

/* Most values are kept only as codes. A table also keeps the texts of a column's first EVENT_TEXTS distinct values,
 * and of each value that has at least EVENT_TEXT_ROWS rows. */
enum { EVENT_TEXTS = 64, EVENT_TEXT_ROWS = 10 };

struct event_value {
    double number; /* the value, in seconds since 1970 if it is a time; NaN for a text */
    size_t rows;
    const char *text; /* the value's text, which the guess owns; NULL if it is not kept */
    bool is_against;  /* the value marks an event as a dislike or a failure */
};

struct event_column {
    struct guess_column *column;
    bool is_clock; /* the values can be read as real times, though they may be ids */
    bool is_idle;  /* the column is not loaded when the files are read again */
    /* is_position: this column counts 1, 2, 3 among the rows that share a value of another column, such as the steps
     * of a session. is_numbered is set in that other column. */
    bool is_position, is_numbered;
    uint32_t *codes;            /* [n_rows] index in `values`, or NO_VALUE */
    struct event_value *values; /* [keys.n] */
    struct key_set keys;        /* hashes of the values */
    size_t present;             /* rows with a value */
    /* The texts of the column's first distinct values, and whether some id has a second spelling, as 4 has in 4.0.
     * event_table_skip() needs both to remove rows without reading the files again. */
    const char **first_texts;
    bool has_spellings;
    size_t codes_capacity, values_capacity;
};

/* The rows that have each value of a column, in the table's order. */
struct event_groups {
    const struct event_column *by;
    size_t n;
    uint32_t *start; /* [n + 1] offsets in `rows` */
    uint32_t *rows;
};

enum { UNSAMPLED_USERS = 1024, LONGEST_USER = 128 };

/* A user with many rows who is not in the sample, such as a bot. Users are hashed to slots, and each slot keeps its
 * most frequent one by Boyer and Moore's majority vote. */
struct unsampled_user {
    uint64_t key, lead;
    uint64_t rows; /* the rows of this user that were read since the user replaced the slot's previous one */
    char text[LONGEST_USER];
};

struct event_table {
    struct guess *g;
    struct event_column columns[EVENT_COLUMNS];
    size_t n_columns, n_rows;
    uint32_t *order; /* [n_rows] the rows as in the files, or as event_table_sort() left them */
    uint32_t *marks; /* [2 * n_rows] scratch for any function */
    struct event_groups groups;
    /* event_table_read_users() skips the rows of the users and items with these keys. */
    struct key_set skipped_users, skipped_items;
    /* The number of rows in the files, and their distinct items, also outside the sample of users. Skipped rows do
     * not count. Set by event_table_read_users(). */
    uint64_t all_rows;
    struct key_set items;
    /* [UNSAMPLED_USERS] The busiest users outside the sample; NULL if the sample has all users. */
    struct unsampled_user *unsampled;
};

/* Adds a column to a zeroed table with `g` set, unless it has the column already or is full. */
void event_table_add(struct event_table *t, struct guess_column *c);
/* Returns the table's column for `c`, or NULL if it has none. */
struct event_column *event_table_find(struct event_table *t, const struct guess_column *c);

/* Returns the hash under which a value is kept in event_column.keys and event_table.items. */
uint64_t event_table_key(const struct event_table *t, struct text text);

/* Reads about `rows` rows from the beginnings of the files. */
enum status event_table_read_head(struct event_table *t, uint64_t rows, struct error *err) MUST_USE;
/* Reads all files into the table, replacing the rows that it has. If the files have too many rows, it keeps all rows
 * of a random sample of the users. */
enum status event_table_read_users(struct event_table *t, const struct event_column *user,
                                   const struct event_column *item, struct error *err) MUST_USE;
/* Drops the rows of the users and items that have been added to t->skipped_users and t->skipped_items. The result is
 * the same as from calling event_table_read_users() again, but the files are read only if the rows in memory do not
 * suffice. Call it at most once after each reading. */
enum status event_table_skip(struct event_table *t, const struct event_column *user, const struct event_column *item,
                             struct error *err) MUST_USE;
/* Frees the rows and keeps the columns. */
void event_table_empty(struct event_table *t);
void event_table_close(struct event_table *t);

/* Merges values of a column: the rows of each code k get the value into[k], which is NO_VALUE or a code that maps to
 * itself. The remaining values get new codes in their old order. `into` may be the first half of t->marks. */
enum status event_table_merge(struct event_table *t, struct event_column *c, const uint32_t *into,
                              struct error *err) MUST_USE;

/* Orders the rows by this column, unless it is NULL. Rows without a number come first, and equal ones keep the
 * order of the files. */
enum status event_table_sort(struct event_table *t, const struct event_column *time, struct error *err) MUST_USE;
/* Groups the rows by a column. The result is valid until the table is grouped by another column, sorted or read. */
const struct event_groups *event_table_group(struct event_table *t, const struct event_column *by);

/* Returns the row's number in this column, or NaN if it has none. */
static inline double event_number(const struct event_column *c, size_t row)
{
    return c->codes[row] == NO_VALUE ? (double)NAN : c->values[c->codes[row]].number;
}

static inline bool event_is_against(const struct event_column *c, size_t row)
{
    return c->codes[row] != NO_VALUE && c->values[c->codes[row]].is_against;
}

#endif
