/* Loads a range of rows block by block. Each row has its place in the store before any is
 * read, so the result does not depend on the threads. A thread uses only its own
 * cursor. */
#include "data/prepared/read/loader.h"

#include <assert.h>

#include "common/base/containers/array.h"
#include "common/base/parallel.h"

/* A load of at most so many blocks of rows runs on the calling thread, since starting threads would take longer than
 * reading them. */
enum { FEW_BLOCKS = 2 };

/* The rows that one load takes from one block, or from one part of a block (block_order.h). */
struct piece {
    struct range positions;
    size_t first_row; /* where the piece's rows begin in the store */
};

struct loader {
    const struct dataset *d;
    struct piece *pieces; /* of the present load */
    size_t max_pieces;
    size_t n_threads;
    struct cursor *cursors[]; /* [n_threads] opened on demand */
};

struct load {
    struct loader *loader;
    const struct block_order *order;
    struct store *store;
};

enum status loader_open(const struct dataset *d, size_t n_threads, struct loader **out, struct error *err)
{
    size_t bytes = sizeof(struct loader) + n_threads * sizeof(struct cursor *);
    struct loader *l = mem_zeroed(1, bytes);
    if (!l) return mem_error(err, "reading rows", bytes);
    l->d = d;
    l->n_threads = n_threads;
    enum status st = cursor_open(d, &l->cursors[0], err);
    if (st == ST_OK)
        *out = l;
    else
        loader_close(l);
    return st;
}

void loader_close(struct loader *l)
{
    for (size_t i = 0; l && i < l->n_threads; i++) cursor_close(l->cursors[i]);
    if (l) mem_free(l->pieces);
    mem_free(l);
}

static enum status load_piece(void *load, size_t thread, size_t i, struct error *err)
{
    const struct load *l = load;
    const struct piece *p = &l->loader->pieces[i];
    assert(thread < l->loader->n_threads);
    struct cursor **cursor = &l->loader->cursors[thread];
    if (!*cursor) TRY(cursor_open(l->loader->d, cursor, err));
    struct store_writer *writer = store_writer_at(l->store, thread, p->first_row);
    return cursor_walk(*cursor, l->order, p->positions.first, p->positions.end, store_add, writer, err);
}

enum status loader_load_ranges(struct loader *l, const struct block_order *o, const struct range *ranges, size_t n,
                               struct store *store, struct error *err)
{
    const uint64_t *before = o ? o->before : l->d->before;
    size_t n_rows = 0, n_pieces = 0;
    for (const struct range *r = ranges; r < ranges + n; r++)
        for (uint64_t at = r->first, stop; at < r->end; at = stop) {
            stop = before[block_order_find(l->d, o, at) + 1];
            if (stop > r->end) stop = r->end;
            assert(stop > at);
            TRY(ARRAY_NEED(l->pieces, l->max_pieces, n_pieces + 1, "reading rows", err));
            l->pieces[n_pieces++] = (struct piece){{at, stop}, n_rows};
            n_rows += stop - at;
        }
    TRY(store_begin(store, n_rows, err));
    bool is_large = n_pieces > FEW_BLOCKS * n || n_rows > (size_t)FEW_BLOCKS * BLOCK_ROWS;
    const struct lent_threads threads = LEND_THREADS(is_large ? l->n_threads : 1);
    return parallel_on(threads, n_pieces, load_piece, &(struct load){l, o, store}, err);
}

enum status loader_load(struct loader *l, const struct block_order *o, uint64_t first, uint64_t end,
                        struct store *store, struct error *err)
{
    return loader_load_ranges(l, o, &(struct range){first, end}, 1, store, err);
}
