#include "data/upgrade/follow_files.h"

#include <string.h>

#include "common/base/hash.h"

size_t upgrade_file_keys(const struct log_file *recorded, uint64_t keys[UPGRADE_FILE_KEYS])
{
    if (recorded->head) return 0;
    keys[0] = hash_id(recorded->path, strlen(recorded->path));
    keys[1] = (uint64_t)recorded->modified_ns;
    return UPGRADE_FILE_KEYS;
}

/* The keys are the path and its prefixes, because log rotation turns a.log into a.log.1, and then the modification
 * time, which compressing a file keeps. */
bool upgrade_next_file_key(const struct log_file *f, size_t *at, uint64_t *key)
{
    if (*at == SIZE_MAX) return false;
    if (f->path[*at]) {
        *at += 1 + strcspn(f->path + *at + 1, ".-_");
        *key = hash_id(f->path, *at);
    } else {
        *at = SIZE_MAX;
        *key = (uint64_t)f->modified_ns;
    }
    return true;
}
