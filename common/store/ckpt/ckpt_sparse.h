/* Writes a file of embedding rows on several threads. */
#ifndef MTPS_STORE_CKPT_CKPT_SPARSE_H
#define MTPS_STORE_CKPT_CKPT_SPARSE_H

#include "common/base/threads.h"
#include "common/store/ckpt/ckpt.h"

/* The threads that write a sparse file. The caller gets the next chunk of rows while a second thread writes the last
 * one, and a third checks it. More would not help: writing takes longest, and file systems let one thread at a time
 * write to a file. */
enum { CKPT_SPARSE_THREADS = 3 };

/* Writes a checkpoint's file of embedding rows, byte for byte like ckpt_sparse_write(), but on the threads of
 * `pool`. That has CKPT_SPARSE_THREADS threads, or is NULL. With a pool, a chunk of rows is written while the next
 * is fetched, so each chunk from `source` must stay valid until the second call after it. */
enum status ckpt_sparse_write_on(struct threads *pool, const char *temp, size_t index, size_t n_servers,
                                 const struct ckpt_table *tables, size_t n_tables, const struct ckpt_row_source *source,
                                 void (*progress)(void *, uint64_t), void *progress_arg, struct ckpt_file_info *info,
                                 struct error *err) MUST_USE;

#endif
