/* The files that hold stored counter states, in blocks. A file is written once, by the threads of one process, and
 * is named by an id, which is its checksum (file_sum.h). It stays open while it is needed, so the checkpoint or the
 * cache that it came from may be deleted. */
#ifndef MTPS_DATA_COUNTERS_STORED_STATE_FILES_H
#define MTPS_DATA_COUNTERS_STORED_STATE_FILES_H

#include <pthread.h>

#include "common/base/os/atomic_file.h"
#include "common/base/os/file_sum.h"
#include "data/counters/snapshots.h"

#define STATE_FILE_SUFFIX ".states"

struct state_file {
    uint64_t id, bytes;
    int fd;              /* -1: this process has not opened the file */
    char sha256[65];     /* the file's hash in hex; empty until a checkpoint needs it */
    bool is_temporary;   /* the file has a name only until the other workers have opened it */
    bool is_shared;      /* the file has been verified, and all workers have opened it */
    char path[PATH_MAX]; /* where other processes find the file; empty: it has no name */
};

/* A set of files of counters' states. A zeroed struct is empty. Any number of threads may read blocks while nobody
 * changes it. */
struct state_files {
    struct state_file *v;
    size_t n, capacity;
};
void state_files_close(struct state_files *files);
struct state_file *state_files_find(const struct state_files *files, uint64_t id);
/* Adds a file unless its id is known. Its descriptor is duplicated; without one, its path is opened. */
enum status state_files_add(struct state_files *files, const struct state_file *file, struct error *err) MUST_USE;
/* Closes the file at this index, and puts the last one in its place. */
void state_files_remove(struct state_files *files, size_t i);
/* Reads a block of stored counter states, replacing the buffer's contents. ST_NOINPUT if the block is missing or
 * damaged. */
enum status state_files_read(const struct state_files *files, const struct snapshot_block *block, struct buffer *out,
                             struct error *err) MUST_USE;
enum status state_files_damaged(const struct state_files *files, const struct snapshot_block *block, struct error *err);
/* Sets file->path to its name in a folder such as data.cache. */
void state_file_name_in(struct state_file *file, const char *folder);

/* ---- writing ---- */

/* A callback that sees the blocks of a state file in their order while it is written, so that the file need not be
 * read again for its hash. */
struct state_watcher {
    void (*see)(void *arg, uint64_t offset, struct text bytes);
    void *arg;
    uint64_t id; /* the file's id once it is complete; else 0 */
};

struct state_writer {
    struct state_watcher *watcher; /* sees each block that is written; NULL, or set before the first block */
    const char *folder;
    bool is_named;
    struct atomic_file file;
    pthread_mutex_t lock; /* guards the file's running checksum and `watcher` */
    struct file_sum sum;
};
/* Begins a file of counter states in a folder, which is borrowed. Unless it `is_named`, the file disappears with its
 * last descriptor. */
enum status state_writer_open(const char *folder, bool is_named, struct state_writer *out, struct error *err) MUST_USE;
/* Appends the bytes, and sets the offset, the size and the checksum of their block. Thread-safe. */
enum status state_writer_add(struct state_writer *w, struct text bytes, struct snapshot_block *block,
                             struct error *err) MUST_USE;
/* Finishes a file of counter states. `written` is the status of writing it. If that is ST_OK, the file is added to
 * `files`, unless it is empty. The file's id is known only now, and is filled into the blocks that `snapshots`
 * lists. */
enum status state_writer_close(struct state_writer *w, enum status written, struct buffer *snapshots,
                               struct state_files *files, struct error *err) MUST_USE;

/* Returns data.cache if it is writable, or else $TMPDIR or /tmp. The cache may not exist: rows are also read by
 * commands that prepare nothing. */
const char *state_files_temporary_folder(const struct data_cfg *data);

#endif
