/* Addresses such as s3://bucket/key, as text. common/remote/remote.h reads and writes them.
 * Taken as a path, an address would lead into a local folder called "s3:", so whatever takes only
 * paths refuses it. */
#ifndef MTPS_BASE_OS_ADDRESS_H
#define MTPS_BASE_OS_ADDRESS_H

#include <stdbool.h>

#include "common/base/status.h"

/* Whether the text, which may be NULL, is an address and not a path. */
bool address_is(const char *text);

/* ST_OK for NULL, a path, or the address of a store that mtps can use. ST_USAGE with a hint for
 * any other address, and for one that holds a secret. It makes no request. */
enum status address_check(const char *text, struct error *err) MUST_USE;

/* ST_USAGE with a hint if the path, which may be NULL, is an address. */
enum status address_refuse(const char *path, struct error *err) MUST_USE;

#endif
