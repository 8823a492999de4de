/* Reads and prefetches consecutive pieces of a checkpoint's embedding rows (piece_scan.h). */
#include "common/store/ckpt/piece_scan.h"

#include <assert.h>

#include "common/base/smaller.h"

enum {
    MOST_GAP = 2,          /* a gap of up to so many unwanted pieces is read too, as two reads would cost more */
    PREFETCH_PIECES = 64,  /* the most pieces of rows in one prefetch request */
    WINDOW_BYTES = 8 << 20 /* how far ahead the rows are prefetched */
};

size_t piece_keys_before(const uint64_t *keys, size_t n, uint64_t key)
{
    size_t low = 0, step = 1;
    for (; step <= n - low && partition_before(keys[low + step - 1], key); step *= 2) low += step;
    for (size_t high = smaller(low + step - 1, n); low < high;) {
        size_t middle = low + (high - low) / 2;
        if (partition_before(keys[middle], key))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Moves the cursor to a piece of rows, and drops the wanted keys that come before that piece. */
static void skip_to(const struct row_list *l, struct piece_cursor *c, size_t piece)
{
    c->pieces.first = piece;
    if (!c->keys) return;
    size_t n = piece < c->pieces.end ? piece_keys_before(c->keys, c->n_keys, row_list_first_key(l, piece)) : c->n_keys;
    c->keys += n;
    c->n_keys -= n;
    c->pieces.first = c->n_keys ? row_list_find(l, c->pieces, *c->keys) : c->pieces.end;
}

/* Takes from the cursor the next consecutive pieces of rows to read, at most `most`. The range is empty at the end. */
static struct range take_run(const struct row_list *l, struct piece_cursor *c, size_t most)
{
    skip_to(l, c, c->pieces.first);
    struct range run = {c->pieces.first, c->pieces.first};
    const size_t limit = smaller(run.first + most, c->pieces.end);
    while (c->pieces.first < limit && c->pieces.first <= run.end + MOST_GAP) {
        run.end = c->pieces.first + 1;
        skip_to(l, c, run.end);
    }
    return run;
}

static void prefetch(struct piece_scan *s)
{
    const struct row_list *l = s->list;
    size_t piece_bytes = 0;
    for (size_t column = 0; column < l->n_columns; column++)
        if (s->columns >> column & 1) piece_bytes += PIECE_ROWS * l->widths[column];
    assert(piece_bytes > 0);
    size_t until = s->read.pieces.first + WINDOW_BYTES / piece_bytes + 1;
    while (s->prefetched.pieces.first < smaller(until, s->prefetched.pieces.end)) {
        const struct range run = take_run(l, &s->prefetched, PREFETCH_PIECES);
        for (size_t column = 0; column < l->n_columns; column++)
            if (s->columns >> column & 1) indexed_file_prefetch(s->file, l, column, run);
    }
}

enum status piece_scan_next(struct piece_scan *s, void *const *buffers, struct range *rows, struct error *err)
{
    const struct row_list *l = s->list;
    const struct range run = take_run(l, &s->read, s->run_pieces);
    *rows = (struct range){0, 0};
    if (run.first == run.end) return ST_OK;
    if (l->n_pieces > 1) prefetch(s);
    for (size_t column = 0; column < l->n_columns; column++)
        if (s->columns >> column & 1) TRY(indexed_file_read(s->file, l, column, run, buffers[column], err));
    *rows = row_list_rows(l, run);
    return ST_OK;
}
