/* One lane's rows of one step, ready to compute: everything in it depends on the
 * lane's rows alone. Built by the data side, read by the model and the client.
 *
 * Letters: B rows of the lane, U distinct keys, N occurrences.
 *
 * An id feature sees its table through two indirections:
 *
 *   idx[N] --> row[U_f] --> table.keys[U_t] --(client)--> pulled row
 *
 * row[] is ascending, table.keys[] is in (bucket, key) order, so everything that
 * walks distinct rows walks them in the one order of keys. */
#ifndef MTPS_DATA_BATCH_H
#define MTPS_DATA_BATCH_H

#include <stddef.h>
#include <stdint.h>

/* Distinct keys of one embedding table, over all features that share it. */
struct batch_table {
    size_t n;              /* U_t */
    const uint64_t *keys;  /* [U_t], strictly increasing in (bucket, key) */
    const uint32_t *count; /* [U_t], occurrences of the key in this lane */
};

/* One id feature. Occurrences are in (row, position) order. */
struct batch_id {
    size_t n_distinct;    /* U_f */
    const uint32_t *row;  /* [U_f] place in the table's keys, ascending */
    size_t n;             /* N; equals B when single-valued */
    const uint32_t *off;  /* [B + 1] first occurrence of each row; NULL when single-valued */
    const uint32_t *idx;  /* [N] place in row[] */
    /* The same transposed: rows in which a distinct key occurs, ascending
     * (a key that occurs twice in a row stands twice). */
    const uint32_t *t_off; /* [U_f + 1] */
    const uint32_t *t_row; /* [N] */
    /* [N] of a list whose items have weights: a row's vector is the sum of factor times
     * embedding row, whatever its pool (item_weights.h). NULL: others. t_factor: beside
     * t_row. */
    const float *factor, *t_factor;
};

/* One one_hot feature: level of each row, ONE_HOT_NONE for none (missing or
 * never seen in training). */
enum { ONE_HOT_NONE = UINT32_MAX };

struct batch {
    size_t n_rows; /* B; 0 is allowed */
    size_t n_tables, n_ids, n_one_hot, n_dense, n_tasks;
    const struct batch_table *tables; /* [n_tables] */
    const struct batch_id *ids;       /* [n_ids], id features in config order */
    const uint32_t *const *one_hot;   /* [n_one_hot][B], in config order */
    const float *dense;  /* [B, n_dense] transformed; features in config order, widths added up */
    const float *labels; /* [B, n_tasks]; NaN = absent */
    const float *weights; /* [B, n_tasks] row weights, 1 by default */
    const float *durations; /* [B, n_tasks], 0 = none; NULL when no task has a duration */
    const uint64_t *group; /* [B] hash of the group column; NULL without data.group */
    const uint64_t *row;   /* [B] number of the row among all rows of the prepared file */
    uint64_t step;         /* of training: the step that the rows are for */
    const struct batch_pool *pool; /* of training with a retrieval task; else NULL */
    /* [B] A bit for each task whose label is a score of a hot start's source. Only a loss_expression needs that, so
     * it is NULL without one. */
    const uint64_t *taught;
};

/* The M negatives of a step, as rows of the catalogue. All lanes have the same ones.
 *
 * The pool shares its lane's tables: items.tables are those of the lane's batch, whose keys
 * include the pool's, and the row[] of an id feature points into them. A negative adds nothing
 * to the count of a key. Only the features of the item's side have values. Any other id
 * feature has n and n_distinct 0, and must not be read. An item may be drawn several times. */
struct batch_pool {
    struct batch items; /* M rows, without labels */
    /* Places in the catalogue. A negative is an accidental hit if its place is the row's. */
    const uint32_t *item;     /* [M] */
    const uint32_t *row_item; /* [B] of the lane's rows; UINT32_MAX: it is not in the catalogue */
    /* The loss subtracts these from the scores. An item's *trend* is the logarithm of how much more
     * popular it is now than in the training rows, so the model learns the scores of the present. */
    const float *row_trend; /* [B] of the row's item */
    /* The trend, plus the logarithm of how often the item is expected in the pool, log(M q). That is
     * 0 if the pool is the whole catalogue. */
    const float *log_q; /* [M] */
    /* With retrieve.popularity: */
    const float *log_count;  /* [M] log(1 + the item's positive rows) */
    const float *stands_for; /* [M] 1 / (M q), the number of items that a draw stands for */
};

#endif
