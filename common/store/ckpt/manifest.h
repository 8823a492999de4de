/* MANIFEST.json of a checkpoint: what the folder holds, with sizes and hashes.
 * Internal to common/store. The text ends with a line of its own SHA-256 over
 * everything before that line, so that any changed byte is noticed before the
 * JSON is looked at. docs/spec/checkpoint-format.md lists the fields. */
#ifndef MTPS_STORE_CKPT_MANIFEST_H
#define MTPS_STORE_CKPT_MANIFEST_H

#include "common/base/mem.h"
#include "common/store/ckpt/ckpt.h"
#include "common/store/sha256.h"

#define MANIFEST_NAME "MANIFEST.json"

enum {
    MANIFEST_FULL = 1,        /* these two are only read */
    MANIFEST_INCREMENTAL = 2,
    MANIFEST_INDEXED = 3,     /* full or incremental; the sparse files have an index */
    MANIFEST_RESHAPED = 4,    /* the same with `shapes`, which a resume must not overlook */
    MANIFEST_VERSION = 8,     /* is written; from 5 on, `shapes` and the files of counters are optional */
    PARTITION_VERSION = 1
};

enum file_role { ROLE_SPARSE, ROLE_DENSE, ROLE_STATE, ROLE_ATTACHED, ROLE_COUNT };

struct manifest_file {
    struct ckpt_file_info info;
    enum file_role role;
    uint64_t *rows;      /* [n_tables], sparse files only */
    uint64_t *removed;   /* [n_tables] keys, of incremental ones */
    struct range buckets; /* sparse files only */
    bool indexed;        /* it is a sparse file with an index (indexed_file.h) */
    bool hashed;         /* all its bytes were verified in this process */
    bool trusted;        /* or by another rank of the job */
};

struct manifest_tensor {
    const char *name;
    size_t rows, cols;
};

/* Everything lives in the arena. */
struct manifest {
    struct arena *arena;
    char sha256[SHA256_HEX]; /* of itself, once read */
    uint64_t version;        /* once read */
    struct ckpt_meta meta;
    struct ckpt_table *tables;
    uint64_t *table_rows; /* with those of the base */
    size_t n_tables;
    struct manifest_file *files; /* sparse ones first, in order */
    size_t n_files, n_sparse;
    struct manifest_tensor *tensors;
    size_t n_tensors;
    const char **slots; /* of the dense part */
    size_t n_slots;
    struct digest digest; /* of what the folder holds: of the whole state, unless there is a base */
    struct digest state;  /* then of that, once it is known */
    bool has_state;
};

/* Name of a server's file. */
void manifest_sparse_name(size_t index, size_t n_servers, char out[64]);
/* Role by name; ROLE_COUNT when it is none of ours. */
enum file_role manifest_role(const char *name);

/* Whether it is the file with the scores of a hot start's source. Only further steps need it, so a checkpoint is valid
 * without it, and manifest_read() leaves it out of `files` if it is absent. */
bool manifest_is_scores(const struct manifest_file *f);

/* Sum of the files' digests and of the counters. */
void manifest_sum_digest(const struct manifest *m, struct digest *out);

/* Text of a manifest, with its hash (mem_free). */
enum status manifest_print(const struct manifest *m, char **text, size_t *bytes, struct error *err) MUST_USE;
/* Read and check FOLDER/MANIFEST.json; names in errors are full paths. */
enum status manifest_read(const char *folder, struct manifest *m, struct error *err) MUST_USE;
/* The same for a caller that needs no tensors, whose list may be nearly all of the text. */
enum status manifest_read_without_tensors(const char *folder, struct manifest *m, struct error *err) MUST_USE;
void manifest_close(struct manifest *m);

/* Each file is there and has its size; hashes: and all its bytes are as written. */
enum status manifest_check_file(const char *folder, struct manifest_file *f, bool hashes, struct error *err) MUST_USE;

/* Another rank has compared it; this process has, too, when it knows the file. */
void manifest_trust_file(const char *folder, struct manifest_file *f);

/* out = folder/name. */
enum status manifest_path(const char *folder, const char *name, char *out, size_t size, struct error *err) MUST_USE;

/* Reads and verifies all bytes of the file at this path, even if this process has done so before. */
enum status manifest_check_contents(const char *path, const struct manifest_file *f, struct error *err) MUST_USE;

#endif
