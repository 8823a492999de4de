/* The features of up to CHUNK_ROWS rows, as the model reads them. A chunk is filled row by row
 * (row_parser.h) or from a batch of keys, is scored, and is emptied again.
 *
 * The keys of a row begin at off[row] and end where those of the next row begin. A row that
 * fails leaves nothing behind. */
#ifndef MTPS_SERVE_INFER_CHUNK_H
#define MTPS_SERVE_INFER_CHUNK_H

#include "data/feature/feature.h"
#include "serve/infer/loaded.h"

enum { CHUNK_ROWS = 128 };

/* Keys of an id feature on the rows of a chunk. */
struct chunk_ids {
    uint64_t *keys;
    size_t n, max;
    uint32_t off[CHUNK_ROWS + 1];
    uint32_t *idx;           /* [max] where the keys' rows lie among the table's */
    const float **projected; /* [max] rows x layer 1, when they are */
    bool weighted;
    float *factor; /* [max] of keys with weights, as batch_id has them */
    /* For a feature whose vector a request may send (sent_vectors.h). */
    float *sent;   /* [CHUNK_ROWS + 1, dim]; the last is scratch */
    bool *is_sent; /* [CHUNK_ROWS], valid with has_sent */
    bool has_sent;
};

struct chunk {
    const struct mtps_model *model;
    size_t n_rows;
    struct chunk_ids *ids; /* [n_ids] */
    uint32_t **one_hot;    /* [n_one_hot][CHUNK_ROWS] */
    float *dense;          /* [CHUNK_ROWS, n_dense] transformed */
    float *durations;      /* [CHUNK_ROWS, n_tasks] */
    struct arena arena;
};

/* *c is zeroed before. Close it also after a failure. */
enum status chunk_open(struct chunk *c, const struct mtps_model *m,
                       struct error *err) MUST_USE;
void chunk_close(struct chunk *c);
/* Rows that were added are forgotten. */
void chunk_empty(struct chunk *c);

/* ---- one row ---- */

/* The features that are put between these two calls are those of row n_rows. It joins the chunk
 * if st is ST_OK, and is taken back otherwise. Returns st. */
void chunk_begin_row(struct chunk *c);
enum status chunk_end_row(struct chunk *c, enum status st);
/* Removes the row that has joined last. */
void chunk_take_back_row(struct chunk *c);
/* The numbers of a feature as the model reads them, for a row of the chunk. */
void chunk_put_numbers(struct chunk *c, size_t feature, size_t row, const float *numbers);
/* Room for n keys of an id feature behind those there are; NULL when out of memory. */
uint64_t *chunk_ids_room(struct chunk_ids *ids, size_t n);
/* Level of a key, ONE_HOT_NONE when it has none. */
uint32_t chunk_level(const struct mtps_model *m, size_t one_hot, uint64_t key);

/* ---- many rows ---- */

/* Fills the empty chunk from rows [first, first + n) of a batch of keys, n <= CHUNK_ROWS. ST_DATA
 * and ST_USAGE say what does not fit; then row first + n_rows is the first such row, and
 * the chunk is to be emptied. */
enum status chunk_fill_keys(struct chunk *c, const struct mtps_column *columns,
                            const float *durations, size_t first, size_t n,
                            struct error *err) MUST_USE;
/* Fills the empty chunk with n rows without features, for a forward pass that needs none. */
void chunk_fill_blank(struct chunk *c, size_t n);

/* A copy of the keys that one row has of an id feature, with their weights if it has any. */
struct chunk_list {
    uint64_t *keys;
    float *factor;
    size_t n, max_keys, max_factors;
};
/* Copies the list of ids[place] from a chunk of one row. */
enum status chunk_copy_list(const struct chunk *c, size_t place, struct chunk_list *to,
                            struct error *err) MUST_USE;
/* Gives the list to every row. No row has keys of ids[place] before. */
enum status chunk_repeat_list(struct chunk *c, size_t place,
                              const struct chunk_list *list, struct error *err) MUST_USE;
void chunk_list_close(struct chunk_list *list);

/* ---- from logits to scores ---- */

/* Calibrates logits[n_rows, n_tasks] if the model has a calibration, and writes
 * scores[n_rows, n_tasks]. */
void chunk_write_scores(const struct chunk *c, float *logits, float *scores);

#endif
