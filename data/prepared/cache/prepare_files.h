/* What a prepared file tells of the raw files it was made from, one by one:
 *
 *   rules            attribute: hash of all that shapes a row beside the files themselves
 *   files/names      their paths, in the order of the rows
 *   files/numbers    [n, FILE_NUMBERS]
 *   files/shown      the first bad rows of each
 *   files/ignored    hashes of names in slot text that no feature reads */
#ifndef MTPS_DATA_PREPARED_CACHE_PREPARE_FILES_H
#define MTPS_DATA_PREPARED_CACHE_PREPARE_FILES_H

#include "data/prepared/cache/prepare_key.h"

enum file_number {
    FILE_HASH_A,
    FILE_HASH_B,
    FILE_BYTES,
    FILE_ROWS,
    FILE_BAD,
    FILE_IGNORED, /* values of such names */
    FILE_SHOWN,
    FILE_NUMBERS
};

struct file_list {
    char *rules;
    const char **names, **shown;
    uint64_t *numbers;
    size_t n;
};
/* ST_NOINPUT when the file does not tell, as those of earlier releases. */
enum status file_list_read(struct h5 *h5, struct file_list *out,
                           struct error *err) MUST_USE;
void file_list_close(struct file_list *l);

#endif
