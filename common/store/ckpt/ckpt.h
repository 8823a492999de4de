/* Checkpoints: a committed folder of per-server HDF5 files, a dense file, a
 * state file and a manifest (docs/spec/checkpoint-format.md). An incremental one has the rows changed
 * since its base, the checkpoint beside it that it names; the two read as one.
 *
 *   DIR/step-000000012000/{MANIFEST.json, dense.h5, train_state.h5, sparse-00000-of-00003.h5 ...}
 *
 * Saving, over all ranks:
 *   leader    ckpt_begin           temp folder, free space, lock still ours
 *   servers   ckpt_sparse_write    each its own files: rows, their index, fsync
 *   leader    ckpt_save_dense (ckpt_dense.h), ckpt_state_write
 *   leader    ckpt_commit          manifest, rename, fsync parent, only then "committed"
 *   leader    ckpt_retire          keeps the newest n (and a named best), deletes others
 * Any failure: ckpt_abandon removes the temp folder; what was committed before stays.
 *
 * No file is opened before the manifest's own SHA-256 holds and all sizes agree with it. A sparse
 * file has an index, by which each piece of rows is verified when it is read. If one has none, its
 * SHA-256 is compared before its first row is read. */
#ifndef MTPS_STORE_CKPT_CKPT_H
#define MTPS_STORE_CKPT_CKPT_H

#include "common/base/dtype.h"
#include "common/base/partition.h"
#include "common/base/os/file.h"
#include "common/store/sha256.h"

/* Layout-independent digest: 128-bit sums (wrapping) of hashes of every row
 * {table, key, step, count, weights, state} and every tensor {name, shape,
 * values, slots}. Equal for any number of servers. */
struct digest {
    uint64_t low, high;
};
void digest_add(struct digest *d, const struct digest *other);
void digest_row(struct digest *d, uint64_t table_hash, uint64_t key, uint64_t last_step, uint64_t count,
                const float *values, size_t n_values); /* weights then state, contiguous */
void digest_tensor(struct digest *d, const char *name, size_t rows, size_t cols, const float *values, size_t stride);
void digest_number(struct digest *d, const char *name, uint64_t value); /* step, updates */
void digest_hex(const struct digest *d, char hex[33]);
bool digest_equal(const struct digest *a, const struct digest *b);

/* What a table looks like in a file. State slots are separate datasets. The ids that wait
 * for a row of table NAME (tables.*.admit) are a table of their own, NAME/waiting: keys with
 * last_step and count, dim 0, no slots. */
struct ckpt_table {
    const char *name;
    size_t dim;                /* 0: waiting ids */
    size_t n_slots;            /* optimiser state arrays */
    const char *slot_name[2];  /* "accumulator"; "m", "v" */
    size_t slot_width[2];      /* floats per row: dim, or 1 (rowwise) */
};
#define CKPT_WAITING "/waiting"
/* NAME/waiting; mem_free, NULL when out of memory. */
char *ckpt_waiting_name(const char *table) MUST_USE;
/* Rows of one table in (bucket, key) order, some at a time. */
struct ckpt_rows {
    size_t n;
    const uint64_t *keys, *last_step, *count;
    const float *weights;  /* [n, dim]; NULL for dim 0 */
    const float *slots[2]; /* [n, slot_width] */
};

/* Keys that a table has lost since the base, in (bucket, key) order. One that came back may be
 * among them. */
struct ckpt_removed {
    const uint64_t *keys;
    size_t n;
    uint64_t table_rows; /* that the table has now, unchanged ones too */
};

struct ckpt_file_info {
    char name[64];
    uint64_t bytes, rows;
    char sha256[SHA256_HEX]; /* of the file; if it has an index, of that index */
    struct digest digest;
};

struct ckpt_meta { /* what the manifest says besides its files */
    uint64_t step, updates, seed, lanes, batch_size, attempt;
    double epoch;
    const char *config;      /* effective YAML */
    const char *run_uuid;
    const char *data_digest; /* of the prepared data's key */
    const char *build;
    const char *kernels;     /* on which its bits depend (worker/session/kernels.h), or NULL */
    const struct step_shapes *shapes; /* if the run has had several; else NULL */
    const char *base;        /* of an incremental one: name of its base's folder; else NULL */
    const char *base_sha256; /* and the base's ckpt_sha256 */
};

/* ---- saving ---- */
/* What n_files sparse files take beyond the row_bytes of all their rows, at most: a dataset's last
 * chunk is stored whole. */
uint64_t ckpt_padding_bytes(const struct ckpt_table *tables, size_t n_tables, size_t n_files,
                            uint64_t row_bytes);
struct ckpt_save;
enum status ckpt_begin(const char *dir, uint64_t step, uint64_t attempt, uint64_t expect_bytes,
                       struct ckpt_save **out, struct error *err) MUST_USE;
const char *ckpt_save_path(const struct ckpt_save *s); /* the temp folder, for the servers */
/* Its commit will take the place of the checkpoint of its step, whatever that holds. */
void ckpt_save_replaces(struct ckpt_save *s);

/* Server side: next() hands over the table's rows chunk by chunk (n = 0: done),
 * in order; keys increasing over all chunks. Writes TEMP/sparse-IIIII-of-SSSSS.h5. */
struct ckpt_row_source {
    void *arg;
    enum status (*next)(void *arg, size_t table, struct ckpt_rows *rows, struct error *err);
    /* Of an incremental checkpoint, whose next() has the changed rows alone; else NULL. Comes
     * before the rows of its table; keys are borrowed until the next table. */
    enum status (*removed)(void *arg, size_t table, struct ckpt_removed *out, struct error *err);
    /* Optional: how many rows next() will give for the table, at most. It makes large files faster
     * to write. */
    enum status (*count)(void *arg, size_t table, uint64_t *rows, struct error *err);
};
enum status ckpt_sparse_write(const char *temp, size_t index, size_t n_servers,
                              const struct ckpt_table *tables, size_t n_tables,
                              const struct ckpt_row_source *source,
                              struct ckpt_file_info *info, struct error *err) MUST_USE;
/* An optimiser's state of some of the tensors: arrays with their names, under slot/NAME/. */
struct ckpt_slot {
    const char *name;
    const struct named_array *arrays;
    size_t n;
};
enum status ckpt_state_write(const char *temp, const struct named_array *arrays, size_t n,
                             struct ckpt_file_info *info, struct error *err) MUST_USE;
/* files: all of the above infos, tables with total rows. still_ours is asked just
 * before the rename; false abandons with ST_BUSY. Gives the final path (mem_free). */
enum status ckpt_commit(struct ckpt_save *s, const struct ckpt_meta *meta,
                        const struct ckpt_table *tables, size_t n_tables,
                        const struct ckpt_file_info *files, size_t n_files,
                        bool (*still_ours)(void *), void *arg, char **path, struct error *err) MUST_USE;
void ckpt_abandon(struct ckpt_save *s);
/* Keep the newest `keep` (at least 2 valid ones), the one named best (its path or name,
 * or NULL), the bases that these need, and the two newest full ones. */
enum status ckpt_retire(const char *dir, size_t keep, const char *best, struct error *err) MUST_USE;
/* The same with several in the place of best. */
enum status ckpt_retire_except(const char *dir, size_t keep, const char *const *spared, size_t n_spared,
                               struct error *err) MUST_USE;
/* A run goes on from `resumed`, the newest valid one of dir. ckpt_retire() reads no contents, so
 * the newer ones get a mark by which it knows that they do not count. */
struct ckpt;
enum status ckpt_mark_skipped(const char *dir, const struct ckpt *resumed, struct error *err) MUST_USE;
/* It and its bases have turned out valid, as after a restored file. */
void ckpt_unmark_skipped(const struct ckpt *c);
/* Deletes one, so that it is whole or gone. No other may build on it. */
enum status ckpt_remove(const char *path, struct error *err) MUST_USE;
/* Remove temp and trash folders of dead attempts. */
enum status ckpt_sweep(const char *dir, struct error *err) MUST_USE;

/* ---- reading ---- */
struct ckpt; /* an open, verified checkpoint; read-only */
/* Is this path a checkpoint's (has a manifest, or the name of one)? Else it may be a
 * run directory. */
bool ckpt_is(const char *path);
/* Path of a checkpoint folder, or of a run directory (then its best checkpoint
 * when one is named in best.json, else the newest valid one; warn as below). Of a run that
 * follows a log, those that were rolled back are skipped, and warn says if the job is ahead.
 * Of another run, warn says once if it has not finished (common/store/unfinished_run.h).
 * An address is fetched first (fetch_for_reading() in common/store/mirror/fetch.h). */
enum status ckpt_resolve(const char *path, void (*warn)(void *, const char *), void *arg,
                         char **ckpt_path, struct error *err) MUST_USE;
/* Newest valid checkpoint below DIR; *path NULL when there is none. Each one
 * skipped is reported through warn (NULL = silent). */
enum status ckpt_newest(const char *dir, void (*warn)(void *, const char *), void *arg, char **path,
                        struct error *err) MUST_USE;
/* hashes: also those of the big sparse files (else only the manifest, sizes, dense and state),
 * in all threads. A process reads a file that stays as it is for its hash once. */
enum status ckpt_open(const char *path, bool hashes, struct ckpt **out, struct error *err) MUST_USE;
/* What ckpt_resolve finds, open, with every hash checked once. */
enum status ckpt_open_resolved(const char *path, void (*warn)(void *, const char *), void *arg,
                               struct ckpt **out, struct error *err) MUST_USE;
/* Its rows are checked elsewhere in this job: no sparse file is hashed here. */
void ckpt_trust(struct ckpt *c);
void ckpt_close(struct ckpt *c);

/* For who loads all rows, so that each file is read once: as the functions above, but sparse files are
 * hashed only where they are small. Damage in others shows when their rows are read. */
enum status ckpt_resolve_to_load(const char *path, void (*warn)(void *, const char *), void *arg,
                                 char **ckpt_path, struct error *err) MUST_USE;
enum status ckpt_newest_to_load(const char *dir, void (*warn)(void *, const char *), void *arg,
                                char **path, struct error *err) MUST_USE;
/* Opens the newest checkpoint of a run directory. Gives NULL if the run has none that opens. */
struct ckpt *ckpt_newest_of_run(const char *run_dir);
enum status ckpt_open_to_load(const char *path, struct ckpt **out, struct error *err) MUST_USE;

/* Compares the hashes of the files without an index, even after ckpt_trust(). */
enum status ckpt_check_unindexed(struct ckpt *c, struct error *err) MUST_USE;

/* After a failure: whether the files are to blame, by their hashes. */
bool ckpt_is_damaged(const char *path);

/* The same in one process: calls use() with the checkpoint that path means (ckpt_resolve), whose rows
 * are checked as they are read. use() calls ckpt_check_rest before it lets a result out. When the
 * newest checkpoint of a run turns out to be damaged, use() is called again with the newest valid one. */
enum status ckpt_use(const char *path, void (*warn)(void *, const char *),
                     enum status (*use)(void *arg, struct ckpt *c, struct error *err), void *arg,
                     struct error *err) MUST_USE;
/* Reads what has not been checked yet, in all threads. ST_OK: all that was read is as it was written. */
enum status ckpt_check_rest(struct ckpt *c, struct error *err) MUST_USE;

const char *ckpt_path(const struct ckpt *c); /* of its folder */
const char *ckpt_sha256(const struct ckpt *c); /* of its manifest: names these contents */
/* Of an incremental checkpoint the one that it builds on, open; else NULL. */
const struct ckpt *ckpt_base(const struct ckpt *c);
const struct ckpt_meta *ckpt_meta(const struct ckpt *c);
size_t ckpt_n_tables(const struct ckpt *c);
const struct ckpt_table *ckpt_table(const struct ckpt *c, size_t i);
size_t ckpt_find_table(const struct ckpt *c, const char *name); /* its index, or SIZE_MAX */
uint64_t ckpt_table_rows(const struct ckpt *c, size_t i); /* with those of the base */
size_t ckpt_n_files(const struct ckpt *c); /* in its own folder */
const struct ckpt_file_info *ckpt_file(const struct ckpt *c, size_t i);
/* Of all tables: rows, and ids that wait for one. */
struct ckpt_counts {
    uint64_t rows, waiting;
};
struct ckpt_counts ckpt_count_rows(const struct ckpt *c);
/* Of the whole state, so that it does not depend on how it is cut into files or increments. The
 * manifest of a full checkpoint has it; of an incremental one all rows are read, in all threads. */
enum status ckpt_digest(struct ckpt *c, struct digest *d, struct error *err) MUST_USE;
/* About what a full checkpoint of this state takes. */
uint64_t ckpt_full_bytes(const struct ckpt *c);
/* Tensors and the optimiser's slots as the manifest lists them, without data. */
size_t ckpt_n_tensors(const struct ckpt *c);
struct named_array ckpt_tensor_shape(const struct ckpt *c, size_t i);
size_t ckpt_n_slots(const struct ckpt *c);
const char *ckpt_slot(const struct ckpt *c, size_t i);

/* All tensors (views into memory owned by c), their slots, all state arrays. */
enum status ckpt_read_dense(struct ckpt *c, const struct named_array **tensors, size_t *n, struct error *err) MUST_USE;
const struct named_array *ckpt_find_tensor(struct ckpt *c, const char *name);
const struct named_array *ckpt_find_slot(struct ckpt *c, const char *slot, const char *name);
enum status ckpt_read_state(struct ckpt *c, struct error *err) MUST_USE;
const struct named_array *ckpt_find_state(struct ckpt *c, const char *name);
const struct named_array *ckpt_state(const struct ckpt *c, size_t *n); /* all of them, once read */
/* Rows of a table whose bucket is in [buckets.first, buckets.end), chunk by chunk,
 * in (bucket, key) order, from all files and bases. Checks order, owner and duplicates. Threads may
 * read from one checkpoint at the same time. */
enum status ckpt_read_rows(struct ckpt *c, size_t table, struct range buckets,
                           enum status (*visit)(void *arg, const struct ckpt_rows *rows, struct error *err),
                           void *arg, struct error *err) MUST_USE;

/* For who keeps rows by their keys, which is faster than merging a chain: the rows of the full
 * checkpoint go to put, then of each increment in turn its removed keys to drop and its rows to change. */
struct ckpt_replay {
    enum status (*put)(void *arg, const struct ckpt_rows *rows, struct error *err);
    enum status (*drop)(void *arg, const struct ckpt_rows *keys, struct error *err);
    enum status (*change)(void *arg, const struct ckpt_rows *rows, struct error *err);
    void *arg;
};
enum status ckpt_replay(struct ckpt *c, size_t table, struct range buckets, const struct ckpt_replay *to,
                        struct error *err) MUST_USE;

/* As ckpt_read_rows, asked for. next: borrowed until the next call; n = 0 at the end. keys_only: the
 * other columns are NULL. */
struct ckpt_walk;
enum status ckpt_walk_open(struct ckpt *c, size_t table, struct range buckets, bool keys_only,
                           struct ckpt_walk **out, struct error *err) MUST_USE;
enum status ckpt_walk_next(struct ckpt_walk *w, struct ckpt_rows *rows, struct error *err) MUST_USE;
void ckpt_walk_close(struct ckpt_walk *w);
/* Keys, last_step and count alone. */
enum status ckpt_walk_uses(struct ckpt *c, size_t table, struct range buckets, struct ckpt_walk **out,
                           struct error *err) MUST_USE;
/* What is read of each row. The other columns are NULL. */
enum ckpt_part {
    CKPT_ROWS,
    CKPT_KEYS,
    CKPT_USES,    /* keys, last_step and count */
    CKPT_WEIGHTS, /* keys and weights */
    CKPT_REMOVED  /* within common/store: the keys that an incremental checkpoint removes */
};
/* The rows of those of keys[n] that the table has. The keys are borrowed, and strictly increasing in
 * (bucket, key) order. Of a file with an index, only the pieces around them are read. */
enum status ckpt_walk_keys(struct ckpt *c, size_t table, const uint64_t *keys, size_t n,
                           enum ckpt_part part, struct ckpt_walk **out, struct error *err) MUST_USE;
/* Only what has changed since one of its bases, or since c itself: the rows, or the keys that were
 * removed and did not come back. */
enum status ckpt_walk_changes(struct ckpt *c, const struct ckpt *since, size_t table,
                              struct range buckets, bool removed, struct ckpt_walk **out,
                              struct error *err) MUST_USE;

/* Full check: manifest, every hash, structure, order, owners, finiteness, digests, of this one
 * and its bases. Names the file and the check. */
enum status ckpt_verify(const char *path, struct error *err) MUST_USE;
/* Of its bases hashes and keys alone: for who checks them, too. */
enum status ckpt_verify_one(const char *path, struct error *err) MUST_USE;

#endif
