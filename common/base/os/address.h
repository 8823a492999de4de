/* Addresses such as s3://bucket/key, as text. common/remote/remote.h reads and writes them.
 * Taken as a path, an address would lead into a local folder called "s3:", so whatever takes only
 * paths refuses it. */
#ifndef MTPS_BASE_OS_ADDRESS_H
#define MTPS_BASE_OS_ADDRESS_H

#include <stdbool.h>

#include "common/base/status.h"
#include "common/base/text/text.h"

/* Whether the text, which may be NULL, is an address and not a path. */
bool address_is(const char *text);

/* Validates an address without making a request. Returns ST_OK for NULL, a path, or the address of a store that mtps
 * can use. Returns ST_USAGE with a hint for any other address, and for one that holds a secret. */
enum status address_check(const char *text, struct error *err) MUST_USE;

/* ST_USAGE with a hint if the path, which may be NULL, is an address. */
enum status address_refuse(const char *path, struct error *err) MUST_USE;

enum address_store {
    ADDRESS_S3,
    ADDRESS_GCS,
    ADDRESS_OSS,
    ADDRESS_AZURE,
    ADDRESS_HDFS,
    ADDRESS_RCLONE /* rclone://REMOTE/path, with a remote of the user's rclone.conf */
};
/* A parsed address. The parts point into its text. */
struct address_parts {
    enum address_store store;
    struct text root;    /* the bucket, HDFS's name node (which may be empty), or rclone's remote */
    struct text account; /* the ACCOUNT of abfs://CONTAINER@ACCOUNT.dfs.core.windows.net; else empty */
    const char *key;     /* the path after the bucket or host: "", or from a slash on */
};
/* Splits an address into its parts, and fails like address_check(). The text must be an address. */
enum status address_parse(const char *address, struct address_parts *out, struct error *err) MUST_USE;

/* Replaces the passwords and the queries of all addresses in a text by stars. The text does not
 * grow. Every error message passes through it. */
void address_redact(char *text);

#endif
