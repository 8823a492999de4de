/* The catalogue of a retrieval task: the items that can be recommended.
 *
 * An item has its id, the number of its positive training rows, and a *cell* for each of the
 * item's columns (data/feature/item_columns.h). Cells are the texts of the files, so they fit any
 * features, and a checkpoint needs no data to give the vectors of its items. A cell of the log
 * comes from the item's last training row, and one of a side table from that table's newest row.
 *
 * An item's *place* follows the order in which the items came: that of the training rows, and then
 * that of the side table. So it does not depend on workers or threads.
 *
 * Any number of threads may read a catalogue that nobody changes. */
#ifndef MTPS_DATA_PREPARED_RETRIEVAL_CATALOGUE_H
#define MTPS_DATA_PREPARED_RETRIEVAL_CATALOGUE_H

#include "common/base/containers/buffer.h"
#include "common/base/status.h"
#include "common/base/text/text.h"

/* The array of a checkpoint, of type DTYPE_U8, that has the bytes of catalogue_pack(). */
#define CATALOGUE_ARRAY "catalogue"

struct catalogue;
void catalogue_destroy(struct catalogue *c);

size_t catalogue_size(const struct catalogue *c);
/* The names of the cells. The first is the column of the id. */
const char *const *catalogue_columns(const struct catalogue *c, size_t *n);

/* The id as a feature hashes it, which is never empty. Texts are valid until the catalogue
 * changes. */
struct text catalogue_id(const struct catalogue *c, size_t place);
/* The s of a missing cell is NULL. */
struct text catalogue_cell(const struct catalogue *c, size_t place, size_t column);
uint64_t catalogue_count(const struct catalogue *c, size_t place);

void catalogue_pack(const struct catalogue *c, struct buffer *out);
/* Copies bytes that are aligned to 8. ST_DATA if they are damaged. */
enum status catalogue_unpack(struct text bytes, struct catalogue **out,
                             struct error *err) MUST_USE;

#endif
