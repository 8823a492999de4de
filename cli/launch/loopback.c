#include "cli/launch/loopback.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/base/os/file.h"
#include "common/base/text/raw_text.h"

static bool is_loadable(int fd)
{
    void *code = mmap(NULL, loopback_library_bytes, PROT_READ | PROT_EXEC, MAP_PRIVATE, fd, 0);
    return code != MAP_FAILED && munmap(code, loopback_library_bytes) == 0;
}

/* Returns a copy of this process's environment in which LD_PRELOAD ends with the library that is open as `fd`. NULL
 * if memory is short. */
static const char **environment_with(int fd, struct arena *arena)
{
    const char *others = getenv("LD_PRELOAD"), **entries;
    size_t n = 0;
    while (environ[n]) n++;
    ARENA_ARRAY(arena, entries, n + 2);
    if (!entries) return NULL;
    n = 0;
    for (char **entry = environ; *entry; entry++)
        if (!raw_text_begins_with(*entry, "LD_PRELOAD=")) entries[n++] = *entry;
    entries[n++] = arena_printf(arena, "LD_PRELOAD=%s%s/proc/self/fd/%d", others ? others : "", others ? ":" : "", fd);
    entries[n] = NULL;
    return entries;
}

void loopback_preload(struct child_spec *mpirun, struct arena *arena)
{
    const int fd = memfd_create("mtps-loopback", MFD_CLOEXEC);
    if (fd < 0) return;
    mpirun->keep_fd = fd;
    if (file_write_all(fd, "memory", loopback_library, loopback_library_bytes, NULL) == ST_OK && is_loadable(fd))
        mpirun->environment = environment_with(fd, arena);
}
