/* A read-only mapping of a file that others may truncate, overwrite or delete.
 *
 * A page that can no longer be read raises SIGBUS. That happens after a truncation or a disk
 * error, and on NFS after another client has replaced or deleted the file. In a program that has
 * called mapped_file_catch_faults(), the whole mapping turns into zeros instead, and is *lost*.
 * A reader must therefore ask mapped_file_is_lost() before it lets a result out.
 *
 * Any thread may use an open mapping. */
#ifndef MTPS_BASE_OS_MAPPED_FILE_H
#define MTPS_BASE_OS_MAPPED_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct mapped_file;

/* Installs the handler of SIGBUS. Only a program calls it, since a library must leave signals to
 * its host. Faults at other addresses still end the process. */
void mapped_file_catch_faults(void);

/* Maps the first bytes of a file. The caller may close fd afterwards. NULL sets errno. */
struct mapped_file *mapped_file_open(int fd, size_t bytes);
void mapped_file_close(struct mapped_file *f); /* NULL is fine */
const void *mapped_file_data(const struct mapped_file *f);
/* Copies bytes of the mapping from the file, so that their pages do not become a part of the process's
 * resident memory. */
void mapped_file_copy(const struct mapped_file *f, const void *from, size_t bytes, void *to);

/* Whether a fault has turned the mapping into zeros. *offset is that of the byte which could not be read. */
bool mapped_file_is_lost(const struct mapped_file *f, uint64_t *offset);
/* A hash of the file's size and modification time. It costs one system call, which does not wait
 * for a file server. It is 0 if the system cannot tell. */
uint64_t mapped_file_stamp(const struct mapped_file *f);
/* Makes an unreadable page of this mapping end the process with SIGBUS, instead of reading as zeros. Call it for a
 * reader that checks neither mapped_file_is_lost() nor mapped_file_stamp(), and so would silently compute with the
 * zeros. */
void mapped_file_unguard(struct mapped_file *f);

#endif
