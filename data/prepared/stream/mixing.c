/* Orders the blocks of rows for an epoch. A block may be split into k parts. Each *piece*, a whole block or such a
 * part, gets a position ("time") between 0 and 1, and the pieces are sorted by it.
 *
 * The k parts of a block are 1/k apart. Within each interval of 1/k, the parts of all blocks with the same k are
 * spread out in proportion to their numbers of rows. So each such class of blocks supplies rows at a constant rate
 * throughout the epoch. */
#include "data/prepared/stream/mixing.h"

#include <math.h>
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/rng.h"
#include "common/config/lists.h"

/* A block of rows is split into parts until no single part changes the rate of a label in a shuffle window by more
 * than 1 / LABEL_PRECISION of that rate. */
enum { LABEL_PRECISION = 32 };

struct mixed_block {
    uint64_t kind; /* a bit for each task whose rarer class is unusually frequent in this block */
    uint64_t turn; /* the block's sort key among the blocks with equally many parts */
    uint32_t block;
    uint16_t log2_parts;
};

struct timed_piece {
    double time;
    struct block_piece piece;
};

static uint64_t window_rows(const struct step_shape *cut)
{
    return mixing_window_steps(cut) * cut->batch_size;
}

static bool has_lists(const struct dataset *d)
{
    return lists_are_learnt(d->spec.schema->settings);
}

/* ---- the number of sweeps ---- */

/* What a row costs to read, in units of reading one id. */
static double cells_of_row(const struct dataset *d)
{
    enum { OF_LIST = 32, OF_BUCKETS = 4, OF_FILTER = 8 };
    const struct schema *s = d->spec.schema;
    size_t cells = s->n_one_hot + s->n_dense + s->settings->n_tasks;
    for (size_t id = 0; id < s->n_ids; id++) {
        const struct schema_feature *f = &s->features[s->plan->ids[id]];
        cells += f->multi ? OF_LIST : f->cfg->bucketize ? OF_BUCKETS : 1;
    }
    return (double)(cells + (dataset_rows(d) < dataset_rows_all(d) ? OF_FILTER : 0));
}

/* Estimates the time to train on one row. The unit is the time that one dense parameter adds to it. */
static double work_of_row(const struct dataset *d, size_t n_params)
{
    enum { OF_ROW = 2500, OF_ID = 200 };
    return (double)(n_params + OF_ROW + OF_ID * d->spec.schema->n_ids);
}

/* Each sweep reads the whole log again. Their number is chosen so that the extra reading takes at most about 3 % of
 * the training time (tests/bench/studies.md). */
uint16_t mixing_sweeps(const struct dataset *d, const struct step_shape *cut, size_t n_params)
{
    enum {
        MOST_SWEEPS = 32,
        /* The number of sweeps through the log is at most the cost of training a row (in dense parameters) divided
         * by WORK_PER_CELL times the cost of reading it (in ids). Training 400 parameters takes over 30 times as
         * long as reading one id, so reading stays cheap. */
        WORK_PER_CELL = 400,
        /* A log with more values than this, about 1 GB, is read only once per epoch, since each further sweep might
         * have to read it from the disk. */
        MOST_CELLS = 1 << 28
    };
    const uint64_t rows = dataset_rows(d);
    if (d->spec.one_pass || !d->spec.schema->settings->data.shuffle) return 0;
    if (rows <= window_rows(cut)) return 0;
    const double cells = cells_of_row(d) * (double)dataset_rows_all(d);
    if (has_lists(d) || cells > MOST_CELLS) return 1;
    const double work = work_of_row(d, n_params) * (double)rows;
    const double most = 1 + work / (WORK_PER_CELL * cells);
    uint16_t sweeps = 1;
    /* More sweeps through the log are of no use once every shuffle window has a part of every block. */
    while (sweeps < MOST_SWEEPS && 2 * sweeps <= most && sweeps * window_rows(cut) < rows) sweeps *= 2;
    return sweeps;
}

/* ---- the parts of each block ---- */

static void split_into(struct mixed_block *b, double parts)
{
    while (1 << b->log2_parts < BLOCK_ROWS && 1 << b->log2_parts < parts) b->log2_parts++;
}

/* Splits the blocks of rows into more parts, until no part changes a shuffle window's count of the task's rarer
 * label by much. A difference that chance explains needs no split, because shuffled rows have it too. */
static void split_by_label(struct mixer *m, size_t task, const struct step_shape *cut)
{
    const struct dataset *d = m->d;
    const uint16_t *positives = d->positives + task * d->n_blocks;
    uint64_t total = 0;
    for (size_t b = 0; b < d->n_blocks; b++) total += positives[b];
    const double rate = (double)total / (double)dataset_rows(d);
    const double rare = fmin(rate, 1 - rate);
    /* How many rows of the rarer class a shuffle window is expected to have. A window smaller than a block of rows
     * is counted as a whole block. Otherwise blocks would be split into so many parts that reading took many times
     * as long as training. */
    const double in_window = rare * fmax((double)window_rows(cut), BLOCK_ROWS);
    for (size_t b = 0; rare > 0 && b < d->n_blocks; b++) {
        const double n = (double)block_rows(d, b), excess = positives[b] - rate * n;
        const double beyond_chance = fabs(excess) - 4 * sqrt(rare * n) - 4;
        split_into(&m->blocks[b], LABEL_PRECISION * beyond_chance / in_window);
        if (beyond_chance > rare * n / 2 && (excess > 0) == (rate < 0.5)) m->blocks[b].kind |= UINT64_C(1) << task % 64;
    }
}

/* Decides into how many parts each block of rows is split, and returns the number of parts of all blocks. The rows
 * of one list (data.group) must stay in one part. */
static size_t split_blocks(struct mixer *m, const struct step_shape *cut)
{
    const struct dataset *d = m->d;
    size_t n_pieces = 0;
    for (size_t b = 0; b < d->n_blocks; b++) {
        m->blocks[b] = (struct mixed_block){.block = (uint32_t)b};
        split_into(&m->blocks[b], cut->sweeps);
    }
    for (size_t k = 0; k < d->n_counted_tasks && !has_lists(d); k++) split_by_label(m, k, cut);
    for (size_t b = 0; b < d->n_blocks; b++) n_pieces += (size_t)1 << m->blocks[b].log2_parts;
    return n_pieces;
}

/* ---- their times ---- */

#define COMPARE(a, b) (((a) > (b)) - ((a) < (b)))

static int compare_places(const void *a, const void *b)
{
    const struct mixed_block *x = a, *y = b;
    if (x->log2_parts != y->log2_parts) return COMPARE(x->log2_parts, y->log2_parts);
    return x->kind != y->kind ? COMPARE(x->kind, y->kind) : COMPARE(x->block, y->block);
}

static int compare_turns(const void *a, const void *b)
{
    const struct mixed_block *x = a, *y = b;
    return COMPARE(x->turn, y->turn);
}

static int compare_times(const void *a, const void *b)
{
    const struct timed_piece *x = a, *y = b;
    return x->time != y->time ? COMPARE(x->time, y->time) : COMPARE(x->piece.block, y->piece.block);
}

/* Returns a pseudo-random sort key for block i, which spreads neighbouring blocks evenly over the order. Of two
 * neighbours, one comes in each half of it; of four, one in each quarter; and so on. It reverses the bits of i, and
 * flips each at random, depending on the bits above it (Owen's scrambling). No two blocks get the same key. */
static uint64_t turn_of(uint64_t i, uint64_t salt)
{
    uint64_t turn = 0;
    for (uint64_t bit = 0; bit < 32; bit++, i >>= 1) turn = turn << 1 | ((i ^ hash_pair(salt + bit, i >> 1)) & 1);
    return turn;
}

/* Gives a position in the epoch to each part of n blocks, which all have the same number of parts. Writes these
 * pieces to `out`, and returns their end. */
static struct timed_piece *time_group(const struct dataset *d, struct mixed_block *group, size_t n, const struct rng *r,
                                      struct timed_piece *out)
{
    const uint16_t log2_parts = group->log2_parts, parts = (uint16_t)(1U << log2_parts);
    const uint64_t salt = rng_u64(r, log2_parts, 1);
    const double offset = rng_uniform(r, log2_parts, 2);
    double rows = 0, before = 0;
    for (size_t i = 0; i < n; i++) {
        group[i].turn = turn_of(i, salt);
        rows += (double)block_rows(d, group[i].block);
    }
    qsort(group, n, sizeof *group, compare_turns);
    for (const struct mixed_block *b = group; b < group + n; b++) {
        const double own = (double)block_rows(d, b->block);
        for (uint16_t part = 0; own > 0 && part < parts; part++)
            *out++ =
                (struct timed_piece){(part + (before + offset * own) / rows) / parts, {b->block, part, log2_parts}};
        before += own;
    }
    return out;
}

enum status mixer_order(struct mixer *m, const struct step_shape *cut, uint64_t epoch, struct block_order *out,
                        struct error *err)
{
    const struct dataset *d = m->d;
    const struct rng r = rng_make(m->seed, RNG_BLOCK_ORDER, epoch);
    if (!cut->sweeps) return block_order_shuffle(d, m->seed, epoch, out, err);
    TRY(ARRAY_NEED(m->blocks, m->max_blocks, d->n_blocks, "row order", err));
    const size_t most = split_blocks(m, cut);
    TRY(ARRAY_NEED(m->pieces, m->max_pieces, most, "row order", err));
    TRY(block_order_begin(out, most, rng_u64(&r, 0, 0), err));
    qsort(m->blocks, d->n_blocks, sizeof *m->blocks, compare_places);
    struct timed_piece *end = m->pieces;
    for (size_t first = 0, b = 1; b <= d->n_blocks; b++) {
        if (b < d->n_blocks && m->blocks[b].log2_parts == m->blocks[first].log2_parts) continue;
        end = time_group(d, m->blocks + first, b - first, &r, end);
        first = b;
    }
    qsort(m->pieces, (size_t)(end - m->pieces), sizeof *m->pieces, compare_times);
    for (const struct timed_piece *p = m->pieces; p < end; p++) block_order_add(d, out, p->piece);
    return ST_OK;
}

void mixer_close(struct mixer *m)
{
    mem_free(m->blocks);
    mem_free(m->pieces);
}
