/* Adapts an open bundle that an earlier release has exported, by filling in the settings with which it gives the
 * same scores as it did then. This code is part of libmtps_infer, so it uses neither YAML nor HDF5. */
#ifndef MTPS_SERVE_UPGRADE_BUNDLE_H
#define MTPS_SERVE_UPGRADE_BUNDLE_H

#include "serve/infer/loaded.h"

/* Gives a bundle of an earlier release the values that keep its scores. Call it once the model has its settings, and
 * before its schema is built. */
enum status upgrade_bundle(struct mtps_model *m, struct error *err) MUST_USE;

#endif
