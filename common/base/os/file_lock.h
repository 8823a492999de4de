/* Tells whether the process that holds a file still lives, on any file system.
 *
 * The kernel's locks alone cannot. On GPFS only those of fcntl() reach other hosts. With
 * Lustre's `localflock` and NFS's `local_lock` or `nolock` none do, although every call
 * succeeds, and some mounts have no locks at all. So a lock that is held proves life, but a
 * free one proves nothing about another host. A holder therefore also leaves its name, in
 * the file or in the file's name, and holder_state() judges both. */
#ifndef MTPS_BASE_OS_FILE_LOCK_H
#define MTPS_BASE_OS_FILE_LOCK_H

enum file_lock_mode {
    FILE_LOCK_EXCLUSIVE,
    FILE_LOCK_SHARED,
    FILE_LOCK_SHARED_WAITING, /* waits for an exclusive holder; the other modes never wait */
};

enum file_lock_result {
    FILE_LOCK_TAKEN,
    FILE_LOCK_HELD,        /* the lock is held through another open file, perhaps of this process */
    FILE_LOCK_UNSUPPORTED, /* no lock of another process was found, but one could have been missed */
};

/* Takes the locks of both flock() and fcntl() on the whole file. They last until the last
 * copy of this descriptor is closed. */
enum file_lock_result file_lock(int fd, enum file_lock_mode mode);

/* Writes a name for this process that no other process of any host has had. It consists of
 * hexadecimal digits and dashes. */
enum { HOLDER_NAME_SIZE = 36 };
void holder_name(char name[HOLDER_NAME_SIZE]);
/* The length of the holder_name() with which the text begins, or 0. */
int holder_name_length(const char *text);

enum holder_state {
    HOLDER_LIVES,
    HOLDER_GONE,
    HOLDER_OUT_OF_SIGHT, /* the process that holds the file cannot be seen; only the file can show that it lives */
};

/* Tells whether the process that holds a file still lives. `name` begins with that process's holder_name(), and
 * `lock` is what file_lock() said of the file. */
enum holder_state holder_state(const char *name, enum file_lock_result lock);

#endif
