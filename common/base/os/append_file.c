#include "common/base/os/append_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "common/base/os/full_io.h"

bool append_file_open(const char *path, struct append_file *f)
{
    int fd = open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
    *f = (struct append_file){.is_open = fd >= 0, .fd = fd};
    return f->is_open;
}

/* Cuts off an incomplete last record. Some file systems need free space even to truncate, so this may have to be
 * repeated. */
static bool remove_torn(struct append_file *f)
{
    if (!f->torn) return true;
    off_t size = lseek(f->fd, 0, SEEK_END);
    if (size >= f->torn && ftruncate(f->fd, size - f->torn) != 0) return false;
    f->torn = 0;
    return true;
}

static off_t bytes_after_last_line(int fd)
{
    char block[4096];
    off_t size = lseek(fd, 0, SEEK_END);
    for (off_t end = size; end > 0;) {
        off_t n = end < (off_t)sizeof block ? end : (off_t)sizeof block;
        end -= n;
        if (pread(fd, block, (size_t)n, end) != n) return 0;
        const char *line_end = memrchr(block, '\n', (size_t)n);
        if (line_end) return size - (end + (line_end - block) + 1);
    }
    return size > 0 ? size : 0;
}

bool append_file_open_lines(const char *path, struct append_file *f)
{
    if (!append_file_open(path, f)) return false;
    f->torn = bytes_after_last_line(f->fd);
    remove_torn(f);
    return true;
}

bool append_file_add(struct append_file *f, const void *record, size_t n)
{
    errno = EBADF;
    if (!f->is_open || !remove_torn(f)) return false;
    size_t done = full_write(f->fd, record, n, FULL_IO_NEXT);
    if (done == n) return true;
    int why = errno;
    f->torn = (off_t)done;
    remove_torn(f);
    errno = why;
    return false;
}

void append_file_close(struct append_file *f)
{
    if (!f->is_open) return;
    remove_torn(f);
    close(f->fd);
    *f = (struct append_file){0};
}
