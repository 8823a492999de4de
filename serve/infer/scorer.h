/* The memory with which one thread scores rows. Rows pass through its parts in this order:
 *
 *   parser -> deferred features -> chunk -> embeddings -> the forward pass (work, logits) -> named scores
 *
 * Each part owns its arrays, and changes only through the functions of its header. The chunk is
 * empty between two calls of mtps.h. Inside serve/. */
#ifndef MTPS_SERVE_INFER_SCORER_H
#define MTPS_SERVE_INFER_SCORER_H

#include "serve/infer/capture.h"
#include "serve/infer/embeddings.h"
#include "serve/infer/deferred_features.h"
#include "serve/infer/named.h"
#include "serve/infer/rank/ranker.h"
#include "serve/infer/rank/shared.h"
#include "serve/infer/row_parser.h"

struct mtps_scorer {
    struct mtps_model *model; /* held until the scorer is destroyed */
    struct row_parser parser;
    struct deferred_features *deferred; /* computes some features for a whole chunk of rows at once; or NULL */
    struct totals_cache totals;
    struct chunk chunk;
    struct embeddings embeddings;
    struct infer_work *work;
    float *logits;     /* [CHUNK_ROWS, n_tasks] */
    float *all_scores; /* [CHUNK_ROWS, n_tasks] the scores of all tasks, if some are withheld from callers */
    struct named_work named;
    struct shared_work shared;
    struct rank_work rank;
    struct recommender *recommender; /* NULL before the first request */
    struct capture capture;
    struct batch_reader *batches; /* NULL before the first batch */
    /* While a caller's table is scored in batches: the number of the batch's first row, for messages. `lacking`,
     * unless it is NULL, counts the rows so far without a match in each side table. */
    size_t first_row;
    uint64_t *lacking;
    struct arena shown; /* what mtps_show_features() gave last */
    struct arena arena;
};

/* Parses a row into a chunk. Some features are only computed by scorer_end_rows(), which must come before the scorer
 * fills another chunk. */
enum status scorer_add_row(struct mtps_scorer *s, const struct mtps_value *row, struct chunk *to,
                           struct error *err) MUST_USE;
enum status scorer_end_rows(struct mtps_scorer *s, struct chunk *to, struct error *err) MUST_USE;
/* Makes the parsed values of these columns[n] available to the caller right after each later scorer_add_row().
 * Otherwise the parsing of some columns is deferred until a whole chunk of rows is computed. Entries of SIZE_MAX are
 * ignored. */
enum status scorer_keep_fields(struct mtps_scorer *s, const size_t *columns, size_t n, struct error *err) MUST_USE;

/* Writes the chunk's scores[n_rows, n_tasks], leaves their logits in s->logits, and empties it. */
enum status scorer_run_chunk(struct mtps_scorer *s, float *scores, struct error *err) MUST_USE;
/* Turns the logits in s->logits into the scores of the current chunk of rows. scorer_run_chunk() does that itself,
 * so this is for callers that compute the logits in another way. */
void scorer_finish_chunk(struct mtps_scorer *s, float *scores);

#endif
