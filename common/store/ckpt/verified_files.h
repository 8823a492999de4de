/* Files whose SHA-256 this process has compared, so that each is read once for it. Internal to
 * common/store. Thread-safe. */
#ifndef MTPS_STORE_CKPT_VERIFIED_FILES_H
#define MTPS_STORE_CKPT_VERIFIED_FILES_H

#include <stdbool.h>
#include <sys/stat.h>

#include "common/base/os/file.h"
#include "common/store/sha256.h"

/* Was this very file (by inode, size and times) found to have this hash? */
bool known_has(const struct stat *file, const char sha256[SHA256_HEX]);
/* file: as it was before it was read. */
void known_add(const struct stat *file, const char sha256[SHA256_HEX]);

#endif
