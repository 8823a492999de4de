/* The items that an open model can recommend, with their vectors.
 *
 * A bundle stores no item vectors. They are computed here from its catalogue, its side tables and its weights. So
 * they always match the user tower's weights, an item that is new in a side table gets a vector, and publishing a
 * version need not write them all again.
 *
 * Items keep the order of the catalogue. With `catalogue: table`, items that are no longer in the side table are
 * left out. The table's new items come last, sorted as a bundle sorts its keys.
 *
 * A version that only adds keys to the side tables of an earlier one *extends* it. Only the items that a new key may
 * affect are then read again. If no trained item has changed, both versions share those items' vectors.
 *
 * The items are built once for each model. Afterwards any number of threads may read them. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_ITEMS_H
#define MTPS_SERVE_INFER_RECOMMEND_ITEMS_H

#include "common/base/containers/sets.h"
#include "common/base/parallel.h"
#include "common/math/scan/scan.h"
#include "serve/infer/loaded.h"

struct item_numbers {
    uint32_t *v;
    size_t n, max;
};

/* The vectors and the search index of a version's items. Later versions that only add side table keys may share
 * them. */
struct item_store {
    _Atomic size_t holders;
    float *vectors; /* [n, width], or NULL; rows shared with an older version are never written, so take no memory */
    struct scan_index *index;
};

struct item_index {
    const struct mtps_model *model;
    size_t n;
    size_t n_trained;    /* the number of items from the training catalogue, which come first */
    struct key_set keys; /* the hashes of the ids, numbered like the items */
    uint32_t **rows;     /* [catalogue.n_tables][n] each item's row in each table; UINT32_MAX: none */
    /* The number of *unfit* items, which have a value that does not fit its feature, and are never recommended. */
    size_t n_unfit;
    struct error unfit;          /* a warning about the items with invalid values, and what is wrong with the first */
    uint32_t *popular;           /* [n - n_unfit] the valid items, in falling order of recent popularity */
    struct scan_items vectors;   /* the items' vectors, of model_retrieval_width() numbers; see item_source.h */
    float *biases;               /* [retrieval tasks, n]; the first task's is NaN for an item with an invalid value */
    struct item_numbers *demand; /* [n_demand] for each counter in retrieve.candidates, the items sorted by its value */
    size_t n_demand;
    /* Hashes by which the next version of the model tells which item vectors it can reuse (item_vectors.h). */
    uint64_t network, *inputs; /* a hash of the item tower's weights; [n] one of each item's inputs, or NULL */
    bool *lacks_row;           /* [n] the item has no entry in some table of vectors; only with `inputs` */
    size_t n_kept;             /* the number of vectors that were reused from the previous version */
    const struct scan_index *index;
    struct item_store *own, *shared; /* the vectors made for this version; those reused from an earlier one, or NULL */
    struct arena arena;
};

/* Whether the model keeps its items' vectors. Otherwise it has only their index (item_vectors.h). */
static inline bool items_keep_vectors(const struct item_index *items)
{
    return items->vectors.vectors != NULL;
}

/* How a version's items follow from those of a previous version, to whose side tables it only adds keys. */
struct item_extension {
    const struct item_index *earlier; /* the previous version's items; NULL if they cannot be reused */
    struct item_numbers due;          /* the items whose vectors may have to be computed again, in ascending order */
};

/* Gives the model's items. The first caller makes them with its scorer, and others wait for
 * that. The model has passed loaded_catalogue_check(). */
enum status items_get(struct mtps_scorer *s, const struct item_index **out, struct error *err) MUST_USE;
/* The threads and inputs for items_make(), which computes a model's item vectors for a server that has several
 * scorers and loads one version after another. */
struct items_work {
    struct mtps_scorer *const *scorers; /* idle scorers: one for each thread, and at least one */
    struct lent_threads threads;
    const struct item_index *earlier; /* the items of another version, or NULL */
    bool has_successors;              /* a later version may reuse these items, so keep the hashes that it needs */
};
enum status items_make(const struct items_work *work, const struct item_index **out, struct error *err) MUST_USE;
void items_destroy(struct item_index *items);

/* Returns a warning about items that are never recommended because a value does not fit its feature, or NULL. */
const char *items_warning(const struct item_index *items);

/* Returns an item's id, whose bytes belong to the bundle. */
struct text items_id(const struct item_index *items, size_t item);
/* Returns an item's value in one of catalogue.columns. The s of a missing value is NULL. */
struct text items_value(const struct item_index *items, size_t item, size_t column);
/* The item's positive training rows of the first retrieval task. */
uint32_t items_count(const struct item_index *items, size_t item);
/* The prefetch distance in a loop over items. Reading an item's value takes three dependent memory loads. The loop
 * prefetches each of them for a different later item (struct items_ahead), and those items are ITEMS_AHEAD positions
 * apart. */
enum { ITEMS_AHEAD = 6 };
struct items_ahead {
    uint32_t near, middle, far;
};
void items_prefetch(const struct item_index *items, struct items_ahead next, size_t column);
/* Returns an item's value in column `cell` of the catalogue, in the form of a request's input. These columns are
 * stored in the catalogue itself, and not in a side table. */
struct mtps_value items_input(const struct item_index *items, size_t item, size_t cell);
/* Fills in the inputs of a request's row that the catalogue itself stores for this item, as opposed to those from
 * side tables. `row` must have room for all inputs, including the optional ones. */
void items_put_inputs(const struct item_index *items, size_t item, struct mtps_value *row);
/* Prefixes an error's message with the id of the item that caused it. */
void items_blame(const struct item_index *items, size_t item, struct error *err);
/* The item with this id, or SET_NONE. */
uint32_t items_find(const struct item_index *items, struct text id);

#endif
