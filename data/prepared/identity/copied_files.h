/* Finds the data files whose whole text equals that of another file, however the two are compressed. Files in
 * different partition folders, such as dt=1 and dt=2, are no copies, and neither are files of only one line. */
#ifndef MTPS_DATA_PREPARED_IDENTITY_COPIED_FILES_H
#define MTPS_DATA_PREPARED_IDENTITY_COPIED_FILES_H

#include "data/prepared/dataset.h"

/* The paths are borrowed. */
struct copied_file {
    const char *path, *original;
};

struct copied_files {
    struct copied_file *v; /* [n] mem_free */
    size_t n;
};

/* Compares these files. Those marked in is_kept[n] count as the earliest, and are never copies. Nor is a file that
 * cannot be read. */
enum status copied_files_among(const char *const *paths, const bool *is_kept, size_t n, size_t threads,
                               struct copied_files *out, struct error *err) MUST_USE;

/* Compares the files of a data set. It reads only those that have as many rows as another. */
enum status copied_files_of(const struct dataset *d, struct copied_files *out, struct error *err) MUST_USE;

/* Adds copies of the source's files to this process's list of the files to leave out (data/raw/listing/left_out.h). */
enum status copied_files_leave_out_of(const struct source_cfg *source, const struct copied_files *copies,
                                      struct error *err) MUST_USE;

/* Does so for copies of training files, also in data.valid and data.eval if they have the patterns of data.train. */
enum status copied_files_leave_out(const struct settings *s, const struct copied_files *copies,
                                   struct error *err) MUST_USE;

/* Warns that these copies, if there are any, are left out of the source with this key. */
void copied_files_warn(const char *key, const struct copied_files *copies);

#endif
