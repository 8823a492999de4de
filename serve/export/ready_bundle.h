/* Adds a bundle that has been exported before, such as an estimator's, to a folder of versions. It gets the checks of
 * any export (serve/versions/admission.h). */
#ifndef MTPS_SERVE_EXPORT_READY_BUNDLE_H
#define MTPS_SERVE_EXPORT_READY_BUNDLE_H

#include "serve/export/export.h"

/* Makes the bundle `file`, which has no base or parts, the highest version of the local folder, unless it is that
 * already. ST_CANTCREATE if the folder serves a model of another name, since the name in a finished file cannot be
 * changed. Only the path and the version are set in *out. */
enum status ready_bundle_add(const char *file, const char *folder, struct export_result *out,
                             struct error *err) MUST_USE;

#endif
