/* Lists of the files of a run, each with the object that holds its copy. */
#ifndef MTPS_STORE_MIRROR_FILES_H
#define MTPS_STORE_MIRROR_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/mem.h"
#include "common/store/run_dir.h"

#define MIRROR_CHECKPOINTS RUN_CHECKPOINTS "/"

/* The folders of a run directory that are mirrored. NULL ends them. */
extern const char *const MIRROR_FOLDERS[];

/* A whole file, or a piece of a file of the journal, which grows. */
struct mirror_file {
    const char *path; /* the file's path within the run directory */
    uint64_t offset, bytes;
    const char *sha256; /* the file's hash; NULL for an object that the mirror's index does not list */
    const char *object; /* the object's name within the address; NULL until it is stored */
    uint64_t stamp;     /* mirror_stamp() of the local file when it was hashed; 0: none */
};

/* A list of a run's files. A zeroed list is empty. */
struct mirror_files {
    struct mirror_file *v;
    size_t n, capacity;
    struct arena arena;
};

/* Appends a copy of the entry and its texts. */
enum status mirror_files_add(struct mirror_files *l, struct mirror_file file, struct error *err) MUST_USE;
/* Sorts by path and offset, which also puts checkpoints in the order of their steps. */
void mirror_files_sort(struct mirror_files *l);
void mirror_files_close(struct mirror_files *l);

/* Finds the entry with this path and offset in a sorted list, or gives NULL. */
struct mirror_file *mirror_files_find(const struct mirror_files *l, const char *path, uint64_t offset);
/* Finds the first entry of a sorted list whose path begins with the prefix, or gives NULL. */
struct mirror_file *mirror_files_under(const struct mirror_files *l, const char *prefix);

bool mirror_file_is_under(const struct mirror_file *f, const char *prefix);
bool mirror_file_is_piece(const struct mirror_file *f);
bool mirror_file_has_counters(const struct mirror_file *f); /* whether it holds a checkpoint's states of counters */

/* The folder of a checkpoint, such as "step-000000012000"; "" is none. */
struct checkpoint_name {
    char text[32];
};
/* The checkpoint to which the file belongs, or none. */
struct checkpoint_name mirror_file_checkpoint(const struct mirror_file *f);

/* A number that changes when the file does, or 0 if there is no such file. *bytes is its size. */
uint64_t mirror_stamp(const char *path, uint64_t *bytes);

#endif
