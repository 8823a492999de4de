#include "common/base/os/user_environment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"

static const char **kept; /* the user's variables; ends with NULL, and lasts as long as the process */
static bool is_of_other_process;

/* Copies only the array of pointers: setenv() and unsetenv() change the array, but never free a string. */
enum status user_environment_keep(struct error *err)
{
    size_t n = 0;
    while (environ[n]) n++;
    kept = mem_array(n + 1, sizeof *kept);
    if (!kept) return mem_error(err, "the environment", n * sizeof *kept);
    memcpy(kept, environ, (n + 1) * sizeof *kept);
    return ST_OK;
}

void user_environment_take_from(long pid)
{
    char path[64], *entry = NULL;
    const char **entries = NULL;
    size_t n = 0, capacity = 0, bytes = 0;
    snprintf(path, sizeof path, "/proc/%ld/environ", pid);
    FILE *f = fopen(path, "re");
    if (!f) return;
    for (; ARRAY_RESERVE(entries, capacity, n + 1) && getdelim(&entry, &bytes, '\0', f) > 0; entry = NULL)
        entries[n++] = entry;
    free(entry);
    is_of_other_process = feof(f) && entries;
    fclose(f);
    if (is_of_other_process) {
        entries[n] = NULL;
        mem_free(kept);
        kept = entries;
        return;
    }
    while (entries && n) free((void *)entries[--n]);
    mem_free(entries);
}

void user_environment_drop(bool (*is_foreign)(const char *entry))
{
    if (!kept || is_of_other_process) return;
    const char **to = kept;
    for (const char **entry = kept; *entry; entry++)
        if (!is_foreign(*entry)) *to++ = *entry;
    *to = NULL;
}

const char *const *user_environment(void)
{
    return kept;
}
