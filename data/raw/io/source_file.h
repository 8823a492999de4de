/* The bytes of one input file, decompressed when its content says so, whatever
 * its name, and as UTF-8. A byte order mark at the start is left out, and decides the encoding.
 * A file whose first letters beyond ASCII are UTF-8 is read as that, whatever is configured. A read fails with ST_NOINPUT if the file has changed since it was opened
 * (source_guard.h), and with ST_DATA if it is an archive or a known binary format.
 * Not thread-safe. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_FILE_H
#define MTPS_DATA_RAW_IO_SOURCE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"
#include "common/config/settings.h"
#include "data/raw/io/source_hash.h"

struct source_file;
/* path is borrowed. ST_NOINPUT when it cannot be opened. */
enum status source_file_open(const char *path, enum encoding encoding, struct source_file **out,
                             struct error *err) MUST_USE;
void source_file_close(struct source_file *f);
/* Lets the reading continue if the file is replaced or deleted. This is for files in the cache,
 * which other jobs may replace but never write to. */
void source_file_unguard(struct source_file *f);
/* Reads even valid UTF-8 in the configured encoding, if that has one byte for each letter. Call it before reading. */
void source_file_keep_encoding(struct source_file *f);

/* Up to `capacity` (>= 2) bytes; *n = 0 at the end. Where a compressed stream is
 * damaged *damage gives the reason (valid until close) and *n = 0. */
enum status source_file_read(struct source_file *f, char *to, size_t capacity, size_t *n,
                             const char **damage, struct error *err) MUST_USE;

/* Hashes the bytes of the file itself as they are read, up to the offset `end` or the end of the
 * file. Call the first before any read or right after a seek. The second reads what is still
 * missing, and gives the hash and the offset at which it ends. */
enum status source_file_hash(struct source_file *f, uint64_t end, struct error *err) MUST_USE;
enum status source_file_hashed(struct source_file *f, struct source_hash *hash, uint64_t *bytes,
                               struct error *err) MUST_USE;

/* After the first read: the text can also be read from the start of any line on. */
bool source_file_can_seek(const struct source_file *f);
/* Continues reading such a file at the start of a line. Little will be read beyond `end`. */
void source_file_seek(struct source_file *f, uint64_t offset, uint64_t end);
/* Converts between the length of the last bytes read from such a file, which end at `end` as
 * text, and their length in the file. */
uint64_t source_file_length_on_disk(const struct source_file *f, const char *end, size_t n);
size_t source_file_length_as_text(const struct source_file *f, const char *end, uint64_t n);

bool source_file_is_packed(const struct source_file *f);
/* The offset in the file itself up to which it has been read. */
uint64_t source_file_bytes_in(const struct source_file *f);

#endif
