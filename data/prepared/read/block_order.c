#include "data/prepared/read/block_order.h"

#include <assert.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/rng.h"
#include "common/base/search.h"

static const char WHAT[] = "row order";

void block_order_close(struct block_order *o)
{
    mem_free(o->pieces);
    mem_free(o->before);
    mem_free(o->blocks);
    *o = (struct block_order){0};
}

enum status block_order_begin(struct block_order *o, size_t n, uint64_t salt, struct error *err)
{
    TRY(ARRAY_NEED(o->pieces, o->max_pieces, n, WHAT, err));
    TRY(ARRAY_NEED(o->before, o->max_before, n + 1, WHAT, err));
    o->n = o->before[0] = 0;
    o->salt = salt;
    o->left = NULL;
    return ST_OK;
}

/* Appends a block of rows, or one of its interleaved parts, to the order. If the block's rows do not divide evenly,
 * the first parts get the rest. */
void block_order_add(const struct dataset *d, struct block_order *o, struct block_piece piece)
{
    const uint64_t n = block_rows(d, piece.block), parts = 1U << piece.log2_parts;
    assert(o->n < o->max_pieces && piece.part < parts);
    o->before[o->n + 1] = o->before[o->n] + n / parts + (piece.part < n % parts);
    o->pieces[o->n++] = piece;
}

enum status block_order_shuffle(const struct dataset *d, uint64_t seed, uint64_t epoch, struct block_order *o,
                                struct error *err)
{
    const struct rng r = rng_make(seed, RNG_BLOCK_ORDER, epoch);
    TRY(block_order_begin(o, d->n_blocks, 0, err));
    TRY(ARRAY_NEED(o->blocks, o->max_blocks, d->n_blocks, WHAT, err));
    rng_permutation(&r, (uint32_t)d->n_blocks, o->blocks);
    for (size_t i = 0; i < d->n_blocks; i++) block_order_add(d, o, (struct block_piece){.block = o->blocks[i]});
    return ST_OK;
}

size_t block_order_find(const struct dataset *d, const struct block_order *o, uint64_t position)
{
    return o ? search_last_at_most(o->before, sizeof *o->before, o->n, position)
             : search_last_at_most(d->before, sizeof *d->before, d->n_blocks, position);
}

/* Returns the original index, within a block of rows or a part of one, of the i-th row that remains after removals.
 * `left` lists the remaining rows, and is NULL if none was removed. */
static uint64_t index_in_piece(const uint16_t *left, uint64_t i)
{
    return left ? left[i] : i;
}

enum status block_order_remove(struct block_order *o, struct range positions, const bool *which, struct arena *arena,
                               struct error *err)
{
    _Static_assert(BLOCK_ROWS <= UINT16_MAX, "an index in a block has 16 bits");
    if (!o->left) ARENA_ARRAY(arena, o->left, o->n);
    TRY(arena_status(arena, WHAT, err));
    size_t p = search_last_at_most(o->before, sizeof *o->before, o->n, positions.first);
    for (uint64_t first = o->before[p], end; p < o->n; first = end, p++) {
        end = o->before[p + 1];
        bool is_gone = !which && first >= positions.first && end <= positions.end;
        uint64_t n = is_gone ? 0 : end - first;
        if (n && first < positions.end) {
            const uint16_t *old = o->left[p];
            if (!old) ARENA_WITH(mem_array, arena, o->left[p], n);
            TRY(arena_status(arena, WHAT, err));
            n = 0;
            for (uint64_t at = first; at < end; at++) {
                bool is_inside = at >= positions.first && at < positions.end;
                if (is_inside && (!which || which[at - positions.first])) continue;
                o->left[p][n++] = (uint16_t)index_in_piece(old, at - first);
            }
        }
        o->before[p + 1] = o->before[p] + n;
    }
    return ST_OK;
}

void block_order_indexes(const struct dataset *d, const struct block_order *o, size_t p, struct range positions,
                         uint32_t *out)
{
    const struct block_piece piece = o->pieces[p];
    const uint16_t *left = o->left ? o->left[p] : NULL;
    const uint64_t n_full = block_rows(d, piece.block) >> piece.log2_parts;
    const uint64_t mask = (1U << piece.log2_parts) - 1;
    const uint64_t salt = hash_pair(o->salt, piece.block), first = o->before[p];
    for (uint64_t at = positions.first; at < positions.end; at++) {
        const uint64_t i = index_in_piece(left, at - first);
        const uint64_t turn = mask && i < n_full ? hash_mix(salt + i) : 0;
        *out++ = (uint32_t)((i << piece.log2_parts) + ((piece.part + turn) & mask));
    }
}

void block_order_positions(const struct dataset *d, const struct block_order *o, uint64_t first, uint64_t end,
                           uint32_t *out)
{
    size_t p = block_order_find(d, o, first);
    for (uint64_t at = first, stop; at < end; at = stop, p++) {
        stop = o->before[p + 1] < end ? o->before[p + 1] : end;
        block_order_indexes(d, o, p, (struct range){at, stop}, out);
        for (; at < stop; at++) *out++ += (uint32_t)d->before[o->pieces[p].block];
    }
}
