/* Turns an answered request for a list into rows of JSON Lines, one for each item.
 *
 * All rows of a list begin alike, with the request and the user. That part is stored once while
 * the list waits, and repeated only in the file. */
#ifndef MTPS_SERVE_HTTP_LIST_LOG_LIST_ROWS_H
#define MTPS_SERVE_HTTP_LIST_LOG_LIST_ROWS_H

#include "common/base/containers/buffer.h"
#include "serve/http/list_log/list_columns.h"

struct logged_list {
    struct logged_list *next; /* links the lists in a caller's queue */
    size_t n_rows;
    struct buffer text; /* the beginning that all lines share, and then the rest of each line */
    size_t common_bytes;
};

struct answered_list {
    const struct ask *ask; /* the request to rank or to recommend, with its request_id */
    const struct list_columns *columns;
    uint64_t version;
    double time; /* Unix seconds */
};

size_t list_rows_count(const struct ask *a);
/* Formats an answer's rows. The result borrows nothing, and is NULL if memory is short. */
struct logged_list *list_rows_create(const struct answered_list *answer);
void list_rows_destroy(struct logged_list *list);

/* The bytes that the list takes in memory, and in a file. */
size_t list_rows_memory(const struct logged_list *list);
size_t list_rows_file_bytes(const struct logged_list *list);
/* Appends the list's complete lines to the text of a file. */
void list_rows_write(const struct logged_list *list, struct buffer *file);

#endif
