/* Lists as rows (`items` of a source): each item of a list column becomes a row, with the row's
 * other columns and, for other lists of the row, whether the item is in them.
 *
 *   user,seen,liked          user,item,is_liked
 *   7,a b c,b           ->   7,a,0
 *                            7,b,1
 *                            7,c,0
 *
 * Lists that `items` names are left out. Text of csv with a header line, quoted as RFC 4180 says. */
#ifndef MTPS_DATA_RAW_CONVERT_RAW_ITEMS_H
#define MTPS_DATA_RAW_CONVERT_RAW_ITEMS_H

#include "common/config/settings.h"
#include "data/raw/io/source_hash.h"

/* How this text is read; rows: the source that has the lists, borrowed. */
struct source_cfg raw_items_source(const struct source_cfg *rows);
/* What the rows depend on beside the file: how it is read, and `items`. */
void raw_items_hash(struct source_hash *h, const struct source_cfg *rows);

/* take gets the text of one file. ST_DATA: a row of it cannot be read. */
enum status raw_items_write(const struct source_cfg *rows, const char *file,
                            enum status (*take)(void *arg, const char *bytes, size_t n,
                                                struct error *err),
                            void *arg, struct error *err) MUST_USE;

#endif
