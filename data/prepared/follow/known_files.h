/* The files that a job has read, found by their contents. A file *continues* a known one if its
 * text begins with all the text that the known one had: it is that file, perhaps grown, renamed,
 * copied or compressed. Files that merely begin alike are different files. Not thread-safe. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_KNOWN_FILES_H
#define MTPS_DATA_PREPARED_FOLLOW_KNOWN_FILES_H

#include "common/base/containers/sets.h"
#include "common/config/settings.h"
#include "data/prepared/identity/log_file.h"

/* The files that have been read. A zeroed struct knows none. Pointers into it are valid until it is changed. */
struct known_files {
    struct file_entry *v; /* [n] the entries, in the order in which they were added */
    size_t n, capacity, n_compacted;
    struct key_set keys; /* hashes of paths, ids, folders and first bytes; each lists its files, newest first */
    uint32_t *first;     /* [keys.n] the first link of each key's list */
    struct known_link {
        uint32_t entry, next;
    } * links;
    size_t max_keys, n_links, max_links;
    struct arena paths;
};
void known_files_close(struct known_files *k);
enum status known_files_add(struct known_files *k, const struct log_file *f, struct error *err) MUST_USE;
/* Forgets entries that are no longer needed, such as those of long-deleted files (log_files_compact()). It does
 * nothing until the number of entries has about doubled since the last time. */
enum status known_files_trim(struct known_files *k, const struct list_cfg *patterns, struct error *err) MUST_USE;

/* The file that was read last under this path, or NULL. */
const struct file_entry *known_files_at(const struct known_files *k, const char *path);
/* Returns the entry of the first file that the job read in the folder that contains `path`, or NULL. */
const struct file_entry *known_files_first_beside(const struct known_files *k, const char *path);

/* Finds the longest file read before whose whole text `f` begins with, and sets f->head. Of f, only the path, size
 * and time are needed. out->path is NULL if there is no such file. out->id is 0 if that file has since grown with
 * other text than f has. Fails if f cannot be read. */
enum status known_files_match(const struct known_files *k, struct log_file *f, struct log_file *out,
                              struct error *err) MUST_USE;

/* Hashes the file `f`, and sets *known to the file read before whose text it begins with, as known_files_match()
 * does. *is_copy says that f has nothing beyond that text. With `in_any_order`, f also counts as a copy of a file
 * that was read to its end and has the same lines in another order. */
enum status known_files_recognise(const struct known_files *k, bool in_any_order, struct log_file *f,
                                  struct log_file *known, bool *is_copy, struct error *err) MUST_USE;

/* Removes from v[*n], the files read so far in order, the entries that need not be remembered: older versions of a
 * file, and all but the last few files that were deleted or replaced. The files of a folder that is missing as a
 * whole stay. `patterns` are those of the source. */
enum status log_files_compact(struct file_entry *v, size_t *n, const struct list_cfg *patterns,
                              struct error *err) MUST_USE;

#endif
