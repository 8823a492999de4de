/* Numbers the rows that one process reads for counting, and finds a row's number again by its file range and line. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_LINES_H
#define MTPS_DATA_COUNTERS_FINISHED_LINES_H

#include "data/counters/finished/spool.h"
#include "data/raw/raw_names.h"
#include "data/raw/raw_range.h"

/* Row numbers are handed out in blocks of this size, which go to the threads of a process in turn. */
enum { COUNTER_BLOCK_ROWS = 2048 };

/* The file ranges and line numbers of the rows that one thread has read. Set the first three members, and zero the
 * rest. */
struct counter_lines {
    struct spool spool;
    size_t thread, n_threads;
    uint64_t n_rows;
    struct raw_names files;
    struct range_rows *ranges;
    size_t n_ranges, max_ranges;
    struct error faults[BAD_ROWS_SHOWN];
    size_t n_faults; /* the number of bad rows' errors so far; `faults` holds only the first ones */
};
void counter_lines_close(struct counter_lines *l);

/* Returns the number, unique within the process, of this thread's i-th row. */
static inline uint64_t counter_lines_number(const struct counter_lines *l, uint64_t i)
{
    return (i / COUNTER_BLOCK_ROWS * l->n_threads + l->thread) * COUNTER_BLOCK_ROWS + i % COUNTER_BLOCK_ROWS;
}
enum status counter_lines_begin_range(struct counter_lines *l, const char *file, const struct raw_range *range,
                                      struct error *err) MUST_USE;
/* Adds row number l->n_rows. `fault` says why it is bad, or is NULL. */
enum status counter_lines_add(struct counter_lines *l, uint64_t line, const struct error *fault,
                              struct error *err) MUST_USE;
/* Sorts the ranges for lookups. Call it after the last row. */
void counter_lines_finish(struct counter_lines *l);

/* One reader's position, zeroed at first. Looking rows up in file order is fastest. */
struct counter_lines_cursor {
    size_t thread; /* the thread that has read the range */
    const char *file;
    uint64_t begin; /* the byte offset at which the current range of the file begins */
    uint64_t at, from, to;
    const struct stored_line *page; /* the page of line numbers that was read last, or NULL */
    size_t page_index;
    struct buffer room;
};

struct counted_line {
    uint64_t row;      /* the row's number in this process; UINT64_MAX if it was not read for counting */
    const char *fault; /* why the row is bad, or NULL */
};
/* Finds the row at row->file, row->range and row->line in l[l->n_threads]. Thread-safe. */
enum status counter_lines_find(const struct counter_lines *l, struct counter_lines_cursor *cursor,
                               const struct raw_row *row, struct counted_line *out, struct error *err) MUST_USE;

#endif
