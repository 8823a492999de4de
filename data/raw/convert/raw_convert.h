/* Text that is made before it can be read: what a source's command prints, the rows of a Parquet
 * file, standard input. It is made once in a process, to its end, before its first line is used;
 * from then on it is a file like others, which several threads may read several times.
 *
 *   of a file, by a command, of Parquet
 *   or of the lists in its rows             kept in data.cache, for as long as the file, the
 *                                           command and the files that it names stay the same
 *   a command without {file}, "-"           a file without a name, gone with the process
 *
 * What a command that fails has printed is thrown away. Thread-safe. */
#ifndef MTPS_DATA_RAW_CONVERT_RAW_CONVERT_H
#define MTPS_DATA_RAW_CONVERT_RAW_CONVERT_H

#include <stdbool.h>

#include "common/config/settings.h"
#include "data/raw/io/source_hash.h"

struct raw_converted {
    const char *path; /* of a regular file, compressed; valid until the process ends */
    uint64_t bytes;   /* of the text */
    struct source_hash hash;
};

/* How the text of a source's files is written: as the source says, or JSON Lines made of Parquet.
 * The first bytes of the first file tell, whatever its name. */
struct raw_form {
    struct source_cfg source;
    const struct source_cfg *rows; /* what it is made of; borrowed */
    const char *first;             /* that file */
    bool parquet;
};
enum status raw_convert_form(const struct source_cfg *source, const char *const *files,
                             size_t n, struct raw_form *out, struct error *err) MUST_USE;

/* *out NULL: the file is itself the text. ST_DATA for one that is Parquet where the others are
 * not, or the other way round. */
enum status raw_convert_find(const struct raw_form *form, const char *file,
                             const struct raw_converted **out,
                             struct error *err) MUST_USE;
/* Where the text of the file is. */
enum status raw_convert_path(const struct raw_form *form, const char *file,
                             const char **path, struct error *err) MUST_USE;
/* Is the text made, and kept in data.cache, where other processes find it? */
bool raw_convert_is_cached(const struct raw_form *form, const char *file);
/* The text of part `part` of the source's files, of n_parts with about as many bytes each, as far as
 * it is kept: so many processes make all of it, each a part, before one of them reads it. */
enum status raw_convert_part(const struct source_cfg *source, size_t part, size_t n_parts,
                             struct error *err) MUST_USE;
/* Bytes that reading the file takes: of its text where it is made already, else of the file. */
uint64_t raw_convert_bytes(const struct source_cfg *source, const char *file);

#endif
