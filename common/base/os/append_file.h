/* A file that grows by whole records, such as the lines of a log. A record that does not
 * fit on the disk is removed again, so the file stays readable when later records fit.
 * One writer at a time. */
#ifndef MTPS_BASE_OS_APPEND_FILE_H
#define MTPS_BASE_OS_APPEND_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* A file that is open for appending records. A zeroed struct is a closed file. */
struct append_file {
    bool is_open;
    int fd;
    off_t torn; /* bytes of an incomplete record at the end that are still to be removed */
};

/* Opens the file, and creates it if necessary. Each function here that returns false sets errno. */
bool append_file_open(const char *path, struct append_file *f);
/* Opens a file of lines, and removes an incomplete last line, which a killed writer left. */
bool append_file_open_lines(const char *path, struct append_file *f);
/* Appends all n bytes, or none. */
bool append_file_add(struct append_file *f, const void *record, size_t n);
void append_file_close(struct append_file *f);

#endif
