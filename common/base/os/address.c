/* An address begins with a scheme (RFC 3986) and "://". For the schemes of storage one slash is
 * enough, since Hadoop writes hdfs:/logs, and so do libraries that tidy paths. */
#include "common/base/os/address.h"

#include <string.h>

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

static const char *const known_schemes[] = {
    "abfs",  "abfss", "afs", "az",  "dbfs", "file",   "gs",   "hdfs", "http",
    "https", "oss",   "s3",  "s3a", "s3n",  "viewfs", "wasb", "wasbs"};

/* The length of the scheme; 0 if the path is no address. */
static size_t scheme_length(const char *path)
{
    size_t n = strspn(path, LETTERS) ? strspn(path, LETTERS "0123456789+-.") : 0;
    if (!strncmp(path + n, "://", 3)) return n;
    for (size_t i = 0; i < sizeof known_schemes / sizeof *known_schemes; i++)
        if (strlen(known_schemes[i]) == n && !strncmp(path, known_schemes[i], n))
            return strncmp(path + n, ":/", 2) ? 0 : n;
    return 0;
}

bool address_is(const char *text)
{
    return text && scheme_length(text);
}

enum status address_refuse(const char *path, struct error *err)
{
    if (!path || !scheme_length(path)) return ST_OK;
    error_set(err, ST_USAGE,
              "%s: this is an address, but mtps reads and writes only paths", path);
    if (!strncmp(path, "file:", strlen("file:")))
        return error_hint(err, ST_USAGE, "give the path alone, as in /data/logs");
    return error_hint(
        err, ST_USAGE,
        "mount the storage as a folder, or copy the files to or from a local "
        "one; data.command can read rows from anywhere");
}
