#include "common/base/os/scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/os/file.h"

static _Atomic uint64_t open_bytes, peak_bytes;

enum status scratch_open(const char *dir, int *fd, struct error *err)
{
    char path[PATH_MAX];
    *fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (*fd >= 0) return ST_OK;
    /* NFS, for one, has no O_TMPFILE. */
    snprintf(path, sizeof path, "%s/scratch-XXXXXX", dir);
    *fd = mkostemp(path, O_CLOEXEC);
    if (*fd < 0) {
        const int why = errno;
        error_set(err, ST_CANTCREATE, "%s: cannot make a temporary file: %s", dir, strerror(why));
        return file_cause(err, ST_CANTCREATE, why);
    }
    unlink(path);
    return ST_OK;
}

void scratch_note_written(uint64_t bytes)
{
    const uint64_t now = atomic_fetch_add(&open_bytes, bytes) + bytes;
    uint64_t peak = atomic_load(&peak_bytes);
    while (peak < now && !atomic_compare_exchange_weak(&peak_bytes, &peak, now)) continue;
}

void scratch_close(int fd, uint64_t noted_bytes)
{
    atomic_fetch_sub(&open_bytes, noted_bytes);
    close(fd);
}

uint64_t scratch_peak_bytes(void)
{
    return atomic_load(&peak_bytes);
}

enum { FOLDER_MODE = S_ISVTX | S_IRWXU };

enum status scratch_folder(const char *word, char *out, size_t size, struct error *err)
{
    const char *dir = getenv("TMPDIR");
    if (!dir || !*dir) dir = "/tmp";
    snprintf(out, size, "%s/mtps-%s-XXXXXX", dir, word);
    if (mkdtemp(out)) {
        (void)chmod(out, FOLDER_MODE);
        return ST_OK;
    }
    *out = '\0';
    error_set(err, ST_CANTCREATE, "%s: cannot make a temporary folder: %s", dir, strerror(errno));
    return error_hint(err, ST_CANTCREATE, "set TMPDIR to a writable folder with room");
}

bool scratch_contains(const char *path)
{
    for (const char *name = path; (name = strstr(name, "/mtps-"));) {
        char folder[PATH_MAX];
        struct stat s;
        name += 1 + strcspn(name + 1, "/");
        snprintf(folder, sizeof folder, "%.*s", (int)(name - path), path);
        if (stat(folder, &s) == 0 && (s.st_mode & (S_ISVTX | ACCESSPERMS)) == FOLDER_MODE) return true;
    }
    return false;
}

static char declared[PATH_MAX];

void scratch_declare(const char *folder)
{
    snprintf(declared, sizeof declared, "%s", folder);
}

bool scratch_sync_unless_declared(int fd, const char *path)
{
    const size_t n = strlen(declared);
    const bool is_inside = n && !strncmp(path, declared, n) && (!path[n] || path[n] == '/');
    return is_inside || fsync(fd) == 0;
}
