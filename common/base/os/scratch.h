/* Files without a name: they go when they are closed, or when the process is killed. */
#ifndef MTPS_BASE_OS_SCRATCH_H
#define MTPS_BASE_OS_SCRATCH_H

#include "common/base/status.h"

/* An empty one in dir, to read and write. ST_CANTCREATE leaves *fd at -1. */
enum status scratch_open(const char *dir, int *fd, struct error *err) MUST_USE;

#endif
