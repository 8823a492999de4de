/* Temporary files without a name. They vanish when closed, or when the process is killed. */
#ifndef MTPS_BASE_OS_SCRATCH_H
#define MTPS_BASE_OS_SCRATCH_H

#include "common/base/status.h"

/* Creates an empty file in dir, open to read and write. ST_CANTCREATE leaves *fd at -1. */
enum status scratch_open(const char *dir, int *fd, struct error *err) MUST_USE;

#endif
