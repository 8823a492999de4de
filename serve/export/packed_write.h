/* Packed states on their way into a bundle (serve/infer/packed_states.h). They are snapshots without marks, whose
 * blocks are copied in the order of their positions. One thread at a time uses them. */
#ifndef MTPS_SERVE_EXPORT_PACKED_WRITE_H
#define MTPS_SERVE_EXPORT_PACKED_WRITE_H

#include "common/config/settings.h"
#include "serve/export/bundle_write.h"

struct counter_keeper;
struct mtps_model;

/* A list of the families of counters whose packed states are to be written. NULL is the empty one. */
struct packed_source;
/* Adds the families of a keeper's result. `data` is borrowed. Destroy the list also after a failure. */
enum status packed_source_add(struct packed_source **list, const struct data_cfg *data,
                              const struct counter_keeper *keeper, struct error *err) MUST_USE;
void packed_source_destroy(struct packed_source *list);

/* The number of states that will be written. */
uint64_t packed_source_states(const struct packed_source *list);
/* Leaves only the groups that differ from those of `base`, which must stay open. */
enum status packed_source_subtract(struct packed_source *list, const struct mtps_model *base,
                                   struct error *err) MUST_USE;
/* Counts the states that differ in a model, or that only one side has. */
enum status packed_source_compare(const struct packed_source *list, const struct mtps_model *m, uint64_t *n_different,
                                  struct error *err) MUST_USE;

enum status packed_write_plan(const struct packed_source *list, struct bundle_plan *plan, struct error *err) MUST_USE;
enum status packed_write_all(const struct packed_source *list, struct bundle_writer *file, struct error *err) MUST_USE;

#endif
