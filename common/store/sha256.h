/* SHA-256 of files and memory, by libcrypto. */
#ifndef MTPS_STORE_SHA256_H
#define MTPS_STORE_SHA256_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

enum { SHA256_HEX = 65 }; /* the size of a hash in hexadecimal, with the final 0 */

/* Computes the SHA-256 of a file. It is read in blocks. */
enum status file_sha256(const char *path, char hex[SHA256_HEX], struct error *err) MUST_USE;
/* Computes the SHA-256 of all of an open file, whose position it moves. The name is for messages. */
enum status open_file_sha256(int fd, const char *name, char hex[SHA256_HEX], struct error *err) MUST_USE;
void bytes_sha256(const void *data, size_t bytes, char hex[SHA256_HEX]);

#endif
