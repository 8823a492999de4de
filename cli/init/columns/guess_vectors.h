/* The columns of side tables that hold a pretrained vector for each key. The draft stores them as tables
 * (tables.NAME.vectors). They are not among g->columns, so no sample of rows loads them. */
#ifndef MTPS_CLI_INIT_COLUMNS_GUESS_VECTORS_H
#define MTPS_CLI_INIT_COLUMNS_GUESS_VECTORS_H

#include "cli/init/guess.h"
#include "data/feature/schema.h"

enum { GUESS_WIDEST_TABLE = 4096 };

struct guess_vector {
    const char *column;
    const struct join_cfg *join;
    const char *key; /* the column that the side table is joined on */
    size_t width;
    double rows;      /* the side table's rows, estimated */
    double unlisted;  /* the share of the log's rows whose key has no vector in the side table; only for a feed */
    const char *mean; /* the draft's feature that averages these vectors over a history, or NULL */
    struct guess_vector *next;
};

/* Lists the columns of vectors in g->vectors, and warns of vectors that do not suit a table. */
enum status guess_vectors_find(struct guess *g, const struct guess_request *q, struct error *err) MUST_USE;
void guess_vectors_leave_out(const struct guess *g, struct raw_columns *known);
bool guess_is_vector(const struct guess *g, const char *column);
/* Whether a cell looks like a vector printed in a form that mtps cannot parse, such as tensor([0.1, ...]). */
bool guess_vector_is_printed(struct text cell);
bool guess_vector_describes(const struct guess_vector *v, const struct guess_column *key);
/* The size of all vectors that describe the values of a column, side by side. Without any, both members are 0. */
struct guess_vector_size {
    size_t width;
    double rows;
};
struct guess_vector_size guess_vector_size(const struct guess *g, const struct guess_column *key);
/* Returns the names of the features that read the vectors joined on the column `key`. They average the vectors over
 * the history `list`, or if that is NULL, take those of the row's own id. */
struct list_cfg guess_vector_names(struct guess *g, const struct guess_column *key, const char *list);

/* These three functions append the pretrained vectors' entries to the draft's `features` and `tables`. A feed's
 * draft gets only the vectors that describe its items. */
void guess_vectors_write_features(struct guess *g, struct buffer *b);
void guess_vectors_write_means(struct guess *g, const struct guess_column *key, const char *list, struct buffer *b);
void guess_vectors_write_tables(struct guess *g, struct buffer *b);
/* Appends model.blocks for a ranking model, with blocks that reduce wide vectors to fewer dimensions. Otherwise the
 * first layer would take most of the training's time. Returns the name of the block that stands for all features, or
 * NULL if no blocks are needed. */
const char *guess_vectors_write_blocks(struct guess *g, struct buffer *b);
void guess_vectors_tell(const struct guess *g);
/* Whether most items in a feed's side table of vectors never occur in the log: the table has over twice as many
 * items as the inspected rows have. */
bool guess_vectors_are_mostly_unviewed(const struct guess *g);

#endif
