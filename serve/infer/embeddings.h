/* Finds the embedding rows that the keys of a chunk ask for, and describes the chunk as the batch
 * that a forward pass reads. A row is read where it lies in the bundle if it can be, and is
 * unpacked or initialized here otherwise.
 *
 * A batch borrows from the chunk and from here, until either is used again. */
#ifndef MTPS_SERVE_INFER_EMBEDDINGS_H
#define MTPS_SERVE_INFER_EMBEDDINGS_H

#include "model/model.h"
#include "serve/infer/meter.h"

/* Which feature a lookup request serves, and where its rows go. */
struct wanted_rows {
    size_t id, table; /* the index among the id features, and the model's table */
    size_t slot;      /* where its rows begin in embeddings.at[table]; SIZE_MAX if they are premultiplied by layer 1 */
    const bool *is_sent; /* for each key, whether the scored row has supplied its own vector; or NULL */
};

struct embeddings {
    const struct mtps_model *model;
    struct chunk *chunk;
    struct meter *meter;
    /* What the last look-up asked for, and what it found. */
    struct lookup_request *requests; /* [n_requests <= 2 n_ids] */
    struct wanted_rows *wanted;      /* [n_requests] the feature and table that each lookup is for */
    size_t n_requests;
    size_t *places; /* [max_places] the row number found for each key of all lookup requests */
    size_t max_places;
    /* For each embedding table, the rows that the last look-up has found. These are the embeddings themselves, not
     * their products with the first layer. */
    float **rows;       /* [kinds->n][max_slots, dim] copies of rows that cannot be read in place */
    const float ***at;  /* [kinds->n][max_slots] a pointer to each embedding row */
    size_t *n_slots;    /* [n_tables of the schema] keys looked up; the wide part's look-ups do not count again */
    size_t *max_slots;  /* [kinds->n] the capacity of `rows` and `at` for each table */
    uint32_t *identity; /* [max_identity] 0, 1, 2 ...: maps a batch's ids to rows, as each id has its own */
    size_t max_identity;
    struct batch_id *batch_ids;
    /* The members from here on are for projected rows: embeddings that are already multiplied by the first layer. */
    bool is_for_side;                  /* the current look-up is for a retrieval tower, which takes no projected rows */
    struct infer_projected *projected; /* [kinds->n_inputs] each input's rows, multiplied by the first layer */
    float *initial;                    /* room for the initial row of an unknown id */
    float *born; /* embeddings made during the look-up, as for unknown ids, times the first layer */
    size_t max_born;
    struct arena arena;
};

/* Prepares the lookups of a chunk. *e is zeroed before, and borrows the chunk and the meter. Close it also after a
 * failure. */
enum status embeddings_open(struct embeddings *e, struct chunk *chunk, struct meter *meter, struct error *err) MUST_USE;
void embeddings_close(struct embeddings *e);

struct chunk_batch {
    struct batch batch;
    struct model_rows rows;
    const struct infer_projected *projected;
};
enum status embeddings_look_up(struct embeddings *e, struct chunk_batch *out, struct error *err) MUST_USE;
/* Looks up the chunk's embedding rows as embeddings_look_up() does. But the features with is_small[n_features] get
 * rows that are multiplied by the first layer already (rank/small_tables.h). NULL chooses none. */
enum status embeddings_look_up_small(struct embeddings *e, const bool *is_small, struct chunk_batch *out,
                                     struct error *err) MUST_USE;
/* Looks up the chunk's embedding rows for the user's or the item's tower. A tower that runs alone has its own first
 * layer, so it gets the plain rows, even if the bundle also has them multiplied by the model's first layer. */
enum status embeddings_look_up_for_side(struct embeddings *e, struct chunk_batch *out, struct error *err) MUST_USE;

#endif
