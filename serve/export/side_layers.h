/* Merges, subtracts and filters layers of a side table (data/feature/values/side_table.h). A *layer* is a table
 * whose keys override those of older layers; all have the same columns. `layers[n]` are single layers, the oldest
 * first. */
#ifndef MTPS_SERVE_EXPORT_SIDE_LAYERS_H
#define MTPS_SERVE_EXPORT_SIDE_LAYERS_H

#include "common/base/mem.h"
#include "data/feature/values/side_table.h"

/* Merges layers of a side table, of which newer ones override older ones, into one table with the newest rows of
 * each key. The arrays of *out are in the arena. */
enum status side_layers_merge(const struct side_table *layers, size_t n, struct arena *arena, struct side_table *out,
                              struct error *err) MUST_USE;
/* Computes a new layer for a side table: the keys of `whole` that are new or changed compared with the older
 * layers[n], which it will override. ST_MISMATCH if a layer cannot express the change, because `whole` lacks a key
 * of the older layers, or if the layer would have more than half of the keys. */
enum status side_layers_subtract(const struct side_table *whole, const struct side_table *layers, size_t n,
                                 struct arena *arena, struct side_table *out, struct error *err) MUST_USE;
/* Copies one layer of a side table without some rows. `leaves` gives NaN for a key that keeps all its rows.
 * Otherwise a key of a dated table loses its rows up to the time given, and any other key its only row. If no row is
 * removed, *out borrows from the layer. */
typedef double side_key_leaves(const void *arg, uint64_t hash);
enum status side_layers_remove(const struct side_table *layer, side_key_leaves *leaves, const void *arg,
                               struct arena *arena, struct side_table *out, struct error *err) MUST_USE;

#endif
