#include "common/upgrade/state.h"

#include <string.h>

#define HEX "0123456789abcdef"

size_t upgrade_temp_target_length(const char *name)
{
    enum { DIGITS = 8 };
    const char *dot = strrchr(name, '.');
    if (!dot || strncmp(dot, ".tmp-", 5) != 0) return 0;
    const size_t n = strlen(dot + 5);
    if (!n || n > DIGITS || strspn(dot + 5, n == DIGITS ? HEX : "0123456789") != n) return 0;
    return (size_t)(dot - name);
}

static const char *behind(const char *name, const char *start)
{
    return strncmp(name, start, strlen(start)) == 0 ? name + strlen(start) : NULL;
}

bool upgrade_is_checkpoint_temp(const char *name)
{
    return behind(name, "LATEST.tmp-") || behind(name, "best.json.tmp-");
}

bool upgrade_is_cache_file(const char *name)
{
    const char *hash = behind(name, "contents-");
    return hash && strspn(hash, HEX) == 16 && !hash[16];
}

const char *upgrade_end_of_hash(const char *note, size_t hash_length)
{
    const char *space = strchr(note, ' ');
    return space && (size_t)(space - note) < hash_length ? strchr(space + 1, ' ') : space;
}

bool upgrade_is_other_build(const char *stored, const char *own)
{
    return strcmp(stored, own) != 0;
}
