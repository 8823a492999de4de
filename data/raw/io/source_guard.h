/* Detects that an input file was overwritten, extended or replaced while it was read.
 *
 * A guard is the inode, size and times of a file at one moment. Take it before the first byte is read and check it
 * after the last one: if the check passes, all bytes came from one version of the file, however often it was opened
 * in between. source_file.h does this for each open file.
 *
 * Device and inode numbers differ between hosts, so a guard is valid only on the host that took it. For an object in
 * a store, a guard uses the size and times that this process last saw, so it costs no request. Reading the object
 * updates those if it has changed. Thread-safe. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_GUARD_H
#define MTPS_DATA_RAW_IO_SOURCE_GUARD_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "common/base/status.h"

struct source_guard {
    uint64_t device, inode, bytes;
    int64_t modified_ns, changed_ns; /* when the contents, and when the inode, last changed */
};

struct source_guard source_guard_of(const struct stat *info);
/* Describes the current version of an object in a store, so that a change can be detected. The address takes the
 * place of the inode, and the times are those of the store. */
struct object_version;
struct source_guard source_guard_of_object(const char *address, const struct object_version *version);
/* Gives the present inode, size and times of a path. Returns false unless it leads to a regular file or an object. */
bool source_guard_of_file(const char *path, struct source_guard *out);
bool source_exists(const char *path);
bool source_guard_equal(const struct source_guard *a, const struct source_guard *b);

/* The time of modification in whole seconds, rounded down. */
static inline int64_t source_guard_seconds(const struct source_guard *g)
{
    return g->modified_ns / 1000000000 - (g->modified_ns % 1000000000 < 0);
}

/* Records a file's inode, size and times, for a later source_guard_check(). ST_NOINPUT if it does not exist. */
enum status source_guard_take(const char *path, struct source_guard *out, struct error *err) MUST_USE;
/* Checks that a file is unchanged. ST_NOINPUT if it has been replaced, deleted or modified. */
enum status source_guard_check(const struct source_guard *guard, const char *path, struct error *err) MUST_USE;
/* Checks an open file without looking up its path, which is only for the message. */
enum status source_guard_check_open(const struct source_guard *guard, int fd, const char *path,
                                    struct error *err) MUST_USE;
/* Sets and returns the error that says that the file changed while it was read. It is for callers that notice the
 * change without source_guard_check(). */
enum status source_guard_error(const char *path, struct error *err);

#endif
