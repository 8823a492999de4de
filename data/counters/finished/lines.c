/* The line numbers increase within a file range. They are stored in pages, which can spill to disk (spool.h). */
#include "data/counters/finished/lines.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"

/* A page of line numbers holds one entry fewer than a power of two. Its buffer appends a zero byte, so a full power
 * of two would double the buffer's allocation. */
enum { PAGE_ROWS = 4095, OTHER_FAULT = BAD_ROWS_SHOWN + 1 };

struct stored_line {
    uint64_t line : 56;
    uint64_t fault : 8; /* why the row is bad: 0 if it is not, or 1 + an index in `faults`, or OTHER_FAULT */
};

/* The rows [from, to) that a thread has read from one byte range of a file. */
struct range_rows {
    const char *file; /* owned by counter_lines.files */
    uint64_t begin, from, to;
};

void counter_lines_close(struct counter_lines *l)
{
    spool_close(&l->spool);
    raw_names_close(&l->files);
    mem_free(l->ranges);
    *l = (struct counter_lines){.spool = l->spool};
}

enum status counter_lines_begin_range(struct counter_lines *l, const char *file, const struct raw_range *range,
                                      struct error *err)
{
    size_t index;
    TRY(raw_names_add(&l->files, raw_text_of(file), &index, err));
    TRY(ARRAY_NEED(l->ranges, l->max_ranges, l->n_ranges + 1, "counters", err));
    l->ranges[l->n_ranges++] = (struct range_rows){l->files.v[index], range->begin, l->n_rows, l->n_rows};
    return ST_OK;
}

enum status counter_lines_add(struct counter_lines *l, uint64_t line, const struct error *fault, struct error *err)
{
    struct stored_line stored = {line & (UINT64_MAX >> 8), 0};
    if (fault && l->n_faults < BAD_ROWS_SHOWN) l->faults[l->n_faults] = *fault;
    if (fault) stored.fault = (uint8_t)(++l->n_faults < OTHER_FAULT ? l->n_faults : OTHER_FAULT);
    TRY(spool_add(&l->spool, l->n_rows / PAGE_ROWS, &stored, sizeof stored, err));
    l->ranges[l->n_ranges - 1].to = ++l->n_rows;
    return ST_OK;
}

static int compare_ranges(const void *left, const void *right)
{
    const struct range_rows *a = left, *b = right;
    int order = strcmp(a->file, b->file);
    return order ? order : (a->begin > b->begin) - (a->begin < b->begin);
}

void counter_lines_finish(struct counter_lines *l)
{
    if (l->n_ranges) qsort(l->ranges, l->n_ranges, sizeof *l->ranges, compare_ranges);
}

/* ---- finding ---- */

static enum status find_range(const struct counter_lines *l, struct counter_lines_cursor *c, const struct raw_row *row,
                              struct error *err)
{
    const struct range_rows key = {.file = row->file, .begin = row->range->begin};
    const struct range_rows *found = NULL;
    for (size_t t = 0; !found && t < l->n_threads; t++) {
        if (l[t].n_ranges) found = bsearch(&key, l[t].ranges, l[t].n_ranges, sizeof key, compare_ranges);
        if (found) c->thread = t;
    }
    if (!found) {
        error_set(err, ST_NOINPUT, "%s: the file appeared after the counters were computed", row->file);
        return error_hint(err, ST_NOINPUT, "run the command again");
    }
    c->page = NULL;
    c->file = row->file;
    c->begin = key.begin;
    c->from = c->at = found->from;
    c->to = found->to;
    return ST_OK;
}

static enum status line_at(const struct counter_lines *l, struct counter_lines_cursor *c, uint64_t row,
                           struct stored_line *out, struct error *err)
{
    assert(row < l->n_rows);
    if (!c->page || c->page_index != row / PAGE_ROWS) {
        struct text page;
        c->page = NULL;
        c->page_index = row / PAGE_ROWS;
        TRY(spool_read(&l->spool, c->page_index, &c->room, &page, err));
        c->page = (const void *)page.s;
    }
    *out = c->page[row % PAGE_ROWS];
    return ST_OK;
}

static const char *fault_of(const struct counter_lines *l, struct stored_line stored)
{
    if (!stored.fault) return NULL;
    return stored.fault < OTHER_FAULT ? l->faults[stored.fault - 1].text
                                      : "data.counters: cannot parse a value in this row that a counter reads";
}

/* Finds the row by a binary search that first tries the row after the previous hit. */
enum status counter_lines_find(const struct counter_lines *l, struct counter_lines_cursor *cursor,
                               const struct raw_row *row, struct counted_line *out, struct error *err)
{
    if (cursor->file != row->file || cursor->begin != row->range->begin) TRY(find_range(l, cursor, row, err));
    l += cursor->thread;
    uint64_t low = cursor->from, high = cursor->to;
    *out = (struct counted_line){.row = UINT64_MAX};
    for (uint64_t i = cursor->at < high ? cursor->at : low; low < high; i = low + (high - low) / 2) {
        struct stored_line stored;
        TRY(line_at(l, cursor, i, &stored, err));
        cursor->at = i + 1;
        if (stored.line == row->line) {
            *out = (struct counted_line){counter_lines_number(l, i), fault_of(l, stored)};
            break;
        }
        if (stored.line < row->line)
            low = i + 1;
        else
            high = i;
    }
    return ST_OK;
}
