/* What raw files hold, by their hash, remembered in data.cache so that a file is read once for it.
 * A file is the one that was read when its path, size, time (to the second) and a sample of its
 * bytes are the same. Hosts may see different times of one file: each of the last few counts.
 * Inodes, device numbers and times of changed names or rights do not. */
#ifndef MTPS_DATA_PREPARED_CACHE_CONTENTS_H
#define MTPS_DATA_PREPARED_CACHE_CONTENTS_H

#include <stdbool.h>
#include <sys/stat.h>

#include "data/raw/io/source_hash.h"

/* NEW: never read. CHANGED: it was read, and may have changed since. */
enum contents { CONTENTS_NEW, CONTENTS_CHANGED, CONTENTS_KNOWN };

/* *hash is set when they are known. */
enum contents contents_recall(const char *cache, const char *path,
                              struct source_hash *hash);
/* before: the file as it was when reading began. Nothing is remembered of one that changed
 * meanwhile. */
void contents_remember(const char *cache, const char *path, const struct stat *before,
                       const struct source_hash *hash);

#endif
