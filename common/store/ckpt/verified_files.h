/* Remembers the files whose SHA-256 this process has verified, so that each is hashed
 * only once. Internal to common/store. Thread-safe. */
#ifndef MTPS_STORE_CKPT_VERIFIED_FILES_H
#define MTPS_STORE_CKPT_VERIFIED_FILES_H

#include <stdbool.h>
#include <sys/stat.h>

#include "common/base/os/file.h"
#include "common/store/sha256.h"

/* Whether this exact file (same inode, size and times) was verified to have this
 * hash. */
bool verified_files_has(const struct stat *file, const char sha256[SHA256_HEX]);
/* Remembers that a file has this hash. `file` is the result of a stat() from before the file was read. */
void verified_files_add(const struct stat *file, const char sha256[SHA256_HEX]);

#endif
