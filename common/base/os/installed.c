#include "common/base/os/installed.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool installed_path(const char *name, char *out, size_t size)
{
    ssize_t n = readlink("/proc/self/exe", out, size);
    if (name[0] == '/' || n <= 0 || (size_t)n >= size) return false;
    out[n] = '\0';
    for (int up = 0; up < 2; up++) { /* goes up from PREFIX/bin/mtps to PREFIX */
        char *slash = strrchr(out, '/');
        if (!slash) return false;
        *slash = '\0';
    }
    size_t prefix = strlen(out);
    int more = snprintf(out + prefix, size - prefix, "/share/mtps/%s", name);
    return more > 0 && (size_t)more < size - prefix;
}
