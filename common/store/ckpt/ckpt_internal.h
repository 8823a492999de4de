/* What the parts of a checkpoint's code share. Internal to common/store.
 *
 * sparse-IIIII-of-SSSSS.h5   table/NAME/{keys, last_step, count, weights, slot/SLOT}
 *                            of an incremental one also table/NAME/removed
 * dense.h5                   tensor/NAME, slot/SLOT/NAME
 * train_state.h5             state/NAME */
#ifndef MTPS_STORE_CKPT_CKPT_INTERNAL_H
#define MTPS_STORE_CKPT_CKPT_INTERNAL_H

#include "common/store/h5/h5.h"
#include "common/store/ckpt/manifest.h"
#include "common/store/ckpt/sparse_index.h"

enum {
    CKPT_FILE_VERSION = 1,
    CKPT_CHUNK_ROWS = 16384, /* rows read or written at a time, at most */
    CKPT_PATH = 4096,
    CKPT_NAME = 512, /* a dataset's name */
    CKPT_BASE_NAME = 32, /* "step-" and up to 19 digits */
    CKPT_COLUMNS = LIST_COLUMNS
};

/* Root attributes of every file: format, version, and a sparse file's place. */
enum status ckpt_mark_file(struct h5 *f, const char *format, struct error *err) MUST_USE;
enum status ckpt_check_mark(struct h5 *f, const char *path, const char *format, struct error *err) MUST_USE;
enum status ckpt_check_number(struct h5 *f, const char *path, const char *name, uint64_t expected,
                              struct error *err) MUST_USE;

/* Size, SHA-256 by plain reading, then fsync. The HDF5 file is closed already. */
enum status ckpt_seal_file(const char *path, const char *name, struct ckpt_file_info *info,
                           struct error *err) MUST_USE;

/* The columns of a table in a file. */
struct ckpt_column {
    char name[CKPT_NAME];
    enum dtype type;
    size_t cols; /* 0 = one number a row */
};
static inline size_t ckpt_column_bytes(const struct ckpt_column *c) /* of one row */
{
    return dtype_bytes(c->type) * (c->cols ? c->cols : 1);
}
/* Gives the number of columns, 0 when the table's name is too long. */
size_t ckpt_columns(const struct ckpt_table *t, struct ckpt_column out[CKPT_COLUMNS]);

/* Keys that the table has lost since the base. Gives false when the name is too long. */
bool ckpt_removed_column(const struct ckpt_table *t, struct ckpt_column *out);
#define CKPT_TABLE_ROWS "table_rows" /* attribute of keys in an incremental file: all that there are */
/* Format mark of a sparse file with a base, or without one (NULL). */
const char *ckpt_sparse_format(const char *base);

/* Rows come in strictly increasing (bucket, key) order, all in `buckets`. */
struct ckpt_order {
    struct range buckets;
    bool any;
    uint64_t last;
};
/* The first row that breaks it, or n. */
size_t ckpt_order_check(struct ckpt_order *o, const uint64_t *keys, size_t n);

/* Adds rows to a digest; scratch holds dim and slot widths of one row. */
size_t ckpt_row_floats(const struct ckpt_table *t);
void ckpt_digest_rows(struct digest *d, const struct ckpt_table *t, const struct ckpt_rows *rows,
                      float *scratch);

/* The same of keys that the table has lost. */
void ckpt_digest_removed(struct digest *d, const struct ckpt_table *t, const uint64_t *keys, size_t n);

/* A name in an HDF5 file is either a dataset or a group. So if there is a tensor NAME/MORE, the
 * dataset of the tensor NAME is NAME/.., and no tensor's own name has that part. */
#define CKPT_IN_GROUP "/.."
/* The length of a dataset's name without that ending. */
size_t ckpt_tensor_name_length(const char *dataset);
/* Whether this array of the state is named after a tensor, and so may need that ending too. */
bool ckpt_state_names_tensor(const char *array);

/* Index of the first value that is infinite or not a number, or n. */
size_t ckpt_find_nonfinite(const float *v, size_t n);

/* "step-" and at least 12 digits; gives the step. */
bool ckpt_parse_name(const char *name, uint64_t *step);

/* The length of a folder's path without its last slashes. */
size_t ckpt_path_length(const char *path);
/* Returns a number that changes when the checkpoint in this folder is replaced, whatever the process holds. It is 0
 * if there is none. */
uint64_t ckpt_identity(const char *path);
/* How often a reader tries to open a checkpoint that another process keeps replacing. */
enum { CKPT_OPEN_ATTEMPTS = 8 };
/* Where a file system cannot exchange two names at once, the checkpoint that is being replaced has this before its
 * name for a moment. ckpt_await_exchange() waits briefly while that is so. */
#define CKPT_ASIDE "replaced-"
void ckpt_await_exchange(const char *dir, const char *name);

/* Whether its files have the sizes in its manifest, and no run has skipped it as damaged. */
bool ckpt_looks_whole(const char *path, struct manifest *m);

/* Rows of a table in some of a checkpoint's own files, in order, some at a time. */
struct ckpt_reader;
enum status ckpt_reader_open(struct ckpt *c, struct range files, size_t table, struct range buckets,
                             enum ckpt_part part, struct ckpt_reader **out, struct error *err) MUST_USE;
/* Right behind it: so many rows at a time at most. */
void ckpt_reader_limit(struct ckpt_reader *r, size_t rows);
/* Right behind it: only the rows of these keys, which are sorted, borrowed and within the buckets. */
void ckpt_reader_select(struct ckpt_reader *r, const uint64_t *keys, size_t n);
/* Right behind it: the rows as other programs see them, whether the files have an index or not. */
void ckpt_reader_use_hdf5(struct ckpt_reader *r);
/* Borrowed until the next call; n = 0 at the end. */
enum status ckpt_reader_next(struct ckpt_reader *r, struct ckpt_rows *rows, struct error *err) MUST_USE;
void ckpt_reader_close(struct ckpt_reader *r);

/* The checkpoint's own sparse files, checked when they are opened and shared by those who read. */
struct ckpt_files;
struct ckpt_files *ckpt_files_new(size_t n) MUST_USE; /* NULL when out of memory */
void ckpt_files_free(struct ckpt_files *f);
struct ckpt_files *ckpt_files(struct ckpt *c);
/* Borrowed until it is given back. */
enum status ckpt_file_take(struct ckpt *c, size_t file, struct h5 **out, struct error *err) MUST_USE;
struct indexed_file;
enum status ckpt_file_take_indexed(struct ckpt *c, size_t file, struct indexed_file **out,
                                   struct error *err) MUST_USE;
void ckpt_file_give(struct ckpt *c, size_t file);

/* An empty file in the folder of a checkpoint that was found damaged. */
#define CKPT_SKIPPED "SKIPPED"

struct manifest *ckpt_manifest(struct ckpt *c);
struct ckpt *ckpt_below(struct ckpt *c); /* its base, or NULL */

struct ckpt_save {
    char *dir;
    char *temp;
    char name[40]; /* "step-000000012000" */
    uint64_t step;
    bool replaces;
    struct ckpt_file_info *attached; /* by ckpt_attach() */
    size_t n_attached, max_attached;
    /* What ckpt_save_dense() has written, sorted by name. The arena owns the lists. */
    struct arena *arena;
    struct manifest_tensor *tensors;
    const char **slots;
    size_t n_tensors, n_slots;
};

#endif
