/* The catalogue of a retrieval task: the items that can be recommended.
 *
 * An item has its id, the number of its positive training rows, and a *cell* for each of the
 * item's columns (data/feature/item_columns.h). Cells are the texts of the files, so they fit any
 * features, and a checkpoint needs no data to give the vectors of its items. A cell of the log
 * comes from the item's last training row, and one of a side table from that table.
 *
 * An item's *place* follows the order in which the items came, in the training rows or in the side
 * table. So it does not depend on workers or threads.
 *
 * Any number of threads may read a catalogue that nobody changes. */
#ifndef MTPS_DATA_PREPARED_RETRIEVAL_CATALOGUE_H
#define MTPS_DATA_PREPARED_RETRIEVAL_CATALOGUE_H

#include "common/base/containers/buffer.h"
#include "common/base/containers/sets.h"
#include "common/base/status.h"
#include "common/base/text/text.h"

/* The array of a checkpoint, of type DTYPE_U8, that has the bytes of catalogue_pack(). */
#define CATALOGUE_ARRAY "catalogue"

struct catalogue;
/* An empty one. The names are copied, and the first is the column of the id. */
enum status catalogue_create(const char *const *columns, size_t n, struct catalogue **out,
                             struct error *err) MUST_USE;
void catalogue_destroy(struct catalogue *c);

/* ---- reading ---- */

size_t catalogue_size(const struct catalogue *c);
const char *const *catalogue_columns(const struct catalogue *c, size_t *n);
/* The index of the column with this name, or SIZE_MAX. */
size_t catalogue_column(const struct catalogue *c, const char *name);

/* The place of the item with this id, or SET_NONE. */
uint32_t catalogue_find(const struct catalogue *c, struct text id);
/* The id as a feature hashes it, which is never empty. Texts are valid until the catalogue
 * changes. */
struct text catalogue_id(const struct catalogue *c, size_t place);
/* The s of a missing cell is NULL. */
struct text catalogue_cell(const struct catalogue *c, size_t place, size_t column);
uint64_t catalogue_count(const struct catalogue *c, size_t place);
/* False for an item of catalogue_list() until rows of it, positive or not, are merged. */
bool catalogue_has_rows(const struct catalogue *c, size_t place);
/* The step of catalogue_merge() in which the item last had a row. */
uint64_t catalogue_step(const struct catalogue *c, size_t place);

/* ---- changing ---- */

/* Gives the place of an item. A new one has no cell but its id. */
enum status catalogue_add(struct catalogue *c, struct text id, uint32_t *place,
                          struct error *err) MUST_USE;
/* The same for an item that a side table lists, and no row. */
enum status catalogue_list(struct catalogue *c, struct text id, uint32_t *place,
                           struct error *err) MUST_USE;
void catalogue_add_count(struct catalogue *c, size_t place, uint64_t n);
/* The column is not the first, and the text does not lie in this catalogue. */
enum status catalogue_set_cell(struct catalogue *c, size_t place, size_t column,
                               struct text cell, struct error *err) MUST_USE;

struct catalogue_merging {
    bool adds_items; /* else those that `to` lacks are ignored */
    bool keeps_steps;
    uint64_t step; /* otherwise, that of all items of `from` */
};
/* Adds the counts of later rows, and takes their cells. Columns are matched by name. */
enum status catalogue_merge(struct catalogue *to, const struct catalogue *from,
                            struct catalogue_merging how, struct error *err) MUST_USE;

/* Removes the items for which `leaves` is true. The others keep their order. */
typedef bool catalogue_leaves(void *arg, const struct catalogue *c, size_t place);
enum status catalogue_remove(struct catalogue *c, catalogue_leaves *leaves, void *arg,
                             struct error *err) MUST_USE;

/* ---- as bytes ---- */

/* Equal catalogues give equal bytes, which have nothing of removed items or replaced cells. */
void catalogue_pack(const struct catalogue *c, struct buffer *out);
/* Copies bytes that are aligned to 8. ST_DATA if they are damaged. */
enum status catalogue_unpack(struct text bytes, struct catalogue **out,
                             struct error *err) MUST_USE;

#endif
