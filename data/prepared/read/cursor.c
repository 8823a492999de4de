/* Finds rows by binary searches over segments, pages and blocks. A cursor keeps one segment open
 * and one page loaded. If loading another fails, it keeps none. */
#include "data/prepared/read/cursor.h"

#include <assert.h>

#include "common/base/search.h"
#include "data/prepared/cache/cache_file.h"
#include "data/prepared/read/selected_rows.h"

static const uint64_t NO_WALK = UINT64_MAX;

enum status cursor_open(const struct dataset *d, struct cursor **out, struct error *err)
{
    struct cursor *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "reading rows", sizeof *c);
    c->d = d;
    c->segment = c->index = SIZE_MAX;
    c->walked_from = NO_WALK;
    enum status st = page_open(&d->inputs.layout, &c->page, err);
    /* With data.one_pass, the data set is a sample that holds only selected rows, so it needs no filter. */
    const struct source_cfg *source = d->spec.one_pass ? NULL : d->spec.source;
    if (st == ST_OK) st = filter_open(&d->inputs.layout, source, d->spec.use, &c->filter, err);
    if (!d->spec.one_pass) filter_override(&c->filter, d->overrides);
    if (st == ST_OK)
        *out = c;
    else
        cursor_close(c);
    return st;
}

void cursor_close(struct cursor *c)
{
    if (!c) return;
    segment_reader_close(&c->reader);
    page_close(&c->page);
    filter_close(&c->filter);
    mem_free(c);
}

/* ---- pages ---- */

static enum status open_segment(struct cursor *c, size_t segment, struct error *err)
{
    const struct data_segment *s = &c->d->segments[segment];
    char path[PATH_MAX];
    if (c->segment == segment) return ST_OK;
    c->segment = c->index = SIZE_MAX;
    c->walked_from = NO_WALK;
    cache_path(c->d->spec.schema->settings->data.cache, s->name, SEGMENT_SUFFIX, path);
    TRY(segment_reader_open(&c->reader, s->memory.s ? NULL : path, s->memory, err));
    c->segment = segment;
    return ST_OK;
}

static enum status load_page(struct cursor *c, size_t index, struct error *err)
{
    assert(c->segment != SIZE_MAX);
    const struct data_segment *s = &c->d->segments[c->segment];
    if (c->index == index) return ST_OK;
    c->index = SIZE_MAX;
    c->selected.page = NULL;
    c->walked_from = NO_WALK;
    TRY(segment_reader_page(&c->reader, index, &c->page, err));
    c->index = index;
    c->first_row = s->first_row + c->reader.index[index].first_row;
    c->first_skipped = s->first_skipped + c->reader.index[index].first_skipped;
    return ST_OK;
}

enum status cursor_seek(struct cursor *c, uint64_t row, struct error *err)
{
    const struct data_segment *s = c->d->segments;
    const struct segment_reader *r = &c->reader;
    bool has_page = c->index != SIZE_MAX;
    if (has_page && row >= c->first_row && row - c->first_row < c->page.n_rows) return ST_OK;
    TRY(open_segment(c, search_last_at_most(&s->first_row, sizeof *s, c->d->n_segments, row), err));
    row -= s[c->segment].first_row;
    return load_page(c, search_last_at_most(&r->index->first_row, sizeof *r->index, r->n_pages, row), err);
}

enum status cursor_seek_skipped(struct cursor *c, uint64_t i, struct error *err)
{
    const struct data_segment *s = c->d->segments;
    const struct segment_reader *r = &c->reader;
    TRY(open_segment(c, search_last_at_most(&s->first_skipped, sizeof *s, c->d->n_segments, i), err));
    i -= s[c->segment].first_skipped;
    return load_page(c, search_last_at_most(&r->index->first_skipped, sizeof *r->index, r->n_pages, i), err);
}

/* Finds the rows of the loaded page that the filter selects, once for each page. */
static enum status select_rows(struct cursor *c, struct error *err)
{
    struct page_slice s;
    assert(c->index != SIZE_MAX);
    if (c->selected.page) return ST_OK;
    TRY(selected_rows_of_page(c->d->selected, &c->filter, &c->page, c->first_row, &s, err));
    c->selected = s;
    return ST_OK;
}

bool cursor_skips_segment(const struct cursor *c, size_t segment)
{
    const struct data_segment *s = &c->d->segments[segment];
    const uint64_t n_excluded = count_row_bits(c->filter.overrides.excluded, s->first_row, s->first_row + s->n_rows);
    return n_excluded && n_excluded == s->n_rows;
}

enum status cursor_walk_segment(struct cursor *c, size_t segment, take_slice *take, void *arg, struct error *err)
{
    const struct data_segment *s = &c->d->segments[segment];
    if (cursor_skips_segment(c, segment)) return ST_OK;
    TRY(open_segment(c, segment, err));
    for (size_t i = 0; i < c->reader.n_pages; i++) {
        TRY(dataset_check_stop(&c->d->spec, err));
        const struct page_entry *e = &c->reader.index[i];
        if (selected_rows_are_none(c->d->selected, &c->filter, s->first_row + e[0].first_row,
                                   s->first_row + e[1].first_row))
            continue;
        TRY(load_page(c, i, err));
        TRY(select_rows(c, err));
        if (c->selected.n) TRY(take(arg, &c->selected, err));
    }
    return ST_OK;
}

enum status cursor_walk_all(struct cursor *c, uint64_t first, uint64_t end, take_slice *take, void *arg,
                            struct error *err)
{
    uint32_t rows[PAGE_ROWS];
    for (uint64_t row = first; row < end;) {
        TRY(cursor_seek(c, row, err));
        struct page_slice s = {&c->page, rows, 0, c->first_row, rows};
        for (; row < end && row - c->first_row < c->page.n_rows; row++) rows[s.n++] = (uint32_t)(row - c->first_row);
        TRY(take(arg, &s, err));
    }
    return ST_OK;
}

/* ---- blocks ---- */

/* Passes n rows that the filter selects to `take`. It starts at the data set's row `row`, which counts good rows
 * whether selected or not, and first skips `skip` selected rows. */
static enum status walk_rows(struct cursor *c, uint64_t row, uint64_t skip, uint64_t n, take_slice *take, void *arg,
                             struct error *err)
{
    if (filter_selects_all(&c->filter)) {
        row += skip;
        skip = 0;
    }
    const uint64_t from = row;
    uint64_t n_walked = 0;
    /* If the last walk began at the same row and has not passed the wanted one, this continues from the loaded page.
     * Starting over could be slow, since a block of rows may consist of hundreds of small files. */
    if (c->walked_from == from && c->first_row > from && c->n_walked <= skip) {
        row = c->first_row;
        n_walked = c->n_walked;
        skip -= n_walked;
    }
    for (; n; row = c->first_row + c->page.n_rows) {
        TRY(cursor_seek(c, row, err));
        TRY(select_rows(c, err));
        c->walked_from = from;
        c->n_walked = n_walked;
        struct page_slice s = c->selected;
        /* Narrows the page's selected rows to the wanted ones: it drops those before `row` and then `skip` more, and
         * keeps at most n. */
        size_t first = 0;
        while (first < s.n && c->first_row + s.rows[first] < row) first++;
        n_walked += s.n - first;
        size_t skipped = skip < s.n - first ? skip : s.n - first;
        skip -= skipped;
        first += skipped;
        s.offsets = s.rows += first;
        s.n = n < s.n - first ? n : s.n - first;
        n -= s.n;
        if (s.n) TRY(take(arg, &s, err));
    }
    return ST_OK;
}

/* The state of passing on only some of a block's rows to a take_slice function. */
struct sieve {
    const uint32_t *next, *end;
    uint64_t index; /* the index of the next incoming row among the block's selected rows */
    take_slice *take;
    void *arg;
};

static enum status sift(void *sieve, const struct page_slice *s, struct error *err)
{
    struct sieve *v = sieve;
    uint32_t rows[PAGE_ROWS];
    struct page_slice kept = {s->page, rows, 0, s->first_row, rows};
    assert(s->offsets == s->rows);
    for (; v->next < v->end && *v->next < v->index + s->n; v->next++) rows[kept.n++] = s->rows[*v->next - v->index];
    v->index += s->n;
    return kept.n ? v->take(v->arg, &kept, err) : ST_OK;
}

static enum status walk_part(struct cursor *c, const struct block_order *o, size_t p, struct range positions,
                             take_slice *take, void *arg, struct error *err)
{
    uint32_t indexes[BLOCK_ROWS];
    if (positions.first == positions.end) return ST_OK;
    block_order_indexes(c->d, o, p, positions, indexes);
    struct sieve v = {indexes, indexes + (positions.end - positions.first), indexes[0], take, arg};
    return walk_rows(c, (uint64_t)o->pieces[p].block * BLOCK_ROWS, v.index, v.end[-1] + 1 - v.index, sift, &v, err);
}

enum status cursor_walk(struct cursor *c, const struct block_order *o, uint64_t first, uint64_t end, take_slice *take,
                        void *arg, struct error *err)
{
    const uint64_t *before = o ? o->before : c->d->before;
    size_t p = block_order_find(c->d, o, first);
    for (uint64_t at = first, stop; at < end; at = stop, p++) {
        uint64_t block = o ? o->pieces[p].block : p;
        stop = before[p + 1] < end ? before[p + 1] : end;
        if (o && !block_order_is_whole(o, p))
            TRY(walk_part(c, o, p, (struct range){at, stop}, take, arg, err));
        else
            TRY(walk_rows(c, block * BLOCK_ROWS, at - before[p], stop - at, take, arg, err));
    }
    return ST_OK;
}
