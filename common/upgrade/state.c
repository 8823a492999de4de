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

bool upgrade_is_checkpoint_temp(const char *name)
{
    return !strncmp(name, "LATEST.tmp-", strlen("LATEST.tmp-")) ||
           !strncmp(name, "best.json.tmp-", strlen("best.json.tmp-"));
}
