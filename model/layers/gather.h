/* Pooled embedding rows, one example at a time, occurrences in order: the parts of a net,
 * which hold lists of features; and the direct inputs, whose values are weights, one per task, that go
 * straight into the logits. */
#ifndef MTPS_MODEL_LAYERS_GATHER_H
#define MTPS_MODEL_LAYERS_GATHER_H

#include "model/layers/row_grads.h"
#include "model/level.h"

/* Row u of a table's pulled rows. */
static inline const float *gather_row(const struct model_rows *rows, size_t table,
                                      size_t u, size_t dim)
{
    const struct model_part part =
        rows->part != NULL ? rows->part[table] : (struct model_part){0, dim};
    if (rows->at != NULL && rows->at[table] != NULL) return rows->at[table][u] + part.first;
    const uint32_t *place = rows->place != NULL ? rows->place[table] : NULL;
    return rows->rows[table] + (place != NULL ? place[u] : u) * part.width + part.first;
}

/* Whether f->row[u] is u, as for the only feature of a table. Skipping that look-up saves a cache
 * miss. */
static inline bool gather_has_all_rows(const struct batch_id *f)
{
    return f->n_distinct > 0 && f->row[f->n_distinct - 1] == f->n_distinct - 1;
}

/* First and last + 1 occurrence of example r. */
static inline size_t gather_first(const struct batch_id *f, size_t r)
{
    return f->off != NULL ? f->off[r] : r;
}

/* Factor of a sum of n rows; 0 of none. The root is correctly rounded, so the
 * same everywhere. */
static inline float gather_scale(enum pool pool, size_t n)
{
    if (n == 0) return 0;
    if (pool == POOL_MEAN) return 1.0f / (float)n;
    if (pool == POOL_SQRTN) return 1.0f / __builtin_sqrtf((float)n);
    return 1;
}

/* Factor of occurrence o in the pooled vector of its example, whose gather_scale() is scale. */
static inline float gather_factor(const struct batch_id *f, size_t o, float scale)
{
    return f->factor != NULL ? f->factor[o] : scale;
}

/* out[dim] = pooled rows of example r: +0, plus each occurrence, times the factor.
 * An empty list gives zeros. */
void gather_pooled(const struct batch_id *f, const struct model_input *in,
                   const struct model_rows *rows, size_t r, float *out);
/* The same for examples [first, first + n), into rows with stride ld. */
void gather_pooled_rows(const struct batch_id *f, const struct model_input *in,
                        const struct model_rows *rows, size_t first, size_t n, float *out,
                        size_t ld);

/* Copies the rows of some occurrences of a list, in order. `step` may be negative. */
void gather_occurrences(const struct batch_id *f, const struct model_input *in, const struct model_rows *rows,
                        struct range occurrences, float *out, ptrdiff_t step);

/* The occurrences of example r that are items of its sequence. */
static inline struct range gather_kept(const struct batch_id *f, struct net_items items, size_t r)
{
    size_t first = gather_first(f, r), end = gather_first(f, r + 1);
    if (end - first <= items.max_len) return (struct range){first, end};
    return items.newest_first ? (struct range){first, first + items.max_len} : (struct range){end - items.max_len, end};
}

/* The place of one of these occurrences in the sequence. */
static inline size_t gather_position(struct net_items items, struct range kept, size_t o)
{
    return items.newest_first ? o - kept.first : kept.end - 1 - o;
}

/* Gives a row of a sequence (model/sequence/sequence.h) its length, and zeros after its items. In
 * training, nothing else writes to the row, so only the items that it had before need clearing. */
void gather_set_length(size_t max_len, size_t width, bool training, size_t length, float *row);

/* The sequences of examples [first, first + n), into rows with stride ld. */
void gather_sequences(const struct model_input *in, struct net_items items, const struct batch *b,
                      const struct model_rows *rows, size_t first, size_t n, bool training, float *out, size_t ld);

/* An input's values for examples [first, first + n), into rows with stride ld. A level is one
 * column of 1 among zeros. */
void gather_input(const struct model_input *in, const struct batch *b, const struct model_rows *rows,
                  size_t first, size_t n, float *out, size_t ld);

/* Tells the chunk where its rows come from: they are examples [first, first + c->n). */
void gather_begin(const struct batch *b, const struct model_rows *rows, size_t first, struct level_chunk *c);

/* Calls gather_begin(), and fills all parts of the net. */
void gather_parts(const struct model *m, const struct batch *b, const struct model_rows *rows,
                  size_t first, struct level_chunk *c);

/* Direct inputs of rows [first, first + c->n) of the batch, in the order of
 * input[n_inputs]: added to the logits that the levels left in the chunk. */
void gather_direct_forward(const struct model *m, const size_t *input, size_t n_inputs,
                           const float *params, const struct batch *b,
                           const struct model_rows *rows, size_t first,
                           struct level_chunk *c);

/* Backward, for both: `lane` has the gradients of the parts and of the logits for all rows of a lane.
 * Ids become sources of row gradients, and other direct inputs have parameters. */
enum status gather_add_sources(const struct model *m, const struct level_chunk *lane,
                               struct row_grads *row_grads, struct error *err) MUST_USE;
void gather_direct_sums(const struct model *m, const struct batch *b,
                        const struct level_chunk *lane, struct sums *s);

#endif
