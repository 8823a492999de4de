/* Parses one file on several threads, and gives its rows in their order. The current range of the file and the next
 * few each have a *slot*, a buffer of parsed pages. When the current slot runs empty, a *wave* of threads fills all
 * empty slots. */
#include "data/prepared/follow/file_rows.h"

#include <assert.h>

#include "common/base/containers/array.h"
#include "common/base/os/address.h"
#include "common/base/parallel.h"
#include "data/raw/io/source_guard.h"

enum {
    RANGE_BYTES = 1 << 20,
    SLOTS_OF_THREAD = 4,
    RANGES_AHEAD = 8,  /* ranges that an object store prefetches */
    PAGES_OF_WAVE = 64 /* pages of a range that are parsed ahead at once; matters for compressed files */
};

struct slot {
    struct parser *parser;
    struct buffer *pages; /* each parsed page is followed by its parse report; the last page may be empty */
    struct unpacker unread;
    struct buffer report;
    bool complete, cut, gave_up;
};

struct file_rows {
    struct file_rows_spec spec;
    struct raw_ranges ranges;
    struct source_guard guard; /* the file's size and times when it was divided into ranges */
    uint64_t end;              /* the byte where wanted rows end; UINT64_MAX: the file's end */
    struct slot *slots;        /* buffers of parsed pages; range i has slot i % n_slots */
    size_t n_slots, current;
    struct page page;
    size_t taken; /* rows of the current page that the caller has got */
    struct file_position at;
    uint64_t skip_to; /* the rows before this one are dropped */
};

static void empty_slot(struct slot *s)
{
    parser_close(s->parser);
    *s = (struct slot){.pages = s->pages, .report = s->report};
}

/* Divides the file into byte ranges for parsing. If the file has grown beyond spec.bytes, the added bytes are left
 * out. Where the format does not allow that, as in a compressed file, it fails with the error for a changed file. */
static enum status list_ranges(struct file_rows *r, struct error *err)
{
    struct raw_ranges *all = &r->ranges;
    uint64_t size = 0;
    TRY(raw_ranges_list(r->spec.source, RANGE_BYTES, all, err));
    for (size_t i = 0; i < all->n; i++) size += all->v[i].bytes;
    r->end = UINT64_MAX;
    if (size <= r->spec.bytes) return ST_OK;
    /* Reading can stop at spec.bytes only if the file's format can be split into byte ranges. A single range may
     * just mean that the file is small, so it is split again with a smaller range size to find out. */
    if (all->n == 1) {
        raw_ranges_close(all);
        TRY(raw_ranges_list(r->spec.source, size / 2, all, err));
    }
    if (all->n == 1 || all->v[all->n - 1].end < size) return source_guard_error(all->files[0], err);
    while (all->n > 1 && all->v[all->n - 1].begin >= r->spec.bytes) all->n--;
    all->v[all->n - 1].end = r->end = r->spec.bytes;
    return ST_OK;
}

static enum status make_slots(struct file_rows *r, size_t n, struct error *err)
{
    struct file_rows_memory *m = r->spec.memory;
    TRY(ARRAY_NEED(m->pages, m->capacity, n, "ranges of a file", err));
    while (m->n < n) m->pages[m->n++] = (struct buffer){0};
    r->slots = mem_zeroed(n, sizeof *r->slots);
    if (!r->slots) return mem_error(err, "ranges of a file", n * sizeof *r->slots);
    for (; r->n_slots < n; r->n_slots++) r->slots[r->n_slots].pages = &m->pages[r->n_slots];
    return ST_OK;
}

/* Prepares to read from the row spec.from. It begins with the byte range that this position records, or with the
 * file's first range if none begins at that offset. The rows before the wanted one are then parsed and dropped. */
static enum status open_at_position(struct file_rows *r, struct error *err)
{
    const struct file_position *from = &r->spec.from;
    TRY(list_ranges(r, err));
    TRY(source_guard_take(r->ranges.files[0], &r->guard, err));
    r->skip_to = from->row;
    for (size_t i = 1; i < r->ranges.n; i++) {
        if (r->ranges.v[i].begin != from->range_begin) continue;
        r->current = i;
        r->at = *from;
        r->at.row = from->range_first_row;
    }
    size_t n = SLOTS_OF_THREAD * parallel_threads(r->spec.threads, r->ranges.n);
    TRY(make_slots(r, n, err));
    return page_open(r->spec.layout, &r->page, err);
}

enum status file_rows_open(const struct file_rows_spec *spec, struct file_rows **out, struct error *err)
{
    struct file_rows *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "rows of a file", sizeof *r);
    r->spec = *spec;
    enum status st = open_at_position(r, err);
    if (st == ST_OK)
        *out = r;
    else
        file_rows_close(r);
    return st;
}

void file_rows_close(struct file_rows *r)
{
    if (!r) return;
    for (size_t i = 0; i < r->n_slots; i++) {
        parser_close(r->slots[i].parser);
        buffer_close(&r->slots[i].report);
    }
    mem_free(r->slots);
    page_close(&r->page);
    raw_ranges_close(&r->ranges);
    mem_free(r);
}

void file_rows_memory_close(struct file_rows_memory *m)
{
    for (size_t i = 0; i < m->n; i++) buffer_close(&m->pages[i]);
    mem_free(m->pages);
}

/* ---- parsing ---- */

/* Parses the next page of rows of the slot's range, and appends it to the slot's buffer with its parse report. */
static enum status parse_page(struct slot *s, struct error *err)
{
    const struct page *page;
    struct report_summary summary;
    TRY(parser_next(s->parser, PAGE_ROWS, &page, err));
    buffer_clear(&s->report);
    TRY(parser_report(s->parser, &s->report, &summary, err));
    pack_text(s->pages, page ? page->bytes.s : NULL, page ? page->bytes.n : 0);
    pack_text(s->pages, s->report.text, s->report.n);
    s->complete = !page;
    s->gave_up = !page && !parser_is_complete(s->parser);
    s->cut = summary.cut;
    return packed_status(s->pages, "parsed rows", err);
}

/* Opens the parser of a range, and prefetches the next ranges. A file may grow while it is read, but an object is
 * only ever replaced, so it must be unchanged. */
static enum status open_range(const struct file_rows *r, size_t range, struct parser **out, struct error *err)
{
    const char *path = r->ranges.files[0];
    for (size_t i = range; i < r->ranges.n && i <= range + RANGES_AHEAD; i++)
        raw_range_expect(path, &r->ranges.v[i], 2 * (uint64_t)RANGE_BYTES);
    TRY(parser_open(r->spec.parsers, path, &r->ranges.v[range], out, err));
    return address_is(path) ? source_guard_check(&r->guard, path, err) : ST_OK;
}

/* Parses the next pages of rows of range r->current + i into that range's buffer. It does nothing if the buffer
 * still has unread pages, or the range has been parsed to its end. */
static enum status fill_slot(void *arg, UNUSED size_t thread, size_t i, struct error *err)
{
    struct file_rows *r = arg;
    size_t range = r->current + i;
    assert(i < r->n_slots && range < r->ranges.n);
    struct slot *s = &r->slots[range % r->n_slots];
    if (s->complete || s->unread.left) return ST_OK;
    if (!s->parser) TRY(open_range(r, range, &s->parser, err));
    buffer_clear(s->pages);
    for (size_t n = 0; n < PAGES_OF_WAVE && !s->complete; n++) {
        if (*r->spec.cancelled) return error_set(err, ST_STOPPED, "stopped on request");
        TRY(parse_page(s, err));
    }
    s->unread = unpacker_of(s->pages);
    if (!s->complete) return ST_OK;
    parser_close(s->parser);
    s->parser = NULL;
    return ST_OK;
}

/* Extends the current range to the end of the file, because the next range began inside a quoted cell. */
static void join_ranges(struct file_rows *r)
{
    struct raw_range *range = &r->ranges.v[r->current];
    for (size_t i = 0; i < r->n_slots; i++) empty_slot(&r->slots[i]);
    while (r->ranges.n > r->current + 1) range->bytes += r->ranges.v[--r->ranges.n].bytes;
    range->end = r->end;
    /* The current byte range has been extended, so it is parsed again from its start. The rows that the caller has
     * already got are dropped. */
    if (r->skip_to < r->at.row) r->skip_to = r->at.row;
    r->at.row = r->at.range_first_row;
}

/* Goes on to the file's next byte range, after the caller has got all rows of the current one. If the current range
 * ended inside a quoted cell, it is extended to the end of the file instead. */
static enum status end_range(struct file_rows *r, struct slot *s, struct error *err)
{
    assert(s->complete && !s->unread.left);
    if (s->gave_up)
        return error_set(err, ST_DATA, "%s: has more bad rows than data.bad_rows allows", r->ranges.files[0]);
    if (s->cut && r->current + 1 < r->ranges.n) {
        join_ranges(r);
        return ST_OK;
    }
    empty_slot(s);
    if (++r->current == r->ranges.n) return ST_OK;
    r->at.range_begin = r->ranges.v[r->current].begin;
    r->at.range_first_row = r->at.row;
    return ST_OK;
}

/* ---- giving rows ---- */

/* Takes the next parsed page of rows from the buffer `s`, and adds its parsing statistics to `report`. The last page
 * of a byte range may have statistics but no rows. Rows before r->skip_to are dropped, since the caller has got them
 * before. A page with such rows adds no statistics, or they would count twice. */
static enum status begin_page(struct file_rows *r, struct slot *s, struct parse_report *report, struct error *err)
{
    struct text bytes = unpack_text(&s->unread), counts = unpack_text(&s->unread);
    if (bytes.n && !page_view(&r->page, bytes))
        return error_set(err, ST_INTERNAL, "a new page of rows cannot be read back");
    if (bytes.n) r->taken = 0;
    uint64_t skip = r->skip_to > r->at.row ? r->skip_to - r->at.row : 0;
    /* Line numbers are known only in the range that begins the file. */
    uint64_t first_line = r->at.range_begin == 0 ? 1 : 0;
    if (!skip) return parse_report_add(report, counts, first_line, err);
    if (skip > r->page.n_rows - r->taken) skip = r->page.n_rows - r->taken;
    r->taken += skip;
    r->at.row += skip;
    return ST_OK;
}

enum status file_rows_next(struct file_rows *r, uint64_t most, struct parse_report *report, struct page_rows *out,
                           struct error *err)
{
    *out = (struct page_rows){0};
    while (r->taken == r->page.n_rows) {
        if (r->current == r->ranges.n) return ST_OK;
        struct slot *s = &r->slots[r->current % r->n_slots];
        size_t left = r->ranges.n - r->current;
        if (s->unread.left)
            TRY(begin_page(r, s, report, err));
        else if (s->complete)
            TRY(end_range(r, s, err));
        else
            TRY(parallel_for(r->spec.threads, left < r->n_slots ? left : r->n_slots, fill_slot, r, err));
    }
    assert(r->taken < r->page.n_rows);
    size_t n = r->page.n_rows - r->taken < most ? r->page.n_rows - r->taken : most;
    *out = (struct page_rows){&r->page, r->taken, r->taken + n};
    r->taken += n;
    r->at.row += n;
    return ST_OK;
}

struct file_position file_rows_position(const struct file_rows *r)
{
    struct file_position at = r->at;
    if (at.row < r->skip_to) at.row = r->skip_to;
    return at;
}
