/* Reads and writes that go on after a short transfer or an interrupting signal. They report
 * failures by errno, so that each caller words its own message. */
#ifndef MTPS_BASE_OS_FULL_IO_H
#define MTPS_BASE_OS_FULL_IO_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* In place of an offset: the descriptor's own position, which then advances. Pipes need it. */
#define FULL_IO_NEXT UINT64_MAX

/* Reads n bytes. Returns n, or fewer if the file ends first, or -1 after a failure. */
ssize_t full_read(int fd, void *to, size_t n, uint64_t offset);
/* Returns the number of bytes written, which is below n only after a failure. */
size_t full_write(int fd, const void *from, size_t n, uint64_t offset);

#endif
