/* Sequences as values of a net, for the kinds of blocks that read and make them.
 *
 * A row of a sequence is max_len items of `width` floats, and then their number as a float:
 *
 *   newest item | the one before | ... | oldest item | zeros | length
 *
 * So an item's place is its position counted from the newest, and the newest item and the
 * flattened sequence are both plain slices. Ops compute only the items that exist. They keep the
 * zeros after them, and neither read nor write the gradients there. */
#ifndef MTPS_MODEL_SEQUENCE_SEQUENCE_H
#define MTPS_MODEL_SEQUENCE_SEQUENCE_H

#include "model/plan/plan.h"

/* The most floats of a row's items. It bounds the memory that a few words of settings can ask for. */
enum { SEQUENCE_MOST_FLOATS = 1 << 22 };

struct sequence {
    size_t max_len, width;
};

/* Returns the floats of a row of the sequence, with its length. */
static inline size_t sequence_columns(struct sequence s)
{
    return s.max_len * s.width + 1;
}

/* ---- for shape functions ---- */

/* Gives the shape that the block `input` has when it is read as a sequence. Its length is limited to `max_len`,
 * unless that is 0. ST_USAGE if the sequence then has no maximum length. */
enum status sequence_shape_of(struct shaping *s, const struct block *input, size_t max_len, struct shape *out) MUST_USE;
/* Fails with ST_USAGE if a row of this shape has more than SEQUENCE_MOST_FLOATS. */
enum status sequence_check_size(const struct shaping *s, const struct shape *shape) MUST_USE;
/* Fails with ST_USAGE unless `heads` divides the width of the items of the block's first input. */
enum status sequence_check_heads(const struct shaping *s, const struct shape *shape, size_t heads) MUST_USE;

/* ---- for plan functions ---- */

struct sequence_value {
    struct plan_value value;
    struct sequence is;
};

/* Returns a block's input as a sequence, at its full length. sequence_shape_of() must have accepted that input,
 * called with max_len 0. */
struct sequence_value sequence_value_of(struct plan *p, const struct block *input);

/* Whether only the newest item of a block's output sequence is read, so that the block need compute no other. The
 * block kind `pool` implements this function. */
bool sequence_only_newest_is_read(const struct plan *p, const struct block *b);

/* ---- for ops ---- */

/* The items of one row, and their gradients in training. */
struct items {
    float *act, *grad;
    size_t n;
};

struct items sequence_items(struct sequence s, struct op_rows x, size_t row);
/* Sets the length of one example's sequence in an op's result y to n, and returns its items for the caller to fill. */
struct items sequence_set_length(struct sequence s, struct op_rows y, size_t row, size_t n);
/* Passes d[length, width], the gradients of one row's items, back to the sequence x that an op reads. */
void sequence_give_gradient(struct sequence s, struct op_rows x, size_t row, const float *d);
/* Sets to 0 the gradients of one example's items from item `first` on, in the sequence x that an op reads. It does
 * nothing if the op must add to x's gradient, because another reader of x has written it already. */
void sequence_clear_gradient(struct sequence s, struct op_rows x, size_t row, size_t first);

/* ---- for traces ---- */

struct traced_sequence {
    op_value items;  /* [rows, n, width] the vectors of each row's items */
    op_value length; /* [rows, 1] each row's number of items, at most n */
};

/* Traces, for export, the newest n items of the op's input i, with zeros after the oldest. n may exceed s.max_len. */
struct traced_sequence sequence_trace_in(const struct op_trace *t, const struct net_op *op, size_t i, struct sequence s,
                                         size_t n);
/* Makes x the op's result, with zeros in place of the items beyond its length. */
void sequence_trace_out(const struct op_trace *t, const struct net_op *op, struct sequence s, struct traced_sequence x);

#endif
