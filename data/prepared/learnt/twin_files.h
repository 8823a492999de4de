/* Finds training files that seem to be copies of each other, such as a day that was delivered twice. Only samples of
 * a large file are compared, and a copy may be intended, so this is only for a warning. */
#ifndef MTPS_DATA_PREPARED_LEARNT_TWIN_FILES_H
#define MTPS_DATA_PREPARED_LEARNT_TWIN_FILES_H

#include <stddef.h>

#include "common/base/status.h"

struct input_file;
struct learnt_file;

struct twin_files {
    size_t n; /* files that repeat an earlier one */
    /* The paths of the first file that is a copy and of the one that it repeats, borrowed from the inputs. */
    const char *copy, *original;
};

/* Finds the files that seem to be copies. Both arrays describe the same n files. One of two copies may be
 * compressed. */
enum status twin_files_find(const struct input_file *inputs, const struct learnt_file *files, size_t n,
                            struct twin_files *out, struct error *err) MUST_USE;
/* Warns if any training files seem to be copies. */
void twin_files_warn(struct twin_files twins);

#endif
