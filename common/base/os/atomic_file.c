#include "common/base/os/atomic_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/unique.h"
#include "common/base/os/file.h"

enum { DIGITS = 8 };
static const char ENDING[] = ".tmp";

void temporary_name(const char *path, char *out, size_t size)
{
    snprintf(out, size, "%s.%08x%s", path, unique_number(), ENDING);
}

bool temporary_hold(const char *path, int *held)
{
    struct stat st;
    *held = open(path, O_RDWR | O_CLOEXEC);
    if (*held < 0) return errno != ENOENT;
    bool taken = flock(*held, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    if (!taken && (fstat(*held, &st) != 0 || st.st_nlink)) return true;
    close(*held);
    return false;
}

static bool is_temporary(const char *name)
{
    size_t n = strlen(name), ending = sizeof ENDING - 1;
    if (n < DIGITS + ending + 1 || strcmp(name + n - ending, ENDING) != 0) return false;
    const char *number = name + n - ending - DIGITS;
    return number[-1] == '.' && strspn(number, "0123456789abcdef") == DIGITS;
}

void temporary_sweep(const char *dir)
{
    const char **names;
    size_t n;
    if (file_list(dir, &names, &n, NULL) != ST_OK) return;
    for (size_t i = 0; i < n; i++) {
        char path[4200];
        if (!is_temporary(names[i])) continue;
        snprintf(path, sizeof path, "%s/%s", dir, names[i]);
        int fd = open(path, O_RDWR | O_CLOEXEC);
        if (fd < 0) continue;
        if (flock(fd, LOCK_EX | LOCK_NB) == 0) unlink(path);
        close(fd);
    }
    mem_free(names);
}
