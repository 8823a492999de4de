/* A file of a log: which contents it had, and how far it has been read. The
 * journal stores this as a file_entry. */
#ifndef MTPS_DATA_PREPARED_IDENTITY_LOG_FILE_H
#define MTPS_DATA_PREPARED_IDENTITY_LOG_FILE_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/store/records.h"
#include "data/raw/listing/present_paths.h"

/* A position in a file, counted in rows without the bad ones. It also names the range of bytes in which the row
 * lies, which saves parsing the ranges before it (data/raw/raw_range.h). */
struct file_position {
    uint64_t row;
    uint64_t range_begin, range_first_row;
};

/* A file of a log, with the hashes of its contents and how far it was read. Its *text* is its bytes after
 * decompression. */
struct log_file {
    const char *path; /* borrowed */
    uint64_t bytes;
    int64_t modified_ns;
    /* A hash of the stored bytes: all of them up to 256 KiB, otherwise 16 evenly spaced samples that include both
     * ends. */
    uint64_t hash;
    uint64_t id;   /* identifies the file, even after it grows, or is renamed, copied or compressed */
    uint64_t head; /* a hash of the text's beginning, the last of log_file_heads(); 0 in older journals */
    uint64_t text_bytes, text_hash; /* of the decompressed text; 0 unless the file is compressed */
    uint64_t lines;                 /* a hash of the lines in any order (log_file_hash_lines()), or 0 */
    struct file_position next;      /* the file's first row that is in no pass yet */
    bool complete;                  /* every row of the file has been put into a pass */
};

static inline uint64_t log_file_text_bytes(const struct log_file *f)
{
    return f->text_bytes ? f->text_bytes : f->bytes;
}

/* The functions below that return a status fail if the file cannot be read, with ST_DATA if its compression is
 * damaged. */

/* Computes only log_file.hash, of the first `bytes` bytes. */
enum status log_file_hash_stored(const char *path, uint64_t bytes, uint64_t *out, struct error *err) MUST_USE;
/* Sets hash, text_bytes and text_hash from the path and the size. */
enum status log_file_describe(struct log_file *f, struct error *err) MUST_USE;
/* Hashes the file's whole text, and finds whether it has more than one line. */
enum status log_file_hash_text(const char *path, uint64_t *out, bool *has_lines, struct error *err) MUST_USE;
/* Sets f->lines to a hash of the file's lines that does not depend on their order. Call it after
 * log_file_describe(). For a file with more than 16 MiB of text, f->lines stays 0. */
enum status log_file_hash_lines(struct log_file *f, struct error *err) MUST_USE;
/* Returns ST_NOINPUT unless the file still begins with the bytes that it had. */
enum status log_file_check(const struct log_file *f, struct error *err) MUST_USE;
/* Whether the text of f begins with all the text that `known` had. */
enum status log_file_continues(const struct log_file *f, const struct log_file *known, bool *out,
                               struct error *err) MUST_USE;
/* log_file_heads() hashes prefixes of a file's text, at fixed lengths that grow by a sixteenth each, up to 64 KiB.
 * The hash of the longest prefix is the file's *head*, under which a file that was read is remembered. If the file
 * grows later, one of its prefixes still has that hash, so it is recognised. */
enum { LOG_FILE_HEADS = 160 };
enum status log_file_heads(const char *path, uint64_t heads[LOG_FILE_HEADS], size_t *n, struct error *err) MUST_USE;

/* Returns the number of f's first rows that certainly repeat the last lines of `known`, as when a writer restarts.
 * This is for formats with a row on each line. `known` was read to its end. The result is 0 if f has nothing else,
 * if either file cannot be read, or above 64 MiB of known text. */
uint64_t log_file_repeated_rows(const struct log_file *f, const struct log_file *known, bool has_header);

/* These convert between a file and its entry in the journal, which covers its rows from first_row up to f->next. The
 * path is borrowed. */
struct file_entry log_file_entry(const struct log_file *f, uint64_t first_row);
struct log_file log_file_of_entry(const struct file_entry *e);

/* The hash of a larger file covers only so many of its bytes. */
enum { LOG_FILE_HASHED_BYTES = 256 << 10 };

#endif
