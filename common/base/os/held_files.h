/* Lets a process go on reading files by their paths after they have been replaced or removed.
 *
 * A *held* file is kept open. shared_file_stat(), and shared_file_open() for reading, give that file for exactly the
 * path by which it was held. A file server may still drop it when another host removes it. Thread-safe. */
#ifndef MTPS_BASE_OS_HELD_FILES_H
#define MTPS_BASE_OS_HELD_FILES_H

#include <stdbool.h>
#include <sys/stat.h>

/* Holds the file that the path gives now. Holds are counted. Returns false if it cannot be opened, or if held files
 * already take their share of the descriptors that the process may have. */
bool held_files_add(const char *path);
void held_files_remove(const char *path);

/* Whether the path's file is held, and `found` describes another one. NULL means that the path leads to no file.
 * If so, `alias` gets a path that opens the held file. */
enum { HELD_ALIAS_BYTES = 32 };
bool held_files_differ(const char *path, const struct stat *found, char alias[HELD_ALIAS_BYTES]);
/* The same for the file that was opened by this path, or for -1. */
bool held_files_differ_from_open(const char *path, int fd, char alias[HELD_ALIAS_BYTES]);

#endif
