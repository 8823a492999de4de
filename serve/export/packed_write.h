/* Writes the states of counters into a bundle in the packed form (serve/infer/packed_states.h). That is a
 * checkpoint's encoding, without the fingerprints of the counted rows. The states arrive in encoded blocks, ordered
 * by the hashes of their groups, so the blocks are simply copied. One thread at a time may use these functions. */
#ifndef MTPS_SERVE_EXPORT_PACKED_WRITE_H
#define MTPS_SERVE_EXPORT_PACKED_WRITE_H

#include "common/config/settings.h"
#include "serve/export/bundle_write.h"

struct counter_keeper;
struct mtps_model;

/* The counter states that are to be written in the packed form, as a list with a node for each family (counters with
 * the same `of` and `time`). NULL is the empty list. */
struct packed_source;
/* Adds the counter states that counting a log has left in `keeper`. `data` is borrowed. Destroy the list also after
 * a failure. */
enum status packed_source_add(struct packed_source **list, const struct data_cfg *data,
                              const struct counter_keeper *keeper, struct error *err) MUST_USE;
void packed_source_destroy(struct packed_source *list);

/* Returns the number of counter states that will be written. */
uint64_t packed_source_states(const struct packed_source *list);
/* Makes the list a delta: it leaves only the counter groups whose states differ from those in `base`, which must
 * stay open. */
enum status packed_source_subtract(struct packed_source *list, const struct mtps_model *base,
                                   struct error *err) MUST_USE;
/* Counts the counter states that differ between the list and the model m, or that only one of them has. */
enum status packed_source_compare(const struct packed_source *list, const struct mtps_model *m, uint64_t *n_different,
                                  struct error *err) MUST_USE;

enum status packed_write_plan(const struct packed_source *list, struct bundle_plan *plan, struct error *err) MUST_USE;
enum status packed_write_all(const struct packed_source *list, struct bundle_writer *file, struct error *err) MUST_USE;

#endif
