/* What a bundle says about the items that it can recommend
 * (docs/spec/bundle-format.md). It has the catalogue of training as a table of texts:
 *
 *   catalogue/counts   [n]          the positive training rows of each item
 *   catalogue/lately   [n]          the weight of its latest rows; optional
 *   catalogue/erased   [e]          side_table_erased_mark() of the keys that are no items; optional
 *   catalogue/offsets  [n * c + 1]  as in a side table, for the c columns of the header
 *   catalogue/bytes    [bytes]
 *
 * The first column is the id, and the others are the item's columns in the log. A side
 * table *belongs to the item* if each column of its key is one of these, or a column of a table
 * that does.
 *
 * The arrays are in the model's arena. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_LOADED_CATALOGUE_H
#define MTPS_SERVE_INFER_RECOMMEND_LOADED_CATALOGUE_H

#include <pthread.h>

#include "data/feature/values/side_table.h"
#include "serve/infer/bundle.h"

/* The member of a bundle's header that names the catalogue's columns, and the prefix of its sections. */
#define CATALOGUE_MEMBER "catalogue"

/* A table that describes items: the catalogue, or a side table that is joined by the item's columns alone. */
struct item_table {
    const struct side_table *table;
    size_t join;                /* the side table's index in data.joins; SIZE_MAX for the catalogue itself */
    size_t keys[JOIN_MAX_KEYS]; /* [n_keys] which of the item's columns form this table's key */
    size_t n_keys;
};

/* A column of the items that a request's filter and `max_per` limits can read. */
struct item_cell {
    size_t table, cell; /* the table's index among the item's tables, and the cell's in its row */
    const struct source_cfg *source;
};

/* A user's history of items, such as recent clicks. A request sends it, or the bundle supplies it. */
struct user_list {
    size_t column; /* the list's index among the schema's columns */
    /* Whether the items in this list count as seen, and so are left out of recommendations. That holds for the list
     * that retrieve.seen names. If the bundle stores seen items, it also holds for the user's longest list counter,
     * since a request may send that with newer items than the bundle has. */
    bool is_seen;
    bool adds_candidates;
    bool is_unscored; /* the history is used to recommend, but is no input of scoring */
};

struct loaded_catalogue {
    bool is_there;
    struct side_table cells; /* the items' cells, as a side table without keys */
    const uint32_t *counts;
    const uint64_t *erased; /* [n_erased] hashes of erased ids, which must not become items */
    size_t n_erased;
    const float *lately; /* each item's recent popularity; NULL in the bundles of older releases */
    size_t *places;   /* [cells.n_cells] each column's index in a request's row; SIZE_MAX: the model does not read it */
    size_t id_column; /* the item id's index among the schema's columns */

    struct item_table *tables; /* [n_tables] the catalogue, then the side tables with further columns of the items */
    size_t n_tables;
    /* If the items to recommend are taken from a side table (`catalogue: table` or `both`), that table's index in
     * `tables`; otherwise 0. The table has one key for each item, and the last cell of each row has the item's id as
     * text. */
    size_t listing_table;
    struct item_cell *columns; /* [n_columns] the item's columns, those of the catalogue first */
    const char **names;
    size_t n_columns;
    bool *is_item_input; /* [n_wide] whether each input of a request is one of the item's columns */

    /* The schema's column with the items that the user has seen; SIZE_MAX if a request can
     * neither send it nor get it from the bundle. */
    size_t seen_column;
    struct user_list *lists; /* [n_lists] the user's histories of items */
    size_t n_lists;
    bool adds_candidates; /* retrieve.candidates is set, and the bundle has counters */
    /* Set for the oldest bundles, which drew a known user's exploration items with a random seed that
     * does not depend on the user's id. */
    bool draws_ignore_id;

    /* The first scorer that recommends computes the items' vectors (items.h) under this lock. */
    pthread_mutex_t lock;
    struct item_index *items;
};

struct mtps_model;
/* Opens the bundle's catalogue. It adds a column to m->schema for each user history that only recommending reads.
 * Call it after loaded_open_sources(), and before loaded_catalogue_link(). */
enum status loaded_catalogue_open(struct mtps_model *m, struct error *err) MUST_USE;
/* The second step of opening a catalogue: finds which inputs of a request correspond to the catalogue's columns.
 * Call it once the model's inputs have been numbered. */
enum status loaded_catalogue_link(struct mtps_model *m, struct error *err) MUST_USE;
void loaded_catalogue_close(struct loaded_catalogue *c);

/* Checks that the model can recommend. ST_USAGE says why it cannot. */
enum status loaded_catalogue_check(const struct mtps_model *m, struct error *err) MUST_USE;
/* Whether this column of the schema is read only to recommend items, as a list of seen items may be, and not to
 * score rows. */
bool loaded_catalogue_is_unscored(const struct loaded_catalogue *c, size_t column);
/* The item's column of this name, or SIZE_MAX. */
size_t loaded_catalogue_find(const struct loaded_catalogue *c, const char *name);

#endif
