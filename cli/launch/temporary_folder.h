/* Makes sure that mpirun and its daemons have a writable temporary folder. Without one they fail, with an error that
 * names neither the folder nor the host. A login script may name a scratch disk that a host lacks, and a container's
 * root may be read-only. */
#ifndef MTPS_CLI_LAUNCH_TEMPORARY_FOLDER_H
#define MTPS_CLI_LAUNCH_TEMPORARY_FOLDER_H

#include "common/base/status.h"

/* Warns and sets TMPDIR to another folder if the temporary one cannot be written. ST_CANTCREATE if there is none. */
enum status temporary_folder_provide(struct error *err) MUST_USE;

#endif
