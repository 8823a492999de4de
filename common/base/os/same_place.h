/* Compares a stored path or address with a given one, which may be spelt differently. */
#ifndef MTPS_BASE_OS_SAME_PLACE_H
#define MTPS_BASE_OS_SAME_PLACE_H

#include <stdbool.h>

/* Whether both name one file, folder or address, which need not exist. Extra slashes and "." are ignored,
 * links are followed, and s3a:// is s3://. NULL and "" equal only themselves. It makes no request to a store. */
bool same_place(const char *a, const char *b);

/* Whether two entries of a `files` key name the same files. Plain paths are compared by same_place(). Two wildcard
 * patterns are equal if their folders before the first wildcard are the same place, and the rest of their texts is
 * identical. */
bool same_place_pattern(const char *a, const char *b);

/* Whether two paths end with the same name, as /scratch/1/run and run/ do. */
bool same_place_name(const char *a, const char *b);

#endif
