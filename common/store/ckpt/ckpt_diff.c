/* Compares the rows of an embedding table in two checkpoints (ckpt_diff.h). */
#include "common/store/ckpt/ckpt_diff.h"

#include <assert.h>
#include <math.h>

#include "common/base/parallel.h"
#include "common/store/ckpt/ckpt_internal.h"

enum { PARTS = 16 }; /* a table is compared in this many parallel parts */

struct diff_side {
    struct ckpt *ckpt;
    size_t table;
};

struct diff_part {
    struct diff_side a, b;
    struct range buckets;
    struct ckpt_changes changes;
};

/* ---- rows ---- */

static void add_largest(struct ckpt_changes *c, const struct ckpt_moved *m)
{
    size_t at = c->n_largest;
    while (at && c->largest[at - 1].distance < m->distance) at--;
    if (at == CKPT_LARGEST) return;
    if (c->n_largest < CKPT_LARGEST) c->n_largest++;
    for (size_t i = c->n_largest - 1; i > at; i--) c->largest[i] = c->largest[i - 1];
    c->largest[at] = *m;
}

/* A position in the sorted rows of one checkpoint. */
struct cursor {
    struct ckpt_walk *walk;
    struct ckpt_rows rows;
    size_t at;
};

static enum status advance(struct cursor *c, struct error *err)
{
    if (++c->at < c->rows.n) return ST_OK;
    c->at = 0;
    return ckpt_walk_next(c->walk, &c->rows, err);
}

static void compare_row(struct diff_part *p, const struct cursor *a, const struct cursor *b)
{
    const struct ckpt_table *t = ckpt_table(p->a.ckpt, p->a.table);
    struct ckpt_changes *c = &p->changes;
    double squares = 0;
    bool same = a->rows.last_step[a->at] == b->rows.last_step[b->at] && a->rows.count[a->at] == b->rows.count[b->at];
    for (size_t i = 0; i < t->dim; i++) {
        double d = (double)b->rows.weights[b->at * t->dim + i] - (double)a->rows.weights[a->at * t->dim + i];
        squares += d * d;
    }
    if (same && squares == 0) return;
    c->changed++;
    c->squares += squares;
    if (squares > 0) add_largest(c, &(struct ckpt_moved){b->rows.keys[b->at], sqrt(squares)});
}

static enum status merge(struct diff_part *p, struct cursor *a, struct cursor *b, struct error *err)
{
    TRY(ckpt_walk_next(a->walk, &a->rows, err));
    TRY(ckpt_walk_next(b->walk, &b->rows, err));
    while (a->rows.n || b->rows.n) {
        uint64_t x = a->rows.n ? a->rows.keys[a->at] : 0, y = b->rows.n ? b->rows.keys[b->at] : 0;
        if (!b->rows.n || (a->rows.n && partition_before(x, y))) {
            p->changes.removed++;
            TRY(advance(a, err));
        } else if (!a->rows.n || partition_before(y, x)) {
            p->changes.added++;
            TRY(advance(b, err));
        } else {
            compare_row(p, a, b);
            TRY(advance(a, err));
            TRY(advance(b, err));
        }
    }
    return ST_OK;
}

static enum status compare_part(void *arg, UNUSED size_t thread, size_t i, struct error *err)
{
    struct diff_part *p = (struct diff_part *)arg + i;
    struct cursor a = {0}, b = {0};
    TRY(ckpt_walk_open(p->a.ckpt, p->a.table, p->buckets, false, &a.walk, err));
    enum status st = ckpt_walk_open(p->b.ckpt, p->b.table, p->buckets, false, &b.walk, err);
    if (st == ST_OK) st = merge(p, &a, &b, err);
    ckpt_walk_close(a.walk);
    ckpt_walk_close(b.walk);
    return st;
}

/* The results of the parallel parts of the table are added in order, so the sums do not depend on the number of
 * threads. */
enum status ckpt_diff_rows(struct ckpt *a, size_t table_a, struct ckpt *b, size_t table_b, struct ckpt_changes *out,
                           struct error *err)
{
    assert(ckpt_table(a, table_a)->dim == ckpt_table(b, table_b)->dim);
    struct diff_part *parts = mem_zeroed(PARTS, sizeof *parts);
    *out = (struct ckpt_changes){0};
    if (!parts) return mem_error(err, "parts of a table", PARTS * sizeof *parts);
    for (size_t i = 0; i < PARTS; i++) {
        parts[i].a = (struct diff_side){a, table_a};
        parts[i].b = (struct diff_side){b, table_b};
        parts[i].buckets = partition_part(N_BUCKETS, i, PARTS);
    }
    enum status st = parallel_for(0, PARTS, compare_part, parts, err);
    for (size_t i = 0; i < PARTS && st == ST_OK; i++) {
        const struct ckpt_changes *c = &parts[i].changes;
        out->added += c->added;
        out->removed += c->removed;
        out->changed += c->changed;
        out->squares += c->squares;
        for (size_t k = 0; k < c->n_largest; k++) add_largest(out, &c->largest[k]);
    }
    mem_free(parts);
    return st;
}
