/* Keeps what a process makes as private as the strictest of its inputs.
 *
 * The process notes its inputs, and names the folders that it may create for their rows or ids. Such a
 * folder is closed to whoever cannot read all inputs. A folder that exists keeps its permissions, and files
 * within a folder get those of the umask, so one private input cannot lock out the readers of a folder.
 *
 * Only permission bits count, and nothing is ever opened wider than the umask allows. Thread-safe. */
#ifndef MTPS_BASE_OS_PRIVACY_H
#define MTPS_BASE_OS_PRIVACY_H

#include <stddef.h>
#include <sys/types.h>

/* Who may read some inputs. A zeroed struct stands for everybody. */
struct readers {
    enum { READERS_ALL, READERS_GROUP, READERS_OWNER } who;
    gid_t group;
};

/* Records who may read these input files, so that outputs can be made as private. The permissions of the folders
 * between the working directory and each file count too. Addresses, streams and missing files restrict nothing. With
 * `into` NULL, they are recorded as inputs of the whole process. */
void privacy_note_files(const char *const *paths, size_t n, struct readers *into);
/* Notes who may enter a folder. */
void privacy_note_folder(const char *path);

/* Makes file_mkdirs() close this folder, if it creates it, to whoever cannot read the process's inputs. The path is
 * copied, and may be NULL or an address. */
void privacy_guard_folder(const char *path);
/* Restricts a folder that file_mkdirs() has just created, if privacy_guard_folder() has named it. */
void privacy_folder_created(const char *path);

/* Restricts the permissions of a new file or folder to those who can read all of the process's inputs. If only one
 * group may read the inputs, the file is given to that group. A file system without permissions leaves it as it is. */
void privacy_limit(int fd);
/* Like privacy_limit(), for a file that is made from only some inputs. NULL stands for all of them. */
void privacy_limit_to(int fd, const struct readers *only);
void privacy_limit_folder(const char *path);

#endif
