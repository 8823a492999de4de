/* Names of the files in data.cache, and small files with a checksum. These only save work:
 * a missing or damaged one is computed again, and a failure to write one is ignored. */
#ifndef MTPS_DATA_PREPARED_CACHE_CACHE_FILE_H
#define MTPS_DATA_PREPARED_CACHE_CACHE_FILE_H

#include <limits.h>

#include "data/prepared/rows/packed.h"
#include "data/raw/io/source_hash.h"

enum { CACHE_NAME_HEX = 32 };

/* Writes FOLDER/NAME followed by the suffix, with the name in CACHE_NAME_HEX digits. */
void cache_path(const char *folder, struct source_hash name, const char *suffix, char out[PATH_MAX]);

/* Reads a small file into the buffer, replacing its contents. False if the file is missing or damaged. */
bool cache_file_read(const char *path, struct buffer *out) MUST_USE;
void cache_file_write(const char *path, const struct buffer *contents);

#endif
