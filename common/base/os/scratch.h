/* Temporary files and folders. */
#ifndef MTPS_BASE_OS_SCRATCH_H
#define MTPS_BASE_OS_SCRATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

/* Creates an empty file in dir, open to read and write. It has no name, so it vanishes when it is
 * closed or the process is killed. ST_CANTCREATE leaves *fd at -1. */
enum status scratch_open(const char *dir, int *fd, struct error *err) MUST_USE;

/* Keep track of the bytes in temporary files, whose peak `mtps plan` reports. A writer calls scratch_note_written()
 * for each append. It passes the total to scratch_close(), which subtracts it again. */
void scratch_note_written(uint64_t bytes);
void scratch_close(int fd, uint64_t noted_bytes);
uint64_t scratch_peak_bytes(void);

/* Creates the private folder mtps-WORD-XXXXXX in $TMPDIR or /tmp, which the caller removes.
 * ST_CANTCREATE leaves `out` empty. */
enum status scratch_folder(const char *word, char *out, size_t size, struct error *err) MUST_USE;
/* Whether a real path lies in such a folder, or in one of the Python package. Their names begin with mtps-, and the
 * sticky bit in their mode of 1700 tells them from a user's closed folders. */
bool scratch_contains(const char *path);

/* Declares that nothing in this folder has to survive a crash, so that its files are not flushed to disk. A process has
 * one such folder, and names it before it starts threads that write. */
void scratch_declare(const char *folder);
/* Calls fsync() on the open file `path`, unless it lies in the folder of scratch_declare(). False sets errno. */
bool scratch_sync_unless_declared(int fd, const char *path) MUST_USE;

#endif
