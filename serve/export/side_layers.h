/* Makes a layer of a side table (data/feature/values/side_table.h) from the keys of other tables,
 * which all have the same columns. `layers[n]` are single layers, the oldest first. */
#ifndef MTPS_SERVE_EXPORT_SIDE_LAYERS_H
#define MTPS_SERVE_EXPORT_SIDE_LAYERS_H

#include "common/base/mem.h"
#include "data/feature/values/side_table.h"

/* Merges layers into one, with the newest rows of each key. The arrays of *out are in the arena. */
enum status side_layers_merge(const struct side_table *layers, size_t n, struct arena *arena, struct side_table *out,
                              struct error *err) MUST_USE;
/* Makes the layer that turns `layers` into `whole`. ST_MISMATCH if there is none, because `whole` lacks a key, or if
 * it would have more than half of the keys. */
enum status side_layers_subtract(const struct side_table *whole, const struct side_table *layers, size_t n,
                                 struct arena *arena, struct side_table *out, struct error *err) MUST_USE;
/* Copies a single layer without some rows. `leaves` gives NaN for a key that keeps all. Otherwise a dated key loses its
 * rows up to that time, and any other key its row. If no row leaves, *out borrows from the layer. */
typedef double side_key_leaves(const void *arg, uint64_t hash);
enum status side_layers_remove(const struct side_table *layer, side_key_leaves *leaves, const void *arg,
                               struct arena *arena, struct side_table *out, struct error *err) MUST_USE;

#endif
