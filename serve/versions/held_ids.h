/* Finds out whether a bundle has personal data of erased ids (docs/serve/erasing.md). Such ids are known only by their
 * fingerprints, so every key of the bundle is read. */
#ifndef MTPS_SERVE_VERSIONS_HELD_IDS_H
#define MTPS_SERVE_VERSIONS_HELD_IDS_H

#include "common/store/ckpt/ckpt_erasure.h"
#include "serve/infer/loaded.h"

/* Searches a model for data of erased ids: an embedding row, a state of a counter, an item of the catalogue, or an
 * old row of a side table whose key is one column. *column names the column of the first id that it finds, and
 * borrows from the model; or it is NULL. */
enum status held_ids_find(const struct mtps_model *m, const struct erased_ids *ids, const char **column,
                          struct error *err) MUST_USE;

#endif
