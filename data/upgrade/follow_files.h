/* Finds the files that an earlier release has recorded for a followed job without a hash of their first bytes. Their
 * paths and modification times stand in for that hash as keys of the index in known_files.h. */
#ifndef MTPS_DATA_UPGRADE_FOLLOW_FILES_H
#define MTPS_DATA_UPGRADE_FOLLOW_FILES_H

#include "data/prepared/identity/log_file.h"

enum { UPGRADE_FILE_KEYS = 2 };

/* Gives the keys under which a recorded file is listed, and returns their number. A file with that hash has none. */
size_t upgrade_file_keys(const struct log_file *recorded, uint64_t keys[UPGRADE_FILE_KEYS]);

/* Gives the next key under which a file that `f` continues may be listed, or returns false. *at begins at 0. */
bool upgrade_next_file_key(const struct log_file *f, size_t *at, uint64_t *key);

#endif
