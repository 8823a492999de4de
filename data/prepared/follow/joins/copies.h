/* Private copies of side tables and of event files, in RUN_DIR/joins/HASH. A followed job reads only these, so it
 * does not matter what happens to the originals afterwards.
 *
 * Each file of a side table has a folder of its own, which all versions with that file share. A job that an earlier
 * build began may have all files of a version in one folder. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_COPIES_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_COPIES_H

#include "common/base/containers/sets.h"
#include "common/config/settings.h"
#include "common/store/records.h"

struct copy {
    const char *hash;        /* of the files' names and contents; NULL: there is no copy */
    struct text_list files;  /* the original files that are copied */
    struct file_copies each; /* each file's own folder; if empty, all files are copied into one, named `hash` */
    const char *lender;      /* another directory that may hold the copied files instead, or NULL */
};
#define COPY_OF_EVENTS(b) ((struct copy){.hash = (b)->hash, .files = (b)->files})
#define COPY_OF(v) ((struct copy){(v)->hash, (v)->files, (v)->copies, NULL})

/* copies_n_folders() returns how many folders in the run directory hold the copied files of a side table or event
 * log. copies_folder() returns folder i, as a struct copy with only that folder's files. */
size_t copies_n_folders(struct copy copy);
struct copy copies_folder(struct copy copy, size_t i);
/* Adds the hashes that name the folders of these copied files to the set. False when memory is short. */
bool copies_add_hashes(struct copy copy, struct text_set *out) MUST_USE;
/* Returns the end of a copied file's path (copies_list()), which identifies the file's contents in any run
 * directory. */
const char *copies_name(const char *path);

enum { COPY_HASH_TEXT = 33 };

/* Copies files of a side table or event log into the run directory, and returns once they are on the disk.
 * ST_NOINPUT if one cannot be read, or changes meanwhile. ST_IO or ST_CANTCREATE if the copy cannot be written. */
enum status copies_make(const char *run_dir, struct text_list files, char hash[COPY_HASH_TEXT],
                        struct error *err) MUST_USE;
/* Gives the hash of a side table's version from the copies of its files. */
void copies_hash_all(struct file_copies each, char hash[COPY_HASH_TEXT]);
bool copies_exist(const char *run_dir, struct copy copy);
/* Copies joined files into the run directory again if their copy is missing, from the directory of a replayed run
 * (or NULL) or from the original files. ST_NOINPUT if these have changed. */
enum status copies_restore(const char *run_dir, struct copy copy, const char *replayed_run, struct error *err) MUST_USE;
/* Fails if copies_restore() from the originals would, but writes nothing. */
enum status copies_check(const char *run_dir, struct copy copy, struct error *err) MUST_USE;
/* Appends the paths of the copied files to a source's file patterns. A failed allocation is noted in the arena. */
void copies_list(const char *run_dir, struct copy copy, struct arena *arena, struct list_cfg *patterns);
/* Replaces the paths of the copied files in a message by those of the originals. */
void copies_name_originals(const char *run_dir, struct copy copy, struct error *err);
/* Deletes the run directory's copies of side tables and event files, except those whose hashes are in `wanted`. */
void copies_prune(const char *run_dir, const struct text_set *wanted);

#endif
