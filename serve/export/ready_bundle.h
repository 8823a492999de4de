/* Adds a bundle that has been exported before, such as an estimator's, to a folder of versions. It gets the checks of
 * any export (serve/versions/admission.h). */
#ifndef MTPS_SERVE_EXPORT_READY_BUNDLE_H
#define MTPS_SERVE_EXPORT_READY_BUNDLE_H

#include "serve/export/export.h"

/* Makes `file`, which has no base or parts, the highest version of the local folder, unless it is that already.
 * ST_CANTCREATE if the folder serves another name, since a finished file cannot inherit one. It gives only the path
 * and the version in *out. */
enum status ready_bundle_add(const char *file, const char *folder, struct export_result *out,
                             struct error *err) MUST_USE;

#endif
