/* Looks up files that another host may just have made or changed.
 *
 * An NFS client remembers for up to a minute that a name was missing, and what size and times
 * a file had. Opening a folder makes it ask the server whether that folder has changed. These
 * functions do so before they report a file as missing. They never wait for a file to appear.
 * file.h and input.h use them, so most code need not. */
#ifndef MTPS_BASE_OS_SHARED_FILE_H
#define MTPS_BASE_OS_SHARED_FILE_H

#include <sys/stat.h>

/* Like open() without O_CREAT, and like stat(). */
int shared_file_open(const char *path, int flags);
int shared_file_stat(const char *path, struct stat *out);
/* Like open() with O_CREAT, in a folder that another host may just have made. */
int shared_file_create(const char *path, int flags, mode_t mode);

/* Drops what this host's NFS cache remembers of the path's name, for a caller that does not open it with
 * shared_file_open(). */
void shared_file_refresh(const char *path);

/* As rename(). NFS repeats a request whose reply was lost, and may then report that `from` is
 * missing. That counts as success if the same file now has the name `to`. */
int shared_file_rename(const char *from, const char *to);

#endif
