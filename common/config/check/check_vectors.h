/* Validates the settings of embedding tables whose rows come from a side table (tables.NAME.vectors). It runs after
 * check_features(). */
#ifndef MTPS_CONFIG_CHECK_CHECK_VECTORS_H
#define MTPS_CONFIG_CHECK_CHECK_VECTORS_H

#include "common/config/config.h"

enum status check_vectors(struct settings *s, struct error *err) MUST_USE;

#endif
