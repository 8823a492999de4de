/* A local folder of versions that is filled from an object store. The scoring library reads it like
 * any other.
 *
 * Every file is checked against all its checksums before it gets its name, and a version gets its
 * name after its parts and its bases. So whatever interrupts a fetch, the folder has only whole
 * versions, and the next fetch uses the files that have arrived.
 *
 * One process holds the folder, and one of its threads at a time calls these functions. */
#ifndef MTPS_SERVE_VERSIONS_BUCKET_FILES_H
#define MTPS_SERVE_VERSIONS_BUCKET_FILES_H

#include "common/base/containers/sets.h"
#include "serve/versions/bucket_index.h"
#include "serve/versions/version_folder.h"

/* The marker file of a local folder that caches versions from an object store. It also serves as the folder's lock. */
#define BUCKET_FILES_MARK ".fetched"

struct bucket_files {
    struct version_folder folder;
    unsigned mode;          /* the permissions of the local folder */
    int lock;               /* the descriptor of the folder's lock, or -1 */
    struct key_set damaged; /* hashes of objects that are not worth another download */
};

/* Creates the folder if necessary, and removes damaged and temporary files from it. ST_BUSY if
 * another process holds it. Close *f also after a failure. */
enum status bucket_files_open(struct bucket_files *f, const char *dir, struct error *err) MUST_USE;
void bucket_files_close(struct bucket_files *f);
/* Creates and locks the folder again if somebody has removed it, as a cleaner of caches may. */
enum status bucket_files_restore(struct bucket_files *f, struct error *err) MUST_USE;

/* Downloads the files of this version that the folder lacks, including the bases of a delta. ST_NOINPUT if one of
 * its objects is missing, and ST_DATA if one is damaged. With is_alone, every base must have a lower number than the
 * version, since readers take the folder's highest number. */
enum status bucket_files_fetch(struct bucket_files *f, const struct bucket_version *v, bool is_alone,
                               struct error *err) MUST_USE;

/* Records that the store's version `v` was uploaded from the local version with the same number, so that it is not
 * downloaded again. */
enum status bucket_files_note_source(const struct bucket_files *f, const struct bucket_version *v,
                                     struct error *err) MUST_USE;

/* Rewrites an error about a downloaded file so that it names the original in the object store. Gives st back. */
enum status bucket_name_original(struct error *err, enum status st, const char *copy, const char *original);

#endif
