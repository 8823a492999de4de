/* Writes a sparse file with its index (sparse_index.h), one list after the other. HDF5
 * only describes the datasets and gives them room. Their values are written here, outside
 * the library's lock, so threads that write different files do not wait for each other.
 *
 * Internal to common/store. One thread owns a writer. */
#ifndef MTPS_STORE_CKPT_LIST_WRITER_H
#define MTPS_STORE_CKPT_LIST_WRITER_H

#include "common/store/ckpt/ckpt_internal.h"

struct list_writer;

/* Creates a sparse file, which must not exist yet. The path is borrowed. */
enum status list_writer_create(const char *path, struct list_writer **out, struct error *err) MUST_USE;
void list_writer_destroy(struct list_writer *w); /* NULL is fine */
/* Returns the HDF5 file, for setting attributes until list_writer_finish(). */
struct h5 *list_writer_h5(struct list_writer *w);

/* Begins a list of rows in the file, such as those of one table. The columns are borrowed until the list ends. With
 * most_rows, an upper bound of the list's length, its HDF5 chunks are large and yet waste little; 0 stands for
 * unknown. */
void list_writer_begin(struct list_writer *w, const struct ckpt_column *columns, size_t n, uint64_t most_rows);
/* Appends rows to the current list; values[column] has so many rows. */
enum status list_writer_append(struct list_writer *w, const void *const *values, size_t rows,
                               struct error *err) MUST_USE;
enum status list_writer_end(struct list_writer *w, struct error *err) MUST_USE;

/* Adds the index and syncs the file. Sets the info's bytes and sha256. */
enum status list_writer_finish(struct list_writer *w, struct ckpt_file_info *info, struct error *err) MUST_USE;

/* Returns the rows of an HDF5 chunk with these columns, if the total number of rows is unknown. */
size_t list_writer_chunk_rows(const struct ckpt_column *columns, size_t n);

#endif
