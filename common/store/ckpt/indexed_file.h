/* Reads a sparse file through its index (sparse_index.h). The manifest has the SHA-256 of
 * the index, and the index has a check for every other byte of the file. So each piece is
 * verified when it is read, and no other piece needs to be read for that.
 *
 * Internal to common/store. Any number of threads may read and check at the same time. */
#ifndef MTPS_STORE_CKPT_INDEXED_FILE_H
#define MTPS_STORE_CKPT_INDEXED_FILE_H

#include "common/store/ckpt/sparse_index.h"
#include "common/store/sha256.h"

struct indexed_file;

/* Opens a checkpoint's file of embedding rows, and reads its index. ST_NOINPUT unless the index has this hash. */
enum status indexed_file_open(const char *path, const char sha256[SHA256_HEX], struct indexed_file **out,
                              struct error *err) MUST_USE;
void indexed_file_close(struct indexed_file *f); /* NULL is fine */
/* Closes only the file descriptor, while nobody reads. indexed_file_resume() must follow before a read. */
void indexed_file_suspend(struct indexed_file *f);
enum status indexed_file_resume(struct indexed_file *f, struct error *err) MUST_USE;

const struct sparse_index *indexed_file_index(const struct indexed_file *f);

/* Reads and verifies one column, such as the keys or the weights, of a range of pieces of PIECE_ROWS rows.
 * ST_NOINPUT if they are damaged. */
enum status indexed_file_read(struct indexed_file *f, const struct row_list *l, size_t column, struct range pieces,
                              void *out, struct error *err) MUST_USE;
/* Asks the system to prefetch one column of a range of pieces of PIECE_ROWS rows from the disk, and does not wait. */
void indexed_file_prefetch(const struct indexed_file *f, const struct row_list *l, size_t column, struct range pieces);

/* Verifies every byte that no read has verified so far. */
enum status indexed_file_check_rest(struct indexed_file *f, struct error *err) MUST_USE;
/* Verifies every byte of a file that is not open. */
enum status indexed_file_check(const char *path, const char sha256[SHA256_HEX], struct error *err) MUST_USE;

/* Computes, for the writer of a file of embedding rows, the checksum of the bytes that are neither rows nor index,
 * such as HDF5's own structures. It is stored as index->rest_check. */
enum status indexed_file_hash_rest(int fd, const char *path, const struct sparse_index *index, uint64_t *check,
                                   struct error *err) MUST_USE;

/* Verifies only the file's index and the bytes that hold no rows, such as HDF5's own structures. */
enum status indexed_file_check_between_rows(const char *path, const char sha256[SHA256_HEX],
                                            struct error *err) MUST_USE;
/* Diagnoses a file of embedding rows that has only `bytes` bytes, fewer than expected. A stored file may have its
 * index behind the HDF5 data, and an HDF5 program that opens it for writing cuts that off. Fails with this
 * explanation if the file ends exactly where its HDF5 data does, and otherwise returns ST_OK. */
enum status indexed_file_explain_cut(const char *path, uint64_t bytes, struct error *err) MUST_USE;

#endif
