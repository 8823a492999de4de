/* HDF5, reduced to what this project stores: one- and two-dimensional arrays of
 * fixed-size numbers and attributes. Only this folder includes hdf5.h.
 *
 * Every file is written with version bounds 1.10, and values by default in chunks with Fletcher32;
 * the library's exit handler, plug-ins and file locks are switched off in code
 * (docs/internals/reasons.md). Names use "/" for groups, which are made on demand. On reading,
 * only hard links and plain chunked or contiguous data of these types are
 * accepted, with extents checked before anything is allocated.
 *
 * Thread rule: one lock inside; any thread may call. */
#ifndef MTPS_STORE_H5_H5_H
#define MTPS_STORE_H5_H5_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/dtype.h"
#include "common/base/status.h"

struct h5;      /* an open file */
struct h5_data; /* an open dataset */

enum status h5_create(const char *path, struct h5 **out, struct error *err) MUST_USE; /* must not exist */
enum status h5_open(const char *path, struct h5 **out, struct error *err) MUST_USE;   /* read-only */
/* The same without listing and checking its links, so h5_visit() finds nothing. Unless this job has just
 * written the file, read only the root's attributes, and the rest through h5_walk(). */
enum status h5_open_unlisted(const char *path, struct h5 **out, struct error *err) MUST_USE;
/* The caller compares its bytes or values with a hash: checksums of chunks are not computed again. */
void h5_trust(struct h5 *f);
/* Closing a file that was written can fail (disk full). NULL is fine. Always frees. */
enum status h5_close(struct h5 *f, struct error *err) MUST_USE;
/* Extends the file by bytes that HDF5 counts as its own but never uses, so that no other program cuts them off.
 * Only h5_close() may follow. */
enum status h5_reserve_end(struct h5 *f, uint64_t bytes, uint64_t *offset, struct error *err) MUST_USE;

/* cols = 0: one-dimensional. Rows grow by appending. chunk_rows 0 = about 1 MiB. */
enum status h5_data_create(struct h5 *f, const char *name, enum dtype type, size_t cols,
                           size_t chunk_rows, struct h5_data **out, struct error *err) MUST_USE;
/* One that gets exactly so many rows: takes less room in the file. rows 0: as above. */
enum status h5_data_create_full(struct h5 *f, const char *name, enum dtype type, size_t rows, size_t cols,
                                size_t chunk_rows, struct h5_data **out, struct error *err) MUST_USE;
enum status h5_data_open(struct h5 *f, const char *name, enum dtype type, struct h5_data **out,
                         struct error *err) MUST_USE; /* type must match exactly */
enum status h5_data_append(struct h5_data *d, const void *values, size_t rows, struct error *err) MUST_USE;
enum status h5_data_read(struct h5_data *d, size_t first, size_t rows, void *out, struct error *err) MUST_USE;
size_t h5_data_rows(const struct h5_data *d);
size_t h5_data_cols(const struct h5_data *d); /* 0 = one-dimensional */
void h5_data_close(struct h5_data *d);

/* Datasets whose values the caller writes into the file itself, without the library's lock. They have
 * no filter, so a value lies at the offset of its chunk plus its place there. */
/* A contiguous one, and its offset unless it has no rows. */
enum status h5_reserve(struct h5 *f, const char *name, enum dtype type, size_t rows, size_t cols,
                       uint64_t *offset, struct error *err) MUST_USE;
/* One with chunks and no rows. */
enum status h5_data_create_unwritten(struct h5 *f, const char *name, enum dtype type, size_t cols,
                                     size_t chunk_rows, struct h5_data **out, struct error *err) MUST_USE;
/* Gives it so many rows in all, and the offset (or NULL) of the chunk that has the last one. */
enum status h5_data_grow(struct h5_data *d, size_t rows, uint64_t *offset, struct error *err) MUST_USE;

/* A whole array at once. */
enum status h5_write(struct h5 *f, const char *name, enum dtype type, size_t rows, size_t cols,
                     const void *values, struct error *err) MUST_USE;
/* The same without chunks or checksums, which is faster. Its reader needs a hash of the values. */
enum status h5_write_contiguous(struct h5 *f, const char *name, enum dtype type, size_t rows, size_t cols,
                                const void *values, struct error *err) MUST_USE;
/* Reads all of it into a new block (mem_free). */
enum status h5_read(struct h5 *f, const char *name, enum dtype type, size_t *rows, size_t *cols,
                    void **out, struct error *err) MUST_USE;
/* Type and shape of a dataset without opening it for reading. */
enum status h5_describe(struct h5 *f, const char *name, enum dtype *type, size_t *rows,
                        size_t *cols, struct error *err) MUST_USE;

/* Attributes of the root group ("" as object) or of a named group or dataset. */
enum status h5_set_u64(struct h5 *f, const char *object, const char *name, uint64_t v, struct error *err) MUST_USE;
enum status h5_get_u64(struct h5 *f, const char *object, const char *name, uint64_t *v, struct error *err) MUST_USE;
/* Fixed-length strings up to 60 KiB; longer texts go into a u8 dataset. */
enum status h5_set_text(struct h5 *f, const char *object, const char *name, const char *v, struct error *err) MUST_USE;
enum status h5_get_text(struct h5 *f, const char *object, const char *name, char **v, struct error *err) MUST_USE;

/* Call visit for every dataset below a group ("" = all), full names, sorted. Of a file that was opened. */
enum status h5_visit(struct h5 *f, const char *group,
                     enum status (*visit)(void *arg, const char *name, struct error *err), void *arg,
                     struct error *err) MUST_USE;

/* Gets a dataset with its full name. The dataset is open during the call. */
typedef enum status h5_data_take(void *arg, const char *name, enum dtype type, struct h5_data *d,
                                 struct error *err);
/* Calls take for every dataset below a group of the root, in no set order. A missing group has none. */
enum status h5_walk(struct h5 *f, const char *group, h5_data_take *take, void *arg, struct error *err) MUST_USE;

#endif
