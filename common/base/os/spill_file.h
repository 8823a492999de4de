/* A private file for what does not fit into memory. It only grows, and has no name, so it vanishes
 * even if the process is killed.
 *
 * It begins on this host's own disk: in $TMPDIR, or without that variable in /tmp or /var/tmp. If that folder is
 * no disk of the host, is short of room or fails, the rest of the file goes to a *fallback* folder. */
#ifndef MTPS_BASE_OS_SPILL_FILE_H
#define MTPS_BASE_OS_SPILL_FILE_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

struct spill_part {
    const char *dir;
    int fd; /* -1: not open */
    uint64_t bytes;
};

struct spill_file {
    struct spill_part local, fallback; /* the file's start on the host's disk, and its rest elsewhere */
    bool has_left_local;
    uint64_t allowed; /* `local` may grow to this size before the disk's free space is checked again */
    pthread_mutex_t lock;
};

/* Prepares a spill file, but creates nothing yet. `fallback`, which is borrowed, is the folder to use when the
 * host's own disk will not do. */
void spill_file_init(struct spill_file *f, const char *fallback);
void spill_file_close(struct spill_file *f);

/* Appends bytes, and gives their offset. Any threads may call it at once. Only the fallback folder can make it fail. */
enum status spill_file_append(struct spill_file *f, const void *bytes, size_t n, uint64_t *at,
                              struct error *err) MUST_USE;
/* Reads the bytes of one call of spill_file_append(). Any threads may read while none appends. */
enum status spill_file_read(const struct spill_file *f, uint64_t at, void *to, size_t n, struct error *err) MUST_USE;

/* The bytes that this process has spilled to fallback folders instead of the host's own disk, for `mtps plan`. */
uint64_t spill_file_fallback_bytes(void);

#endif
