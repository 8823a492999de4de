/* Keeps a version that was tested but not published, so that somebody can look at it. */
#ifndef MTPS_CLI_RETRAIN_CANDIDATE_H
#define MTPS_CLI_RETRAIN_CANDIDATE_H

#include "serve/publish/version_writer.h"

/* Copies the staged version into `dir`, which becomes a folder of versions with only that one. Files are linked
 * instead of copied where possible. */
enum status candidate_keep(const struct staged_version *staged, const char *dir, struct error *err) MUST_USE;
enum status candidate_copy_file(const char *from, const char *to, struct error *err) MUST_USE;

#endif
