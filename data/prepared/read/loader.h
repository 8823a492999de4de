/* Reads rows of a data set into memory (store.h), on several threads that each take whole blocks of rows. */
#ifndef MTPS_DATA_PREPARED_READ_LOADER_H
#define MTPS_DATA_PREPARED_READ_LOADER_H

#include "data/prepared/read/cursor.h"
#include "data/prepared/read/store.h"

struct loader;
/* Opens a loader, which reads rows into memory on n_threads threads. The stores that it fills need that many
 * writers. */
enum status loader_open(const struct dataset *d, size_t n_threads, struct loader **out, struct error *err) MUST_USE;
void loader_close(struct loader *l);

/* Replaces the store's rows with those that cursor_walk() visits, in that order. */
enum status loader_load(struct loader *l, const struct block_order *o, uint64_t first, uint64_t end,
                        struct store *store, struct error *err) MUST_USE;
/* Replaces the store's rows with those at several ranges of positions in the order `o`, one range after the other. */
enum status loader_load_ranges(struct loader *l, const struct block_order *o, const struct range *ranges, size_t n,
                               struct store *store, struct error *err) MUST_USE;

#endif
