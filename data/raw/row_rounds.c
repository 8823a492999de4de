#include "data/raw/row_rounds.h"

#include <stdatomic.h>

#include "common/base/mem.h"

enum { CACHE_LINE = 64 };

struct filling {
    _Alignas(CACHE_LINE) struct row_block block;
    bool has_ended;
};

struct rounds {
    struct filling filling[ROW_READERS]; /* each reader's block; file piece i has the reader i % n_readers */
    struct row_block ready[ROW_READERS]; /* [n_ready] the blocks that wait for the consumers */
    const struct row_rounds *plan;
    size_t n_ready;
    size_t first, end; /* the file pieces [first, end) are being read now, each by one reader */
    uint64_t n_rows;
    _Atomic size_t next_task;
    atomic_bool lacks_memory;
};

static struct filling *filling_of(struct rounds *r, size_t piece)
{
    return &r->filling[piece % r->plan->n_readers];
}

static void empty(struct rounds *r, struct filling *f)
{
    for (size_t i = 0; i < r->plan->consumers.n_streams; i++) f->block.streams[i].n = 0;
    f->block = (struct row_block){f->block.streams, .reader = (size_t)(f - r->filling)};
}

static void fill(struct rounds *r, struct filling *f)
{
    if (f->has_ended || row_block_is_full(&f->block)) return;
    f->has_ended = r->plan->read(r->plan->arg, &f->block);
    for (size_t i = 0; i < r->plan->consumers.n_streams; i++)
        if (f->block.streams[i].failed) r->lacks_memory = true;
}

static void consume(struct rounds *r, size_t consumer)
{
    for (size_t i = 0; i < r->n_ready && !r->lacks_memory; i++)
        if (!r->plan->consumers.take(r->plan->consumers_arg, consumer, &r->ready[i])) r->lacks_memory = true;
}

static void take_tasks(void *arg, UNUSED size_t thread)
{
    struct rounds *r = arg;
    const size_t n_open = r->end - r->first;
    for (size_t i = r->next_task++; i < n_open + r->plan->consumers.n; i = r->next_task++)
        if (i < n_open)
            fill(r, filling_of(r, r->first + i));
        else
            consume(r, i - n_open);
}

static void assign_pieces(struct rounds *r)
{
    const struct row_rounds *p = r->plan;
    for (; r->end < p->n_pieces && r->end < r->first + p->n_readers; r->end++) {
        struct filling *f = filling_of(r, r->end);
        empty(r, f);
        f->has_ended = false;
        p->assign(p->arg, f->block.reader, r->end);
    }
}

static void hand_over(struct rounds *r, struct filling *f)
{
    struct row_block *ready = &r->ready[r->n_ready++];
    struct buffer *spare = ready->streams;
    *ready = f->block;
    ready->first_row = r->n_rows;
    r->n_rows += ready->n_rows;
    f->block.streams = spare;
    empty(r, f);
}

/* Hands the filled blocks of rows to the consumers, in the order of the files. A block must wait while an earlier
 * piece of the files is still being read. */
static enum status collect(struct rounds *r, struct error *err)
{
    for (r->n_ready = 0; r->first < r->end; r->first++) {
        struct filling *f = filling_of(r, r->first);
        bool again = false;
        if (f->block.bytes || f->block.n_rows) hand_over(r, f);
        if (!f->has_ended) break;
        TRY(r->plan->finish(r->plan->arg, f->block.reader, &again, err));
        if (!again) continue;
        r->end = r->first;
        break;
    }
    return ST_OK;
}

static enum status run(struct rounds *r, struct error *err)
{
    while (!r->lacks_memory && (r->first < r->plan->n_pieces || r->n_ready)) {
        assign_pieces(r);
        r->next_task = 0;
        if (r->plan->pool)
            threads_run(r->plan->pool, "rows", take_tasks, r);
        else
            take_tasks(r, 0);
        TRY(collect(r, err));
    }
    return r->lacks_memory ? mem_error(err, "inspected rows", ROW_BLOCK_BYTES) : ST_OK;
}

static void close_block(struct row_block *b, size_t n_streams)
{
    for (size_t i = 0; b->streams && i < n_streams; i++) buffer_close(&b->streams[i]);
    mem_free(b->streams);
}

enum status row_rounds_run(const struct row_rounds *plan, struct error *err)
{
    const size_t n_streams = plan->consumers.n_streams;
    struct rounds r = {.plan = plan};
    for (size_t i = 0; n_streams && i < plan->n_readers; i++) {
        r.filling[i].block.streams = mem_zeroed(n_streams, sizeof(struct buffer));
        r.ready[i].streams = mem_zeroed(n_streams, sizeof(struct buffer));
        if (!r.filling[i].block.streams || !r.ready[i].streams) r.lacks_memory = true;
    }
    const enum status st = run(&r, err);
    for (size_t i = 0; i < plan->n_readers; i++) {
        close_block(&r.filling[i].block, n_streams);
        close_block(&r.ready[i], n_streams);
    }
    return st;
}
