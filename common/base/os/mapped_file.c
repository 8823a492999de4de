/* The SIGBUS handler can take no lock, so the structs of all mappings form a list that only grows. That of a closed
 * mapping is used again. */
#include "common/base/os/mapped_file.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/compiler.h"
#include "common/base/hash.h"

struct mapped_file {
    struct mapped_file *next; /* never changes once this struct is in the list of all mappings */
    atomic_bool is_taken;
    char *_Atomic guarded; /* `data` while the SIGBUS handler may replace the mapping by zeros, else NULL */
    char *data;
    _Atomic size_t bytes;
    _Atomic uint64_t lost; /* the offset of the fault plus 1, or 0 */
    int fd;
};

static struct mapped_file *_Atomic records;
static struct sigaction earlier_action;

static bool replace_by_zeros(uintptr_t address)
{
    for (struct mapped_file *f = records; f; f = f->next) {
        char *data = f->guarded;
        const size_t bytes = f->bytes, offset = address - (uintptr_t)data;
        /* Another thread may have reused `f` for another file since `guarded` was first read. */
        if (!data || offset >= bytes || data != f->guarded) continue;
        f->lost = offset + 1; /* marks the fault first, so a thread that reads the zeros also sees the mark */
        return mmap(data, bytes, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) != MAP_FAILED;
    }
    return false;
}

static void on_fault(int number, siginfo_t *info, UNUSED void *context)
{
    const int saved = errno;
    const bool is_from_kernel = info->si_code > 0;
    if (!is_from_kernel || !replace_by_zeros((uintptr_t)info->si_addr)) {
        sigaction(number, &earlier_action, NULL);
        (void)raise(number);
    }
    errno = saved;
}

void mapped_file_catch_faults(void)
{
    const struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO};
    struct sigaction before;
    if (sigaction(SIGBUS, &action, &before) == 0 && before.sa_sigaction != on_fault) earlier_action = before;
}

static struct mapped_file *take_record(void)
{
    for (struct mapped_file *f = records; f; f = f->next)
        if (!atomic_exchange(&f->is_taken, true)) return f;
    struct mapped_file *f = calloc(1, sizeof *f); /* mem.h would count it as a leak */
    if (!f) return NULL;
    f->is_taken = true;
    f->next = records;
    while (!atomic_compare_exchange_weak(&records, &f->next, f)) continue;
    return f;
}

struct mapped_file *mapped_file_open(int fd, size_t bytes)
{
    struct mapped_file *f = take_record();
    if (!f) return NULL;
    f->data = mmap(NULL, bytes, PROT_READ, MAP_SHARED, fd, 0);
    if (f->data == MAP_FAILED) {
        f->is_taken = false;
        return NULL;
    }
    f->bytes = bytes;
    f->lost = 0;
    f->guarded = f->data;
    f->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (f->fd >= 0) return f;
    const int why = errno;
    mapped_file_close(f);
    errno = why;
    return NULL;
}

void mapped_file_unguard(struct mapped_file *f)
{
    f->guarded = NULL;
    if (f->fd >= 0) close(f->fd);
    f->fd = -1;
}

void mapped_file_close(struct mapped_file *f)
{
    if (!f) return;
    mapped_file_unguard(f);
    munmap(f->data, f->bytes);
    f->is_taken = false;
}

const void *mapped_file_data(const struct mapped_file *f)
{
    return f->data;
}

/* Reads with pread(). If that fails, it copies from the mapping, whose SIGBUS then reports the error. */
void mapped_file_copy(const struct mapped_file *f, const void *from, size_t bytes, void *to)
{
    const off_t offset = (const char *)from - (const char *)mapped_file_data(f);
    if (pread(f->fd, to, bytes, offset) != (ssize_t)bytes) memcpy(to, from, bytes);
}

bool mapped_file_is_lost(const struct mapped_file *f, uint64_t *offset)
{
    const uint64_t lost = f->lost;
    if (lost) *offset = lost - 1;
    return lost != 0;
}

uint64_t mapped_file_stamp(const struct mapped_file *f)
{
    struct statx s;
    const int flags = AT_EMPTY_PATH | AT_STATX_DONT_SYNC;
    if (f->fd < 0 || statx(f->fd, "", flags, STATX_SIZE | STATX_MTIME, &s) != 0) return 0;
    return hash_pair(hash_pair((uint64_t)s.stx_mtime.tv_sec, s.stx_mtime.tv_nsec), s.stx_size) | 1;
}
