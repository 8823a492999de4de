#include "common/base/os/process_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static FILE *open_file(long pid, const char *name)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%ld/%s", pid, name);
    return fopen(path, "re");
}

size_t process_file_read(long pid, const char *name, char *out, size_t size)
{
    FILE *f = open_file(pid, name);
    const size_t n = f ? fread(out, 1, size - 1, f) : 0;
    if (f) fclose(f);
    out[n] = '\0';
    return n;
}

unsigned long long process_file_field(long pid, enum process_field field)
{
    char line[1024];
    process_file_read(pid, "stat", line, sizeof line);
    const char *at = strrchr(line, ')'); /* field 2, the process's name, may hold spaces */
    for (int i = 2; at && i < (int)field; i++) at = strchr(at + 1, ' ');
    return at ? strtoull(at, NULL, 10) : 0;
}

bool process_file_has_variable(long pid, const char *name)
{
    char *entry = NULL;
    size_t capacity = 0;
    bool is_found = false;
    FILE *f = open_file(pid, "environ");
    if (!f) return false;
    while (!is_found && getdelim(&entry, &capacity, '\0', f) > 0)
        is_found = !strncmp(entry, name, strlen(name)) && entry[strlen(name)] == '=';
    free(entry);
    fclose(f);
    return is_found;
}
